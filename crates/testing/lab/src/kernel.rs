// SPDX-License-Identifier: GPL-2.0-or-later
//! `cargo xtask lab kernel`: storage, fencing without a power switch, and sick machines, on kernels of their own.

mod fencing;
mod ledger;
mod sickness;

use crate::paths::LabPaths;
use crate::runner::{Cell, Results, Runner, Slot};
use crate::stack::Stack;
use crate::tour::{testbed::Testbed, workload::UNTRACED};
use crate::{manual, power, services, vm_pair};
use anyhow::Result;
use fencing::Fencing;
use sickness::Role;

pub fn run(runner: &Runner) -> Result<Results> {
    let (stack, mut cells) = (&runner.stack, Vec::new());
    for role in [Role::Dc, Role::Other] {
        cells.extend(sickness::ALL.iter().map(|sickness| {
            let test = move |slot: &mut Slot| {
                sickness.test(pair(slot, stack, Fencing::Power)?, role, !stack.is_debian())
            };
            Cell::new(sickness.case(role), test).sharing(role as u8)
        }));
    }
    if !stack.is_debian() {
        let methods = [Fencing::Scsi, Fencing::SbdDisk, Fencing::SbdDiskless];
        cells.extend(methods.map(|it| Cell::new(it.name(), move |slot| it.test(pair(slot, stack, it)?))));
        cells.extend(power::kernel_cells(stack));
        cells.extend(manual::kernel_cells(stack));
        cells.extend(services::kernel_cells(stack)?);
    }
    runner.run(cells)
}

/// Returns two configured nodes that are online. An earlier cell may have had one fenced.
fn pair<'a>(slot: &'a mut Slot, stack: &Stack, fencing: Fencing) -> Result<&'a mut Testbed> {
    let boot = |paths: &LabPaths| {
        let items = ["socat", "dmsetup", "open-iscsi", "fence-agents", "sg3-utils"];
        let script = concat!(include_str!("tour/agents.sh"), include_str!("kernel/image.sh"));
        vm_pair::boot(
            paths,
            stack,
            &vm_pair::image(stack, "kernel", &items, script)?,
            fencing.quorum(),
            &UNTRACED,
        )
    };
    let testbed = slot.cluster(boot, |testbed| ledger::set_up(testbed, fencing))?;
    manual::until_online(testbed).map(|()| testbed)
}
