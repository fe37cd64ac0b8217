# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=sh
# Runs in the image: a web site that names the machine that serves it.
cat > /etc/nginx/nginx.conf << 'END'
user www-data;
pid /run/nginx.pid;
error_log /var/log/nginx/error.log;
events {}
http {
    access_log off;
    server {
        listen 80;
        add_header Served-By $hostname;
        return 200 'It works.';
    }
}
END
# By default, systemd refuses the sixth start within ten seconds (DefaultStartLimitBurst, systemd-system.conf(5)).
mkdir -p /etc/systemd/system/nginx.service.d
printf '[Unit]\nStartLimitIntervalSec=0\n' > /etc/systemd/system/nginx.service.d/start-limit.conf
