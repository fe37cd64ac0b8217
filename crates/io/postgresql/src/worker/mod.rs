// SPDX-License-Identifier: GPL-2.0-or-later
//! The background process of a member. It looks at the other members' reports and at its server, has [`Member`] decide,
//! publishes its report, and carries out the step. All that it must remember is on the disk, so it can be killed at any time.

mod access;
mod announcement;
mod archive;
mod checks;
mod clock;
mod configuration;
mod data;
mod disks;
mod explanation;
mod fallback;
mod fetch;
mod inspection;
mod instance;
mod jobs;
mod kept;
mod launch;
mod links;
mod own_files;
mod pair;
mod pruning;
mod publisher;
mod record;
mod recovery;
mod remote;
mod replay;
mod slots;
mod stamp;
mod status;
mod steps;
mod survey;
mod synchrony;
mod tablespaces;
mod trial;
mod unanswered;
mod unlogged;
mod upkeep;
mod voice;

use crate::account::Account;
use crate::attributes::{Attributes, parsed};
use crate::channel::{Channel, Listener, Note, Status};
use crate::journal::log;
use crate::orders::Orders;
use crate::resource::Resource;
use crate::server;
use access::Access;
use agents::native::{Error, Parameters, Result};
use announcement::Announcement;
use archive::Archive;
use data::Folder;
use explanation::Explanation;
use fetch::Fetch;
use instance::{Instance, Observation};
use jobs::Jobs;
use model::NodeName;
use pair::Lookout;
use pruning::Pruning;
use record::RecordFile;
pub use record::note_end;
use remote::Remote;
use replay::Replay;
use replication::{
    Ailment, Attribute, Commits, Consent, Data, Decision, Followers, Goal, Hosts, Job, Mandate, Member,
    Names, Pair, Report, Reports, Round, Server, State, Step, View,
};
use std::collections::BTreeMap;
use std::time::{Duration, Instant};
use steps::Parts;
use survey::Surveyor;
use synchrony::Synchrony;
use upkeep::Upkeep;
use voice::{Findings, Voice};

/// The internal action that runs the worker.
pub const ACTION: &str = "work";

/// The worker looks again after a tenth of the time since the last change, within these limits. So it follows a failover
/// closely, and is idle otherwise.
const PAUSE_MIN: Duration = Duration::from_millis(3);
const PAUSE_MAX: Duration = Duration::from_secs(1);
/// The longest pauses while WAL comes from the archive, and while the primary cannot commit.
const FETCH_PAUSE: Duration = Duration::from_millis(10);
const ALARM_PAUSE: Duration = Duration::from_millis(200);
/// The longest pause between two looks at the attributes and at the server's process, which are cheap.
const GLANCE_MAX: Duration = Duration::from_millis(100);
/// The pause before a step that has failed is tried again.
const RETRY_PAUSE: Duration = Duration::from_secs(2);
/// The time for which the others wait for the start of a member with unlogged tables.
const UNLOGGED_TIME: Duration = Duration::from_secs(10);

pub fn run(parameters: &Parameters) -> Result<()> {
    let resource = Resource::new(parameters)?;
    let account = Account::assume(&resource)?;
    let channel = Channel::of(&resource);
    let Some(mut listener) = channel.listen().map_err(Error::during("create the worker's socket"))? else {
        return Ok(());
    };
    let (voice, mut attributes) = (&Voice::new(&resource), Attributes::new(&resource));
    while channel.has_former_worker() {
        let Some(orders) = channel.orders() else { return Ok(()) };
        let ailment = Some(Ailment::DiskHangs(resource.pgdata.display().to_string()));
        let report = Report { ailment, ..Report::default() };
        // A primary's last report stands, so that its standbys stay connected.
        if orders.goal != Goal::Primary {
            voice.speak(&mut attributes, Findings::of(report.clone()), &Reports::new());
        }
        listener.wait(GLANCE_MAX, None);
        listener.tell(&Status { report, ..Status::default() });
    }
    let (running, end) = std::sync::mpsc::channel();
    std::thread::scope(|scope| {
        std::thread::Builder::new()
            .spawn_scoped(scope, move || voice.stand_in(&end))
            .map_err(Error::during("start a thread"))?;
        Worker::new(&resource, &account, &channel, voice, listener, attributes).work();
        drop(running);
        Ok(())
    })
}

struct Worker<'r> {
    resource: &'r Resource,
    account: &'r Account,
    channel: &'r Channel,
    voice: &'r Voice<'r>,
    listener: Listener,
    attributes: Attributes<'r>,
    member: Member,
    parts: Parts<'r>,
    access: Access,
    followers: Followers,
    surveyor: Surveyor,
    lookout: Lookout,
    synchrony: Synchrony,
    pruning: Pruning,
    explanation: Explanation,
    /// The last step, if it has failed, with the time and the reason.
    failure: Option<(Step, Instant, String)>,
    /// The reason why the announced era is not known, while that matters.
    unread: Option<String>,
    /// The orders and the delay of the last decision.
    orders: Option<(Orders, Option<u32>)>,
    /// When those have changed, until the server's connection has followed.
    reordered_at: Option<model::Instant>,
    replay: Replay,
    has_observed: bool,
    started_at: Instant,
    /// The last invariant that the core has violated.
    violation: Option<&'static str>,
    /// Whether the log says so already.
    was_superseded: bool,
    /// Whether the last decision has changed the mandate, so that the next is due at once.
    has_new_mandate: bool,
    status: Status,
    /// Each node's report as it was last read.
    values: BTreeMap<NodeName, String>,
    changed_at: Instant,
}

impl<'r> Worker<'r> {
    fn new(
        resource: &'r Resource,
        account: &'r Account,
        channel: &'r Channel,
        voice: &'r Voice<'r>,
        listener: Listener,
        attributes: Attributes<'r>,
    ) -> Worker<'r> {
        Worker {
            resource,
            account,
            channel,
            voice,
            listener,
            attributes,
            member: Member::default(),
            parts: Parts {
                resource,
                record: RecordFile::open(resource),
                instance: Instance::new(resource, account),
                folder: Folder::new(resource, account),
                archive: Archive::new(resource),
                jobs: Jobs::new(resource, account),
                upkeep: Upkeep::default(),
                fetch: Fetch::default(),
                announcement: Announcement::default(),
                target: None,
            },
            access: Access::default(),
            followers: Followers::default(),
            surveyor: Surveyor::default(),
            lookout: Lookout::default(),
            synchrony: Synchrony::default(),
            pruning: Pruning::default(),
            explanation: Explanation::default(),
            failure: None,
            unread: None,
            orders: None,
            reordered_at: None,
            replay: Replay::default(),
            has_observed: false,
            started_at: Instant::now(),
            violation: None,
            was_superseded: false,
            has_new_mandate: false,
            status: Status::default(),
            values: BTreeMap::new(),
            changed_at: Instant::now(),
        }
    }

    /// Runs until the orders are removed.
    fn work(&mut self) {
        let (mut last_step, mut decided_at, mut pause) = (None, None::<Instant>, Duration::ZERO);
        loop {
            let is_asked = self.listener.wait(pause.min(GLANCE_MAX), self.parts.instance.pidfd());
            let Some(orders) = self.channel.orders() else { return };
            let has_news = self.read_reports() | self.parts.instance.has_exited() | self.glance_at_pair();
            if is_asked || has_news || decided_at.is_none_or(|at| at.elapsed() >= pause) {
                let step = self.decide(&orders);
                decided_at = Some(Instant::now());
                if step.is_some() && step != last_step {
                    (last_step, self.changed_at, pause) = (step, Instant::now(), Duration::ZERO);
                    continue;
                }
                last_step = step;
            }
            let is_alarmed = self.access.contacts().is_alarmed() || self.lookout.is_polling();
            let pause_max = match (self.parts.fetch.is_running(), is_alarmed) {
                (true, _) => FETCH_PAUSE,
                (false, true) => ALARM_PAUSE,
                (false, false) => PAUSE_MAX,
            };
            pause = (self.changed_at.elapsed() / 10).clamp(PAUSE_MIN, pause_max);
        }
    }

    /// Returns whether any has changed.
    fn read_reports(&mut self) -> bool {
        let values = self.attributes.other_reports();
        if values == self.values {
            return false;
        }
        let phases = |values| {
            parsed(values).iter().map(|(node, it)| (node.clone(), publisher::phase(it))).collect::<Vec<_>>()
        };
        if phases(&values) != phases(&self.values) {
            self.changed_at = Instant::now();
        }
        self.values = values;
        true
    }

    /// Returns whether a member of a pair has news beside the reports.
    fn glance_at_pair(&mut self) -> bool {
        let is_pair = self.parts.record.get().is_some_and(|record| record.members.is_pair);
        is_pair && self.lookout.glance(&mut self.attributes) | std::mem::take(&mut self.has_new_mandate)
    }

    /// Returns the step that was carried out.
    fn decide(&mut self, orders: &Orders) -> Option<Step> {
        let (view, seen) = self.look(orders)?;
        let decision = self.member.decide(&view);
        if let Err(invariant) = decision.check_invariants(&view)
            && self.violation.replace(invariant) != Some(invariant)
        {
            log(format_args!("Bug: {:?} violates the invariant that {invariant}", decision.step));
        }
        let Decision { mut report, step, mandate, accepts_loss, survey, ends_restore } = decision;
        self.has_new_mandate = mandate.is_some_and(|mandate| self.voice.store_mandate(mandate));
        if self.has_new_mandate {
            self.changed_at = Instant::now();
        }
        if matches!(&step, Some(Step::Store(new)) if Mandate::is_ended_by(view.record.as_ref(), new)) {
            self.voice.end_mandate(&mut self.attributes);
        }
        if view.is_superseded() && !std::mem::replace(&mut self.was_superseded, true) {
            log(
                "This member has had a later record, so its disk is an older one; it votes again once it has caught up",
            );
        }
        let delay_ms = if view.may_delay_replay(&report) {
            orders.options.replicas.delay_ms(&view.node)
        } else {
            Some(0)
        };
        (report.is_delayed, report.is_paused) = (delay_ms > Some(0), seen.is_paused);
        let (resource, account, channel) = (self.resource, self.account, self.channel);
        let remote = Remote { resource, account, channel, orders, peers: &view.peers, delay_ms };
        self.follow_orders(&remote, &view);
        self.parts.archive.run(seen.archive_mode, self.parts.instance.session(), &view, &mut report);
        self.failure = self.failure.take().filter(|(failed, ..)| Some(failed) == step.as_ref());
        self.surveyor.run(survey, &remote);
        self.rate_followers(&view, &seen, &mut report);
        self.tend(&remote, &view, &seen, &mut report);
        self.complete(&remote, &view, &seen, &mut report);
        self.publish(orders, &view, &seen, report, accepts_loss);
        if ends_restore {
            self.attributes.set(Attribute::Restore, None).unwrap_or_else(|error| log(error.reason));
        }
        if !matches!(step, Some(Step::Copy(..) | Step::Fetch(..))) {
            self.parts.fetch.cancel();
        }
        let is_paused = self.failure.as_ref().is_some_and(|(_, at, _)| at.elapsed() < RETRY_PAUSE);
        let Some(step) = step.filter(|_| !is_paused) else {
            self.parts.record.note_progress(&view, &self.status.report, &seen);
            return None;
        };
        let result = self.parts.carry_out(&step, &view, &self.status.report, &remote);
        self.failure = result.err().map(|error| (step.clone(), Instant::now(), error.reason));
        self.failure.is_none().then_some(step)
    }

    /// Applies changed parameters. A standby keeps a working connection until the new host or TLS has been tried: a mistake reaches
    /// all standbys at once, and would stop the commits.
    fn follow_orders(&mut self, remote: &Remote<'_>, view: &View) {
        let (orders, delay_ms) = (remote.orders, remote.delay_ms);
        if self.orders.as_ref().is_none_or(|(old, delay)| (old, *delay) != (orders, delay_ms)) {
            let old = self.orders.replace((orders.clone(), delay_ms));
            self.reordered_at = Some(clock::now());
            if old.is_some_and(|(old, _)| old.options != orders.options) {
                self.parts.upkeep.reload();
            }
        }
        let is_detached = matches!(&view.server, Server::Standby(standby) if !standby.is_streaming);
        self.reordered_at.take_if(|since| {
            self.parts
                .instance
                .recheck(remote, |source| is_detached || self.access.contacts().has_reached(source, *since))
        });
    }

    /// Returns `None` if the data folder cannot be judged yet.
    fn look(&mut self, orders: &Orders) -> Option<(View, Observation)> {
        let (job, peers) = (self.parts.jobs.poll(), parsed(&self.values));
        if let Err(error) = self.parts.jobs.resume() {
            let report = Report { state: State::Copying, error: Some(error.reason), ..Report::default() };
            self.voice.speak(&mut self.attributes, Findings::of(report.clone()), &peers);
            self.listener.tell(&Status { report, ..Status::default() });
            return None;
        }
        self.parts.record.look_again(self.resource);
        self.parts.fetch.poll(self.resource);
        server::archiver::end_command(self.resource, false);
        let members = self.parts.record.get().into_iter().flat_map(|record| &record.members.names);
        let nodes: Names = members.chain(self.values.keys()).cloned().collect();
        let has_primary = peers.values().any(|report| report.primary().is_some());
        let mut seen = self.parts.instance.observe(orders.goal, &nodes, has_primary);
        let data::Reading::Done(data) = self.parts.folder.read(&mut seen, job.as_ref()) else {
            self.changed_at = Instant::now();
            self.listener.tell(&Status { is_working: true, ..self.status.clone() });
            return None;
        };
        let mut view = self.view(orders, &seen, data, job, peers);
        if self.member.reads_consent() {
            view.consent = self.attributes.own(Attribute::AcceptLoss).as_deref().and_then(Consent::parse);
        }
        // A primary that does not answer for a moment keeps its proof.
        view.is_synchronous = (view.server != Server::Busy || view.goal != Goal::Primary)
            && self.synchrony.poll(self.resource, seen.postmaster.clone().filter(|_| view.needs_synchrony()));
        view.pair = self.pair(&view);
        if self.member.reads_restorer(&view) {
            view.restorer = self.attributes.query(Attribute::Restore).unwrap_or_default().into_keys().next();
        }
        self.learn_era(&mut view);
        Some((view, seen))
    }

    /// Rule D21. Call this after reading the attribute of a restore, which is withdrawn after the announcement.
    fn learn_era(&mut self, view: &mut View) {
        let (announcement, system) =
            (&mut self.parts.announcement, view.data.as_ref().map(|data| data.system));
        view.announced = announcement.era_of(system);
        self.unread = None;
        if self.member.reads_era(view) {
            let result = announcement.read(self.resource);
            view.announced = announcement.era_of(system);
            self.unread = result.err().filter(|_| view.announced.is_none()).map(|error| error.reason);
        }
    }

    fn view(
        &mut self,
        orders: &Orders,
        seen: &Observation,
        data: Option<Data>,
        job: Option<Job>,
        peers: Reports,
    ) -> View {
        let (node, record) = (&self.resource.node, &self.parts.record);
        View {
            node: node.clone(),
            goal: orders.goal,
            wanted: orders.hosts.as_ref().map(Hosts::names),
            needs_second_copy: orders.options.needs_second_copy,
            consent: None,
            is_replica: orders.options.replicas.host(node).is_some(),
            restorer: None,
            announced: None,
            record: record.get().cloned(),
            stamp: record.stamp(),
            has_had_record: record.has_existed(),
            data,
            server: seen.server.clone(),
            settings: seen.settings.clone(),
            job,
            target: self.parts.target,
            is_overdue: seen.is_overdue,
            is_synchronous: false,
            can_fall_back: self.parts.instance.can_fall_back(),
            archive: replication::Archive {
                is_configured: orders.options.restore_command.is_some(),
                has_backups: orders.options.copy_command.is_some(),
                fetched: self.parts.fetch.end(),
                is_exhausted: self.parts.fetch.is_exhausted(),
                holdings: self.surveyor.holdings(),
            },
            peers,
            pair: Pair::default(),
        }
    }

    fn pair(&mut self, view: &View) -> Pair {
        let partner = view.record.as_ref().and_then(|record| record.members.partner(&view.node));
        let Some(partner) = partner else {
            self.lookout = Lookout::default();
            return Pair::default();
        };
        let seen = self.lookout.look(&mut self.attributes, partner, view.peers.get(partner));
        Pair { mandate: self.voice.mandate(), is_stalled: self.voice.is_stalled(), ..seen }
    }

    /// A primary that does not answer keeps its last ratings.
    fn rate_followers(&mut self, view: &View, seen: &Observation, report: &mut Report) {
        let State::Primary(primary) = &mut report.state else { return self.followers = Followers::default() };
        if let (Some((standbys, _)), Some(log)) = (&seen.sessions, view.log()) {
            self.followers.update(clock::now(), log.end.lsn, standbys);
        }
        primary.followers = self.followers.get();
    }

    /// Does the work that no decision asks for.
    fn tend(&mut self, remote: &Remote<'_>, view: &View, seen: &Observation, report: &mut Report) {
        if matches!(view.server, Server::Primary(_)) {
            let released = unlogged::release(self.resource).map_err(Error::during("put the init forks back"));
            report.trouble =
                released.and(self.parts.instance.keep_synchrony()).err().map(|error| error.reason);
        }
        match self.parts.instance.session() {
            Some(session) => self.parts.upkeep.run(session, remote, view, report),
            None if seen.error.is_some() => self.parts.upkeep.run_without_session(remote),
            None => {}
        }
        self.access.poll(remote);
        if report.has_vote && matches!(report.state, State::Primary(_) | State::Streaming) {
            self.pruning.run(self.resource, remote.orders.options.kept_limit_bytes);
        }
    }

    /// Adds the observations that the decision does not depend on.
    fn complete(&mut self, remote: &Remote<'_>, view: &View, seen: &Observation, report: &mut Report) {
        let Parts { record, instance, folder, jobs, upkeep, .. } = &self.parts;
        let has_job =
            matches!(report.state, State::Copying | State::Rewinding | State::Diverged | State::Recovering);
        let of_step = self.failure.as_ref().map(|(.., reason)| reason.clone());
        // PostgreSQL connects to a new primary only once it has replayed the WAL that it has.
        let is_waiting = report.is_delayed && report.state == State::Connecting && view.is_replaying();
        let of_server = self.explanation.of(self.resource, &report.state, view.goal).filter(|_| !is_waiting);
        let errors = [
            record.error(),
            seen.error.clone(),
            of_step,
            jobs.error().filter(|_| has_job),
            upkeep.obstacle(),
            of_server,
        ];
        report.error = errors.iter().flatten().next().map(|text| publisher::shortened(text));
        let mistake = remote.orders.options.mistake.clone();
        let troubles = [
            record.write_error(),
            self.unread.clone(),
            report.trouble.take(),
            mistake,
            instance.fallback_warning(),
            upkeep.error(),
            self.pruning.error(),
            self.access.contacts().error(),
        ];
        report.trouble = troubles.iter().flatten().next().map(|text| publisher::shortened(text));
        (report.port, report.percent, report.redo) = (seen.port, jobs.percent(), folder.redo());
        if let State::Primary(primary) = &mut report.state {
            primary.oldest = folder.oldest();
        }
        self.access.contacts().complete(clock::now(), view, report);
        report.keeps_too_much = self.pruning.is_over_limit();
        let is_in_time = report.state != State::Starting || self.started_at.elapsed() < UNLOGGED_TIME;
        report.keeps_unlogged = self.member.is_cold() && is_in_time && unlogged::are_kept(self.resource);
        upkeep.complete(report, remote.primary().filter(|_| !view.is_replica));
        // No restart changes those before the primary has its own.
        report.pending_restart.retain(|name| !instance.has_raised(name));
    }

    fn publish(
        &mut self,
        orders: &Orders,
        view: &View,
        seen: &Observation,
        report: Report,
        accepts_loss: bool,
    ) {
        if publisher::phase(&report) != publisher::phase(&self.status.report) {
            self.changed_at = Instant::now();
            // Another member has won. The pause would otherwise foil a switchover to this one.
            if report.state == State::Streaming {
                self.channel.note(Note::NotPromoted, false);
            }
        }
        // Until a primary answers a new worker, the last one's attributes stand. Only a monitor decides that it has failed.
        self.has_observed |= view.goal != Goal::Primary || view.server != Server::Busy;
        let has_database = view.data.as_ref().is_some_and(|data| data.system != 0);
        let is_settled = !matches!(view.job, Some(Job::Rewinding | Job::Finished));
        let commits =
            seen.sessions.as_ref().and_then(|(standbys, activity)| Commits::of(view, standbys, *activity));
        let findings = Findings {
            round: Round {
                is_responsive: self.parts.record.write_error().is_none(),
                ..Round::of(view, report.clone(), accepts_loss, commits)
            },
            postmaster: seen.postmaster.clone(),
            partner: report.partner(&view.node).map(|partner| orders.host(partner).to_owned()),
            folders: if has_database && is_settled {
                disks::folders(&self.resource.pgdata)
            } else {
                Default::default()
            },
            missing_tablespace: seen.postmaster.as_ref().and_then(|_| tablespaces::missing(self.resource)),
            role_checks: orders.options.role_checks,
        };
        let reports = match self.has_observed {
            true => self.voice.speak(&mut self.attributes, findings, &view.peers),
            false => view.peers.clone(),
        };
        let report = reports.get(&view.node).cloned().unwrap_or(report);
        let is_replaying = !report.is_closed && self.replay.is_under_way(self.resource, view);
        self.status = status::of(view, &reports, report, seen.is_promoting || is_replaying);
        self.listener.tell(&self.status);
    }
}
