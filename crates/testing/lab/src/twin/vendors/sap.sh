#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
# A mock of SAP's central services, ASCS00, and their enqueue replicator, ERS10. As with SAP's first enqueue server, the table of
# locks survives only if ASCS00 starts on the node where ERS10 runs. The real ERS10 then ends; this one waits for its stop,
# which a monitor would race with.
#
# A running instance holds a lock on its file in /lab/state, which a power cut releases too.
read -r node < /proc/sys/kernel/hostname

runs() { ! flock -ns "/lab/state/$1.$2" true; } # INSTANCE NODE
host() { for one in node1 node2; do runs "$1" $one && echo $one && return; done; }
note() { read -r now _ < /proc/uptime && echo "$now $node application sap $*" >> /lab/trace; }

start() {
    runs "$1" "$node" && return
    sleep 2
    if host "$1" > /dev/null; then note "$1 runs twice"; fi
    if [ "$1" = ERS10 ]; then
        note ERS10 starts
    elif runs ERS10 "$node"; then
        note ASCS00 starts with its locks
    else
        note ASCS00 starts without locks
    fi
    systemctl start "sap-$1"
    until runs "$1" "$node"; do sleep 0.1; done
}

# sapcontrol -nr NUMBER -function NAME
control() {
    if [ "$2" = 00 ]; then instance=ASCS00 process=enserver; else instance=ERS10 process=enrepserver; fi
    case $4 in
    Start) start $instance ;;
    Stop) systemctl stop sap-$instance ;;
    WaitforStarted) runs $instance "$node" ;;
    WaitforStopped) ! runs $instance "$node" ;;
    GetProcessList)
        if runs $instance "$node"; then colour=GREEN code=3; else colour=GRAY code=4; fi
        printf '0 name: %s\n0 dispstatus: %s\n' $process $colour
        return $code
        ;;
    *) return 1 ;;
    esac
}

case ${0##*/}:${1:-} in
sapstartsrv:*) exec sleep infinity ;;
sapcontrol:*) control "$@" ;;
*:serving) host ASCS00 ;;
*:replica) host ERS10 ;;
*:kill) systemctl kill --signal KILL sap-ASCS00 ;;
*) exit 1 ;;
esac
