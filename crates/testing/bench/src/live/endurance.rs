// SPDX-License-Identifier: GPL-2.0-or-later
//! Checks that nothing grows with the number of operations, changes and client connections.

use super::crowd::{self, TIMEOUT};
use super::samples::{Recorder, Stack, Unit};
use super::{Bench, cost};
use anyhow::{Result, ensure};
use lab::runner::{Cell, Slot};
use lab::tour::testbed::Testbed;

const RESOURCES: usize = 4;
const READINGS: usize = 10;

/// Stops or starts all resources, sets a node attribute, and reads the status. It waits for the agents, so that no operation is
/// left out. Each value is new, and so is the name of the second attribute.
const ROUND: &str = r#"
    role=Stopped count=0 change="--update $round"
    [ $((round % 2)) = 0 ] || role=Started count=4 change=--delete
    crm_attribute --type rsc_defaults --name target-role --update $role
    attrd_updater --name load --update $round
    attrd_updater --name mark-$((round / 2)) $change
    until [ "$(crm_mon -1 | grep -c ' Started ')" = $count ]; do sleep 0.02; done"#;
/// At least the operations, three changes and four connections.
const EVENTS_PER_ROUND: usize = RESOURCES + 3 + 4;

type Gauge = fn(&Testbed, &str) -> Result<f64>;

/// Each with the growth in the second half of a run that counts as noise.
const GAUGES: [(&str, Unit, f64, Gauge); 3] = [
    ("the daemons' heaps and stacks", Unit::Megabytes, 2.0, |testbed, node| {
        cost::megabytes(testbed, node, "Anonymous:")
    }),
    ("descriptors", Unit::Count, 4.0, |testbed, node| Ok(cost::descriptors(testbed, node)? as f64)),
    ("files without logs and history", Unit::Megabytes, 1.0, disk_use),
];

/// Logs are rotated, and the history has a limit that a run does not reach.
fn disk_use(testbed: &Testbed, node: &str) -> Result<f64> {
    let script = "du -ck --exclude=history /var/lib/pacemaker /run/crm /run/pacemaker /dev/shm /tmp | tail -1 | cut -f1";
    Ok(testbed.run(node, script)?.trim().parse::<f64>()? / 1024.0)
}

pub fn cells<'a>(bench: &'a Bench<'_>) -> Vec<Cell<'a>> {
    let cell =
        |stack| bench.cell("endurance".to_owned(), stack, |slot, recorder| measure(bench, slot, recorder));
    let stacks = bench.options.stacks(&[Stack::Systole]).into_iter();
    stacks.map(|stack| cell(stack).about("the DC's memory, descriptors and files must level off")).collect()
}

fn measure(bench: &Bench<'_>, slot: &mut Slot, recorder: &mut Recorder<'_>) -> Result<()> {
    let events = bench.options.events;
    let testbed = crowd::unfenced(slot, &bench.systole, Some(&crowd::FEWER_ROTATIONS.parse()?))?;
    crowd::start_all(testbed, RESOURCES)?;
    testbed.until_idle(TIMEOUT)?;
    let (dc, rounds) = (testbed.dc()?, events.div_ceil(EVENTS_PER_ROUND * READINGS).next_multiple_of(2));
    let mut readings = Vec::new();
    for reading in 0..READINGS {
        let (first, last) = (2 + reading * rounds, 1 + (reading + 1) * rounds);
        testbed.run_within(TIMEOUT, &dc, &format!("for round in $(seq {first} {last}); do {ROUND}; done"))?;
        testbed.until_idle(TIMEOUT)?;
        let values = GAUGES.iter().map(|(.., gauge)| gauge(testbed, &dc)).collect::<Result<Vec<_>>>()?;
        println!("  after {} events: {values:.1?}", (reading + 1) * rounds * EVENTS_PER_ROUND);
        readings.push(values);
    }
    let (group, mut growing) =
        (format!("the DC during {events} operations, changes and connections"), Vec::new());
    for (index, (name, unit, noise, _)) in GAUGES.into_iter().enumerate() {
        let [first, half, last] = [1, READINGS / 2, READINGS].map(|number| readings[number - 1][index]);
        for (time, value) in [("after a tenth", first), ("after half", half), ("at the end", last)] {
            recorder.record(&group, &format!("{name}, {time}"), unit, [value])?;
        }
        growing.extend((last > half + noise).then_some(name));
    }
    recorder.record(&group, "memory at the end (PSS)", Unit::Megabytes, [cost::memory(testbed, &dc)?])?;
    ensure!(growing.is_empty(), "still growing: {}", growing.join(", "));
    Ok(())
}
