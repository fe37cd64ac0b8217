# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
# Runs in the image after the tour's agents.sh.

systemctl --quiet disable nginx corosync-qdevice corosync-qnetd
echo 'COROSYNC_QNETD_OPTIONS="-s off"' >> /etc/default/corosync-qnetd
mkdir -p /etc/site
# The agent finds a directive only at the start of a line, and waits for a server that keeps its stderr.
cat > /etc/site/nginx.conf << 'END'
pid /run/nginx.pid;
error_log /var/log/nginx/error.log;
user www-data;
events {}
http { include /etc/site/server.conf; }
END
echo 'server { listen 80; return 200; }' > /etc/site/server.conf
useradd --system job
install -d -o job /var/spool/job
cp /usr/bin/sleep /usr/local/bin/job
cat > /usr/lib/systemd/system/job.service << 'END'
[Service]
Type=exec
User=job
ExecStartPre=cp /usr/lib/os-release /var/spool/job/state.log
ExecStart=/usr/local/bin/job infinity
ExecStartPost=+sh -c 'read -r now _ < /proc/uptime; printf "$$now %H agent job start %%s\\n" "" 0 >> /lab/trace'
ExecStopPost=+sh -c 'read -r now _ < /proc/uptime; printf "$$now %H agent job stop %%s\\n" "" 0 >> /lab/trace'
[Install]
WantedBy=multi-user.target
END
