// SPDX-License-Identifier: GPL-2.0-or-later
//! `schema`: generates the shipped RNG files from the schema table, and the files that Pacemaker's libraries expect
//! beside them.

use anyhow::{Context, Result, anyhow};
use cib::schema::{SchemaVersion, rng_file};
use dev_support::root;
use std::collections::BTreeSet;
use std::path::PathBuf;

/// The only file in the directory that is not generated.
const STYLESHEET: &str = "upgrade-for-readers.xsl";

/// The names under which the libraries of Pacemaker 2.1 and 3.0 look for upgrades (`lib/common/schemas.c`).
///
/// `upgrade-3.10.xsl` is left out on purpose. Without it, a 2.1 library ends its list of schemas at 3.10, and so reads
/// a 3.x CIB as it is. With it, the library would validate and upgrade the whole CIB at every change.
const UPGRADES: [&str; 5] =
    ["upgrade-1.3.xsl", "upgrade-2.10.xsl", "upgrade-1.3-0.xsl", "upgrade-2.10-0.xsl", "upgrade-3.10-0.xsl"];

const HEAD: &str =
    "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<!-- SPDX-License-Identifier: GPL-2.0-or-later -->\n";

/// The directory of the shipped schemas.
pub fn folder() -> PathBuf {
    root().join("schemas")
}

/// Writes all generated files, and removes unexpected ones.
pub fn run() -> Result<()> {
    std::fs::create_dir_all(folder())?;
    for name in unexpected_files()? {
        std::fs::remove_file(folder().join(name))?;
    }
    for (name, text) in files()? {
        let path = folder().join(&name);
        std::fs::write(&path, text).with_context(|| format!("cannot write {}", path.display()))?;
    }
    println!("schema: {} versions written into {}", SchemaVersion::ALL.len(), folder().display());
    Ok(())
}

/// Fails if a file is missing, out of date or unexpected.
pub fn verify() -> Result<()> {
    let mut wrong: Vec<String> =
        unexpected_files()?.into_iter().map(|name| format!("{name} is unexpected")).collect();
    for (name, text) in files()? {
        if std::fs::read_to_string(folder().join(&name)).is_ok_and(|found| found == text) {
            continue;
        }
        wrong.push(format!("{name} is out of date"));
    }
    anyhow::ensure!(wrong.is_empty(), "schemas: {}; run `cargo xtask schema`", wrong.join(", "));
    println!("schema: {} RNG files are up to date", SchemaVersion::ALL.len());
    Ok(())
}

/// Name and content of each file.
fn files() -> Result<Vec<(String, String)>> {
    let file = |version: SchemaVersion| {
        let text = rng_file(version).map_err(|problem| anyhow!("{version}: {problem}"))?;
        Ok((format!("{version}.rng"), text))
    };
    let upgrades = UPGRADES.into_iter().map(|name| Ok((name.to_owned(), upgrade())));
    let versions = Ok(("versions.rng".to_owned(), versions()));
    SchemaVersion::ALL.into_iter().map(file).chain(upgrades).chain([versions]).collect()
}

fn upgrade() -> String {
    format!(
        "{HEAD}<xsl:stylesheet version=\"1.0\" xmlns:xsl=\"http://www.w3.org/1999/XSL/Transform\">\n  \
         <xsl:import href=\"{STYLESHEET}\"/>\n</xsl:stylesheet>\n"
    )
}

/// The version attributes of `<cib>`. Programs read the known schema names from this file.
fn versions() -> String {
    let names = std::iter::once("none".to_owned()).chain(SchemaVersion::ALL.iter().map(ToString::to_string));
    let names: String = names.map(|name| format!("          <value>{name}</value>\n")).collect();
    let counters = ["admin_epoch", "epoch", "num_updates"].map(|name| {
        format!("      <attribute name=\"{name}\"><data type=\"nonNegativeInteger\"/></attribute>\n")
    });
    format!(
        "{HEAD}<grammar xmlns=\"http://relaxng.org/ns/structure/1.0\" \
         datatypeLibrary=\"http://www.w3.org/2001/XMLSchema-datatypes\">\n  <start>\n    <interleave>\n      \
         <attribute name=\"validate-with\">\n        <choice>\n{names}        </choice>\n      </attribute>\n\
         {}    </interleave>\n  </start>\n</grammar>\n",
        counters.concat()
    )
}

/// Returns the names of unexpected files in the directory.
fn unexpected_files() -> Result<Vec<String>> {
    let known: BTreeSet<String> =
        files()?.into_iter().map(|(name, _)| name).chain([STYLESHEET.to_owned()]).collect();
    let Ok(entries) = std::fs::read_dir(folder()) else { return Ok(Vec::new()) };
    let mut unexpected_files = Vec::new();
    for entry in entries {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        // Skip `api/`, which has the schemas of tool output.
        if !known.contains(&name) && entry.file_type()?.is_file() {
            unexpected_files.push(name);
        }
    }
    Ok(unexpected_files)
}
