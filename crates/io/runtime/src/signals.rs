// SPDX-License-Identifier: GPL-2.0-or-later
//! The signals that a daemon handles.

use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::mpsc;

/// The action that a signal requests.
#[derive(Clone, Copy, Debug)]
pub enum SignalAction {
    End,
    Log {
        debug: bool,
    },
    ReopenLog,
    /// Dump the blackbox.
    Record,
}

const ACTIONS: [(SignalKind, SignalAction); 6] = [
    (SignalKind::terminate(), SignalAction::End),
    (SignalKind::interrupt(), SignalAction::End),
    (SignalKind::user_defined1(), SignalAction::Log { debug: true }),
    (SignalKind::user_defined2(), SignalAction::Log { debug: false }),
    (SignalKind::hangup(), SignalAction::ReopenLog),
    (SignalKind::from_raw(nix::libc::SIGTRAP), SignalAction::Record),
];

/// Installs the handlers. They share a channel, so that the event loop does not poll each of them for every input.
pub fn listen() -> std::io::Result<mpsc::Receiver<SignalAction>> {
    let (sender, requested) = mpsc::channel(1);
    for (kind, action) in ACTIONS {
        let (mut signal, sender) = (signal(kind)?, sender.clone());
        tokio::spawn(
            async move { while signal.recv().await.is_some() && sender.send(action).await.is_ok() {} },
        );
    }
    Ok(requested)
}
