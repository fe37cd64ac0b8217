# SPDX-License-Identifier: GPL-2.0-or-later
# Run on the first machine before there is a cluster: a database on the shared disk, and one that it and the second machine have
# the same copy of.
cd /var/lib/postgresql
install -d -o postgres -g postgres -m 700 pair
runuser -u postgres -- /usr/lib/postgresql/15/bin/initdb --auth=trust --no-sync --wal-segsize=1 --pgdata=pair > /dev/null
cat >> pair/postgresql.conf << 'END'
listen_addresses = '*'
max_wal_size = 8MB
min_wal_size = 2MB
shared_buffers = 16MB
wal_keep_size = 16MB
END
for database in all replication; do
    echo "host $database all 10.99.0.0/24 trust" >> pair/pg_hba.conf
done
mkfs.ext4 -q -F /dev/shared
mount /dev/shared /srv/data
cp -a pair /srv/data/single
umount /srv/data
echo 'port = 5433' >> pair/postgresql.conf
tar -c pair | ssh node2 tar -C /var/lib/postgresql -x
