# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=sh
# Runs in the image below both stacks, with the installed packages as its arguments. It keeps their files for an upgrade, and disables
# their units, which would compete for ports. A cell enables those of its own package again.
mkdir /srv/packages
cd /srv/packages || exit
apt-get download -q "$@"
for mark in /var/lib/systemd/deb-systemd-helper-enabled/*.wants/*; do
    [ "${mark##*/}" = corosync.service ] || SYSTEMCTL_SKIP_SYSV=1 systemctl --quiet disable "${mark##*/}"
done
