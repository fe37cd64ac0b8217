# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
# Runs in the image of the recipe for virtual machines.

# A container can give QEMU neither cgroups nor a /dev of its own.
printf '%s\n' 'cgroup_controllers = []' 'namespaces = []' >> /etc/libvirt/qemu.conf

# The bridge that the page requires. The guest sends nothing, so it needs no port on the lab's network.
cat > /etc/systemd/system/lab-bridge.service << 'END'
[Unit]
Before=libvirtd.service
[Service]
Type=oneshot
ExecStart=ip link add br0 up type bridge
[Install]
WantedBy=multi-user.target
END
systemctl --quiet enable lab-bridge
