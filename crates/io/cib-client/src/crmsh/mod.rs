// SPDX-License-Identifier: GPL-2.0-or-later
//! Configurations in crmsh's syntax. The installed crmsh converts them, driven by `convert.py`, which lets it run no command.

use crate::as_cib;
use ::cib::schema::SchemaVersion;
use merge::without_managed;
use model::{CompatLevel, ExitCode};
use std::fs::File;
use std::io::{self, BufRead as _, BufReader, Read as _, Write as _};
use std::path::PathBuf;
use std::process::{Command, Stdio};
use xml::Element;

/// The size of a file in this syntax, in bytes: some 20,000 resources.
pub(crate) const BYTES_MAX: u64 = 4 << 20;
/// The length of a script's `#!` line, see execve(2).
const SHEBANG_BYTES_MAX: u64 = 255;

#[derive(Debug, thiserror::Error)]
pub enum CrmshError {
    #[error("crmsh's syntax needs crmsh, which is not installed; install it, or use XML")]
    NotInstalled,
    #[error("cannot run crmsh: {}", diagnostics::os_error_text(.0))]
    Run(#[from] io::Error),
    #[error("crmsh says: {0}")]
    Rejected(String),
}

impl CrmshError {
    pub fn exit_code(&self) -> ExitCode {
        match self {
            CrmshError::NotInstalled | CrmshError::Run(_) => ExitCode::NOT_INSTALLED,
            CrmshError::Rejected(_) => ExitCode::DATAERR,
        }
    }
}

/// Returns the statements of a `<configuration>`, without the settings that the cluster maintains.
pub fn show(configuration: &Element) -> Result<String, CrmshError> {
    let text = convert(&without_managed(configuration).to_string())?;
    Ok(text.lines().flat_map(|line| [line, "\n"]).collect())
}

/// Returns the `<configuration>` that `text` describes. What the syntax does not state is taken from the CIB `current`:
/// the IDs and the order of elements, the settings that the cluster maintains, and the nodes that the text leaves out.
pub fn read(text: &str, current: Option<&Element>) -> Result<Element, CrmshError> {
    let whole = current.and_then(|cib| cib.child("configuration"));
    let own = whole.map(without_managed);
    let output = convert(&format!("{}\0{text}", own.as_ref().map(Element::to_string).unwrap_or_default()))?;
    let schema: Option<SchemaVersion> = current.and_then(|cib| cib.attr("validate-with")?.parse().ok());
    let parse = |text: &str| {
        let tree = xml::parse(text).map_err(|error| CrmshError::Rejected(error.to_string()))?;
        Ok::<_, CrmshError>(in_schema(tree, schema))
    };
    let (before, after) = output.split_once('\0').unwrap_or_default();
    let Some((whole, own)) = whole.zip(own) else { return parse(after) };
    let (before, mut after) = (parse(before)?, without_managed(&parse(after)?));
    *after.child_or_insert("nodes") = all_nodes(&before, &after);
    // crmsh also rewrites what the text has not changed, so only its difference is taken.
    let edited = merge::merge(&before, &own, &after).unwrap_or(after);
    Ok(merge::merge(&own, whole, &edited).unwrap_or(edited))
}

/// Upgrades what an old crmsh writes, such as `<master>`, if the schema does not allow it.
fn in_schema(configuration: Element, schema: Option<SchemaVersion>) -> Element {
    let cib = as_cib(configuration.clone());
    let fits: Option<SchemaVersion> = cib.attr("validate-with").and_then(|name| name.parse().ok());
    if fits >= schema {
        return configuration;
    }
    ::cib::upgrade::upgrade(&cib, schema, CompatLevel::NEWEST)
        .cib
        .child("configuration")
        .cloned()
        .unwrap_or(configuration)
}

/// Returns the known nodes, with their IDs and the text's settings if it names them, and then the new ones.
fn all_nodes(before: &Element, after: &Element) -> Element {
    let [mut nodes, stated] = [before, after]
        .map(|it| Vec::from_iter(it.child("nodes").into_iter().flat_map(Element::elements).cloned()));
    for mut node in stated {
        match nodes.iter_mut().find(|known| known.attr("uname") == node.attr("uname")) {
            Some(known) => {
                node.set_attr_opt("id", known.id());
                *known = node;
            }
            None => nodes.push(node),
        }
    }
    Element::new("nodes").with_children(nodes)
}

/// Returns the command for the Python that has crmsh's library, which need not be the first on the `PATH`.
fn interpreter() -> Result<Command, CrmshError> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let folders = std::env::split_paths(&path).chain([PathBuf::from("/usr/sbin")]);
    let crm =
        folders.filter(|folder| folder.is_absolute()).find_map(|folder| File::open(folder.join("crm")).ok());
    let mut line = String::new();
    BufReader::new(crm.ok_or(CrmshError::NotInstalled)?.take(SHEBANG_BYTES_MAX)).read_line(&mut line)?;
    let mut words =
        line.strip_prefix("#!").filter(|it| it.contains("python")).unwrap_or_default().split_whitespace();
    let mut command = Command::new(words.next().ok_or(CrmshError::NotInstalled)?);
    command.args(words);
    Ok(command)
}

fn convert(input: &str) -> Result<String, CrmshError> {
    let mut command = interpreter()?;
    // Without `-I`, Python would import modules from the working directory, which may be the file's checkout.
    command.args(["-I", "-W", "ignore", "-c", include_str!("convert.py")]).env_remove("CIB_shadow");
    let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn()?;
    // The script reads all input before it writes. If it ends early, its message says more than the broken pipe.
    let written = child.stdin.take().map(|mut stdin| stdin.write_all(input.as_bytes()));
    let output = child.wait_with_output()?;
    if !output.status.success() {
        let message = String::from_utf8_lossy(&output.stderr).lines().next_back().map(str::to_owned);
        return Err(CrmshError::Rejected(message.unwrap_or_else(|| output.status.to_string())));
    }
    written.transpose()?;
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}
