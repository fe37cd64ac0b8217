# SPDX-License-Identifier: GPL-2.0-or-later
# Run in an image when its packages are there: puts a few lines before some resource agents, which write into the lab's trace
# what an agent is asked for and what came of it.
agents=/usr/lib/ocf/resource.d
cat > /usr/lib/ocf/tell << 'END'
#!/bin/sh
asked=$1
real=/usr/lib/ocf/told/${0#/usr/lib/ocf/resource.d/}
case $asked in
start | stop | promote | demote | monitor | reload | reload-agent) ;;
notify) ;;
*) exec "$real" "$@" ;;
esac
read -r node < /proc/sys/kernel/hostname
# A container is its host's.
[ ! -e /srv/host/name ] || read -r node < /srv/host/name
if [ "$asked" = notify ]; then
    read -r now _ < /proc/uptime
    about=$OCF_RESKEY_CRM_meta_notify_operation
    eval "subjects=\$OCF_RESKEY_CRM_meta_notify_${about}_uname"
    for subject in $subjects; do
        echo "$now $node notified ${OCF_RESOURCE_INSTANCE%%:*} $OCF_RESKEY_CRM_meta_notify_type $about $subject" >> /lab/trace
    done
    exec "$real" "$@"
fi
tell() {
    read -r now _ < /proc/uptime
    echo "$now $node agent ${OCF_RESOURCE_INSTANCE%%:*} $asked $*" >> /lab/trace
}
[ "$asked" = monitor ] || tell
# What a test wants to happen before: a delay, or another end.
before=/lab/before/${OCF_RESOURCE_INSTANCE%%:*}.$asked
[ ! -e "$before" ] || . "$before"
"$real" "$@"
code=$?
tell $code
exit $code
END
chmod 755 /usr/lib/ocf/tell
# Takes agents as PROVIDER/TYPE, and skips those that the image lacks.
trace_agents() {
    for agent; do
        [ -e "$agents/$agent" ] || continue
        mkdir -p "/usr/lib/ocf/told/${agent%/*}"
        mv "$agents/$agent" "/usr/lib/ocf/told/$agent"
        cp /usr/lib/ocf/tell "$agents/$agent"
    done
}
trace_agents heartbeat/Filesystem heartbeat/IPaddr2 heartbeat/nginx pacemaker/Stateful
mkdir -p /srv/site
# Debian has it start with Corosync, which then needs a disk or a watchdog; cases that are about it see to that.
systemctl --quiet disable sbd sbd_remote 2> /dev/null || true
