// SPDX-License-Identifier: GPL-2.0-or-later
//! Builds the test programs, and lists their tests.

use anyhow::{Context, Result, ensure};
use dev_support::{cargo, output, outside_cargo};
use serde_json::Value;
use std::fmt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// The usual result of [`Test::load`].
pub const CLUSTER_LOAD: usize = 30;

/// A build and its tests.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Suite {
    /// All crates in the development profile, with a sample of the simulations and model checks.
    Workspace,
    /// All simulations and model checks, with their mutants.
    Long,
}

/// The unit that runs as one process.
pub enum Test {
    /// A function in a test program, which runs in its package's `folder`.
    Function { suite: Suite, folder: PathBuf, program: PathBuf, name: String },
    /// The examples in the documentation of these crates, which only `rustdoc` can run.
    Examples(Vec<String>),
}

impl Suite {
    pub const ALL: [Suite; 2] = [Suite::Workspace, Suite::Long];

    /// Builds the suite, with Cargo's progress on stderr, and returns its tests.
    pub fn tests(self) -> Result<Vec<Test>> {
        let mut build = cargo();
        build.args(["build", "--locked", "--message-format=json-render-diagnostics"]);
        let mut tests = Vec::new();
        match self {
            // The manual's tests ask the development programs for their options.
            Suite::Workspace => {
                build.args(["--workspace", "--tests", "--bins"]);
                tests.push(Test::Examples(crates_with_examples()?));
            }
            // The unit tests have neither a larger size nor mutants, and would compile the simulator a second time.
            Suite::Long => {
                build.arg("--test=integration");
                build.args(["--config=.cargo/simulator.toml", "--package=simulator", "--features=flaws"]);
            }
        }
        let built = build.stderr(Stdio::inherit()).output().context("cannot run cargo")?;
        ensure!(built.status.success(), "the tests do not compile");
        let mut programs = Vec::new();
        for line in String::from_utf8(built.stdout)?.lines() {
            let message: Value =
                serde_json::from_str(line).with_context(|| format!("cargo printed {line}"))?;
            if let Some(program) =
                message["executable"].as_str().filter(|_| message["profile"]["test"] == true)
            {
                let manifest = message["manifest_path"].as_str().context("cargo names no manifest")?;
                programs.push((Path::new(manifest).with_file_name(""), PathBuf::from(program)));
            }
        }
        programs.sort();
        for (folder, program) in programs {
            let listed = output(Command::new(&program).args(["--list", "--format=terse"]))?;
            tests.extend(listed.lines().filter_map(|line| line.strip_suffix(": test")).map(|name| {
                Test::Function {
                    suite: self,
                    folder: folder.clone(),
                    program: program.clone(),
                    name: name.to_owned(),
                }
            }));
        }
        Ok(tests)
    }
}

/// Lists the libraries with a code block in their documentation. `rustdoc` would compile each of the others to find none.
fn crates_with_examples() -> Result<Vec<String>> {
    fn has_example(path: &Path) -> bool {
        let is_fence = |line: &str| line.trim_start_matches([' ', '/', '!']).starts_with("```");
        match path.read_dir() {
            Ok(entries) => entries.flatten().any(|entry| has_example(&entry.path())),
            Err(_) => std::fs::read_to_string(path).is_ok_and(|text| text.lines().any(is_fence)),
        }
    }
    let metadata: Value =
        serde_json::from_str(&output(cargo().args(["metadata", "--no-deps", "--format-version=1"]))?)?;
    let name_if_wanted = |package: &Value| {
        let sources = Path::new(package["manifest_path"].as_str()?).with_file_name("src");
        (sources.join("lib.rs").exists() && has_example(&sources))
            .then_some(package["name"].as_str()?.to_owned())
    };
    Ok(metadata["packages"]
        .as_array()
        .context("cargo lists no packages")?
        .iter()
        .filter_map(name_if_wanted)
        .collect())
}

impl Test {
    /// The name under which its progress is shown.
    pub fn group(&self) -> String {
        match self {
            Test::Function { suite: Suite::Long, .. } => "long".to_owned(),
            Test::Function { folder, .. } => {
                folder.file_name().unwrap_or_default().to_string_lossy().into_owned()
            }
            Test::Examples(_) => "documentation".to_owned(),
        }
    }

    /// Whether it spends most of its time waiting for other processes.
    pub fn mostly_waits(&self) -> bool {
        self.group() == "systole"
    }

    /// Whether it runs PostgreSQL under a cluster.
    pub fn has_database(&self) -> bool {
        self.to_string().starts_with("systole postgresql::")
    }

    /// The percentage of a processor that it takes if it mostly waits. A database's servers, agents and clients add to its cluster's.
    pub fn load(&self) -> usize {
        if self.has_database() { 50 } else { CLUSTER_LOAD }
    }

    pub fn command(&self) -> Command {
        match self {
            Test::Function { folder, program, name, .. } => {
                let mut command = outside_cargo(program);
                // `#[ignore]` must not turn into a pass.
                command.current_dir(folder).args(["--exact", name, "--include-ignored", "--nocapture"]);
                command
            }
            Test::Examples(crates) => {
                let mut command = cargo();
                // With the features of the whole workspace, nothing is compiled again.
                command.args(["test", "--locked", "--doc", "--no-fail-fast", "--package=workspace-hack"]);
                command.args(crates.iter().map(|name| format!("--package={name}")));
                command
            }
        }
    }
}

impl fmt::Display for Test {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Test::Function { name, .. } => write!(f, "{} {name}", self.group()),
            Test::Examples(_) => write!(f, "{} examples", self.group()),
        }
    }
}
