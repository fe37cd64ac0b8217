// SPDX-License-Identifier: GPL-2.0-or-later
//! Rules F1, F2 and F7: three fencers, and two clients that each request the reboot of n3 at any time.

mod fencers;
mod world;

use fencers::Fencers;
use messages::fencer::SbdState;
use stateright::{Checker, HasDiscoveries, Model, Property};
use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Duration;
use world::{Step, TARGET, Violation, World};

const SUCCESS_IS_TRUE: &str = "success means that the target was off after the request began";
const SUCCEEDS: &str = "a request succeeds";
const ARMED: Option<SbdState> = Some(SbdState::Armed { timeout_s: 5 });
const WATCHDOG_WAIT_S: u64 = 10;

#[derive(Clone, Copy, Debug)]
struct Setup {
    /// The devices of each level. `a` and `b` switch the two supplies, and `power` the machine; without levels it is alone.
    levels: &'static [&'static str],
    sbd: Option<SbdState>,
    uses_leases: bool,
    is_target_cut_off: bool,
    requesters: [usize; 2],
}

const ONE_DEVICE: Setup =
    Setup { levels: &[], sbd: None, uses_leases: false, is_target_cut_off: true, requesters: [0, 1] };
const TWO_SUPPLIES: Setup = Setup { levels: &["a,b", "power"], ..ONE_DEVICE };
const WATCHDOG: Setup = Setup { levels: &["power", "watchdog"], sbd: ARMED, ..ONE_DEVICE };
/// The wait for the watchdog runs beside a switch that never works.
const BESIDE: Setup = Setup { uses_leases: true, requesters: [0, 0], ..WATCHDOG };
const UNARMED: Setup = Setup { sbd: Some(SbdState::NoWatchdog), ..WATCHDOG };
const MEMBER: Setup = Setup { levels: &["watchdog"], is_target_cut_off: false, ..WATCHDOG };
const RELAYED: Setup = Setup { is_target_cut_off: false, requesters: [1, TARGET], ..ONE_DEVICE };

impl Setup {
    fn configuration(self) -> xml::Element {
        let listed = self.levels.iter().flat_map(|level| level.split(',')).filter(|id| *id != "watchdog");
        let device = |id| {
            format!(
                "<primitive id='{id}' class='stonith' type='fence_x'><instance_attributes id='{id}-i'>\
             <nvpair id='{id}-r' name='pcmk_reboot_retries' value='1'/></instance_attributes></primitive>"
            )
        };
        let devices: String = listed.chain(self.levels.is_empty().then_some("power")).map(device).collect();
        let level = |(index, ids)| {
            format!("<fencing-level id='l{index}' target='n3' index='{index}' devices='{ids}'/>")
        };
        let levels: String = (1..).zip(self.levels).map(level).collect();
        let (wait_s, uses_leases) = (self.sbd.map_or(0, |_| WATCHDOG_WAIT_S), self.uses_leases);
        xml::parse(&format!(
            "<configuration><crm_config><cluster_property_set id='o'>\
             <nvpair id='w' name='stonith-watchdog-timeout' value='{wait_s}'/>\
             <nvpair id='l' name='fencing-watchdog-lease' value='{uses_leases}'/></cluster_property_set></crm_config>\
             <resources>{devices}</resources><fencing-topology>{levels}</fencing-topology></configuration>")).unwrap()
    }
}

struct Fencing {
    start: World,
    fencers: Mutex<Fencers>,
}

impl Model for Fencing {
    type State = World;
    type Action = Step;

    fn init_states(&self) -> Vec<World> {
        vec![self.start.clone()]
    }

    fn actions(&self, world: &World, steps: &mut Vec<Step>) {
        world.steps(&self.fencers.lock().unwrap(), steps);
    }

    fn next_state(&self, world: &World, step: Step) -> Option<World> {
        let mut next = world.clone();
        next.step(&mut self.fencers.lock().unwrap(), step);
        Some(next)
    }

    fn properties(&self) -> Vec<Property<Fencing>> {
        vec![
            Property::always(SUCCESS_IS_TRUE, |_, world: &World| {
                !world.violations.contains(&Violation::FalseSuccess)
            }),
            Property::always("nothing begins after its operation has ended", |_, world: &World| {
                !world.violations.contains(&Violation::LateAction)
            }),
            Property::always("the invariants hold", |_, world: &World| {
                !world.violations.contains(&Violation::BrokenInvariant)
            }),
            Property::always("every request ends", |model: &Fencing, world: &World| {
                !world.is_stuck(&model.fencers.lock().unwrap())
            }),
            Property::sometimes(SUCCEEDS, |_, world: &World| world.has_succeeded()),
        ]
    }
}

/// Explores the model up to the first violation. Returns the examples of the properties.
fn check(setup: Setup, faults: u32) -> BTreeMap<&'static str, Vec<Step>> {
    let (mut fencers, started) = (Fencers::new(setup.configuration(), setup.sbd), std::time::Instant::now());
    let mut start = World::new(&mut fencers, setup.requesters, faults);
    start.is_switch_dead = setup.uses_leases;
    if setup.is_target_cut_off {
        start.cut_off_target(
            &mut fencers,
            (setup.sbd == ARMED).then_some(Duration::from_secs(WATCHDOG_WAIT_S)),
        );
    }
    let checker = Fencing { start, fencers: Mutex::new(fencers) }
        .checker()
        .finish_when(HasDiscoveries::AnyFailures)
        .spawn_bfs()
        .join();
    let (states, seconds) = (checker.unique_state_count(), started.elapsed().as_secs_f32());
    println!("fencing, {setup:?}, {faults} faults: {states} states in {seconds:.1} s");
    checker.discoveries().into_iter().map(|(name, path)| (name, path.into_actions())).collect()
}

#[test]
fn requests_end_and_succeed_only_if_the_target_was_off() {
    let faults = std::env::var("SYSTOLE_MODEL_FAULTS")
        .map_or(if crate::IS_SAMPLE { 1 } else { 2 }, |text| text.parse().unwrap());
    let setups = [ONE_DEVICE, TWO_SUPPLIES, WATCHDOG, BESIDE, UNARMED, MEMBER, RELAYED];
    let mut failures = Vec::from(setups.map(|setup| (setup, check(setup, faults))));
    failures.retain_mut(|(_, found)| found.remove(SUCCEEDS).is_none() || !found.is_empty());
    assert!(failures.is_empty(), "{failures:?}");
}

#[cfg(feature = "flaws")]
#[test]
fn mutants_report_a_running_target_as_fenced() {
    use model::Flaw::{
        FailedFencingIsSuccess, MergesAfterReturn, WaitOutlivesReturn, WatchdogWithoutEvidence,
    };
    crate::with_mutants(|| {
        for (flaw, setup) in [
            (FailedFencingIsSuccess, ONE_DEVICE),
            (MergesAfterReturn, ONE_DEVICE),
            (WatchdogWithoutEvidence, UNARMED),
            (WaitOutlivesReturn, BESIDE),
        ] {
            model::flaw::put_back(Some(flaw));
            let found = check(setup, if flaw == WaitOutlivesReturn { 2 } else { 1 });
            assert!(found.contains_key(SUCCESS_IS_TRUE), "{flaw:?}: {found:?}");
        }
    });
}
