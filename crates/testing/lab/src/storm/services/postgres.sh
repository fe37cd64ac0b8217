# shellcheck shell=sh disable=SC2154,SC2034
# SPDX-License-Identifier: GPL-2.0-or-later
# PostgreSQL under any manager.

processes=postgres
settings=/srv/pg/postgresql.conf
ports=5432
unit=postgresql
bin=/usr/lib/postgresql/15/bin
hosts=$address
export PGPASSWORD=lab PGUSER=writer PGDATABASE=postgres PGCONNECT_TIMEOUT=2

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
