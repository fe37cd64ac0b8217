# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
# Runs in a node's image once its packages are installed. The pages' commands enable the cluster's units.

for unit in corosync pacemaker sbd corosync-qdevice corosync-qnetd; do
    systemctl --quiet disable $unit 2> /dev/null || :
done
# The package that the fault `upgrade` installs again.
[ -e /root/upgrade.deb ] || (cd /root && apt-get download -q pacemaker && mv pacemaker_*.deb upgrade.deb)
