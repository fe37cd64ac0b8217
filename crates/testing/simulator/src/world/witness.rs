// SPDX-License-Identifier: GPL-2.0-or-later
//! The witness of two nodes, and the real arbiter on each. An arbiter reads its CIB manager's copy directly.

use super::{Delivery, IPC_DELAY, World};
use crate::fault::{Part, WitnessFault};
use crate::task::WITNESS_FOLDER;
use crate::topology::Feature;
use arbiter::core::{
    Action, Answer, Arbiter, GROUP, Input, Pact, Record, RingSettings, Sight, Situation, Swap,
};
use based::core::Based;
use messages::core::{self, Service};
use model::witness::{Place, Report, Ruling, VERDICT_TIMEOUT};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use xml::Element;

/// The time for each way to a sound witness.
const LATENCY: Duration = Duration::from_millis(20);
/// The pause before TCP repeats a lost packet; a real one doubles from a second.
const RETRANSMISSION: Duration = Duration::from_secs(2);
/// The longest delay at which a witness counts as reachable: a real one needs three round trips for a new connection.
const LATENCY_MAX: Duration = Duration::from_secs(3);
const LOOP: Duration = Duration::from_secs(1);
const SETTINGS: RingSettings = RingSettings { detection: super::DETECTION_DELAY, has_quorum_device: false };

pub(super) enum Event {
    Loop,
    Input(Input),
    /// An input that has waited for a slow process.
    Late(Input),
    /// The end of the request with this number, unless it has ended already.
    Answer(u64, Answer),
    /// The disk has this pact, or (below) has failed to take it.
    Saved(Option<Pact>),
    SaveFailed(Option<Pact>),
}

pub(super) struct Request {
    node: u32,
    life: u64,
    number: u64,
    url: String,
    swap: Option<Swap>,
}

struct Process {
    life: u64,
    core: Arbiter,
    has_joined: bool,
    /// The last CIB that it has read, and its conclusions.
    seen: Option<(Element, Situation)>,
    wakes_at: Option<Duration>,
    /// The number of the request that awaits its answer.
    open: Option<u64>,
}

#[derive(Default)]
pub(super) struct Witness {
    arbiters: BTreeMap<u32, Process>,
    /// By URL.
    records: BTreeMap<String, Record>,
    /// The number of replacements, which ends the URL.
    place: u32,
    is_removed: bool,
    away_from: BTreeSet<String>,
    delay: Option<Duration>,
    requests: u64,
    /// The time of the last announcement that was scheduled to end a wait for a verdict.
    announces_at: Duration,
}

impl Witness {
    fn url(&self) -> String {
        format!("{WITNESS_FOLDER}/{}", self.place)
    }

    fn place(&self) -> Place {
        Place { url: self.url(), secret: String::new(), certificate: String::new() }
    }
}

impl World {
    /// Returns a place for a command to write into the CIB, which then overrules the scenario's own witness.
    pub(crate) fn new_witness_place(&mut self) -> Place {
        self.witness.place += 1;
        self.witness.place()
    }

    pub(crate) fn delete_witness_record(&mut self, place: &Place) {
        self.witness.records.remove(&place.url);
    }

    pub(crate) fn witness_report(&self, node: &str) -> Option<Report> {
        self.witness.arbiters.get(&self.node(node)?.id)?.core.report()
    }

    pub(super) fn start_arbiter(&mut self, node: u32, delay: Duration) {
        if !self.physics.topology.has(Feature::Witness) {
            return;
        }
        self.end_arbiter(node);
        let (life, pact) = (self.next_incarnation, self.physics.pacts.get(&self.name(node)).cloned());
        self.next_incarnation += 1;
        if pact.is_none() || self.corosync.as_ref().is_some_and(|it| !it.rulings.contains_key(&node)) {
            self.publish_ruling(node, None);
        }
        let last = self.corosync.as_ref().and_then(|it| it.rulings.get(&node).copied());
        let core = Arbiter::new(node, life << 20, pact, last, self.now_on(node).instant);
        self.witness
            .arbiters
            .insert(node, Process { life, core, has_joined: false, seen: None, wakes_at: None, open: None });
        self.schedule(delay + LATENCY, Delivery::Arbiter { node, life, event: Event::Loop });
    }

    pub(super) fn stop_arbiter(&mut self, node: u32) {
        self.tell_arbiter(node, Input::Stop { has_cib: false });
    }

    /// The machine has lost its power.
    pub(super) fn lose_arbiter(&mut self, node: u32) {
        self.witness.arbiters.remove(&node);
        self.corosync.iter_mut().for_each(|corosync| _ = corosync.rulings.remove(&node));
    }

    fn end_arbiter(&mut self, node: u32) {
        if self.witness.arbiters.remove(&node).is_some() {
            self.network.leave(GROUP, node);
            self.schedule(IPC_DELAY, Delivery::Announce);
        }
    }

    pub fn trouble_witness(&mut self, fault: WitnessFault) {
        let url = self.witness.url();
        match fault {
            WitnessFault::Away(nodes) => self.witness.away_from.extend(nodes),
            WitnessFault::Slow(delay) => self.witness.delay = Some(delay),
            // A backup must be older than what the nodes have last agreed on (rule W3).
            WitnessFault::Restored if self.physics.pacts.values().all(|pact| pact.generation > 1) => {
                self.witness.records.insert(url, Record { generation: 1, holder: None });
            }
            WitnessFault::Restored | WitnessFault::Emptied => _ = self.witness.records.remove(&url),
            WitnessFault::Replaced => self.witness.place += 1,
            // The command refuses while SBD runs without a disk.
            WitnessFault::Removed => self.witness.is_removed = !self.physics.topology.has(Feature::Watchdog),
            WitnessFault::KillArbiter(node) => {
                if let Some(node) =
                    self.node(&node).filter(|node| self.witness.arbiters.contains_key(&node.id))
                {
                    self.start_arbiter(node.id, Duration::from_millis(100));
                }
            }
        }
    }

    /// Whether a node's requests to the witness are answered, however slowly, within the longest time that it waits for one.
    pub(crate) fn reaches_witness(&self, node: &str) -> bool {
        !self.witness.away_from.contains(node) && self.witness.delay.is_none_or(|delay| delay < LATENCY_MAX)
    }

    /// Returns the node that holds the record.
    pub(crate) fn witness_holder(&self) -> Option<String> {
        Some(self.name(self.witness.records.get(&self.witness.url())?.holder?))
    }

    /// Whether the record would expose a disk with this pact as restored. Rule W2 assumes that of one that lacks a concession.
    pub(crate) fn is_exposed(&self, pact: &Pact) -> bool {
        self.witness
            .records
            .get(&pact.place.url)
            .is_none_or(|record| record.holder == Some(pact.peer) || record.generation > pact.generation + 1)
    }

    pub fn mend_witness(&mut self) {
        self.witness.place += u32::from(std::mem::take(&mut self.witness.is_removed));
        (self.witness.away_from, self.witness.delay) = Default::default();
    }

    pub(super) fn announce_to_arbiters(&mut self) {
        let Some(corosync) = &mut self.corosync else { return };
        let reports = self
            .witness
            .arbiters
            .keys()
            .map(|&node| (node, corosync.report((GROUP, node), &self.network, self.clock)));
        let reports = Vec::from_iter(reports);
        if corosync.awaits_verdict() && self.witness.announces_at <= self.clock {
            self.witness.announces_at = self.clock + VERDICT_TIMEOUT / 8;
            self.schedule(VERDICT_TIMEOUT / 8, Delivery::Announce);
        }
        for (node, inputs) in reports {
            for input in inputs {
                if let core::Input::Membership(membership) = input {
                    self.deliver_to_arbiter(node, Input::Membership(membership));
                }
            }
        }
    }

    /// Delivers in Corosync's order, and with its lag.
    fn deliver_to_arbiter(&mut self, node: u32, input: Input) {
        if let Some(life) = self.witness.arbiters.get(&node).filter(|it| it.has_joined).map(|it| it.life) {
            let delay = self.next_in_line(node);
            self.schedule(delay, Delivery::Arbiter { node, life, event: Event::Input(input) });
        }
    }

    pub(super) fn arbiter_event(&mut self, node: u32, life: u64, event: Event) {
        if self.witness.arbiters.get(&node).is_none_or(|process| process.life != life) {
            return;
        }
        match event {
            Event::Loop => {
                self.schedule(LOOP, Delivery::Arbiter { node, life, event: Event::Loop });
                self.join_arbiters(node);
                let situation = self.situation(node);
                self.arbiter_event(node, life, Event::Input(Input::Situation(situation)));
            }
            Event::Input(input) => match self.physics.lateness(&self.name(node), Part::Arbiter, self.clock) {
                Some(delay) => {
                    self.schedule(delay, Delivery::Arbiter { node, life, event: Event::Late(input) })
                }
                None => self.tell_arbiter(node, input),
            },
            Event::Late(input) => self.tell_arbiter(node, input),
            Event::Answer(number, answer) => {
                let process = self.witness.arbiters.get_mut(&node);
                if process.is_some_and(|process| process.open.take_if(|open| *open == number).is_some()) {
                    self.arbiter_event(node, life, Event::Input(Input::Answer(answer)));
                }
            }
            Event::SaveFailed(pact) => self.save_pact(node, life, pact),
            Event::Saved(pact) => {
                let name = self.name(node);
                self.physics.pacts.remove(&name);
                self.physics.pacts.extend(pact.map(|pact| (name, pact)));
                self.tell_arbiter(node, Input::Saved);
            }
        }
    }

    fn join_arbiters(&mut self, node: u32) {
        let Some(process) =
            self.witness.arbiters.get_mut(&node).filter(|it| !it.has_joined && self.network.is_up(node))
        else {
            return;
        };
        process.has_joined = true;
        self.network.join(GROUP, node, super::supervisor::pid_of(process.life));
        self.tell_arbiter(node, Input::Settings(SETTINGS));
        self.schedule(IPC_DELAY, Delivery::Announce);
    }

    fn situation(&mut self, node: u32) -> Option<Situation> {
        let now = self.now_on(node).wall;
        let cib = self.processes.get(&(node, Service::Based))?.core.as_any().downcast_ref::<Based>()?.cib();
        let seen = &mut self.witness.arbiters.get_mut(&node)?.seen;
        seen.take_if(|(last, _)| !last.ptr_eq(cib));
        let (_, situation) =
            seen.get_or_insert_with(|| (cib.clone(), Situation::of(&scheduler::unpack(cib, now).0, node)));
        let situation = situation.clone();
        let wanted = situation.wanted.or_else(|| (!self.witness.is_removed).then(|| self.witness.place()));
        Some(Situation { wanted, ..situation })
    }

    fn save_pact(&mut self, node: u32, life: u64, pact: Option<Pact>) {
        let (delay, event) = match self.physics.write_time(&self.name(node)) {
            Some(takes) => (takes, Event::Saved(pact)),
            None => (LOOP, Event::SaveFailed(pact)),
        };
        self.schedule(delay, Delivery::Arbiter { node, life, event });
    }

    fn tell_arbiter(&mut self, node: u32, input: Input) {
        let (now, clock) = (self.now_on(node).instant, self.clock_of(node));
        let Some(process) = self.witness.arbiters.get_mut(&node) else { return };
        let (actions, life, ruling) = (process.core.handle(now, input), process.life, process.core.ruling());
        let broken = process.core.check_invariants().err();
        let due = process.core.next_timeout(now).map(|at| clock.reaches(at).max(self.clock + IPC_DELAY));
        if let Some(due) = due.filter(|due| process.wakes_at.is_none_or(|at| at <= self.clock || *due < at)) {
            process.wakes_at = Some(due);
            self.schedule(
                due - self.clock,
                Delivery::Arbiter { node, life, event: Event::Input(Input::Tick) },
            );
        }
        if let Some(text) = broken {
            let text = format!("arbiter on {}, at {:.3?}: {text}", self.name(node), self.clock);
            self.broken_invariant.get_or_insert(text);
        }
        self.publish_ruling(node, ruling);
        for action in actions {
            match action {
                Action::Send(statement) if self.network.can_hear(1, 2) => {
                    self.deliver_to_arbiter(3 - node, Input::Statement(node, statement))
                }
                Action::Send(_) => {}
                Action::Save(pact) => self.save_pact(node, life, pact),
                Action::Ask(place, swap, timeout) => {
                    self.witness.requests += 1;
                    let number = self.witness.requests;
                    self.ask_witness(Request { node, life, number, url: place.url, swap }, timeout)
                }
                Action::CancelWaitForAll => {
                    self.corosync.iter_mut().for_each(|corosync| corosync.cancel_wait_for_all(node));
                    self.schedule(IPC_DELAY, Delivery::Announce);
                }
                Action::Log(level, text) => {
                    self.note(&self.name(node), format_args!("arbiter {level:?}: {text}"))
                }
                Action::Exit => self.end_arbiter(node),
            }
        }
    }

    fn publish_ruling(&mut self, node: u32, ruling: Option<Ruling>) {
        let ruling = ruling.or(self.physics.pacts.contains_key(&self.name(node)).then(Ruling::default));
        self.physics.verdict_waits.insert(self.name(node), ruling.unwrap_or_default().uncertainty());
        let Some(corosync) = &mut self.corosync else { return };
        let before = corosync.rulings.remove(&node);
        corosync.rulings.extend(ruling.map(|ruling| (node, ruling)));
        let news = |ruling: Ruling| (ruling.alone, ruling.is_contest, ruling.is_slow);
        if before.map(news) != ruling.map(news) {
            self.schedule(IPC_DELAY, Delivery::Announce);
        }
    }

    fn ask_witness(&mut self, request: Request, timeout: Duration) {
        let Request { node, life, number, .. } = request;
        self.witness.arbiters.entry(node).and_modify(|process| process.open = Some(number));
        let event = Event::Answer(number, Answer::Failed("no answer".to_owned()));
        self.schedule(timeout, Delivery::Arbiter { node, life, event });
        self.send_to_witness(request);
    }

    /// A request that has been sent arrives, even after its node has given up.
    pub(super) fn send_to_witness(&mut self, request: Request) {
        if self.witness.arbiters.get(&request.node).is_none_or(|process| process.open != Some(request.number))
        {
            return;
        }
        if self.witness.away_from.contains(&self.name(request.node)) {
            self.schedule(RETRANSMISSION, Delivery::Retransmission(request));
        } else {
            self.schedule(self.witness.delay.unwrap_or(LATENCY), Delivery::Witness(request));
        }
    }

    pub(super) fn serve_witness(&mut self, Request { node, life, number, url, swap }: Request) {
        let version = |record: Record| format!("{record:?}");
        let record = self.witness.records.get(&url).copied();
        let answer = match swap {
            None => Answer::Read(Sight { record, version: record.map(version) }),
            Some(swap) if swap.expected != record.map(version) => Answer::Conflict,
            Some(swap) => {
                self.witness.records.insert(url, swap.record);
                Answer::Written(version(swap.record))
            }
        };
        self.schedule(LATENCY, Delivery::Arbiter { node, life, event: Event::Answer(number, answer) });
    }
}
