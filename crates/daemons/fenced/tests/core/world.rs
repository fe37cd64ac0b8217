// SPDX-License-Identifier: GPL-2.0-or-later
//! The test harness: several fencers in virtual time, with totally ordered messages, mock agents and a mock CIB
//! manager.

use fenced::core::{Capabilities, Config, Effect, Event, Fencer, Run};
use messages::cib;
use messages::core::{ClientId, ClusterNode, Core, Credentials, Input, Member, Membership, Output, Service};
use messages::fencer::{
    ActionResult, Announcement, Command, Event as News, Fence, FenceNotice, HistoryEntry, Reply, Request,
    SbdState, SupportFlags, Topic, history_from_xml, options,
};
use model::reset_time::Timeouts;
use model::{ExitCode, Instant, LegacyRc, Now, WallTime};
use std::collections::BTreeMap;
use std::time::Duration;
use xml::Element;

/// The mock agents: maps a node and a run to a duration and a result.
pub type AgentsPlay = Box<dyn FnMut(&str, &Run) -> (u64, ActionResult)>;

pub struct Node {
    pub core: Fencer,
    pub up: bool,
    /// Replies and notifications to clients, in order.
    pub told: Vec<(ClientId, News)>,
    responses: BTreeMap<i32, Element>,
}

/// The state that survives a restart of a node's fencer.
#[derive(Default)]
pub struct Machine {
    /// The state of its SBD, if that runs. `SBD_WATCHDOG_TIMEOUT` is five seconds.
    pub sbd: Option<SbdState>,
    /// The fencer's environment has no `SBD_WATCHDOG_TIMEOUT`.
    pub lacks_sbd_variable: bool,
    pub timeouts: Timeouts,
    pub boot: u64,
    /// Whether its Corosync runs without a fencer.
    pub is_member: bool,
    saved_watchdogs: Vec<Announcement>,
    /// The configuration and epoch at which its CIB manager is stuck.
    pub stale_cib: Option<(Element, u32)>,
    /// Whether the node runs a release that ignores watchdog announcements and sends none.
    pub is_legacy: bool,
    pub leases: Option<model::lease::LeaseReport>,
    pub clock_lead_s: i64,
    /// Whether its fencer takes no input, but stays in the group.
    pub is_hung: bool,
    /// Whether the node's network is cut.
    is_cut: bool,
}

pub struct World {
    pub nodes: BTreeMap<String, Node>,
    pub now: Now,
    pub machines: BTreeMap<String, Machine>,
    pub cib: Element,
    pub epoch: u32,
    pub status: Element,
    /// Users whose ACLs allow changes of the status.
    pub writers: Vec<&'static str>,
    pub agents: AgentsPlay,
    /// Time, node and invocation of each agent run, in order.
    pub runs: Vec<(u64, String, Run)>,
    /// The node of each agent that was killed.
    pub killed: Vec<String>,
    pub capabilities: Result<Capabilities, String>,
    /// The duration of a metadata request.
    pub describe_ms: u64,
    pub log: Vec<String>,
    /// Fencers that have exited, with their codes.
    pub ends: Vec<(String, ExitCode)>,
    later: Vec<(Instant, u64, String, Input<Event>)>,
    sequence: u64,
    generation: u64,
    request: i32,
}

pub fn all_but(flags: &[SupportFlags]) -> Capabilities {
    let mut all = SupportFlags(SupportFlags::REBOOT.0 | SupportFlags::ON.0 | SupportFlags::STATUS.0);
    for flag in flags {
        all.remove(*flag);
    }
    Capabilities { flags: all, on_target: Vec::new(), host_argument: Some("plug".into()) }
}

pub fn all_and(flag: SupportFlags) -> Capabilities {
    let mut all = all_but(&[]);
    all.flags.insert(flag);
    all
}

/// Returns the answer to a fencing that has succeeded.
pub fn off_by(evidence: model::OffEvidence) -> Option<ActionResult> {
    Some(ActionResult::fenced(evidence))
}

pub fn failed(reason: &str) -> ActionResult {
    ActionResult { exit: ExitCode::ERROR, reason: Some(reason.into()), ..ActionResult::ok() }
}

/// A configuration with these primitives and whatever else.
pub fn configuration(resources: &str, more: &str) -> Element {
    let text = format!("<configuration><resources>{resources}</resources>{more}</configuration>");
    xml::parse(&text).unwrap()
}

/// A fence device.
pub fn device(id: &str, parameters: &[(&str, &str)]) -> String {
    let values = parameters
        .iter()
        .map(|(name, value)| format!("<nvpair id='{id}-{name}' name='{name}' value='{value}'/>"));
    let values: String = values.collect();
    format!(
        "<primitive id='{id}' class='stonith' type='fence_{id}'><instance_attributes id='{id}-i'>{values}\
         </instance_attributes></primitive>"
    )
}

impl World {
    /// Nodes n1 to n`count`, all there, with a CIB of which they have read the devices.
    pub fn new(count: u32, cib: Element) -> World {
        let mut world = World {
            nodes: BTreeMap::new(),
            now: Now { wall: WallTime::from_secs(100_000), ..Now::default() },
            machines: BTreeMap::new(),
            cib,
            epoch: 1,
            status: Element::new("status"),
            writers: Vec::new(),
            agents: Box::new(|_, _| (1_000, ActionResult::ok())),
            runs: Vec::new(),
            killed: Vec::new(),
            capabilities: Ok(all_but(&[])),
            describe_ms: 0,
            log: Vec::new(),
            ends: Vec::new(),
            later: Vec::new(),
            sequence: 0,
            generation: 0,
            request: 0,
        };
        for id in 1..=count {
            let core = Fencer::new(Config { pid: id }, world.now);
            let node = Node { core, up: true, told: Vec::new(), responses: BTreeMap::new() };
            world.nodes.insert(format!("n{id}"), node);
        }
        world
    }

    pub fn machine(&mut self, name: &str) -> &mut Machine {
        self.machines.entry(name.to_owned()).or_default()
    }

    /// Gives every node an SBD in this state, before the start.
    pub fn with_sbd(mut self, state: SbdState) -> World {
        for name in self.names() {
            self.machine(&name).sbd = Some(state);
            self.nodes.get_mut(&name).unwrap().core = self.new_fencer(&name);
        }
        self
    }

    fn new_fencer(&mut self, name: &str) -> Fencer {
        let core = Fencer::new(Config { pid: 77 }, self.now);
        let machine = self.machine(name);
        let core = core
            .with_saved_watchdogs(Ok(machine.saved_watchdogs.clone()))
            .with_boot(Some(machine.boot), false);
        match machine.sbd {
            Some(state) => {
                core.with_sbd(Duration::from_secs(if machine.lacks_sbd_variable { 0 } else { 5 }), state)
            }
            None => core,
        }
    }

    fn reaches(&self, from: &str, to: &str) -> bool {
        from == to
            || [from, to].iter().all(|name| self.machines.get(*name).is_none_or(|machine| !machine.is_cut))
    }

    /// Cuts a node's network, or restores it. A node that is cut off has no quorum.
    pub fn set_cut(&mut self, name: &str, is_cut: bool) {
        self.machine(name).is_cut = is_cut;
        self.members_changed();
        self.pass(0);
    }

    /// Stops a fencer cleanly, and returns its exit code.
    pub fn stop(&mut self, name: &str) -> ExitCode {
        self.feed(name, Input::Shutdown);
        self.pass(100);
        let (stopped, code) = self.ends.pop().expect("an exit");
        assert_eq!(stopped, name);
        self.kill(name);
        code
    }

    /// All join the cluster and read the CIB.
    pub fn start(mut self) -> World {
        for name in self.names() {
            self.feed(&name, Input::ClusterJoined { local: node(&name) });
        }
        self.members_changed();
        for name in self.names() {
            self.feed(&name, Input::ServiceUp { service: Service::Based });
        }
        self.pass(0);
        self
    }

    fn names(&self) -> Vec<String> {
        self.nodes.iter().filter(|(_, node)| node.up).map(|(name, _)| name.clone()).collect()
    }

    fn members_changed(&mut self) {
        let all = self.members_without(None);
        for name in self.names() {
            let mut membership = all.clone();
            membership.quorate = !self.machine(&name).is_cut;
            for member in membership.nodes.iter_mut().filter(|member| !self.reaches(&name, &member.node.name))
            {
                *member = Member::new(member.node.clone(), false, false);
            }
            self.feed(&name, Input::Membership(membership));
        }
    }

    fn members_without(&mut self, missed: Option<&str>) -> Membership {
        self.generation += 1;
        let member = |(name, state): (&String, &Node)| {
            let is_seen = state.up && missed != Some(name);
            Member::new(
                node(name),
                is_seen || self.machines.get(name).is_some_and(|it| it.is_member),
                is_seen,
            )
        };
        let nodes = self.nodes.iter().map(member).collect();
        Membership { generation: self.generation, ring: 0, quorate: true, basis: Default::default(), nodes }
    }

    /// For a moment, one node does not see another.
    pub fn overlook(&mut self, observer: &str, missed: &str) {
        let membership = self.members_without(Some(missed));
        self.feed(observer, Input::Membership(membership));
        self.members_changed();
        self.pass(0);
    }

    /// Kills a node, and updates the others' membership.
    pub fn kill(&mut self, name: &str) {
        self.nodes.get_mut(name).unwrap().up = false;
        self.later.retain(|(_, _, node, _)| node != name);
        self.members_changed();
    }

    /// Joins a node with a new fencer process.
    pub fn join(&mut self, name: &str) {
        let core = self.new_fencer(name);
        let fresh = Node { core, up: true, told: Vec::new(), responses: BTreeMap::new() };
        self.nodes.insert(name.to_owned(), fresh);
        self.feed(name, Input::ClusterJoined { local: node(name) });
        self.members_changed();
        self.feed(name, Input::ServiceUp { service: Service::Based });
        self.pass(0);
    }

    fn soon(&mut self, after_ms: u64, name: &str, input: Input<Event>) {
        self.sequence += 1;
        let at = self.now.instant + Duration::from_millis(after_ms);
        self.later.push((at, self.sequence, name.to_owned(), input));
    }

    pub fn feed(&mut self, name: &str, input: Input<Event>) {
        if self.machine(name).is_hung {
            return;
        }
        let mut now = self.now;
        now.wall.secs += self.machine(name).clock_lead_s;
        let Some(node_state) = self.nodes.get_mut(name).filter(|node| node.up) else { return };
        node_state.core.handle(now, input);
        node_state.core.check_invariants().unwrap();
        while let Some(output) =
            self.nodes.get_mut(name).filter(|node| node.up).and_then(|node| node.core.poll())
        {
            self.carry_out(name, output);
        }
    }

    fn carry_out(&mut self, name: &str, output: Output<Effect>) {
        match output {
            Output::Respond { client: _, request, message, .. } => {
                self.nodes.get_mut(name).unwrap().responses.insert(request, message);
            }
            Output::Event { client, message, .. } => {
                let news = News::from_xml(&message).unwrap_or_else(|| panic!("no news: {message}"));
                self.nodes.get_mut(name).unwrap().told.push((client, news));
            }
            Output::Send { to, message, .. } => {
                // Serialized, as on the wire.
                let message = xml::parse(&message.to_string()).unwrap();
                for other in self.names() {
                    let is_legacy = self.machine(name).is_legacy || self.machine(&other).is_legacy;
                    if self.reaches(name, &other) && to.as_ref().is_none_or(|to| **to == *other) {
                        // Pacemaker's `poke` has no content.
                        let is_bare = is_legacy && message.attr("st_op") == Some("poke");
                        let (from, message) =
                            (node(name), if is_bare { message.without_children() } else { message.clone() });
                        self.soon(0, &other, Input::ClusterMessage { from, message });
                    }
                }
            }
            Output::Effect { id: effect, effect: Effect::Describe { .. } } => {
                let event = Event::Described(self.capabilities.clone());
                self.soon(self.describe_ms, name, Input::Done { effect, event });
            }
            Output::Effect { id: effect, effect: Effect::Run(run) } => {
                let (ms, result) = (self.agents)(name, &run);
                let at = u64::try_from(self.now.instant.elapsed().as_millis()).unwrap();
                self.runs.push((at, name.to_owned(), run));
                self.soon(ms, name, Input::Done { effect, event: Event::Exited { pid: Some(9), result } });
            }
            Output::Effect { id: effect, effect: Effect::InspectSbd } => {
                let event = Event::SbdInspected(self.machine(name).sbd.unwrap_or(SbdState::Absent));
                self.soon(0, name, Input::Done { effect, event });
            }
            Output::Effect { id: effect, effect: Effect::ReadTimeouts(_) } => {
                let event = Event::TimeoutsRead(self.machine(name).timeouts);
                self.soon(0, name, Input::Done { effect, event });
            }
            Output::Effect { id: effect, effect: Effect::InspectLeases } => {
                let event = Event::LeasesInspected(self.machine(name).leases.clone());
                self.soon(0, name, Input::Done { effect, event });
            }
            Output::Effect { effect: Effect::Kill(run), .. } => {
                self.later.retain(|(.., on, input)| {
                    on != name || !matches!(input, Input::Done { effect, .. } if *effect == run)
                });
                self.killed.push(name.to_owned());
                self.soon(
                    0,
                    name,
                    Input::Done {
                        effect: run,
                        event: Event::Exited { pid: Some(9), result: failed("killed") },
                    },
                );
            }
            Output::Effect { id: effect, effect: Effect::SaveWatchdogs(list) } => {
                self.machine(name).saved_watchdogs = Announcement::list_from_xml(&list);
                self.soon(0, name, Input::Done { effect, event: Event::WatchdogsSaved(Ok(())) });
            }
            Output::Call { service: Service::Based, call, message, .. } => {
                self.cib_answers(name, call, &message)
            }
            Output::Log { text, .. } => self.log.push(format!("{name}: {text}")),
            Output::Exit { code } => {
                self.ends.push((name.to_owned(), code));
                self.nodes.get_mut(name).unwrap().up = false;
            }
            other => panic!("unexpected: {other:?}"),
        }
    }

    fn cib_answers(&mut self, name: &str, call: i32, message: &Element) {
        let (configuration, epoch) =
            self.machine(name).stale_cib.clone().unwrap_or((self.cib.clone(), self.epoch));
        let op = message.attr("cib_op").unwrap();
        let reply =
            |rc, data| cib::Reply { op: op.into(), call_id: call, client_id: None, options: 0, rc, data };
        let answer = match (op, message.attr("cib_section")) {
            ("cib_query", Some("configuration")) => reply(LegacyRc::OK, Some(configuration)).to_xml(),
            ("cib_query", _) => {
                let whole = Element::new("cib").with_attr("epoch", epoch).with_attr("have-quorum", 1);
                reply(LegacyRc::OK, Some(whole.with_children([configuration, self.status.clone()]))).to_xml()
            }
            ("cib_modify", _) => {
                let options: u32 = message.attr("cib_callopt").unwrap().parse().unwrap();
                assert_ne!(options & cib::option::DRY_RUN, 0, "the fencer never changes the CIB");
                let may = self.writers.contains(&message.attr("cib_user").unwrap());
                reply(if may { LegacyRc::OK } else { LegacyRc::EACCES }, None).to_xml()
            }
            _ => cib::ack(ExitCode::OK),
        };
        self.soon(0, name, Input::ServiceResponse { service: Service::Based, call, message: answer });
    }

    /// Changes the configuration, and notifies all fencers.
    pub fn change_cib(&mut self, cib: Element) {
        self.begin_cib_change(cib);
        self.pass(1_000);
    }

    /// The same, before any fencer has read it.
    pub fn begin_cib_change(&mut self, cib: Element) {
        (self.cib, self.epoch) = (cib, self.epoch + 1);
        let patch =
            "<diff format='2'><change operation='modify' path='/cib/configuration/resources'/></diff>";
        let notification = cib::Notification {
            op: "cib_replace".into(),
            rc: LegacyRc::OK,
            client_id: None,
            client_name: None,
            call_id: None,
            origin: None,
            patch: xml::parse(patch).unwrap(),
        };
        for name in self.names() {
            let message = notification.to_xml();
            self.feed(&name, Input::ServiceEvent { service: Service::Based, message });
        }
    }

    /// Lets time pass.
    pub fn pass(&mut self, ms: u64) {
        let end = self.now.instant + Duration::from_millis(ms);
        loop {
            let message = self.later.iter().map(|(at, sequence, ..)| (*at, *sequence)).min();
            let timers = self.nodes.iter().filter(|(name, node)| {
                node.up && self.machines.get(*name).is_none_or(|machine| !machine.is_hung)
            });
            let timer =
                timers.filter_map(|(name, node)| Some((node.core.next_timeout()?, name.clone()))).min();
            let message_first = match (&message, &timer) {
                (Some((at, _)), Some((due, _))) => at <= due,
                (Some(_), None) => true,
                (None, _) => false,
            };
            if message_first {
                let (at, sequence) = message.unwrap();
                if at > end {
                    break;
                }
                let index = self.later.iter().position(|entry| entry.1 == sequence).unwrap();
                let (_, _, name, input) = self.later.remove(index);
                self.advance_to(at);
                self.feed(&name, input);
            } else {
                let Some((due, name)) = timer.filter(|(due, _)| *due <= end) else { break };
                self.advance_to(due);
                self.feed(&name, Input::Tick);
            }
        }
        self.advance_to(end);
    }

    fn advance_to(&mut self, at: Instant) {
        self.now.wall = self.now.wall + at.since(self.now.instant);
        self.now.instant = self.now.instant.max(at);
    }

    /// A client connects to a node's fencer, registers and subscribes to outcomes.
    pub fn connect(&mut self, name: &str, client: u64, privileged: bool) -> ClientId {
        self.connect_as(
            name,
            client,
            if privileged { "root" } else { "guest" },
            &format!("client{client}@{name}"),
        )
    }

    /// The same for this user and program.
    pub fn connect_as(&mut self, name: &str, client: u64, user: &str, program: &str) -> ClientId {
        let client = ClientId(client);
        let credentials =
            Credentials { uid: 0, gid: 0, pid: 1, user: user.into(), privileged: user == "root" };
        self.feed(name, Input::ClientConnected { client, channel: "stonith-ng", credentials });
        let hello = Request::Register { client_name: program.to_owned() };
        let answer = self.call(name, client, Command::new(hello, 0, options::SYNC, 0)).expect("a response");
        assert_eq!(answer.attr("st_op"), Some("register"));
        let subscribe = Request::Subscribe { topic: Topic::Fence, activate: true };
        self.call(name, client, Command::new(subscribe, 0, options::SYNC, 0)).expect("a response");
        client
    }

    /// Sends a request. Returns the response if it is immediate.
    pub fn call(&mut self, name: &str, client: ClientId, command: Command) -> Option<Element> {
        self.request += 1;
        let (request, wants_response) = (self.request, command.is_sync());
        let message = xml::parse(&command.to_xml().to_string()).unwrap();
        self.feed(name, Input::ClientMessage { client, request, wants_response, message });
        self.nodes.get_mut(name).unwrap().responses.remove(&request)
    }

    /// Returns the response to a request on n1.
    pub fn response(&mut self, request: i32) -> Option<Element> {
        self.nodes.get_mut("n1").unwrap().responses.remove(&request)
    }

    /// As [`World::call`], for requests that are answered at once.
    pub fn ask(&mut self, name: &str, client: ClientId, request: Request) -> Reply {
        let call_id = self.request + 1;
        let command = Command::new(request, call_id, options::SYNC, 20);
        let early = self.call(name, client, command);
        let answer = early.unwrap_or_else(|| {
            self.pass(0);
            let request = self.request;
            self.nodes.get_mut(name).unwrap().responses.remove(&request).expect("a response")
        });
        Reply::from_xml(&answer).unwrap()
    }

    /// Requests fencing asynchronously, and returns the call ID.
    pub fn fence(&mut self, name: &str, client: ClientId, target: &str, action: &str) -> i32 {
        let call_id = self.request + 1;
        let fence = Fence { target: target.into(), action: action.into(), ..Fence::default() };
        assert!(self.call(name, client, Command::new(Request::Fence(fence), call_id, 0, 20)).is_none());
        call_id
    }

    /// Returns the result of an asynchronous call.
    pub fn answer(&self, name: &str, client: ClientId, call_id: i32) -> Option<ActionResult> {
        let told = self.nodes[name].told.iter();
        told.filter(|(to, _)| *to == client).find_map(|(_, news)| match news {
            News::Reply(reply) if reply.call_id == call_id => Some(reply.result.clone()),
            _ => None,
        })
    }

    /// Returns the fencing notifications that a client has received.
    pub fn notices(&self, name: &str, client: ClientId) -> Vec<FenceNotice> {
        let told = self.nodes[name].told.iter();
        let notices = told.filter(|(to, _)| *to == client).filter_map(|(_, news)| match news {
            News::Fence(notice) => Some((**notice).clone()),
            _ => None,
        });
        notices.collect()
    }

    pub fn history(&mut self, name: &str, client: ClientId) -> Vec<HistoryEntry> {
        let reply = self.ask(name, client, Request::History { target: None, known: None });
        history_from_xml(&reply.data.unwrap()).0
    }

    /// Returns node, action, target and agent of each run, in order: `n1 off n3 fence_a`.
    pub fn agent_actions(&self) -> Vec<String> {
        let text = |(_, node, run): &(u64, String, Run)| {
            format!("{node} {} {} {}", run.action, run.target.as_deref().unwrap_or("-"), run.agent)
        };
        self.runs.iter().map(text).collect()
    }

    pub fn has_logged(&self, text: &str) -> bool {
        self.log.iter().any(|line| line.contains(text))
    }
}

fn node(name: &str) -> ClusterNode {
    ClusterNode { id: name.trim_start_matches('n').parse().unwrap(), name: name.into() }
}
