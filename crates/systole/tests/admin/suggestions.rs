// SPDX-License-Identifier: GPL-2.0-or-later
//! Runs the commands that messages suggest. The product's sources are searched for them, so a new one is run too.

use super::{Site, thing};
use anyhow::{Context, Result, ensure};
use std::collections::BTreeSet;
use std::path::Path;

/// A suggestion is a text in single quotes that begins with one of these, and has an argument.
const PROGRAMS: [&str; 6] =
    ["systole ", "crm_", "cibadmin ", "stonith_admin ", "attrd_updater ", "crmadmin "];

/// Placeholders and their values. Any other in braces is a resource.
const VALUES: [(&[&str], &str); 6] = [
    (&["NODE", "{node}", "{local}", "{host}", "{to}"], "n2"),
    (&["{target}"], "ghost"),
    (&["RESOURCE"], "db"),
    (&["AGENT"], "ocf:test:thing"),
    (&["{option}"], " --on n2"),
    (&["FILE", "NEW"], "copy.xml"),
];

/// The rest of each command that a message only names, or that would ask a question.
const COMPLETIONS: &[(&str, &str)] = &[
    ("systole cluster prove n2", "--help"),
    ("systole cluster start", "--help"),
    ("systole cluster stop", "--help"),
    ("cibadmin --modify", "--xml-text '<cib admin_epoch=\"0\"/>'"),
    ("cibadmin --upgrade", "--force"),
    ("crm_mon --include=attributes", "-1"),
    ("crm_node --remove", "ghost --force"),
    ("crm_resource --move", "--resource db"),
    ("systole config apply --base db db", "--help"),
    ("systole cluster add-link", "--help"),
    ("systole cluster address", "--help"),
    ("systole config edit", "--help"),
    ("systole config restore", "saved.xml"),
    ("systole config undo db", "--help"),
    ("systole drill", "|| [ $? -eq 2 ]"),
    // An ordinary user's cluster cannot isolate agents, so the result is "unknown".
    ("systole drill n2", "|| [ $? -eq 3 ]"),
    ("systole drill --for-real db db", "--help"),
    ("systole fence", "--help"),
    ("systole fence add", "--help"),
    ("systole service", "--help"),
    ("systole lint", "|| [ $? -le 2 ]"),
    ("systole local-hub", "--help"),
    ("systole plan", "live saved.xml"),
    ("systole postgresql restore", "--help"),
    ("systole stop", "db"),
    ("systole viewer add", "--help"),
];

#[test]
fn suggested_commands_work() {
    Site::test(
        &thing("db"),
        &[the_command_of_status_lifts_a_ban, the_commands_of_explain_work, every_quoted_command_succeeds],
    );
}

fn the_command_of_status_lifts_a_ban(site: &Site) -> Result<()> {
    site.prints(0, "systole status", "no problems")?;
    let node = site.node_of("db")?;
    site.ok("crm_resource -r db --meta -p target-role -v Stopped")?;
    site.calls()?;
    site.ok(&format!("touch fail.db.start.{node}; crm_resource -r db --move -N {node}; crm_resource -r db --meta -d target-role"))?;
    site.await_call("stop db")?;
    site.calls()?;
    let ban = format!("db is banned from {node} by a failure");
    site.prints(0, "systole explain", &ban)?;
    let text = site.exits(1, "systole status")?;
    ensure!(text.starts_with("WARNING") && text.contains(&ban), "{text}");
    site.ok(&format!(
        "rm fail.*; crm_resource -r db --clear; {}",
        text.lines().last().context("no command")?
    ))?;
    site.calls()?;
    site.prints(0, "systole status", "no problems")
}

fn the_commands_of_explain_work(site: &Site) -> Result<()> {
    site.ok("systole move db n1")?;
    let stop = "crm_resource -r db --meta -p target-role -v Stopped";
    for (fault, remedy) in [
        (stop.to_owned(), "systole start db"),
        (
            format!(
                "{stop}; crm_resource --wait; systole maintenance on; crm_resource -r db --meta -d target-role"
            ),
            "systole maintenance off",
        ),
        (
            format!(
                "{stop}; crm_resource --wait; crm_resource -r db --meta -p is-managed -v false; crm_resource -r db --meta -d target-role"
            ),
            "systole service set db is-managed=",
        ),
        (
            "crm_resource -r db --ban -N n2; crm_resource -r db --ban -N n3; crm_standby -N n1 -v on"
                .to_owned(),
            "systole node undrain n1",
        ),
    ] {
        site.ok(&fault)?;
        site.calls()?;
        site.prints(0, "systole explain db", &format!("      {remedy}\n"))?;
        site.prints(0, &format!("{remedy} --yes && crm_resource -r db --locate"), "db is running on")?;
    }
    site.ok("crm_resource -r db --clear")?;
    site.calls().map(drop)
}

fn collect(path: &Path, found: &mut BTreeSet<String>) -> Result<()> {
    if path.file_stem().is_some_and(|name| name == "tests" || name == "testing" || name == "node_modules") {
        return Ok(());
    }
    if path.is_dir() {
        return path.read_dir()?.try_for_each(|entry| collect(&entry?.path(), found));
    }
    if path.extension().is_some_and(|extension| extension == "rs") {
        let source = std::fs::read_to_string(path)?;
        let lines = source.lines().take_while(|line| !line.ends_with("mod tests {")).map(str::trim_start);
        let code =
            lines.filter(|line| !line.starts_with("//")).collect::<Vec<_>>().join("\n").replace("\\\n", "");
        let is_command = |text: &&str| {
            PROGRAMS.iter().any(|name| text.starts_with(name)) && text.contains(' ') && !text.contains('\n')
        };
        // `set_aside` runs these, with a name that exists.
        let is_command = |text: &&str| is_command(text) && !text.contains("{aside}");
        // What follows a semicolon may be another project's program.
        found.extend(
            code.split('\'').filter(is_command).filter_map(|text| text.split(';').next()).map(filled),
        );
    }
    Ok(())
}

fn filled(suggestion: &str) -> String {
    let mut line = suggestion.to_owned();
    for (placeholders, value) in VALUES {
        line = placeholders.iter().fold(line, |line, placeholder| line.replace(placeholder, value));
    }
    while let Some((start, end)) = line.find('{').zip(line.find('}')) {
        let takes_node = ["--node ", "--on ", "drain "].iter().any(|word| line[..start].ends_with(word));
        line.replace_range(start..=end, if takes_node { "n2" } else { "db" });
    }
    let rest = COMPLETIONS.iter().find(|(start, _)| *start == line).map_or("", |(_, rest)| rest);
    format!("{line} {rest}")
}

fn every_quoted_command_succeeds(site: &Site) -> Result<()> {
    let (mut commands, mut failures) = (BTreeSet::new(), Vec::new());
    collect(&dev_support::root().join("crates"), &mut commands)?;
    ensure!(commands.len() >= 25, "the search has found only {commands:#?}");
    site.ok("crm_resource -r db --meta -p target-role -v Started; systole config backup saved.xml")?;
    for command in commands {
        failures.extend(site.ok(&command).err().map(|error| error.to_string()));
        site.ok("systole config restore --yes --include all saved.xml")?;
        site.calls()?;
    }
    ensure!(failures.is_empty(), "{}", failures.join("\n"));
    Ok(())
}
