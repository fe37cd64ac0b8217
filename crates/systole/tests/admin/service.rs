// SPDX-License-Identifier: GPL-2.0-or-later
//! `systole service` and `systole fence` on real daemons.

use super::{Site, thing};
use anyhow::{Result, ensure};

const ADD: &str = "systole service add shop --agent ocf:test:thing";

#[test]
fn a_service_is_added_changed_and_removed() {
    Site::test(
        &thing("db"),
        &[
            a_second_addition_does_nothing,
            the_nodes_are_asked_first,
            a_removal_stops_first,
            a_device_is_changed,
            a_failed_start_is_reported,
        ],
    );
}

fn a_second_addition_does_nothing(site: &Site) -> Result<()> {
    site.prints(0, ADD, "shop runs on n")?;
    ensure!(site.calls()? == [format!("start shop {}", site.node_of("shop")?)]);
    site.prints(0, ADD, "Nothing to do")?;
    site.ok("systole service set shop migration-threshold=5")?;
    site.expect_calls("")
}

/// The address is one for documentation, which no network has.
fn the_nodes_are_asked_first(site: &Site) -> Result<()> {
    let before = site.configuration()?;
    site.prints(
        113,
        "systole service add far --address 2001:db8::50/64 --dry-run",
        "on n1, n2, n3: the network of 2001:db8::50 is on no interface",
    )?;
    site.expect_configuration(&before)
}

fn a_removal_stops_first(site: &Site) -> Result<()> {
    site.ok("cibadmin -C -o constraints -X \"<rsc_order id='o' first='shop' then='db'/>\"")?;
    site.calls()?;
    let [shop, db] = [site.node_of("shop")?, site.node_of("db")?];
    site.prints(107, "systole service remove shop", "the stop of shop also interrupts db")?;
    site.ok("systole service remove shop --yes")?;
    let calls = site.calls()?;
    ensure!(calls[..2] == [format!("stop db {db}"), format!("stop shop {shop}")], "{calls:?}");
    ensure!(calls.len() == 3 && !site.configuration()?.contains("\"shop\""), "{calls:?}");
    site.prints(0, "systole service remove shop", "Nothing to do")
}

fn a_device_is_changed(site: &Site) -> Result<()> {
    let switch = site.ok("crm_resource -r power -g switch")?;
    site.ok(&format!("systole fence add second fence_lab --node n1 --node n2 switch={}", switch.trim()))?;
    site.calls()?;
    site.prints(0, "stonith_admin --list n1", "second")?;
    site.ok("systole fence set second --node n2")?;
    site.calls()?;
    ensure!(!site.ok("stonith_admin --list n1")?.contains("second"));
    site.ok("systole fence remove second").map(drop)
}

fn a_failed_start_is_reported(site: &Site) -> Result<()> {
    site.ok("touch fail.bad.start.n1 fail.bad.start.n2 fail.bad.start.n3 gate.slow.start")?;
    let said = site.exits(1, "systole service add bad --agent ocf:test:thing")?;
    ensure!(said.contains("bad has failed") && said.contains("the change stays"), "{said}");
    site.ok("systole service remove bad")?;

    site.ok(&format!(
        "cibadmin -Q | sed \"s|<resources>|&{}|\" | systole config apply --no-wait -",
        thing("slow")
    ))?;
    site.await_call("start slow")?;
    site.ok("rm gate.slow.start")?;
    site.calls()?;
    site.prints(0, "systole config undo --yes --output-as=json", "\"result\": \"done\"")?;
    site.prints(0, "cat calls", "stop slow")
}
