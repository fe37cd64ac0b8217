#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
# A mock of Db2 with one database under HADR, its replication. node1 begins as the primary.
#
# A running instance holds a lock on its file in /lab/state, which a power cut releases too. The files beside it hold the database's
# role and the number of its first active log, and show whether it is activated.
read -r node < /proc/sys/kernel/hostname
if [ "$node" = node1 ]; then peer=node2; else peer=node1; fi
state=/lab/state/db2
umask 0

runs() { ! flock -ns "$state.$1" true; }
role() { cat "$state.$1.role" 2> /dev/null || if [ "$1" = node1 ]; then echo PRIMARY; else echo STANDBY; fi; }
log() { cat "$state.$1.log" 2> /dev/null || echo 1; }
is() { runs "$1" && [ -e "$state.$1.active" ] && [ "$(role "$1")" = "$2" ]; } # NODE ROLE
host() { for one in node1 node2; do is $one "$1" && echo $one && return; done; }
note() { read -r now _ < /proc/uptime && echo "$now $node application db2 $*" >> /lab/trace; }
refuse() { echo "$*" && exit 4; }

start() {
    runs "$node" && refuse SQL1026N
    rm -f "$state.$node.active"
    setsid -f flock --no-fork "$state.$node" sleep infinity < /dev/null > /dev/null 2>&1
    until runs "$node"; do sleep 0.1; done
}

kill_instance() {
    pkill -KILL --uid db2inst1 --exact --full 'sleep infinity'
    while runs "$node"; do sleep 0.1; done
}

# A primary does not start without its standby, which might have taken over.
activate() {
    if [ "$(role "$node")" = PRIMARY ]; then
        tries=30
        until is $peer STANDBY; do
            tries=$((tries - 1))
            if [ $tries = 0 ] || is $peer PRIMARY; then refuse 'SQL1768N Reason code = "7"'; fi
            sleep 1
        done
        : > "$state.connected"
    elif is $peer PRIMARY; then
        log $peer > "$state.$node.log"
    fi
    : > "$state.$node.active"
    note starts as "$(role "$node")"
}

take_over() {
    sleep 2
    if is $peer PRIMARY; then
        [ -z "$1" ] || note forces out a running primary
        echo STANDBY > "$state.$peer.role"
    elif [ -z "$1" ]; then
        refuse 'SQL1770N Reason code = "7"'
    fi
    echo PRIMARY > "$state.$node.role"
    note takes over "$@"
}

archive_log() {
    next=$(($(log "$node") + 1))
    echo $next > "$state.$node.log"
    if is $peer STANDBY; then echo $next > "$state.$peer.log"; fi
}

report() {
    role=$(role "$node")
    is "$node" "$role" || exit 1
    if [ "$role" = PRIMARY ]; then
        other=STANDBY alone=DISCONNECTED
    elif [ -e "$state.connected" ]; then
        other=PRIMARY alone=DISCONNECTED_PEER
    else
        other=PRIMARY alone=REMOTE_CATCHUP_PENDING
    fi
    if is $peer $other; then set -- PEER CONNECTED; else set -- $alone DISCONNECTED; fi
    printf ' HADR_ROLE = %s\n HADR_STATE = %s\n HADR_CONNECT_STATUS = %s\n' "$role" "$@"
}

configuration() {
    printf ' HADR database role = %s\n (HADR_TIMEOUT) = 30\n (HADR_PEER_WINDOW) = 300\n' "$(role "$node")"
    printf ' First active log file = S%07d.LOG\n' "$(log "$node")"
}

case "${0##*/} $*" in
db2start*) start ;;
db2stop* | *' kill') kill_instance ;;
db2nps*) if runs "$node"; then printf '%8s %s\n' 1 db2sysc 2 db2ckpwd 3 db2vend 4 db2acd; fi ;;
db2pd*) report ;;
'db2 get db cfg'*) configuration ;;
'db2 activate'*) activate ;;
'db2 start hadr'*standby) echo STANDBY > "$state.$node.role" && activate ;;
'db2 takeover'*) shift 5 && take_over "$*" ;;
'db2 archive'*) archive_log ;;
'db2 connect'* | 'db2 select'*) is "$node" PRIMARY || refuse SQL1776N ;;
'db2 terminate') ;;
*' serving') host PRIMARY ;;
*' replica') host STANDBY ;;
*) exit 1 ;;
esac
