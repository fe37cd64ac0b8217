# shellcheck shell=sh disable=SC2154,SC2034
# SPDX-License-Identifier: GPL-2.0-or-later
# PostgreSQL under any manager.

processes=postgres
settings=/srv/pg/postgresql.conf
ports=5432
unit=postgresql
bin=/usr/lib/postgresql/15/bin
pgdata=/var/lib/postgresql/15/main
hosts=$address
export PGPASSWORD=lab PGUSER=writer PGDATABASE=postgres PGCONNECT_TIMEOUT=2

as_postgres() { (cd / && runuser -u postgres -- env -u PGUSER "$@"); }

# Another release of PostgreSQL takes the place of Debian's, under the same paths.
use_other_release() {
    [ -d /lab/postgresql ] || return 0
    systemctl stop 'postgresql*'
    mv "$bin" "$bin.debian"
    ln -s /lab/postgresql/bin "$bin"
    rm -rf $pgdata
    as_postgres "$bin"/initdb --no-sync --wal-segsize=1 $pgdata > /dev/null
    rm $pgdata/*.conf && as_postgres touch $pgdata/postgresql.auto.conf
    mkdir "/usr/lib/postgresql/$(cat $pgdata/PG_VERSION)"
    ln -s "$bin" "/usr/lib/postgresql/$(cat $pgdata/PG_VERSION)/bin"
    echo "unix_socket_directories = '/var/run/postgresql, /tmp'" >> $settings
}

# Takes a time limit and a statement.
sql() { timeout "$1" $bin/psql -qAtX "host=$hosts target_session_attrs=read-write" -c "$2"; }
request() { sql 3 "INSERT INTO written VALUES ($1)"; }
stored() { sql 20 'SELECT id FROM written'; }

admit_client() {
    cd /
    timeout 20 runuser -u postgres -- $bin/psql -qX -U postgres -v ON_ERROR_STOP=1 << 'END'
SELECT $$CREATE USER writer REPLICATION PASSWORD 'lab'$$ WHERE to_regrole('writer') IS NULL \gexec
CREATE TABLE IF NOT EXISTS written (id bigint PRIMARY KEY);
GRANT ALL ON written TO writer;
END
}
