# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
# Debian's Pacemaker gets the native agents from Systole's package.

if [ -e /root/systole.deb ]; then
    dpkg-deb --extract /root/systole.deb /root/systole
    mv /root/systole/usr/lib/ocf/resource.d/systole /usr/lib/ocf/resource.d/
    rm -r /root/systole /root/systole.deb
fi
