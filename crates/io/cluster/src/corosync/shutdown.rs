// SPDX-License-Identifier: GPL-2.0-or-later
//! Corosync's shutdown requests. A running cluster manager vetoes them, because it must be stopped cleanly first.

use super::packet::{self, Packet};
use super::{CONNECT_TIMEOUT, Map, call, error_of};
use crate::JoinError;
use ipc::{Incoming, Link};

/// A connection to Corosync's `cfg` service.
pub struct Shutdown(Link);

impl Shutdown {
    /// Connects, and subscribes to shutdown requests. Corosync before 3.1.1 has none; the connection then only
    /// reports its end.
    pub async fn watch() -> Result<Shutdown, JoinError> {
        let mut link = super::connect("cfg", CONNECT_TIMEOUT).await?;
        if !Map::open().await?.is_corosync_3().await?
            || !is_subscribed(Packet::new(&call(&mut link, &packet::track_shutdown()).await?).error())?
        {
            tracing::info!("Corosync is older than 3.1.1: it will not ask Pacemaker before it shuts down");
        }
        Ok(Shutdown(link))
    }

    /// Shuts Corosync down, without allowing a veto.
    pub async fn force() -> Result<(), JoinError> {
        let mut link = super::connect("cfg", CONNECT_TIMEOUT).await?;
        match Packet::new(&call(&mut link, &packet::shut_down_now()).await?).error() {
            Some(packet::OK) => Ok(()),
            error => Err(refused("shutdown request rejected", error)),
        }
    }

    /// Waits for a shutdown request. An error means that the connection is lost. Cancel-safe.
    pub async fn next_request(&mut self) -> Result<(), JoinError> {
        loop {
            if let Incoming::Event(bytes) = self.0.receive().await.map_err(error_of)?
                && Packet::new(&bytes).asks_for_shutdown()
            {
                return Ok(());
            }
        }
    }

    /// Approves or vetoes the shutdown.
    pub async fn answer(&mut self, may: bool) -> Result<(), JoinError> {
        call(&mut self.0, &packet::answer_to_shutdown(may)).await.map(drop)
    }
}

/// Interprets the response to a subscription. Corosync 3 rejects an unknown ID as an invalid parameter
/// (`corosync_sending_allowed` in its `exec/main.c`).
fn is_subscribed(error: Option<i32>) -> Result<bool, JoinError> {
    match error {
        Some(packet::OK) => Ok(true),
        Some(packet::INVALID_PARAMETER) => Ok(false),
        error => Err(refused("cannot subscribe to shutdown requests", error)),
    }
}

fn refused(refusal: &str, error: Option<i32>) -> JoinError {
    JoinError::Corosync { reason: format!("{refusal} (error {})", error.unwrap_or_default()) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_unknown_request_is_tolerated() {
        assert!(matches!([1, 7].map(|code| is_subscribed(Some(code))), [Ok(true), Ok(false)]));
        assert!(is_subscribed(Some(11)).is_err() && is_subscribed(None).is_err());
    }
}
