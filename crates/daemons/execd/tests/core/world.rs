// SPDX-License-Identifier: GPL-2.0-or-later
//! The test harness: an executor with mock clients, agents and fencer.

use execd::core::{Config, Effect, Event, Executor, Instances, Orphan, Run, Try};
use messages::core::{ClientId, Core, Credentials, EffectId, Input, Output, Service};
use messages::execd::{
    Agent, Alert, Command, Exec, Notify, OpResult, ParameterLists, Parameters, Reply, ReplyBody, Request,
};
use messages::fencer;
use model::{ExecStatus, ExitCode, Instant, Interval, Now, OcfCode, WallTime};
use std::collections::BTreeMap;
use std::time::Duration;

pub const ME: ClientId = ClientId(1);

pub struct World {
    pub core: Executor,
    pub now: Now,
    pub request: i32,
    /// Agents that were started, and not yet ended by the test.
    pub runs: Vec<(EffectId, Run)>,
    pub kills: Vec<EffectId>,
    /// Checks that were begun, and not yet answered by the test.
    pub tries: Vec<(EffectId, Try)>,
    /// Orphans that are to be waited for.
    pub orphans: Vec<(EffectId, u32)>,
    /// Alert agents likewise.
    pub alerts: Vec<(EffectId, Alert)>,
    /// Open subscriptions.
    pub watches: Vec<(EffectId, triggers::Target)>,
    /// Each list of guarded units.
    pub guarded: Vec<std::collections::BTreeSet<String>>,
    /// The records that the next executor would find.
    pub kept: BTreeMap<String, Instances>,
    pub told: Vec<(ClientId, Notify)>,
    pub calls: Vec<(i32, fencer::Request)>,
    pub log: Vec<String>,
    pub exit: Option<ExitCode>,
}

impl World {
    pub fn new() -> World {
        World::after(Vec::new())
    }

    /// Starts with the agents that an earlier executor has left.
    pub fn after(orphans: Vec<Orphan>) -> World {
        let now = Now { wall: WallTime::from_secs(1_000), ..Now::default() };
        let core = Executor::new(Config { node_name: "n1".into(), orphans }, now).with_watches();
        let (runs, kills, orphans, alerts, watches, told, calls, log) = Default::default();
        let mut world = World {
            core,
            now,
            request: 0,
            runs,
            kills,
            orphans,
            alerts,
            watches,
            tries: Vec::new(),
            guarded: Vec::new(),
            kept: BTreeMap::new(),
            told,
            calls,
            log,
            exit: None,
        };
        world.connect(ME, true);
        world
    }

    /// Replaces the executor by a new one.
    pub fn restart(&mut self) {
        self.core = Executor::new(Config::default(), self.now).with_instances(self.kept.clone());
        self.runs.clear();
        self.connect(ME, true);
    }

    pub fn connect(&mut self, client: ClientId, privileged: bool) {
        let credentials = Credentials { uid: 0, gid: 0, pid: 1, user: "root".into(), privileged };
        self.feed(Input::ClientConnected { client, channel: "lrmd", credentials });
        let hello = Request::Register {
            client_name: format!("client{}", client.0),
            protocol_version: "1.2".into(),
            is_ipc_provider: false,
        };
        let reply = self.ask_as(client, Command::new(hello));
        assert!(matches!(reply.body, ReplyBody::Registered { .. }));
        self.told.clear();
    }

    pub fn feed(&mut self, input: Input<Event>) -> Vec<Reply> {
        self.core.handle(self.now, input);
        self.core.check_invariants().unwrap();
        let mut replies = Vec::new();
        while let Some(output) = self.core.poll() {
            match output {
                Output::Respond { message, .. } => replies.push(Reply::from_xml(&message).unwrap()),
                Output::Event { client, message, .. } => {
                    self.told.push((client, Notify::from_xml(&message).unwrap()));
                }
                Output::Effect { id, effect: Effect::Run(run) } => self.runs.push((id, run)),
                Output::Effect { id, effect: Effect::Check(attempt) } => self.tries.push((id, attempt)),
                Output::Effect { effect: Effect::Kill { run }, .. } => self.kills.push(run),
                Output::Effect { id, effect: Effect::AwaitOrphan { pid } } => self.orphans.push((id, pid)),
                Output::Effect { effect: Effect::Keep { resource, instances }, .. } => {
                    self.kept.insert(resource, instances);
                }
                Output::Effect { effect: Effect::Guard(units), .. } => self.guarded.push(units),
                Output::Effect { id, effect: Effect::Alert(alert) } => self.alerts.push((id, alert)),
                Output::Effect { id, effect: Effect::Watch(target) } => self.watches.push((id, target)),
                Output::Effect { effect: Effect::Unwatch { watch }, .. } => {
                    self.watches.retain(|(id, _)| *id != watch)
                }
                Output::Call { service: Service::Fenced, call, message, .. } => {
                    self.calls.push((call, fencer::Command::from_xml(&message).unwrap().request));
                }
                Output::Log { text, .. } => self.log.push(text),
                Output::Exit { code } => self.exit = Some(code),
                Output::Disconnect { .. } => {}
                other => panic!("unexpected: {other:?}"),
            }
        }
        replies
    }

    pub fn ask_as(&mut self, client: ClientId, command: Command) -> Reply {
        self.request += 1;
        let (request, message) = (self.request, command.to_xml());
        let mut replies = self.feed(Input::ClientMessage { client, request, wants_response: true, message });
        assert_eq!(replies.len(), 1);
        replies.remove(0)
    }

    pub fn ask(&mut self, request: Request) -> i32 {
        self.ask_as(ME, Command::new(request)).rc
    }

    pub fn register(&mut self, resource: &str, class: &str) {
        let provider = (class == "ocf").then(|| "pacemaker".to_owned());
        let agent = Agent { class: class.into(), provider, kind: "Dummy".into() };
        assert_eq!(self.ask(Request::RegisterResource { resource: resource.into(), agent }), 0);
        self.told.clear();
    }

    pub fn exec(&mut self, resource: &str, action: &str, interval_ms: u64, options: u32) -> i32 {
        let request = Request::Exec(op(resource, action, interval_ms));
        let rc = self.ask_as(ME, Command { request, options, timeout_ms: 0 }).rc;
        assert!(rc > 0, "{rc}");
        rc
    }

    pub fn pass(&mut self, ms: u64) {
        let end = self.now.instant + Duration::from_millis(ms);
        while let Some(at) = self.core.next_timeout().filter(|at| *at <= end) {
            self.advance_to(at);
            self.feed(Input::Tick);
        }
        self.advance_to(end);
    }

    pub fn advance_to(&mut self, at: Instant) {
        self.now.wall = self.now.wall + at.since(self.now.instant);
        self.now.instant = at;
    }

    /// The oldest running agent ends.
    pub fn end(&mut self, rc: OcfCode, status: ExecStatus) -> Run {
        let (effect, run) = self.runs.remove(0);
        let (stdout, stderr) = (String::new(), "stderr".to_owned());
        let lists = ParameterLists::new(None, &["passwd"]);
        let reason = (rc != OcfCode::OK).then(|| "broken".to_owned());
        self.feed(Input::Done {
            effect,
            event: Event::Exited { pid: Some(7), rc, status, reason, stdout, stderr, lists },
        });
        run
    }

    /// Takes the results sent to the test's client since the last call.
    pub fn results(&mut self) -> Vec<OpResult> {
        let told = std::mem::take(&mut self.told).into_iter().filter(|(client, _)| *client == ME);
        told.filter_map(|(_, notify)| match notify {
            Notify::Executed(result) => Some(*result),
            Notify::Handled { .. } | Notify::NewClient | Notify::SecondCopies(_) => None,
        })
        .collect()
    }
}

pub fn op(resource: &str, action: &str, interval_ms: u64) -> Exec {
    Exec {
        resource: resource.into(),
        action: action.into(),
        interval: Interval::from_ms(interval_ms),
        timeout_ms: 20_000,
        start_delay_ms: 0,
        user_data: Some("1:2:0:uuid".into()),
        parameters: Parameters::from([("fake".into(), "x".into())]),
    }
}

pub fn cancel(resource: &str, action: &str, interval_ms: u64) -> Request {
    let interval = Interval::from_ms(interval_ms);
    Request::Cancel { resource: resource.into(), action: action.into(), interval }
}

pub const OK: (OcfCode, ExecStatus) = (OcfCode::OK, ExecStatus::Done);
