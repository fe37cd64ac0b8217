# SPDX-License-Identifier: GPL-2.0-or-later
# Run on every machine: services to be managed by systemd and by scripts. Each has a file in /run/mixed while it runs.
# $COUNT: how many there are of each.
mkdir -p /run/mixed
cat > /etc/systemd/system/mixed@.service << 'END'
[Service]
ExecStart=/bin/sleep infinity
RuntimeDirectory=mixed/%i
END
cat > /etc/init.d/mixed << 'END'
#!/bin/sh
### BEGIN INIT INFO
# Provides:          mixed
# Required-Start:
# Required-Stop:
# Default-Start:
# Default-Stop:
# Short-Description: A file that is there while the service runs
### END INIT INFO
file=/run/mixed/${0##*/}
case $1 in
start | restart | force-reload) : > "$file" ;;
stop) rm -f "$file" ;;
status) [ -e "$file" ] || exit 3 ;;
*) exit 2 ;;
esac
END
chmod 755 /etc/init.d/mixed
for number in $(seq "$COUNT"); do
    ln -f /etc/init.d/mixed "/etc/init.d/mixed$number"
done
systemctl daemon-reload
