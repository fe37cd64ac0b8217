# shellcheck shell=sh disable=SC2154,SC2034
# SPDX-License-Identifier: GPL-2.0-or-later
# PostgreSQL with pgBackRest, behind HAProxy and PgBouncer, and with a second client that strains replication and recovery.

settings=/etc/postgresql/15/main/postgresql.conf
hosts='127.0.0.1 port=5000'

prepare_image() {
    as_postgres "$bin"/pg_resetwal --wal-segsize=1 "$pgdata"
    echo 'shared_buffers = 16MB' > /etc/postgresql/15/main/conf.d/lab.conf
}

# On every machine.
prepare_machine() {
    ln -s /lab/archive /srv/backup
    install -d -o postgres /var/lib/postgresql/space
    use_other_release
    [ ! -d /lab/postgresql ] || ln -sf /lab/postgresql/bin/pgbackrest /usr/bin
}

until_whole() { until [ "$(crm_mon -1A | grep -c 'db-readable.*2000')" = 2 ]; do sleep 1; done; }

prepare_database() {
    until_whole
    admit_client
    as_postgres "$bin"/psql -qX -c "CREATE TABLESPACE space OWNER writer LOCATION '/var/lib/postgresql/space'" \
        -c 'GRANT ALL ON SCHEMA public TO writer'
}

# Frequent backups keep each restore short, and meet the faults too.
start_backups() { keep_running lab-backups back_up; }
back_up() {
    while sleep 120; do
        ! curl -sfo /dev/null localhost:8008/primary || as_postgres pgbackrest --stanza=db --type=incr backup
    done
}

prepare_client() {
    cp /lab/haproxy.cfg /etc/haproxy/haproxy.cfg
    systemctl restart haproxy
    printf '%s\n' '[global]' repo1-path=/srv/backup '[db]' pg1-path=/var/tmp/restored > /etc/pgbackrest.conf
    keep_running lab-strain strain
}

# A standby that has seen over 64 subtransactions at a checkpoint does not open until their end.
strain() {
    savepoints=$(seq -f 'SAVEPOINT s; INSERT INTO bulk VALUES (%g);' 100)
    while sleep 2; do
        sql 30 'DROP TABLE IF EXISTS bulk; CREATE TABLE bulk (n int) TABLESPACE space'
        sql 30 'INSERT INTO bulk SELECT generate_series(1, 10000); CREATE INDEX ON bulk (n)'
        sql 30 "BEGIN; $savepoints SELECT pg_sleep(10); COMMIT"
    done > /dev/null 2>&1
}

# The time of each mark is after its row's commit, and before the next row's.
request() { sql 3 "INSERT INTO written VALUES ($1)" && date -u "+$1 %F %T.%6N+00" >> /lab/marks; }

# Prints the rows of a restore with these options.
restore() {
    cd /var/tmp || exit
    control() { as_postgres "$bin"/pg_ctl --silent --pgdata /var/tmp/restored --log /var/tmp/restored/log "$@"; }
    control stop --mode immediate 2> /dev/null || :
    rm -rf restored space
    as_postgres pgbackrest --stanza=db --tablespace-map-all=/var/tmp/space --archive-mode=off "$@" restore >&2
    echo 'local all all trust' > restored/pg_hba.conf
    printf '%s\n' "listen_addresses = ''" 'fsync = off' 'shared_buffers = 16MB' > restored/postgresql.conf
    control start --options -chot_standby=off
    until "$bin"/pg_isready --quiet; do
        control status > /dev/null || { tail -n 3 restored/log >&2 && false; }
        sleep 0.2
    done
    "$bin"/psql -qAtX -c 'SELECT id FROM written ORDER BY id'
    control stop --mode immediate
}

# Also restores to the time of a random request, which must give exactly the rows up to that.
restored() {
    restore > /var/tmp/all
    mark=$(awk -v last="$(tail -n 1 /var/tmp/all)" '$1 < last' /lab/marks | shuf -n 1)
    if [ -n "$mark" ]; then
        restore --type=time --target="${mark#* }" --target-action=promote > /var/tmp/earlier
        awk -v last="${mark%% *}" '$1 <= last' /var/tmp/all | diff - /var/tmp/earlier >&2
        echo "$mark" >> /lab/restored-marks
    fi
    cat /var/tmp/all
}
