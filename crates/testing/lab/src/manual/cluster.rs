// SPDX-License-Identifier: GPL-2.0-or-later
//! The page on `systole cluster`: its machines, and what its cells share.

mod changes;
mod killed;
mod proved;

use super::bare::{self, CLIENT};
use super::page::{Block, Page};
use super::site::Site;
use super::{STEP_TIMEOUT, install};
use crate::paths::LabPaths;
use crate::request::Request;
use crate::runner::{Cell, Slot};
use crate::stack::Stack;
use crate::{image, power, recipes};
use anyhow::{Result, ensure};
use std::time::Duration;

const PAGE: &str = "cluster";
const INSTALL: &str = "1. Install";
const CREATE: &str = "2. Create the cluster";
const CONFIGURE: &str = "3. Configure fencing and a service";
const PROVE: &str = "4. Prove it";
const TWO_SERVERS: &str = "Two servers";
const STOP: &str = "Stop and start the cluster";
const ADD: &str = "Add a node";
const REMOVE: &str = "Remove a node";
const REPLACE: &str = "Replace a machine";
const ADD_LINK: &str = "Add a link";
const ADDRESS: &str = "Change an address";
const COPY: &str = "Copy a file";
const KEY: &str = "Change a key";

const NODES: [&str; 3] = ["node1", "node2", "node3"];
/// The page's packages that do not depend on Systole's. The storm has the same layer.
const LAYER: [&str; 4] = ["pcs", "fence-agents", "ipmitool", "nginx"];
/// Six resets, on a busy host.
pub(super) const PROOF_TIMEOUT: Duration = Duration::from_secs(1200);

type Test = fn(&mut Site) -> Result<String>;

const CELLS: [(&str, Test); 8] = [
    ("cluster-three", proved::three),
    ("cluster-two", proved::two),
    ("cluster-pcs", proved::by_pcs),
    ("killed-create", killed::create),
    ("killed-add", killed::add),
    ("orphaned-add", killed::orphaned_add),
    ("listed-add", killed::listed_add),
    ("killed-replace", killed::replace),
];

pub(super) fn cells(stack: &Stack) -> [Cell<'_>; 8] {
    let set_up = |site: &mut Site| NODES.iter().try_for_each(|node| renew(site, node));
    CELLS.map(|(name, test)| {
        Cell::new(name, move |slot: &mut Slot| test(slot.cluster(|paths| boot(paths, stack), set_up)?))
    })
}

/// The image also has Debian's sbd, which pcs needs. The storm's recipe `created` does without.
fn boot(paths: &LabPaths, stack: &Stack) -> Result<Site> {
    let layer = format!("storm_{}", LAYER.join("_"));
    image::ensure_made(stack.paths(), &image::Options::new(&layer, &LAYER, ""))?;
    let script = [
        include_str!("../tour/agents.sh"),
        include_str!("sbd.sh"),
        power::HARDWARE_SCRIPT,
        include_str!("cluster.sh"),
    ];
    let image =
        stack.image_on(Some(&layer), PAGE, &["crmsh", "sbd", power::HARDWARE_PACKAGE], &script.concat())?;
    let testbed = bare::boot(paths, stack, [&image; 3], NODES.len(), install::WATCHDOG_S)?;
    Ok(Site { testbed, paths: paths.clone() })
}

/// Replaces a machine with a new one, on which step 1 has been done.
fn renew(site: &mut Site, node: &str) -> Result<()> {
    if site.testbed.read_trace()?.has_power(node) {
        site.unplug(&[node])?;
    }
    bare::replace_disk(&mut site.testbed, &site.paths, node)?;
    site.plug_in(node)?;
    block(INSTALL)?.run_on(&site.testbed, node)
}

/// Returns a section's commands. They ask no question, and print to the cell's evidence.
fn block(heading: &str) -> Result<Block> {
    let mut blocks = Page::read(PAGE)?.section(heading)?.without_installation().setup;
    ensure!(blocks.len() == 1, "{PAGE}.md has {} blocks under '{heading}', expected 1", blocks.len());
    let mut block = blocks.remove(0);
    block.replace("systole cluster ", ">> /lab/output systole cluster --yes ");
    block.replace("10.0.1.", "10.99.1.");
    Ok(block)
}

fn enter(site: &Site, heading: &str) -> Result<()> {
    block(heading)?.run_within(PROOF_TIMEOUT, &site.testbed, "node1")
}

/// Runs a subcommand that has to end with this code, and to print this text.
fn expect(site: &Site, node: &str, arguments: &str, code: u8, text: &str) -> Result<()> {
    let script = format!(
        "set +e; systole cluster {arguments} > /tmp/said 2>&1; code=$?; tee -a /lab/output /dev/stderr < /tmp/said; [ $code = {code} ]"
    );
    let said = site.testbed.run_within(PROOF_TIMEOUT, node, &script)?;
    ensure!(said.contains(text), "systole cluster {arguments} has not printed '{text}':\n{said}");
    Ok(())
}

/// Saves the page's recipe as `site.crm` on node1, without the statements that have one of these words.
fn save_site(site: &Site, without: &[&str]) -> Result<()> {
    let text = recipes::adapted(recipes::WEB).replace("\\\n", "").replace("lanplus=1", "lanplus=1 cipher=3");
    let kept = text.split_inclusive('\n').filter(|line| !without.iter().any(|word| line.contains(word)));
    // All machines see the host's load, which must not throttle them.
    let options = "property stonith-enabled=true priority-fencing-delay=5s load-threshold=10000%\n";
    let text = String::from_iter(kept.filter(|line| !line.starts_with("property")))
        + &if without.contains(&"watchdog") {
            options.to_owned()
        } else {
            String::from_iter(text.lines().filter(|line| line.starts_with("property")))
                + " load-threshold=10000%\n"
        };
    Ok(std::fs::write(site.testbed.root("node1")?.join("root/site.crm"), text)?)
}

fn configure(site: &mut Site, without: &[&str]) -> Result<()> {
    save_site(site, without)?;
    enter(site, CONFIGURE)?;
    site.server().map(drop)
}

/// Cuts the power of a node and of its BMC while it serves. Another must take over, and no other node be reset.
fn pull_cord(site: &mut Site, victim: &str) -> Result<()> {
    site.serve_on(victim)?;
    let before = site.tally()?;
    site.unplug(&[victim])?;
    // The checker cannot know of a lease, which ends after the watchdog's timeout at the earliest.
    site.note_off("watchdog", victim);
    site.server()?;
    // The fence agent goes on until the node has returned, and would reset it during its boot.
    site.testbed.ask(&Request::Boot(victim.to_owned()))?;
    super::until_online(&site.testbed)?;
    site.switch_bmc(victim, "start")?;
    site.testbed.run_within(STEP_TIMEOUT, CLIENT, "curl -sSf -m 5 10.99.0.10")?;
    site.expect_since(&before, &[victim], 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_section_with_commands_is_typed_and_the_image_has_its_packages() {
        let page = Page::read(PAGE).unwrap();
        assert_eq!(
            page.headings(),
            [
                INSTALL,
                CREATE,
                CONFIGURE,
                PROVE,
                TWO_SERVERS,
                STOP,
                ADD,
                REMOVE,
                REPLACE,
                ADD_LINK,
                ADDRESS,
                COPY,
                KEY
            ]
        );
        let others = page.packages().into_iter().filter(|name| !name.starts_with("./") && *name != "crmsh");
        assert_eq!(Vec::from_iter(others), LAYER);
    }
}
