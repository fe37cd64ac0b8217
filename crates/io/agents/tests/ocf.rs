// SPDX-License-Identifier: GPL-2.0-or-later
//! Runs the shipped agents through start, monitor, stop and injected failures, and tests the errors for invalid
//! agents.

use agents::run::Ledger;
use agents::{AgentEnvironment, Call, Catalogue, End, Finder, Standard, Verdict, ocf, run};
use model::{ExecStatus, OcfCode};
use process_table::Process;
use std::collections::BTreeMap;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use tempfile::TempDir;

/// A temporary directory for one test's agents (`ocf/resource.d`) and their state.
struct Lab {
    folder: TempDir,
    finder: Finder,
}

impl Lab {
    fn new() -> Lab {
        let folder = tempfile::tempdir().unwrap();
        let ocf_root = folder.path().join("ocf");
        std::fs::create_dir_all(&ocf_root).unwrap();
        let shipped = dev_support::root().join("agents/ocf");
        std::os::unix::fs::symlink(shipped, ocf_root.join("resource.d")).unwrap();
        Lab { folder, finder: Finder { ocf_root, fence_path: Vec::new(), ..Finder::default() } }
    }

    /// With an agent `test:AGENT` of this text and mode.
    fn with_agent(agent: &str, text: &str, mode: u32) -> Lab {
        let folder = tempfile::tempdir().unwrap();
        let ocf_root = folder.path().join("ocf");
        let file = ocf_root.join("resource.d/test").join(agent);
        std::fs::create_dir_all(file.parent().unwrap()).unwrap();
        std::fs::write(&file, text).unwrap();
        std::fs::set_permissions(&file, std::fs::Permissions::from_mode(mode)).unwrap();
        Lab { folder, finder: Finder { ocf_root, fence_path: Vec::new(), ..Finder::default() } }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    async fn act(&self, agent: (&str, &str), action: &str, parameters: &[(&str, &str)]) -> Verdict {
        self.act_within(20_000, agent, action, parameters).await
    }

    async fn act_within(
        &self,
        timeout_ms: u64,
        (provider, agent): (&str, &str),
        action: &str,
        parameters: &[(&str, &str)],
    ) -> Verdict {
        let mut all: BTreeMap<String, String> =
            parameters.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
        for (name, file) in [("state", "state"), ("pidfile", "pid"), ("trace", "trace")] {
            all.entry(name.to_owned()).or_insert_with(|| self.path(file).to_string_lossy().into_owned());
        }
        all.insert("CRM_meta_on_node".into(), "n1".into());
        let call = Call { provider, agent, resource: "r:0", action, parameters: &all, timeout_ms };
        let invocation = ocf::invocation(&self.finder, &call).unwrap();
        let outcome = run::run(&invocation, std::future::pending()).await;
        ocf::verdict(&invocation, &outcome)
    }

    fn trace(&self) -> Vec<String> {
        let text = std::fs::read_to_string(self.path("trace")).unwrap_or_default();
        text.lines().map(|line| line.split_once(' ').unwrap().1.to_owned()).collect()
    }
}

const DUMMY: (&str, &str) = ("pacemaker", "Dummy");
const PROCESS: (&str, &str) = ("systole", "process");

fn done(rc: OcfCode) -> Verdict {
    Verdict { rc, status: ExecStatus::Done, reason: None }
}

fn failed(rc: OcfCode, reason: &str) -> Verdict {
    Verdict { rc, status: ExecStatus::Done, reason: Some(reason.to_owned()) }
}

/// Counts the processes with this command line.
fn running(command: &str) -> usize {
    let runs_it = |process: &Process| process.arguments().is_ok_and(|words| words.join(" ") == command);
    process_table::all().unwrap().into_iter().filter(runs_it).count()
}

#[tokio::test]
async fn dummy_lives_a_life() {
    let lab = Lab::new();
    for (action, rc) in [
        ("monitor", OcfCode::NOT_RUNNING),
        ("start", OcfCode::OK),
        ("start", OcfCode::OK),
        ("monitor", OcfCode::OK),
        ("reload-agent", OcfCode::OK),
        ("stop", OcfCode::OK),
        ("stop", OcfCode::OK),
        ("monitor", OcfCode::NOT_RUNNING),
        ("validate-all", OcfCode::OK),
    ] {
        assert_eq!(lab.act(DUMMY, action, &[]).await, done(rc), "{action}");
    }
    assert_eq!(lab.act(DUMMY, "dance", &[]).await, done(OcfCode::UNIMPLEMENT_FEATURE));
    assert_eq!(lab.trace()[..3], ["n1 monitor 7", "n1 start 0", "n1 start 0"]);
    assert_eq!(lab.trace().len(), 9);
}

#[tokio::test]
async fn dummy_fails_when_told_to() {
    let lab = Lab::new();
    let verdict = lab.act(DUMMY, "start", &[("fail_start_on", "n1")]).await;
    assert_eq!(verdict, failed(OcfCode::UNKNOWN_ERROR, "simulated start failure on n1 (fail_start_on)"));
    assert_eq!(lab.act(DUMMY, "monitor", &[("fail_start_on", "n1")]).await, done(OcfCode::OK));
    let verdict = lab.act(DUMMY, "monitor", &[("OCF_CHECK_LEVEL", "30")]).await;
    assert_eq!(verdict, failed(OcfCode::UNKNOWN_ERROR, "check level 30 always fails"));
    std::fs::write(lab.path("state"), "5").unwrap();
    let verdict = lab.act(DUMMY, "monitor", &[("OCF_CHECK_LEVEL", "40")]).await;
    assert_eq!(verdict, failed(OcfCode::NOT_INSTALLED, "the state file requests exit code 5"));
    let verdict = lab.act(DUMMY, "validate-all", &[("op_sleep", "long")]).await;
    assert_eq!(verdict.rc, OcfCode::NOT_CONFIGURED);
    let verdict = lab.act(DUMMY, "start", &[("state", "/proc/no/such")]).await;
    assert_eq!(verdict, failed(OcfCode::UNKNOWN_ERROR, "cannot write the state file /proc/no/such"));
}

#[tokio::test]
async fn an_agent_that_hangs_is_killed_with_all_it_started() {
    let lab = Lab::new();
    // Longer than a test may take, so that waiting for it is a failure.
    let verdict = lab.act_within(300, DUMMY, "start", &[("op_sleep", "1261")]).await;
    assert_eq!((verdict.rc, verdict.status), (OcfCode::UNKNOWN_ERROR, ExecStatus::Timeout));
    assert_eq!(verdict.reason.as_deref(), Some("Resource agent did not complete within 300ms"));
    assert_eq!(running("sleep 1261"), 0, "the sleep it had started must be gone, too");
}

#[tokio::test]
async fn what_cannot_be_written_is_named_and_no_reason_to_stop_halfway() {
    let lab = Lab::new();
    // A slow monitor must tolerate a state directory that does not exist yet.
    let state = lab.path("not/yet/state").to_string_lossy().into_owned();
    let slow = [("op_sleep", "1"), ("state", state.as_str())];
    assert_eq!(lab.act(DUMMY, "monitor", &slow).await, done(OcfCode::NOT_RUNNING));
    // A directory occupies the state file's path.
    let taken = lab.path("taken");
    std::fs::create_dir_all(taken.join("state/x")).unwrap();
    let verdict = lab.act(PROCESS, "start", &[("command", "sleep 1"), ("pidfile", "/proc/no/pid")]).await;
    assert_eq!(verdict, failed(OcfCode::UNKNOWN_ERROR, "cannot write the pid file /proc/no/pid"));
    let verdict = lab.act(DUMMY, "stop", &[("state", &taken.join("state").to_string_lossy())]).await;
    assert_eq!(verdict, done(OcfCode::OK));
    let verdict = lab.act(DUMMY, "stop", &[("state", "/proc/version")]).await;
    assert!(verdict.reason.is_some_and(|reason| reason.starts_with("cannot remove the state file")));
}

#[tokio::test]
async fn what_is_no_agent_is_refused_with_its_name() {
    let lab = Lab::with_agent("NotExecutable", "#!/bin/sh\nexit 0\n", 0o644);
    let missing = lab.act(("test", "Missing"), "start", &[]).await;
    assert_eq!((missing.rc, missing.status), (OcfCode::NOT_INSTALLED, ExecStatus::NotInstalled));
    let reason = missing.reason.unwrap();
    assert!(reason.ends_with("ocf/resource.d/test/Missing: No such file or directory"), "{reason}");
    let verdict = lab.act(("test", "NotExecutable"), "start", &[]).await;
    assert_eq!((verdict.rc, verdict.status), (OcfCode::INSUFFICIENT_PRIV, ExecStatus::Error));
    assert!(verdict.reason.unwrap().ends_with("NotExecutable: Permission denied"));
    let lab = Lab::with_agent("Garbage", "\u{1}\u{2}not a program", 0o755);
    let verdict = lab.act(("test", "Garbage"), "start", &[]).await;
    assert_eq!((verdict.rc, verdict.status), (OcfCode::NOT_INSTALLED, ExecStatus::NotInstalled));
}

#[tokio::test]
async fn odd_ends_of_agents_are_told_apart() {
    let lab = Lab::with_agent(
        "Odd",
        "#!/bin/sh\ncase $1 in signal) kill -9 $$;;\n\
                  stop) echo ocf-exit-reason:no disk >&2;; esac\nexit 77\n",
        0o755,
    );
    let reason = "Resource agent returned 77, which is not an OCF exit code";
    assert_eq!(lab.act(("test", "Odd"), "start", &[]).await, failed(OcfCode::UNKNOWN_ERROR, reason));
    assert_eq!(lab.act(("test", "Odd"), "stop", &[]).await, failed(OcfCode::UNKNOWN_ERROR, "no disk"));
    let verdict = lab.act(("test", "Odd"), "signal", &[]).await;
    assert_eq!((verdict.rc, verdict.status), (OcfCode::UNKNOWN_ERROR, ExecStatus::Error));
    assert_eq!(verdict.reason.as_deref(), Some("Resource agent interrupted by SIGKILL signal"));
}

#[test]
fn output_is_limited_and_a_daemon_that_keeps_the_pipe_does_not_hold_us() {
    let text = "#!/bin/sh\nyes | head -c 5000000\nsleep 120 &\necho $! >\"$0.pid\"\necho ocf-exit-reason:told >&2\nexit 1\n";
    let lab = Lab::with_agent("Loud", text, 0o755);
    let parameters = BTreeMap::new();
    let call = Call {
        provider: "test",
        agent: "Loud",
        resource: "r",
        action: "start",
        parameters: &parameters,
        timeout_ms: 0,
    };
    let invocation = ocf::invocation(&lab.finder, &call).unwrap();
    // Without timers, any timed wait for the daemon's output panics. Through `sh`, no ETXTBSY needs a timer for a retry.
    let runtime = tokio::runtime::Builder::new_current_thread().enable_io().build().unwrap();
    let arguments = vec![invocation.program.display().to_string()];
    let through_shell = run::Invocation { program: "/bin/sh".into(), arguments, ..invocation.clone() };
    let outcome = runtime.block_on(run::run(&through_shell, std::future::pending()));
    let daemon = std::fs::read_to_string(invocation.program.with_extension("pid")).unwrap();
    // Empty for a zombie.
    let command_line = std::fs::read(format!("/proc/{}/cmdline", daemon.trim())).unwrap_or_default();
    assert!(!command_line.is_empty(), "the result came only when the daemon had ended");
    assert_eq!(outcome.stdout.len(), 1 << 20);
    let verdict = ocf::verdict(&invocation, &outcome);
    assert_eq!(verdict, failed(OcfCode::UNKNOWN_ERROR, "told"));
    // Kill the agent's remaining children.
    let group = i32::try_from(outcome.pid.unwrap()).unwrap();
    nix::sys::signal::killpg(nix::unistd::Pid::from_raw(group), nix::sys::signal::Signal::SIGKILL).unwrap();
}

#[tokio::test]
async fn what_an_agent_leaves_talking_is_not_listened_to_for_ever() {
    let text = "#!/bin/sh\nprintf 'a\\0b\\033[1mc\\n'; yes >&2 &\nexit 0\n";
    let lab = Lab::with_agent("Leaves", text, 0o755);
    let parameters = BTreeMap::new();
    let call = Call {
        provider: "test",
        agent: "Leaves",
        resource: "r",
        action: "start",
        parameters: &parameters,
        timeout_ms: 15_000,
    };
    let invocation = ocf::invocation(&lab.finder, &call).unwrap();
    let run = run::run(&invocation, std::future::pending());
    let outcome = tokio::time::timeout(Duration::from_secs(10), run).await.unwrap();
    assert_eq!(outcome.end, End::Exited(0));
    assert_eq!(outcome.stdout, "ab\u{fffd}[1mc\n", "as text that a message can have in it");
}

/// With `on-fail=block`, the agent's children are not killed.
#[tokio::test]
async fn what_an_agent_has_started_is_spared_where_failures_block() {
    let lab = Lab::with_agent("Starter", "#!/bin/sh\nsleep 63 &\nsleep 64\n", 0o755);
    for (on_fail, left) in [("block", 1), ("restart", 0)] {
        let parameters = BTreeMap::from([("CRM_meta_on_fail".to_owned(), on_fail.to_owned())]);
        let (provider, agent, resource, action) = ("test", "Starter", "r", "start");
        let call = Call { provider, agent, resource, action, parameters: &parameters, timeout_ms: 300 };
        let outcome = run::run(&ocf::invocation(&lab.finder, &call).unwrap(), std::future::pending()).await;
        assert_eq!(outcome.end, End::TimedOut);
        assert_eq!((running("sleep 63"), running("sleep 64")), (left, left), "{on_fail}");
        if left > 0 {
            let group = nix::unistd::Pid::from_raw(i32::try_from(outcome.pid.unwrap()).unwrap());
            nix::sys::signal::killpg(group, nix::sys::signal::Signal::SIGKILL).unwrap();
        }
    }
}

/// A daemon's shutdown must not interrupt a start.
#[tokio::test]
async fn an_agent_outlives_who_runs_it() {
    let lab = Lab::with_agent("Slow", "#!/bin/sh\nsleep 0.5\ntouch \"$OCF_RESKEY_state\"\n", 0o755);
    let act = lab.act(("test", "Slow"), "start", &[]);
    assert!(tokio::time::timeout(Duration::from_millis(200), act).await.is_err());
    tokio::time::sleep(Duration::from_millis(800)).await;
    assert!(lab.path("state").exists());
}

/// An orphaned agent must not start a service after a probe has found it stopped.
#[tokio::test]
async fn what_a_daemon_has_left_is_ended_by_the_next_one() {
    let script = "#!/bin/sh\nuntil [ -e \"$OCF_RESKEY_state.due\" ]; do sleep 0.1; done\ntouch \"$OCF_RESKEY_state\"\n";
    let lab = Lab::with_agent("Slow", script, 0o755);
    let parameters = BTreeMap::from([("state".to_owned(), lab.path("state").display().to_string())]);
    let (provider, agent, resource, action) = ("test", "Slow", "a disk", "start");
    let call = Call { provider, agent, resource, action, parameters: &parameters, timeout_ms: 0 };
    let open = || Ledger::open(lab.path("ledger")).unwrap();
    let surroundings = AgentEnvironment::with(Vec::new()).with_ledger(open());
    let act = Standard::Ocf.run(&lab.finder, &surroundings, &call, std::future::pending());
    assert!(tokio::time::timeout(Duration::from_millis(200), act).await.is_err());
    // The daemon is dead.
    drop(surroundings);
    let mut orphans = open().kill_orphans();
    assert_eq!(
        orphans.iter().map(|one| (&*one.action, &*one.resource)).collect::<Vec<_>>(),
        [("start", "a disk")]
    );
    orphans[0].remains.wait().await;
    assert!(open().kill_orphans().is_empty());
    assert!(!lab.path("ledger").join(orphans[0].pid.to_string()).exists());
    std::fs::write(lab.path("state.due"), "").unwrap();
    tokio::time::sleep(Duration::from_millis(600)).await;
    assert!(!lab.path("state").exists());
    // An agent that exits normally leaves no orphan.
    let surroundings = AgentEnvironment::with(Vec::new()).with_ledger(open());
    let ended = Standard::Ocf.run(&lab.finder, &surroundings, &call, std::future::pending()).await;
    assert_eq!(ended.verdict.rc, OcfCode::OK);
    drop(surroundings);
    assert!(open().kill_orphans().is_empty() && lab.path("state").exists());
}

#[tokio::test]
async fn agents_find_the_surroundings_they_rely_on() {
    let text =
        "#!/bin/sh\necho \"$LC_ALL $PCMK_service $HA_LOGFILE $OCF_RESOURCE_TYPE [$NOTIFY_SOCKET] $PWD\"\n";
    let lab = Lab::with_agent("Looks", text, 0o755);
    let parameters = BTreeMap::new();
    let call = Call {
        provider: "test",
        agent: "Looks",
        resource: "r",
        action: "monitor",
        parameters: &parameters,
        timeout_ms: 0,
    };
    let surroundings = AgentEnvironment::of_daemon("pacemaker-execd", Some(Path::new("/log")), false);
    let mut invocation = surroundings.apply(ocf::invocation(&lab.finder, &call).unwrap());
    invocation.environment.push(("NOTIFY_SOCKET".into(), "/run/systemd/notify".into()));
    let outcome = run::run(&invocation, std::future::pending()).await;
    let folder = invocation.folder.display();
    assert_eq!(outcome.stdout, format!("C pacemaker-execd /log Looks [] {folder}\n"));
}

#[tokio::test]
async fn agents_do_not_inherit_the_priority_of_their_daemon() {
    let lab = Lab::with_agent("Priority", "#!/bin/sh\nnice; chrt -p $$ | grep -o 'SCHED_.*'\n", 0o755);
    // Both commands change only this thread.
    let thread = nix::unistd::gettid().to_string();
    for command in [&["renice", "--priority", "-10", "-p"][..], &["chrt", "--batch", "-p", "0"]] {
        if !std::process::Command::new(command[0])
            .args(&command[1..])
            .arg(&thread)
            .output()
            .unwrap()
            .status
            .success()
        {
            return dev_support::skip(&dev_support::Need::Root);
        }
    }
    let invocation = ocf::describe(&lab.finder, "test", "Priority").unwrap();
    // Alert agents run as another user.
    std::fs::set_permissions(lab.folder.path(), std::fs::Permissions::from_mode(0o755)).unwrap();
    for user in [None, Some((65_534.into(), 65_534.into()))] {
        let invocation = agents::Invocation { user, ..invocation.clone() };
        assert_eq!(run::run(&invocation, std::future::pending()).await.stdout, "0\nSCHED_OTHER\n");
    }
    assert!(!sys::process::has_default_priority(), "the daemon keeps its own");
}

#[tokio::test]
async fn a_run_can_be_cancelled() {
    let lab = Lab::with_agent("Slow", "#!/bin/sh\nsleep 30\n", 0o755);
    let parameters = BTreeMap::new();
    let call = Call {
        provider: "test",
        agent: "Slow",
        resource: "r",
        action: "monitor",
        parameters: &parameters,
        timeout_ms: 0,
    };
    let invocation = ocf::invocation(&lab.finder, &call).unwrap();
    let outcome = run::run(&invocation, tokio::time::sleep(Duration::from_millis(100))).await;
    let verdict = ocf::verdict(&invocation, &outcome);
    assert_eq!((verdict.rc, verdict.status), (OcfCode::OK, ExecStatus::Cancelled));
}

#[tokio::test]
async fn process_really_runs_and_really_ends() {
    let lab = Lab::new();
    let command = [("command", "sleep 300"), ("kill_after", "2")];
    let watched = [("command", "sleep 300"), ("CRM_meta_interval", "1000")];
    assert_eq!(lab.act(PROCESS, "monitor", &command).await, done(OcfCode::NOT_RUNNING));
    assert_eq!(lab.act(PROCESS, "start", &command).await, done(OcfCode::OK));
    let pid = || -> i32 {
        let text = std::fs::read_to_string(lab.path("pid")).unwrap();
        text.split_whitespace().next().unwrap().parse().unwrap()
    };
    let first = pid();
    let command_line = std::fs::read(format!("/proc/{first}/cmdline")).unwrap();
    assert_eq!(command_line, b"sleep\x00300\x00");
    assert_eq!(lab.act(PROCESS, "start", &command).await, done(OcfCode::OK));
    assert_eq!(pid(), first, "a second start must not start a second process");
    assert_eq!(lab.act(PROCESS, "monitor", &watched).await, done(OcfCode::OK));

    let kill =
        |pid| nix::sys::signal::kill(nix::unistd::Pid::from_raw(pid), nix::sys::signal::Signal::SIGKILL);
    kill(first).unwrap();
    tokio::time::sleep(Duration::from_millis(100)).await;
    let verdict = lab.act(PROCESS, "monitor", &watched).await;
    let reason = format!("process {first} of r:0 exited unexpectedly");
    assert_eq!(verdict, failed(OcfCode::UNKNOWN_ERROR, &reason));
    assert_eq!(lab.act(PROCESS, "monitor", &command).await, done(OcfCode::NOT_RUNNING));

    assert_eq!(lab.act(PROCESS, "start", &command).await, done(OcfCode::OK));
    let second = pid();
    assert_ne!(first, second);
    assert_eq!(lab.act(PROCESS, "stop", &command).await, done(OcfCode::OK));
    assert!(
        Process::new(second.to_string().parse().unwrap()).has_ended(),
        "the process must be gone after stop"
    );
    assert_eq!(lab.act(PROCESS, "stop", &command).await, done(OcfCode::OK));
    assert_eq!(lab.act(PROCESS, "monitor", &watched).await, done(OcfCode::NOT_RUNNING));
}

#[tokio::test]
async fn process_kills_what_does_not_listen() {
    let lab = Lab::new();
    let command = [("command", "sh -c 'trap \"\" TERM; while :; do sleep 1; done'"), ("kill_after", "1")];
    assert_eq!(lab.act(PROCESS, "start", &command).await, done(OcfCode::OK));
    let begin = Instant::now();
    assert_eq!(lab.act(PROCESS, "stop", &command).await, done(OcfCode::OK));
    assert!(begin.elapsed() >= Duration::from_secs(1));
    assert_eq!(lab.act(PROCESS, "monitor", &command).await, done(OcfCode::NOT_RUNNING));
}

#[tokio::test]
async fn process_leaves_nothing_behind() {
    let lab = Lab::new();
    let command = [("command", "sh -c 'sleep 62 & sleep 300'")];
    assert_eq!(lab.act(PROCESS, "start", &command).await, done(OcfCode::OK));
    let text = std::fs::read_to_string(lab.path("pid")).unwrap();
    let first: i32 = text.split_whitespace().next().unwrap().parse().unwrap();
    // Kill only the main process; its children run until the resource is stopped.
    nix::sys::signal::kill(nix::unistd::Pid::from_raw(first), nix::sys::signal::Signal::SIGKILL).unwrap();
    assert_eq!(running("sleep 62"), 1);
    assert_eq!(lab.act(PROCESS, "stop", &command).await, done(OcfCode::OK));
    tokio::time::sleep(Duration::from_millis(100)).await;
    assert_eq!(running("sleep 62"), 0);
}

#[tokio::test]
async fn a_pid_file_from_before_the_machine_was_started_says_nothing() {
    let lab = Lab::new();
    let command = [("command", "sleep 300"), ("CRM_meta_interval", "1000")];
    // Simulate PID reuse with the test's own process.
    let born = Process::own().stat().unwrap().starttime;
    std::fs::write(lab.path("pid"), format!("{} {born}", std::process::id())).unwrap();
    std::fs::write(lab.path("pid.boot"), "another").unwrap();
    assert_eq!(lab.act(PROCESS, "monitor", &command).await, done(OcfCode::NOT_RUNNING));
    assert_eq!(lab.act(PROCESS, "stop", &command).await, done(OcfCode::OK));
}

#[tokio::test]
async fn process_says_why_it_cannot() {
    let lab = Lab::new();
    let verdict = lab.act(PROCESS, "start", &[("command", "/no/such/program")]).await;
    assert_eq!(verdict, failed(OcfCode::UNKNOWN_ERROR, "command exited immediately: /no/such/program"));
    let verdict = lab.act(PROCESS, "start", &[]).await;
    assert_eq!(verdict, failed(OcfCode::NOT_CONFIGURED, "parameter 'command' is not set"));
}

#[tokio::test]
async fn agents_describe_themselves() {
    let lab = Lab::new();
    let catalogue = Catalogue::new(lab.finder.clone());
    assert_eq!(lab.finder.ocf_providers(), ["pacemaker", "systole"]);
    for provider in lab.finder.ocf_providers() {
        for agent in lab.finder.ocf_agents(&provider) {
            let description = catalogue.agent(Standard::Ocf, &provider, &agent).await.unwrap();
            assert_eq!(description.name, agent);
            assert!(["start", "stop", "monitor"].iter().all(|name| description.action(name).is_some()));
        }
    }
}

#[tokio::test]
async fn an_agent_is_asked_once_until_it_changes() {
    let metadata = |version: u32| format!("<resource-agent name='Counted' version='{version}'/>");
    let script = |version: u32| format!("#!/bin/sh\necho asked >>{{}}\necho \"{}\"\n", metadata(version));
    let lab = Lab::with_agent("Counted", "", 0o755);
    let (file, asked) = (lab.finder.ocf_agent("test", "Counted").unwrap(), lab.path("asked"));
    let write = |text: &str, age_s: u64| {
        std::fs::write(&file, text.replace("{}", &asked.to_string_lossy())).unwrap();
        let time = std::time::SystemTime::now() - Duration::from_secs(age_s);
        std::fs::File::options().write(true).open(&file).unwrap().set_modified(time).unwrap();
    };
    let catalogue = Catalogue::new(lab.finder.clone());
    write(&script(1), 20);
    for _ in 0..3 {
        let description = catalogue.agent(Standard::Ocf, "test", "Counted").await.unwrap();
        assert_eq!(description.version.as_deref(), Some("1"));
    }
    write(&script(2), 10);
    assert_eq!(
        catalogue.agent(Standard::Ocf, "test", "Counted").await.unwrap().version.as_deref(),
        Some("2")
    );
    assert_eq!(std::fs::read_to_string(&asked).unwrap().lines().count(), 2);
    let missing = catalogue.agent(Standard::Ocf, "test", "Missing").await.unwrap_err().to_string();
    assert!(missing.ends_with("test/Missing: No such file or directory"), "{missing}");
    write("#!/bin/sh\nexit 3\n", 5);
    let failed = catalogue.agent(Standard::Ocf, "test", "Counted").await.unwrap_err().to_string();
    assert!(failed.ends_with("test/Counted: meta-data action returned error code 3"), "{failed}");
    write("#!/bin/sh\necho hello\n", 1);
    let nonsense = catalogue.agent(Standard::Ocf, "test", "Counted").await.unwrap_err().to_string();
    assert!(nonsense.contains("test/Counted: meta-data is not XML"), "{nonsense}");
}

#[tokio::test]
async fn an_agent_that_cannot_describe_itself_is_not_asked_each_time() {
    let lab = Lab::with_agent(
        "Broken",
        "#!/bin/sh\necho >>\"$OCF_ROOT/asked\"; echo '<resource-agent><parameters>'",
        0o755,
    );
    let catalogue = Catalogue::new(lab.finder.clone());
    let ask = async || catalogue.agent(Standard::Ocf, "test", "Broken").await.unwrap_err().to_string();
    let asked = || std::fs::read_to_string(lab.finder.ocf_root.join("asked")).unwrap().lines().count();
    let error = ask().await;
    assert!(error.contains("test/Broken: meta-data is not XML"), "{error}");
    assert_eq!((ask().await, asked()), (error.clone(), 1));
    // A modified file invalidates the cached result.
    let file =
        std::fs::File::options().write(true).open(lab.finder.ocf_agent("test", "Broken").unwrap()).unwrap();
    file.set_modified(std::time::SystemTime::now() - Duration::from_secs(60)).unwrap();
    drop(file);
    assert_eq!((ask().await, asked()), (error, 2));
}

#[tokio::test]
async fn a_nagios_plugin_starts_when_its_check_passes() {
    // Passes only at its second check.
    let script = "#!/bin/sh\n[ $1 = --version ] && exit\necho >> $2\n[ $(wc -l < $2) = 2 ] || exit 2\n";
    let lab = Lab::with_agent("check", script, 0o755);
    let finder = Finder { nagios_path: vec![lab.path("ocf/resource.d/test")], ..Finder::default() };
    for (action, interval, rc) in [
        ("monitor", "0", OcfCode::NOT_RUNNING),
        ("start", "0", OcfCode::OK),
        ("monitor", "1000", OcfCode::UNKNOWN_ERROR),
        ("stop", "0", OcfCode::OK),
    ] {
        let parameters = &BTreeMap::from([
            ("CRM_meta_interval".to_owned(), interval.to_owned()),
            ("file".to_owned(), lab.path("checks").display().to_string()),
        ]);
        let call =
            Call { provider: "", agent: "check", resource: "r", action, parameters, timeout_ms: 600_000 };
        let result = Standard::Nagios
            .run(&finder, &AgentEnvironment::with(Vec::new()), &call, std::future::pending())
            .await;
        assert_eq!(result.verdict.rc, rc, "{action} {interval}");
    }
}
