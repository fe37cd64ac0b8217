// SPDX-License-Identifier: GPL-2.0-or-later
//! The runner with cells that boot no machines.

use super::*;
use crate::stack::DEBIAN;
use anyhow::bail;
use clap::Parser as _;
use std::sync::Barrier;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::time::Duration;
use tempfile::TempDir;

#[derive(clap::Parser)]
struct Line {
    #[command(flatten)]
    arguments: Arguments,
}

fn runner(folder: &TempDir, line: &str) -> Runner {
    let words = || ["demo"].into_iter().chain(line.split_whitespace()).map(str::to_owned);
    let stack = Stack::new(LabPaths::new(folder.path(), "lab").unwrap(), Some(DEBIAN));
    Runner {
        command: selection::essence(words()),
        ..Runner::new("demo", Line::parse_from(words()).arguments, stack)
    }
}

fn report<'a>(folder: &TempDir, line: &str, cells: impl IntoIterator<Item = Cell<'a>>) -> (String, u8) {
    runner(folder, line).run(cells).unwrap().report("demo", Duration::from_secs(65))
}

/// Cells that pass, except for the one with this name.
fn cells(failing: &str) -> [Cell<'_>; 3] {
    ["a/x", "b/x", "b/y"].map(|name| {
        Cell::new(name, move |_| verdict("1 s".to_owned(), (name == failing).then(|| "wrong".to_owned())))
    })
}

/// A cell whose entry is the number of its cluster.
fn booting<'a>(name: &str, boots: &'a AtomicUsize) -> Cell<'a> {
    Cell::new(name, |slot| Ok(slot.cluster(|_| Ok(boots.fetch_add(1, Relaxed)), |_| Ok(()))?.to_string()))
}

fn selected(line: &str) -> Result<String> {
    let names = vec!["sbd-disk/cut", "sbd-diskless/cut", "remote/cut", "remote/cut-host", "remote/standby"];
    Ok(runner(&TempDir::new()?, line).arguments.select(names, ToString::to_string)?.join(" "))
}

#[test]
fn a_second_run_with_the_same_name_is_refused() {
    let folder = TempDir::new().unwrap();
    let second = |_: &mut Slot| Ok(runner(&folder, "").run(cells("")).err().unwrap().to_string());
    let (text, code) = report(&folder, "", [Cell::new("first", second)]);
    assert!(code == 0 && text.contains("choose another --name"), "{text}");
}

#[test]
fn cells_beyond_the_budget_of_their_cluster_are_left_out() {
    let folder = TempDir::new().unwrap();
    let cells = cells("").into_iter().zip(["a", "b", "b"]).map(|(cell, cluster)| cell.sharing(cluster));
    let (text, code) =
        runner(&folder, "").run_for(Duration::ZERO, cells).unwrap().report("demo", Duration::ZERO);
    assert!(code == 0 && text.contains("2 of 2 cells passed"), "{text}");
}

#[test]
fn a_failed_cell_passes_its_cluster_on_only_if_it_vouches_for_it() {
    for (vouches, expected) in [(true, 1), (false, 2)] {
        let (folder, boots) = (TempDir::new().unwrap(), AtomicUsize::new(0));
        let failing = Cell::new("first", |slot| {
            slot.cluster(|_| Ok(boots.fetch_add(1, Relaxed)), |_| Ok(()))?;
            if vouches {
                slot.vouch();
            }
            bail!("wrong")
        });
        report(&folder, "", [failing.sharing("a"), booting("second", &boots).sharing("a")]);
        assert_eq!(boots.load(Relaxed), expected);
    }
}

#[test]
fn a_pattern_selects_the_cells_that_have_all_its_parts() {
    assert_eq!(selected("").unwrap().split(' ').count(), 5);
    assert_eq!(selected("remote/cu").unwrap(), "remote/cut remote/cut-host");
    assert_eq!(selected("standby --only sbd/").unwrap(), "sbd-disk/cut sbd-diskless/cut remote/standby");
}

#[test]
fn a_complete_part_selects_only_itself() {
    assert_eq!(selected("sbd-disk remote/cut").unwrap(), "sbd-disk/cut remote/cut");
}

#[test]
fn a_pattern_that_selects_nothing_is_refused() {
    assert_eq!(
        selected("remote sbd/standby").unwrap_err().to_string(),
        "'sbd/standby' selects no cell; --list shows them"
    );
    assert!(selected("--only=").is_err());
}

#[test]
fn a_failure_ends_no_run_and_leaves_evidence() {
    let folder = TempDir::new().unwrap();
    let expected = "\n   a       b\nx  FAILED  1 s\ny  -       1 s\n\n\
                    demo: FAILED: 2 of 3 cells passed, 0 flaky, 1 failed, 0 not run, in 1 min 5 s\n";
    assert_eq!(report(&folder, "", cells("a/x")), (expected.to_owned(), 1));
    let evidence = folder.path().join("failed/lab/demo");
    assert_eq!(std::fs::read_to_string(evidence.join("a/x/result")).unwrap(), "FAILED\n1 s\nwrong\n");
    assert!(!evidence.join("b").exists());
    assert_eq!(report(&folder, "b --keep", cells("")).0.lines().nth(1), Some("b/x  1 s"));
    assert!(evidence.join("b/x/result").exists());
}

#[test]
fn a_pass_on_a_rerun_stays_visible() {
    let folder = TempDir::new().unwrap();
    for line in ["--jobs 2", "--failed"] {
        assert_eq!(report(&folder, line, cells("a/x")).1, 1);
    }
    // Neither rerun runs the cell that would fail now.
    for _ in 0..2 {
        let (text, code) = report(&folder, "--failed", cells("b/y"));
        assert!(
            text.contains("FLAKY: 1 s") && text.contains("demo: FLAKY: 2 of 3 cells passed, 1 flaky"),
            "{text}"
        );
        assert_eq!(code, 3);
    }
    for kept in ["result", "rerun-1/result"] {
        assert!(folder.path().join("failed/lab/demo/a/x").join(kept).exists(), "{kept}");
    }
    assert_eq!(report(&folder, "", cells("")).1, 0);
}

#[test]
fn a_rerun_needs_the_arguments_and_the_cells_of_the_last_run() {
    let folder = TempDir::new().unwrap();
    let error =
        |line, count| runner(&folder, line).run(cells("").into_iter().take(count)).err().unwrap().to_string();
    assert!(error("--failed", 3).starts_with("no run to repeat"));
    report(&folder, "x", cells("b/x"));
    assert!(error("a --failed", 3).ends_with("cargo xtask demo x --failed"));
    assert!(error("x --failed", 1).contains("other cells"));
}

#[test]
fn a_cell_counts_as_failed_while_it_runs() {
    let folder = TempDir::new().unwrap();
    let read = |_: &mut Slot| {
        Ok(std::fs::read_to_string(folder.path().join("failed/lab/demo/results"))?.replace('\n', ";"))
    };
    let results = runner(&folder, "").run([Cell::new("a", read), Cell::new("b", read)]).unwrap();
    assert_eq!(results.entries().next(), Some("demo;a\t1;b\t0;"));
}

#[test]
fn only_a_passed_cell_of_the_same_kind_hands_its_cluster_on() {
    let (folder, boots) = (TempDir::new().unwrap(), AtomicUsize::new(0));
    let cells = [
        booting("a1", &boots).sharing("a"),
        booting("own1", &boots),
        booting("own2", &boots),
        booting("b1", &boots).sharing("b"),
        booting("a2", &boots).sharing("a"),
        Cell::new("a3", |_| panic!("a bug")).sharing("a"),
        booting("a4", &boots).sharing("a"),
    ];
    assert_eq!(
        Vec::from_iter(runner(&folder, "").run(cells).unwrap().entries()),
        ["0", "2", "3", "4", "0", "1"]
    );
}

#[test]
fn labs_run_side_by_side() {
    let (folder, both) = (TempDir::new().unwrap(), Barrier::new(2));
    let lab = |slot: &mut Slot| {
        both.wait();
        slot.cluster(|paths| Ok(paths.name().to_owned()), |_| Ok(())).cloned()
    };
    let results =
        runner(&folder, "--jobs 2").run(["a", "b"].map(|name| Cell::new(name, lab).sharing("one"))).unwrap();
    assert_eq!(std::collections::BTreeSet::from_iter(results.entries()), ["lab-1", "lab-2"].into());
}

#[test]
fn a_cluster_that_cannot_be_set_up_is_given_up() {
    let broken = |name| {
        Cell::new(name, |slot| slot.cluster(|_| Ok(String::new()), |_| bail!("no DC")).cloned()).sharing("a")
    };
    let (text, code) =
        report(&TempDir::new().unwrap(), "", ["1", "2", "3"].map(broken).into_iter().chain(cells("")));
    assert!(text.contains("demo: FAILED: 3 of 6 cells passed, 0 flaky, 2 failed, 1 not run"), "{text}");
    assert_eq!(code, 1);
}

#[test]
fn a_verdict_on_the_whole_run_fails_it() {
    let mut results = runner(&TempDir::new().unwrap(), "").run(cells("")).unwrap();
    results.require(Err(anyhow!("too slow")));
    let (text, code) = results.report("demo", Duration::ZERO);
    assert!(text.contains("too slow\ndemo: FAILED: 3 of 3") && code == 1, "{text}");
}
