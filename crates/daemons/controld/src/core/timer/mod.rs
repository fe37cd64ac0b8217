// SPDX-License-Identifier: GPL-2.0-or-later
//! Every timer of the controller: its duration, its deadline and its effect.
//!
//! A deadline is stored in the state that it belongs to, so that leaving the state cancels it. Durations that are cluster options
//! are in [`super::options`].

mod due;

use std::time::Duration;

/// The wait for a DC's offer when no node is missing. `dc-deadtime` is only needed for nodes that are still booting.
pub(super) const DC_REPLY_TIMEOUT: Duration = Duration::from_secs(1);
/// The silence after which a follower pings the DC. An idle DC sends only its time, and Pacemaker's nothing.
pub(super) const DC_HEARTBEAT_INTERVAL: Duration = Duration::from_secs(60);
/// The wait for the DC's reply. Long, because a timeout gets the DC fenced.
pub(super) const DC_PING_TIMEOUT: Duration = Duration::from_secs(60);
/// A timer that fires this late shows that the local node was stalled, so it is no evidence against the DC.
pub(super) const STALL_THRESHOLD: Duration = Duration::from_secs(5);
/// The least time that a suspected controller has to answer the DC's ping.
pub(super) const PEER_PING_TIMEOUT: Duration = Duration::from_secs(5);
/// The scheduler's time for one input, as in Pacemaker.
pub(super) const SCHEDULER_TIMEOUT: Duration = Duration::from_secs(120);
/// The time for which changes may discard one scheduler run after another (rule T6). A script's burst of changes is usually
/// shorter, so the cluster does not act on its intermediate states.
pub(super) const STARVATION_LIMIT: Duration = Duration::from_secs(2);
/// The time that an action has to complete before the DC plans beside it (rule T7). Most take less, and a run beside them has to
/// be repeated.
pub(super) const TRANSITION_DRAIN_TIMEOUT: Duration = Duration::from_millis(100);
/// The time for which queued connections still start after a remote node's arrival (rule T10). The next plan waits for that.
pub(super) const CONNECTION_BATCH_TIME: Duration = Duration::from_millis(250);
/// The same if no planned action of a service is left. Each plan costs as much as several connections.
pub(super) const CONNECTION_BATCH_TIME_MAX: Duration = Duration::from_secs(1);
/// The scheduler's wait for a fail count (rule T1). It normally takes a few milliseconds, but there may be no attribute writer, and
/// a count that is `INFINITY` already does not change the CIB.
pub(super) const FAIL_COUNT_TIMEOUT: Duration = Duration::from_millis(250);
/// The wait for unseen nodes after quorum is gained. Without it, a cluster that boots together would fence its last nodes.
pub(super) const STARTUP_GRACE: Duration = Duration::from_secs(5);
/// The wait for the DC when a node stands down (rule F14). A DC that left at once would delay the stops of the others.
pub(super) const STAND_DOWN_APPROVAL_TIMEOUT: Duration = Duration::from_secs(2);
/// The wait for the fencer to admit this node (rule F4), which itself waits 10 s for SBD. The DC then plans the held actions again.
pub(super) const ADMISSION_TIMEOUT: Duration = Duration::from_secs(15);
/// The wait for a controller to be respawned. Fencing its node would interrupt every resource there.
pub(super) const CONTROLLER_RESTART_GRACE: Duration = Duration::from_secs(3);
/// A controller that exits again within this time is in a crash loop, and gets no grace.
pub(super) const CONTROLLER_RESTART_INTERVAL_MIN: Duration = Duration::from_secs(10);
/// The time that a DC goes without a daemon that it needs. A crashed daemon is back in a second or two.
pub(super) const DAEMON_ABSENCE_TIMEOUT: Duration = Duration::from_secs(20);
/// The longest backoff between two resignations for the same daemon. It doubles from twice [`DAEMON_ABSENCE_TIMEOUT`]: if the
/// other nodes lack the daemon as well, each resignation leaves the cluster without a DC for a while (rule E6).
pub(super) const RESIGNATION_BACKOFF_MAX: Duration = Duration::from_secs(300);
/// The least timeout of a CIB call, as in Pacemaker.
pub(super) const CIB_TIMEOUT_MIN: Duration = Duration::from_secs(30);
/// The timeout of a CIB call for each active node and one more, as in Pacemaker.
pub(super) const CIB_TIMEOUT_PER_NODE: Duration = Duration::from_secs(10);
/// The time by which a ticket outlasts its grant. booth renews after half of `expire`, and does not repeat a write that has failed
/// (`ticket_write()` in its `src/ticket.c`), so the next one comes just after the end.
pub(super) const RENEWAL_GRACE: Duration = Duration::from_secs(5);
/// The pause before a failed revocation of a ticket is repeated. Short, because another site is about to take the ticket.
pub(super) const REVOCATION_RETRY: Duration = Duration::from_secs(1);
/// The pause after a burst of CIB syncs that were all superseded, to let queued memberships drain.
pub(super) const SYNC_BACKOFF: Duration = Duration::from_millis(100);
/// The first pause between failing transitions. It doubles up to [`TRANSITION_BACKOFF_MAX`].
pub(super) const TRANSITION_BACKOFF_MIN: Duration = Duration::from_millis(100);
/// The longest pause between failing transitions: a delay that recovery of other resources can bear.
pub(super) const TRANSITION_BACKOFF_MAX: Duration = Duration::from_secs(2);
/// The time without a failure that resets that backoff. It must exceed the longest pause.
pub(super) const TRANSITION_BACKOFF_RESET: Duration = Duration::from_secs(5);
/// The margin beyond the fencer's own timeouts, so that its answer normally comes first.
pub(super) const FENCER_TIMEOUT_MARGIN: Duration = Duration::from_secs(30);
/// The time from an attempt to fence to its first retry. It doubles up to `fencing-retry-interval` (rule F6).
pub(super) const FENCING_RETRY_MIN: Duration = Duration::from_secs(5);
/// The least pause after a failed attempt, even one that ran into a timeout: the DC is idle in it, and nodes can join.
pub(super) const FENCING_RETRY_PAUSE_MIN: Duration = Duration::from_secs(5);
/// The pause after a failed reboot that the device may have carried out. Servers often need ten minutes to boot, and Pacemaker
/// leaves them this long by default.
pub(super) const FENCING_BOOT_PAUSE: Duration = Duration::from_secs(900);
/// The timeout of each request in the check of a target's devices: the default of `fencing-timeout`. A slow device must not count as
/// unreachable.
pub(super) const DEVICE_CHECK_TIMEOUT: Duration = Duration::from_secs(60);

/// The least time between alerts about failed retries: the default of `cluster-recheck-interval`, at which Pacemaker retries.
pub(super) const FENCING_ALERT_INTERVAL: Duration = Duration::from_secs(900);
/// The time without a failure after which the next one belongs to another incident. Far longer than any attempt takes.
pub(super) const FENCING_FAILURES_RESET: Duration = Duration::from_secs(3600);
/// The time within which the cluster layer reports the loss of a fenced node. A later loss has another cause.
pub(super) const FENCED_LOSS_WINDOW: Duration = Duration::from_secs(10);
/// The delay of a fencing history sync after a controller appears, as in Pacemaker.
pub(super) const HISTORY_SYNC_AFTER_JOIN: Duration = Duration::from_secs(5);
/// The delay of a fencing history sync after the fencer connects, as in Pacemaker.
pub(super) const HISTORY_SYNC_AFTER_CONNECT: Duration = Duration::from_secs(30);
/// The interval of load measurements, as in Pacemaker.
pub(super) const LOAD_INTERVAL: Duration = Duration::from_secs(30);
