// SPDX-License-Identifier: GPL-2.0-or-later
//! Runs the scheduler daemon: command line, environment, saving of inputs, and the loop that drives the core.

use crate::core::{Config, Effect, Event, Schedulerd};
use crate::save;
use crate::writer::Writer;
use agents::option_list;
use messages::core::{EffectId, Service};
use model::ExitCode;
use model::options::Reader;
use runtime::{Daemon, Effects, Environment, Outcomes, command_line};
use std::ffi::OsString;
use std::path::PathBuf;
use std::time::Duration;

/// Limits how long the exit waits for unsaved inputs, so that a hung disk does not block the node's shutdown.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(30);

/// Passes inputs to the writer thread, which starts on demand: only the DC needs one.
struct Saver {
    directory: PathBuf,
    writer: Option<Writer>,
}

impl Effects<Schedulerd> for Saver {
    fn start(&mut self, id: EffectId, effect: Effect, outcomes: &Outcomes<Event>) {
        let outcomes = outcomes.clone();
        let done = move |result| outcomes.send(id, Event::Saved(result));
        match self.writer.take().map_or_else(|| Writer::start(self.directory.clone()), Ok) {
            Ok(writer) => self.writer.insert(writer).save(effect, done),
            Err(error) => done(Err(format!("cannot start the writer thread: {error}"))),
        }
    }
}

impl Drop for Saver {
    fn drop(&mut self) {
        let unsaved = self.writer.take().map_or(0, |writer| writer.close(CLOSE_TIMEOUT));
        if unsaved > 0 {
            let (directory, seconds) = (self.directory.display(), CLOSE_TIMEOUT.as_secs());
            tracing::error!("Could not save {unsaved} scheduler inputs in {directory} within {seconds}s");
        }
    }
}

/// Runs the daemon until it exits. `args[0]` is the program name.
pub fn main(args: Vec<OsString>) -> ExitCode {
    let mut environment = Environment::load("pacemaker-schedulerd");
    let metadata = || option_list::of_daemon(Reader::Scheduler, environment.level.release());
    if let Some(code) = runtime::answer(&args, "metadata", metadata) {
        return code;
    }
    let about = "Daemon for calculating a Pacemaker cluster's response to events";
    if let Err(code) = command_line(Service::Schedulerd, about, [], args, &mut environment) {
        return code;
    }
    let directory = environment.paths.pengine.clone();
    let config = Config {
        compat: environment.compat(),
        directory: directory.display().to_string(),
        numbers: save::read_numbers(&directory),
    };
    runtime::run(
        Daemon::of(Service::Schedulerd),
        &environment,
        Schedulerd::new(config),
        Saver { directory, writer: None },
    )
}
