// SPDX-License-Identifier: GPL-2.0-or-later
//! A full disk or a wrong clock on the DC, where they matter most.

use super::{Case, power};
use crate::tour::testbed::Testbed;
use anyhow::{Result, bail};

/// Moves the cluster's files to a small file system, and fills it.
const FILL: &str = "
mkdir -p /run/small
mount -t tmpfs -o size=4m,mode=755 tmpfs /run/small
cp -a /var/lib/pacemaker/. /run/small/
chown --reference=/var/lib/pacemaker /run/small
mount --bind /run/small /var/lib/pacemaker
dd if=/dev/zero of=/run/small/filler bs=64k 2> /dev/null || true
";
/// Undoes [`FILL`].
const EMPTY: &str = "
systemctl stop pacemaker
umount -l /var/lib/pacemaker
umount -l /run/small
systemctl start pacemaker
";
/// Sets the daemons' wall clock an hour ahead. The monotonic clock is unchanged.
const LATE: &str = "
mkdir -p /run/systemd/system/pacemaker.service.d
cat > /run/systemd/system/pacemaker.service.d/clock.conf << END
[Service]
Environment=LD_PRELOAD=$(ls /usr/lib/*/faketime/libfaketimeMT.so.1)
Environment=FAKETIME=+1h FAKETIME_DONT_FAKE_MONOTONIC=1
END
systemctl daemon-reload
systemctl restart pacemaker
";
const IN_TIME: &str = "
rm -r /run/systemd/system/pacemaker.service.d
systemctl daemon-reload
systemctl restart pacemaker
";

pub fn cases() -> Vec<Case> {
    vec![
        Case::new(
            "disk-full",
            "the DC has no space left in /var/lib/pacemaker when the site's machine loses its power",
            |testbed| {
                testbed.arrange(false)?;
                let (dc, owner) = (testbed.dc()?, testbed.owner()?);
                testbed.run(&dc, FILL)?;
                power::lose(testbed, &owner)?;
                testbed.settle()?;
                testbed.run(&dc, EMPTY).map(|_| ())
            },
        ),
        Case::new(
            "clock-wrong",
            "the DC's clock is an hour ahead when the site's machine loses its power",
            |testbed| {
                let owner = testbed.owner()?;
                let node = testbed.other(&[&owner])?;
                testbed.run(&node, LATE)?;
                testbed.settle()?;
                make_dc(testbed, &node)?;
                testbed.arrange(false)?;
                let owner = testbed.owner()?;
                power::lose(testbed, &owner)?;
                testbed.settle()?;
                testbed.run(&node, IN_TIME).map(|_| ())
            },
        ),
    ]
}

/// Restarts Pacemaker on the current DC until `node` is elected.
fn make_dc(testbed: &mut Testbed, node: &str) -> Result<()> {
    for _ in testbed.members().to_vec() {
        let dc = testbed.dc()?;
        if dc == node {
            return Ok(());
        }
        testbed.run(&dc, "systemctl restart pacemaker")?;
        testbed.settle()?;
    }
    bail!("{node} does not become the DC")
}
