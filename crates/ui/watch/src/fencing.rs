// SPDX-License-Identifier: GPL-2.0-or-later
//! Follows the fencing history. The fencer may start late, hang or restart; this reconnects without blocking status
//! updates.

use crate::source::Source;
use ipc::Client;
use messages::fencer::{self, HistoryEntry, Request, Topic};
use std::time::Duration;
use tokio::sync::watch::Sender;
use tokio::time::{sleep, timeout};

/// The fencing history; `None` until the fencer has replied.
pub type Fencing = Option<Vec<HistoryEntry>>;

/// Delay between connection attempts.
const RETRY: Duration = Duration::from_millis(500);
/// Timeout for a daemon's reply.
const TIMEOUT: Duration = Duration::from_secs(30);

/// Publishes the history on each change, and keeps the last value while disconnected. Never returns.
pub async fn follow(place: &Source, history: &Sender<Fencing>) {
    let mut has_published = false;
    loop {
        if let Some(mut client) = timeout(TIMEOUT, connected(place)).await.ok().flatten() {
            while let Some(entries) = reports::progress::fencing_history(&mut client, TIMEOUT).await {
                history.send_replace(Some(entries));
                has_published = true;
                if client.next_event().await.is_err() {
                    break;
                }
            }
        }
        // Wake receivers that are waiting for the first result.
        history.send_if_modified(|_| !std::mem::replace(&mut has_published, true));
        sleep(RETRY).await;
    }
}

/// Connects and subscribes to notifications.
async fn connected(place: &Source) -> Option<Client> {
    let mut client = Client::connect("stonith-ng", &place.ipc).await.ok()?;
    let hello = Request::Register { client_name: "systole".into() };
    let subscribe = |topic| Request::Subscribe { topic, activate: true };
    for request in [hello, subscribe(Topic::History), subscribe(Topic::Fence)] {
        client.request(&fencer::Command::new(request, 0, 0, 0).to_xml(), None).await.ok()?;
    }
    Some(client)
}

#[cfg(test)]
mod tests {
    use super::*;
    use ipc::{ClientOptions, Server, ServerEvent, ServerOptions, Sockets};
    use messages::fencer::{ActionResult, Command, Reply};
    use std::path::Path;
    use xml::Element;

    /// A fencer that has fenced one node, until this is dropped.
    fn fencer(folder: &Path, prefix: &str, target: &str) -> tokio::task::JoinHandle<()> {
        let options = ServerOptions {
            name_prefix: prefix.to_owned(),
            sockets: Sockets::default(),
            directory: folder.to_owned(),
            ..ServerOptions::default()
        };
        let (mut server, mut happenings) = Server::new(options);
        server.listen("stonith-ng").unwrap();
        let history = format!(
            "<st_history><st_execute st_target='{target}' st_device_action='off' st_origin='n1' st_state='2' st_date='7'/></st_history>"
        );
        let history = xml::parse(&history).unwrap();
        tokio::spawn(async move {
            while let Some(happening) = happenings.recv().await {
                let ServerEvent::Message { client, request, message, .. } = happening else { continue };
                let answer = match Command::from_xml(&message) {
                    Ok(command) if matches!(command.request, Request::History { .. }) => {
                        Reply::to(&command, ActionResult::ok()).with_data(history.clone()).to_xml(&command)
                    }
                    _ => Element::new("ack"),
                };
                server.respond(client, request, answer);
            }
        })
    }

    #[tokio::test]
    async fn a_fencer_may_come_later_and_be_started_anew() {
        let folder = tempfile::tempdir().unwrap();
        let prefix = format!("fencing-{}-", std::process::id());
        let ipc = ClientOptions { name_prefix: prefix.clone(), ..ClientOptions::default() };
        let place = Source { ipc, ..Source::local() };
        let (tell, mut told) = tokio::sync::watch::channel(None);
        tokio::spawn(async move { follow(&place, &tell).await });
        let mut next = async || {
            timeout(Duration::from_secs(30), told.changed()).await.unwrap().unwrap();
            told.borrow_and_update().clone().map(|entries| entries[0].target.clone())
        };
        assert_eq!(next().await, None);
        let first = fencer(folder.path(), &prefix, "n2");
        assert_eq!(next().await.as_deref(), Some("n2"));
        first.abort();
        let _ = first.await;
        let _second = fencer(folder.path(), &prefix, "n3");
        assert_eq!(next().await.as_deref(), Some("n3"));
    }
}
