// SPDX-License-Identifier: GPL-2.0-or-later
//! Result codes: OCF exit codes, execution statuses, tool exit codes, and legacy and standard return codes.

mod errno;
mod standard;

pub use standard::StandardRc;

use std::fmt;

/// An OCF agent's exit code.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct OcfCode(i32);

impl OcfCode {
    /// Success; for a monitor, running.
    pub const OK: OcfCode = OcfCode(0);
    /// An unspecified failure.
    pub const UNKNOWN_ERROR: OcfCode = OcfCode(1);
    /// The parameters are wrong on this node.
    pub const INVALID_PARAM: OcfCode = OcfCode(2);
    /// The agent does not implement the action.
    pub const UNIMPLEMENT_FEATURE: OcfCode = OcfCode(3);
    /// Insufficient privileges.
    pub const INSUFFICIENT_PRIV: OcfCode = OcfCode(4);
    /// Required software is missing on this node.
    pub const NOT_INSTALLED: OcfCode = OcfCode(5);
    /// The parameters are wrong on any node.
    pub const NOT_CONFIGURED: OcfCode = OcfCode(6);
    /// Cleanly stopped.
    pub const NOT_RUNNING: OcfCode = OcfCode(7);
    /// Running promoted.
    pub const RUNNING_PROMOTED: OcfCode = OcfCode(8);
    /// Was promoted, and failed.
    pub const FAILED_PROMOTED: OcfCode = OcfCode(9);
    /// Running, but likely to fail soon.
    pub const DEGRADED: OcfCode = OcfCode(190);
    /// Promoted, but likely to fail soon.
    pub const DEGRADED_PROMOTED: OcfCode = OcfCode(191);
    /// The operation has no result yet. Agents do not return this code.
    pub const UNKNOWN: OcfCode = OcfCode(193);

    pub const fn new(code: i32) -> OcfCode {
        OcfCode(code)
    }

    pub const fn value(self) -> i32 {
        self.0
    }

    /// The description that tools print, shared with [`ExitCode`].
    pub const fn as_str(self) -> &'static str {
        ExitCode(self.0).as_str()
    }

    /// The description before Pacemaker 3.
    pub const fn legacy_str(self) -> &'static str {
        match self {
            OcfCode::OK => "ok",
            OcfCode::UNKNOWN_ERROR => "error",
            OcfCode::INVALID_PARAM => "invalid parameter",
            OcfCode::UNIMPLEMENT_FEATURE => "unimplemented feature",
            OcfCode::INSUFFICIENT_PRIV => "insufficient privileges",
            OcfCode::NOT_INSTALLED => "not installed",
            OcfCode::NOT_CONFIGURED => "not configured",
            OcfCode::NOT_RUNNING => "not running",
            OcfCode::RUNNING_PROMOTED => "promoted",
            OcfCode::FAILED_PROMOTED => "promoted (failed)",
            OcfCode::DEGRADED => "OCF_DEGRADED",
            OcfCode::DEGRADED_PROMOTED => "promoted (degraded)",
            _ => "unknown",
        }
    }
}

impl fmt::Display for OcfCode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.as_str())
    }
}

/// The execution status of an operation, as distinct from the agent's exit code.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[repr(i32)]
pub enum ExecStatus {
    Unknown = -2,
    /// Still running.
    Pending = -1,
    /// The agent ran to completion.
    Done = 0,
    /// Cancelled before completion.
    Cancelled = 1,
    /// Killed at its timeout.
    Timeout = 2,
    /// Not possible with this class or agent.
    NotSupported = 3,
    /// Failed; trying again may help.
    Error = 4,
    /// Failed; trying again on this node does not help.
    ErrorHard = 5,
    /// Failed; trying again anywhere does not help.
    ErrorFatal = 6,
    /// The agent or its software is missing.
    NotInstalled = 7,
    /// The executor could not be reached.
    NotConnected = 8,
    /// The request is invalid.
    Invalid = 9,
    /// No device can fence the target.
    NoFenceDevice = 10,
    /// A secret parameter could not be read.
    NoSecrets = 11,
}

impl ExecStatus {
    /// The number on the wire.
    pub const fn value(self) -> i32 {
        self as i32
    }

    /// Decodes the wire value. Unrecognized values become `Unknown`.
    pub const fn from_value(value: i32) -> ExecStatus {
        match value {
            -1 => ExecStatus::Pending,
            0 => ExecStatus::Done,
            1 => ExecStatus::Cancelled,
            2 => ExecStatus::Timeout,
            3 => ExecStatus::NotSupported,
            4 => ExecStatus::Error,
            5 => ExecStatus::ErrorHard,
            6 => ExecStatus::ErrorFatal,
            7 => ExecStatus::NotInstalled,
            8 => ExecStatus::NotConnected,
            9 => ExecStatus::Invalid,
            10 => ExecStatus::NoFenceDevice,
            11 => ExecStatus::NoSecrets,
            _ => ExecStatus::Unknown,
        }
    }

    /// The description that tools print.
    pub const fn as_str(self) -> &'static str {
        match self {
            ExecStatus::Unknown => "Unrecognized status (bug?)",
            ExecStatus::Pending => "Pending",
            ExecStatus::Done => "Done",
            ExecStatus::Cancelled => "Cancelled",
            ExecStatus::Timeout => "Timed out",
            ExecStatus::NotSupported => "Unsupported",
            ExecStatus::Error => "Error",
            ExecStatus::ErrorHard => "Hard error",
            ExecStatus::ErrorFatal => "Fatal error",
            ExecStatus::NotInstalled => "Not installed",
            ExecStatus::NotConnected => "Internal communication failure",
            ExecStatus::Invalid => "Cannot execute now",
            ExecStatus::NoFenceDevice => "No fence device",
            ExecStatus::NoSecrets => "CIB secrets unavailable",
        }
    }
}

impl fmt::Display for ExecStatus {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.as_str())
    }
}

/// A process exit code (Pacemaker's `CRM_EX_*`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ExitCode(i32);

macro_rules! exit_codes {
    ($($(#[doc = $doc:literal])+ $name:ident = $value:literal, $text:literal;)+) => {
        impl ExitCode {
            $($(#[doc = $doc])+ pub const $name: ExitCode = ExitCode($value);)+

            /// The description that `crm_error --exit` prints.
            pub const fn as_str(self) -> &'static str {
                match self.0 {
                    $($value => $text,)+
                    // Shells report death by a signal as 128 plus its number.
                    129..255 => "Interrupted by signal",
                    255 => "Error occurred",
                    _ => "Unknown exit status",
                }
            }

            /// The symbolic name (`CRM_EX_USAGE`), if there is one.
            pub const fn name(self) -> Option<&'static str> {
                match self.0 {
                    $($value => Some(concat!("CRM_EX_", stringify!($name))),)+
                    _ => None,
                }
            }

            /// All named codes, in ascending order.
            pub const ALL: &[ExitCode] = &[$(ExitCode::$name,)+];
        }
    };
}

exit_codes! {
    /// Success.
    OK = 0, "OK";
    /// An unspecified failure.
    ERROR = 1, "Error occurred";
    /// The parameter is wrong.
    INVALID_PARAM = 2, "Invalid parameter";
    /// Not implemented.
    UNIMPLEMENT_FEATURE = 3, "Unimplemented";
    /// Not permitted.
    INSUFFICIENT_PRIV = 4, "Insufficient privileges";
    /// Not installed.
    NOT_INSTALLED = 5, "Not installed";
    /// Not configured.
    NOT_CONFIGURED = 6, "Not configured";
    /// Not running.
    NOT_RUNNING = 7, "Not running";
    /// Running promoted.
    PROMOTED = 8, "Promoted";
    /// Was promoted, and failed.
    FAILED_PROMOTED = 9, "Failed in promoted role";
    /// The command line is wrong.
    USAGE = 64, "Incorrect usage";
    /// The input data is wrong.
    DATAERR = 65, "Invalid data given";
    /// The input file is missing or unreadable.
    NOINPUT = 66, "Input file not available";
    /// No such user.
    NOUSER = 67, "User does not exist";
    /// No such host.
    NOHOST = 68, "Host does not exist";
    /// The service is not available.
    UNAVAILABLE = 69, "Necessary service unavailable";
    /// A bug.
    SOFTWARE = 70, "Internal software bug";
    /// An operating system error.
    OSERR = 71, "Operating system error occurred";
    /// A system file is wrong.
    OSFILE = 72, "System file not available";
    /// The output file cannot be made.
    CANTCREAT = 73, "Cannot create output file";
    /// Input or output failed.
    IOERR = 74, "I/O error occurred";
    /// Try again later.
    TEMPFAIL = 75, "Temporary failure, try again";
    /// The peer violated the protocol.
    PROTOCOL = 76, "Protocol violated";
    /// Not allowed.
    NOPERM = 77, "Insufficient privileges";
    /// The configuration is wrong.
    CONFIG = 78, "Invalid configuration";
    /// A fatal error: do not respawn.
    FATAL = 100, "Fatal error occurred, will not respawn";
    /// Panic the host.
    PANIC = 101, "System panic required";
    /// The connection is gone.
    DISCONNECT = 102, "Not connected";
    /// The update is older than the current CIB.
    OLD = 103, "Update was older than existing configuration";
    /// The digests differ.
    DIGEST = 104, "Digest mismatch";
    /// No such object.
    NOSUCH = 105, "No such object";
    /// No quorum.
    QUORUM = 106, "Quorum required";
    /// Not safe without force.
    UNSAFE = 107, "Operation not safe";
    /// The item already exists.
    EXISTS = 108, "Requested item already exists";
    /// Multiple items match.
    MULTIPLE = 109, "Multiple items match request";
    /// Expired.
    EXPIRED = 110, "Requested item has expired";
    /// Not yet in effect.
    NOT_YET_IN_EFFECT = 111, "Requested item is not yet in effect";
    /// The status could not be determined.
    INDETERMINATE = 112, "Could not determine status";
    /// A requirement is not met.
    UNSATISFIED = 113, "Not applicable under current conditions";
    /// There is no DC (yet).
    NO_DC = 114, "DC is not yet elected";
    /// Timed out.
    TIMEOUT = 124, "Timeout occurred";
    /// Running, but likely to fail soon.
    DEGRADED = 190, "Service is active but might fail soon";
    /// Promoted, but likely to fail soon.
    DEGRADED_PROMOTED = 191, "Service is promoted but might fail soon";
    /// There is no exit status.
    NONE = 193, "No exit status available";
}

impl ExitCode {
    /// The highest possible exit code.
    pub const MAX: ExitCode = ExitCode(255);

    pub const fn new(code: i32) -> ExitCode {
        ExitCode(code)
    }

    pub const fn value(self) -> i32 {
        self.0
    }
}

impl fmt::Display for ExitCode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.as_str())
    }
}

/// A legacy return code, as in `cib_rc`, `st_rc` and `lrmd_rc`: zero, a negative errno, or a Pacemaker code from
/// -201 down.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct LegacyRc(i32);

impl LegacyRc {
    /// Success.
    pub const OK: LegacyRc = LegacyRc(0);
    /// Not permitted (EPERM).
    pub const EPERM: LegacyRc = LegacyRc(-1);
    /// Input/output error.
    pub const EIO: LegacyRc = LegacyRc(-5);
    /// The CIB has no such object.
    pub const ENXIO: LegacyRc = LegacyRc(-6);
    /// Try again (EAGAIN).
    pub const EAGAIN: LegacyRc = LegacyRc(-11);
    /// Access denied (EACCES).
    pub const EACCES: LegacyRc = LegacyRc(-13);
    /// The object already exists.
    pub const EEXIST: LegacyRc = LegacyRc(-17);
    /// The result would be too large (EFBIG).
    pub const EFBIG: LegacyRc = LegacyRc(-27);
    /// No such device (ENODEV).
    pub const ENODEV: LegacyRc = LegacyRc(-19);
    /// The request is wrong (EINVAL).
    pub const EINVAL: LegacyRc = LegacyRc(-22);
    /// The peer's protocol is wrong (EPROTO).
    pub const EPROTO: LegacyRc = LegacyRc(-71);
    /// The operation is not supported.
    pub const EOPNOTSUPP: LegacyRc = LegacyRc(-95);
    /// The CIB's feature set is newer than ours (EPROTONOSUPPORT).
    pub const EPROTONOSUPPORT: LegacyRc = LegacyRc(-93);
    /// Not connected (ENOTCONN).
    pub const ENOTCONN: LegacyRc = LegacyRc(-107);
    /// Timed out (ETIME).
    pub const ETIME: LegacyRc = LegacyRc(-62);
    /// No peer is reachable.
    pub const EHOSTUNREACH: LegacyRc = LegacyRc(-113);
    /// An unspecified failure.
    pub const ERROR_GENERIC: LegacyRc = LegacyRc(-201);
    /// No quorum.
    pub const NO_QUORUM: LegacyRc = LegacyRc(-202);
    /// Schema validation failed.
    pub const SCHEMA_VALIDATION: LegacyRc = LegacyRc(-203);
    /// The schema transform failed.
    pub const TRANSFORM_FAILED: LegacyRc = LegacyRc(-204);
    /// The update is older than the current CIB.
    pub const OLD_DATA: LegacyRc = LegacyRc(-205);
    /// The patch does not apply.
    pub const DIFF_FAILED: LegacyRc = LegacyRc(-206);
    /// The patch is for another version; a full sync is needed.
    pub const DIFF_RESYNC: LegacyRc = LegacyRc(-207);
    /// Corrupt.
    pub const CIB_CORRUPT: LegacyRc = LegacyRc(-212);

    pub const fn new(code: i32) -> LegacyRc {
        LegacyRc(code)
    }

    /// The number on the wire.
    pub const fn value(self) -> i32 {
        self.0
    }

    pub const fn is_ok(self) -> bool {
        self.0 >= 0
    }

    /// The equivalent standard return code.
    pub fn standard(self) -> StandardRc {
        let number = self.0.saturating_abs();
        let own = standard::LEGACY.iter().find(|(known, ..)| *known == number);
        own.map_or(StandardRc::new(number), |(_, standard, _)| *standard)
    }

    /// The description that tools print.
    pub fn text(self) -> String {
        self.standard().text().into_owned()
    }

    /// The symbolic name (`pcmk_err_old_data`, `EACCES`), if there is one.
    pub fn name(self) -> Option<&'static str> {
        let number = self.0.saturating_abs();
        match standard::LEGACY.iter().find(|(known, ..)| *known == number) {
            Some((.., name)) => Some(*name).filter(|name| !name.is_empty()),
            None => StandardRc::new(number).name(),
        }
    }

    /// All named codes, as positive numbers in ascending order.
    pub fn all() -> impl Iterator<Item = LegacyRc> {
        let own = standard::LEGACY.iter().filter(|(.., name)| !name.is_empty());
        let own = own.map(|(number, ..)| LegacyRc(*number));
        StandardRc::all().filter(|code| code.value() >= 0).map(|code| LegacyRc(code.value())).chain(own)
    }

    /// The exit code of a tool that receives this code from a daemon.
    pub fn exit_code(self) -> ExitCode {
        self.standard().exit_code()
    }
}
