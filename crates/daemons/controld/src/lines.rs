// SPDX-License-Identifier: GPL-2.0-or-later
//! Connections that the controller has for remote nodes: to their executors, and to daemons of this node for programs there.
//!
//! Decides: how long a try to connect may take, and whether another one makes sense. Leaves to others: who is to be connected to,
//! and what is said (the core).

use crate::core::{Effect, Event, RemoteEnd};
use ::remote::{Connection, LinkError, Settings, TlsSide};
use ipc::{Client, ClientEvent, ClientOptions};
use messages::core::EffectId;
use runtime::Outcomes;
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::net::TcpStream;
use tokio::sync::mpsc;
use tokio::time::timeout;
use xml::Element;

/// How long a try to connect to a remote node may take, as with Pacemaker, and its introduction.
const CONNECT: Duration = Duration::from_secs(10);
const INTRODUCE: Duration = Duration::from_secs(5);
/// Who is hung up on may take so long to hear the last words.
const FAREWELL: Duration = Duration::from_secs(2);

/// What is to be said on a line.
struct Words {
    number: i32,
    wants_response: bool,
    message: Element,
}

/// All lines.
pub(crate) struct Lines {
    settings: Settings,
    options: ClientOptions,
    mouths: BTreeMap<EffectId, mpsc::UnboundedSender<Words>>,
}

impl Lines {
    pub fn new(options: ClientOptions) -> Lines {
        Lines { settings: Settings::load(), options, mouths: BTreeMap::new() }
    }

    pub fn start(&mut self, id: EffectId, effect: Effect, outcomes: &Outcomes<Event>) {
        match effect {
            Effect::Open(end) => {
                self.mouths.retain(|_, mouth| !mouth.is_closed());
                let (mouth, words) = mpsc::unbounded_channel();
                self.mouths.insert(id, mouth);
                let (settings, options, outcomes) =
                    (self.settings.clone(), self.options.clone(), outcomes.clone());
                tokio::spawn(async move {
                    let ended = match end {
                        RemoteEnd::Executor { host, port } => {
                            to_executor(id, &host, port, &settings, words, &outcomes).await
                        }
                        RemoteEnd::Daemon { name } => to_daemon(id, &name, &options, words, &outcomes).await,
                    };
                    if let Err((reason, is_hopeless)) = ended {
                        outcomes.send(id, Event::Closed { reason, is_hopeless });
                    }
                });
            }
            Effect::Say { on, number, wants_response, message } => {
                if let Some(mouth) = self.mouths.get(&on) {
                    // If it has ended, that is told.
                    let _ = mouth.send(Words { number, wants_response, message });
                }
            }
            Effect::Close { on } => drop(self.mouths.remove(&on)),
            Effect::MeasureLoad => {}
        }
    }
}

/// Why a line has ended although nobody here wanted that, and whether another try would end so, too.
type End = (String, bool);

async fn to_executor(
    id: EffectId,
    host: &str,
    port: Option<u16>,
    settings: &Settings,
    mut words: mpsc::UnboundedReceiver<Words>,
    outcomes: &Outcomes<Event>,
) -> Result<(), End> {
    // Read for each connection: a key that was missing may be there now.
    let credentials = settings.credentials(TlsSide::Client).map_err(|error| (error.to_string(), true))?;
    let port = port.unwrap_or_else(|| settings.port());
    let where_to = format!("{host}:{port}");
    let to = (host.trim_matches(['[', ']']), port);
    let stream = match timeout(CONNECT, TcpStream::connect(to)).await {
        Ok(Ok(stream)) => stream,
        Ok(Err(error)) => return Err((format!("cannot connect to {where_to}: {error}"), false)),
        Err(_) => return Err((format!("connection to {where_to} timed out"), false)),
    };
    let agreed = Connection::agree(stream, TlsSide::Client, &credentials, settings, INTRODUCE).await;
    let mut connection = agreed.map_err(|error| (explain(&where_to, &error), false))?;
    outcomes.send(id, Event::Opened);
    loop {
        tokio::select! {
            message = connection.next_message() => match message {
                Ok(message) => outcomes.send(id, Event::Heard { answers: None, message }),
                Err(error) => return Err((explain(&where_to, &error), false)),
            },
            said = words.recv() => match said {
                Some(words) => {
                    connection.send(&words.message).map_err(|error| (explain(&where_to, &error), false))?;
                }
                None => {
                    let _ = timeout(FAREWELL, connection.close()).await;
                    return Ok(());
                }
            },
        }
    }
}

fn explain(where_to: &str, error: &LinkError) -> String {
    match error {
        LinkError::Tls(_) | LinkError::Refused => {
            format!("{where_to}: {error} (do both nodes have the same /etc/pacemaker/authkey?)")
        }
        error => format!("{where_to}: {error}"),
    }
}

async fn to_daemon(
    id: EffectId,
    name: &str,
    options: &ClientOptions,
    mut words: mpsc::UnboundedReceiver<Words>,
    outcomes: &Outcomes<Event>,
) -> Result<(), End> {
    let mut client = Client::connect(name, options).await.map_err(|error| (error.to_string(), false))?;
    outcomes.send(id, Event::Opened);
    loop {
        tokio::select! {
            said = client.next() => match said {
                Ok(ClientEvent::Response { request, message }) => {
                    outcomes.send(id, Event::Heard { answers: Some(request), message });
                }
                Ok(ClientEvent::Event(message)) => outcomes.send(id, Event::Heard { answers: None, message }),
                Err(error) => return Err((error.to_string(), false)),
            },
            said = words.recv() => match said {
                Some(Words { number, wants_response, message }) => {
                    let sent = client.send_numbered(number, wants_response, &message).await;
                    sent.map_err(|error| (error.to_string(), false))?;
                }
                None => return Ok(()),
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn who_is_refused_is_asked_for_the_key() {
        let told = explain("node4:3121", &LinkError::Refused);
        assert!(told.starts_with("node4:3121: ") && told.contains("authkey"), "{told}");
        assert!(!explain("node4:3121", &LinkError::Closed).contains("authkey"));
    }
}
