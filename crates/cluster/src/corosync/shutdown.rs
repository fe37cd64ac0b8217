// SPDX-License-Identifier: GPL-2.0-or-later
//! Corosync asks before it shuts down. A cluster manager that runs says no: it has to be stopped first, in good order.

use super::packet::{self, Packet};
use super::{CONNECT_TIMEOUT, call, error_of};
use crate::JoinError;
use ipc::{Heard, Link};

/// A connection by which Corosync asks.
pub struct Shutdown(Link);

impl Shutdown {
    /// Connects, and has itself asked.
    pub async fn watch() -> Result<Shutdown, JoinError> {
        request(&packet::track_shutdown(), "it does not ask before its shutdown").await.map(Shutdown)
    }

    /// Has Corosync end, whoever would object.
    pub async fn order() -> Result<(), JoinError> {
        request(&packet::shut_down_now(), "it refuses").await.map(drop)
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
        call(&mut self.0, &packet::answer_to_shutdown(may)).await.map(drop)
    }
}

/// Connects, and has a first request granted.
async fn request(request: &[u8], refusal: &str) -> Result<Link, JoinError> {
    let mut link = super::connect("cfg", CONNECT_TIMEOUT).await?;
    let answer = call(&mut link, request).await?;
    match Packet::new(&answer).error() {
        Some(packet::OK) => Ok(link),
        error => {
            Err(JoinError::Corosync { reason: format!("{refusal} (error {})", error.unwrap_or_default()) })
        }
    }
}
