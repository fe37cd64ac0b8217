// SPDX-License-Identifier: GPL-2.0-or-later
//! The page on booth, on the clusters of `lab sites`: set-up, a hand-over and a split, with the page's own timeouts.

use super::page::Page;
use super::{STEP_TIMEOUT, eventually, host_of};
use crate::names;
use crate::paths::LabPaths;
use crate::runner::Cell;
use crate::sites::clusters::{self, ARBITRATOR, SITES, Site};
use crate::stack::Stack;
use crate::tour::testbed::Testbed;
use crate::tour::workload::{UNTRACED, Workload};
use anyhow::{Result, ensure};

const NAME: &str = "booth";
/// It starts before the web server and stops after it, so its trace covers both.
const ADDRESS: &str = "shop-address";

const INSTALL: &str = "Install booth";
const CONFIGURE: &str = "Configure booth";
const START: &str = "Start booth";
const DEPEND: &str = "Make the service depend on the ticket";
const GRANT: &str = "Grant the ticket";
const HAND_OVER: &str = "Hand the service over";
const LOST: &str = "If a site is lost or cut off";

static WORKLOAD: Workload = Workload { name: NAME, together: &[ADDRESS], ..UNTRACED };

pub(super) fn cell(stack: &Stack) -> Cell<'_> {
    Cell::new(NAME, |slot| {
        let testbed = slot.cluster(|paths| boot(paths, stack), clusters::form)?;
        let result = test(testbed);
        clusters::judge(testbed, result)
    })
}

/// The image only downloads the page's packages, so that their installation meets running clusters, as the reader's does.
fn boot(paths: &LabPaths, stack: &Stack) -> Result<Testbed> {
    let script = format!("set -- {}\n{}", Page::read(NAME)?.packages().join(" "), include_str!("booth.sh"));
    clusters::boot(paths, stack, &WORKLOAD, &[], &script)
}

fn test(testbed: &mut Testbed) -> Result<String> {
    let [first, second] = &SITES;
    for heading in [INSTALL, CONFIGURE, START, DEPEND] {
        follow(testbed, heading)?;
    }
    testbed.run_all(&[1, 2, 3, 4], |_| "hostname > /var/www/html/index.html".to_owned())?;
    SITES.iter().try_for_each(|site| site.until_standby(testbed))?;
    ensure!(testbed.read_trace()?.starts(ADDRESS) == 0, "the service has started without the ticket");

    follow(testbed, GRANT)?;
    until_served(testbed, first, second)?;
    follow(testbed, HAND_OVER)?;
    until_served(testbed, second, first)?;
    clusters::split(testbed, second, first, STEP_TIMEOUT)?;
    follow(testbed, LOST)?;
    until_served(testbed, first, second)?;

    let starts = testbed.read_trace()?.starts(ADDRESS);
    ensure!(starts == 3, "the service has started {starts} times, not once for each grant");
    Ok("the service has run at one site at a time, through a hand-over and a split".to_owned())
}

/// Types the blocks of a section. The arbitrator is no member, so `Block::run` leaves it out.
fn follow(testbed: &Testbed, heading: &str) -> Result<()> {
    for block in Page::read(NAME)?.section(heading)?.setup {
        match block.is_for("arbitrator") {
            true => block.run_on(testbed, &names::node(ARBITRATOR))?,
            false => block.run(testbed)?,
        }
    }
    Ok(())
}

/// Waits until the `active` site answers a client on the arbitrator.
fn until_served(testbed: &mut Testbed, active: &Site, standby: &Site) -> Result<()> {
    active.until_active(testbed)?;
    standby.until_standby(testbed)?;
    let host = host_of(testbed, ADDRESS)?;
    eventually(|| {
        let server = testbed.run(&names::node(ARBITRATOR), "curl -sf -m 2 10.99.0.100")?;
        ensure!(server.trim() == host, "the client is served by {server:?}, not by {host}");
        Ok(())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_section_with_commands_is_typed() {
        assert_eq!(
            Page::read(NAME).unwrap().headings(),
            [INSTALL, CONFIGURE, START, DEPEND, GRANT, HAND_OVER, LOST]
        );
    }
}
