// SPDX-License-Identifier: GPL-2.0-or-later
//! Dispatches on the agent class (Pacemaker's "standard") to list agents, fetch metadata and execute actions. Also
//! resolves `service` to `lsb` or `systemd`.

use crate::find::BadName;
use crate::run::{self, KilledAgent, Sequence};
use crate::{
    AgentEnvironment, DescribeError, Description, End, Finder, Invocation, Outcome, Verdict, fence, lsb,
    nagios, ocf, verdict_without_code,
};
use model::{ExecStatus, OcfCode};
use std::collections::{BTreeMap, BTreeSet};
use std::future::Future;
use std::path::PathBuf;
use std::time::{Duration, Instant};

const NAGIOS_RETRY_PAUSE: Duration = Duration::from_secs(1);

/// An agent class: the `class` attribute of a resource.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Standard {
    /// Resource agents of the Open Cluster Framework.
    Ocf,
    /// An alias that resolves to `lsb` or `systemd` for each agent.
    Service,
    /// Init scripts.
    Lsb,
    /// Units of systemd.
    Systemd,
    /// Monitoring plugins, which only the compatibility levels of Pacemaker 2.1 schedule.
    Nagios,
    /// Fence agents, which only the fencer runs.
    Stonith,
}

/// A resource action to execute.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Call<'a> {
    /// The agent's provider; empty if its standard has none.
    pub provider: &'a str,
    /// The agent's name.
    pub agent: &'a str,
    /// The resource ID to pass to the agent, with the instance number for a clone.
    pub resource: &'a str,
    /// `start`, `stop`, `monitor`, …
    pub action: &'a str,
    /// The resource's parameters, including meta-attributes.
    pub parameters: &'a BTreeMap<String, String>,
    /// The action's timeout; zero means none.
    pub timeout_ms: u64,
}

impl Call<'_> {
    /// Builds the command for a program that takes only arguments.
    pub(crate) fn command(&self, program: PathBuf, arguments: Vec<String>) -> Invocation {
        Invocation {
            program,
            arguments,
            environment: Vec::new(),
            folder: "/".into(),
            stdin: String::new(),
            timeout_ms: self.timeout_ms,
            spares_process_group: self.spares_process_group(),
            user: None,
        }
    }

    pub(crate) fn is_probe(&self) -> bool {
        self.action == "monitor"
            && self.parameters.get("CRM_meta_interval").is_none_or(|interval| interval == "0")
    }

    /// Whether to spare the agent's process group when killing it, because the operation has `on-fail=block`.
    pub(crate) fn spares_process_group(&self) -> bool {
        let on_fail = self.parameters.get("CRM_meta_on_fail");
        on_fail.is_some_and(|on_fail| on_fail.eq_ignore_ascii_case("block"))
    }
}

/// The result and output of a [`Call`].
#[derive(Debug)]
pub struct CallResult {
    pub verdict: Verdict,
    /// `None` if no process was spawned.
    pub pid: Option<u32>,
    pub stdout: String,
    pub stderr: String,
    /// Processes that have survived SIGKILL so far.
    pub survivors: Option<KilledAgent>,
}

impl CallResult {
    /// The result of a call that was rejected without running an agent.
    pub fn refused(rc: OcfCode, status: ExecStatus, reason: impl Into<String>) -> CallResult {
        Verdict::refusal(rc, status, reason).into()
    }
}

impl From<Verdict> for CallResult {
    fn from(verdict: Verdict) -> CallResult {
        CallResult { verdict, pid: None, stdout: String::new(), stderr: String::new(), survivors: None }
    }
}

impl Verdict {
    fn refusal(rc: OcfCode, status: ExecStatus, reason: impl Into<String>) -> Verdict {
        Verdict { rc, status, reason: Some(reason.into()) }
    }
}

impl From<BadName> for Verdict {
    fn from(error: BadName) -> Verdict {
        Verdict::refusal(OcfCode::NOT_INSTALLED, ExecStatus::NotInstalled, error.to_string())
    }
}

/// The execution method for a [`Call`].
#[derive(Debug)]
pub enum Execution {
    /// Run a command. The function takes the action name and interprets the outcome.
    Program(Invocation, fn(&str, &Invocation, &Outcome) -> Verdict),
    /// Control a systemd unit over D-Bus.
    Unit,
}

impl Standard {
    /// All classes, in the order in which tools list them.
    pub const ALL: [Standard; 6] = [
        Standard::Ocf,
        Standard::Service,
        Standard::Lsb,
        Standard::Systemd,
        Standard::Nagios,
        Standard::Stonith,
    ];

    /// Parses a class name, ignoring case; `None` if it is unknown.
    pub fn named(name: &str) -> Option<Standard> {
        Standard::ALL.into_iter().find(|standard| standard.as_str().eq_ignore_ascii_case(name))
    }

    /// The class name in the CIB.
    pub const fn as_str(self) -> &'static str {
        match self {
            Standard::Ocf => "ocf",
            Standard::Service => "service",
            Standard::Lsb => "lsb",
            Standard::Systemd => "systemd",
            Standard::Nagios => "nagios",
            Standard::Stonith => "stonith",
        }
    }

    /// Whether agent names include a provider.
    pub const fn has_providers(self) -> bool {
        matches!(self, Standard::Ocf)
    }

    /// Whether the agents take parameters.
    pub const fn has_parameters(self) -> bool {
        matches!(self, Standard::Ocf | Standard::Nagios | Standard::Stonith)
    }

    /// Whether administrators may run the agents directly, bypassing the cluster.
    pub const fn allows_direct_execution(self) -> bool {
        matches!(self, Standard::Ocf | Standard::Lsb)
    }

    /// Whether the class is available on this host. `ocf`, `lsb` and `service` always are.
    pub async fn is_available(self, finder: &Finder) -> bool {
        match self {
            Standard::Ocf | Standard::Service | Standard::Lsb => true,
            Standard::Systemd => !finder.units.names().await.is_empty(),
            Standard::Nagios => !finder.nagios_plugins().is_empty(),
            Standard::Stonith => !finder.fence_agents().is_empty(),
        }
    }

    /// Lists the installed agents of one provider, or of all if `provider` is `None`.
    pub async fn agents(self, finder: &Finder, provider: Option<&str>) -> Vec<String> {
        match (self, provider) {
            (Standard::Ocf, Some(provider)) => finder.ocf_agents(provider),
            (Standard::Ocf, None) => {
                let providers = finder.ocf_providers();
                let all = providers.iter().flat_map(|provider| finder.ocf_agents(provider));
                all.collect::<BTreeSet<String>>().into_iter().collect()
            }
            (Standard::Service, _) => [finder.init_scripts(), finder.units.names().await].concat(),
            (Standard::Lsb, _) => finder.init_scripts(),
            (Standard::Systemd, _) => finder.units.names().await,
            (Standard::Nagios, _) => finder.nagios_plugins(),
            (Standard::Stonith, _) => finder.fence_agents(),
        }
    }

    /// The agent's path, which may not exist; `None` for a systemd unit.
    pub(crate) fn file(
        self,
        finder: &Finder,
        provider: &str,
        agent: &str,
    ) -> Result<Option<PathBuf>, BadName> {
        let file = match self {
            Standard::Ocf => finder.ocf_agent(provider, agent),
            Standard::Service | Standard::Lsb => finder.init_script(agent),
            Standard::Systemd => return Ok(None),
            Standard::Nagios => finder.nagios_plugin(agent),
            Standard::Stonith => finder.linux_ha_plugin(agent).map_or_else(|| finder.fence_agent(agent), Ok),
        };
        file.map(Some)
    }

    /// Whether an agent is installed.
    pub async fn has(self, finder: &Finder, provider: &str, agent: &str) -> bool {
        let is_file = matches!(self.file(finder, provider, agent), Ok(Some(file)) if file.is_file());
        is_file || (matches!(self, Standard::Service | Standard::Systemd) && finder.units.has(agent).await)
    }

    /// Resolves `service` to an agent's actual class. An init script takes precedence over a unit, because finding
    /// it needs no D-Bus call.
    pub async fn resolved(self, finder: &Finder, agent: &str) -> Standard {
        let has_script = || finder.init_script(agent).is_ok_and(|file| file.exists());
        match self {
            Standard::Service if !has_script() && finder.units.may_have(agent).await => Standard::Systemd,
            Standard::Service => Standard::Lsb,
            other => other,
        }
    }

    /// Fetches or generates an agent's metadata as XML text.
    pub async fn metadata(
        self,
        finder: &Finder,
        provider: &str,
        agent: &str,
        surroundings: &AgentEnvironment,
    ) -> Result<String, DescribeError> {
        match self.resolved(finder, agent).await {
            Standard::Ocf => {
                printed(&surroundings.apply(ocf::describe(finder, provider, agent)?), "Resource agent").await
            }
            Standard::Stonith => {
                let invocation =
                    surroundings.apply(fence::describe(finder, agent, fence::DESCRIBE_TIMEOUT_MS)?);
                let text = printed(&invocation, "Fence agent").await?;
                let unclear =
                    |error| DescribeError::Metadata { file: invocation.program.display().to_string(), error };
                let description = Description::parse(&text).map_err(unclear)?;
                Ok(xml::write_document(&fence::adjusted_metadata(&description)))
            }
            Standard::Lsb | Standard::Service => {
                let file = finder.init_script(agent)?;
                let head = lsb::head_of(&file);
                let unreadable = |error| DescribeError::NotRun(format!("{}: {error}", file.display()));
                Ok(lsb::metadata(agent, &head.map_err(unreadable)?))
            }
            Standard::Systemd => finder.units.metadata(agent).await,
            Standard::Nagios => {
                let file = finder.nagios_description(agent)?;
                lsb::head_of(&file)
                    .map_err(|error| DescribeError::NotRun(format!("{}: {error}", file.display())))
            }
        }
    }

    /// Returns the execution method for a call, or its result if nothing is to be run. Resolve `service` first,
    /// with [`Standard::resolved`].
    pub fn execution(self, finder: &Finder, call: &Call<'_>) -> Result<Execution, Verdict> {
        match self {
            Standard::Ocf if call.provider.is_empty() => {
                let reason = format!("Resource agent ocf:{} has no provider", call.agent);
                Err(Verdict::refusal(OcfCode::NOT_CONFIGURED, ExecStatus::ErrorFatal, reason))
            }
            Standard::Ocf => {
                let judge =
                    |_: &str, invocation: &Invocation, outcome: &Outcome| ocf::verdict(invocation, outcome);
                Ok(Execution::Program(ocf::invocation(finder, call)?, judge))
            }
            Standard::Lsb | Standard::Service => {
                Ok(Execution::Program(lsb::invocation(finder, call)?, lsb::verdict))
            }
            Standard::Systemd => Ok(Execution::Unit),
            Standard::Nagios => nagios::execution(finder, call),
            Standard::Stonith => {
                let reason = "Fence devices are used by the fencer only";
                Err(Verdict::refusal(OcfCode::UNIMPLEMENT_FEATURE, ExecStatus::NotSupported, reason))
            }
        }
    }

    /// Executes an action. Aborts it when `cancel` completes.
    pub async fn run(
        self,
        finder: &Finder,
        surroundings: &AgentEnvironment,
        call: &Call<'_>,
        cancel: impl Future<Output = ()> + Send,
    ) -> CallResult {
        let (standard, cancel) = (self.resolved(finder, call.agent).await, std::pin::pin!(cancel));
        let _opening = finder.units.opening_for(call.action, standard);
        let _counted = finder.units.count_agent_call(standard);
        // systemd shows what is under way, and a Nagios plugin only checks, whatever the action.
        match surroundings.ledger().filter(|_| matches!(standard, Standard::Ocf | Standard::Lsb)) {
            Some(ledger) => Sequence { standard, finder, surroundings, ledger, cancel }.run(call).await,
            None => standard.run_once(finder, surroundings, call, cancel).await,
        }
    }

    /// Executes an action of a resolved class.
    pub(crate) async fn run_once(
        self,
        finder: &Finder,
        surroundings: &AgentEnvironment,
        call: &Call<'_>,
        cancel: impl Future<Output = ()> + Send,
    ) -> CallResult {
        let (mut invocation, judge) = match self.execution(finder, call) {
            Ok(Execution::Program(invocation, judge)) => (surroundings.apply(invocation), judge),
            Ok(Execution::Unit) => return finder.units.run(call, cancel).await,
            Err(refusal) => return refusal.into(),
        };
        let ledger = surroundings.ledger().map(|ledger| (ledger, call));
        let (mut cancel, began) = (std::pin::pin!(cancel), Instant::now());
        loop {
            let (outcome, survivors) = run::watch(&invocation, ledger, cancel.as_mut()).await;
            let verdict = judge(call.action, &invocation, &outcome);
            // A Nagios resource has started once its check passes; the watched machine may still be booting.
            let is_waiting = (self, call.action, verdict.status)
                == (Standard::Nagios, "start", ExecStatus::Done)
                && verdict.rc != OcfCode::OK;
            let Outcome { pid, stdout, stderr, .. } = outcome;
            let result = CallResult { verdict, pid, stdout, stderr, survivors };
            let left =
                Duration::from_millis(call.timeout_ms).saturating_sub(began.elapsed() + NAGIOS_RETRY_PAUSE);
            invocation.timeout_ms = u64::try_from(left.as_millis()).unwrap_or(u64::MAX);
            if !is_waiting
                || invocation.timeout_ms == 0
                || tokio::time::timeout(NAGIOS_RETRY_PAUSE, cancel.as_mut()).await.is_ok()
            {
                return result;
            }
        }
    }
}

/// Runs a metadata action, and returns its stdout.
async fn printed(invocation: &Invocation, kind: &str) -> Result<String, DescribeError> {
    let outcome = run::run(invocation, std::future::pending()).await;
    if let Some(verdict) = verdict_without_code(kind, invocation, &outcome) {
        return Err(DescribeError::NotRun(verdict.reason.unwrap_or_default()));
    }
    match outcome.end {
        End::Exited(code) if code != 0 => {
            Err(DescribeError::Failed { file: invocation.program.display().to_string(), code })
        }
        _ => Ok(outcome.stdout),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn standards_are_known_by_their_names() {
        for standard in Standard::ALL {
            assert_eq!(Standard::named(&standard.as_str().to_uppercase()), Some(standard));
        }
        assert_eq!(Standard::named("heartbeat"), None);
    }
}
