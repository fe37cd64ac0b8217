# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
# Gives an image a kernel, and the devices and names that a container has.

# The default initramfs has hundreds of drivers, which take long to unpack under emulation.
printf '%s\n' MODULES=list RESUME=none FSTYPE=ext4 COMPRESS=gzip > /etc/initramfs-tools/conf.d/lab
printf '%s\n' virtio_pci virtio_blk ext4 crc32c_generic > /etc/initramfs-tools/modules
apt-get install -qy --no-install-recommends linux-image-amd64
apt-get clean
printf '%s\n' virtio_net 9pnet_virtio i6300esb > /etc/modules-load.d/lab.conf
cat > /etc/udev/rules.d/70-lab.rules << 'END'
SUBSYSTEM=="net", DRIVERS=="virtio_net", NAME="host0"
KERNEL=="vd?", ATTR{serial}=="private|shared", SYMLINK+="$attr{serial}"
END
mkdir -p /lab /etc/systemd/system/lab-address.service.d /etc/systemd/system.conf.d
printf '%s\n' '[Unit]' Wants=sys-subsystem-net-devices-host0.device After=sys-subsystem-net-devices-host0.device \
    > /etc/systemd/system/lab-address.service.d/device.conf
printf '%s\n' '[Manager]' DefaultDeviceTimeoutSec=600 DefaultTimeoutStartSec=300 > /etc/systemd/system.conf.d/lab.conf
echo 'lab /lab 9p trans=virtio,version=9p2000.L,x-systemd.after=systemd-modules-load.service' > /etc/fstab
echo '/dev/vdb /var ext4 errors=remount-ro' >> /etc/fstab
# A login must not wait for a journal whose disk hangs.
printf '%s\n' 'UsePAM no' 'LogLevel QUIET' > /etc/ssh/sshd_config.d/lab.conf
sed -i 's|-U /lab/switch|10.99.0.254 7000|' /usr/sbin/fence_lab
systemctl --quiet mask getty.target timers.target systemd-logind e2scrub_reap ldconfig
