// SPDX-License-Identifier: GPL-2.0-or-later
//! Logging in and out.

use super::ApiRequest;
use crate::app::{App, lock};
use crate::guard::LOGINS;
use crate::reply::{ApiError, Reply};
use crate::session::{Login, by_key, by_password};
use serde_json::json;
use std::sync::Arc;
use std::time::Instant;

/// Returns the logged-in user and the server's capabilities.
pub async fn whoami(app: Arc<App>, request: ApiRequest) -> Result<Reply, ApiError> {
    let answer = json!({
        "user": request.visitor()?.name,
        "read-only": app.read_only_reason().is_some(),
        "bench": app.bench.is_some(),
        "version": env!("CARGO_PKG_VERSION"),
    });
    Ok(Reply::json(answer.to_string()))
}

pub async fn log_in(app: Arc<App>, request: ApiRequest) -> Result<Reply, ApiError> {
    let given = request.object()?;
    let word = |name: &str| given[name].as_str().unwrap_or_default().to_owned();
    // Rate-limit first, so that even a correct guess is rejected over the limit.
    lock(&app.logins).take(request.address, LOGINS, Instant::now())?;
    let visitor = match &app.login {
        Login::Key(key) => by_key(key, &word("key"))?,
        Login::Pam => {
            let (user, password) = (word("user"), word("password"));
            app.run_blocking(move || by_password(&user, &password)).await??
        }
    };
    let answer = json!({ "user": visitor.name }).to_string();
    let token = lock(&app.sessions).begin(visitor, Instant::now())?;
    Ok(Reply { cookie: Some(cookie(&app, &token, None)), ..Reply::json(answer) })
}

pub async fn log_out(app: Arc<App>, request: ApiRequest) -> Result<Reply, ApiError> {
    if let Some(token) = &request.token {
        lock(&app.sessions).end(token);
    }
    Ok(Reply { cookie: Some(cookie(&app, "", Some(0))), ..Reply::json("{\"ok\":true}") })
}

/// The name of our cookie. Browsers send cookies to all ports of a host (RFC 6265, 8.5), so the name has the port.
pub fn cookie_name(app: &App) -> String {
    format!("systole-{}", app.port)
}

fn cookie(app: &App, token: &str, age_s: Option<u32>) -> String {
    let secure = if app.is_secure { "; Secure" } else { "" };
    let age = age_s.map(|age| format!("; Max-Age={age}")).unwrap_or_default();
    format!("{}={token}; Path=/; HttpOnly; SameSite=Strict{secure}{age}", cookie_name(app))
}
