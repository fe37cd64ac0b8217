// SPDX-License-Identifier: GPL-2.0-or-later
//! The states of the daemons' machines, by name: what a core answers when it is asked where it stands.
//!
//! Nothing is decided by them. The simulator counts which of them its runs have reached.

macro_rules! machines {
    ($($machine:literal { $($state:ident, $name:literal;)* })*) => {
        /// A state of one machine. A daemon has several machines, and some of them once for each node or operation.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum MachineState {
            $($(#[doc = concat!($machine, ": ", $name)] $state,)*)*
        }

        impl MachineState {
            /// What each machine is called, and its states.
            pub const MACHINES: &[(&str, &[MachineState])] = &[$(($machine, &[$(MachineState::$state,)*]),)*];

            /// What it is called among those of its machine.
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
        WantsToLeave, "wants to leave";
        Ending, "ends";
    }
    "election" {
        NoVote, "no vote";
        Votes, "votes";
        DcStandsAgain, "the DC stands again";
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
        Integration, "offers are out";
        JoinStalled, "waits for a transition";
        JoinSyncs, "the best CIB is fetched";
        Finalization, "histories are collected";
    }
    "node in a join" {
        Offered, "waits for the DC's answer";
        Welcomed, "welcomed";
        Integrated, "integrated";
        Finalized, "finalized";
        Confirmed, "confirmed";
        Refused, "refused";
        Silent, "silent";
    }
    "planning" {
        WaitsForUpdates, "waits to begin";
        WaitsForNodes, "waits for nodes";
        Pauses, "pauses after failures";
        ReadsCib, "reads the CIB";
        SchedulerAsked, "the scheduler is asked";
        Idle, "idle";
    }
    "transition" {
        Walks, "under way";
        AgentAwaited, "waits for an agent";
        FencingAwaited, "waits for a fencing";
        ActionFailed, "an action has failed";
        Aborted, "aborted, actions left";
        Complete, "ended complete";
        Stopped, "ended stopped";
        Terminated, "ended terminated";
    }
    "fencing" {
        Relayed, "passed on to a peer";
        Query, "a device is looked for";
        Exec, "a device is at work";
        Overdue, "a peer is overdue";
        Duplicate, "merged with another";
        TargetBack, "the target is back";
        Remapped, "reboot as off and on";
        Fenced, "the last one succeeded";
        FencingFailed, "the last one failed";
    }
}
