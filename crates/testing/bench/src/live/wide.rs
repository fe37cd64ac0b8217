// SPDX-License-Identifier: GPL-2.0-or-later
//! Measures clusters of many nodes. All machines share the host's processors, so CPU times say more than elapsed ones.

use super::cost::{COROSYNC, Usage};
use super::crowd::{FEWER_ROTATIONS, IGNORE_LOAD, TIMEOUT};
use super::samples::{Figures, Stack};
use super::{Bench, turns};
use anyhow::{Result, ensure};
use lab::request::Request;
use lab::runner::Cell;
use lab::tour::testbed::Testbed;
use lab::{wait, web_cluster};
use std::time::{Duration, Instant};

const IDLE: Duration = Duration::from_secs(30);
/// The time for what follows a step once the DC is idle: the comparison of CIBs, and the exchange of histories.
const TRAILING_WORK: Duration = Duration::from_secs(10);
/// Each query costs the CIB manager some of the time that is measured.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Starts the executor of remote node `$1`, with a network and a /run of its own.
const REMOTE: &str = "ip netns add remote$1
    ip link add link host0 name remote netns remote$1 type macvlan mode bridge
    ip -n remote$1 address add 10.99.0.$((100 + $1))/24 dev remote
    ip -n remote$1 link set remote up
    systemd-run --quiet nsenter --net=/run/netns/remote$1 unshare --mount \
        sh -c 'mount -t tmpfs tmpfs /run; exec pacemaker-remoted'";

/// The steps whose CPU time is measured.
pub const STEPS: [&str; 4] = ["forming the cluster", "30 s idle", "the loss of the DC", "its return"];

pub fn group(members: u8, remotes: u8) -> String {
    format!("{members} cluster nodes and {remotes} remote nodes")
}

pub fn figure(step: &str) -> String {
    format!("{step}: CPU time of the daemons")
}

pub fn cells<'a>(bench: &'a Bench<'_>) -> Vec<Cell<'a>> {
    let (options, stacks) = (bench.options, bench.options.stacks(&[Stack::Systole, Stack::Debian]));
    let Some(&first) = stacks.first() else { return Vec::new() };
    let cell = |(members, remotes): (u8, u8)| {
        let name =
            if remotes > 0 { format!("wide/{remotes}-remotes") } else { format!("wide/{members}-nodes") };
        let (stacks, group) = (stacks.clone(), group(members, remotes));
        let (members, remotes) = (usize::from(members), usize::from(remotes));
        bench.cell(name, first, move |slot, recorder| {
            // corosync.conf(5) advises `send_join` for large rings.
            let totem =
                format!("token=5000,token_coefficient=0,join=500,send_join=80,{FEWER_ROTATIONS}").parse()?;
            turns::take(&stacks, options.large_rounds.into(), 1, recorder, |stack, _| {
                turns::on_new_cluster(slot, |slot| {
                    let boot = |paths: &_| {
                        web_cluster::boot(
                            paths,
                            &bench.software(stack),
                            members,
                            remotes.min(1),
                            Some(&totem),
                        )
                    };
                    let testbed = slot.cluster(boot, |testbed| configure(testbed, remotes))?;
                    Ok(vec![(group.clone(), round(testbed, remotes)?)])
                })
            })
        })
    };
    let sizes = options
        .nodes
        .iter()
        .map(|members| (*members, 0))
        .chain((options.remotes > 0).then_some((3, options.remotes)));
    sizes
        .map(|size| cell(size).about("forming the cluster, idling, the loss of the DC and its return"))
        .collect()
}

fn round(testbed: &mut Testbed, remotes: usize) -> Result<Figures> {
    let [forming, idling, loss, its_return] = STEPS;
    let (all, mut figures) = (testbed.members().to_vec(), Figures::new());
    let (members, nodes) = (all.len(), all.len() + remotes);
    let mut note = |name: String, seconds: f64| {
        println!("    {name}: {seconds:.2} s");
        figures.push((name, seconds));
    };
    // The machines have booted at different times, so the stack starts again on a ring that is complete.
    let machines = Vec::from_iter(1..=members);
    testbed.run_all(&machines, |_| "systemctl stop --no-block pacemaker".to_owned())?;
    // Pacemaker can take over a minute when all nodes stop together.
    for node in &all {
        testbed.run_within(TIMEOUT, node, "systemctl stop pacemaker")?;
    }
    let begin = Instant::now();
    testbed.run_all(&machines, |_| "systemctl start pacemaker".to_owned())?;
    if remotes > 0 {
        until_online(testbed, &all[0], members)?;
        testbed
            .run(&all[0], "cibadmin --modify --allow-create --scope resources --xml-file /lab/remotes.xml")?;
    }
    finish(testbed, forming, (begin, 0.0), &all, nodes, &mut note)?;

    let before = Usage::read(testbed)?;
    std::thread::sleep(IDLE);
    let idle = before.elapsed(testbed)?;
    note(figure(idling), idle.of_stack());
    note(format!("{idling}: CPU time of Corosync"), idle.of(COROSYNC));

    let dc = testbed.dc()?;
    let others = Vec::from_iter(all.iter().filter(|node| **node != dc).cloned());
    let (before, begin) = (Usage::read_on(testbed, &others)?.of_stack(), Instant::now());
    testbed.ask(&Request::Crash(dc.clone()))?;
    let before = finish(testbed, loss, (begin, before), &others, nodes - 1, &mut note)?;

    let begin = Instant::now();
    testbed.ask(&Request::Boot(dc.clone()))?;
    finish(testbed, its_return, (begin, before), &[others, vec![dc]].concat(), nodes, &mut note)?;
    Ok(figures)
}

/// Configures fencing, starts the remote nodes' executors, and writes their connections to a file.
fn configure(testbed: &mut Testbed, remotes: usize) -> Result<()> {
    until_online(testbed, "node1", testbed.members().len())?;
    let hosts = testbed.members().join(" ");
    let power = primitive("power", "class='stonith' type='fence_lab'", "pcmk_host_list", &hosts);
    let script = format!(
        "crm_attribute --name stonith-action --update off
         {IGNORE_LOAD}
         crm_attribute --type rsc_defaults --name resource-stickiness --update 100
         cibadmin --create --scope resources --xml-text \"{power}\""
    );
    testbed.run("node1", &script)?;
    if let Some(host) = testbed.remotes().first() {
        let agent = "class='ocf' provider='pacemaker' type='remote'";
        let connection = |number| {
            primitive(&format!("remote{number}"), agent, "server", &format!("10.99.0.{}", 100 + number))
        };
        let connections: String = (1..=remotes).map(connection).collect();
        std::fs::write(testbed.shared.join("remotes.xml"), format!("<resources>{connections}</resources>"))?;
        testbed.run(host, "head -c 256 /dev/urandom > /lab/authkey")?;
        for node in testbed.members().iter().chain([host]) {
            testbed.run(node, "install -D -g haclient -m 640 /lab/authkey /etc/pacemaker/authkey")?;
        }
        testbed.run_within(
            TIMEOUT,
            host,
            &format!("for number in $(seq {remotes}); do set -- $number; {REMOTE}; done"),
        )?;
    }
    testbed.until_idle(TIMEOUT)
}

fn until_online(testbed: &Testbed, asked: &str, count: usize) -> Result<()> {
    wait::retry(TIMEOUT, POLL_INTERVAL, || {
        let status = testbed.run(asked, "crm_mon --output-as=xml")?;
        let online = status.matches(r#" online="true""#).count();
        ensure!(online == count, "{online} nodes are online, expected {count}");
        ensure!(!status.contains(r#" unclean="true""#), "a node is unclean");
        Ok(())
    })
}

/// Waits for the end of a step, notes its cost on these members, and returns their CPU time so far.
fn finish(
    testbed: &mut Testbed,
    step: &str,
    (begin, before): (Instant, f64),
    members: &[String],
    online: usize,
    note: &mut impl FnMut(String, f64),
) -> Result<f64> {
    until_online(testbed, &members[0], online)?;
    testbed.until_idle(TIMEOUT)?;
    note(format!("{step}: until the DC stays idle"), begin.elapsed().as_secs_f64());
    std::thread::sleep(TRAILING_WORK);
    let after = Usage::read_on(testbed, members)?.of_stack();
    note(figure(step), after - before);
    Ok(after)
}

fn primitive(id: &str, agent: &str, name: &str, value: &str) -> String {
    format!(
        "<primitive id='{id}' {agent}><instance_attributes id='{id}-parameters'>\
         <nvpair id='{id}-{name}' name='{name}' value='{value}'/></instance_attributes>\
         <operations><op id='{id}-monitor' name='monitor' interval='30s'/></operations></primitive>"
    )
}
