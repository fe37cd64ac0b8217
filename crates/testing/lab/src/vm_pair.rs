// SPDX-License-Identifier: GPL-2.0-or-later
//! A cluster of two virtual machines, with a container beside them for their quorum device or witness, and their client.

use crate::manual::STEP_TIMEOUT;
use crate::paths::LabPaths;
use crate::setup::{self, Setup};
use crate::stack::Stack;
use crate::tour::testbed::Testbed;
use crate::tour::workload::Workload;
use crate::{image, names, vm};
use anyhow::{Context, Result};

pub const THIRD: &str = "node3";
/// Long enough for emulated machines on a loaded host.
pub const TOKEN_MS: u32 = 10_000;

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Quorum {
    TwoNode,
    Device,
    /// `two_node`, until [`add_witness`].
    Witness,
}

/// Builds the image of the virtual machines, and returns its name.
pub fn image(stack: &Stack, kind: &str, items: &[&str], script: &str) -> Result<String> {
    let items = [items, &vm::PACKAGES, &["corosync-qdevice"]].concat();
    let script = [script, vm::SCRIPT, "systemctl enable corosync-qdevice"].concat();
    stack.image(kind, &items, &script)
}

fn third_image(stack: &Stack, quorum: Quorum) -> Result<String> {
    const NAME: &str = "third";
    if quorum == Quorum::Witness {
        return stack.image(
            NAME,
            &["libnfs-utils"],
            "systemctl disable pacemaker; systemctl enable systole-witness",
        );
    }
    let without_tls = "echo 'COROSYNC_QNETD_OPTIONS=\"-s off\"' >> /etc/default/corosync-qnetd";
    image::ensure_made(
        stack.paths(),
        &image::Options::new(NAME, &["corosync-qnetd", "libnfs-utils"], without_tls),
    )?;
    Ok(NAME.to_owned())
}

pub fn boot(
    paths: &LabPaths,
    stack: &Stack,
    image: &str,
    quorum: Quorum,
    workload: &'static Workload,
) -> Result<Testbed> {
    let members = [1, 2].map(|number| (number, names::node(number)));
    let corosync_conf = setup::corosync_conf(TOKEN_MS, &members, (quorum == Quorum::Device).then_some(3));
    let mut setup = Setup { members: Some(2), disk: Some(256), ..Setup::new(image, 2) };
    setup.images.push(third_image(stack, quorum)?);
    Testbed::boot_with(paths, setup, &corosync_conf, workload)
}

pub fn add_witness(testbed: &Testbed) -> Result<()> {
    let invitation = testbed.run(THIRD, "systole witness invite lab --address 10.99.0.3")?;
    let line = invitation.lines().find(|line| line.contains("systole witness add "));
    testbed.run_within(STEP_TIMEOUT, "node1", line.context("the invitation has no command")?).map(drop)
}
