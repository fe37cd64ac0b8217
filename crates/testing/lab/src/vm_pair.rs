// SPDX-License-Identifier: GPL-2.0-or-later
//! A cluster of two virtual machines, with a container beside them for their quorum device and their client.

use crate::paths::LabPaths;
use crate::setup::{self, Setup};
use crate::stack::Stack;
use crate::tour::testbed::Testbed;
use crate::tour::workload::Workload;
use crate::{image, names, vm};
use anyhow::Result;

pub const WITNESS: &str = "node3";
const WITNESS_IMAGE: &str = "witness";
/// Long enough for emulated machines on a loaded host.
pub const TOKEN_MS: u32 = 10_000;

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Quorum {
    TwoNode,
    Device,
}

/// Builds the images of the witness and of the virtual machines, and returns the name of the latter.
pub fn image(stack: &Stack, kind: &str, items: &[&str], script: &str) -> Result<String> {
    let without_tls = "echo 'COROSYNC_QNETD_OPTIONS=\"-s off\"' >> /etc/default/corosync-qnetd";
    image::ensure_made(
        stack.paths(),
        &image::Options::new(WITNESS_IMAGE, &["corosync-qnetd", "libnfs-utils"], without_tls),
    )?;
    let items = [items, &vm::PACKAGES, &["corosync-qdevice"]].concat();
    let script = [script, vm::SCRIPT, "systemctl enable corosync-qdevice"].concat();
    stack.image(kind, &items, &script)
}

pub fn boot(paths: &LabPaths, image: &str, quorum: Quorum, workload: &'static Workload) -> Result<Testbed> {
    let members = [1, 2].map(|number| (number, names::node(number)));
    let corosync_conf = setup::corosync_conf(TOKEN_MS, &members, (quorum == Quorum::Device).then_some(3));
    let mut setup = Setup { members: Some(2), disk: Some(256), ..Setup::new(image, 2) };
    setup.images.push(WITNESS_IMAGE.to_owned());
    Testbed::boot_with(paths, setup, &corosync_conf, workload)
}
