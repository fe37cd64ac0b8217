# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
# Takes the cluster's packages out of an image, and downloads those in the arguments: the machines have no way out.

apt-get update -q
apt-get purge -qy --autoremove corosync resource-agents 'nginx*'
apt-get install -qy --download-only "$@"
echo 'APT::Get::Assume-Yes "true"; DPkg::Options { "--force-unsafe-io"; };' > /etc/apt/apt.conf.d/90lab
mkdir -p /etc/corosync

# The lab's watchdog is a FIFO, which answers no ioctl. This stands in for its driver.
dpkg-divert --local --no-rename --add /usr/sbin/sbd
cat > /usr/sbin/sbd << 'END'
#!/bin/sh
[ "$1" = query-watchdog ] || exec /usr/sbin/sbd.distrib "$@"
printf '[1] /dev/watchdog\nIdentity: lab\nDriver: lab\n'
END
chmod +x /usr/sbin/sbd
