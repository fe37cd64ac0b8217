# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
# Runs in PostgreSQL's images after the tour's agents.sh. The empty table is made here, so all machines boot with the same data.

trace_agents heartbeat/pgsqlms heartbeat/pgsql systole/address systole/postgresql
systemctl --quiet mask postgresql
cd / || exit

ln -s /usr/lib/postgresql/*/bin /opt/pg
install -d -o postgres -g postgres -m 700 /srv/pg
runuser -u postgres -- /opt/pg/initdb --no-sync --auth=trust --wal-segsize=1 /srv/pg
cat >> /srv/pg/postgresql.conf << 'END'
listen_addresses = '*'
shared_buffers = 8MB
END
# A standby that has the address must not replicate from itself.
cat >> /srv/pg/pg_hba.conf << 'END'
host replication all samehost reject
host all,replication all 10.99.0.0/24 trust
END
# The mark shows a row in raw files. It is doubled, because a page of the WAL may end within it.
# The client is no superuser, so that its waiting commits leave the reserved connections to the agents.
runuser -u postgres -- /opt/pg/postgres --single -D /srv/pg postgres << 'END'
CREATE TABLE written (id bigint PRIMARY KEY, mark text GENERATED ALWAYS AS (repeat('row-' || id::text || '.', 2)) STORED)
CREATE TABLE ballast (filler text)
CREATE USER writer
GRANT ALL ON written, ballast TO writer
END
