# shellcheck shell=sh disable=SC2034
# SPDX-License-Identifier: GPL-2.0-or-later
# The guest of manual/virtual_machines.rs. It serves as long as it counts on the shared disk.

processes=qemu-system-x86
settings=/etc/libvirt/vm1.xml

counters() { dd if=/dev/shared iflag=direct bs=512 skip=1 count=1 2> /dev/null | cksum; }
request() { before=$(counters) && sleep 0.6 && [ "$(counters)" != "$before" ]; }

start_by_hand() { virsh create $settings; }
stop_by_hand() { virsh destroy vm1; }
