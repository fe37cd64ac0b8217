# SPDX-License-Identifier: GPL-2.0-or-later
# Run in the image of databases and containers, after agents.sh: services of all kinds tell the trace what is done to them.
for agent in heartbeat/pgsql heartbeat/podman; do
    mv "$agents/$agent" "/usr/lib/ocf/told/$agent"
    cp /usr/lib/ocf/tell "$agents/$agent"
done

# The agent of PostgreSQL says `crm_attribute -p -v -INFINITY`, which Pacemaker 2.1.5 takes for `-N FINITY`, unless a value for -p is
# between them.
sed -i 's/crm_attribute -p \$@/crm_attribute -p "$OCF_RESOURCE_INSTANCE" $@/' /usr/lib/ocf/lib/heartbeat/ocf-shellfuncs

cat > /usr/lib/ocf/note << 'END'
#!/bin/sh
read -r node < /proc/sys/kernel/hostname
read -r now _ < /proc/uptime
echo "$now $node agent $*" >> /lab/trace
END
chmod 755 /usr/lib/ocf/note

# systemd:nginx.
mkdir -p /etc/systemd/system/nginx.service.d
cat > /etc/systemd/system/nginx.service.d/note.conf << 'END'
[Service]
ExecStartPre=/usr/lib/ocf/note web start
ExecStartPost=/usr/lib/ocf/note web start 0
ExecStopPost=/usr/lib/ocf/note web stop 0
END
echo 'add_header Served-By $hostname;' > /etc/nginx/conf.d/served-by.conf

# lsb:counter.
cat > /etc/init.d/counter << 'END'
#!/bin/sh
### BEGIN INIT INFO
# Provides: counter
# Required-Start:
# Required-Stop:
# Default-Start:
# Default-Stop:
# Short-Description: Counts seconds
### END INIT INFO
file=/run/counter.pid
runs() { [ -s $file ] && kill -0 "$(cat $file)" 2> /dev/null; }
case $1 in
start)
    /usr/lib/ocf/note counter start
    if ! runs; then
        setsid sh -c 'while sleep 1; do n=$((n + 1)); echo $n > /run/counter; done' > /dev/null 2>&1 < /dev/null &
        echo $! > $file
    fi
    /usr/lib/ocf/note counter start 0
    ;;
stop)
    if runs; then kill "$(cat $file)"; fi
    rm -f $file
    /usr/lib/ocf/note counter stop 0
    ;;
status)
    if runs; then exit 0; fi
    [ ! -e $file ] || exit 1
    exit 3
    ;;
*) exit 2 ;;
esac
END
chmod 755 /etc/init.d/counter

systemctl --quiet disable postgresql podman podman.socket podman-restart podman-auto-update.timer
rm -rf /var/lib/postgresql/15/main
mkdir -p /srv/data
