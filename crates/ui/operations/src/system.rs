// SPDX-License-Identifier: GPL-2.0-or-later
//! The real environment of an operation: the CIB that the process's environment selects, its clocks and its signals.

use crate::connection::Connection;
use crate::core::proof::FencerAccess;
use crate::core::witness::WitnessAccess;
use crate::core::{
    self, CommandEnd, Environment, Event, Guard, Interruption, Job, Operation, Preview, Reading,
};
use crate::node_command::{self, NodeCommand};
use advice::replicated::Question;
use advice::verdict::Probes;
use cib_client::CibLocation;
use cib_client::filtered::is_filtered;
use diagnostics::Failure;
use messages::attrd::Body;
use messages::inspection::{Answer, Trial};
use model::{ExitCode, Now, WallTime};
use scheduler::Cluster;
use signal_hook::consts::SIGINT;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant, SystemTime};
use xml::Element;

/// The access that only some operations need. Their commands bring it, which keeps TLS and the agents out of the small binaries.
#[derive(Default)]
pub struct Equipment {
    pub witness: Option<Box<dyn WitnessAccess>>,
    pub fencer: Option<Box<dyn FencerAccess>>,
}

impl Equipment {
    pub(crate) const fn is_empty(&self) -> bool {
        self.witness.is_none() && self.fencer.is_none()
    }
}

struct System<'a> {
    equipment: &'a mut Equipment,
    connection: Connection,
    origin: Instant,
    /// The last signal that asked to cancel, or 0.
    signal: &'a AtomicUsize,
    report: &'a mut dyn FnMut(Event),
    command: Option<NodeCommand>,
}

/// Simulates a job on the CIB that the environment selects.
pub fn preview(job: &Job, equipment: &mut Equipment) -> Result<Preview, Failure> {
    if let Operation::RestartNodes { command, .. } = &job.operation {
        node_command::check(command)?;
    }
    core::preview(job, &mut System::new(job, equipment, &AtomicUsize::new(0), &mut drop))
}

/// Carries out an operation in this process, without a question. For a caller that has the user's consent, and outlives a terminal itself.
pub fn perform(job: Job, equipment: &mut Equipment) -> Result<Vec<Event>, Failure> {
    let (Preview { operation, refusal, .. }, mut events) = (preview(&job, equipment)?, Vec::new());
    if let Some(operation) = operation {
        refusal.map_or(Ok(()), Err)?;
        execute(&Job { operation, ..job }, equipment, &AtomicUsize::new(0), &mut |event| events.push(event))?;
    }
    Ok(events)
}

/// Carries out a job in this process.
pub(crate) fn execute(
    job: &Job,
    equipment: &mut Equipment,
    signal: &AtomicUsize,
    report: &mut dyn FnMut(Event),
) -> Result<(), Failure> {
    core::execute(job, std::process::id(), &mut System::new(job, equipment, signal, report))
}

/// Whether a cluster acts on the CIB that the environment selects.
pub fn is_live() -> bool {
    matches!(CibLocation::from_environment(), Ok(CibLocation::Live | CibLocation::Remote))
}

/// This machine's daemons may belong to another cluster than a remote CIB does.
fn check_local() -> Result<(), Failure> {
    match CibLocation::from_environment() {
        Ok(CibLocation::Live) => Ok(()),
        _ => {
            Err(Failure::usage("this needs the daemons of a cluster node; run it there, without CIB_server"))
        }
    }
}

impl<'a> System<'a> {
    fn new(
        job: &Job,
        equipment: &'a mut Equipment,
        signal: &'a AtomicUsize,
        report: &'a mut dyn FnMut(Event),
    ) -> System<'a> {
        System {
            equipment,
            connection: Connection::new(job.client()),
            origin: Instant::now(),
            signal,
            report,
            command: None,
        }
    }
}

impl Environment for System<'_> {
    fn now(&self) -> Now {
        let since_epoch = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
        let wall = WallTime::from_secs(i64::try_from(since_epoch.as_secs()).unwrap_or(i64::MAX));
        Now { instant: model::Instant::since_origin(self.origin.elapsed()), wall, ..Now::default() }
    }

    fn sleep(&mut self, duration: Duration) {
        std::thread::sleep(duration);
    }

    fn read(&mut self) -> Result<Reading, Failure> {
        let cib = self.connection.read()?;
        Ok(Reading { is_partial: is_filtered(self.connection.access()?, &cib), cib })
    }

    fn write(&mut self, old: &Element, new: &Element, guard: Guard) -> Result<bool, Failure> {
        self.connection.write(old, new, guard)
    }

    fn is_live(&self) -> bool {
        is_live()
    }

    fn probe(&mut self, questions: Vec<Question>) -> Probes {
        match CibLocation::from_environment() {
            Ok(CibLocation::Live) => reports::probe::probe_local(questions),
            _ => Probes::default(),
        }
    }

    fn run_check(&mut self, cluster: &Cluster, observer: &str, trial: &Trial, timeout: Duration) -> Answer {
        crate::trial::ask(cluster, observer, trial, timeout).unwrap_or_else(Answer::Unknown)
    }

    fn forget_history(&mut self, cluster: &Cluster, node: &str, history: &Element) -> Result<(), Failure> {
        check_local()?;
        crate::cleanup::forget(cluster, node, history)
    }

    fn change_attributes(&mut self, body: Body) -> Result<(), Failure> {
        check_local()?;
        cib_client::attributes::ask("systole", body).map(drop)
    }

    fn confirm_off(&mut self, node: &str) -> Result<(), Failure> {
        check_local()?;
        crate::fencer::confirm_off(node)
    }

    fn witness(&mut self) -> Result<&mut (dyn WitnessAccess + '_), Failure> {
        check_local()?;
        let Some(access) = &mut self.equipment.witness else { return Err(Failure::bare(ExitCode::SOFTWARE)) };
        Ok(&mut **access)
    }

    fn fencer(&mut self) -> Result<&mut (dyn FencerAccess + '_), Failure> {
        check_local()?;
        let Some(access) = &mut self.equipment.fencer else { return Err(Failure::bare(ExitCode::SOFTWARE)) };
        Ok(&mut **access)
    }

    fn local_node(&self) -> Option<String> {
        cib_client::live::query_daemons(self.now().wall).node_name
    }

    fn interruption(&self) -> Option<Interruption> {
        match i32::try_from(self.signal.load(Ordering::Relaxed)) {
            Ok(0) => None,
            Ok(SIGINT) => Some(Interruption::Cancel),
            _ => Some(Interruption::Terminate),
        }
    }

    fn report(&mut self, event: Event) {
        (self.report)(event);
    }

    fn start_command(&mut self, command: &str, node: &str) -> Result<(), Failure> {
        self.command = Some(NodeCommand::start(command, node)?);
        Ok(())
    }

    fn poll_command(&mut self) -> Result<(String, Option<CommandEnd>), Failure> {
        self.command.as_mut().map_or(Ok((String::new(), None)), NodeCommand::poll)
    }
}
