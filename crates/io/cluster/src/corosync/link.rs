// SPDX-License-Identifier: GPL-2.0-or-later
//! The daemon's handle to the Corosync engine, which exchanges messages and events with the I/O thread.

use super::engine::{self, Command, Text};
use super::envelope::TEXT_BYTES_MAX;
use crate::{Cluster, ClusterEvent, JoinError, Pending, SendError};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use tokio::sync::{mpsc, oneshot};
use xml::Element;

/// The events queued for a busy daemon before the engine stops reading from the group.
const EVENTS_MAX: usize = 65_536;
/// Limits the bytes queued for sending. Only a ring that fails to form should reach this.
const WAITING_BYTES_MAX: usize = 2 * TEXT_BYTES_MAX;

/// Membership in a Corosync process group.
#[derive(Debug)]
pub struct Group {
    events: mpsc::Receiver<ClusterEvent>,
    commands: mpsc::UnboundedSender<Command>,
    /// Bytes of text that the engine thread has not picked up yet.
    waiting: Arc<AtomicUsize>,
    held: Vec<Text>,
}

impl Group {
    /// Joins a group. `node` is this node's name if corosync.conf gives it none.
    pub async fn join(node: &str, group: &str) -> Result<Group, JoinError> {
        let (commands, commands_in) = mpsc::unbounded_channel();
        let (events_out, events) = mpsc::channel(EVENTS_MAX);
        let (joined, is_joined) = oneshot::channel();
        let waiting = Arc::new(AtomicUsize::new(0));
        let (node, group, counter) = (node.to_owned(), group.to_owned(), Arc::clone(&waiting));
        let failed = |error: std::io::Error| JoinError::Corosync {
            reason: format!("cannot start the I/O thread: {error}"),
        };
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(failed)?;
        let run = move || {
            runtime.block_on(async {
                match engine::Engine::join(&node, &group, commands_in, events_out, counter).await {
                    Ok(engine) => {
                        if joined.send(Ok(())).is_ok() {
                            engine.run().await;
                        }
                    }
                    Err(error) => {
                        let _ = joined.send(Err(error));
                    }
                }
            });
        };
        std::thread::Builder::new().name("corosync".into()).spawn(run).map_err(failed)?;
        is_joined.await.unwrap_or(Err(JoinError::CorosyncUnreachable))?;
        Ok(Group { events, commands, waiting, held: Vec::new() })
    }
}

impl Cluster for Group {
    fn next(&mut self) -> Pending<'_, ClusterEvent> {
        Box::pin(async {
            let lost = || ClusterEvent::Lost { reason: "connection to Corosync lost".to_owned() };
            self.events.recv().await.unwrap_or_else(lost)
        })
    }

    fn queue(&mut self, to: Option<&str>, message: &Element) -> Result<(), SendError> {
        if self.commands.is_closed() {
            return Err(SendError::Lost);
        }
        let text = xml::write_compact(message);
        if text.len() >= TEXT_BYTES_MAX {
            return Err(SendError::TooLarge { bytes: text.len(), max: TEXT_BYTES_MAX });
        }
        let waiting = self.waiting.fetch_add(text.len(), Ordering::Relaxed);
        if waiting > WAITING_BYTES_MAX {
            self.waiting.fetch_sub(text.len(), Ordering::Relaxed);
            return Err(SendError::Congested { bytes: waiting });
        }
        self.held.push(Text { to: to.map(str::to_owned), text });
        Ok(())
    }

    fn release(&mut self) {
        if !self.held.is_empty() {
            // If the engine has ended, the next event says so.
            let _ = self.commands.send(Command::Send(std::mem::take(&mut self.held)));
        }
    }

    fn flush(&mut self) -> Pending<'_, ()> {
        self.release();
        let (done, is_done) = oneshot::channel();
        let asked = self.commands.send(Command::Flush(done));
        Box::pin(async move {
            if asked.is_ok() {
                let _ = is_done.await;
            }
        })
    }
}
