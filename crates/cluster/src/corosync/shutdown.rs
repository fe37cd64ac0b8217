// SPDX-License-Identifier: GPL-2.0-or-later
//! Corosync asks before it shuts down. A cluster manager that runs says no: it has to be stopped first, in good order.

use super::packet::{self, Packet};
use super::{CONNECT_TIMEOUT, error_of};
use crate::JoinError;
use ipc::{Heard, Link};

/// A connection by which Corosync asks.
pub struct Shutdown(Link);

impl Shutdown {
    /// Connects, and has itself asked.
    pub async fn watch() -> Result<Shutdown, JoinError> {
        let mut link = super::connect("cfg", CONNECT_TIMEOUT).await?;
        let answer = link.call(&packet::track_shutdown()).await.map_err(error_of)?;
        match Packet::new(&answer).error() {
            Some(packet::OK) => Ok(Shutdown(link)),
            error => Err(JoinError::Corosync {
                reason: format!("it does not ask before its shutdown (error {})", error.unwrap_or_default()),
            }),
        }
    }

    /// Has Corosync end, whoever would object.
    pub async fn order() -> Result<(), JoinError> {
        let mut link = super::connect("cfg", CONNECT_TIMEOUT).await?;
        let answer = link.call(&packet::shut_down_now()).await.map_err(error_of)?;
        match Packet::new(&answer).error() {
            Some(packet::OK) => Ok(()),
            error => Err(JoinError::Corosync {
                reason: format!("it refuses (error {})", error.unwrap_or_default()),
            }),
        }
    }

    /// Waits until Corosync asks. An error means that it is gone. Nothing is lost if the future is dropped.
    pub async fn asked(&mut self) -> Result<(), JoinError> {
        loop {
            if let Heard::Event(bytes) = self.0.receive().await.map_err(error_of)?
                && Packet::new(&bytes).asks_for_shutdown()
            {
                return Ok(());
            }
        }
    }

    /// Answers.
    pub async fn answer(&mut self, may: bool) -> Result<(), JoinError> {
        self.0.call(&packet::answer_to_shutdown(may)).await.map(drop).map_err(error_of)
    }
}
