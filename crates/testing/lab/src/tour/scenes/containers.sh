# SPDX-License-Identifier: GPL-2.0-or-later
# Run on each machine before there is a cluster: the key of remote nodes, and an image of which containers are made. The image has
# files of its own and gets the host's programs. Containers share the network of their hosts, so libqb's sockets have to be files.
mkdir -p /etc/pacemaker /srv/host
yes secret | head -c 4096 > /etc/pacemaker/authkey
chgrp haclient /etc/pacemaker/authkey
chmod 640 /etc/pacemaker/authkey
hostname > /srv/host/name
echo "add_header Served-By $(hostname);" > /srv/host/served-by.conf

mkdir -p /srv/image
cd /srv/image
mkdir -p etc/libqb etc/pacemaker proc sys dev run tmp usr root lab srv/host var/log var/lib/nginx
ln -sf usr/bin usr/sbin usr/lib usr/lib64 .
ln -sfn ../run var/run
cp -a /etc/passwd /etc/group /etc/nsswitch.conf /etc/ld.so.conf /etc/ld.so.conf.d /etc/ld.so.cache /etc/alternatives /etc/nginx etc
touch etc/libqb/force-filesystem-sockets
echo 'It works.' > srv/index.html
cat > srv/nginx.conf << 'END'
pid /run/nginx.pid;
error_log /run/nginx.log;
events {}
http {
    access_log off;
    server {
        listen 80;
        root /srv;
        include /srv/host/served-by.conf;
    }
}
END
tar -c . | podman import --quiet - localhost/box
cd /
case $(hostname) in
    node4 | node5)
        systemctl disable --now pacemaker
        systemctl enable --now pacemaker_remote ;;
esac
