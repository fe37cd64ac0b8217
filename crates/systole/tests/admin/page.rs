// SPDX-License-Identifier: GPL-2.0-or-later
//! On a running cluster, the page's buttons and suggestions are our own commands.

use super::{Site, TIMEOUT, thing};
use crate::web::Server;
use anyhow::{Result, ensure};
use demo::cluster::wait_for;
use serde_json::{Value, json};

#[test]
fn the_page_previews_and_runs_our_commands() {
    Site::test(&thing("db"), &[buttons_and_suggestions_take_effect]);
}

/// Previews a change, which must change nothing, and applies it as the page does.
fn apply(site: &Site, server: &Server, mut wish: Value, command: &str) -> Result<()> {
    let before = site.configuration()?;
    let preview = server.post("/api/v1/plan", &wish)?;
    ensure!(preview["command"] == command && preview["report"]["plan"].is_object(), "{preview}");
    site.expect_configuration(&before)?;
    wish["ticket"] = preview["ticket"].clone();
    let applied = wait_for(command, TIMEOUT, || {
        Ok(Some(server.post("/api/v1/do", &wish)?).filter(|applied| applied["fate"] != "running"))
    })?;
    ensure!(applied["ok"] == true, "{applied}");
    Ok(())
}

fn buttons_and_suggestions_take_effect(site: &Site) -> Result<()> {
    site.ok("systole move db n1")?;
    site.calls()?;
    let server = Server::on_node(&site.town.cluster.layout().on(), "n1")?;
    wait_for("the configuration", TIMEOUT, || Ok(server.get("/api/v1/configuration").ok()))?;
    apply(site, &server, json!({"action": "stop", "resource": "db"}), "systole stop db")?;
    site.expect_calls("stop db n1")?;

    let start = "systole start db";
    wait_for(start, TIMEOUT, || {
        Ok(server.get("/api/v1/explain?resource=db")?.to_string().contains(start).then_some(()))
    })?;
    apply(site, &server, json!({"action": "command", "command": start}), start)?;
    site.await_call("start db")?;

    apply(site, &server, json!({"action": "maintenance-all"}), "systole maintenance on")?;
    site.prints(113, "systole stop db", "db is in maintenance")?;
    apply(site, &server, json!({"action": "ready-all"}), "systole maintenance off")?;
    site.ok("crm_standby -N n3 -v on")?;
    site.calls()?;
    apply(site, &server, json!({"action": "online", "node": "n3"}), "systole node undrain n3")?;
    site.prints(0, "systole status", "no problems")
}
