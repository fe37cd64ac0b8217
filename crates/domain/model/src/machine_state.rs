// SPDX-License-Identifier: GPL-2.0-or-later
//! Names for the states of the daemons' state machines.
//!
//! The simulator uses them to measure state coverage. No behaviour depends on them.

macro_rules! machines {
    ($($machine:literal { $($state:ident, $name:literal;)* })*) => {
        /// A state of one state machine. A daemon has several machines, some of them per node or per operation.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum MachineState {
            $($(#[doc = concat!($machine, ": ", $name)] $state,)*)*
        }

        impl MachineState {
            /// The name and states of each machine.
            pub const MACHINES: &[(&str, &[MachineState])] = &[$(($machine, &[$(MachineState::$state,)*]),)*];

            /// The display name, unique within the machine.
            pub const fn name(self) -> &'static str {
                match self { $($(MachineState::$state => $name,)*)* }
            }
        }
    };
}

machines! {
    "controller" {
        Starting, "starts";
        WaitsForDc, "waits for a DC";
        Follows, "follows a DC";
        Leads, "is DC";
        RequestsShutdown, "requests shutdown";
        Ending, "ends";
    }
    "election" {
        NoVote, "no vote";
        Votes, "votes";
        DcVotesAgain, "the DC votes again";
        Won, "won";
        Lost, "lost";
    }
    "election of the attribute writer" {
        WriterNoVote, "no vote";
        WriterVotes, "votes";
        WriterWon, "won";
        WriterLost, "lost";
    }
    "join" {
        Integration, "offers sent";
        JoinStalled, "waits for a transition";
        JoinSyncs, "syncs the best CIB";
        Finalization, "collects resource history";
    }
    "node in a join" {
        Offered, "waits for the DC's answer";
        Welcomed, "welcomed";
        Integrated, "integrated";
        Finalized, "finalized";
        Confirmed, "confirmed";
        Refused, "refused";
        Unresponsive, "silent";
    }
    "planning" {
        WaitsForUpdates, "waits to begin";
        WaitsForNodes, "waits for nodes";
        Pauses, "pauses after failures";
        ReadsCib, "reads the CIB";
        SchedulerAsked, "waits for the scheduler";
        Idle, "idle";
    }
    "transition" {
        Walks, "in progress";
        AgentAwaited, "waits for an agent";
        FencingAwaited, "waits for a fencing";
        ActionFailed, "an action has failed";
        Aborted, "aborted, actions left";
        Complete, "ended complete";
        Stopped, "ended stopped";
        Terminated, "ended terminated";
    }
    "fencing" {
        Relayed, "relayed to a peer";
        Query, "queries devices";
        Exec, "executes on a device";
        Overdue, "a peer is overdue";
        Duplicate, "merged as a duplicate";
        TargetBack, "the target has rejoined";
        Remapped, "reboot as off and on";
        Fenced, "the last one succeeded";
        FencingFailed, "the last one failed";
    }
}
