# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
# Runs in the image after the tour's agents.sh.

# Both stacks ship this agent, and neither may overwrite the tracing wrapper.
dpkg-divert --quiet --local --no-rename --divert /usr/lib/ocf/told/pacemaker/Stateful \
    --add /usr/lib/ocf/resource.d/pacemaker/Stateful

# Each machine enables the units of its role, once it has configured them.
systemctl --quiet disable corosync pacemaker ssh

mkdir -p /etc/pacemaker
head -c 4096 /dev/urandom | install -m 640 -g haclient /dev/stdin /etc/pacemaker/authkey

cat > /usr/local/bin/alert << 'END'
#!/bin/sh
read -r node < /proc/sys/kernel/hostname
echo "$node $CRM_alert_kind" >> /lab/alerts
END
chmod 755 /usr/local/bin/alert

# The machines have no network, so apt's only source is a folder with the packages for the way back.
mkdir /srv/packages
cd /srv/packages || exit
apt-get download pacemaker pacemaker-cli-utils pacemaker-common pacemaker-resource-agents pacemaker-remote
for file in *.deb; do
    dpkg-deb --field "$file"
    printf 'Filename: ./%s\nSize: %s\nSHA256: %s\n\n' "$file" "$(stat -c %s "$file")" "$(sha256sum < "$file" | cut -d ' ' -f 1)"
done > Packages
echo 'deb [trusted=yes] file:/srv/packages ./' > /etc/apt/sources.list
apt-get update --quiet
# A machine's writes survive the loss of its power anyway.
echo force-unsafe-io > /etc/dpkg/dpkg.cfg.d/lab
