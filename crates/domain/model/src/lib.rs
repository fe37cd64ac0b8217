// SPDX-License-Identifier: GPL-2.0-or-later
//! Value types shared by all crates: scores, roles, intervals, result codes, operation keys, timestamps and
//! compatibility levels.
//!
//! The types parse, compare and format as in Pacemaker. This crate does no I/O and reads no clock.
//!
//! ```
//! use model::{Interval, OpKey, Score};
//!
//! // A ban overrides any preference.
//! assert_eq!("INFINITY".parse::<Score>()? + Score::MINUS_INFINITY, Score::MINUS_INFINITY);
//!
//! let interval: Interval = "10s".parse()?;
//! assert_eq!(OpKey::new("web", "monitor", interval).to_string(), "web_monitor_10000");
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

mod attribute;
pub mod check;
mod codes;
mod compat;
pub mod disarming;
mod duration;
pub mod encoding;
mod feature;
pub mod flaw;
pub mod fnv;
mod interval;
pub mod known_agents;
pub mod lease;
pub mod lenient;
mod level;
pub mod limits;
mod lineage;
mod machine_state;
mod node_compat;
mod node_name;
mod off_evidence;
mod op;
pub mod options;
pub mod platform;
pub mod printable;
pub mod proof;
mod quorum_record;
pub mod reset_time;
mod revision;
mod role;
pub mod sbd;
mod score;
pub mod secret;
pub mod settings;
pub mod sickness;
pub mod status;
mod table_order;
pub mod ticket;
mod time;
pub mod unit;
pub mod watchdog_driver;
pub mod witness;

pub use attribute::{DELETE_MARKER, requests_shutdown};
pub use codes::{ExecStatus, ExitCode, LegacyRc, OcfCode, StandardRc};
pub use compat::{CompatLevel, UnknownRelease};
pub use duration::{Duration, DurationProblem};
pub use feature::{FeatureSet, ParseFeatureSetError};
pub use flaw::Flaw;
pub use interval::{Interval, ParseIntervalError};
pub use level::Level;
pub use lineage::{ChangeId, Containment, Lineage};
pub use machine_state::MachineState;
pub use node_compat::NodeCompat;
pub use node_name::NodeName;
pub use off_evidence::OffEvidence;
pub use op::{OpKey, ParseKeyError, TransitionKey, TransitionMagic, is_digested, is_meta};
pub use quorum_record::QuorumRecord;
pub use revision::{RevisionId, is_set_aside_id, set_aside_id};
pub use role::{ParseRoleError, Role};
pub use score::{ParseScoreError, Score};
pub use secret::is_secret;
pub use table_order::table_order;
pub use time::{Instant, Now, WallTime};

/// The build options that `pacemakerd --features` lists.
pub const FEATURES: &str = "cibsecrets corosync-ge-2 lha local-cluster monotonic nagios remote systemd";

/// Parses a Pacemaker boolean (`true on yes y 1` or `false off no n 0`), ignoring case.
///
/// Returns `None` for any other text; callers usually fall back to the option's default.
pub fn parse_bool(text: &str) -> Option<bool> {
    const TRUE: [&str; 5] = ["true", "on", "yes", "y", "1"];
    const FALSE: [&str; 5] = ["false", "off", "no", "n", "0"];
    if TRUE.iter().any(|word| text.eq_ignore_ascii_case(word)) {
        Some(true)
    } else if FALSE.iter().any(|word| text.eq_ignore_ascii_case(word)) {
        Some(false)
    } else {
        None
    }
}

/// Whether a user is exempt from ACLs.
pub fn is_privileged(user: &str) -> bool {
    matches!(user, "root" | "hacluster")
}

/// A controller that finds this file at its start joins in standby. Unlike `PCMK_node_start_state`, it can be taken back while the daemons run.
pub const JOIN_IN_STANDBY_FILE: &str = "run/systole-join-in-standby";
