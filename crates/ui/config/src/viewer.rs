// SPDX-License-Identifier: GPL-2.0-or-later
//! `systole viewer`: gives a user or group the role that reads all but secrets. The CIB manager masks those (`cib::acl`).

use crate::commit::{ChangeOptions, Proposal, commit};
use cib::acl::{self, Acl};
use clap::Parser;
use diagnostics::Failure;
use merge::safeguards::{VIEWER_ROLE, is_of_viewers};
use model::ExitCode;
use model::options::cluster::{ENABLE_ACL, NOTIFY_SMTP, NOTIFY_WEBHOOK, WITNESS_SECRET};
use operations::core::pairs::with_option;
use operations::is_live;
use operations::{Connection, listed};
use output::command_line::Tool;
use output::{Entry, Output};
use xml::Element;

const CLIENT: &str = "systole-viewer";
/// The Unix group whose members may connect to the daemons.
const CLIENTS: &str = "haclient";

/// Any one of these denials has all secrets masked. A node with 0.4.0 or Pacemaker hides only these.
const DENIED: [&str; 5] =
    ["password", "passwd", WITNESS_SECRET.name(), NOTIFY_WEBHOOK.name(), NOTIFY_SMTP.name()];

/// Let a colleague look at the cluster, without changes and without secrets
///
/// 'add USER' lets a Unix user read the status and the configuration, with all passwords and keys masked. The user must
/// also be in the group haclient on the nodes where they log in. 'remove USER' ends that, and 'list' names the viewers.
///
/// The first 'add' turns access control lists (ACLs) on. From then on, members of haclient without a role have no access;
/// the command names them, and asks. root and hacluster are never restricted.
///
/// Exit codes: 0 if it is done, or there is nothing to do; 4 if ACLs forbid it; 107 if it was not confirmed; 113 if it was
/// refused before any change.
#[derive(Clone, Debug, Parser)]
#[command(after_help = "Examples:

Let carol look:

\tsystole viewer add carol

See what she sees:

\tCIB_user=carol systole status")]
struct Options {
    #[command(flatten)]
    change: ChangeOptions,
    /// NAME is a Unix group
    #[arg(long)]
    group: bool,
    /// The subcommand
    #[arg(value_name = "SUBCOMMAND", value_parser = ["add", "remove", "list"])]
    subcommand: Option<String>,
    /// The user's name
    #[arg(value_name = "NAME")]
    name: Option<String>,
}

impl Tool for Options {
    const NAME: &'static str = "viewer";
    const CALL: &'static str = "systole viewer";
    const USAGE: &'static str = "[OPTION...] add|remove|list [NAME]";
    output::shared_options!(change.common);
}

output::entry_points!(work);

fn work(options: &Options, out: &mut Output<'_>) -> Result<ExitCode, Failure> {
    let tag = if options.group { "acl_group" } else { "acl_target" };
    let read = || Connection::new(CLIENT).read();
    let proposal = match (options.subcommand.as_deref(), options.name.as_deref()) {
        (Some("list"), None) => return list(&read()?, out),
        (Some("add"), Some(name)) => {
            let mut proposal = Proposal::of_edit(CLIENT, move |cib| with_viewer(cib, tag, name));
            // A file may be for other machines.
            let members = if is_live() { cib_client::group_members(CLIENTS) } else { Vec::new() };
            let cib = read()?;
            proposal.doubts.extend(lockout(&cib, &with_viewer(&cib, tag, name)?, &members));
            if options.group || !members.iter().any(|member| member == name) {
                let user = if options.group { "USER" } else { name };
                let command = format!("usermod --append --groups {CLIENTS} {user}");
                proposal.notes.push(format!("afterwards, run '{command}' on each node where {user} logs in"));
            }
            proposal
        }
        (Some("remove"), Some(name)) => Proposal::of_edit(CLIENT, move |cib| without_viewer(cib, tag, name)),
        _ => return Err(Failure::usage("expected 'add NAME', 'remove NAME' or 'list'")),
    };
    commit(proposal, &options.change, out)
}

fn entries(cib: &Element) -> impl Iterator<Item = &Element> {
    cib.descend(&["configuration", "acls"]).into_iter().flat_map(Element::elements)
}

fn name_of(entry: &Element) -> &str {
    entry.attr("name").or(entry.id()).unwrap_or_default()
}

fn list(cib: &Element, out: &mut Output<'_>) -> Result<ExitCode, Failure> {
    let viewers = Vec::from_iter(entries(cib).filter(|it| it.name() != "acl_role" && is_of_viewers(it)));
    for viewer in &viewers {
        let kind = if viewer.name() == "acl_group" { "group" } else { "user" };
        out.add([Entry::new("viewer").attr("name", name_of(viewer)).attr("kind", kind)]);
        out.info(format_args!("{kind} {}", name_of(viewer)))?;
    }
    if viewers.is_empty() {
        out.info("There are no viewers")?;
    } else if !acl::is_enabled(cib, &cib_client::acl_facts(cib)) {
        out.warn(
            "warning: ACLs are off, so they may read and change everything; repeat 'systole viewer add'",
        );
    }
    Ok(ExitCode::OK)
}

/// Returns the reason to ask if turning ACLs on ends the access of some of the `members` of haclient.
fn lockout(old: &Element, new: &Element, members: &[String]) -> Option<String> {
    let facts = cib_client::acl_facts(new);
    let has_no_role =
        |user: &&String| acl::is_restricted(user) && Acl::of(new, user, &facts.groups).is_empty();
    let users = Vec::from_iter(members.iter().filter(has_no_role));
    (!users.is_empty() && !acl::is_enabled(old, &facts)).then(|| {
        format!("this turns ACLs on, which ends the access of those without a role: {}", listed(users))
    })
}

fn role() -> Element {
    let permission = |suffix: &str, kind: &str, xpath: String| {
        Element::new("acl_permission")
            .with_attr("id", format!("{VIEWER_ROLE}-{suffix}"))
            .with_attr("kind", kind)
            .with_attr("xpath", xpath)
    };
    Element::new("acl_role")
        .with_attr("id", VIEWER_ROLE)
        .with_child(permission("all", "read", "/cib".to_owned()))
        .with_children(DENIED.map(|name| permission(name, "deny", format!("//nvpair[@name='{name}']"))))
}

/// Returns whether a user or group is a viewer. Fails if it has other roles, with which it might not be read-only.
fn is_viewer(cib: &Element, tag: &str, name: &str) -> Result<bool, Failure> {
    let own = Vec::from_iter(entries(cib).filter(|entry| entry.name() == tag && name_of(entry) == name));
    let roles = own.iter().flat_map(|entry| entry.elements()).filter_map(Element::id);
    let (ours, others): (Vec<&str>, Vec<&str>) = roles.partition(|role| *role == VIEWER_ROLE);
    if others.is_empty() {
        return Ok(!ours.is_empty());
    }
    let text = format!("{name} has other roles ({}); change them with 'systole config edit'", listed(others));
    Err(Failure::new(ExitCode::UNSATISFIED, text))
}

fn with_viewer(cib: &Element, tag: &'static str, name: &str) -> Result<Element, Failure> {
    let is_name_char = |letter: char| letter.is_alphanumeric() || "._-@$\\".contains(letter);
    if name.is_empty() || !name.chars().all(is_name_char) {
        return Err(Failure::usage(format_args!("{name:?} is no name of a user or group")));
    }
    if tag == "acl_target" && !acl::is_restricted(name) {
        return Err(Failure::new(ExitCode::UNSATISFIED, format_args!("ACLs never restrict {name}")));
    }
    let (is_viewer, mut cib) =
        (is_viewer(cib, tag, name)?, with_option(cib, ENABLE_ACL.name(), Some("true")));
    let acls = cib.child_or_insert("configuration").child_or_insert("acls");
    match acls.child_with_id_mut("acl_role", VIEWER_ROLE) {
        Some(known) => *known = role(),
        None => acls.push(role()),
    }
    if !is_viewer {
        acls.remove_elements(|entry| entry.name() == tag && name_of(entry) == name);
        let reference = Element::new("role").with_attr("id", VIEWER_ROLE);
        acls.push(Element::new(tag).with_attr("id", name).with_child(reference));
    }
    Ok(cib)
}

/// ACLs stay on, or the former viewer would get full access.
fn without_viewer(cib: &Element, tag: &str, name: &str) -> Result<Element, Failure> {
    let mut new = cib.clone();
    if is_viewer(cib, tag, name)? {
        let acls = new.child_or_insert("configuration").child_or_insert("acls");
        acls.remove_elements(|entry| entry.name() == tag && name_of(entry) == name);
    }
    Ok(new)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_first_viewer_locks_others_out() {
        let (empty, members) =
            (cib::empty(model::CompatLevel::NEWEST), ["hacluster", "ann", "carol"].map(String::from));
        let first = with_viewer(&empty, "acl_target", "carol").unwrap();
        assert!(lockout(&empty, &first, &members).unwrap().ends_with("without a role: ann"));
        assert_eq!(lockout(&first, &with_viewer(&first, "acl_target", "dave").unwrap(), &members), None);
    }
}
