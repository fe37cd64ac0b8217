// SPDX-License-Identifier: GPL-2.0-or-later
//! Has curl send a request. It knows the host's ciphers and policy, HTTP/2, and the habits of old servers.

use crate::command::{last_line, unprivileged};
use crate::http::{Request, USER_AGENT};
use crate::{Answer, cancelled, milliseconds};
use agents::{End, Invocation};
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;
use tokio::time::Instant;

/// The time that curl gets beyond the try's limit, to load and to print its result.
const GRACE: Duration = Duration::from_secs(2);

// The exit codes are those of curl(1).
const NOT_CONNECTED: i32 = 7;
const TIMED_OUT: i32 = 28;
/// curl could not initialize, refuses the URL, lacks a feature, cannot resolve the name, has no memory, or cannot read a file of TLS.
const OWN_FAULTS: [i32; 6] = [2, 3, 4, 6, 27, 77];

pub(crate) async fn get(request: &Request<'_>, cancel: impl Future<Output = ()> + Send) -> Answer {
    let server = &request.server;
    let outcome = agents::run::run(&invocation(request), cancel).await;
    let reason = last_line([&outcome.stderr]);
    // curl prints a status after every attempt, also after a failure. It is 0 if none has arrived.
    match (outcome.stdout.trim().parse::<u16>(), outcome.end) {
        (Ok(status @ 200..), _) => request.judge(status),
        (_, End::Cancelled) => cancelled(),
        (_, End::NotStarted { message, .. }) => Answer::Unknown(format!("curl cannot be started: {message}")),
        (Ok(_), End::Exited(TIMED_OUT)) => server.silence(),
        // It does not say why. If the connection succeeds now, the server has only just begun to listen.
        (Ok(_), End::Exited(NOT_CONNECTED)) => {
            server.connect().await.break_value().unwrap_or_else(|| server.failure("no connection"))
        }
        (Ok(_), End::Exited(code)) if !OWN_FAULTS.contains(&code) => {
            server.failure(reason.as_deref().unwrap_or("no complete HTTP response"))
        }
        _ => Answer::Unknown(reason.unwrap_or_else(|| "curl has given no result".to_owned())),
    }
}

fn invocation(Request { is_https, server, path }: &Request<'_>) -> Invocation {
    let left = server.deadline.saturating_duration_since(Instant::now());
    // By curl(1), `--disable` must come first, and a limit of 0 is none. A file that takes no bytes ends a body that is endless.
    let mut options = format!(
        "--disable --silent --show-error --insecure --globoff --path-as-is --noproxy * --user-agent {USER_AGENT} \
         --no-buffer --output /dev/full --max-time {:.3} --write-out %{{response_code}} --config -",
        left.as_secs_f64().max(0.001)
    );
    if server.endpoint.host.parse::<IpAddr>().is_err() {
        let addresses = Vec::from_iter(server.addresses.iter().map(bracketed)).join(",");
        options = format!("{options} --resolve {}:{addresses}", server.endpoint);
    }
    let scheme = if *is_https { "https" } else { "http" };
    let url = format!("{scheme}://{}{path}", server.endpoint).replace('\\', "\\\\").replace('"', "\\\"");
    Invocation {
        program: "curl".into(),
        arguments: options.split(' ').map(str::to_owned).collect(),
        environment: Vec::new(),
        folder: "/".into(),
        // Every user can read a process's arguments, and the path may hold a secret.
        stdin: format!("url = \"{url}\"\n"),
        timeout_ms: milliseconds(left + GRACE),
        spares_process_group: false,
        user: unprivileged(),
    }
}

fn bracketed(address: &SocketAddr) -> String {
    match address.ip() {
        IpAddr::V4(ip) => ip.to_string(),
        IpAddr::V6(ip) => format!("[{ip}]"),
    }
}
