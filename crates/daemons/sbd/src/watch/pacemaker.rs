// SPDX-License-Identifier: GPL-2.0-or-later
//! The Pacemaker servant: monitors the daemons' liveness and this node's state in the CIB.

use super::cluster::{is_remoted, remoted};
use super::reporter::Reporter;
use crate::Context;
use crate::core::health::Health;
use crate::core::inquisitor::ServantExit;
use crate::core::servants::{CLIENT_NAME, PacemakerConfig, PacemakerServant, REPLY_TIMEOUT, Stack};
use ipc::blocking::Client;
use messages::cib::{self, Command, DIFF_NOTIFY, Notification, Reply, option};
use messages::controller::{Envelope, References};
use messages::pacemakerd::{PingResponse, Request, SUBSYSTEM, State};
use model::{CompatLevel, Level};
use std::time::{Duration, Instant};
use xml::Element;

/// Timeout of a query for the whole CIB.
const CIB_QUERY_TIMEOUT: Duration = Duration::from_secs(10);

/// The pause between pings once the CIB manager has stopped. A node that stands down has only seconds left (rule F14).
const ENDING_INTERVAL: Duration = Duration::from_millis(50);

/// The pause between reports until the first that guards the node. Its resources wait for that one (rule F4).
const STARTING_INTERVAL: Duration = Duration::from_millis(100);

/// The connection to the CIB manager, and the local copy of the CIB.
struct Source {
    client: Client,
    cib: Element,
    /// Whether the CIB has changed since it was evaluated.
    is_new: bool,
}

struct Servant<'c> {
    context: &'c Context,
    daemon: Option<Client>,
    /// The last known PID of `pacemaker-remoted`, which takes pacemakerd's place on a remote node.
    remoted: Option<u32>,
    references: References,
    source: Option<Source>,
    core: PacemakerServant,
    clock: runtime::Clock,
}

/// Runs the servant until Pacemaker shuts down cleanly. `had_quorum`: a predecessor has seen quorum.
pub fn watch(context: &Context, reporter: &Reporter<'_>, had_quorum: bool) -> ! {
    context.log.write("sbd", Level::Notice, "Monitoring Pacemaker health");
    let settings = &context.settings;
    let terms = PacemakerConfig {
        node: context.node.clone(),
        has_disks: !settings.disks.is_empty(),
        syncs_startup: settings.syncs_startup,
        watchdog: Duration::from_secs(settings.timeouts.watchdog.into()),
    };
    let mut servant = Servant {
        context,
        daemon: None,
        remoted: None,
        references: References::default(),
        source: None,
        core: PacemakerServant::new(terms, had_quorum),
        clock: runtime::Clock::default(),
    };
    let every = Duration::from_secs(settings.timeouts.every.into());
    let mut is_guarding = false;
    loop {
        let (began, reply) = (Instant::now(), servant.ping());
        if reply.as_ref().is_some_and(|reply| servant.core.pinged(servant.clock.now(), reply)) {
            reporter.end(ServantExit::CleanStop);
        }
        let had_cib = servant.source.is_some();
        let mut next = began
            + match reply.map(|reply| reply.state) {
                Some(State::ShuttingDown) if !had_cib => ENDING_INTERVAL,
                Some(_) if !is_guarding => STARTING_INTERVAL,
                _ => every,
            };
        servant.follow_cib(next, reporter);
        if had_cib && servant.source.is_none() {
            next = next.min(Instant::now() + ENDING_INTERVAL);
        }
        let stack = servant.stack();
        if servant.source.is_none() && servant.core.disconnect_is_clean(stack) {
            reporter.end(ServantExit::CleanStop);
        }
        let now = servant.clock.now().instant;
        // The query can block, so it is made only if its reply can change the report or the connection.
        let matters = stack != Stack::Cluster || servant.core.health(now, stack, true) != Health::Undecided;
        let has_replied = matters && servant.cib_answers(stack);
        let health = servant.core.health(now, stack, has_replied);
        is_guarding |= health == Health::Healthy && servant.core.is_formed();
        reporter.report(health);
        std::thread::sleep(next.saturating_duration_since(Instant::now()));
    }
}

impl Servant<'_> {
    fn stack(&self) -> Stack {
        self.remoted.map_or(Stack::Cluster, |pid| Stack::Remote { is_running: is_remoted(pid) })
    }

    /// Pings pacemakerd; where none answers, this may be a remote node.
    fn ping(&mut self) -> Option<PingResponse> {
        if self.remoted.is_some_and(is_remoted) {
            return None;
        }
        let reply = self.ask_daemon();
        if reply.is_none() {
            self.remoted = remoted().or(self.remoted);
        }
        reply
    }

    fn ask_daemon(&mut self) -> Option<PingResponse> {
        if self.daemon.is_none() {
            self.daemon = Client::connect(SUBSYSTEM, &self.context.client_options).ok();
        }
        let client = self.daemon.as_mut()?;
        let from = format!("{}_{CLIENT_NAME}", std::process::id());
        let reference = self.references.next(Request::Ping.task(), &from, self.context.now().wall);
        let request = Envelope::request(Request::Ping.task(), reference.clone(), SUBSYSTEM, &from);
        let asked = client
            .request(&request.to_xml(CLIENT_NAME, CompatLevel::NEWEST.feature_set()), Some(REPLY_TIMEOUT));
        let answer = asked.ok().and_then(|_ack| {
            loop {
                let reply = Envelope::from_xml(&client.next_event(Some(REPLY_TIMEOUT)).ok()??).ok()?;
                if reply.reference == reference {
                    break PingResponse::from_xml(&reply.payload?).ok();
                }
            }
        });
        if answer.is_none() {
            self.daemon = None;
        }
        answer
    }

    /// Checks that the CIB manager answers.
    fn cib_answers(&mut self, stack: Stack) -> bool {
        let Some(source) = &mut self.source else { return false };
        let answers = query(&mut source.client, option::NO_CHILDREN, REPLY_TIMEOUT).is_some();
        if !answers {
            self.context.log.write("sbd", Level::Warning, "The CIB manager does not answer");
            if self.core.reconnects_after_timeout(stack) {
                self.source = None;
            }
        }
        answers
    }

    /// Applies the changes that arrive before the deadline, and evaluates the result.
    fn follow_cib(&mut self, until: Instant, reporter: &Reporter<'_>) {
        // A remote node's connection that has migrated is usable at once, and may be stopped within the second.
        for _attempt in 0..2 {
            let source = self.source.take().or_else(|| Source::open(&self.context.client_options));
            let Some(mut source) = source else { return };
            let is_connected = source.follow(until);
            // The last changes before a disconnect tell whether it is a clean stop.
            if std::mem::take(&mut source.is_new) {
                self.evaluate(&source.cib, reporter);
            }
            if is_connected {
                self.source = Some(source);
                return;
            }
            self.context.log.write("sbd", Level::Warning, "Disconnected from CIB");
        }
    }

    fn evaluate(&mut self, cib: &Element, reporter: &Reporter<'_>) {
        let findings = self.core.evaluate(cib, self.context.now().wall);
        reporter.disarming(findings.disarming);
        if findings.is_formed {
            reporter.formed();
        }
        if findings.is_unknown_node {
            reporter.unknown_node();
        }
        if findings.is_remote_node {
            reporter.remote_node();
        }
        reporter.active(findings.has_resources);
        reporter.proof(findings.proof);
        reporter.condemned(&findings.condemned);
        reporter.uses_leases(findings.uses_leases);
        if findings.begins_test {
            reporter.test_watchdog();
        }
        if let Some(opinion) = findings.new_opinion {
            let level = if opinion.0 == Health::Unhealthy { Level::Warning } else { Level::Notice };
            self.context.log.write("sbd", level, &format!("Node state: {}", opinion.1));
        }
    }
}

impl Source {
    fn open(options: &ipc::ClientOptions) -> Option<Source> {
        let mut client = Client::connect("cib_ro", options).ok()?;
        client.request(&cib::register(CLIENT_NAME, 1), Some(REPLY_TIMEOUT)).ok()?;
        client.request(&cib::subscribe(DIFF_NOTIFY, true), Some(REPLY_TIMEOUT)).ok()?;
        let cib = query(&mut client, option::NONE, CIB_QUERY_TIMEOUT)?;
        Some(Source { client, cib, is_new: true })
    }

    /// Applies CIB changes until the deadline. Returns false if the connection is lost.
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
                        // The queried CIB may include this change already.
                        Err(error) if error.is_stale() => continue,
                        Err(_) => match query(&mut self.client, option::NONE, CIB_QUERY_TIMEOUT) {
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
