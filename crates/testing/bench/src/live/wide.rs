// SPDX-License-Identifier: GPL-2.0-or-later
//! Measures clusters of many nodes. All machines share the host's processors, so CPU times say more than elapsed ones.

use super::cost::{COROSYNC, Usage};
use super::crowd::{FEWER_ROTATIONS, IGNORE_LOAD, TIMEOUT};
use super::options::Options;
use super::samples::{Figures, Recorder, Stack};
use super::turns::Turns;
use anyhow::{Result, ensure};
use lab::paths::LabPaths;
use lab::request::Request;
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

pub fn measure(
    options: &Options,
    paths: &LabPaths,
    stacks: &[Stack],
    recorder: &mut Recorder<'_>,
) -> Result<()> {
    let with_remotes = (options.remotes > 0).then_some((3, options.remotes));
    let mut turns = Turns::new(stacks, options.large_rounds.into());
    for (members, remotes) in options.nodes.iter().map(|members| (*members, 0)).chain(with_remotes) {
        let group = format!("{members} cluster nodes and {remotes} remote nodes");
        turns.take(&group, recorder, |stack, _| {
            let image = web_cluster::image(paths, options.package_of(stack))?;
            Ok(vec![(group.clone(), round(paths, &image, members.into(), remotes.into())?)])
        })?;
    }
    turns.finish()
}

fn round(paths: &LabPaths, image: &str, members: usize, remotes: usize) -> Result<Figures> {
    // corosync.conf(5) advises `send_join` for large rings.
    let totem = format!("token=5000,token_coefficient=0,join=500,send_join=80,{FEWER_ROTATIONS}").parse()?;
    let testbed = web_cluster::boot_with_others(paths, image, members, remotes.min(1), Some(&totem))?;
    let (all, nodes) = (testbed.members().to_vec(), members + remotes);
    let mut run = Run { testbed, figures: Vec::new() };
    run.until_online(&all[0], members)?;
    run.configure(remotes)?;

    // The machines have booted at different times, so the stack starts again on a ring that is complete.
    let machines = Vec::from_iter(1..=members);
    run.testbed.run_all(&machines, |_| "systemctl stop --no-block pacemaker".to_owned())?;
    // Pacemaker can take over a minute when all nodes stop together.
    for node in &all {
        run.testbed.run_within(TIMEOUT, node, "systemctl stop pacemaker")?;
    }
    let begin = Instant::now();
    run.testbed.run_all(&machines, |_| "systemctl start pacemaker".to_owned())?;
    if remotes > 0 {
        run.until_online(&all[0], members)?;
        run.testbed
            .run(&all[0], "cibadmin --modify --allow-create --scope resources --xml-file /lab/remotes.xml")?;
    }
    run.finish("forming the cluster", begin, 0.0, &all, nodes)?;

    let before = Usage::read(&run.testbed)?;
    std::thread::sleep(IDLE);
    let idle = before.elapsed(&run.testbed)?;
    run.note(format!("{} s idle: CPU time of the daemons", IDLE.as_secs()), idle.of_stack());
    run.note(format!("{} s idle: CPU time of Corosync", IDLE.as_secs()), idle.of(COROSYNC));

    let dc = run.testbed.dc()?;
    let others = Vec::from_iter(all.iter().filter(|node| **node != dc).cloned());
    let (before, begin) = (Usage::read_on(&run.testbed, &others)?.of_stack(), Instant::now());
    run.testbed.ask(&Request::Crash(dc.clone()))?;
    let before = run.finish("the loss of the DC", begin, before, &others, nodes - 1)?;

    let begin = Instant::now();
    run.testbed.ask(&Request::Boot(dc.clone()))?;
    run.finish("its return", begin, before, &[others, vec![dc]].concat(), nodes)?;
    Ok(run.figures)
}

struct Run {
    testbed: Testbed,
    figures: Figures,
}

impl Run {
    /// Configures fencing, starts the remote nodes' executors, and writes their connections to a file.
    fn configure(&mut self, remotes: usize) -> Result<()> {
        let (testbed, hosts) = (&self.testbed, self.testbed.members().join(" "));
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
            std::fs::write(
                testbed.shared.join("remotes.xml"),
                format!("<resources>{connections}</resources>"),
            )?;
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
        self.testbed.until_idle(TIMEOUT)
    }

    fn until_online(&self, asked: &str, count: usize) -> Result<()> {
        wait::retry(TIMEOUT, POLL_INTERVAL, || {
            let status = self.testbed.run(asked, "crm_mon --output-as=xml")?;
            let online = status.matches(r#" online="true""#).count();
            ensure!(online == count, "{online} nodes are online, expected {count}");
            ensure!(!status.contains(r#" unclean="true""#), "a node is unclean");
            Ok(())
        })
    }

    /// Waits for the end of a step, notes its cost on these members, and returns their CPU time so far.
    fn finish(
        &mut self,
        step: &str,
        begin: Instant,
        before: f64,
        members: &[String],
        online: usize,
    ) -> Result<f64> {
        self.until_online(&members[0], online)?;
        self.testbed.until_idle(TIMEOUT)?;
        self.note(format!("{step}: until the DC stays idle"), begin.elapsed().as_secs_f64());
        std::thread::sleep(TRAILING_WORK);
        let after = Usage::read_on(&self.testbed, members)?.of_stack();
        self.note(format!("{step}: CPU time of the daemons"), after - before);
        Ok(after)
    }

    fn note(&mut self, name: String, seconds: f64) {
        println!("    {name}: {seconds:.2} s");
        self.figures.push((name, seconds));
    }
}

fn primitive(id: &str, agent: &str, name: &str, value: &str) -> String {
    format!(
        "<primitive id='{id}' {agent}><instance_attributes id='{id}-parameters'>\
         <nvpair id='{id}-{name}' name='{name}' value='{value}'/></instance_attributes>\
         <operations><op id='{id}-monitor' name='monitor' interval='30s'/></operations></primitive>"
    )
}
