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
