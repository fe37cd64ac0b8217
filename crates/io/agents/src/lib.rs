// SPDX-License-Identifier: GPL-2.0-or-later
//! Finds resource, fence and alert agents, parses their metadata, and runs them.
//!
//! [`Standard`], the agent class, is the entry point: it lists agents, fetches metadata and executes actions. The
//! class modules [`ocf`], [`lsb`] and [`fence`] each build an [`Invocation`] and interpret the [`Outcome`] that
//! [`run`] returns; [`systemd`] uses D-Bus instead. [`catalogue`] caches metadata, [`secrets`] resolves CIB
//! secrets, and [`alert`] runs alert agents. [`native`] is the other side: what our own OCF agents share.
//!
//! ```
//! use agents::Description;
//!
//! let agent = Description::parse(
//!     "<resource-agent name='db'>
//!        <version>1.1</version>
//!        <parameters><parameter name='port'/><parameter name='log_level' reloadable='1'/></parameters>
//!        <actions><action name='reload-agent'/></actions>
//!      </resource-agent>",
//! )?;
//! // Changing `port` restarts the resource; changing `log_level` only reloads it.
//! assert_eq!(agent.restarting(), Some(vec!["port"]));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

pub mod alert;
pub mod catalogue;
mod changes;
pub mod describe;
pub mod environment;
pub mod fence;
pub mod fence_lab;
pub mod find;
pub mod lsb;
mod nagios;
pub mod native;
pub mod ocf;
pub mod option_list;
pub mod run;
pub mod secrets;
mod service_metadata;
pub mod standard;
pub mod systemd;

pub use catalogue::{Catalogue, DescribeError};
pub use changes::Reload;
pub use describe::{Description, MetadataError};
pub use environment::AgentEnvironment;
pub use find::Finder;
pub use run::{End, Invocation, OUTPUT_LIMIT, Outcome};
pub use standard::{Call, CallResult, Execution, Standard};

use model::{ExecStatus, Interval, OcfCode};

/// The result of an agent action.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Verdict {
    /// The agent's exit code, or a substitute if it did not exit normally.
    pub rc: OcfCode,
    pub status: ExecStatus,
    /// A human-readable exit reason.
    pub reason: Option<String>,
}

/// The result for an agent of any class that failed to start or was killed; `None` if it exited normally.
fn verdict_without_code(kind: &str, invocation: &Invocation, outcome: &Outcome) -> Option<Verdict> {
    let verdict = |rc, status, reason: String| Some(Verdict { rc, status, reason: Some(reason) });
    match &outcome.end {
        End::Exited(_) => None,
        End::TimedOut => verdict(
            OcfCode::UNKNOWN_ERROR,
            ExecStatus::Timeout,
            format!("{kind} did not complete within {}", Interval::from_ms(invocation.timeout_ms).readable()),
        ),
        End::Cancelled => Some(Verdict { rc: OcfCode::OK, status: ExecStatus::Cancelled, reason: None }),
        End::Signalled(signal) => verdict(
            OcfCode::UNKNOWN_ERROR,
            ExecStatus::Error,
            format!("{kind} interrupted by {signal} signal"),
        ),
        End::NotStarted { kind: error, message } => {
            use std::io::ErrorKind;
            let reason = format!("{}: {message}", invocation.program.display());
            match error {
                ErrorKind::NotFound
                | ErrorKind::NotADirectory
                | ErrorKind::IsADirectory
                | ErrorKind::InvalidInput
                | ErrorKind::ExecutableFileBusy => {
                    verdict(OcfCode::NOT_INSTALLED, ExecStatus::NotInstalled, reason)
                }
                ErrorKind::PermissionDenied => verdict(OcfCode::INSUFFICIENT_PRIV, ExecStatus::Error, reason),
                _ => verdict(OcfCode::UNKNOWN_ERROR, ExecStatus::Error, reason),
            }
        }
    }
}

/// The future of a large function. The body of an `async fn` is compiled again in every crate that awaits it.
pub type Boxed<'a, T> = std::pin::Pin<Box<dyn Future<Output = T> + Send + 'a>>;
