// SPDX-License-Identifier: GPL-2.0-or-later
//! Answers the HTTP requests by which load balancers find the primary and the standbys, on the paths of Patroni's REST API.
//!
//! This is a process of its own, without root's saved ID and without access to a disk that could hang. It reads the member's
//! standing from the worker, one line for each change, and ends with it.

use agents::native::{Error, Result};
use hyper::header::{CONTENT_TYPE, HeaderValue};
use hyper::service::service_fn;
use hyper::{Method, Response, StatusCode, Uri};
use hyper_util::rt::{TokioIo, TokioTimer};
use process_table::Process;
use replication::Standing;
use replication::tuning::parse_bytes;
use std::collections::VecDeque;
use std::convert::Infallible;
use std::time::Duration;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::task::JoinHandle;

/// The internal action, whose argument is the address.
pub const ACTION: &str = "role-checks";

const READ_TIMEOUT: Duration = Duration::from_secs(5);
/// The lowest limit that hyper takes.
const HEAD_BYTES_MAX: usize = 8192;
/// Each further connection ends the oldest, so idle ones cannot keep a load balancer out.
const CONNECTIONS_MAX: usize = 256;
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);
/// The pause between two looks at the postmaster, while there is no worker.
const ORPHAN_INTERVAL: Duration = Duration::from_millis(50);

/// A line of the input: the answer, and the postmaster to which it applies.
pub type Update = (Standing, Option<i32>);

pub fn serve(arguments: &[String]) -> Result<()> {
    let address = arguments.first().ok_or_else(|| Error::configuration("An address is required"))?;
    let (sender, standing) = watch::channel(Standing::default());
    let follow = move || {
        let mut postmaster = None;
        for line in std::io::stdin().lines().map_while(std::io::Result::ok) {
            let (standing, pid): Update = serde_json::from_str(&line).unwrap_or_default();
            sender.send_replace(standing);
            postmaster = pid.map(Process::new);
        }
        // The worker has died, and its server keeps its role. A load balancer would end all sessions if nobody answered.
        while postmaster.as_ref().is_some_and(|it| !it.has_ended()) {
            std::thread::sleep(ORPHAN_INTERVAL);
        }
    };
    let listen = async {
        let listener = TcpListener::bind(address).await?;
        tokio::spawn(accept(listener, standing));
        Ok(tokio::task::spawn_blocking(follow).await?)
    };
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    runtime.and_then(|it| it.block_on(listen)).map_err(Error::during(format_args!("listen on {address}")))
}

async fn accept(listener: TcpListener, standing: watch::Receiver<Standing>) {
    let mut open: VecDeque<JoinHandle<()>> = VecDeque::new();
    loop {
        let Ok((stream, _)) = listener.accept().await else {
            tokio::time::sleep(ACCEPT_PAUSE).await;
            continue;
        };
        open.retain(|task| !task.is_finished());
        if open.len() >= CONNECTIONS_MAX {
            open.pop_front().iter().for_each(JoinHandle::abort);
        }
        open.push_back(tokio::spawn(converse(stream, standing.clone())));
    }
}

async fn converse(stream: TcpStream, standing: watch::Receiver<Standing>) {
    let service = service_fn(|request| {
        std::future::ready(Ok::<_, Infallible>(answer(*standing.borrow(), request.method(), request.uri())))
    });
    let mut http = hyper::server::conn::http1::Builder::new();
    http.timer(TokioTimer::new()).header_read_timeout(READ_TIMEOUT).max_buf_size(HEAD_BYTES_MAX);
    // HAProxy resets the connection once it has the status, so errors are not logged.
    let _ended =
        http.half_close(true).keep_alive(false).serve_connection(TokioIo::new(stream), service).await;
}

fn answer(standing: Standing, method: &Method, uri: &Uri) -> Response<String> {
    let (state, role) = match standing {
        Standing::Closed => ("stopped", "uninitialized"),
        Standing::Unsuitable | Standing::Standby { .. } => ("running", "replica"),
        Standing::Primary => ("running", "primary"),
    };
    let body = (method == Method::GET).then(|| format!("{{\"state\": \"{state}\", \"role\": \"{role}\"}}\n"));
    let mut response = Response::new(body.unwrap_or_default());
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
    *response.status_mut() = status(standing, method, uri);
    response
}

fn status(standing: Standing, method: &Method, uri: &Uri) -> StatusCode {
    if ![Method::GET, Method::HEAD, Method::OPTIONS].contains(method) {
        return StatusCode::METHOD_NOT_ALLOWED;
    }
    let (mut lag_max, mut must_stream) = (u64::MAX, false);
    for (name, value) in form_urlencoded::parse(uri.query().unwrap_or_default().as_bytes()) {
        match (&*name, parse_bytes(&value)) {
            ("lag", Some(bytes)) => lag_max = bytes,
            ("replication_state", _) if value == "streaming" => must_stream = true,
            _ => return StatusCode::BAD_REQUEST,
        }
    }
    match standing.passes(uri.path(), lag_max, must_stream) {
        Some(true) => StatusCode::OK,
        Some(false) => StatusCode::SERVICE_UNAVAILABLE,
        None => StatusCode::NOT_FOUND,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_paths_and_limits_are_patronis() {
        let standby = |is_streaming, is_synchronous| Standing::Standby {
            is_streaming,
            is_synchronous,
            lag_bytes: 2048,
        };
        let all = [
            Standing::Primary,
            standby(true, true),
            standby(true, false),
            standby(false, false),
            Standing::Unsuitable,
            Standing::Closed,
        ];
        for (path, expected) in [
            ("/", "+-----"),
            ("/master", "+-----"),
            ("/replica", "-+++--"),
            ("/replica?lag=1kB", "------"),
            ("/replica?lag=2048&replication_state=streaming", "-++---"),
            ("/read-only?lag=0", "+-----"),
            ("/sync", "-+----"),
            ("/async", "--++--"),
            ("/readiness", "+++---"),
            ("/health", "+++++-"),
        ] {
            let uri = path.parse().unwrap();
            let signs = all.map(|it| if status(it, &Method::OPTIONS, &uri).is_success() { '+' } else { '-' });
            assert_eq!(String::from_iter(signs), expected, "{path}");
        }
        let refused = [(Method::POST, "/"), (Method::GET, "/config"), (Method::GET, "/replica?tag_a=b")];
        let codes =
            refused.map(|(method, path)| status(Standing::Primary, &method, &path.parse().unwrap()).as_u16());
        assert_eq!(codes, [405, 404, 400]);
    }
}
