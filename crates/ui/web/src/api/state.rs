// SPDX-License-Identifier: GPL-2.0-or-later
//! Status, explanations, lint findings and configuration, of the live CIB or a saved scheduler input.

use super::Ask;
use crate::app::App;
use crate::reply::{Refusal, Reply};
use hyper::StatusCode;
use std::sync::Arc;
use watch::Sight;
use xml::Element;

/// The default of `systole explain --tries`.
const TRIES: u64 = 80;

pub async fn state(app: Arc<App>, ask: Ask) -> Result<Reply, Refusal> {
    let sight = app.sight(ask.visitor()?, ask.parameter("at")).await?;
    Ok(Reply::json(sight.to_json(&app.watch.revision(sight.number))))
}

pub async fn explain(app: Arc<App>, ask: Ask) -> Result<Reply, Refusal> {
    let tries = ask.number("tries", TRIES, (0, 200))?;
    let owned = |name| ask.parameter(name).map(str::to_owned);
    let (resource, node) = (owned("resource"), owned("node"));
    let (cib, key) = seen(&app, &ask).await?;
    let key = format!("explain {key} {tries} {resource:?} {node:?}");
    let tries = usize::try_from(tries).unwrap_or(0);
    let job = move || reports::json::explain(&cib, resource.as_deref(), node.as_deref(), tries);
    let text = app.recall(key, job).await?;
    app.offer(&text);
    Ok(Reply::json(text.to_string()))
}

pub async fn lint(app: Arc<App>, ask: Ask) -> Result<Reply, Refusal> {
    let (cib, key) = seen(&app, &ask).await?;
    let text = app.recall(format!("lint {key}"), move || reports::json::lint(&cib)).await?;
    Ok(Reply::json(text.to_string()))
}

pub async fn configuration(app: Arc<App>, ask: Ask) -> Result<Reply, Refusal> {
    let sight = app.sight(ask.visitor()?, ask.parameter("at")).await?;
    let configuration = cib(&sight)?.child("configuration").map(xml::write_indented).unwrap_or_default();
    let answer = serde_json::json!({ "configuration": sight.version(), "text": configuration });
    Ok(Reply::json(answer.to_string()))
}

/// Returns the snapshot's CIB, or 503 if there is none.
pub fn cib(sight: &Sight) -> Result<&Element, Refusal> {
    sight.cib.as_ref().ok_or_else(|| {
        let why = sight.trouble.clone().unwrap_or_else(|| "The cluster is not reachable".to_owned());
        Refusal::new(StatusCode::SERVICE_UNAVAILABLE, why)
    })
}

/// Returns the requested CIB and its cache key.
async fn seen(app: &App, ask: &Ask) -> Result<(Element, String), Refusal> {
    let (visitor, at) = (ask.visitor()?, ask.parameter("at"));
    let sight = app.sight(visitor, at).await?;
    let cib = cib(&sight)?.clone();
    let updates = cib.attr("num_updates").unwrap_or("0");
    // Users who are subject to ACLs each have their own view.
    let user = if watch::is_restricted(&visitor.name) { &visitor.name } else { "" };
    let key = format!("{:?} {}.{updates} {user:?}", at.unwrap_or_default(), sight.version());
    Ok((cib, key))
}
