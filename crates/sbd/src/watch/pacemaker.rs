// SPDX-License-Identifier: GPL-2.0-or-later
//! Watches Pacemaker: whether its daemons live, and what the cluster thinks of this node.

use super::cluster::{is_remoted, remoted};
use super::voice::Voice;
use crate::Context;
use crate::core::health::{self, Health, Past};
use crate::core::inquisitor::Ending;
use ipc::blocking::Client;
use messages::cib::{self, Command, DIFF_NOTIFY, Notification, Reply, option};
use messages::controller::{Envelope, References};
use messages::pacemakerd::{PingResponse, Request, SUBSYSTEM, State};
use model::{CompatLevel, Level};
use std::time::{Duration, Instant};
use xml::Element;

/// Pacemakerd starts the other daemons when somebody of this name pings it, and stops when it has heard that they have stopped.
const NAME: &str = "sbd:pcmk";
/// How long one question may take.
const ANSWER: Duration = Duration::from_secs(2);
/// How long the query for the whole CIB may take.
const WHOLE_CIB: Duration = Duration::from_secs(10);

/// The connection to the CIB's manager, and what came by it.
struct Source {
    client: Client,
    cib: Element,
    /// It has changed since it was judged.
    is_new: bool,
}

struct Servant<'c> {
    context: &'c Context,
    daemon: Option<Client>,
    /// On a remote node, which has no pacemakerd: the process that there is instead, or was.
    remoted: Option<u32>,
    references: References,
    /// When pacemakerd last said that its daemons are well.
    good_at: Option<Instant>,
    source: Option<Source>,
    past: Past,
    stopped_cleanly: bool,
    opinion: health::Opinion,
}

/// Watches until Pacemaker has stopped in an orderly way, or for ever. `had_quorum`: a predecessor has seen quorum.
pub fn watch(context: &Context, voice: &Voice<'_>, had_quorum: bool) -> ! {
    context.log.write("sbd", Level::Notice, "Monitoring Pacemaker health");
    let mut servant = Servant {
        context,
        daemon: None,
        remoted: None,
        references: References::default(),
        good_at: None,
        source: None,
        past: Past { had_quorum, stops: false },
        stopped_cleanly: false,
        opinion: (Health::Open, "not connected yet"),
    };
    let every = Duration::from_secs(context.settings.timeouts.every.into());
    let patience = Duration::from_secs(context.settings.timeouts.watchdog.into());
    loop {
        let next = Instant::now() + every;
        if servant.ping() == Some(State::ShutdownComplete) {
            voice.end(Ending::CleanStop);
        }
        servant.follow_cib(next, voice);
        let waits_for_daemon = context.settings.syncs_startup && servant.remoted.is_none();
        if servant.source.is_none() && servant.stopped_cleanly && !waits_for_daemon {
            voice.end(Ending::CleanStop);
        }
        let is_good = servant.good_at.is_some_and(|at| at.elapsed() < patience);
        let lives = (is_good || servant.remoted.is_some_and(is_remoted)) && servant.cib_answers();
        voice.tell(if lives { servant.opinion.0 } else { Health::Open });
        std::thread::sleep(next.saturating_duration_since(Instant::now()));
    }
}

impl Servant<'_> {
    /// Asks pacemakerd how it is; where none answers, this may be a remote node.
    fn ping(&mut self) -> Option<State> {
        if self.remoted.is_some_and(is_remoted) {
            return None;
        }
        let state = self.ask_daemon();
        if state.is_none() {
            self.remoted = remoted().or(self.remoted);
        }
        state
    }

    fn ask_daemon(&mut self) -> Option<State> {
        if self.daemon.is_none() {
            self.daemon = Client::connect(SUBSYSTEM, &self.context.client_options).ok();
        }
        let client = self.daemon.as_mut()?;
        let from = format!("{}_{NAME}", std::process::id());
        let reference = self.references.next(Request::Ping.task(), &from, self.context.now().wall);
        let request = Envelope::request(Request::Ping.task(), reference.clone(), SUBSYSTEM, &from);
        let asked = client.request(&request.to_xml(NAME, CompatLevel::NEWEST.feature_set()), Some(ANSWER));
        let answer = asked.ok().and_then(|_ack| {
            loop {
                let reply = Envelope::from_xml(&client.next_event(Some(ANSWER)).ok()??).ok()?;
                if reply.reference == reference {
                    break PingResponse::from_xml(&reply.payload?).ok();
                }
            }
        });
        let Some(answer) = answer else {
            self.daemon = None;
            return None;
        };
        let age = self.context.now().wall.secs.saturating_sub(answer.last_good.secs);
        if matches!(answer.state, State::Running | State::ShuttingDown) && answer.last_good.secs > 0 {
            self.good_at = u64::try_from(age.max(0))
                .ok()
                .and_then(|age| Instant::now().checked_sub(Duration::from_secs(age)));
        }
        Some(answer.state)
    }

    /// Checks that the CIB manager answers. A connection without notifications may as well be a dead one.
    fn cib_answers(&mut self) -> bool {
        let Some(source) = &mut self.source else { return false };
        let answers = query(&mut source.client, option::NO_CHILDREN, ANSWER).is_some();
        if !answers {
            self.context.log.write("sbd", Level::Warning, "The CIB manager does not answer");
            // A new connection goes through the cluster node that has taken the remote connection over, if any has.
            if self.remoted.is_some() && !self.stopped_cleanly {
                self.source = None;
            }
        }
        answers
    }

    /// Applies the changes that arrive until then, and judges the result.
    fn follow_cib(&mut self, until: Instant, voice: &Voice<'_>) {
        // A remote node's connection that has migrated is usable at once, and may be stopped within the second.
        for _attempt in 0..2 {
            let source = self.source.take().or_else(|| Source::open(&self.context.client_options));
            let Some(mut source) = source else { return };
            let is_connected = source.follow(until);
            // The last changes before a disconnect tell whether it is a clean stop.
            if std::mem::take(&mut source.is_new) {
                self.judge(&source.cib, voice);
            }
            if is_connected {
                self.source = Some(source);
                return;
            }
            self.context.log.write("sbd", Level::Warning, "Disconnected from CIB");
        }
    }

    fn judge(&mut self, cib: &Element, voice: &Voice<'_>) {
        let (cluster, _) = scheduler::unpack(cib, self.context.now().wall);
        let (node, has_disks) = (&self.context.node, !self.context.settings.disks.is_empty());
        let opinion = health::of_node(&cluster, node, has_disks, &mut self.past);
        self.stopped_cleanly = health::has_stopped_cleanly(&cluster, node, self.past);
        if self.past.had_quorum {
            voice.formed();
        }
        if opinion == health::UNKNOWN_NODE {
            voice.unknown_node();
        }
        voice.active(cluster.node_named(node).is_some_and(|id| !cluster.node(id).state.running.is_empty()));
        if std::mem::replace(&mut self.opinion, opinion) != opinion {
            let level = if opinion.0 == Health::Unwell { Level::Warning } else { Level::Notice };
            self.context.log.write("sbd", level, &format!("Node state: {}", opinion.1));
        }
    }
}

impl Source {
    fn open(options: &ipc::ClientOptions) -> Option<Source> {
        let mut client = Client::connect("cib_ro", options).ok()?;
        client.request(&cib::register(NAME, 1), Some(ANSWER)).ok()?;
        client.request(&cib::subscribe(DIFF_NOTIFY, true), Some(ANSWER)).ok()?;
        let cib = query(&mut client, option::NONE, WHOLE_CIB)?;
        Some(Source { client, cib, is_new: true })
    }

    /// False if the connection is lost.
    fn follow(&mut self, until: Instant) -> bool {
        loop {
            let left = until.saturating_duration_since(Instant::now());
            match self.client.next_event(Some(left)) {
                Ok(Some(event)) => {
                    let Ok(change) = Notification::from_xml(&event) else { continue };
                    if !change.rc.is_ok() {
                        continue;
                    }
                    let applied = ::cib::patch::apply(&self.cib, &change.patch, xml::Escaping::default());
                    match applied {
                        Ok(applied) => self.cib = applied.cib,
                        // What was answered to the query may have it already.
                        Err(error) if error.is_old_news() => continue,
                        Err(_) => match query(&mut self.client, option::NONE, WHOLE_CIB) {
                            Some(cib) => self.cib = cib,
                            None => return false,
                        },
                    }
                    self.is_new = true;
                }
                Ok(None) => return true,
                Err(_) => return false,
            }
        }
    }
}

fn query(client: &mut Client, options: u32, timeout: Duration) -> Option<Element> {
    let query = Command::new("cib_query", 2, option::SYNC | option::SCOPE_LOCAL | options).to_xml();
    let reply = Reply::from_xml(&client.request(&query, Some(timeout)).ok()?).ok()?;
    reply.data.filter(|_| reply.rc.is_ok())
}
