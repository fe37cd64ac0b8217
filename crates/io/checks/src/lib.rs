// SPDX-License-Identifier: GPL-2.0-or-later
//! Runs one try of a resource's check. The executor decides what follows from it.
//!
//! A failed check stops its service on one node after the other. So whatever is no fault of the service is [`Answer::Unknown`].
//! An answer names neither the URL's path nor the command, since those may hold a secret.

mod command;
mod curl;
mod http;
mod server;
#[cfg(test)]
mod tests;

use http::Request;
pub use messages::inspection::Answer;
use model::Interval;
use model::check::{Endpoint, Target};
use server::Server;
use std::ops::ControlFlow::{self, Break, Continue};
use std::pin::pin;
use std::time::Duration;

/// Asks a service once. Ends early when `cancel` completes, with an answer that means nothing.
pub async fn ask(target: &Target, timeout: Duration, cancel: impl Future<Output = ()> + Send) -> Answer {
    let endpoint = match target {
        Target::Command(line) => return command::run(line, timeout, cancel).await,
        Target::Port(server) | Target::Url { server, .. } => server,
    };
    let mut cancel = pin!(cancel);
    let asked = tokio::select! {
        asked = ask_directly(endpoint, target, timeout) => asked,
        () = &mut cancel => return cancelled(),
    };
    match asked {
        Break(answer) => answer,
        Continue(request) => curl::get(&request, cancel).await,
    }
}

/// Answers without a process where that is safe, and otherwise returns the request for curl. That is so for all of TLS: any other
/// client is refused, ignored or answered differently by some server that curl can use.
async fn ask_directly<'a>(
    endpoint: &'a Endpoint,
    target: &'a Target,
    timeout: Duration,
) -> ControlFlow<Answer, Request<'a>> {
    let server = Server::find(endpoint, timeout).await?;
    let Target::Url { is_https, path, .. } = target else {
        server.connect().await?;
        return Break(Answer::Passed);
    };
    let request = Request { is_https: *is_https, server, path };
    if !request.is_https {
        request.send_plain().await?;
    }
    Continue(request)
}

fn cancelled() -> Answer {
    Answer::Unknown("cancelled".to_owned())
}

fn milliseconds(span: Duration) -> u64 {
    u64::try_from(span.as_millis()).unwrap_or(u64::MAX)
}

fn readable(span: Duration) -> String {
    Interval::from_ms(milliseconds(span)).readable()
}
