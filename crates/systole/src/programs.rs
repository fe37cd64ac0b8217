// SPDX-License-Identifier: GPL-2.0-or-later
//! The table of programs, with their entry points and installation directories.

use model::ExitCode;
use std::ffi::OsString;

/// A daemon, tool or subcommand of the multi-call binary.
pub struct Program {
    pub name: &'static str,
    /// The installation directory (`sbin`, `libexec` or [`OCF`]); `None` if it is only run as `systole NAME`.
    pub place: Option<&'static str>,
    /// One line for the overview.
    pub about: &'static str,
    /// The entry point; receives `argv`, including the program name.
    pub main: fn(Vec<OsString>) -> ExitCode,
    /// The clap definition, for the man page and completion.
    pub command: Option<fn() -> clap::Command>,
    /// The name of the man page.
    pub page: &'static str,
}

/// The place of resource agents: the directory of the OCF provider `systole`.
pub const OCF: &str = "ocf";

/// All programs, daemons first.
pub const ALL: &[Program] = &[
    tool("pacemakerd", "start, supervise and stop the cluster daemons", pacemakerd::main),
    daemon("pacemaker-based", "the CIB manager: stores and replicates the CIB", based::main),
    daemon("pacemaker-fenced", "the fencer: runs fence agents", fenced::main),
    daemon("pacemaker-execd", "the executor: runs resource agents", execd::main),
    daemon("pacemaker-attrd", "the attribute manager: keeps node attributes", attrd::main),
    daemon("pacemaker-schedulerd", "the scheduler: computes transition graphs", schedulerd::main),
    daemon("pacemaker-controld", "the controller: coordinates the cluster", controld::main),
    // Installed outside sbin, so that it can coexist with Debian's sbd.
    daemon("sbd", "shared-disk and watchdog fencing", sbd::main)
        .documented(sbd::command)
        .with_page("systole-sbd"),
    tool("pacemaker-remoted", "the executor of a remote or guest node", execd::remoted),
    tool("attrd_updater", "query and update transient node attributes", tools::attrd_updater::main)
        .documented(tools::attrd_updater::command),
    tool("cibadmin", "query and modify the CIB", tools::cibadmin::main).documented(tools::cibadmin::command),
    tool("crm_attribute", "manage cluster options and node attributes", tools::crm_attribute::main)
        .documented(tools::crm_attribute::command),
    tool("crm_error", "look up result codes", tools::crm_error::main).documented(tools::crm_error::command),
    tool("crm_failcount", "query or clear a resource's fail count", tools::crm_failcount::main)
        .documented(tools::crm_failcount::command),
    tool("crm_master", "manage promotion scores (legacy name)", tools::crm_master::main)
        .documented(tools::crm_master::command),
    tool("crm_mon", "show cluster status", tools::crm_mon::main).documented(tools::crm_mon::command),
    tool("crm_node", "show node identity, membership and quorum", tools::crm_node::main)
        .documented(tools::crm_node::command),
    tool("crm_resource", "query, move, ban and clean up resources", tools::crm_resource::main)
        .documented(tools::crm_resource::command),
    tool("crm_rule", "check whether rules are in effect", tools::crm_rule::main)
        .documented(tools::crm_rule::command),
    tool("crm_simulate", "simulate a transition", tools::crm_simulate::main)
        .documented(tools::crm_simulate::command),
    tool("crm_standby", "query or set a node's standby state", tools::crm_standby::main)
        .documented(tools::crm_standby::command),
    tool("crm_ticket", "query, grant and revoke tickets", tools::crm_ticket::main)
        .documented(tools::crm_ticket::command),
    tool("iso8601", "parse and format dates and durations", tools::iso8601::main)
        .documented(tools::iso8601::command),
    tool("cibsecret", "store secret parameters outside the CIB", tools::cibsecret::main)
        .documented(tools::cibsecret::command),
    tool("crm_diff", "compare or patch CIBs", tools::crm_diff::main).documented(tools::crm_diff::command),
    tool("crm_shadow", "stage changes in a shadow CIB", tools::crm_shadow::main)
        .documented(tools::crm_shadow::command),
    tool("crm_verify", "check a configuration for errors", tools::crm_verify::main)
        .documented(tools::crm_verify::command),
    tool("stonith_admin", "fence nodes; list fence devices and history", tools::stonith_admin::main)
        .documented(tools::stonith_admin::command),
    tool("crmadmin", "query controller status", tools::crmadmin::main).documented(tools::crmadmin::command),
    tool("fence_disks", "fence agent for SBD disks", sbd::agent::main),
    tool("fence_lab", "fence agent for the demo's power switch", agents::fence_lab::main),
    agent(address::NAME, "a floating IP address, with the parameters of IPaddr2", address::main),
    agent(postgresql::NAME, "PostgreSQL with quorum commit", postgresql::main),
    agent(inspect::NAME, "checks a node for a drill", inspect::main),
    inner("status", "say whether the cluster is healthy, and what runs where", advisor::verdict::main)
        .documented(advisor::verdict::command)
        .with_page("systole-status"),
    inner("notify", "tell people when that changes, by webhook or mail", advisor::notify::main)
        .documented(advisor::notify::command)
        .with_page("systole-notify"),
    inner("explain", "explain a resource's placement and how to change it", advisor::explain::main)
        .documented(advisor::explain::command)
        .with_page("systole-explain"),
    inner("plan", "preview the effect of a configuration change", advisor::plan::main)
        .documented(advisor::plan::command)
        .with_page("systole-plan"),
    inner("drill", "say whether the cluster would survive each fault", advisor::drill::main)
        .documented(advisor::drill::command)
        .with_page("systole-drill"),
    inner("history", "show incidents, downtime and configuration changes", timeline::main)
        .documented(timeline::command)
        .with_page("systole-history"),
    inner("lint", "find risky settings in a configuration", advisor::lint::main)
        .documented(advisor::lint::command)
        .with_page("systole-lint"),
    inner("config", "show, edit, undo, apply or back up the configuration", config::main)
        .documented(config::command)
        .with_page("systole-config"),
    inner("service", "add, change or remove a service", config::service::main)
        .documented(config::service::command)
        .with_page("systole-service"),
    inner("fence", "add, change or remove a fence device", config::service::fence::main)
        .documented(config::service::fence::command)
        .with_page("systole-fence"),
    inner("viewer", "let a colleague look, without changes or secrets", config::viewer::main)
        .documented(config::viewer::command)
        .with_page("systole-viewer"),
    inner("restart", "restart a resource, at once or one node at a time", maintenance::restart::main)
        .documented(maintenance::restart::command)
        .with_page("systole-restart"),
    inner("move", "move a resource, and leave no constraint behind", maintenance::relocate::main)
        .documented(maintenance::relocate::command)
        .with_page("systole-move"),
    inner("start", "start stopped services", maintenance::start::main)
        .documented(maintenance::start::command)
        .with_page("systole-start"),
    inner("stop", "stop services until they are started again", maintenance::stop::main)
        .documented(maintenance::stop::command)
        .with_page("systole-stop"),
    inner("cleanup", "forget failures whose cause is fixed", maintenance::cleanup::main)
        .documented(maintenance::cleanup::command)
        .with_page("systole-cleanup"),
    inner("maintenance", "leave services alone while you work on them", maintenance::mode::main)
        .documented(maintenance::mode::command)
        .with_page("systole-maintenance"),
    inner(
        postgresql::NAME,
        "restore a database, or promote it without a majority",
        maintenance::postgresql::main,
    )
    .documented(maintenance::postgresql::command)
    .with_page("systole-postgresql"),
    inner("node", "list, drain or restart nodes; confirm that one is off", maintenance::node::main)
        .documented(maintenance::node::command)
        .with_page("systole-node"),
    inner("cluster", "create and prove a cluster; add and remove nodes", lifecycle::main)
        .documented(lifecycle::command)
        .with_page("systole-cluster"),
    inner("logs", "show a service's last lines from all nodes", lifecycle::logs::main)
        .documented(lifecycle::logs::command)
        .with_page("systole-logs"),
    inner(lifecycle::AGENT, "do one node's part of a change of the cluster", lifecycle::agent),
    inner("disarm", "suspend watchdogs, fencing and recovery for a time", maintenance::disarm::main)
        .documented(maintenance::disarm::command)
        .with_page("systole-disarm"),
    inner(maintenance::WORKER, "carry out a change of the running cluster", maintenance::worker),
    inner("compat-level", "show or raise the compatibility level", config::compat_level::main)
        .documented(config::compat_level::command)
        .with_page("systole-compat-level"),
    inner("rehearse", "test whether each node can be fenced", advisor::rehearse::main)
        .documented(advisor::rehearse::command)
        .with_page("systole-rehearse"),
    inner("tune", "recommend Corosync timeouts from measurements", tune::main)
        .documented(tune::command)
        .with_page("systole-tune"),
    inner("witness", "give two nodes a witness, or be one", witness::main)
        .documented(witness::command)
        .with_page("systole-witness"),
    inner("commands", "print commands that create or change a configuration", advisor::commands::main)
        .documented(advisor::commands::command)
        .with_page("systole-commands"),
    inner("migrate", "check a Pacemaker cluster before migration", migrate::main)
        .documented(migrate::command)
        .with_page("systole-migrate"),
    inner("validate", "validate CIB files against the schema", config::validate::main)
        .documented(config::validate::command)
        .with_page("systole-validate"),
    inner("web", "serve the web UI, API and metrics", web::main)
        .documented(web::command)
        .with_page("systole-web"),
    inner("top", "show live cluster status in the terminal", top::main)
        .documented(top::command)
        .with_page("systole-top"),
    inner("as-user", "run a tool as a local user, for the web UI", web::as_user),
    inner("demo", "demonstrate failover in a local three-node cluster", demo::demo::main)
        .documented(demo::demo::command)
        .with_page("systole-demo"),
    inner("arbiter", "ask the witness of two nodes; systemd runs it", arbiter::main),
    inner("local-hub", "relay cluster messages between local nodes", cluster::local::main),
    inner("lab-guard", "clean up a demo cluster when its parent exits", demo::cluster::guard),
    inner("lab-service", "run the demo's example service", demo::service::main),
];

/// Built-in subcommands, as (name, arguments, summary).
pub const INNER: [(&str, &str, &str); 4] = [
    ("version", "", "print the version"),
    ("names", "", "list installed programs and their directories"),
    ("man", " [NAME]", "show a man page, or list the pages"),
    ("completion", " SHELL [NAME]", "print a shell completion script"),
];

impl Program {
    const fn with_page(mut self, page: &'static str) -> Program {
        self.page = page;
        self
    }

    const fn documented(mut self, command: fn() -> clap::Command) -> Program {
        self.command = Some(command);
        self
    }
}

const fn daemon(name: &'static str, about: &'static str, main: fn(Vec<OsString>) -> ExitCode) -> Program {
    Program { name, place: Some("libexec"), about, main, command: None, page: name }
}

const fn tool(name: &'static str, about: &'static str, main: fn(Vec<OsString>) -> ExitCode) -> Program {
    Program { name, place: Some("sbin"), about, main, command: None, page: name }
}

const fn agent(name: &'static str, about: &'static str, main: fn(Vec<OsString>) -> ExitCode) -> Program {
    Program { name, place: Some(OCF), about, main, command: None, page: name }
}

/// Defines a program that is only run as `systole NAME`.
const fn inner(name: &'static str, about: &'static str, main: fn(Vec<OsString>) -> ExitCode) -> Program {
    Program { name, place: None, about, main, command: None, page: name }
}

/// The commands of `--help`, by task.
pub const EVERYDAY: [(&str, &[&str]); 3] = [
    ("Look", &["status", "explain", "logs", "history"]),
    ("Services", &["service", "start", "stop", "restart", "move", "cleanup", "maintenance"]),
    ("Cluster", &["cluster", "node", "fence", "config", "drill", "notify", "viewer"]),
];

/// Finds the program that is installed under a name.
pub fn installed(name: &str) -> Option<&'static Program> {
    ALL.iter().find(|program| program.name == name)
}

/// Finds `systole NAME`. A command goes before the agent of its name.
pub fn find(name: &str) -> Option<&'static Program> {
    ALL.iter().rfind(|program| program.name == name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_unique() {
        let mut names = Vec::from_iter(ALL.iter().map(|program| (program.name, program.place == Some(OCF))));
        names.sort_unstable();
        assert!(names.windows(2).all(|pair| pair[0] != pair[1]), "{names:?}");
        assert!(EVERYDAY.iter().flat_map(|(_, names)| *names).all(|name| find(name).is_some()));
        for service in messages::core::Service::ALL {
            assert!(find(service.program()).is_some(), "{} is missing", service.program());
        }
    }
}
