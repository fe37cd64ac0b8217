// SPDX-License-Identifier: GPL-2.0-or-later
//! A full disk or a wrong clock on the DC, where they matter most.

use super::{Case, power};
use crate::tour::stage::Stage;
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
            |stage| {
                stage.arrange(false)?;
                let (dc, owner) = (stage.dc()?, stage.owner()?);
                stage.run(&dc, FILL)?;
                power::lose(stage, &owner)?;
                stage.come_to_rest()?;
                stage.run(&dc, EMPTY).map(|_| ())
            },
        ),
        Case::new(
            "clock-wrong",
            "the DC's clock is an hour ahead when the site's machine loses its power",
            |stage| {
                let owner = stage.owner()?;
                let node = stage.other(&[&owner])?;
                stage.run(&node, LATE)?;
                stage.come_to_rest()?;
                make_dc(stage, &node)?;
                stage.arrange(false)?;
                let owner = stage.owner()?;
                power::lose(stage, &owner)?;
                stage.come_to_rest()?;
                stage.run(&node, IN_TIME).map(|_| ())
            },
        ),
    ]
}

/// Restarts Pacemaker on the current DC until `node` is elected.
fn make_dc(stage: &mut Stage, node: &str) -> Result<()> {
    for _ in stage.members().to_vec() {
        let dc = stage.dc()?;
        if dc == node {
            return Ok(());
        }
        stage.run(&dc, "systemctl restart pacemaker")?;
        stage.come_to_rest()?;
    }
    bail!("{node} does not become the DC")
}
