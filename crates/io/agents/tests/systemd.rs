// SPDX-License-Identifier: GPL-2.0-or-later
//! Tests systemd resources against a mock systemd. Needs `dbus-daemon`.

use crate::mock::Systemd;
use agents::{AgentEnvironment, Call, Finder, Standard, Verdict};
use model::{ExecStatus, OcfCode};
use std::collections::BTreeMap;
use std::time::Duration;

pub struct Lab {
    pub systemd: Systemd,
    pub finder: Finder,
}

impl Lab {
    pub async fn new() -> Option<Lab> {
        let systemd = Systemd::new().await?;
        let finder = Finder { units: systemd.units(), init: systemd.settings(), ..Finder::default() };
        Some(Lab { systemd, finder })
    }

    async fn act(&self, standard: Standard, agent: &str, action: &str) -> Verdict {
        self.act_within(30_000, standard, agent, action).await
    }

    /// Runs an action that is expected to time out.
    pub async fn in_vain(&self, standard: Standard, agent: &str, action: &str) -> Verdict {
        self.act_within(2_000, standard, agent, action).await
    }

    pub async fn act_within(
        &self,
        timeout_ms: u64,
        standard: Standard,
        agent: &str,
        action: &str,
    ) -> Verdict {
        let (parameters, provider, resource) = (BTreeMap::new(), "", "r");
        let call = Call { provider, agent, resource, action, parameters: &parameters, timeout_ms };
        let surroundings = AgentEnvironment::with(Vec::new());
        standard.run(&self.finder, &surroundings, &call, std::future::pending()).await.verdict
    }

    pub async fn unit(&self, agent: &str, action: &str) -> Verdict {
        self.act(Standard::Systemd, agent, action).await
    }
}

fn verdict(rc: OcfCode, status: ExecStatus, reason: &str) -> Verdict {
    Verdict { rc, status, reason: Some(reason.to_owned()).filter(|reason| !reason.is_empty()) }
}

pub fn ok() -> Verdict {
    verdict(OcfCode::OK, ExecStatus::Done, "")
}

#[tokio::test]
async fn a_unit_is_started_watched_and_stopped() {
    let Some(lab) = Lab::new().await else { return };
    let stopped = verdict(OcfCode::NOT_RUNNING, ExecStatus::Done, "inactive");
    for name in ["good", "good.service", "plain", "many@1"] {
        assert_eq!(lab.unit(name, "monitor").await, stopped, "{name}");
        lab.systemd.asked();
        assert_eq!(lab.unit(name, "start").await, ok(), "{name}");
        let unit = format!("{}.service", name.trim_end_matches(".service"));
        // systemd reads the drop-in by itself for a unit that it had unloaded.
        let reload = if name == "plain" { "" } else { "reload " };
        assert_eq!(lab.systemd.asked(), format!("{reload}start:{unit}"));
        let settings = lab.systemd.settings().join(format!("{unit}.d/50-pacemaker.conf"));
        assert!(std::fs::read_to_string(&settings).unwrap().ends_with("[Service]\nRestart=no\n"));
        assert_eq!(lab.unit(name, "status").await, ok(), "{name}");
        assert_eq!(lab.unit(name, "stop").await, ok(), "{name}");
        assert!(!settings.exists());
        assert_eq!(lab.unit(name, "monitor").await, stopped, "{name}");
        // The drop-in is removed first: at system shutdown it would make the unit wait for the cluster.
        assert_eq!(lab.systemd.asked(), format!("reload stop:{unit}"));
    }
}

#[tokio::test]
async fn neither_a_missing_reload_nor_a_start_limit_fails_a_start() {
    let Some(lab) = Lab::new().await else { return };
    for name in ["generated", "limited", "limited"] {
        assert_eq!(lab.unit(name, "start").await, ok(), "{name}");
    }
}

/// A lab like the executor, with `good` started.
async fn deferring() -> Option<Lab> {
    let mut lab = Lab::new().await?;
    lab.finder.units = lab.finder.units.deferring_reloads();
    assert_eq!(lab.unit("good", "start").await, ok());
    lab.systemd.asked();
    Some(lab)
}

#[tokio::test]
async fn a_restart_needs_no_reload_and_a_stop_does_not_wait_for_one() {
    let Some(lab) = deferring().await else { return };
    for action in ["stop", "start", "stop"] {
        assert_eq!(lab.unit("good", action).await, ok());
        assert_eq!(lab.systemd.asked(), format!("{action}:good.service"));
    }
    let reloaded = async {
        while lab.systemd.asked() != "reload" {
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(30), reloaded).await.unwrap();
}

#[tokio::test]
async fn a_stop_reloads_first_while_the_cluster_is_being_stopped() {
    let Some(lab) = deferring().await else { return };
    // Loads the unit.
    lab.unit("pacemaker", "monitor").await;
    lab.systemd.change("pacemaker.service", "deactivating", "stop", true).await;
    assert_eq!(lab.unit("good", "stop").await, ok());
    assert_eq!(lab.systemd.asked(), "reload stop:good.service");
}

#[tokio::test]
async fn an_answer_waits_for_the_job_and_no_longer() {
    let Some(lab) = Lab::new().await else { return };
    // Polling will always find a job, so only its signal can end the wait.
    lab.unit("good", "monitor").await;
    lab.systemd.change("good.service", "inactive", "running", true).await;
    assert_eq!(lab.unit("good", "start").await, ok());
    lab.systemd.asked();
    let (start, monitor) = tokio::join!(lab.unit("slow", "start"), async {
        while !lab.systemd.asked().contains("start:") {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
        lab.unit("slow", "monitor").await
    });
    assert_eq!((start, monitor), (ok(), ok()), "who looks while it starts waits, too");
}

#[tokio::test]
async fn a_unit_that_may_still_start_is_not_reported_as_stopped() {
    let Some(lab) = Lab::new().await else { return };
    assert_eq!(lab.unit("good", "monitor").await.rc, OcfCode::NOT_RUNNING);
    lab.systemd.queue_start("good.service").await;
    let (unit, service) = tokio::join!(
        lab.in_vain(Standard::Systemd, "good", "monitor"),
        lab.in_vain(Standard::Service, "good", "monitor")
    );
    assert_eq!((unit.status, service.status), (ExecStatus::Timeout, ExecStatus::Timeout));
    assert!(lab.systemd.is_queued("good.service").await, "a probe changes nothing");
    lab.systemd.change("good.service", "failed", "failed-before-auto-restart", false).await;
    assert_eq!(lab.in_vain(Standard::Systemd, "good", "monitor").await.status, ExecStatus::Timeout);
}

#[tokio::test]
async fn a_probe_reports_the_outcome_of_a_queued_job() {
    let Some(lab) = Lab::new().await else { return };
    lab.unit("good", "monitor").await;
    for (state, rc) in [("inactive", OcfCode::NOT_RUNNING), ("active", OcfCode::OK)] {
        lab.systemd.queue_start("good.service").await;
        let (probe, ()) = tokio::join!(lab.unit("good", "monitor"), async {
            tokio::time::sleep(Duration::from_millis(300)).await;
            lab.systemd.change("good.service", state, "", false).await;
        });
        assert_eq!((probe.rc, probe.status), (rc, ExecStatus::Done), "{state}");
    }
}

#[tokio::test]
async fn a_stop_leaves_no_queued_job() {
    let Some(lab) = Lab::new().await else { return };
    // systemd refuses to stop `none`, whose file has gone, but keeps its job.
    for name in ["good.service", "none.service"] {
        lab.unit(name, "monitor").await;
        lab.systemd.queue_start(name).await;
        assert_eq!(lab.unit(name, "stop").await, ok(), "{name}");
        assert!(!lab.systemd.is_queued(name).await, "{name}");
    }
}

#[tokio::test]
async fn lost_replies_fail_no_action_and_skip_no_reload() {
    let Some(lab) = Lab::new().await else { return };
    lab.systemd.drop_replies();
    assert_eq!(lab.unit("good", "start").await, ok());
    assert_eq!(lab.unit("good", "monitor").await, ok());
    assert_eq!(lab.unit("good", "stop").await, ok());
    let (start, stop) = ("start:good.service", "stop:good.service");
    assert_eq!(lab.systemd.asked(), format!("reload {start} {start} reload {stop} {stop}"));
}

#[tokio::test]
async fn a_oneshot_service_runs_once_whether_the_request_or_the_reply_is_lost() {
    for fault in [Systemd::drop_replies, Systemd::drop_request] {
        let Some(lab) = Lab::new().await else { return };
        fault(&lab.systemd);
        assert_eq!(lab.unit("once", "start").await.rc, OcfCode::OK);
        assert_eq!(lab.systemd.asked(), "reload start:once.service");
        assert!(!lab.systemd.is_held());
    }
}

#[tokio::test]
async fn lost_signals_are_made_up_for_by_polling() {
    let Some(lab) = Lab::new().await else { return };
    lab.systemd.drop_signals();
    let (start, monitor) = tokio::join!(lab.unit("slow", "start"), async {
        while !lab.systemd.asked().contains("start") {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
        lab.unit("slow", "monitor").await
    });
    assert_eq!((start, monitor), (ok(), ok()));
    assert_eq!(lab.unit("slow", "stop").await, ok());
    let failed = "systemd unit broken.service is failed after its start (exit-code)";
    assert_eq!(lab.unit("broken", "start").await, verdict(OcfCode::UNKNOWN_ERROR, ExecStatus::Done, failed));
}

#[tokio::test]
async fn actions_wait_for_a_systemd_that_is_gone_for_seconds() {
    let Some(lab) = Lab::new().await else { return };
    assert_eq!((lab.unit("good", "start").await, lab.unit("plain", "start").await), (ok(), ok()));
    let actions = async {
        tokio::time::sleep(Duration::from_millis(100)).await;
        tokio::join!(lab.unit("good", "monitor"), lab.unit("plain", "stop"), lab.unit("slow", "start"))
    };
    let ((), verdicts) = tokio::join!(lab.systemd.vanish(Duration::from_secs(6)), actions);
    assert_eq!(verdicts, (ok(), ok(), ok()));
}

#[tokio::test]
async fn what_goes_wrong_is_told() {
    let Some(lab) = Lab::new().await else { return };
    let error = |reason| verdict(OcfCode::UNKNOWN_ERROR, ExecStatus::Error, reason);
    let missing =
        verdict(OcfCode::NOT_INSTALLED, ExecStatus::NotInstalled, "systemd unit none.service not found");
    assert_eq!(lab.unit("none", "start").await, missing);
    assert_eq!(lab.unit("none", "stop").await, ok());
    assert_eq!(std::fs::read_dir(lab.systemd.settings()).unwrap().count(), 0);
    assert_eq!(lab.unit("masked", "start").await, error("systemd unit masked.service is masked"));
    let job = "systemd start job for broken.service failed with result 'failed' (exit-code)";
    // The executor repeats only such a failure after a head start (rule T9).
    let own_failure = |reason| verdict(OcfCode::UNKNOWN_ERROR, ExecStatus::Done, reason);
    assert_eq!(lab.unit("broken", "start").await, own_failure(job));
    let failed = verdict(OcfCode::NOT_RUNNING, ExecStatus::Done, "failed (exit-code)");
    assert_eq!(lab.unit("broken", "monitor").await, failed);
    let later = "systemd unit short-lived.service is failed after its start (exit-code)";
    assert_eq!(lab.unit("short-lived", "start").await, own_failure(later));
    let ended = verdict(OcfCode::OK, ExecStatus::Done, "systemd unit once.service has run to its end");
    assert_eq!(lab.unit("once", "start").await, ended);
    assert_eq!(lab.unit("stubborn", "start").await, ok());
    let late = "systemd did not complete stop of stubborn.service within 2s";
    assert_eq!(
        lab.in_vain(Standard::Systemd, "stubborn", "stop").await,
        verdict(OcfCode::UNKNOWN_ERROR, ExecStatus::Timeout, late)
    );
    let unknown = lab.unit("good", "promote").await;
    assert_eq!((unknown.rc, unknown.status), (OcfCode::UNIMPLEMENT_FEATURE, ExecStatus::Error));
    assert_eq!(lab.unit("../good", "start").await.rc, OcfCode::NOT_INSTALLED);
}

#[tokio::test]
async fn units_are_listed_and_described() {
    let Some(lab) = Lab::new().await else { return };
    let names = Standard::Systemd.agents(&lab.finder, None).await;
    let all = "broken Early.timer good many@ masked once plain short-lived slow stubborn";
    assert_eq!(names.join(" "), all);
    assert!(Standard::Systemd.is_available(&lab.finder).await);
    for (name, is_there) in [("good", true), ("many@", true), ("masked", true), ("none", false)] {
        assert_eq!(Standard::Systemd.has(&lab.finder, "", name).await, is_there, "{name}");
    }
    let text = Standard::Systemd
        .metadata(&lab.finder, "", "many@", &AgentEnvironment::with(Vec::new()))
        .await
        .unwrap();
    assert!(text.contains("<resource-agent name=\"many@\" version=\"0.1\">"), "{text}");
    let description = agents::Description::parse(&text).unwrap();
    assert_eq!(description.long.as_deref(), Some("The <many@pacemaker.service>"));
    let missing = Standard::Systemd
        .metadata(&lab.finder, "", "none", &AgentEnvironment::with(Vec::new()))
        .await
        .unwrap_err();
    assert_eq!(missing.to_string(), "systemd unit none not found");
}

#[tokio::test]
async fn a_service_is_a_script_or_a_unit() {
    let Some(lab) = Lab::new().await else { return };
    assert_eq!(lab.act(Standard::Service, "good", "start").await, ok());
    assert_eq!(lab.systemd.asked(), "reload start:good.service");
    let script = lab.finder.init_script("plain").unwrap();
    std::fs::write(&script, "#!/bin/sh\nexit 3\n").unwrap();
    std::fs::set_permissions(&script, std::os::unix::fs::PermissionsExt::from_mode(0o755)).unwrap();
    assert_eq!(lab.act(Standard::Service, "plain", "monitor").await.rc, OcfCode::NOT_RUNNING);
    assert_eq!(lab.systemd.asked(), "");
    assert_eq!(Standard::Service.resolved(&lab.finder, "none").await, Standard::Lsb);
}

#[tokio::test]
async fn without_systemd_nothing_is_there() {
    let folder = tempfile::tempdir().unwrap();
    let address = format!("unix:path={}/none", folder.path().display());
    let at = |run: &str| Finder {
        units: agents::systemd::Units::at(&address, folder.path().join(run), folder.path().into()),
        ..Finder::default()
    };
    let act = async |finder: &Finder, action: &str| {
        let parameters = BTreeMap::new();
        let call = Call {
            provider: "",
            agent: "web",
            resource: "r",
            action,
            parameters: &parameters,
            timeout_ms: 1_000,
        };
        let surroundings = AgentEnvironment::with(Vec::new());
        Standard::Systemd.run(finder, &surroundings, &call, std::future::pending()).await.verdict
    };
    // systemd did not boot this host.
    let absent = at("run");
    let reason = "This machine was not started by systemd";
    let not_installed = verdict(OcfCode::NOT_INSTALLED, ExecStatus::NotInstalled, reason);
    assert_eq!(act(&absent, "monitor").await, not_installed);
    assert_eq!(act(&absent, "stop").await, ok());
    assert!(!Standard::Systemd.is_available(&absent).await);
    assert_eq!(Standard::Service.resolved(&absent, "web").await, Standard::Lsb);
    // systemd booted the host but is unreachable. `service` must not resolve to `lsb`.
    let unreachable = at("");
    assert_eq!(Standard::Service.resolved(&unreachable, "web").await, Standard::Systemd);
    let verdict = act(&unreachable, "stop").await;
    assert_eq!((verdict.rc, verdict.status), (OcfCode::UNKNOWN_ERROR, ExecStatus::Error));
    let reason = verdict.reason.unwrap();
    assert!(
        reason.starts_with("Unable to stop systemd unit web.service: No D-Bus connection at "),
        "{reason}"
    );
}

#[tokio::test]
async fn a_service_settles_whatever_its_type_but_not_beyond_its_timeout() {
    let Some(lab) = Lab::new().await else { return };
    let parameters = BTreeMap::from([(model::unit::SETTLE_PARAMETER.to_owned(), "true".to_owned())]);
    let surroundings = AgentEnvironment::with(Vec::new());
    let start = async |agent, timeout_ms| {
        let (provider, resource, action, began) = ("", "r", "start", std::time::Instant::now());
        let call = Call { provider, agent, resource, action, parameters: &parameters, timeout_ms };
        let ended = Standard::Systemd.run(&lab.finder, &surroundings, &call, std::future::pending()).await;
        assert_eq!(ended.verdict, ok(), "{agent}");
        began.elapsed()
    };
    let (simple, notifying, _) =
        tokio::join!(start("plain", 60_000), start("good", 60_000), start("many@1", 2_000));
    assert!(simple.min(notifying) >= model::unit::SETTLING_TIME);
}
