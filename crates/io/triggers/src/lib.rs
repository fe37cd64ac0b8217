// SPDX-License-Identifier: GPL-2.0-or-later
//! Kernel and systemd events that show when a resource may have failed.
//!
//! [`Target::of`] derives what to watch from a resource's agent and parameters, without I/O. [`Sources::subscribe`]
//! returns a [`Subscription`] that completes once, when the target is gone. Restarts and clean stops do not
//! complete it. Whether the resource has failed is for its agent to decide.
//!
//! | target | source | module |
//! |---|---|---|
//! | systemd unit | `PropertiesChanged` signals | `unit` |
//! | pid file, container | pidfd | `pid_file`, `container`, `process` |
//! | IP address | rtnetlink | `address` |
//! | mount point | `/proc/self/mountinfo` | `mount` |

mod address;
mod container;
mod files;
mod hub;
mod mount;
mod pid_file;
mod process;
mod target;
mod unit;
mod web_servers;

pub use files::read_regular;
pub use mount::mounts;
pub use target::{PidFile, Target};

use agents::systemd::Units;
use hub::Hub;
use std::future::Future;
use std::path::PathBuf;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Semaphore;

/// The time in which a lost target may return without an event, if a remount, a link or a supervisor may bring it back.
pub const RESTART_GRACE: Duration = Duration::from_secs(5);

/// Limits the concurrent queries of each kind, when many resources subscribe at once. The system bus allows a
/// connection 128 pending calls, and each file access occupies a thread.
const QUERIES_MAX: usize = 8;

/// The reason why a target cannot be watched, as a clause for the log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unavailable(pub String);

/// The loss of a target.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Trigger {
    /// The event, as a clause for the log.
    pub text: String,
    /// The time since the event, in which the target could have returned.
    pub age: Duration,
}

impl From<String> for Trigger {
    fn from(text: String) -> Trigger {
        Trigger { text, age: Duration::ZERO }
    }
}

/// Completes with the event. Dropping it unsubscribes.
pub type Subscription = Pin<Box<dyn Future<Output = Result<Trigger, Unavailable>> + Send>>;

/// The event sources of one process. Each is opened on first use, and shared by all its targets.
#[derive(Debug)]
pub struct Sources {
    units: Units,
    /// The agents' `HA_RSCTMP`.
    state_folder: PathBuf,
    restart_grace: Duration,
    unit_signals: Hub<String>,
    netlink: Hub<std::net::IpAddr>,
    mounts: Hub<PathBuf>,
    /// Has one further reference for each open pidfd.
    pidfds: Arc<()>,
    file_queries: Arc<Semaphore>,
    unit_queries: Semaphore,
    container_queries: Semaphore,
}

impl Sources {
    /// `state_folder` is the agents' `HA_RSCTMP`, and `restart_grace` is normally [`RESTART_GRACE`].
    pub fn new(units: Units, state_folder: PathBuf, restart_grace: Duration) -> Arc<Sources> {
        Arc::new(Sources {
            units,
            state_folder,
            restart_grace,
            unit_signals: Hub::default(),
            netlink: Hub::default(),
            mounts: Hub::default(),
            pidfds: Arc::default(),
            file_queries: Arc::new(Semaphore::new(QUERIES_MAX)),
            unit_queries: Semaphore::new(QUERIES_MAX),
            container_queries: Semaphore::new(QUERIES_MAX),
        })
    }

    /// Starts watching a target. A target that has already failed yields an event, so none is lost between a monitor
    /// and the subscription.
    ///
    /// # Errors
    /// The source cannot be opened, or the target does not identify anything that runs.
    pub async fn subscribe(self: Arc<Self>, target: Target) -> Result<Subscription, Unavailable> {
        match target {
            Target::Unit(name) => unit::subscribe(self, name).await,
            Target::PidFile(file) => pid_file::subscribe(self, file).await,
            Target::Container { engine, name } => container::subscribe(self, engine, name).await,
            Target::Address(address) => address::subscribe(self, address).await,
            Target::Mount(directory) => mount::subscribe(self, directory).await,
        }
    }

    /// Runs a query outside the event loop. Files may be on shared storage that does not respond.
    async fn blocking<T: Send + 'static>(
        &self,
        query: impl FnOnce() -> Result<T, Unavailable> + Send + 'static,
    ) -> Result<T, Unavailable> {
        let permit = Arc::clone(&self.file_queries).acquire_owned().await;
        let task = tokio::task::spawn_blocking(move || {
            let _permit = permit;
            query()
        });
        task.await.map_err(|error| Unavailable(error.to_string()))?
    }
}

/// Returns the pause between two looks for a successor. It grows, because a service may stay stopped until its next monitor.
fn pause(waited: Duration, first: Duration) -> Duration {
    (waited / 8).clamp(first, RESTART_GRACE)
}

/// Returns a subscription for an event that has already happened.
fn completed(event: String) -> Subscription {
    Box::pin(std::future::ready(Ok(event.into())))
}
