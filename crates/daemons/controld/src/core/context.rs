// SPDX-License-Identifier: GPL-2.0-or-later
//! The controller's components, and the handlers that borrow them. The table below is the complete list of who may touch what.

use super::daemons::{AttrdQueue, CibCalls, Fencer};
use super::dc::{Candidacy, TransitionUuid};
use super::executor::{Executor, WatchPolicies};
use super::node::{Alerts, Heartbeat, Sickness, Throttle, Tickets};
use super::remote::Remotes;
use super::requests::Clients;
use super::{Config, Io, View};
use messages::handlers;
use model::Now;

/// Everything that outlives the states of the state machine.
pub(super) struct Context {
    pub io: Io,
    pub view: View,
    pub cib: CibCalls,
    pub attrd: AttrdQueue,
    pub fencer: Fencer,
    pub executor: Executor,
    pub watch_policies: WatchPolicies,
    pub remotes: Remotes,
    pub clients: Clients,
    pub alerts: Alerts,
    pub throttle: Throttle,
    pub heartbeat: Heartbeat,
    pub sickness: Sickness,
    pub tickets: Tickets,
    pub candidacy: Candidacy,
    pub transition_uuid: TransitionUuid,
}

impl Context {
    pub fn new(config: Config, now: Now) -> Context {
        Context {
            io: Io::new(now, config.compat.level().feature_set()),
            transition_uuid: TransitionUuid::new(&config.uuid),
            view: View::new(config),
            cib: CibCalls::default(),
            attrd: AttrdQueue::default(),
            fencer: Fencer::default(),
            executor: Executor::default(),
            watch_policies: WatchPolicies::default(),
            remotes: Remotes::default(),
            clients: Clients::default(),
            alerts: Alerts::default(),
            throttle: Throttle::default(),
            heartbeat: Heartbeat::default(),
            sickness: Sickness::default(),
            tickets: Tickets::default(),
            candidacy: Candidacy::default(),
        }
    }
}

handlers! {
    /// Sends requests to the CIB manager.
    CibClient { mut [io: Io, cib: CibCalls], [view: View] }
        as cib for Context, Follower<'_>, Operations<'_>, Connections<'_>, RemoteNodes<'_>,
            Dispatcher<'_>, NodeRecorder<'_>, Planner<'_>, ResultRecorder<'_>, Roster<'_>, StatusWriter<'_>,
            TicketKeeper<'_>;

    /// Sends requests to the attribute manager.
    AttrdClient { mut [io: Io, attrd: AttrdQueue], [view: View] }
        as attrd for Context, Follower<'_>, Operations<'_>, RemoteNodes<'_>, Proxy<'_>, RemoteWatchdogs<'_>, SicknessReporter<'_>,
            NodeRecorder<'_>, Planner<'_>, ResultRecorder<'_>, StatusWriter<'_>;

    /// Publishes trouble with this machine.
    SicknessReporter { mut [io: Io, attrd: AttrdQueue, sickness: Sickness], [view: View] }
        as sickness_reporter for Context;

    /// Revokes tickets that have expired.
    TicketKeeper { mut [io: Io, cib: CibCalls, tickets: Tickets], [view: View] }
        as ticket_keeper for Context;

    /// Serves IPC clients.
    IpcServer { mut [io: Io, clients: Clients], [view: View] }
        as ipc for Context, Proxy<'_>;

    /// Has the executor run alert agents.
    Alerter { mut [io: Io, executor: Executor], [view: View, alerts: Alerts] }
        as alerter for Context, Operations<'_>, RemoteNodes<'_>;

    /// Joins a DC.
    Follower { mut [io: Io, view: View, cib: CibCalls, attrd: AttrdQueue, executor: Executor, heartbeat: Heartbeat, throttle: Throttle], [] }
        as follower for Context;

    /// Records the membership of remote nodes.
    RemoteNodes { mut [io: Io, view: View, cib: CibCalls, attrd: AttrdQueue, executor: Executor], [alerts: Alerts] }
        as remote_nodes for Context, Connections<'_>, NodeRecorder<'_>;

    /// Passes on the SBD state of remote nodes.
    RemoteWatchdogs { mut [io: Io, attrd: AttrdQueue, remotes: Remotes], [view: View, fencer: Fencer] }
        as remote_watchdogs for Context, Connections<'_>, Proxy<'_>;

    /// Relays IPC between programs on remote nodes and the local daemons.
    Proxy { mut [io: Io, attrd: AttrdQueue, remotes: Remotes, clients: Clients], [view: View, fencer: Fencer] }
        as proxy for Context, Connections<'_>;

    /// Runs and records resource operations. A remote connection is a resource, so this handler and the next call each other.
    Operations {
        mut [
            io: Io, view: View, cib: CibCalls, attrd: AttrdQueue, executor: Executor, watch_policies: WatchPolicies,
            remotes: Remotes, clients: Clients
        ],
        [alerts: Alerts, fencer: Fencer]
    } as operations for Context, Dispatcher<'_>, Connections<'_>;

    /// Implements the resource agent of remote connections.
    Connections {
        mut [
            io: Io, view: View, cib: CibCalls, attrd: AttrdQueue, executor: Executor, watch_policies: WatchPolicies,
            remotes: Remotes, clients: Clients
        ],
        [alerts: Alerts, fencer: Fencer]
    } as connections for Context, Dispatcher<'_>, Operations<'_>;

    /// As DC: leads the join, and records the nodes' membership.
    Roster { mut [io: Io, view: View, cib: CibCalls], [] }
        as roster for Context, Dispatcher<'_>, Planner<'_>;

    /// As DC: records a node's departure, which also ends its transient attributes.
    StatusWriter { mut [io: Io, view: View, cib: CibCalls, attrd: AttrdQueue], [] }
        as status_writer for Context;

    /// As DC: matches results with actions, and counts failures.
    ResultRecorder { mut [io: Io, cib: CibCalls, attrd: AttrdQueue], [view: View, transition_uuid: TransitionUuid] }
        as result_recorder for Context;

    /// As DC: runs the scheduler, and begins transitions.
    Planner {
        mut [io: Io, view: View, cib: CibCalls, attrd: AttrdQueue, fencer: Fencer, transition_uuid: TransitionUuid],
        [candidacy: Candidacy, throttle: Throttle]
    } as planner for Context;

    /// Records that a node was fenced, or has confirmed its join.
    NodeRecorder {
        mut [io: Io, view: View, cib: CibCalls, attrd: AttrdQueue, fencer: Fencer, executor: Executor],
        [alerts: Alerts]
    } as node_recorder for Context;

    /// As DC: initiates actions, and runs those of this node.
    Dispatcher {
        mut [
            io: Io, view: View, cib: CibCalls, attrd: AttrdQueue, fencer: Fencer, executor: Executor,
            watch_policies: WatchPolicies, remotes: Remotes, clients: Clients
        ],
        [alerts: Alerts]
    } as dispatcher for Context;
}
