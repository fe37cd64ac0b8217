# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
# Runs in the image of Galera and Redis after the tour's agents.sh. The empty table is made here, so all machines boot with the same data.
# A machine's writes survive the loss of its power anyway, so nothing is synced.

trace_agents heartbeat/galera heartbeat/redis
systemctl --quiet mask mariadb redis-server rsync
cd / || exit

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
# Without --force, it needs to resolve the name localhost.
mariadb-install-db --force --user=mysql --datadir=/srv/galera --skip-test-db --skip-name-resolve --extra-file=/tmp/lab.sql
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
