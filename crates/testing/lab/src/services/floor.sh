#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
# The steps that PostgreSQL and its address need for a recovery, without any check.
# Usage: floor.sh STEP...
set -eu
cd /
control() {
    runuser -u postgres -- /opt/pg/pg_ctl --silent -D /srv/pg -l /tmp/postgresql.log "$1"
}

for step; do
    case $step in
    start)
        # The shared memory of a killed server is in use until its last process has ended.
        while pgrep -x postgres > /dev/null; do sleep 0.01; done
        control start
        ;;
    stop | promote) control "$step" ;;
    follow) install -o postgres /dev/null /srv/pg/standby.signal ;;
    take)
        ip address replace 10.99.0.100/24 dev host0
        arping -q -U -c 1 -I host0 10.99.0.100 > /dev/null 2>&1 &
        ;;
    release) ip address flush to 10.99.0.100 ;;
    esac
done
