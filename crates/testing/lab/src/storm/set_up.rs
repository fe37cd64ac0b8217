// SPDX-License-Identifier: GPL-2.0-or-later
//! Builds a recipe's cluster by the commands of its pages. The image already has the packages that they install.

use super::cluster::{Cluster, Manager};
use super::course;
use super::recipe::{Part, Recipe, Service};
use super::watcher::Watcher;
use crate::handle::Lab;
use crate::manual::STEP_TIMEOUT;
use crate::manual::page::{Block, Page};
use crate::paths::LabPaths;
use crate::setup::Setup;
use crate::stack::Stack;
use crate::tour::testbed::Testbed;
use crate::tour::workload::UNTRACED;
use crate::{image, names, power, recipes, wait};
use anyhow::{Context, Result};
use std::os::unix::fs::PermissionsExt as _;
use std::time::Duration;

/// The pages' names for the third machine of two members.
const THIRD: [&str; 2] = ["arbiter", "witness"];
const CLIENT_PACKAGES: [&str; 3] = ["openipmi", "postgresql", "mariadb-client"];
const PATRONI_PACKAGES: [&str; 4] = ["postgresql", "patroni", "python3-etcd", "etcd-server"];
/// These depend on Pacemaker's packages, or on Systole's in their place.
const NEED_PACEMAKER: [&str; 3] = ["crmsh", "sbd", "resource-agents-paf"];
const SHARED_DISK_MB: u32 = 8;

/// The lab's changes to the pages' commands.
const EDITS: [(&str, &str); 7] = [
    // The reader copies the line.
    ("systole witness invite", "> /lab/invitation systole witness invite"),
    // There is no terminal.
    ("systole cluster ", "systole cluster --yes "),
    // The judges wait for the last segment.
    ("archive_timeout=60", "archive_timeout=10"),
    // The simulated BMC does not list its ciphers, which ipmitool would wait for.
    ("lanplus=1", "lanplus=1 cipher=3"),
    // pcs would look for the watchdog's driver.
    ("pcs stonith sbd enable", "pcs stonith sbd enable --no-watchdog-validation"),
    // The sound episode judges the drill.
    ("systole drill", ": systole drill"),
    ("/usr/share/systole/recipes/", "/lab/recipes/"),
];
/// The replacements that an administrator of Pacemaker types.
const PACEMAKER_EDITS: [(&str, &str); 3] = [
    (
        "systole restart db-clone --rolling --yes",
        "crm --wait resource restart db-clone; . /lab/service.sh; until_whole",
    ),
    ("systole config apply", "crm --force configure load update"),
    ("install -D -m 644 -t /etc/systemd/system/sbd", ": "),
];

/// Builds a layer for each section that installs packages; recipes and stacks share these. Returns the uppermost, and the
/// packages that have to follow the stack's.
fn debian_image(paths: &LabPaths, recipe: &Recipe) -> Result<(Option<String>, Vec<String>)> {
    let (mut image, mut later) = (None::<String>, Vec::new());
    for part in recipe.parts() {
        let Part::Section(page, heading) = part else { continue };
        let page = Page::read(page)?.section(heading)?;
        let is_from_debian = |word: &&str| !word.starts_with(['-', '.']) && !word.starts_with("pacemaker");
        let (dependent, packages): (Vec<&str>, _) = page
            .packages()
            .into_iter()
            .filter(is_from_debian)
            .partition(|name| NEED_PACEMAKER.contains(name));
        later.extend(dependent.into_iter().map(str::to_owned));
        if !packages.is_empty() {
            let name = format!("{}_{}", image.as_deref().unwrap_or("storm"), packages.join("_"));
            image::ensure_made(paths, &image::Options::new(&name, &packages, "").on(image.as_deref()))?;
            image = Some(name);
        }
    }
    Ok((image, later))
}

fn node_image(stack: &Stack, recipe: &Recipe, manager: Manager) -> Result<String> {
    let service = service_of(recipe, manager)?;
    let lab_script =
        [include_str!("../manual/sbd.sh"), include_str!("image.sh"), service.script, "prepare_image\n"]
            .concat();
    if manager == Manager::Patroni {
        let database =
            [include_str!("../tour/agents.sh"), include_str!("../services/postgres.sh"), &lab_script];
        return stack.debian().image("storm-patroni", &PATRONI_PACKAGES, &database.concat());
    }
    let (parent, mut items) = debian_image(stack.paths(), recipe)?;
    let (mut kind, mut stack) = (format!("storm-{}", recipe.name), stack.clone());
    let mut script = [include_str!("../services/native_agents.sh"), &lab_script].concat();
    if manager == Manager::Systole {
        items.push(format!("{}:/root/upgrade.deb", stack.package()?));
        if recipe.is_physical {
            items.push(power::HARDWARE_PACKAGE.to_owned());
            script += power::HARDWARE_SCRIPT;
        }
    } else {
        if recipe.under_patroni.is_some() {
            // Pacemaker runs Systole's agents.
            items.push(format!("{}:/root/systole.deb", stack.package()?));
            kind += &format!("-of-{}", stack.paths().name());
        }
        stack = stack.debian();
    }
    stack.image_on(parent.as_deref(), &kind, &Vec::from_iter(items.iter().map(String::as_str)), &script)
}

fn client_image(paths: &LabPaths, recipe: &Recipe) -> Result<String> {
    let (bmcs, script) = (recipe.machines().len(), include_str!("../manual/bmc.sh"));
    let (name, script) =
        (format!("storm-client-{bmcs}"), format!("bmcs={bmcs}\n{script}systemctl --quiet mask postgresql\n"));
    image::ensure_made(paths, &image::Options::new(&name, &CLIENT_PACKAGES, &script))?;
    let further = recipe.service.client_packages;
    if further.is_empty() {
        return Ok(name);
    }
    let upper = format!("{name}_{}", further.join("_"));
    image::ensure_made(paths, &image::Options::new(&upper, further, "").on(Some(&name))).map(|()| upper)
}

/// Returns the edits that give the first cluster's page and configuration the members after the third.
fn further_members(recipe: &Recipe) -> [(&'static str, String); 2] {
    let each = |text: fn(usize) -> String| String::from_iter((4..=recipe.members).map(text));
    let device = |n| {
        format!(
            "primitive power{n} stonith:fence_ipmilan params ip=10.99.0.10{n} username=admin password=secret lanplus=1 \
             pcmk_host_list=node{n} meta failure-timeout=2min op monitor interval=60s\n"
        )
    };
    let levels = each(|n| format!(" node{n}: power{n} watchdog"));
    [
        ("node1 node2 node3", format!("node1 node2 node3{}", each(|n| format!(" node{n}")))),
        ("fencing_topology", format!("{}fencing_topology{levels}", each(device))),
    ]
}

fn service_of(recipe: &Recipe, manager: Manager) -> Result<&'static Service> {
    match manager {
        Manager::Patroni => recipe.under_patroni.context("Patroni cannot run this recipe"),
        Manager::Systole | Manager::Pacemaker => Ok(recipe.service),
    }
}

impl Cluster {
    pub fn boot(
        paths: &LabPaths,
        stack: &Stack,
        recipe: &'static Recipe,
        manager: Manager,
    ) -> Result<Cluster> {
        let recipe = recipe.under_pacemaker.filter(|_| manager == Manager::Pacemaker).unwrap_or(recipe);
        let service = service_of(recipe, manager)?;
        let mut setup = Setup {
            members: Some(recipe.members),
            disk: Some(SHARED_DISK_MB),
            volume: Some(service.data.to_owned()),
            watchdog: recipe.watchdog_s,
            ..Setup::new(&node_image(stack, recipe, manager)?, recipe.machines().len())
        };
        setup.images.push(client_image(paths, recipe)?);
        let testbed = Testbed::boot(paths, &setup, &UNTRACED)?;
        let watcher = Watcher::start(Lab::new(paths.clone()), testbed.members(), service);
        Ok(Cluster { testbed, paths: paths.clone(), recipe, manager, service, watcher })
    }

    pub fn set_up(&mut self) -> Result<()> {
        self.share_files()?;
        let machines = self.recipe.machines();
        self.testbed.run_all(&machines, |_| {
            format!("echo {} {} >> /etc/hosts", names::address(3), THIRD.join(" "))
        })?;
        if self.manager == Manager::Patroni {
            self.follow(&Part::Reader(&[1, 2, 3], "start_patroni"))?;
        } else {
            self.recipe.parts().try_for_each(|part| self.follow(part))?;
            // All machines see the host's load, which must not throttle them.
            self.testbed.run("node1", "crm_attribute --name load-threshold --update 10000%")?;
            // Its start would take more CPU time than the rest of a reboot.
            self.testbed.run_all(&machines, |_| {
                "systemctl --quiet disable pcsd; systemctl stop --no-block pcsd".to_owned()
            })?;
        }
        if self.holds_leases() {
            self.prove_watchdogs()?;
        }
        wait::retry(STEP_TIMEOUT, Duration::from_secs(2), || {
            self.call(STEP_TIMEOUT, &self.watcher.server().context("no node serves")?, "admit_client")
        })?;
        self.call(STEP_TIMEOUT, &self.client(), "start_client")?;
        course::until_fresh(self)?;
        // Debian has started the service on every node, until the page disabled it.
        self.watcher.take_double_run();
        Ok(())
    }

    /// Lets each watchdog fire, as the installation's last step does. Its own commands would also reset each node by its BMC.
    fn prove_watchdogs(&self) -> Result<()> {
        let members = self.testbed.members();
        for node in members.iter() {
            self.call(STEP_TIMEOUT, node, "settle")?;
        }
        for (node, other) in members.iter().zip(members.iter().cycle().skip(1)) {
            self.call(STEP_TIMEOUT, other, &format!("node={node}; prove_watchdog"))?;
        }
        Ok(())
    }

    fn share_files(&self) -> Result<()> {
        let (shared, service) = (&self.testbed.shared, self.service);
        let (address, client) = (service.address.unwrap_or_default(), names::address(self.recipe.client()));
        let variables = format!("address={address}\ndata={}\nclient={client}\n", service.data);
        std::fs::write(shared.join("service.sh"), variables + service.script)?;
        std::fs::write(shared.join("relay.py"), include_str!("relay.py"))?;
        std::fs::write(shared.join("patroni.sh"), include_str!("../services/patroni.sh"))?;
        std::fs::write(
            self.testbed.root("node1")?.join("root/vm1.img"),
            crate::manual::virtual_machines::guest_image(),
        )?;
        let haproxy = include_str!("../../../../../docs/postgresql-clients.md")
            .split("```")
            .find_map(|it| it.strip_prefix("haproxy"));
        std::fs::write(
            shared.join("haproxy.cfg"),
            haproxy.context("the manual has no configuration for HAProxy")?,
        )?;
        if let Some(folder) = std::env::var_os("SYSTOLE_LAB_POSTGRESQL") {
            dev_support::check(
                std::process::Command::new("cp").arg("-a").arg(folder).arg(shared.join("postgresql")),
            )?;
        }
        std::fs::create_dir(shared.join("archive"))?;
        std::fs::set_permissions(shared.join("archive"), std::fs::Permissions::from_mode(0o777))?;
        std::fs::create_dir(shared.join("recipes"))?;
        for (name, text) in [
            ("web", recipes::WEB),
            ("postgresql", recipes::POSTGRESQL),
            ("postgresql-paf", recipes::PAF),
            ("galera", recipes::GALERA),
        ] {
            let text = self.edits().fold(recipes::adapted(text), |text, (from, to)| text.replace(from, &to));
            std::fs::write(shared.join(format!("recipes/{name}.crm")), text)?;
        }
        Ok(())
    }

    fn follow(&self, part: &Part) -> Result<()> {
        match part {
            Part::Reader(machines, function) => {
                self.testbed.run_all(machines, |_| format!(". /lab/service.sh; {function}"))
            }
            Part::Section(page, heading) => {
                let blocks = Page::read(page)?.section(heading)?.without_installation().setup;
                blocks
                    .into_iter()
                    .try_for_each(|block| self.enter(block))
                    .with_context(|| format!("{page}.md, {heading}"))
            }
        }
    }

    fn edits(&self) -> impl Iterator<Item = (&'static str, String)> {
        let own: &[_] = if self.manager == Manager::Pacemaker { &PACEMAKER_EDITS } else { &[] };
        let fixed =
            EDITS.iter().chain(own).chain(self.recipe.edits).map(|(from, to)| (*from, (*to).to_owned()));
        further_members(self.recipe).into_iter().chain(fixed)
    }

    fn enter(&self, mut block: Block) -> Result<()> {
        self.edits().for_each(|(from, to)| block.replace(from, &to));
        if THIRD.iter().any(|name| block.is_for(name)) {
            return block.run_on(&self.testbed, &names::node(3));
        }
        block.run(&self.testbed)?;
        // `systemctl disable --now postgresql` returns before the server has stopped, but a reader is slower than that.
        self.testbed.run_all(&self.recipe.machines(), |_| {
            "while systemctl list-jobs | grep -q ' stop '; do sleep 0.2; done".to_owned()
        })
    }
}
