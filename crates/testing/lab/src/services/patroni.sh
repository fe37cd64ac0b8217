#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
# Runs PostgreSQL under Patroni, with etcd on the same three machines. A callback moves the address, so the client is that of PAF.
# Usage: patroni.sh NUMBER TTL LOOP_WAIT RETRY_TIMEOUT WAL_RETRY_INTERVAL, or as the callback: patroni.sh on_EVENT ROLE SCOPE
set -eu
case "$1 $2" in
'on_start master' | 'on_role_change master' | 'on_start primary' | 'on_role_change primary') exec sudo sh /lab/floor.sh take ;;
on_*) exec sudo sh /lab/floor.sh release ;;
esac

name=node$1
own=10.99.0.$1
echo 'postgres ALL=(root) NOPASSWD: ALL' > /etc/sudoers.d/patroni
[ "$1" = 1 ] || rm -r /srv/pg/*
cat > /etc/patroni.yml << END
scope: lab
name: $name
restapi: {listen: "$own:8008", connect_address: "$own:8008"}
etcd3: {host: "$own:2379"}
bootstrap:
  dcs: {ttl: $2, loop_wait: $3, retry_timeout: $4, synchronous_mode: true, synchronous_mode_strict: true}
postgresql:
  listen: 0.0.0.0:5432
  connect_address: $own:5432
  data_dir: /srv/pg
  bin_dir: /opt/pg
  authentication: {superuser: {username: postgres}, replication: {username: postgres}}
  basebackup: {checkpoint: fast}
  parameters: {wal_retrieve_retry_interval: $5, unix_socket_directories: /run/postgresql}
  callbacks: {on_start: sh /lab/patroni.sh, on_stop: sh /lab/patroni.sh, on_role_change: sh /lab/patroni.sh}
watchdog: {mode: "off"}
END
systemd-run --quiet etcd --name "$name" --data-dir /run/etcd \
    --listen-peer-urls "http://$own:2380" --initial-advertise-peer-urls "http://$own:2380" \
    --listen-client-urls "http://$own:2379" --advertise-client-urls "http://$own:2379" \
    --initial-cluster node1=http://10.99.0.1:2380,node2=http://10.99.0.2:2380,node3=http://10.99.0.3:2380
# Without a leader, a member without data would create another database.
until [ "$1" = 1 ] || /opt/pg/pg_isready -q -h 10.99.0.100; do sleep 1; done
systemd-run --quiet --uid postgres patroni /etc/patroni.yml
