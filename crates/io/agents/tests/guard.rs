// SPDX-License-Identifier: GPL-2.0-or-later
//! Tests the guard's files, and the jobs of timers, against the mock systemd. The lab tests what the real one makes of them.

use crate::systemd::{Lab, ok};
use agents::Standard;
use model::unit::END_COPY_ACTION;
use model::{ExecStatus, OcfCode};
use std::fs;
use std::path::Path;
use tokio::sync::watch;

async fn packaged() -> Option<Lab> {
    let lab = Lab::new().await?;
    let root = lab.systemd.root();
    for folder in ["usr/lib/systole", "etc/systemd/system"] {
        fs::create_dir_all(root.join(folder)).unwrap();
    }
    fs::write(root.join("usr/lib/systole/guard.conf"), "").unwrap();
    Some(lab)
}

fn names_in(folder: &Path) -> String {
    let entries = fs::read_dir(folder).into_iter().flatten();
    let mut names = Vec::from_iter(entries.map(|entry| entry.unwrap().file_name().into_string().unwrap()));
    names.sort();
    names.join(" ")
}

impl Lab {
    async fn guard(&self, names: &[&str]) {
        self.finder.units.guard(&names.iter().map(ToString::to_string).collect()).await;
    }

    /// Guards and probes units, and returns the reports of their second copies.
    async fn watch(&self, names: &[&str]) -> watch::Receiver<String> {
        self.guard(names).await;
        for name in names {
            self.unit(name, "monitor").await;
        }
        let (units, (report, reports)) = (self.finder.units.clone(), watch::channel(String::new()));
        let report = move |copies| drop(report.send_replace(Vec::from_iter(copies).join(" ")));
        tokio::spawn(async move { units.report_second_copies(report).await });
        reports
    }

    fn guarded(&self) -> String {
        names_in(&self.systemd.root().join("etc/systemd/system"))
    }

    fn permitted(&self) -> String {
        names_in(&self.systemd.root().join("run/systole-guard"))
    }

    /// Changes a unit as an administrator or a timer would.
    async fn set_state(&self, name: &str, state: &'static str) {
        self.unit(name, "status").await;
        self.systemd.change(name, state, "", false).await;
    }
}

#[tokio::test]
async fn a_unit_is_guarded_from_its_probe_until_the_configuration_releases_it() {
    let Some(lab) = packaged().await else { return };
    lab.unit("plain", "monitor").await;
    lab.unit("srv.mount", "monitor").await;
    lab.systemd.asked();
    lab.guard(&["good", "plain", "srv.mount", "../x"]).await;
    assert_eq!(lab.systemd.asked(), "reload", "although systemd sees no need for it");
    assert_eq!(lab.guarded(), "plain.service.d");
    lab.unit("good", "monitor").await;
    assert_eq!((&*lab.guarded(), &*lab.permitted()), ("good.service.d plain.service.d", ""));

    let own = lab.systemd.root().join("etc/systemd/system/good.service.d");
    fs::write(own.join("override.conf"), "").unwrap();
    let next_executor = lab.systemd.units();
    next_executor.guard(&["plain".to_owned()].into()).await;
    assert_eq!((&*lab.guarded(), &*names_in(&own)), ("good.service.d plain.service.d", "override.conf"));
    next_executor.guard(&[].into()).await;
    assert_eq!(lab.guarded(), "good.service.d");
}

#[tokio::test]
async fn an_umbrella_is_guarded_only_if_its_parts_are_resources() {
    let Some(lab) = packaged().await else { return };
    lab.guard(&["umbrella"]).await;
    lab.unit("umbrella", "monitor").await;
    assert_eq!(lab.guarded(), "");
    for (names, guarded) in [(&["umbrella", "many@1"][..], "umbrella.service.d"), (&["umbrella"], "")] {
        lab.guard(names).await;
        assert_eq!(lab.guarded(), guarded);
    }
}

#[tokio::test]
async fn a_refused_umbrella_whose_part_runs_is_found_running() {
    let Some(lab) = packaged().await else { return };
    // The unit has got its part after its guard.
    let drop_ins = lab.systemd.root().join("etc/systemd/system/umbrella.service.d");
    let link = || {
        fs::create_dir(&drop_ins).unwrap();
        std::os::unix::fs::symlink("guard.conf", drop_ins.join("40-systole-guard.conf")).unwrap();
    };
    lab.guard(&["umbrella"]).await;
    lab.set_state("many@1.service", "active").await;
    link();
    let probe = lab.unit("umbrella", "monitor").await;
    assert_eq!((probe.rc, &*lab.guarded()), (OcfCode::NOT_RUNNING, ""), "the part was started by itself");

    link();
    lab.systemd.note_refusal();
    for _ in 0..2 {
        assert_eq!((lab.unit("umbrella", "monitor").await, &*lab.guarded()), (ok(), ""));
    }
    assert_eq!(lab.unit("umbrella", "stop").await, ok());
    assert_eq!(lab.unit("umbrella", "monitor").await.rc, OcfCode::NOT_RUNNING);
}

#[tokio::test]
async fn a_unit_is_permitted_while_the_cluster_runs_it() {
    let Some(lab) = packaged().await else { return };
    assert_eq!((lab.unit("good", "start").await, &*lab.permitted()), (ok(), "good.service"));
    assert_eq!((lab.unit("good", "stop").await, &*lab.permitted()), (ok(), ""));
    for (state, permitted) in [("active", "good.service"), ("inactive", "")] {
        lab.set_state("good.service", state).await;
        lab.unit("good", "monitor").await;
        assert_eq!(lab.permitted(), permitted, "after a probe that finds it {state}");
    }
}

#[tokio::test]
async fn a_permit_that_cannot_be_written_lifts_the_guard() {
    let Some(lab) = packaged().await else { return };
    lab.unit("good", "monitor").await;
    lab.guard(&["good"]).await;
    fs::write(lab.systemd.root().join("run"), "no folder").unwrap();
    assert_eq!((lab.unit("good", "start").await, &*lab.guarded()), (ok(), ""));
}

#[tokio::test]
async fn a_service_is_guarded_only_if_its_socket_is_a_resource() {
    let Some(lab) = packaged().await else { return };
    lab.unit("activated", "monitor").await;
    for (names, guarded) in
        [(&["activated", "activated.socket"][..], "activated.service.d"), (&["activated"], "")]
    {
        lab.guard(names).await;
        assert_eq!(lab.guarded(), guarded);
    }
}

#[tokio::test]
async fn a_second_copy_is_reported_and_stopped_only_on_request() {
    let Some(lab) = packaged().await else { return };
    let mut reports = lab.watch(&["good", "plain", "many@1", "umbrella"]).await;
    assert_eq!(lab.unit("good", "start").await, ok());
    lab.systemd.asked();
    // The unit that the cluster runs needs the first. The last has no guard.
    for name in ["plain", "many@1", "umbrella"] {
        lab.set_state(&format!("{name}.service"), "active").await;
    }
    reports.wait_for(|units| units == "many@1 umbrella").await.unwrap();
    for name in ["good", "plain"] {
        assert_eq!(lab.unit(name, END_COPY_ACTION).await.rc, OcfCode::UNKNOWN_ERROR);
    }
    assert_eq!(lab.systemd.jobs(), "");
    assert_eq!(lab.unit("many@1", END_COPY_ACTION).await, ok());
    assert_eq!(lab.systemd.jobs(), "stop:many@1.service");
    reports.wait_for(|units| units == "umbrella").await.unwrap();
    lab.guard(&[]).await;
    reports.wait_for(String::is_empty).await.unwrap();
}

#[tokio::test]
async fn a_copy_is_not_stopped_if_that_would_stop_a_resource() {
    let Some(lab) = packaged().await else { return };
    let _reports = lab.watch(&["umbrella", "many@1"]).await;
    assert_eq!(lab.unit("many@1", "start").await, ok());
    lab.set_state("umbrella.service", "active").await;
    let reason = "the stop of systemd unit umbrella.service would also stop many@1.service";
    assert_eq!(lab.unit("umbrella", END_COPY_ACTION).await.reason.as_deref(), Some(reason));
    assert_eq!(lab.unit("many@1", "stop").await, ok());
    assert!(!lab.systemd.asked().contains("stop:umbrella.service"));
    lab.unit("umbrella", END_COPY_ACTION).await;
    assert_eq!(lab.systemd.jobs(), "stop:umbrella.service");
}

#[tokio::test]
async fn a_copy_that_its_socket_revives_at_once_is_stopped_only_once() {
    let Some(lab) = packaged().await else { return };
    lab.guard(&["activated"]).await;
    lab.unit("activated", "monitor").await;
    for stops in [1, 0] {
        lab.set_state("activated.service", "active").await;
        lab.unit("activated", END_COPY_ACTION).await;
        assert_eq!(lab.systemd.asked().matches("stop:activated.service").count(), stops);
    }
}

#[tokio::test]
async fn a_copy_from_maintenance_is_reported_unless_a_probe_has_found_it() {
    let Some(lab) = packaged().await else { return };
    let names = ["good", "many@1"];
    let mut reports = lab.watch(&names).await;
    lab.guard(&[]).await;
    for name in names {
        lab.set_state(&format!("{name}.service"), "active").await;
    }
    assert_eq!(lab.unit("good", "monitor").await, ok());
    lab.guard(&names).await;
    reports.wait_for(|units| units == "many@1").await.unwrap();
    let reason = lab.unit("many@1", END_COPY_ACTION).await.reason.unwrap();
    assert!(reason.contains("was started in maintenance"), "it may be the only one: {reason}");
}

#[tokio::test]
async fn a_unit_that_an_agent_may_have_started_is_no_second_copy() {
    let Some(lab) = packaged().await else { return };
    let reports = lab.watch(&["plain"]).await;
    while lab.permitted() != "plain.service" {
        lab.act_within(8_000, Standard::Lsb, "missing", "start").await;
        lab.set_state("plain.service", "active").await;
    }
    assert_eq!(lab.unit("plain", END_COPY_ACTION).await.rc, OcfCode::UNKNOWN_ERROR);
    assert_eq!(*reports.borrow(), "");
}

#[tokio::test]
async fn the_stop_of_a_timer_covers_its_job() {
    let Some(lab) = packaged().await else { return };
    for name in ["good", "stubborn"] {
        assert_eq!(lab.unit(&format!("{name}.timer"), "start").await, ok());
        lab.set_state(&format!("{name}.service"), "activating").await;
    }
    lab.systemd.asked();
    assert_eq!(lab.unit("good.timer", "stop").await, ok());
    assert_eq!(lab.systemd.jobs(), "stop:good.timer stop:good.service");
    lab.set_state("stubborn.timer", "inactive").await;
    let probe = lab.unit("stubborn.timer", "monitor").await;
    let reason = "systemd unit stubborn.timer has stopped, but stubborn.service still runs";
    assert_eq!((probe.rc, probe.reason.as_deref()), (OcfCode::UNKNOWN_ERROR, Some(reason)));

    lab.set_state("good.service", "activating").await;
    let probe = lab.unit("good.timer", "monitor").await;
    assert_eq!(probe.rc, OcfCode::NOT_RUNNING, "a job that the cluster's timer has not started");
}

#[tokio::test]
async fn a_job_that_outlasts_or_refuses_its_stop_does_not_fail_that_of_its_timer() {
    let Some(lab) = packaged().await else { return };
    for name in ["stubborn", "protected"] {
        let timer = format!("{name}.timer");
        assert_eq!(lab.unit(&timer, "start").await, ok());
        lab.set_state(&format!("{name}.service"), "activating").await;
        let reason = format!("systemd unit {timer} has stopped, but {name}.service still runs");
        let stop = lab.act_within(8_000, Standard::Systemd, &timer, "stop").await;
        assert_eq!((stop.rc, stop.status, stop.reason), (OcfCode::OK, ExecStatus::Done, Some(reason)));
        assert_eq!(lab.unit(&timer, "monitor").await.rc, OcfCode::NOT_RUNNING);
    }
}

#[tokio::test]
async fn a_triggered_service_that_is_a_resource_is_left_to_the_cluster() {
    let Some(lab) = packaged().await else { return };
    for (name, action) in [("good.timer", "start"), ("good", "start"), ("good", "stop")] {
        assert_eq!(lab.unit(name, action).await, ok());
        assert_eq!(lab.permitted(), "good.service good.timer");
    }
    assert_eq!(lab.unit("good", "start").await, ok());
    lab.systemd.asked();
    assert_eq!((lab.unit("good.timer", "stop").await, &*lab.permitted()), (ok(), "good.service"));
    assert_eq!(lab.systemd.jobs(), "stop:good.timer");
}

#[tokio::test]
async fn a_resource_that_its_trigger_has_revived_is_stopped_with_that() {
    let Some(lab) = packaged().await else { return };
    lab.guard(&["good.timer", "good"]).await;
    for (name, action) in [("good.timer", "start"), ("good", "start"), ("good", "stop")] {
        assert_eq!(lab.unit(name, action).await, ok());
    }
    lab.set_state("good.service", "active").await;
    assert_eq!((lab.unit("good.timer", "stop").await, &*lab.permitted()), (ok(), ""));
    assert!(lab.systemd.jobs().ends_with("stop:good.timer stop:good.service"));
}
