// SPDX-License-Identifier: GPL-2.0-or-later
//! Move: holds a resource on its new node until it runs there. Stickiness has to keep it there afterwards.

use super::environment::{Event, START, STOP};
use super::expectation::Expectation;
use super::handover::Handover;
use super::hold::Hold;
use super::runner::Runner;
use super::snapshot::{Places, Snapshot};
use super::stage::{Stage, settled_with};
use super::wait::{self, Wait};
use super::{listed, refusal, replicas};
use diagnostics::Failure;
use model::known_agents::Scoring;
use model::{ExitCode, Score};
use scheduler::Variant;
use std::collections::BTreeSet;

pub(crate) struct Prepared {
    pub stage: Stage,
    /// The top-level resource, which moves as a whole.
    root: String,
    /// `None` unless only the promoted role moves.
    handover: Option<Handover>,
    source: String,
    pub moved: Expectation,
    after: AfterMove,
}

impl Prepared {
    /// Places the holds, and waits until the resource runs on its new node.
    pub fn arrive(
        &self,
        runner: &mut Runner<'_>,
        before: &Snapshot,
        goal: &str,
    ) -> Result<Snapshot, Failure> {
        self.stage.check()?;
        runner.check_cancelled()?;
        runner.watch(before, self.stage.roots(before));
        runner.hold(self.stage.holds.clone())?;
        runner.report(Event::Begun);
        let wait = Wait::new(goal, before);
        let arrived = match &self.handover {
            Some(handover) => handover.complete(runner, wait, &self.moved)?,
            None => wait.until(runner, |snapshot| Ok(wait::unsettled(&self.moved, snapshot)))?,
        };
        match &self.after {
            AfterMove::Nothing => {}
            AfterMove::RestartSource { stop, start } => restart_source(runner, &arrived, stop, start)?,
        }
        Ok(arrived)
    }
}

/// What follows once the resource has arrived, before the holds are released.
enum AfterMove {
    Nothing,
    /// The agent keeps the old primary's score until that instance stops, and the score would draw the role back.
    RestartSource {
        stop: Vec<Hold>,
        start: Vec<Hold>,
    },
}

/// Returns `None` if the resource is on the node `to` already.
pub(crate) fn prepare(
    snapshot: &Snapshot,
    name: &str,
    to: Option<&str>,
    from: Option<&str>,
    force: bool,
) -> Result<Option<Prepared>, Failure> {
    let cluster = &snapshot.cluster;
    let [to, from] = [to, from].map(|node| node.map(|node| snapshot.node_name(node)).transpose());
    let (to, from) = (to?, from?);
    let id = snapshot.cluster.root_of(snapshot.resource(name)?);
    let root = cluster.resource(id).id.to_string();
    let promoted_on = snapshot.hosts(&root, true);
    let is_promoted = from.as_ref().map_or(!promoted_on.is_empty(), |from| promoted_on.contains(from));
    let hosts = snapshot.hosts(&root, is_promoted);
    if to.as_ref().is_some_and(|to| hosts.contains(to))
        && from.as_ref().is_none_or(|from| !hosts.contains(from))
    {
        // An unpromoted instance on that node is not what was asked for.
        if from.is_none() && !is_promoted && cluster.is_promotable(id) {
            return Err(refusal(format_args!(
                "{root} has no promoted instance, so there is no role to move; 'systole status' shows why"
            )));
        }
        return Ok(None);
    }
    let source = match (from, hosts.first()) {
        (Some(from), _) if hosts.contains(&from) => from,
        (Some(from), _) => return Err(refusal(format_args!("{root} is not running on {from}"))),
        (None, None) => return Err(refusal(format_args!("{root} is not running, so it cannot be moved"))),
        (None, Some(only)) if hosts.len() == 1 => only.clone(),
        (None, Some(_)) => {
            return Err(Failure::usage(format_args!(
                "{root} runs on {}; name one of them with --from",
                listed(&hosts)
            )));
        }
    };
    let handover = is_promoted.then(|| Handover::new(snapshot, &root, &source, to.as_deref()));
    if let Some(veto) = handover.as_ref().and_then(|handover| handover.veto(snapshot)) {
        return Err(refusal(veto));
    }
    let has_arrived = |after: &BTreeSet<String>| {
        !after.contains(&source)
            && after.len() >= hosts.len()
            && to.as_ref().is_none_or(|to| after.contains(to))
    };
    let stage_of = |holds| Stage::new(snapshot, holds, format!("the move of {name}"));
    let mut stage = if let Some(handover) = &handover {
        stage_of(handover.holds.clone())
    } else {
        // Without a ban, the resource returns at once if it fails to start on the new node.
        let pin = to.as_deref().map(|to| Hold::pin(&root, to, false));
        let gentle = pin.clone().map(|pin| stage_of(vec![pin]));
        let gentle = gentle.filter(|stage| has_arrived(&stage.settled().hosts(&root, false)));
        gentle.unwrap_or_else(|| {
            stage_of(pin.into_iter().chain([Hold::ban(&root, Some(&source), false)]).collect())
        })
    };
    stage.named = snapshot.places([id], |_| true).into_iter().map(|place| place.primitive).collect();

    let held = stage.settled();
    let arrived = held.hosts(&root, is_promoted);
    if !has_arrived(&arrived) {
        let verb = if is_promoted { "be promoted" } else { "run" };
        let place = to.as_deref().unwrap_or("another node");
        return Err(refusal(format_args!(
            "{root} cannot {verb} on {place}; 'systole explain {root}' shows why"
        )));
    }
    if let Some(outage) = replicas::outage(snapshot, &held, &root) {
        return Err(refusal(outage));
    }
    let released = |cib| settled_with(cib, &[], cluster.now).hosts(&root, is_promoted);
    let rescored = replicas::rescored(snapshot, &held);
    let finally = released(&rescored);
    let after_move = if is_promoted && finally == arrived && released(&held.raw) != arrived {
        rely_on_new_scores(&mut stage, snapshot, &root, &source)
    } else {
        AfterMove::Nothing
    };
    stage.then_release();
    if finally != arrived {
        let text = return_warning(snapshot, &root, &source, &finally);
        if force {
            stage.notes.push(text);
        } else {
            let remedy =
                "raise its resource-stickiness, keep it away with 'crm_resource --move', or use --force";
            stage.refusal = Some(refusal(format_args!("{text}; {remedy}")));
        }
    }
    let (before, after) = (snapshot.active(), held.active());
    let mut moved = stage.expectation(snapshot, &held);
    // A bundle's primitive and connection come back under the same names.
    let is_fixed = cluster.resource(id).variant != Variant::Bundle && to.is_some();
    moved.absent = before.difference(&after).filter(|place| place.root == root).cloned().collect();
    moved.present =
        after.difference(&before).filter(|place| place.root == root && is_fixed).cloned().collect();
    moved.anywhere.extend(after.into_iter().filter(|place| place.root == root));
    Ok(Some(Prepared { stage, root, handover, source, moved, after: after_move }))
}

/// Plans for a promoted role that stays on its new node only once the agent has changed its scores.
fn rely_on_new_scores(stage: &mut Stage, snapshot: &Snapshot, root: &str, source: &str) -> AfterMove {
    let after = if replicas::of(snapshot, root).iter().any(|it| it.scoring == Scoring::AtStart) {
        let start = stage.holds.clone();
        let stop = [&start[..], &[Hold::ban(root, Some(source), false)]].concat();
        stage.then_hold(stop.clone());
        stage.then_hold(start.clone());
        stage.is_restart = true;
        stage.notes.push(format!(
            "{root} is restarted on {source} after the handover: until then, its agent keeps a score that draws the role back"
        ));
        AfterMove::RestartSource { stop, start }
    } else {
        AfterMove::Nothing
    };
    stage.notes.push(format!(
        "whether the role stays depends on the scores that the agent of {root} sets after the move"
    ));
    after
}

/// Describes where a resource would go after the move, and the constraints that draw it there.
fn return_warning(snapshot: &Snapshot, root: &str, source: &str, finally: &BTreeSet<String>) -> String {
    let cluster = &snapshot.cluster;
    let own = cluster
        .locations
        .iter()
        .filter(|it| *cluster.resource(snapshot.cluster.root_of(it.resource)).id == *root);
    let attracting = own.filter(|location| {
        location
            .nodes
            .iter()
            .any(|&(node, score)| score > Score::ZERO && finally.contains(&*cluster.node(node).name))
    });
    let constraints: BTreeSet<&str> =
        attracting.filter_map(|location| location.constraint.as_deref()).collect();
    let reason = match constraints.is_empty() {
        true => "nothing keeps it on the new node".to_owned(),
        false => format!("of {}", listed(constraints)),
    };
    match finally.contains(source) {
        true => format!("{root} would move back to {source} because {reason}"),
        false => format!("{root} would move on to {} because {reason}", listed(finally)),
    }
}

pub(crate) fn run(
    runner: &mut Runner<'_>,
    name: &str,
    to: Option<&str>,
    from: Option<&str>,
    force: bool,
) -> Result<(), Failure> {
    let before = wait::known_state(runner)?;
    let Some(prepared) = prepare(&before, name, to, from, force)? else { return Ok(()) };
    let arrived = prepared.arrive(runner, &before, "move")?;
    let Prepared { root, handover, source, mut moved, .. } = prepared;

    // Agents may have set other scores than the plan assumed, or have yet to set them.
    let is_promoted = handover.is_some();
    let hosts = arrived.hosts(&root, is_promoted);
    let holds = runner.holds().clone();
    let finally = |it: &Snapshot| {
        Snapshot::settled(&holds.removed_from(&it.cluster.cib), it.cluster.now).hosts(&root, is_promoted)
    };
    let last =
        wait::linger(runner, &moved.roots(), |snapshot| force && !is_promoted || finally(snapshot) == hosts)?;
    if finally(&last) != hosts {
        if !force {
            return Err(Failure::new(
                ExitCode::ERROR,
                return_warning(&last, &root, &source, &finally(&last)),
            ));
        }
        moved = Expectation { anywhere: moved.anywhere, ..Expectation::default() };
    }
    let hosts = wait::conclude(runner, &before, &moved)?.hosts(&root, is_promoted);
    runner.note(format!("{root} {} on {}", if is_promoted { "is promoted" } else { "runs" }, listed(&hosts)));
    Ok(())
}

/// Restarts the demoted instance by these holds.
fn restart_source(
    runner: &mut Runner<'_>,
    before: &Snapshot,
    stop: &[Hold],
    start: &[Hold],
) -> Result<(), Failure> {
    let (running, held) =
        (before.running(), settled_with(&before.cluster.cib, stop, before.cluster.now).active());
    let absent: Places = &running - &held;
    runner.hold(stop.to_vec())?;
    let stopped =
        Wait::new(STOP, before).expect(runner, &Expectation { absent, ..Expectation::default() })?;
    runner.hold(start.to_vec())?;
    let started = Expectation::of_change(&held, &running);
    Wait::new(START, &stopped).until(runner, |snapshot| Ok(wait::unsettled(&started, snapshot)))?;
    wait::fit_again(runner, before, &started.roots())
}
