#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
# Gates stop a member in the middle of a step for as long as their file is in /lab/gates, so that a fault meets that step.
# Usage: gates.sh install, gates.sh GATE, or gates.sh pg_rewind|pg_basebackup ARGUMENT...
set -u
read -r node < /proc/sys/kernel/hostname

note() {
    read -r now _ < /proc/uptime
    echo "$now $node $*" >> /lab/trace
}

is_closed() {
    [ -e "/lab/gates/$1" ]
}

pass() {
    ! is_closed "$1" || note gate "$1"
    while is_closed "$1"; do sleep 0.1; done
}

name=$1
shift
real=/opt/pg/$name.real
case "$name $*" in
'install ')
    for program in pg_rewind pg_basebackup; do
        mv "/opt/pg/$program" "/opt/pg/$program.real"
        printf '%s\n' '#!/bin/sh' "exec sh /lab/gates.sh $program \"\$@\"" | install /dev/stdin "/opt/pg/$program"
    done
    # The server runs the first command when it has written its new timeline's history, and before it takes writes.
    [ ! -e /srv/pg/postgresql.conf ] || cat >> /srv/pg/postgresql.conf << 'END'
recovery_end_command = 'sh /lab/gates.sh promotion'
archive_command = 'sh /lab/gates.sh archive'
archive_mode = on
max_wal_size = 16MB
END
    exit
    ;;
pg_*--version* | pg_*--dry-run*) exec "$real" "$@" ;;
# At a closed gate, the program dies with half of its work done.
pg_rewind*)
    gate=rewind
    ! is_closed $gate || { "$real" --debug "$@" 2>&1 | grep -m 20 'received chunk' > /dev/null; pass $gate; exit 1; }
    ;;
pg_basebackup*)
    gate=copy
    ! is_closed $gate || { timeout -s KILL 3 "$real" "$@" --max-rate=2M; pass $gate; exit 1; }
    ;;
*)
    pass "$name"
    exit 0
    ;;
esac
"$real" "$@" && note finished "$gate"
