# SPDX-License-Identifier: GPL-2.0-or-later
# DRBD's part of nfs.crm. The handlers keep the cluster from promoting a replica that has missed writes.
resource nfs {
    device /dev/drbd0;
    disk /dev/vg0/nfs;
    meta-disk internal;
    disk { fencing resource-and-stonith; }
    net { ping-timeout 50; }
    handlers {
        fence-peer /usr/lib/drbd/crm-fence-peer.sh;
        after-resync-target /usr/lib/drbd/crm-unfence-peer.sh;
    }
    on node1 { address 10.0.0.1:7788; }
    on node2 { address 10.0.0.2:7788; }
}
