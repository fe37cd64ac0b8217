# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=sh
# Runs in the image: one recording agent, as the types plain, reloading and legacy of two OCF providers, of LSB and of systemd.
systemctl --quiet disable ssh pacemaker
systemctl --quiet disable sbd sbd_remote 2> /dev/null || true
echo 'd /run/twin' > /etc/tmpfiles.d/twin.conf

# A service is a file that holds its state. Only the agent, the resource and the parameter `place` that have started it find it again.
# Apart from a stop's `rm`, a call starts no process.
install /dev/stdin /usr/local/bin/twin-agent << 'END'
#!/bin/sh
type=${0##*/} action=$1
case $0 in
/usr/lib/ocf/*) provider=${0%/*}; agent=ocf:${provider##*/}:$type name=$OCF_RESOURCE_INSTANCE absent=7 ;;
/etc/init.d/*) agent=lsb:$type name=$type absent=3 ;;
*) agent=systemd:$type name=$type absent=7 ;;
esac
[ "$action" != meta-data ] || exec cat "/usr/local/share/twin/$type.xml"
read -r node < /proc/sys/kernel/hostname
service=/run/twin/$name,$agent,${OCF_RESKEY_place:-} state=absent code=0
[ ! -e "$service" ] || read -r state < "$service"
if [ -e "/lab/broken/$node.${name%:*}.$action" ]; then
    code=1
else
    case $action,$state in
    start,* | migrate_from,* | demote,started | demote,promoted) echo started > "$service" ;;
    stop,* | migrate_to,*) rm -f "$service" ;;
    notify,* | validate-all,*) ;;
    *,absent) code=$absent ;;
    *,sick) code=1 ;;
    promote,*) echo promoted > "$service" ;;
    monitor,promoted) code=8 ;;
    esac
fi
read -r now _ < /proc/uptime
export -p > "/lab/environments/$node.$now.$$"
echo "$now $node call $name $agent $action $code $node.$now.$$" >> /lab/trace
exit $code
END

# twin-harm NODE NAME HOW. The cluster learns of it only from the agent's next call.
install /dev/stdin /usr/local/bin/twin-harm << 'END'
#!/bin/sh
case $3 in
start-fails | stop-fails) : > "/lab/broken/$1.$2.${3%-fails}" ;;
repaired) rm -f "/lab/broken/$1.$2".* ;;
esac
END

# describe TYPE OCF-VERSION RELOAD-ACTION ATTRIBUTE-OF-PLACE ATTRIBUTE-OF-COLOUR
describe() {
    cat > "/usr/local/share/twin/$1.xml" << END
<?xml version="1.0"?>
<resource-agent name="$1" version="1"><version>$2</version>
<longdesc lang="en">Records its calls.</longdesc><shortdesc lang="en">Records its calls</shortdesc>
<parameters>
<parameter name="place" $4><longdesc lang="en">Identifies the service.</longdesc><content type="string"/></parameter>
<parameter name="colour" $5><longdesc lang="en">Has no effect.</longdesc><content type="string"/></parameter>
<parameter name="password" $5><longdesc lang="en">Has no effect.</longdesc><content type="string"/></parameter>
</parameters>
<actions>$(printf '<action name="%s" timeout="20s"/>' start stop monitor promote demote notify migrate_to migrate_from meta-data "$3")</actions>
</resource-agent>
END
}
mkdir -p /usr/local/share/twin /usr/local/lib/twin /usr/lib/ocf/resource.d/twin /usr/lib/ocf/resource.d/other
describe plain 1.1 validate-all '' ''
describe reloading 1.1 reload-agent 'reloadable="0"' 'reloadable="1"'
describe legacy 1.0 reload 'unique="1"' 'unique="0"'

for type in plain reloading legacy; do
    for folder in /usr/lib/ocf/resource.d/twin /usr/lib/ocf/resource.d/other /etc/init.d /usr/local/lib/twin; do
        cp /usr/local/bin/twin-agent "$folder/$type"
    done
    printf '[Unit]\nStartLimitIntervalSec=0\n[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=%s start\nExecStop=%s stop\n' \
        "/usr/local/lib/twin/$type" "/usr/local/lib/twin/$type" > "/etc/systemd/system/$type.service"
done
