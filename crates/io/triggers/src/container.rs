// SPDX-License-Identifier: GPL-2.0-or-later
//! Watches the main process of a Podman or Docker container, and follows the container through restarts.

use crate::process::Process;
use crate::{Sources, Subscription, Unavailable};
use agents::{End, Invocation};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep};

const INSPECT_TIMEOUT_MS: u64 = 10_000;

/// The first interval at which a container is inspected while it may be restarting.
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// The time in which a container may return after any exit. The engines' `restart` kills a process that ignores
/// SIGTERM, so an exit code does not prove a crash.
const KILL_GRACE: Duration = Duration::from_secs(1);

/// The exit codes after a request to stop: success, and 128 plus SIGTERM. They are no event.
const CLEAN_EXIT_CODES: [i32; 2] = [0, 143];

struct Container {
    sources: Arc<Sources>,
    engine: String,
    name: String,
}

pub(crate) async fn subscribe(
    sources: Arc<Sources>,
    engine: String,
    name: String,
) -> Result<Subscription, Unavailable> {
    let container = Container { sources, engine, name };
    let (process, _) = container.inspect().await?;
    let Some(mut process) = process else {
        return Ok(crate::completed(format!("container {} is not running", container.name)));
    };
    Ok(Box::pin(async move {
        loop {
            process.exit().await?;
            let exited = Instant::now();
            match container.successor().await {
                Some(successor) => process = successor,
                None => {
                    let text = format!("process {} of container {} has exited", process.pid, container.name);
                    return Ok(crate::Trigger { text, age: exited.elapsed() });
                }
            }
        }
    }))
}

impl Container {
    async fn successor(&self) -> Option<Process> {
        let exited = Instant::now();
        loop {
            // An error usually means that the container was removed.
            let (process, exit_code) = self.inspect().await.ok()?;
            let is_clean = CLEAN_EXIT_CODES.contains(&exit_code);
            if process.is_some() || !is_clean && exited.elapsed() >= KILL_GRACE {
                return process;
            }
            sleep(crate::pause(exited.elapsed(), POLL_INTERVAL)).await;
        }
    }

    /// Returns the running main process, and the last exit code.
    async fn inspect(&self) -> Result<(Option<Process>, i32), Unavailable> {
        let Container { sources, engine, name } = self;
        // Debian's agents for both engines query `.State` in this way.
        let arguments =
            ["inspect", "--type=container", "--format", "{{.State.Pid}} {{.State.ExitCode}}", "--", name];
        let invocation = Invocation {
            program: engine.into(),
            arguments: arguments.map(str::to_owned).into(),
            environment: Vec::new(),
            folder: "/".into(),
            stdin: String::new(),
            timeout_ms: INSPECT_TIMEOUT_MS,
            spares_process_group: false,
            user: None,
        };
        let _permit = sources.container_queries.acquire().await;
        let outcome = agents::run::run(&invocation, std::future::pending()).await;
        let mut numbers = outcome.stdout.split_whitespace().map(|word| word.parse::<i32>().ok());
        match (outcome.end, numbers.next().flatten(), numbers.next().flatten()) {
            (End::Exited(0), Some(pid), Some(exit_code)) => {
                let process = if pid > 1 { Process::open(sources, pid)? } else { None };
                Ok((process.filter(Process::is_running), exit_code))
            }
            _ => Err(Unavailable(format!("`{engine} inspect {name}` did not return a process ID"))),
        }
    }
}
