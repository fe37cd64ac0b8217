// SPDX-License-Identifier: GPL-2.0-or-later
//! The power switch and the cables of a demo.

use super::ApiRequest;
use crate::app::App;
use crate::bench::Bench;
use crate::bodies::{Done, Machines, Switch};
use crate::reply::{ApiError, Reply};
use hyper::StatusCode;
use std::sync::Arc;

fn bench(app: &App) -> Result<Arc<dyn Bench>, ApiError> {
    let none =
        || ApiError::new(StatusCode::NOT_FOUND, "power and network controls are available only in the demo");
    app.bench.clone().ok_or_else(none)
}

pub async fn list(app: Arc<App>, request: ApiRequest) -> Result<Reply, ApiError> {
    request.visitor()?;
    let bench = bench(&app)?;
    let (served_by, machines) = app.run_blocking(move || (bench.served_by(), bench.machines())).await?;
    Ok(Reply::of(&Machines { served_by, machines }))
}

pub async fn change(app: Arc<App>, request: ApiRequest) -> Result<Reply, ApiError> {
    request.visitor()?;
    let bench = bench(&app)?;
    let Switch { node, power, cable } = request.object()?;
    let changed = app.run_blocking(move || {
        let known: Vec<String> = bench.machines().into_iter().map(|machine| machine.node).collect();
        if !known.contains(&node) {
            return Err(format!("unknown machine '{node}'; expected one of: {}", known.join(", ")));
        }
        power.map_or(Ok(()), |on| bench.set_power(&node, on))?;
        cable.map_or(Ok(()), |plugged| bench.set_cable(&node, plugged))
    });
    changed.await?.map_err(ApiError::bad_request)?;
    Ok(Reply::of(&Done { ok: true }))
}
