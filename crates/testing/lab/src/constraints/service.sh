#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
# The agent ocf:lab:Service. It runs a process that can be promoted and migrated, and writes each action into the lab's trace.
action=$1
case $action in
meta-data)
    echo '<?xml version="1.0"?><resource-agent name="Service" version="1"><version>1.1</version>
<longdesc lang="en">A traced process.</longdesc><shortdesc lang="en">A traced process</shortdesc><parameters><parameter name="sets">
<longdesc lang="en">A node attribute to set.</longdesc><shortdesc lang="en">Attribute</shortdesc><content type="string"/>
</parameter></parameters><actions>'
    printf '<action name="%s" timeout="20s"/>\n' start stop monitor promote demote notify migrate_to migrate_from meta-data
    echo '</actions></resource-agent>'
    exit 0
    ;;
validate-all) exit 0 ;;
monitor) [ "${OCF_RESKEY_CRM_meta_interval:-0}" != 0 ] || action=probe ;;
esac

read -r node < /proc/sys/kernel/hostname
name=${OCF_RESOURCE_INSTANCE%%:*}
pid_file=/run/service/$name
# Exists from a migration's hand-over until the next action on its target.
arrival=/lab/arrival.$name
value=1
[ -z "${OCF_RESKEY_CRM_meta_promoted_max:-}" ] || value=5

trace() {
    read -r now _ < /proc/uptime
    echo "$now $node $*" >> /lab/trace
}

finish() {
    trace agent "$name" "$action" "$1"
    exit "$1"
}

is_running() {
    [ -e "$pid_file" ] && read -r pid < "$pid_file" && kill -0 "$pid" 2> /dev/null
}

launch() {
    mkdir -p "${pid_file%/*}"
    rm -f "$pid_file.promoted"
    setsid sleep infinity < /dev/null > /dev/null 2>&1 &
    echo $! > "$pid_file"
}

terminate() {
    ! is_running || kill "$pid"
    rm -f "$pid_file"
}

# OPTION: updates or deletes the node attribute, unless that was the last change.
set_attribute() {
    last=--delete
    [ ! -e "$pid_file.attribute" ] || read -r last < "$pid_file.attribute"
    [ -n "${OCF_RESKEY_sets:-}" ] && [ "$1" != "$last" ] || return 0
    trace attribute "$OCF_RESKEY_sets" "$(echo "$1" | sed -n 's/^--update=//p')"
    attrd_updater --name "$OCF_RESKEY_sets" "$1" && echo "$1" > "$pid_file.attribute"
}

if [ "$action" = notify ]; then
    operation=${OCF_RESKEY_CRM_meta_notify_operation:?}
    for subject in $(printenv "OCF_RESKEY_CRM_meta_notify_${operation}_uname"); do
        trace notified "$name" "${OCF_RESKEY_CRM_meta_notify_type:?}" "$operation" "$subject"
    done
    exit 0
fi

[ "$action" = monitor ] || trace agent "$name" "$action"
if [ -e "$arrival.$node" ]; then
    rm "$arrival.$node"
    # The first action after a boot finds no service.
    [ ! -e "/run/probed.$name" ] || launch
fi
: > "/run/probed.$name"
# shellcheck source=/dev/null
[ ! -e "/lab/before/$name.$action" ] || . "/lab/before/$name.$action"

case $action in
start) is_running || launch ;;
stop)
    terminate
    set_attribute --delete
    finish 0
    ;;
esac
is_running || finish 7
case $action in
promote) : > "$pid_file.promoted" ;;
demote) rm -f "$pid_file.promoted" ;;
migrate_to)
    sleep 1
    terminate
    : > "$arrival.${OCF_RESKEY_CRM_meta_migrate_target:?}"
    trace handed "$name" "$OCF_RESKEY_CRM_meta_migrate_target"
    sleep 1
    ;;
esac
[ ! -e "$pid_file.promoted" ] || value=10
set_attribute "--update=$value"
[ "$1" != monitor ] || [ ! -e "$pid_file.promoted" ] || finish 8
finish 0
