// SPDX-License-Identifier: GPL-2.0-or-later
//! Machines that carry out plans, and object to what would harm a real cluster.

use crate::decide::facts::{Facts, Live, Machine, Ring, Survey, Watchdog};
use crate::decide::pause::Pause;
use crate::decide::plan::{Action, Obstacles, Plan};
use crate::decide::request::{File, Request, STORED_CIB, digest};
use crate::decide::spec::Spec;
use crate::decide::view::{Means, Node, Presence, Proof, Purpose, View};
use crate::decide::{create, join, listed};
use corosync_conf::{Conf, KEY_FILE, sections};
use model::NodeName;
use std::collections::{BTreeMap, BTreeSet};
use witness::Invitation;

pub type Planner<'p> = &'p dyn Fn(&Survey) -> Result<Plan, Obstacles>;

const NOW_S: i64 = 1_000_000;

#[derive(Clone, Debug, PartialEq)]
pub struct Host {
    pub facts: Facts,
    /// The file that its Corosync has loaded.
    pub loaded: Option<Conf>,
    /// The key that its Corosync has loaded.
    pub ring_key: Option<String>,
    /// The key that its arbiter has stored.
    pub witness_key: Option<String>,
    pub runs_pacemaker: bool,
}

#[derive(Clone, Debug, PartialEq)]
pub struct World {
    pub hosts: BTreeMap<NodeName, Host>,
    pub cib: View,
    pub is_witness_dead: bool,
    /// The keys that the witness accepts.
    pub witness_keys: Vec<String>,
    /// The node on which the one service runs.
    pub server: Option<NodeName>,
    /// The number of its starts.
    pub starts: u32,
    /// Each run has keys of its own.
    runs: u32,
}

pub fn specs(text: &str) -> Vec<Spec> {
    text.split(' ').map(|word| Spec::parse(word).unwrap()).collect()
}

pub fn creation(nodes: &str) -> create::Wish {
    create::Wish {
        name: "town".into(),
        nodes: specs(nodes),
        platform: None,
        wants_watchdog: true,
        witness: None,
        overwrites: false,
    }
}

pub fn joining(node: &str) -> join::Wish {
    join::Wish { node: specs(node).remove(0), overwrites: false, wants_proof: true }
}

pub fn invitation() -> Option<Invitation> {
    Invitation::parse("echo key | systole witness add systole://witness/town")
}

/// Machine `nN` has the addresses 10.0.0.N and 10.0.1.N, and resolves its own name as Debian does.
pub fn new_host(number: u8) -> Host {
    let resolved = |other: u8| {
        (format!("n{other}"), vec![if other == number { [127, 0, 1, 1] } else { [10, 0, 0, other] }.into()])
    };
    let facts = Facts {
        host_name: format!("n{number}"),
        version: "0.5.0".into(),
        corosync_version: Some("3.1.7".into()),
        addresses: [[127, 0, 0, 1].into(), [10, 0, 0, number].into(), [10, 0, 1, number].into()].into(),
        resolved: (1..=4).map(resolved).collect(),
        watchdog: Watchdog { device: "/dev/watchdog".into(), exists: true, ..Watchdog::default() },
        conf: Some("nodelist {\nnode {\nring0_addr: 127.0.0.1\nnodeid: 1\n}\n}\n".into()),
        ..Facts::default()
    };
    Host { facts, loaded: None, ring_key: None, witness_key: None, runs_pacemaker: false }
}

impl World {
    pub fn new() -> World {
        let hosts =
            BTreeMap::from_iter((1..=4).map(|number| (format!("n{number}").into(), new_host(number))));
        let means = hosts.keys().map(|name: &NodeName| {
            (name.clone(), Means { devices: vec!["power".into()], has_watchdog: false })
        });
        World {
            cib: View {
                is_quorate: true,
                is_fencing_enabled: true,
                means: means.collect(),
                ..View::default()
            },
            hosts,
            is_witness_dead: false,
            witness_keys: Vec::new(),
            server: None,
            starts: 0,
            runs: 0,
        }
    }

    /// Returns a cluster with resources.
    pub fn cluster(wish: &create::Wish) -> World {
        let mut world = World::new();
        world.complete(&|survey| create::plan(wish, survey));
        world.cib.has_resources = true;
        world.schedule();
        world
    }

    pub fn host(&mut self, name: &str) -> &mut Host {
        self.hosts.get_mut(&name.into()).unwrap()
    }

    pub fn conf(&self, name: &str) -> Conf {
        Conf::new(self.hosts[&name.into()].facts.conf.clone().unwrap())
    }

    fn id(&self, name: &NodeName) -> Option<u32> {
        listed(self.hosts[name].loaded.as_ref()?, None)
            .into_iter()
            .find(|(known, _)| known == name)
            .map(|(_, entry)| entry.id)
    }

    fn live(&self, name: &NodeName) -> Live {
        let members = BTreeSet::from_iter(self.hosts.keys().filter_map(|name| self.id(name)));
        let ring = self.hosts[name].loaded.as_ref().map(|conf| {
            let (mut loaded, mut places) = (BTreeMap::new(), 0..);
            for section in sections(conf.text()) {
                let path = section.path.join(".");
                let prefix =
                    if path == "nodelist.node" { format!("{path}.{}", places.next().unwrap()) } else { path };
                loaded.extend(
                    section
                        .settings
                        .iter()
                        .map(|(_, key, value)| (format!("{prefix}.{key}"), (*value).to_owned())),
                );
            }
            let connections = conf
                .entries()
                .into_iter()
                .flat_map(|it| it.addresses.into_keys().map(move |link| (it.id, link)));
            let number = |(key, value): (&String, &String)| {
                Some((key.strip_prefix("totem.")?.to_owned(), value.parse().ok()?))
            };
            Ring {
                effective: loaded.iter().filter_map(number).collect(),
                token_losses: 0,
                loaded,
                connections: connections.filter(|(id, _)| members.contains(id)).collect(),
                members,
                has_refused_reload: false,
            }
        });
        let mut view = self.cib.clone();
        view.active.extend(self.server.iter().map(|_| "web".to_owned()));
        for (name, node) in &mut view.nodes {
            let is_pair =
                self.hosts[name].loaded.as_ref().is_some_and(|conf| conf.has_quorum_flag("two_node"));
            node.is_witness_ready = is_pair && view.has_witness && !self.is_witness_dead;
            node.presence = match &self.hosts[name] {
                host if host.runs_pacemaker => Presence::Online,
                host if host.loaded.is_some() => Presence::Pending,
                _ => node.presence,
            };
        }
        let host = &self.hosts[name];
        Live { ring, view: host.runs_pacemaker.then_some(view), stored_witness_key: host.witness_key.clone() }
    }

    pub fn survey(&self) -> Survey {
        let machine = |(name, host): (&NodeName, &Host)| {
            let has_stored_resources =
                host.facts.has_stored_resources || host.runs_pacemaker && self.cib.has_resources;
            let runs_own_sbd = host.loaded.is_some() && host.facts.sbd.is_some();
            let facts =
                Facts { live: self.live(name), has_stored_resources, runs_own_sbd, ..host.facts.clone() };
            Machine { name: name.clone(), facts, clock_offset_ms: (0, 0) }
        };
        Survey { machines: self.hosts.iter().map(machine).collect(), now_s: NOW_S, ..Survey::default() }
    }

    pub fn plan(&self, planner: Planner<'_>) -> Plan {
        planner(&self.survey()).unwrap_or_else(Plan::refused)
    }

    pub fn complete(&mut self, planner: Planner<'_>) -> usize {
        self.run(planner, usize::MAX)
    }

    /// Carries out at most `limit` actions of single nodes, and returns their number.
    pub fn run(&mut self, planner: Planner<'_>, limit: usize) -> usize {
        let plan = self.plan(planner);
        assert_eq!(plan.obstacles, [""; 0]);
        self.runs += 1;
        let parts = plan.steps.iter().flat_map(|step| &step.parts);
        let actions = parts.flat_map(|(nodes, action)| nodes.iter().map(move |node| (node, action)));
        actions.take(limit).map(|(node, action)| self.act(node, action)).count()
    }

    fn act(&mut self, name: &NodeName, action: &Action) {
        match action {
            Action::Await(goal) | Action::Demand(goal) => {
                assert!(goal.is_reached(&self.live(name)), "{name} waits in vain for {goal:?}")
            }
            Action::Install { source, sbd, conf } => {
                let key = source
                    .as_ref()
                    .map_or(Some(self.runs.to_string()), |it| self.hosts[it].facts.key_digest.clone());
                let host = self.host(name);
                assert!(host.loaded.is_none(), "{name} gets new files while it runs");
                (host.facts.key_digest, host.facts.sbd, host.facts.conf) =
                    (key, sbd.clone(), Some(conf.clone()));
            }
            Action::Linger { .. } | Action::Save { .. } => {}
            Action::StageKey { source, .. } => {
                let own = Some(format!("next {}", self.runs));
                self.host(name).facts.next_key_digest =
                    source.as_ref().map_or(own, |it| self.hosts[it].facts.next_key_digest.clone());
            }
            // The arbiters are as slow as they can be.
            Action::AwaitWitnessKey { .. } => self.host(name).witness_key = self.cib.witness_key.clone(),
            Action::Ask(request) => self.answer(name, request),
        }
        self.schedule();
        for key in self.hosts.values().map(|host| &host.witness_key).chain([&self.cib.witness_key]).flatten()
        {
            assert!(
                self.witness_keys.contains(key),
                "the witness refuses a key that is in use after {action:?}"
            );
        }
    }

    /// Leaves the service where it is if it may run there, and otherwise starts it on the first node that may.
    fn schedule(&mut self) {
        let may_run = |name: &NodeName| {
            let is_available =
                self.hosts[name].runs_pacemaker && !self.cib.nodes.get(name).is_none_or(|it| it.is_standby);
            is_available && self.cib.has_resources && self.cib.pause.is_none()
        };
        if !self.server.as_ref().is_some_and(may_run) {
            self.server = self.hosts.keys().find(|name| may_run(name)).cloned();
            self.starts += u32::from(self.server.is_some());
        }
    }

    fn stop_pacemaker(&mut self, name: &NodeName) {
        self.host(name).runs_pacemaker = false;
        if let Some(node) = self.cib.nodes.get_mut(name).filter(|node| node.held_for == Some(Purpose::Stop)) {
            (node.is_standby, node.held_for) = (false, None);
        }
    }

    fn answer(&mut self, name: &NodeName, request: &Request) {
        match request {
            Request::Configure(text) => self.host(name).facts.conf = Some(text.clone()),
            Request::Install { files, sbd, conf } => self.restore(name, files, sbd.clone(), conf),
            Request::TestPlace(_) => assert!(!self.is_witness_dead),
            Request::SwitchKey => {
                let facts = &mut self.host(name).facts;
                facts.key_digest = Some(facts.next_key_digest.clone().unwrap());
            }
            Request::DropNextKey => self.host(name).facts.next_key_digest = None,
            Request::StartCorosync { .. } => self.start_corosync(name),
            Request::ExpectJoin(_) => assert!(self.hosts[name].facts.conf.is_some()),
            Request::StartPacemaker { at_boot } => {
                self.host(name).runs_pacemaker = true;
                self.host(name).facts.starts_at_boot |= *at_boot;
            }
            Request::StopPacemaker => self.stop_pacemaker(name),
            Request::Halt => {
                assert!(
                    self.hosts.values().all(|it| !it.runs_pacemaker),
                    "{name} takes its vote from a running node"
                );
                self.host(name).loaded = None;
            }
            Request::StopCorosync => {
                (self.host(name).loaded, self.host(name).facts.starts_at_boot) = (None, false)
            }
            Request::TestWitness(new) => assert!(new.is_some() || !self.is_witness_dead),
            Request::RestartWithoutSbd => self.host(name).facts.sbd = None,
            Request::Retire => (self.host(name).facts.conf, self.host(name).facts.key_digest) = (None, None),
            _ => {
                assert!(
                    self.hosts[name].runs_pacemaker,
                    "{name} is asked for {request:?}, but runs no cluster"
                );
                self.order(request);
            }
        }
    }

    fn restore(&mut self, name: &NodeName, files: &[File], sbd: Option<String>, conf: &str) {
        let content = |path| files.iter().find(|file| file.path == path).unwrap().content.as_deref().unwrap();
        let cib = xml::parse(str::from_utf8(content(STORED_CIB)).unwrap()).unwrap();
        let view = View::read(&cib, model::WallTime::from_secs(NOW_S), &[]);
        (self.cib.pause, self.cib.has_witness, self.cib.has_resources) =
            (view.pause, view.has_witness, view.has_resources);
        let Host { facts, loaded, .. } = self.host(name);
        assert!(loaded.is_none(), "{name} gets new files while it runs");
        (facts.key_digest, facts.sbd, facts.conf) =
            (Some(digest(content(KEY_FILE))), sbd, Some(conf.to_owned()));
        (facts.has_stored_resources, facts.is_being_restored) = (true, true);
    }

    fn start_corosync(&mut self, name: &NodeName) {
        let (conf, key) = (self.conf(name), self.hosts[name].facts.key_digest.clone());
        for other in self.hosts.values().filter(|it| it.loaded.is_some()) {
            assert_eq!((other.loaded.as_ref(), &other.ring_key), (Some(&conf), &key), "{name} cannot join");
        }
        (self.host(name).loaded, self.host(name).ring_key) = (Some(conf), key);
        let id = self.id(name).unwrap();
        self.cib.nodes.entry(name.clone()).or_insert(Node { id, ..Node::default() });
    }

    fn order(&mut self, request: &Request) {
        let mut edit = |name, edit: &dyn Fn(&mut Node)| edit(self.cib.nodes.get_mut(name).unwrap());
        match request {
            Request::Hold(name, purpose) => {
                edit(name, &|node| (node.is_standby, node.held_for) = (true, Some(*purpose)))
            }
            Request::BeginStopStandby(names) => names.iter().for_each(|name| {
                edit(name, &|node| (node.is_standby, node.held_for) = (true, Some(Purpose::Stop)))
            }),
            Request::EndStopStandby(names) => names
                .iter()
                .for_each(|name| edit(name, &|node| (node.is_standby, node.held_for) = (false, None))),
            Request::Pause => self.cib.pause = Some(Pause::Stop),
            Request::Unpause => {
                self.cib.pause = self.cib.pause.filter(|it| *it == Pause::Foreign);
                self.hosts.values_mut().for_each(|host| host.facts.is_being_restored = false);
            }
            Request::Release(name) => edit(name, &|node| (node.is_standby, node.held_for) = (false, None)),
            Request::ForgetProofs(name) => {
                edit(name, &|node| (node.device_proof, node.watchdog_proof) = (None, None))
            }
            Request::TestWatchdog(name) => edit(name, &|node| {
                node.watchdog_proof = node.is_standby.then_some(Proof { at_s: NOW_S, machine: None })
            }),
            Request::TestDevice(name) => edit(name, &|node| {
                node.device_proof = node.is_standby.then_some(Proof { at_s: NOW_S, machine: None })
            }),
            Request::Forget(name) => drop(self.cib.nodes.remove(name)),
            Request::SetOption { name, .. } => {
                self.cib.waits_for_watchdogs |= name == "stonith-watchdog-timeout";
                self.cib.has_pending_timeout |= name == "node-pending-timeout";
            }
            Request::AddWitness(_) => self.cib.has_witness = true,
            Request::ReplaceWitness(_) => self.is_witness_dead = false,
            Request::ChangeWitnessKey(given) => {
                let new = given.as_ref().map_or_else(|| format!("key {}", self.runs), |it| it.0.clone());
                self.witness_keys.retain(|key| given.is_some() || Some(key) == self.cib.witness_key.as_ref());
                self.witness_keys.push(new.clone());
                self.cib.witness_key = Some(new);
            }
            Request::RetireWitnessKey => self.witness_keys = Vec::from_iter(self.cib.witness_key.clone()),
            Request::Reload => self.reload(),
            _ => {}
        }
    }

    fn reload(&mut self) {
        for (name, host) in &mut self.hosts {
            let Some(old) = host.loaded.take() else { continue };
            let new = Conf::new(host.facts.conf.clone().unwrap());
            let entry = |conf| {
                listed(conf, None)
                    .into_iter()
                    .find(|(known, _)| known == name)
                    .map(|(_, entry)| entry.addresses)
            };
            let (before, after) = (entry(&old).unwrap(), entry(&new).unwrap_or_default());
            assert!(
                before.iter().all(|(link, it)| after.get(link).is_none_or(|new| new == it)),
                "a link of {name} changes in place"
            );
            assert!(before.keys().any(|link| after.contains_key(link)), "{name} runs, and loses all links");
            (host.loaded, host.ring_key) = (Some(new), host.facts.key_digest.clone());
        }
        let keys = self.hosts.values().filter(|host| host.loaded.is_some()).map(|host| &host.ring_key);
        assert_eq!(BTreeSet::from_iter(keys).len(), 1, "the reload splits the ring");
    }

    /// Returns it without what may differ between equal clusters, and demands that all nodes have one key and one file.
    pub fn essence(mut self) -> World {
        let running = || self.hosts.values().filter(|host| host.loaded.is_some());
        assert!(
            BTreeSet::from_iter(running().map(|host| (&host.facts.key_digest, &host.facts.conf))).len() <= 1
        );
        for host in self.hosts.values_mut() {
            let ring_key = host.ring_key.take();
            assert!(host.loaded.is_none() || ring_key == host.facts.key_digest, "a key is not in effect");
            assert!(host.witness_key.take().is_none_or(|key| Some(key) == self.cib.witness_key));
            host.facts.key_digest = host.facts.key_digest.as_ref().map(|_| String::new());
            if let Some(text) = &mut host.facts.conf {
                assert!(host.loaded.take().is_none_or(|loaded| loaded.text() == text));
                let mut lines = Vec::from_iter(text.lines().filter(|line| !line.contains("config_version")));
                lines.sort_unstable();
                *text = lines.join("\n");
            }
        }
        self.witness_keys.retain(|key| Some(key) != self.cib.witness_key.as_ref());
        self.cib.witness_key = None;
        World { runs: 0, starts: 0, server: self.server.as_ref().map(|_| NodeName::default()), ..self }
    }
}
