// SPDX-License-Identifier: GPL-2.0-or-later
//! CIB schema validation, including ID uniqueness and references.
//!
//! One table (`cib.schema`) describes all schema versions. It drives the validator, which accepts the same
//! documents as Pacemaker's RNG files, and generates the RNG files that we ship ([`rng_file`]).

mod change;
mod compiled;
mod datatype;
mod explain;
mod grammar;
mod issue;
mod machine;
mod ncname;
mod notation;
mod rng;
mod suggest;
mod table;
mod validator;
mod version;

#[cfg(test)]
mod tests;

pub use issue::{Hint, Issue, Problem, Wanted, locate};
pub use validator::MAX_ISSUES;
pub use version::{DeclaredSchema, SchemaVersion, UnknownSchema};

use compiled::Compiled;
use grammar::Grammar;
use machine::Machine;
use model::CompatLevel;
use std::sync::{Mutex, OnceLock, PoisonError};
use table::{Table, TableError};
use xml::Element;

/// Validates a CIB against its declared schema, and returns up to [`MAX_ISSUES`] violations in document
/// order. `validate-with="none"` accepts any content; a missing or unknown schema name is a violation.
pub fn validate(cib: &Element) -> Vec<Issue> {
    let problem = match DeclaredSchema::of(cib) {
        _ if cib.name() != "cib" => Problem::Root,
        Ok(Some(DeclaredSchema::Version(version))) => return validate_against(cib, version),
        Ok(Some(DeclaredSchema::Nothing)) => return Vec::new(),
        Ok(None) => Problem::NoSchema,
        Err(unknown) => Problem::UnknownSchema(UnknownSchema(issue::short(&unknown.0))),
    };
    vec![Issue::new(Vec::new(), cib, problem)]
}

/// Like [`validate`], for a CIB derived from a valid one. If it is valid, the cost is roughly proportional to
/// the change.
pub fn validate_change(valid: &Element, cib: &Element) -> Vec<Issue> {
    if stays_valid(valid, cib) { Vec::new() } else { validate(cib) }
}

/// Returns true if incremental validation against `valid` shows `cib` to be valid. False is inconclusive.
pub fn stays_valid(valid: &Element, cib: &Element) -> bool {
    match DeclaredSchema::of(cib) {
        _ if cib.name() != "cib" => false,
        Ok(Some(DeclaredSchema::Nothing)) => true,
        Ok(Some(DeclaredSchema::Version(version)))
            if DeclaredSchema::of(valid) == Ok(Some(DeclaredSchema::Version(version))) =>
        {
            compiled_for(version, CompatLevel::NEWEST).is_ok_and(|ready| {
                ready.with_machine(|machine| change::is_surely_valid(valid, cib, &ready.compiled, machine))
            })
        }
        _ => false,
    }
}

/// Like [`validate`], against `version` instead of the declared schema.
pub fn validate_against(cib: &Element, version: SchemaVersion) -> Vec<Issue> {
    issues(cib, version, CompatLevel::NEWEST, false)
}

/// Whether a CIB is valid under `version`, regardless of its declared schema. Cheaper than listing the
/// violations.
pub fn is_valid(cib: &Element, version: SchemaVersion) -> bool {
    is_valid_for(cib, version, CompatLevel::NEWEST)
}

/// Like [`is_valid`], at a compatibility level. Pacemaker 2 does not require `validate-with`, and knows other
/// versions.
pub fn is_valid_for(cib: &Element, version: SchemaVersion, compat: CompatLevel) -> bool {
    issues(cib, version, compat, true).is_empty()
}

/// Generates the RNG file of a schema version. Fails only if the built-in table is invalid, which tests rule
/// out.
pub fn rng_file(version: SchemaVersion) -> Result<String, Problem> {
    match compiled_for(version, CompatLevel::NEWEST) {
        Ok(ready) => Ok(rng::write(&ready.compiled.grammar)),
        Err(error) => Err(Problem::BrokenTable(error.to_string())),
    }
}

fn issues(cib: &Element, version: SchemaVersion, compat: CompatLevel, verdict_only: bool) -> Vec<Issue> {
    match compiled_for(version, compat) {
        Ok(ready) => {
            ready.with_machine(|machine| validator::issues(cib, &ready.compiled, machine, verdict_only))
        }
        Err(error) => vec![Issue::new(Vec::new(), cib, Problem::BrokenTable(error.to_string()))],
    }
}

/// A compiled schema version with a pool of automata.
struct Ready {
    compiled: Compiled,
    /// The idle automata, which keep their cached transitions.
    machines: Mutex<Vec<Machine>>,
}

/// More machines than this are not kept.
const MAX_IDLE: usize = 4;

impl Ready {
    /// Runs `work` with exclusive use of an automaton.
    fn with_machine<T>(&self, work: impl FnOnce(&mut Machine) -> T) -> T {
        // Poisoning is harmless: each update of the pool is a single call.
        let idle = || self.machines.lock().unwrap_or_else(PoisonError::into_inner);
        let waiting = idle().pop();
        let mut machine = waiting.unwrap_or_else(|| Machine::new(&self.compiled));
        let outcome = work(&mut machine);
        let mut machines = idle();
        if machines.len() < MAX_IDLE {
            machines.push(machine);
        }
        outcome
    }
}

/// Returns a schema version for a compatibility level, compiling it on first use.
fn compiled_for(version: SchemaVersion, compat: CompatLevel) -> Result<&'static Ready, &'static TableError> {
    type Slot = OnceLock<Result<Ready, TableError>>;
    static READY: [[Slot; SchemaVersion::ALL.len()]; 2] =
        [const { [const { OnceLock::new() }; SchemaVersion::ALL.len()] }; 2];
    // A grammar depends on the level only through `validate-with`, and `compat::check_schema` limits its value.
    let (row, compat) = if compat.requires_schema_name() {
        (&READY[0], CompatLevel::NEWEST)
    } else {
        (&READY[1], CompatLevel::V2_1_10)
    };
    let make = || {
        let table = Table::built_in().map_err(Clone::clone)?;
        let grammar = Grammar::new(table, version, compat)?;
        Ok(Ready { compiled: Compiled::new(grammar), machines: Mutex::new(Vec::new()) })
    };
    row[version.index()].get_or_init(make).as_ref()
}
