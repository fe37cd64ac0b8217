# SPDX-License-Identifier: GPL-2.0-or-later
# Run in the image of databases and containers, if it has Debian's Pacemaker: that has the executor of remote nodes in a package
# that cannot be installed beside its daemons, but the hosts of containers need both.
cd /tmp
apt-get download pacemaker-remote
dpkg --fsys-tarfile pacemaker-remote_*.deb | tar --extract --keep-directory-symlink --directory /
rm pacemaker-remote_*.deb
