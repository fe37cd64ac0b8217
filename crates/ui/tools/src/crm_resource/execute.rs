// SPDX-License-Identifier: GPL-2.0-or-later
//! `--validate` and `--force-*`: run an agent locally, bypassing the cluster.

use super::agent;
use super::locate;
use super::options::Options;
use super::site::Site;
use agents::secrets::Secrets;
use agents::{AgentEnvironment, Call, CallResult, Finder, Standard, Verdict};
use diagnostics::Failure;
use model::{ExecStatus, ExitCode, OcfCode, table_order};
use output::{Entry, Output};
use scheduler::{Agent, Variant};
use std::collections::BTreeMap;

/// Default action timeout.
const TIMEOUT_MS: u64 = 20_000;

/// An agent invocation.
struct Job<'a> {
    class: &'a str,
    provider: Option<&'a str>,
    name: &'a str,
    /// The resource; none if only the agent was named.
    resource: Option<&'a str>,
    /// The name of the option that requested the action.
    option: &'a str,
    parameters: BTreeMap<String, String>,
    overrides: &'a [(String, String)],
    timeout_ms: u64,
}

/// Maps an option name to an agent action.
fn action_of(option: &str) -> &str {
    match option {
        "validate" => "validate-all",
        "force-check" => "monitor",
        _ => option.strip_prefix("force-").unwrap_or(option),
    }
}

/// Runs the agent named on the command line.
pub(super) fn from_command_line(
    options: &Options,
    overrides: &[(String, String)],
    out: &mut Output<'_>,
) -> Result<ExitCode, Failure> {
    let job = Job {
        class: options.class.as_deref().unwrap_or_default(),
        provider: options.provider.as_deref(),
        name: options.agent.as_deref().unwrap_or_default(),
        resource: None,
        option: options.operation.as_deref().unwrap_or_default(),
        parameters: options.option.iter().cloned().collect(),
        overrides,
        timeout_ms: u64::from(options.timeout_ms()),
    };
    run(options, job, out)
}

/// Runs the agent of a configured resource.
pub(super) fn resource(
    site: &Site<'_>,
    overrides: &[(String, String)],
    out: &mut Output<'_>,
) -> Result<ExitCode, Failure> {
    let cluster = &site.cluster;
    let option = site.options.operation.as_deref().unwrap_or_default();
    let (mut id, mut resource) = site.resource()?;
    if resource.variant == Variant::Clone {
        let starts = matches!(option, "force-start" | "force-demote" | "force-promote");
        if starts && !site.options.force && !locate::places(cluster, id, site.requested()).is_empty() {
            out.error(format_args!(
                "It is not safe to {option} {} here: the cluster claims it is already active",
                resource.id
            ));
            out.error("Try setting target-role=Stopped first or specifying the force option");
            return Ok(ExitCode::UNSAFE);
        }
        // Use the first instance, which may still be a group.
        if let Some(&first) = resource.children.first() {
            (id, resource) = (first, cluster.resource(first));
        }
    }
    let unsupported = match resource.variant {
        Variant::Group => Some("group"),
        _ if cluster.is_of_bundle(id) => Some("bundled"),
        _ => None,
    };
    if let Some(kind) = unsupported {
        out.error(format_args!("Sorry, the {option} option doesn't support {kind} resources"));
        return Ok(ExitCode::UNIMPLEMENT_FEATURE);
    }
    let unknown = Agent::default();
    let agent = resource.agent.as_ref().unwrap_or(&unknown);
    let is_anonymous = resource.parent.is_some_and(|parent| {
        let parent = cluster.resource(parent);
        parent.variant == Variant::Clone && !parent.state.unique
    });
    let timeout_ms = match site.options.timeout_ms() {
        0 => cluster.timeout_ms_of(id, action_of(option)),
        ms => u64::from(ms),
    };
    let mut parameters: BTreeMap<String, String> = cluster
        .parameters_on(id, None)
        .iter()
        .map(|(name, value)| (name.to_string(), value.to_string()))
        .collect();
    let meta = resource.meta.iter().map(|(name, value)| (meta_name(name), value.to_string()));
    parameters.extend(meta);
    let job = Job {
        class: &agent.class,
        provider: agent.provider.as_deref(),
        name: &agent.name,
        resource: Some(if is_anonymous { site.requested() } else { &resource.id }),
        option,
        parameters,
        overrides,
        timeout_ms,
    };
    run(site.options, job, out)
}

fn meta_name(name: &str) -> String {
    format!("CRM_meta_{}", name.replace('-', "_"))
}

fn run(options: &Options, mut job: Job<'_>, out: &mut Output<'_>) -> Result<ExitCode, Failure> {
    if job.timeout_ms == 0 {
        job.timeout_ms = TIMEOUT_MS;
    }
    job.parameters.insert(meta_name("timeout"), job.timeout_ms.to_string());
    job.parameters.insert("crm_feature_set".to_owned(), cib_client::node_level().feature_set().to_string());
    job.parameters.extend(job.overrides.iter().cloned());
    out.flush()?;
    let ended = carry_out(options, &job)?;
    tell(options, &job, &ended, out)?;
    Ok(ExitCode::new(ended.verdict.rc.value()))
}

/// Returns the debug, trace and check-level variables for a manual run.
fn environment(options: &Options) -> Vec<(String, String)> {
    let verbose = options.common.verbose;
    let mut all = vec![("PCMK_debug", if verbose > 0 { "1" } else { "0" }.to_owned())];
    all.push(("HA_debug", if verbose > 0 { "1" } else { "0" }.to_owned()));
    if let Some(level) = options.check_level {
        all.push(("OCF_CHECK_LEVEL", level.to_string()));
    }
    if verbose > 1 {
        all.push(("OCF_TRACE_RA", "1".to_owned()));
    }
    if std::env::var_os("OCF_TRACE_FILE").is_none() {
        // Without a terminal, the agent's trace would otherwise be lost.
        all.push(("OCF_TRACE_FILE", "/dev/stderr".to_owned()));
    }
    all.into_iter().map(|(name, value)| (name.to_owned(), value)).collect()
}

/// Runs the agent if its standard supports manual execution.
fn carry_out(options: &Options, job: &Job<'_>) -> Result<CallResult, Failure> {
    let finder = Finder::from_environment();
    let action = action_of(job.option);
    let unsupported = |standard: &str| {
        let code = OcfCode::new(ExitCode::UNIMPLEMENT_FEATURE.value());
        let reason = format!("Manual execution of the {standard} standard is unsupported");
        CallResult::refused(code, ExecStatus::Error, reason)
    };
    let resource = job.resource.unwrap_or("test");
    let provider = job.provider.unwrap_or_default();
    let standard = match Standard::named(job.class) {
        Some(Standard::Service) if !agent::exists("service", None, job.name)? => {
            return Ok(unsupported("unspecified"));
        }
        Some(standard) => agent::wait(standard.resolved(&finder, job.name))?,
        None => return Ok(unsupported(job.class)),
    };
    if !standard.allows_direct_execution() {
        return Ok(unsupported(standard.as_str()));
    }
    let (parameters, revealed) = Secrets::of_this_node().reveal(resource, &job.parameters);
    if let Err(error) = revealed
        && standard.has_parameters()
        && action != "stop"
    {
        let reason = format!("Unable to load CIB secrets: {error}");
        return Ok(CallResult::refused(OcfCode::INVALID_PARAM, ExecStatus::NoSecrets, reason));
    }
    let call = Call {
        provider,
        agent: job.name,
        resource,
        action,
        parameters: &parameters,
        timeout_ms: job.timeout_ms,
    };
    let surroundings = AgentEnvironment::with(environment(options));
    let mut ended = agent::wait(standard.run(&finder, &surroundings, &call, std::future::pending()))?;
    if standard == Standard::Ocf && ended.pid.is_none() && ended.verdict.status == ExecStatus::NotInstalled {
        ended.verdict.reason = Some(format!("{}: No such file or directory", job.name));
    }
    Ok(ended)
}

fn tell(options: &Options, job: &Job<'_>, ended: &CallResult, out: &mut Output<'_>) -> Result<(), Failure> {
    let places = table_order(job.overrides.iter().map(|(name, _)| name.as_str()));
    let overrides: Vec<&(String, String)> =
        places.into_iter().filter_map(|place| job.overrides.get(place)).collect();
    let CallResult { verdict, stdout, stderr, .. } = ended;
    if out.is_text() {
        return tell_people(options, job, verdict, &overrides, (stdout, stderr), out);
    }
    let name = |name: &(String, String)| {
        let entry = Entry::new("override").attr("name", &name.0).attr("value", &name.1);
        entry.attr_opt("rsc", job.resource)
    };
    let rc = verdict.rc.value();
    let status = Entry::new("agent-status")
        .attr("code", rc)
        .attr("message", ExitCode::new(rc).to_string())
        .attr("execution_code", verdict.status.value())
        .attr("execution_message", verdict.status.to_string())
        .attr_opt("reason", verdict.reason.as_ref());
    let mut entry = Entry::new("resource-agent-action")
        .attr("action", job.option)
        .attr("class", job.class)
        .attr("type", job.name)
        .attr_opt("rsc", job.resource)
        .attr_opt("provider", job.provider)
        .child(Entry::new("overrides").items(overrides.into_iter().map(name)))
        .child(status);
    if !stdout.is_empty() && xml::parse(stdout).is_ok() {
        entry = entry.child(Entry::raw("command", stdout));
    } else if !(stdout.is_empty() && stderr.is_empty()) {
        let mut command = Entry::new("command").attr("code", rc);
        for (text, source) in [(stdout, "stdout"), (stderr, "stderr")] {
            if !text.is_empty() {
                command = command.item(Entry::new("output").attr("source", source).text(text));
            }
        }
        entry = entry.child(command);
    }
    out.add_once(entry);
    Ok(())
}

fn tell_people(
    options: &Options,
    job: &Job<'_>,
    verdict: &Verdict,
    overrides: &[&(String, String)],
    (stdout, stderr): (&str, &str),
    out: &mut Output<'_>,
) -> Result<(), Failure> {
    let of = job.resource.map(|resource| format!(" for '{resource}'")).unwrap_or_default();
    for (name, value) in overrides {
        out.print(&format!("Overriding the cluster configuration{of} with '{name}' = '{value}'\n"))?;
    }
    let of = job.resource.map(|resource| format!(" for {resource}")).unwrap_or_default();
    let provider = job.provider.map(|provider| format!(":{provider}")).unwrap_or_default();
    let subject = format!("Operation {}{of} ({}{provider}:{})", job.option, job.class, job.name);
    let reason = verdict.reason.as_ref().map(|reason| format!(": {reason}")).unwrap_or_default();
    let rc = verdict.rc.value();
    if verdict.status == ExecStatus::Done {
        out.info(format_args!("{subject} returned {rc} ({}{reason})", ExitCode::new(rc)))?;
    } else {
        out.error(format_args!("{subject} could not be executed ({}{reason})", verdict.status));
    }
    if options.common.verbose == 0 && job.option == "validate-all" {
        return Ok(());
    }
    if !stdout.is_empty() && xml::parse(stdout).is_ok() {
        return out.print(stdout);
    }
    let texts = [stdout, stderr].into_iter().filter(|text| !text.is_empty());
    texts.map(|text| format!("{text}\n")).try_for_each(|text| out.print(&text))
}
