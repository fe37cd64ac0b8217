// SPDX-License-Identifier: GPL-2.0-or-later
//! The plans of `add-link` and `address`.
//!
//! Corosync does not change an address of a link that exists, but it adds and deletes links (`check_things_have_not_changed` in its
//! `exec/totemconfig.c`). So a spare link carries the traffic while the link is made anew, and no node leaves the ring.

use super::facts::{Machine, Survey};
use super::members::Members;
use super::newcomers;
use super::plan::{Goal, Obstacles, Plan, Step};
use super::spec::Spec;
use advice::verdict::SPARE_LINK as SPARE;
use corosync_conf::Conf;
use model::NodeName;
use std::collections::BTreeMap;

/// An address for each node's ID.
type Link = BTreeMap<u32, String>;

/// The cluster, the nodes that are stopped, and the addresses that were given.
struct Scene<'s> {
    members: Members<'s>,
    stopped: Vec<&'s Machine>,
    given: Link,
}

pub fn add_link(specs: &[Spec], survey: &Survey) -> Result<Plan, Obstacles> {
    let (scene, mut plan) = Scene::read(specs, survey)?;
    let members = &scene.members;
    let files = Vec::from_iter(members.machines().iter().filter_map(|it| it.conf()));
    let begun =
        (0..SPARE).find(|link| files.iter().any(|conf| addresses(&conf.entries(), *link) == scene.given));
    let link = begun.or_else(|| (0..SPARE).find(|link| addresses(&members.conf.entries(), *link).is_empty()));
    let link = link.ok_or_else(|| {
        vec![format!("the cluster has {SPARE} links, and the last is kept for changes of address")]
    })?;
    let target = with_link(&scene.named(&members.conf), link, &scene.given);
    scene.check(&target, |conf| scene.named(conf).without_link(link), &mut plan);
    let (step, _) = members.configure(format!("add link {link}"), &target, &scene.stopped);
    plan.add(step.until(&members.names(), scene.connected(link)));
    if !plan.steps.is_empty() {
        plan.obstacles.extend(check_dlm(members));
    }
    plan.risk = format!("this adds link {link} to Corosync on all nodes");
    Ok(plan)
}

pub fn address(specs: &[Spec], link: u8, survey: &Survey) -> Result<Plan, Obstacles> {
    let (scene, mut plan) = Scene::read(specs, survey)?;
    let (members, loaded) = (&scene.members, scene.members.loaded());
    let (current, spare) = (addresses(&loaded, link), addresses(&loaded, SPARE));
    let mut wanted = if current.is_empty() { spare.clone() } else { current.clone() };
    if wanted.is_empty() || link == SPARE {
        return Err(vec![format!("the cluster has no link {link} whose addresses could be changed")]);
    }
    wanted.extend(scene.given.clone());
    if !spare.is_empty() && spare != wanted {
        return Err(vec![format!(
            "link {SPARE} is in use: repeat the interrupted change of address, or delete that link"
        )]);
    }
    let bare = |conf: &Conf| scene.named(conf).without_link(link).without_link(SPARE);
    let (base, both) =
        (bare(&members.conf), with_link(&with_link(&members.conf, link, &wanted), SPARE, &wanted));
    scene.check(&both, bare, &mut plan);
    plan.risk = format!("this changes link {link} of Corosync on all nodes");
    if current == wanted && spare.is_empty() {
        let target = with_link(&members.conf, link, &wanted).without_link(SPARE);
        plan.probes.clear();
        plan.add(members.configure("update corosync.conf".to_owned(), &target, &scene.stopped).0);
        return Ok(plan);
    }
    plan.obstacles.extend(check_dlm(members));
    let stages = [
        (format!("add link {SPARE} with the new addresses"), current.clone(), wanted.clone(), Some(SPARE)),
        (format!("delete link {link}"), Link::new(), wanted.clone(), None),
        (format!("add link {link} with the new addresses"), wanted.clone(), wanted.clone(), Some(link)),
        (format!("delete link {SPARE}"), wanted.clone(), Link::new(), None),
    ];
    // A stage that adds a link is repeated until the next is in effect, since that relies on the link being up.
    let done = if current.is_empty() || current == wanted { 2 } else { 0 };
    let mut conf = base;
    for (title, own, spare, awaited) in stages.into_iter().skip(done) {
        conf = with_link(&with_link(&bare(&conf), link, &own), SPARE, &spare).with_next_version();
        let step = members.reload(Step::new(title), &conf, &scene.stopped);
        plan.add(
            awaited.into_iter().fold(step, |step, link| step.until(&members.names(), scene.connected(link))),
        );
    }
    plan.afterwards.push("Update /etc/hosts or DNS, and the services that list the old addresses; then remove those from the machines.".to_owned());
    Ok(plan)
}

/// `dlm_controld` gives the kernel a node's addresses only when that node enters the membership (its `member.c`), and chooses its
/// protocol by the number of links when it starts.
fn check_dlm(members: &Members<'_>) -> Option<String> {
    let fact = "DLM does not follow a change of Corosync's links";
    match (&members.view.dlm, members.machines().iter().find(|it| it.facts.runs_dlm_unit)) {
        (Some(id), _) => Some(format!("{fact}: first stop the resource {id}, and what needs it")),
        (None, Some(machine)) => {
            Some(format!("{fact}, and runs on {}: first stop dlm.service on all nodes", machine.name))
        }
        (None, None) => None,
    }
}

impl<'s> Scene<'s> {
    fn read(specs: &[Spec], survey: &'s Survey) -> Result<(Scene<'s>, Plan), Obstacles> {
        let members = Members::find(survey, &[])?;
        if !members.conf.is_knet() {
            return Err(vec!["only Corosync's transport knet can change its links while it runs".to_owned()]);
        }
        let stopped = Vec::from_iter(
            survey
                .machines
                .iter()
                .filter(|it| it.facts.live.ring.is_none() && members.entry(&it.name).is_some()),
        );
        let mut obstacles = members.check_complete(&Vec::from_iter(stopped.iter().map(|it| it.name.clone())));
        let has_files =
            |it: &Machine| it.facts.key_digest == members.first().facts.key_digest && it.conf().is_some();
        obstacles.extend(
            stopped
                .iter()
                .filter(|it| !has_files(it))
                .map(|it| format!("{} lacks the cluster's files: replace it first", it.name)),
        );
        let mut given = Link::new();
        for spec in specs {
            let entry =
                members.entry(&spec.name).ok_or_else(|| format!("{} is no node of the cluster", spec.name));
            let found = entry.and_then(|entry| {
                Ok((entry.id, newcomers::addresses(spec, survey.reached(&spec.name)?, survey)?))
            });
            match found {
                Ok((id, addresses)) => {
                    given.extend(addresses.first().map(|address| (id, address.to_string())))
                }
                Err(obstacle) => obstacles.push(obstacle),
            }
        }
        obstacles.dedup();
        if obstacles.is_empty() {
            Ok((Scene { members, stopped, given }, Plan::default()))
        } else {
            Err(obstacles)
        }
    }

    /// Gives each entry a `name`, without which Corosync refuses several links.
    fn named(&self, conf: &Conf) -> Conf {
        self.members
            .listed()
            .iter()
            .fold(conf.clone(), |conf, (name, entry)| conf.with_node_setting(entry.id, "name", Some(name)))
    }

    fn check(&self, widest: &Conf, without_change: impl Fn(&Conf) -> Conf, plan: &mut Plan) {
        let names: Vec<NodeName> = self.members.listed().into_iter().map(|(name, _)| name).collect();
        plan.obstacles.extend(self.members.check_files(without_change));
        newcomers::check_links(widest, &names, false, self.members.survey, plan);
    }

    fn connected(&self, link: u8) -> Goal {
        let ids = self.members.names().into_iter().filter_map(|name| Some(self.members.entry(&name)?.id));
        Goal::Connected(link, ids.collect())
    }
}

fn addresses(entries: &[corosync_conf::Entry], link: u8) -> Link {
    entries.iter().filter_map(|entry| Some((entry.id, entry.addresses.get(&link)?.clone()))).collect()
}

fn with_link(conf: &Conf, link: u8, addresses: &Link) -> Conf {
    addresses.iter().fold(conf.clone(), |conf, (id, address)| conf.with_address(*id, link, Some(address)))
}
