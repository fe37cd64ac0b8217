# SPDX-License-Identifier: GPL-2.0-or-later
# Run on one machine before there is a cluster: what is on the shared disk.
mkfs.ext4 -q -F /dev/shared
mount /dev/shared /srv/site
echo 'It works.' > /srv/site/index.html
cat > /srv/site/nginx.conf << 'END'
pid /run/nginx.pid;
error_log /var/log/nginx/error.log;
events {}
http {
    access_log off;
    server {
        listen 10.99.0.100:80;
        root /srv/site;
        add_header Served-By $hostname;
    }
}
END
umount /srv/site
