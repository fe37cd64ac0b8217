// SPDX-License-Identifier: GPL-2.0-or-later
//! A round of overlapping faults, and their repair.

use super::cluster::{command, rest, rest_complete, set_ticket};
use crate::request::Request;
use crate::tour::FENCING_TIMEOUT;
use crate::tour::testbed::Testbed;
use anyhow::Result;
use checker::sample::{Kind, PID_FOLDER, Sample};
use rng::Rng;
use std::time::Duration;

/// The longest pause between two faults, and the duration of a slow action.
const OVERLAP: Duration = Duration::from_secs(4);

pub(super) fn round(testbed: &mut Testbed, sample: &Sample, rng: &mut Rng) -> Result<()> {
    let victim = rng.one_of(testbed.members()).clone();
    let desk = testbed.other(&[&victim])?;
    for _ in 0..3 {
        let (resource, _) = rng.one_of(&sample.primitives);
        let action = rng.one_of(&["start", "start", "stop"]);
        testbed.before(resource, action, &format!("sleep {}", OVERLAP.as_secs()))?;
    }
    let loses_node = !rng.one_in(3);
    let mut repairs = vec!["crm_resource --cleanup".to_owned()];
    let loses_ticket = sample.constraints.contains("<rsc_ticket") && rng.one_in(2);
    if loses_ticket {
        set_ticket(testbed, &desk, false)?;
    }
    for _ in 0..rng.roll(2) + u64::from(!loses_node) {
        repairs.extend(disturb(testbed, sample, rng, &victim, &desk)?);
        std::thread::sleep(rng.span(OVERLAP));
    }
    if loses_node {
        lose(testbed, &victim, rng.one_in(4))?;
    }
    rest(testbed, &desk)?;

    testbed.remove_hooks()?;
    if loses_node {
        testbed.ask(&Request::Heal)?;
        testbed.ask(&Request::Boot(victim))?;
    }
    if loses_ticket {
        set_ticket(testbed, &desk, true)?;
    }
    repairs.iter().rev().try_for_each(|repair| command(testbed, &desk, repair))?;
    testbed.until_online()?;
    rest_complete(testbed, sample)
}

/// Injects a fault that leaves all nodes up. Returns the command that repairs it, if it needs one.
fn disturb(
    testbed: &mut Testbed,
    sample: &Sample,
    rng: &mut Rng,
    victim: &str,
    desk: &str,
) -> Result<Option<String>> {
    let (resource, kind) = rng.one_of(&sample.primitives).clone();
    let host = testbed.read_trace()?.runs(&resource).first().map_or(victim, |host| host).to_owned();
    let (script, repair) = match rng.roll(7) {
        0 => (format!("crm_standby -N {victim} -v on"), Some(format!("crm_standby -N {victim} -v off"))),
        1 | 2 if kind == Kind::Single => (
            format!("crm_resource -r {resource} --ban -N {host}"),
            Some(format!("crm_resource -r {resource} --clear")),
        ),
        3 => ("crm_resource --refresh".to_owned(), None),
        choice => {
            let on_host = format!("[ $node != {host} ] ||");
            match choice {
                4 => testbed.before(&resource, "start", &format!("{on_host} finish 1"))?,
                5 => testbed.before("gateway-r", "monitor", &format!("{on_host} value=0"))?,
                _ => {}
            }
            testbed.note(&[&host, "died", &resource]);
            // An earlier fault may have stopped it by now.
            testbed.run(&host, &format!("kill -KILL $(cat {PID_FOLDER}{resource}) || :"))?;
            return Ok(None);
        }
    };
    command(testbed, desk, &script)?;
    Ok(repair)
}

/// Cuts a node's cable or its power, and waits for its fencing.
fn lose(testbed: &mut Testbed, victim: &str, keeps_power: bool) -> Result<()> {
    let members = testbed.members().to_vec();
    let requests =
        |checker: &crate::tour::checker::Checker| members.iter().map(|by| checker.switched(by, victim)).sum();
    let before: usize = requests(testbed.read_trace()?);
    if keeps_power {
        testbed.note(&[victim, "contact", "lost"]);
    }
    let fault = if keeps_power { Request::Cut } else { Request::Crash };
    testbed.ask(&fault(victim.to_owned()))?;
    testbed.until(&format!("{victim} is fenced"), FENCING_TIMEOUT, |checker| requests(checker) > before)
}
