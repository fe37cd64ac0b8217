// SPDX-License-Identifier: GPL-2.0-or-later
//! The plan of `systole tune --apply`: the ring gets new timeouts in stages, and must outlast each.

use super::facts::Survey;
use super::members::Members;
use super::plan::{Action, Goal, Obstacles, Plan, Step};
use super::request::{File, Request};
use corosync_conf::{Conf, FILE};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

/// The copy of corosync.conf from before the change.
pub const BEFORE_TUNE: &str = "/etc/corosync/corosync.conf.before-tune";

/// A setting of the `totem` section, or of one of its links. It displays as in Corosync's map, below `totem`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct TotemKey(pub Option<u8>, pub &'static str);

impl fmt::Display for TotemKey {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            TotemKey(Some(link), name) => write!(out, "interface.{link}.{name}"),
            TotemKey(None, name) => out.write_str(name),
        }
    }
}

pub type TotemSettings = BTreeMap<TotemKey, u64>;

/// New timeouts for Corosync.
pub struct Retiming {
    /// The settings of each reload. All have the same keys.
    pub stages: Vec<TotemSettings>,
    /// The risk that the user is asked to accept.
    pub risk: String,
}

pub fn plan(wish: &Retiming, survey: &Survey) -> Result<Plan, Obstacles> {
    let members = Members::find(survey, &[])?;
    let Some(last) = wish.stages.last() else { return Ok(Plan::default()) };
    let own_keys = BTreeSet::from_iter(last.keys().map(|key| format!("totem.{key}")));
    let mut plan =
        Plan { obstacles: members.check_complete(&[]), risk: wish.risk.clone(), ..Plan::default() };
    plan.obstacles.extend(members.machines().iter().filter_map(|it| it.check_release()));
    plan.obstacles.extend(members.check_files_apart_from(&own_keys, |conf| with(conf, last)));
    let has_all = |conf: Conf| with(&conf, last).is_like(&conf) && conf.version() == members.conf.version();
    if members
        .machines()
        .iter()
        .all(|it| it.conf().is_some_and(has_all) && adopted(last).is_reached(&it.facts.live))
    {
        plan.summary.push("These settings are in effect already.".to_owned());
        return Ok(plan);
    }
    let first = members.first();
    // The file can hold the cluster's key.
    let copy = File::of_root(BEFORE_TUNE, "root", 0o600, Some(members.conf.text().into()));
    let step = Step::new(format!("save {FILE} as {BEFORE_TUNE} on {}", first.name));
    plan.add(undisturbed(step, &members).ask([&first.name], Request::Write(vec![copy])));
    let mut conf = members.conf.clone();
    let mut earlier_ms = first.facts.live.ring.as_ref().map_or(0, |ring| ring.timeout_ms("token"));
    for stage in &wish.stages {
        let token_ms = stage.get(&TotemKey(None, "token")).copied().unwrap_or(earlier_ms);
        conf = with(&conf, stage).with_next_version();
        let step = members
            .reload(
                Step::new(format!("reload Corosync on all nodes, with a token of {token_ms} ms")),
                &conf,
                &[],
            )
            .until(&members.names(), adopted(stage))
            // A token that the reload has cost is missed within its timeout.
            .then([&first.name], Action::Linger { ms: token_ms.max(earlier_ms) });
        plan.add(undisturbed(step, &members));
        earlier_ms = token_ms;
    }
    plan.afterwards.push("All nodes have the new file, and the ring has stayed complete.".to_owned());
    Ok(plan)
}

fn with(conf: &Conf, settings: &TotemSettings) -> Conf {
    settings.iter().fold(conf.clone(), |conf, (TotemKey(link, name), value)| {
        conf.with_totem_setting(*link, name, &value.to_string())
    })
}

fn adopted(settings: &TotemSettings) -> Goal {
    Goal::Adopted(settings.iter().map(|(key, value)| (key.to_string(), *value)).collect())
}

fn undisturbed(step: Step, members: &Members<'_>) -> Step {
    members.machines().iter().fold(step, |step, machine| step.while_ring_stays(machine))
}
