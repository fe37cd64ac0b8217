// SPDX-License-Identifier: GPL-2.0-or-later
//! What the nodes report.

use super::spec::is_usable;
use super::timeouts::Platform;
use super::view::View;
use core::net::IpAddr;
use corosync_conf::{Conf, Entry};
use model::NodeName;
use model::watchdog_driver::Driver;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Facts {
    pub host_name: String,
    /// The digest that tells it from another machine of the same name.
    pub machine: Option<u64>,
    pub version: String,
    /// `None` if Corosync is not installed.
    pub corosync_version: Option<String>,
    pub has_quorum_device_program: bool,
    pub platform: Platform,
    /// The machine's own addresses.
    pub addresses: BTreeSet<IpAddr>,
    /// The names that were asked for, as this machine resolves them.
    pub resolved: BTreeMap<String, Vec<IpAddr>>,
    /// The paths that were asked for, and do not exist.
    pub missing_paths: Vec<String>,
    pub watchdog: Watchdog,
    pub conf: Option<String>,
    /// The SHA-256 of Corosync's key.
    pub key_digest: Option<String>,
    /// The same for a key that is about to replace that.
    #[serde(default)]
    pub next_key_digest: Option<String>,
    /// Whether the CIB on its disk has resources.
    pub has_stored_resources: bool,
    /// Whether that CIB is from a backup, and has not been started since.
    #[serde(default)]
    pub is_being_restored: bool,
    pub starts_at_boot: bool,
    /// Whether `pacemaker_remote` runs or is enabled.
    pub is_remote_node: bool,
    /// The text of SBD's settings, if SBD runs or is enabled.
    pub sbd: Option<String>,
    /// The same text, if SBD neither runs nor is enabled.
    #[serde(default)]
    pub unused_sbd: Option<String>,
    /// Whether the SBD that runs is Systole's.
    pub runs_own_sbd: bool,
    /// Whether DLM's daemon runs as a unit, which the cluster need not know of.
    #[serde(default)]
    pub runs_dlm_unit: bool,
    pub live: Live,
}

/// The device in `SBD_WATCHDOG_DEV`, or its default.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Watchdog {
    pub device: String,
    pub exists: bool,
    pub is_software: bool,
    /// A file that keeps watchdog drivers from being loaded at boot.
    pub blacklist: Option<String>,
    #[serde(with = "DriverFields")]
    pub driver: Driver,
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "Driver")]
struct DriverFields {
    identity: String,
    timeout_s: Option<u32>,
    min_s: Option<u32>,
    max_s: Option<u32>,
    pretimeout_s: Option<u32>,
}

/// The state of the programs that run; `None` for one that does not.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Live {
    pub ring: Option<Ring>,
    pub view: Option<View>,
    /// The SHA-256 of the witness's key on the arbiter's disk; `None` if it uses no witness.
    #[serde(default)]
    pub stored_witness_key: Option<String>,
}

/// Corosync's state.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Ring {
    /// The keys of `totem`, `quorum` and `nodelist` in its map.
    pub loaded: BTreeMap<String, String>,
    /// The last reload has failed. Its deletions are in the map all the same (`message_handler_req_exec_cfg_reload_config` in
    /// Corosync's `exec/cfg.c`), and `corosync-cfgtool -R` reports only its own node's result.
    pub has_refused_reload: bool,
    pub members: BTreeSet<u32>,
    /// The node's ID and the link's number of each connection that is up.
    pub connections: BTreeSet<(u32, u8)>,
    /// The numbers of `totem` that it works with, by their keys below that. `token` includes `token_coefficient`.
    #[serde(default)]
    pub effective: BTreeMap<String, u64>,
    #[serde(default)]
    pub token_losses: u64,
}

impl Ring {
    /// Returns 0 if Corosync does not publish it.
    pub fn timeout_ms(&self, name: &str) -> u64 {
        self.effective.get(name).copied().unwrap_or(0)
    }

    pub fn entries(&self) -> Vec<Entry> {
        Entry::all_loaded(&self.loaded)
    }

    pub fn local_id(&self) -> Option<u32> {
        let place = self.loaded.get("nodelist.local_node_pos")?;
        self.loaded.get(&format!("nodelist.node.{place}.nodeid"))?.parse().ok()
    }
}

#[derive(Clone, Debug, PartialEq)]
pub struct Machine {
    pub name: NodeName,
    pub facts: Facts,
    /// The earliest and the latest time that its clock may have shown, relative to ours.
    pub clock_offset_ms: (i64, i64),
}

impl Machine {
    pub fn conf(&self) -> Option<Conf> {
        self.facts.conf.as_deref().map(Conf::new)
    }

    /// Such a release ignores the parts of a request that it does not know.
    pub fn is_before_0_5(&self) -> bool {
        self.facts.version.split('.').map_while(|number| number.parse::<u32>().ok()).lt([0, 5])
    }

    pub fn check_release(&self) -> Option<String> {
        self.is_before_0_5()
            .then(|| format!("{} has Systole {}: upgrade it first", self.name, self.facts.version))
    }

    pub fn runs_pacemaker(&self) -> bool {
        self.facts.live.view.is_some()
    }

    /// Returns its own address that an entry of the node list means.
    pub fn own_address(&self, text: &str) -> Option<IpAddr> {
        let resolved = self.facts.resolved.get(text).into_iter().flatten().copied();
        text.parse()
            .into_iter()
            .chain(resolved)
            .find(|it| is_usable(*it) && self.facts.addresses.contains(it))
    }
}

/// The facts of all machines that a command concerns.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Survey {
    pub machines: Vec<Machine>,
    /// The machines that did not answer, with the reason.
    pub unreachable: BTreeMap<NodeName, String>,
    /// The machine on which the command runs, if it is among them.
    pub local: Option<NodeName>,
    pub now_s: i64,
}

impl Survey {
    pub fn machine(&self, name: &NodeName) -> Option<&Machine> {
        self.machines.iter().find(|machine| machine.name == *name)
    }

    pub fn reached(&self, name: &NodeName) -> Result<&Machine, String> {
        self.machine(name).ok_or_else(|| {
            format!(
                "{name} does not answer: {}",
                self.unreachable.get(name).map_or("it was not asked", |why| why)
            )
        })
    }
}
