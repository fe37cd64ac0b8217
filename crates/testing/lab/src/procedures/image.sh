# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=sh
# Runs in the image after the tour's agents.sh.
agents=/usr/lib/ocf/resource.d
for agent in heartbeat/Dummy heartbeat/podman; do
    mv "$agents/$agent" "/usr/lib/ocf/told/$agent"
    cp /usr/lib/ocf/tell "$agents/$agent"
done
# Reinstalling the package must not overwrite the tracing wrapper.
dpkg-divert --quiet --local --no-rename --divert /usr/lib/ocf/told/pacemaker/Stateful --add "$agents/pacemaker/Stateful"

# Each topology enables the units that it needs, once it has configured them.
systemctl --quiet disable corosync pacemaker corosync-qdevice corosync-qnetd ssh \
    podman podman.socket podman-restart podman-auto-update.timer
echo 'COROSYNC_QNETD_OPTIONS="-s off"' >> /etc/default/corosync-qnetd

mkdir -p /etc/pacemaker
head -c 4096 /dev/urandom | install -m 640 -g haclient /dev/stdin /etc/pacemaker/authkey

# The packages to reinstall. Systole's has been copied here; the machines have no network to fetch Debian's.
if [ ! -d /srv/packages ]; then
    mkdir /srv/packages
    cd /srv/packages || exit
    apt-get download pacemaker pacemaker-cli-utils pacemaker-common pacemaker-resource-agents
fi

# For neighbours.sh. They are not installed here, because the presence of Debian's sbd limits the compatibility level.
mkdir -p /srv/neighbours/partial
cd /srv/neighbours || exit
apt-get download pacemaker-cli-utils
dpkg --fsys-tarfile pacemaker-cli-utils_*.deb | tar --extract --strip-components=3 ./usr/sbin/crm_mon
libraries=$(dpkg --field pacemaker-cli-utils_*.deb Depends | grep -oE '\blib[^ ,]+')
rm pacemaker-cli-utils_*.deb
# shellcheck disable=SC2086 # a list of names
apt-get install --yes --download-only --no-install-recommends -o Dir::Cache::archives=/srv/neighbours sbd booth $libraries
