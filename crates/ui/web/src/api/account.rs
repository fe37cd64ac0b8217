// SPDX-License-Identifier: GPL-2.0-or-later
//! Logging in and out.

use super::ApiRequest;
use crate::app::{App, lock};
use crate::guard::LOGINS;
use crate::password::Progress;
use crate::reply::{ApiError, Reply};
use crate::session::{Login, by_key};
use hyper::StatusCode;
use remote::login::Prompt;
use serde_json::json;
use std::sync::Arc;
use std::time::Instant;

/// Returns the logged-in user and the server's capabilities.
pub async fn whoami(app: Arc<App>, request: ApiRequest) -> Result<Reply, ApiError> {
    let answer = json!({
        "user": request.visitor()?.name,
        "read-only": request.view()?.read_only_reason().is_some(),
        "denied": request.view()?.read(watch::Gate::denials).await?,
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
    let (visitor, proof) = match &app.login {
        Login::Key(key) => (by_key(key, &word("key"))?, None),
        Login::Pam(logins) => {
            let progress = match given["login"].as_str() {
                Some(token) => logins.answer(token, word("answer")).await?,
                None => logins.begin(word("user"), word("password"), request.address).await?,
            };
            match progress {
                Progress::Done(proof) => (proof.visitor(), Some(proof)),
                Progress::Asked { prompt, token } => return Ok(question(&prompt, &token)),
            }
        }
    };
    let answer = json!({ "user": visitor.name }).to_string();
    let token = lock(&app.sessions).begin(visitor, proof, Instant::now())?;
    Ok(Reply { cookie: Some(cookie(&app, &request, &token, None)), ..Reply::json(answer) })
}

/// Passes a prompt on. To a client that knows nothing of prompts, this is a failed login.
fn question(Prompt { notes, text, is_secret }: &Prompt, token: &str) -> Reply {
    let error = format!("the login needs a further answer: {}", text.trim());
    let body = json!({ "error": error, "login": token, "prompt": text, "secret": is_secret, "notes": notes });
    Reply { status: StatusCode::UNAUTHORIZED, ..Reply::json(body.to_string()) }
}

pub async fn log_out(app: Arc<App>, request: ApiRequest) -> Result<Reply, ApiError> {
    if let Some(token) = &request.token {
        lock(&app.sessions).end(token);
    }
    Ok(Reply { cookie: Some(cookie(&app, &request, "", Some(0))), ..Reply::json("{\"ok\":true}") })
}

/// The name of our cookie. Browsers send cookies to all ports of a host (RFC 6265, 8.5), so the name has the port.
pub fn cookie_name(app: &App) -> String {
    format!("systole-{}", app.port)
}

fn cookie(app: &App, request: &ApiRequest, token: &str, age_s: Option<u32>) -> String {
    let secure = if request.is_secure { "; Secure" } else { "" };
    let age = age_s.map(|age| format!("; Max-Age={age}")).unwrap_or_default();
    format!("{}={token}; Path=/; HttpOnly; SameSite=Strict{secure}{age}", cookie_name(app))
}
