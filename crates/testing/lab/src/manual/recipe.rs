// SPDX-License-Identifier: GPL-2.0-or-later
//! A recipe's page on a cluster that has fencing: set-up, operations, a power cut and the node's return, with a write after each.

use super::page::Page;
use super::{STEP_TIMEOUT, eventually, host_of, until_online};
use crate::paths::LabPaths;
use crate::recipes;
use crate::request::Request;
use crate::runner::Cell;
use crate::setup::Setup;
use crate::stack::Stack;
use crate::tour::testbed::Testbed;
use crate::tour::workload::UNTRACED;
use crate::vm_pair::{self, Quorum, THIRD, TOKEN_MS};
use anyhow::{Result, ensure};
use std::time::Duration;

pub(super) struct Recipe {
    name: &'static str,
    page: &'static str,
    /// The section with the set-up; `None` if the page has no other commands.
    section: Option<&'static str>,
    /// The quorum of two virtual machines; `None` for three containers.
    pub on_kernels: Option<Quorum>,
    /// The resource whose node serves the clients.
    front: &'static str,
    /// `None` for the serving node.
    client: Option<&'static str>,
    /// Stores `$n` durably; it may be repeated.
    write: &'static str,
    /// Prints the stored numbers.
    read: &'static str,
    /// Succeeds on a node that could take over; `None` if `read` shows that.
    is_replica: Option<&'static str>,
    /// Commands that must succeed; `$here` is the serving node.
    operations: &'static [&'static str],
}

const PAF: Recipe = Recipe {
    name: "paf",
    page: "internals/paf",
    section: None,
    on_kernels: None,
    front: "vip",
    client: None,
    write: "runuser -u postgres -- psql -c \"CREATE TABLE IF NOT EXISTS t (n int); INSERT INTO t VALUES ($n)\"",
    read: "runuser -u postgres -- psql -Atc 'SELECT n FROM t'",
    is_replica: None,
    operations: &[],
};

const POSTGRESQL: Recipe =
    Recipe { name: "postgresql", page: "recipe-postgresql", section: Some("Set it up"), ..PAF };

const NFS: Recipe = Recipe {
    name: "nfs",
    page: "recipe-nfs",
    section: None,
    on_kernels: Some(Quorum::Device),
    front: "vip",
    client: Some(THIRD),
    write: "timeout 20 nfs-cp /etc/hosts nfs://10.99.0.100/srv/nfs/data/$$=$n",
    read: "timeout 20 nfs-ls nfs://10.99.0.100/srv/nfs/data | sed -n 's/.*=//p'",
    is_replica: Some(
        "grep UpToDate/UpToDate /proc/drbd; cibadmin -Q > /tmp/cib; ! grep drbd-fence-by /tmp/cib",
    ),
    operations: &[
        "systole move --yes nfs",
        "systole node drain --yes $here; systole node undrain --yes $here",
        "systole restart --yes --rolling mirror",
        "crm_resource -r vip -p arp_count -v 4; crm_resource --wait; systole config undo --yes",
    ],
};

const GFS2: Recipe = Recipe {
    name: "gfs2",
    page: "recipe-gfs2",
    section: None,
    on_kernels: Some(Quorum::Device),
    front: "files",
    client: None,
    write: "mountpoint /srv/shared; echo $n >> /srv/shared/t; sync /srv/shared/t",
    read: "cat /srv/shared/t",
    is_replica: None,
    operations: &[],
};

pub(super) static ALL: [Recipe; 7] = [
    Recipe {
        operations: &[
            "systole move --yes db-clone",
            "systole node drain --yes $here; systole node undrain --yes $here",
            "systole restart --yes --rolling db-clone",
        ],
        ..POSTGRESQL
    },
    PAF,
    Recipe {
        name: "galera",
        page: "recipe-galera",
        section: None,
        on_kernels: None,
        front: "vip",
        client: None,
        write: "mariadb -e \"CREATE DATABASE IF NOT EXISTS d; CREATE TABLE IF NOT EXISTS d.t (n int PRIMARY KEY); REPLACE d.t VALUES ($n)\"",
        read: "mariadb -BNe 'SELECT n FROM d.t'",
        is_replica: None,
        operations: &[],
    },
    NFS,
    Recipe { name: "witness-nfs", on_kernels: Some(Quorum::Witness), ..NFS },
    GFS2,
    Recipe { name: "witness-gfs2", on_kernels: Some(Quorum::Witness), ..GFS2 },
];

/// A node whose crashed database cannot be stopped is fenced again after it has joined, until it is parked.
fn until_all_stay_up(testbed: &mut Testbed) -> Result<()> {
    const QUIET: Duration = Duration::from_secs(10);
    let has_all = |testbed: &mut Testbed| {
        ensure!(testbed.are_all_up(), "not all nodes are up");
        Ok(())
    };
    // The machine has to boot before the cluster can settle.
    testbed.settle_when(QUIET, 2 * STEP_TIMEOUT, has_all)
}

impl Recipe {
    fn page(&self) -> Result<Page> {
        let page = Page::read(self.page)?;
        match self.section {
            Some(heading) => page.section(heading),
            None => Ok(page),
        }
    }

    pub fn cell<'a>(&'a self, stack: &'a Stack) -> Cell<'a> {
        Cell::new(self.name, |slot| self.test(slot.cluster(|paths| self.boot(paths, stack), |_| Ok(()))?))
    }

    fn boot(&self, paths: &LabPaths, stack: &Stack) -> Result<Testbed> {
        let page = self.page()?;
        let items = [vec!["crmsh"], page.packages()].concat();
        let script =
            [include_str!("../tour/agents.sh"), include_str!("recipe.sh"), &recipes::adapt_installed(), "\n"]
                .concat();
        if let Some(quorum) = self.on_kernels {
            return vm_pair::boot(
                paths,
                stack,
                &vm_pair::image(stack, self.page, &items, &script)?,
                quorum,
                &UNTRACED,
            );
        }
        let image = stack.image(self.name, &items, &script)?;
        Testbed::boot(paths, &Setup { token: TOKEN_MS, ..Setup::new(&image, 3) }, &UNTRACED)
    }

    fn test(&self, testbed: &mut Testbed) -> Result<String> {
        let page = self.page()?.without_installation();
        until_online(testbed)?;
        // The host's load must not throttle the machines.
        let fencing =
            "cibadmin -C -o resources -X '<primitive id=\"power\" class=\"stonith\" type=\"fence_lab\"/>'
                       crm_attribute -n load-threshold -v 10000%";
        testbed.run("node1", fencing)?;
        if self.on_kernels == Some(Quorum::Witness) {
            vm_pair::add_witness(testbed)?;
        }
        page.setup.iter().try_for_each(|block| block.run(testbed))?;
        let mut written = 0;
        let mut here = self.write_to_all(testbed, &mut written)?;
        for operation in self.operations {
            testbed.note(&[&here, "change", operation]);
            // A rolling restart waits for three rounds of monitors.
            testbed.run_within(2 * STEP_TIMEOUT, &here, &format!("exec >&2; here={here}; {operation}"))?;
            here = self.write_to_all(testbed, &mut written)?;
        }
        // The fence device switches it on again.
        testbed.ask(&Request::Crash(here.clone()))?;
        self.write(testbed, &mut written)?;
        until_all_stay_up(testbed)?;
        page.repair.iter().try_for_each(|block| block.run_on(testbed, &here))?;
        self.write_to_all(testbed, &mut written)?;
        let configuration = xml::parse(&testbed.run("node1", "cibadmin --query --scope configuration")?)?;
        let violations = crate::constraints::judge_recipe(&configuration, &testbed.history()?)?;
        ensure!(violations.is_empty(), "{violations:?}");
        Ok(format!(
            "all {written} writes are there after {} operations and a power cut; {here} has returned",
            self.operations.len()
        ))
    }

    /// Stores the next number, and reads all back.
    fn write(&self, testbed: &mut Testbed, written: &mut usize) -> Result<()> {
        *written += 1;
        let client = eventually(|| {
            let host = host_of(testbed, self.front)?;
            let client = self.client.map_or(host, str::to_owned);
            testbed.run(&client, &format!("n={written}; {}", self.write)).map(|_| client)
        })?;
        self.has_all(testbed, &client, *written)
    }

    /// Like [`Recipe::write`], and waits until each member could take over. Returns the serving node.
    fn write_to_all(&self, testbed: &mut Testbed, written: &mut usize) -> Result<String> {
        self.write(testbed, written)?;
        for node in testbed.members() {
            eventually(|| match self.is_replica {
                Some(script) => testbed.run(node, script).map(drop),
                None => self.has_all(testbed, node, *written),
            })?;
        }
        // The agents rate a replica at their next monitor.
        let all_fit = r#"crm_resource --wait; ! systole status --output-as=json | grep -E '"(replica|no-successor|incomplete)"' >&2"#;
        eventually(|| testbed.run("node1", all_fit))?;
        host_of(testbed, self.front)
    }

    fn has_all(&self, testbed: &Testbed, node: &str, written: usize) -> Result<()> {
        let stored = testbed.run(node, self.read)?;
        ensure!(
            (1..=written).all(|n| stored.lines().any(|line| line.parse() == Ok(n))),
            "{node} reads {stored:?} after {written} writes"
        );
        Ok(())
    }
}
