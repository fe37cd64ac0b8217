// SPDX-License-Identifier: GPL-2.0-or-later
//! `systole service` and `systole fence`: add, change and remove one resource. `addition`, `device`, `edit` and `removal` are pure functions from
//! CIB to CIB, `review` checks their result against the agents and the nodes, and `commit` makes the change.

mod addition;
mod device;
mod edit;
pub mod fence;
pub(crate) mod find;
mod pairs;
mod removal;
mod review;
mod setting;
#[cfg(test)]
mod tests;

use crate::commit::{ChangeOptions, Proposal, commit};
use addition::{Address, Service};
use advice::lint::{self, AgentName, Agents};
use agents::Standard;
use clap::Parser;
use diagnostics::{Failure, names};
use find::Sort;
use model::ExitCode;
use model::options::meta::CHECK;
use operations::is_live;
use operations::{Connection, Operation, Preview, listed};
use output::Output;
use output::command_line::Tool;
use setting::Setting;
use xml::Element;

/// Add, change or remove a service
///
/// 'add NAME' has the cluster run a systemd unit or an agent on one node, with an address that moves with it and a check
/// that asks whether it works. A service that fails is restarted, and moved at its third failure. With several parts,
/// NAME is a group of NAME-address and NAME-server.
///
/// 'set NAME' changes settings of any resource, and 'remove NAME' stops one and deletes it with its constraints.
///
/// A SETTING is name=value, for a parameter of the agent, a meta-attribute such as migration-threshold, or a time such as
/// start.timeout or monitor.interval. An empty value removes it. A password is never given on the command line:
/// name=@FILE reads the value from a file, and name=- from standard input or a prompt.
///
/// Nothing is changed unless the settings fit the agent, and each node has the agent, the unit and the address's network.
/// A second run does nothing, and 'systole config undo' takes a change back.
///
/// Exit codes: 0 if it is done, or there is nothing to do; 1 or 124 if the change was made but the service does not run; 4 if
/// ACLs forbid it; 105 for an unknown name; 107 if it was not confirmed; 113 if it was refused before any change.
#[derive(Clone, Debug, Parser)]
#[command(after_help = "Examples:

Run nginx at an address of its own:

\tsystole service add shop --unit nginx --address 10.0.0.50/24 \\
\t    --check http://10.0.0.50/

Give it more time to start:

\tsystole service set shop check-start-timeout=60s")]
struct Options {
    #[command(flatten)]
    shared: SharedOptions,
    /// Run this systemd unit (with add; repeatable, in the order of their starts)
    #[arg(long, value_name = "UNIT")]
    unit: Vec<String>,
    /// Run this agent, such as ocf:heartbeat:Filesystem, before any unit (with add)
    #[arg(long, value_name = "AGENT", value_parser = agent_named)]
    agent: Option<AgentName>,
    /// An IP address that moves with the service, such as 10.0.0.50/24 (repeatable with add)
    #[arg(long, value_name = "ADDRESS", value_parser = Address::parse)]
    address: Vec<Address>,
    /// A URL, a port or a command that shows whether the service works
    #[arg(long, value_name = "CHECK")]
    check: Option<String>,
    /// The subcommand
    #[arg(value_name = "SUBCOMMAND", value_parser = ["add", "set", "remove"])]
    subcommand: Option<String>,
    /// The service's name
    #[arg(value_name = "NAME")]
    name: Option<String>,
    /// name=value, name=@FILE or name=-
    #[arg(value_name = "SETTING")]
    settings: Vec<String>,
}

// The options of both commands. A doc comment would become their description.
#[derive(Clone, Debug, clap::Args)]
struct SharedOptions {
    #[command(flatten)]
    change: ChangeOptions,
    /// Go ahead although a setting does not fit the agent, or a node lacks something
    #[arg(short = 'f', long)]
    force: bool,
}

impl Tool for Options {
    const NAME: &'static str = "service";
    const CALL: &'static str = "systole service";
    const USAGE: &'static str = "[OPTION...] add|set|remove NAME [SETTING...]";
    output::shared_options!(shared.change.common);
}

output::entry_points!(work);

fn agent_named(text: &str) -> Result<AgentName, String> {
    let expected = || format!("'{text}' is no agent; expected one such as ocf:heartbeat:Filesystem");
    let (class, rest) = text.split_once(':').ok_or_else(expected)?;
    let (provider, kind) = match Standard::named(class).ok_or_else(expected)? {
        Standard::Stonith => return Err("'systole fence add' adds a fence device".to_owned()),
        standard if standard.has_providers() => {
            rest.split_once(':').map(|(provider, kind)| (Some(provider), kind)).ok_or_else(expected)?
        }
        _ => (None, rest),
    };
    if kind.is_empty() || provider == Some("") {
        return Err(expected());
    }
    Ok((class.to_lowercase(), provider.map(str::to_owned), kind.to_owned()))
}

fn work(options: &Options, out: &mut Output<'_>) -> Result<ExitCode, Failure> {
    let has_parts = options.agent.is_some() || !options.unit.is_empty();
    let has_settings = !options.settings.is_empty() || options.check.is_some() || !options.address.is_empty();
    match (options.subcommand.as_deref(), options.name.as_deref()) {
        (Some("add"), Some(name)) if has_parts || !options.address.is_empty() => add(options, name, out),
        (Some("add"), Some(_)) => Err(Failure::usage("a service needs --unit, --agent or --address")),
        (Some("set"), Some(_)) if has_parts => {
            Err(Failure::usage("to change the unit or the agent, remove the service and add it again"))
        }
        (Some("set"), Some(name)) if has_settings && options.address.len() < 2 => set(options, name, out),
        (Some("remove"), Some(name)) if !has_parts && !has_settings => {
            remove(Sort::Service, name, &options.shared, out)
        }
        _ => {
            Err(Failure::usage("expected 'add NAME --unit UNIT', 'set NAME name=value...' or 'remove NAME'"))
        }
    }
}

fn settings(options: &Options, agents: &Agents) -> Result<Vec<Setting>, Failure> {
    let check = options.check.iter().map(|check| format!("{}={check}", CHECK.name()));
    setting::read(&Vec::from_iter(options.settings.iter().cloned().chain(check)), agents)
}

fn add(options: &Options, name: &str, out: &mut Output<'_>) -> Result<ExitCode, Failure> {
    let units = options.unit.iter().map(|unit| ("systemd".to_owned(), None, unit.clone()));
    let agents = Vec::from_iter(options.agent.iter().cloned().chain(units));
    let service = Service { name, addresses: &options.address, agents: &agents };
    let session = Session::open(Sort::Service, |_| Ok(service.all_agents().collect()))?;
    let settings = settings(options, &session.agents)?;
    session.change(
        |cib| addition::with_service(cib, &service, &settings, &session.agents),
        &options.shared,
        out,
    )
}

fn set(options: &Options, name: &str, out: &mut Output<'_>) -> Result<ExitCode, Failure> {
    let session = Session::for_resource(Sort::Service, name)?;
    let settings = settings(options, &session.agents)?;
    let edit = |cib: &Element| {
        let new = edit::with_settings(cib, name, &settings, &session.agents)?;
        let new =
            options.address.iter().try_fold(new, |cib, address| edit::with_address(&cib, name, address))?;
        Ok(edit::with_moved_checks(cib, new))
    };
    session.change(edit, &options.shared, out)
}

fn remove(
    sort: Sort,
    name: &str,
    options: &SharedOptions,
    out: &mut Output<'_>,
) -> Result<ExitCode, Failure> {
    let cib = Connection::new(sort.client()).read()?;
    let mut proposal = Proposal::of_edit(sort.client(), |cib| Ok(removal::without_resource(cib, name)));
    match sort.find(&cib, name)? {
        Some(_) => {
            proposal.doubts.extend(collateral_of_stop(name)?);
            proposal.stopped_first = Some(name.to_owned());
        }
        None => proposal.notes.push(unknown(sort, &cib, name)),
    }
    commit(proposal, &options.change, out)
}

/// Returns the reason to ask if the stop before a removal interrupts others. The removal's plan lacks that: it has no constraints left.
fn collateral_of_stop(name: &str) -> Result<Option<String>, Failure> {
    if !is_live() {
        return Ok(None);
    }
    let operation = Operation::Stop { resources: vec![name.to_owned()] };
    let Preview { refusal, collateral, .. } =
        operations::preview(&operation.into(), &mut operations::Equipment::default())?;
    refusal.map_or(Ok(()), Err)?;
    Ok((!collateral.is_empty())
        .then(|| format!("the stop of {name} also interrupts {}", listed(&collateral))))
}

fn unknown(sort: Sort, cib: &Element, name: &str) -> String {
    let known =
        Vec::from_iter(find::resources(cib).filter(|it| Sort::of(it) == sort).filter_map(Element::id));
    let suggestion = names::suggestion(name, &known).map(|text| format!("; {text}")).unwrap_or_default();
    format!("there is no {} '{name}'{suggestion}", sort.noun())
}

/// The cluster before a change, and the meta-data of the agents that the change is about.
struct Session {
    sort: Sort,
    cib: Element,
    agents: Agents,
}

impl Session {
    fn open(
        sort: Sort,
        agents: impl FnOnce(&Element) -> Result<Vec<AgentName>, Failure>,
    ) -> Result<Session, Failure> {
        let cib = Connection::new(sort.client()).read()?;
        let agents = reports::agents::look_up_named(&cib, agents(&cib)?.into_iter().collect());
        Ok(Session { sort, cib, agents })
    }

    fn for_resource(sort: Sort, name: &str) -> Result<Session, Failure> {
        Session::open(sort, |cib| {
            let missing = || Failure::new(ExitCode::NOSUCH, unknown(sort, cib, name));
            Ok(sort.find(cib, name)?.ok_or_else(missing)?.descendants().filter_map(lint::agent).collect())
        })
    }

    fn change(
        &self,
        edit: impl Fn(&Element) -> Result<Element, Failure>,
        options: &SharedOptions,
        out: &mut Output<'_>,
    ) -> Result<ExitCode, Failure> {
        let review = review::review(&self.cib, &edit(&self.cib)?, &self.agents);
        if !review.objections.is_empty() && !options.force {
            let failure = Failure::new(ExitCode::UNSATISFIED, "nothing was changed (use --force to go on)");
            return Err(review.objections.iter().fold(failure, Failure::with_detail));
        }
        let mut proposal = Proposal::of_edit(self.sort.client(), edit);
        proposal.notes = [review.objections, review.notes].concat();
        commit(proposal, &options.change, out)
    }
}
