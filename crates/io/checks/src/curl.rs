// SPDX-License-Identifier: GPL-2.0-or-later
//! Repeats an https request with curl. Our TLS lacks the curve P-521, finite-field groups, CBC and renegotiation, and we speak no
//! HTTP/2. None of that makes a service unsound.

use crate::command::unprivileged;
use crate::http::Request;
use crate::milliseconds;
use agents::Invocation;
use std::net::SocketAddr;
use std::time::Duration;

/// Returns the status of the final response from `peer`; `None` if there is none, or no curl.
pub(crate) async fn status(
    request: &Request<'_>,
    peer: SocketAddr,
    timeout: Duration,
    cancel: impl Future<Output = ()> + Send,
) -> Option<u16> {
    // By curl(1), `--disable` must come first, and a limit of 0 is none. curl also prints the status after a failure, so a file that
    // takes no bytes ends a body that is endless, and its own limit one that never begins.
    let options = format!(
        "--disable --silent --insecure --globoff --path-as-is --noproxy * --connect-to ::{peer} --user-agent systole-check \
         --no-buffer --output /dev/full --max-time {:.3} --write-out %{{response_code}} --config -",
        timeout.mul_f64(0.8).as_secs_f64().max(0.001)
    );
    let url =
        format!("https://{}{}", request.server, request.path).replace('\\', "\\\\").replace('"', "\\\"");
    let invocation = Invocation {
        program: "curl".into(),
        arguments: options.split(' ').map(str::to_owned).collect(),
        environment: Vec::new(),
        folder: "/".into(),
        // Every user can read a process's arguments, and the path may hold a secret.
        stdin: format!("url = \"{url}\"\n"),
        timeout_ms: milliseconds(timeout).max(1),
        spares_process_group: false,
        user: unprivileged(),
    };
    agents::run::run(&invocation, cancel).await.stdout.trim().parse().ok().filter(|status| *status >= 200)
}
