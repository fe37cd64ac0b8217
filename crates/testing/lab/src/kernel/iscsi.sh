# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
# Gives this node the disk /dev/sda, which node1 exports with the kernel's SCSI target.

name=iqn.2000-01.invalid.lab
if [ "$(hostname)" = node1 ]; then
    modprobe --all iscsi_target_mod target_core_file
    store=/sys/kernel/config/target/core/fileio_0/data
    group=/sys/kernel/config/target/iscsi/$name:data/tpgt_1
    mkdir -p /var/target/pr $store $group/lun/lun_0 $group/np/0.0.0.0:3260
    echo fd_dev_name=/dev/private > $store/control
    echo 1 > $store/enable
    ln -s $store $group/lun/lun_0/
    echo 0 | tee $group/attrib/authentication > $group/attrib/demo_mode_write_protect
    echo 1 > $group/attrib/generate_node_acls
    echo 1 > $group/enable
fi
echo "InitiatorName=$name:$(hostname)" > /etc/iscsi/initiatorname.iscsi
systemctl restart iscsid
iscsiadm --mode discovery --type sendtargets --portal node1 --login
until [ -b /dev/sda ]; do sleep 1; done
