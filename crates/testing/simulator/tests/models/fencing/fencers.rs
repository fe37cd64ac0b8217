// SPDX-License-Identifier: GPL-2.0-or-later
//! The product's fencers as numbered states. Each transition is computed once, however many states of the cluster share it.

use fenced::core::{Capabilities, Config, Effect, Event, Fencer};
use messages::cib;
use messages::core::{
    ClientId, ClusterNode, Core, Credentials, EffectId, Input, Member, Membership, Output, Service,
};
use messages::fencer::{self, ActionResult, Command, Fence, FenceReply, Request, SbdState, SupportFlags};
use model::{ExitCode, LegacyRc, Now};
use std::collections::HashMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::time::Duration;
use xml::Element;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Presence {
    Lost,
    WithoutFencer,
    Active,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Stimulus {
    Request,
    Message {
        from: usize,
        message: u64,
    },
    Membership([Presence; 3]),
    Exited {
        effect: EffectId,
        is_ok: bool,
    },
    /// The node's clock advances to the next timer that has an effect.
    Timeout,
    /// The node's clock advances by this time.
    Pause(Duration),
}

/// What a message means to the properties. Operations are named by the hashes of their IDs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Meaning {
    Order(u64),
    Result(u64),
    Relay,
    Other,
}

#[derive(Clone, Debug)]
pub enum Reaction {
    Send { to: Option<usize>, message: u64, meaning: Meaning },
    Run { effect: EffectId, device: String, action: String },
    Reply { is_ok: bool },
    Reset,
    BrokenInvariant,
}

#[derive(Clone)]
struct Process {
    core: Fencer,
    now: Now,
}

pub struct Fencers {
    configuration: Element,
    sbd: Option<SbdState>,
    processes: HashMap<u64, Process>,
    messages: HashMap<u64, Element>,
    transitions: HashMap<(u64, Stimulus), (u64, Vec<Reaction>)>,
}

const CLIENT: ClientId = ClientId(1);

fn node(index: usize) -> ClusterNode {
    ClusterNode { id: index as u32 + 1, name: format!("n{}", index + 1).into() }
}

fn hash(text: &str) -> u64 {
    let mut hasher = DefaultHasher::new();
    text.hash(&mut hasher);
    hasher.finish()
}

fn meaning(message: &Element) -> Meaning {
    if message.name() == "st-reply" {
        let result = FenceReply::from_xml(message).filter(|reply| reply.is_broadcast);
        return result.map_or(Meaning::Other, |reply| Meaning::Result(hash(&reply.remote_op)));
    }
    match Command::from_xml(message).unwrap() {
        Command { request: Request::Fence(_), remote_op: Some(id), .. } => Meaning::Order(hash(&id)),
        Command { request: Request::Relay(_), .. } => Meaning::Relay,
        _ => Meaning::Other,
    }
}

impl Fencers {
    pub fn new(configuration: Element, sbd: Option<SbdState>) -> Fencers {
        Fencers {
            configuration,
            sbd,
            processes: HashMap::new(),
            messages: HashMap::new(),
            transitions: HashMap::new(),
        }
    }

    /// Starts a fencer that has read the configuration and has a client, but knows no membership yet.
    pub fn start(&mut self, index: usize, life: u32) -> u64 {
        let (pid, mut now) = (node(index).id, Now::default());
        now.wall.nanos = life;
        let mut core = Fencer::new(Config { pid }, now);
        if let Some(state) = self.sbd {
            core = core.with_sbd(Duration::from_secs(5), state);
        }
        let mut process = Process { core, now };
        let credentials = Credentials { uid: 0, gid: 0, pid, user: "root".into(), privileged: true };
        self.feed(&mut process, Input::ClusterJoined { local: node(index) });
        self.feed(&mut process, Input::ServiceUp { service: Service::Based });
        self.feed(
            &mut process,
            Input::ClientConnected { client: CLIENT, channel: "stonith-ng", credentials },
        );
        self.keep(process)
    }

    fn keep(&mut self, process: Process) -> u64 {
        let state = hash(&format!("{:?}", process.core));
        self.processes.entry(state).or_insert(process);
        state
    }

    pub fn has_timer(&self, state: u64) -> bool {
        self.processes[&state].core.next_timeout().is_some()
    }

    pub fn clock(&self, state: u64) -> Duration {
        self.processes[&state].now.instant.elapsed()
    }

    pub fn react(&mut self, state: u64, stimulus: Stimulus) -> (u64, Vec<Reaction>) {
        if let Some(known) = self.transitions.get(&(state, stimulus)) {
            return known.clone();
        }
        let mut process = self.processes[&state].clone();
        if let Stimulus::Pause(time) = stimulus {
            (process.now.instant, process.now.wall) = (process.now.instant + time, process.now.wall + time);
        }
        let mut reactions = self.feed(&mut process, self.input(stimulus));
        while let Some(due) =
            process.core.next_timeout().filter(|_| stimulus == Stimulus::Timeout && reactions.is_empty())
        {
            process.now =
                Now { instant: due, wall: process.now.wall + due.since(process.now.instant), ..process.now };
            reactions = self.feed(&mut process, Input::Tick);
        }
        let transition = (self.keep(process), reactions);
        self.transitions.insert((state, stimulus), transition.clone());
        transition
    }

    fn input(&self, stimulus: Stimulus) -> Input<Event> {
        match stimulus {
            Stimulus::Request => {
                let fence = Fence { target: "n3".into(), action: "reboot".into(), ..Fence::default() };
                let message = Command::new(Request::Fence(fence), 1, 0, 20).to_xml();
                Input::ClientMessage { client: CLIENT, request: 1, wants_response: false, message }
            }
            Stimulus::Message { from, message } => {
                Input::ClusterMessage { from: node(from), message: self.messages[&message].clone() }
            }
            Stimulus::Membership(all) => {
                let member = |index: usize| {
                    Member::new(node(index), all[index] != Presence::Lost, all[index] == Presence::Active)
                };
                let quorate = all.iter().filter(|presence| **presence != Presence::Lost).count() > 1;
                Input::Membership(Membership {
                    generation: 1,
                    ring: 0,
                    quorate,
                    basis: Default::default(),
                    nodes: (0..3).map(member).collect(),
                })
            }
            Stimulus::Exited { effect, is_ok } => {
                let result = ActionResult {
                    exit: if is_ok { ExitCode::OK } else { ExitCode::ERROR },
                    ..ActionResult::ok()
                };
                Input::Done { effect, event: Event::Exited { pid: None, result } }
            }
            Stimulus::Timeout | Stimulus::Pause(_) => Input::Tick,
        }
    }

    /// The CIB manager, the disk and requests for metadata answer at once.
    fn feed(&mut self, Process { core, now }: &mut Process, input: Input<Event>) -> Vec<Reaction> {
        let mut reactions = Vec::new();
        core.handle(*now, input);
        while let Some(output) = core.poll() {
            match output {
                Output::Call { service, call, message, .. } => {
                    let data = message.attr("cib_section").map(|_| self.configuration.clone());
                    let reply = cib::Reply {
                        op: "cib_query".into(),
                        call_id: call,
                        client_id: None,
                        options: 0,
                        rc: LegacyRc::OK,
                        data,
                    };
                    core.handle(*now, Input::ServiceResponse { service, call, message: reply.to_xml() });
                }
                Output::Effect { id: effect, effect: Effect::Describe { .. } } => {
                    let flags = SupportFlags(SupportFlags::REBOOT.0 | SupportFlags::ON.0);
                    let event = Event::Described(Ok(Capabilities { flags, ..Capabilities::default() }));
                    core.handle(*now, Input::Done { effect, event });
                }
                Output::Effect { id: effect, effect: Effect::SaveWatchdogs(_) } => {
                    core.handle(*now, Input::Done { effect, event: Event::WatchdogsSaved(Ok(())) })
                }
                Output::Effect { id, effect: Effect::Run(run) } => {
                    reactions.push(Reaction::Run { effect: id, device: run.device, action: run.action })
                }
                Output::Send { to, message } => {
                    let (to, number) = (
                        to.and_then(|name| (0..3).find(|index| node(*index).name == name)),
                        hash(&message.to_string()),
                    );
                    reactions.push(Reaction::Send { to, message: number, meaning: meaning(&message) });
                    self.messages.insert(number, message);
                }
                Output::Event { message, .. } => {
                    if let Some(fencer::Event::Reply(reply)) = fencer::Event::from_xml(&message) {
                        reactions.push(Reaction::Reply { is_ok: reply.result.is_ok() });
                    }
                }
                Output::Exit { .. } => reactions.push(Reaction::Reset),
                _ => {}
            }
        }
        reactions.extend(core.check_invariants().err().map(|_| Reaction::BrokenInvariant));
        reactions
    }
}
