// SPDX-License-Identifier: GPL-2.0-or-later
//! The page of a run, as a browser draws it.

use messages::core::{Level, Service};
use simulator::machines::What;
use simulator::timeline::{Entry, Event, page};
use simulator::{Outcome, Scenario, watch};
use std::process::Command;

/// What a browser makes of a page, opened at a moment if one is given.
fn drawn(test: &str, page: &str, moment: &str) -> Option<String> {
    let browser = dev_support::browser()?;
    let folder = std::path::Path::new(env!("CARGO_TARGET_TMPDIR")).join(test);
    std::fs::create_dir_all(&folder).unwrap();
    let file = folder.join("page.html");
    std::fs::write(&file, page).unwrap();
    let output = Command::new(browser)
        .args([
            "--headless",
            "--no-sandbox",
            "--disable-gpu",
            "--window-size=1400,900",
            "--virtual-time-budget=5000",
        ])
        .arg(format!("--user-data-dir={}", folder.join("profile").display()))
        .arg("--dump-dom")
        .arg(format!("file://{}{moment}", file.display()))
        .output()
        .unwrap();
    let dom = String::from_utf8(output.stdout).unwrap();
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(dom.contains("data-ready=\"yes\""), "the page did not draw itself:\n{said}");
    // What scripts are given is no part of what is seen.
    let (seen, _) = dom.split_once("<script type=\"application/json\"").unwrap();
    Some(seen.to_owned())
}

/// A power switch that lies: the cluster believes it, and starts what still runs.
fn violated() -> (Scenario, Outcome) {
    let text = include_str!("broken_premises/false-switch.scenario");
    let scenario: Scenario = text.parse().unwrap();
    let outcome = watch(&scenario);
    (scenario, outcome)
}

#[test]
fn a_violation_comes_first_and_leads_to_its_moment() {
    let (scenario, outcome) = violated();
    let page = page(&scenario, &outcome);
    let Some(seen) = drawn("violation", &page, "") else { return };
    let place = |text: &str| seen.find(text).unwrap_or_else(|| panic!("'{text}' is not on the page"));
    let lanes = place("id=\"lanes\"");
    assert!(place("Something happened that must never happen") < lanes);
    assert!(place("nobody had made sure that node was off") < lanes);
    for name in ["n1", "n2", "n3"] {
        place(&format!("title=\"machine\" style=\"height: 20px;\">{name}</div>"));
    }
    place("The switch says that n1 is off. That is not true");
    // Its link leads to what was done there, and to the log of that moment.
    let link = seen[place("href=\"#at=")..].split('"').nth(1).unwrap();
    let there = drawn("moment", &page, link).unwrap();
    let (_, here) = there.split_once("id=\"here\"").unwrap();
    assert!(here.starts_with(" aria-live") && here.contains("✕ Something"), "{}", &here[..500]);
    assert!(here.contains("class=\"moment\"") && here.contains("controld notice: "));
}

#[test]
fn what_a_run_says_is_text_and_nothing_else() {
    let hostile = "</script><!--<img src=x onerror=\"document.title='taken'\">'\"&amp;";
    let (mut scenario, mut outcome) = violated();
    scenario.guards = hostile.to_owned();
    outcome.violations[0].text = hostile.to_owned();
    for fact in &mut outcome.facts {
        if let What::Started(resource) | What::Stopped(resource) = &mut fact.what {
            *resource = hostile.to_owned();
        }
    }
    let event = Event::Log(Service::Controld, Level::Error, hostile.to_owned());
    outcome.journal.as_mut().unwrap().entries.insert(0, Entry { at: Default::default(), node: 1, event });
    let page = page(&scenario, &outcome);
    assert_eq!(page.matches("</script>").count(), 2, "only the page's own scripts end");
    assert!(!page.contains("<img"));
    let Some(seen) = drawn("hostile", &page, "#at=0") else { return };
    assert!(!seen.contains("<img") && !seen.contains("<title>taken"));
    let as_text = "&lt;/script&gt;&lt;!--&lt;img src=x onerror=\"document.title='taken'\"&gt;'\"&amp;amp;";
    for place in ["<title>", "id=\"title\">", "class=\"from\">0:00.000 n1 controld error: </span>"] {
        assert!(seen.contains(&format!("{place}{as_text}")), "{place} has other text");
    }
}
