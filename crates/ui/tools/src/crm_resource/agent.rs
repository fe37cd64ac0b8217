// SPDX-License-Identifier: GPL-2.0-or-later
//! Lists installed agents and shows their meta-data.

use super::options::{Command, OptionList as Kind, Options};
use super::{TextMessage, plain_list, refused};
use crate::option_list::OptionList;
use agents::{Finder, Standard};
use diagnostics::Failure;
use model::{ExitCode, StandardRc};
use output::{Entry, Output};
use std::future::Future;

/// Whether an agent is installed.
pub(super) fn exists(class: &str, provider: Option<&str>, name: &str) -> Result<bool, Failure> {
    let Some(standard) = Standard::ALL.into_iter().find(|standard| standard.as_str() == class) else {
        return Ok(false);
    };
    wait(standard.has(&Finder::from_environment(), provider.unwrap_or_default(), name))
}

/// Runs a future to completion on a temporary runtime.
pub(super) fn wait<T>(answer: impl Future<Output = T>) -> Result<T, Failure> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    Ok(runtime.map_err(|error| Failure::new(ExitCode::OSERR, error))?.block_on(answer))
}

/// Runs the queries that need no cluster.
pub(super) fn answer(options: &Options, command: Command, out: &mut Output<'_>) -> Result<ExitCode, Failure> {
    let finder = Finder::from_environment();
    let spec = options.agent_spec.as_deref().unwrap_or_default();
    match command {
        Command::ListOptions(Kind::Primitive) => {
            out.emit(&OptionList::primitive(options.all))?;
            Ok(ExitCode::OK)
        }
        Command::ListOptions(Kind::Fencing) => {
            out.emit(&OptionList::fencing(options.all))?;
            Ok(ExitCode::OK)
        }
        Command::ListStandards => {
            let all = wait(standards(&finder))?;
            let items = all.iter().map(|standard| Entry::new("item").text(standard));
            emit(&all, plain_list("standards", items.collect()), out)
        }
        Command::ListProviders => {
            let all = finder.ocf_providers();
            if all.is_empty() {
                out.error("No OCF providers found");
                return Err(refused(StandardRc::ENXIO));
            }
            let entry = Entry::new("providers").attr("standard", "ocf");
            emit(&all, entry.items(all.iter().map(|name| Entry::new("provider").text(name))), out)
        }
        Command::ListAlternatives => alternatives(&finder, spec, out),
        Command::Metadata => metadata(&finder, spec, out),
        _ => list(&finder, spec, out),
    }
}

/// Returns the locally available agent standards.
async fn standards(finder: &Finder) -> Vec<String> {
    let mut all = Vec::new();
    for standard in Standard::ALL {
        if standard.is_available(finder).await {
            all.push(standard.as_str().to_owned());
        }
    }
    all
}

fn emit(names: &[String], entry: Entry, out: &mut Output<'_>) -> Result<ExitCode, Failure> {
    let text = names.iter().map(|name| format!("{name}\n")).collect();
    out.emit(&TextMessage { text, entry })?;
    Ok(ExitCode::OK)
}

fn alternatives(finder: &Finder, agent: &str, out: &mut Output<'_>) -> Result<ExitCode, Failure> {
    let has = |provider: &String| finder.ocf_agents(provider).iter().any(|name| name == agent);
    let all: Vec<String> = finder.ocf_providers().into_iter().filter(has).collect();
    if all.is_empty() {
        out.error(format_args!("No OCF providers found for {agent}"));
        return Err(refused(StandardRc::ENXIO));
    }
    let entry = Entry::new("providers").attr("for", agent);
    emit(&all, entry.items(all.iter().map(|name| Entry::new("provider").text(name))), out)
}

fn list(finder: &Finder, spec: &str, out: &mut Output<'_>) -> Result<ExitCode, Failure> {
    let (standard, provider) = match spec.split_once(':') {
        Some((standard, provider)) => (standard, Some(provider)),
        None => (spec, None),
    };
    let of = provider.filter(|provider| !provider.is_empty());
    let all = match Standard::named(standard) {
        Some(standard) => wait(standard.agents(finder, of))?,
        None => Vec::new(),
    };
    if all.is_empty() {
        out.error(match provider {
            Some(provider) => {
                format!("No agents found for standard '{standard}' and provider '{provider}'")
            }
            None => format!("No agents found for standard '{standard}'"),
        });
        return Err(Failure::bare(ExitCode::ERROR));
    }
    let entry = Entry::new("agents").attr("standard", standard).attr_opt("provider", of);
    emit(&all, entry.items(all.iter().map(|name| Entry::new("agent").text(name))), out)
}

/// `STANDARD:PROVIDER:AGENT` for a standard that has providers, else `STANDARD:AGENT`.
fn split(spec: &str) -> Option<(&str, &str, &str)> {
    let (standard, rest) = spec.split_once(':')?;
    let (provider, agent) = match Standard::named(standard) {
        Some(known) if known.has_providers() => {
            rest.split_once(':').filter(|(provider, _)| !provider.is_empty())?
        }
        _ => ("", rest),
    };
    (!agent.is_empty()).then_some((standard, provider, agent))
}

fn metadata(finder: &Finder, spec: &str, out: &mut Output<'_>) -> Result<ExitCode, Failure> {
    let invalid = || {
        Failure::new(
            StandardRc::ENXIO.exit_code(),
            format_args!("'{spec}' is not a valid agent specification"),
        )
    };
    let (standard, provider, agent) = split(spec).ok_or_else(invalid)?;
    let described = match Standard::named(standard) {
        Some(standard) => {
            wait(standard.metadata(finder, provider, agent, &agents::AgentEnvironment::with(Vec::new())))?
                .ok()
        }
        None => None,
    };
    match described.filter(|text| !text.is_empty()) {
        Some(text) => {
            let is_generated = Standard::named(standard).is_some_and(|it| !it.has_parameters());
            let keeps_units = !is_generated || output::release().has_units_in_metadata();
            out.xml("metadata", &if keeps_units { text } else { without_units(&text) })?;
            Ok(ExitCode::OK)
        }
        None => {
            let text = format!("Metadata query for {spec} failed: {}", StandardRc::ENXIO);
            Err(Failure::new(StandardRc::ENXIO.exit_code(), text))
        }
    }
}

/// pcs puts an action's interval into the ID of its operation, as it is spelled here.
fn without_units(metadata: &str) -> String {
    let line = |line: &str| match line.trim_start().starts_with("<action ") {
        true => ('0'..='9')
            .fold(line.to_owned(), |line, digit| line.replace(&format!("{digit}s"), &digit.to_string())),
        false => line.to_owned(),
    };
    metadata.split_inclusive('\n').map(line).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_times_of_actions_lose_their_unit() {
        let text =
            "<shortdesc>k8s</shortdesc>\n  <action name=\"status\" timeout=\"100s\" interval='15s' />\n";
        assert_eq!(without_units(text), text.replace("100s", "100").replace("15s", "15"));
    }

    #[test]
    fn agents_are_named_by_their_standard() {
        assert_eq!(split("ocf:heartbeat:IPaddr2"), Some(("ocf", "heartbeat", "IPaddr2")));
        assert_eq!(split("stonith:fence_x"), Some(("stonith", "", "fence_x")));
        assert_eq!(split("systemd:unit@a:b"), Some(("systemd", "", "unit@a:b")));
        for bad in ["", "x", "ocf:x", "ocf::x", "ocf:x:", "lsb:"] {
            assert_eq!(split(bad), None, "{bad:?}");
        }
    }
}
