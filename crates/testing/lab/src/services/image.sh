# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
# Runs in the image after the tour's agents.sh. Each database gets its empty table here, so all machines boot with the same data.
# A machine's writes survive the loss of its power anyway, so nothing is synced.

for agent in pgsqlms pgsql galera redis; do
    mv "/usr/lib/ocf/resource.d/heartbeat/$agent" /usr/lib/ocf/told/heartbeat/
    cp /usr/lib/ocf/tell "/usr/lib/ocf/resource.d/heartbeat/$agent"
done
systemctl --quiet mask postgresql mariadb redis-server rsync
cd / || exit

ln -s /usr/lib/postgresql/*/bin /opt/pg
install -d -o postgres -g postgres -m 700 /srv/pg
runuser -u postgres -- /opt/pg/initdb --no-sync --auth=trust --wal-segsize=1 /srv/pg
cat >> /srv/pg/postgresql.conf << 'END'
listen_addresses = '*'
fsync = off
shared_buffers = 8MB
wal_keep_size = 64MB
wal_retrieve_retry_interval = 1s
END
# A standby that has the address must not replicate from itself.
cat >> /srv/pg/pg_hba.conf << 'END'
host replication all samehost reject
host all,replication all 10.99.0.0/24 trust
END
echo 'CREATE TABLE written (id bigint PRIMARY KEY)' | runuser -u postgres -- /opt/pg/postgres --single -D /srv/pg postgres

rm /etc/mysql/my.cnf
cat > /etc/mysql/my.cnf << 'END'
[mysqld]
skip_name_resolve
innodb_buffer_pool_size = 16M
innodb_log_file_size = 8M
innodb_use_native_aio = 0
innodb_flush_log_at_trx_commit = 2
END
cat > /tmp/lab.sql << 'END'
FLUSH PRIVILEGES;
CREATE DATABASE lab;
CREATE TABLE lab.written (id bigint PRIMARY KEY);
CREATE USER writer;
GRANT ALL ON lab.* TO writer;
END
install -d -o mysql -g mysql /srv/galera /var/log/mysql
mariadb-install-db --user=mysql --datadir=/srv/galera --skip-test-db --skip-name-resolve --extra-file=/tmp/lab.sql
cat >> /etc/mysql/my.cnf << 'END'
binlog_format = ROW
wsrep_on = ON
wsrep_provider = /usr/lib/galera/libgalera_smm.so
wsrep_provider_options = "gcache.size=8M"
wsrep_cluster_address = gcomm://node1,node2,node3
END

cat >> /etc/redis/redis.conf << 'END'
bind 0.0.0.0
protected-mode no
repl-diskless-sync-delay 0
END
