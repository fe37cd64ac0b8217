// SPDX-License-Identifier: GPL-2.0-or-later
//! `deb`: the package for Debian and Ubuntu that replaces Pacemaker's, and empty ones with their names. The control
//! files are in `packaging/deb`.

use crate::install::{Program, copy_tree};
use crate::linkage::Linkage;
use crate::package::{self, Source, version};
use crate::schema;
use crate::site::Site;
use anyhow::{Context, Result};
use clap::Args;
use dev_support::{Build, check, output, root};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

#[derive(Args)]
pub struct Options {
    /// The output directory; earlier packages are deleted from the default one
    #[arg(long, default_value_os_t = default_folder())]
    into: PathBuf,
    #[command(flatten)]
    source: Source,
}

const SCRIPTS: [&str; 4] = ["preinst", "postinst", "prerm", "postrm"];
/// Units that Debian's packages also have. postinst restores them from a copy if dpkg has lost them.
const REPLACED_UNITS: [&str; 2] = ["pacemaker.service", "pacemaker_remote.service"];
/// The format requires an address, and the project has none.
const MAINTAINER: &str = "The Systole maintainers <maintainers@systole.invalid>";
/// Debian's packages that ours replaces. apt prefers them to a `Provides`, so each has an empty package too.
const REPLACED: [&str; 5] =
    ["pacemaker", "pacemaker-cli-utils", "pacemaker-common", "pacemaker-remote", "pacemaker-resource-agents"];
/// Puts the empty packages above every version of Debian's, which have no epoch (Debian Policy, 5.6.12).
const EPOCH: &str = "1:";

/// The versions of one build's packages.
pub struct Versions {
    pub own: String,
    /// That of the empty packages, without the epoch. Scripts that compare it get the release that Systole follows.
    pub empty: String,
}

impl Versions {
    /// See [`version::revision`].
    pub fn of(revision: &str) -> Versions {
        let own = format!("{}+{revision}", env!("CARGO_PKG_VERSION"));
        Versions { empty: format!("3.0.2+systole{own}"), own }
    }
}

fn default_folder() -> PathBuf {
    root().join("target/deb")
}

/// Builds the program and packs it.
pub fn run(options: &Options) -> Result<()> {
    let site = Site::build()?;
    let build = options.source.build();
    let mut program = options.source.program(Program::build)?;
    let scratch = tempfile::tempdir()?;
    if build == Build::Release {
        program = package::stripped(program, scratch.path())?;
    }
    if options.into == default_folder() {
        version::remove_earlier(&options.into, |name| {
            Path::new(name).extension().is_some_and(|it| it == "deb")
        })?;
    }
    println!("made {}", make(&program, &site, build, &options.into)?.display());
    Ok(())
}

/// Makes the package and returns its path. The empty packages are put beside it.
pub fn make(program: &Program, site: &Site, build: Build, into: &Path) -> Result<PathBuf> {
    let architecture = output(Command::new("dpkg").arg("--print-architecture"))
        .context("this package is made on Debian and its derivatives")?;
    fs::create_dir_all(into)?;
    let versions = Versions::of(&version::revision(&root())?);
    REPLACED.iter().try_for_each(|name| make_empty(name, &versions, into))?;
    let staging = tempfile::tempdir_in(into)?;
    lay(program, site, &versions.own, staging.path())?;
    let fields = [
        ("@VERSION@", versions.own.clone()),
        ("@ARCH@", architecture.clone()),
        ("@GLIBC@", Linkage::read(&program.installed)?.glibc.to_string()),
        ("@REPLACED@", REPLACED.map(|name| format!("{name} (<< {EPOCH}0)")).join(", ")),
    ];
    add_control(staging.path(), "control", &fields, &SCRIPTS)?;
    let package = into.join(format!("systole_{}_{architecture}.deb", versions.own));
    pack(staging.path(), build, &package).map(|()| package)
}

fn make_empty(name: &str, versions: &Versions, into: &Path) -> Result<()> {
    let staging = tempfile::tempdir_in(into)?;
    let documents = staging.path().join("usr/share/doc").join(name);
    fs::create_dir_all(&documents)?;
    fs::copy(root().join("packaging/deb/root/usr/share/doc/systole/copyright"), documents.join("copyright"))?;
    let Versions { own, empty } = versions;
    write_changelog(&documents, own)?;
    let fields = [("@NAME@", name), ("@EPOCH@", EPOCH), ("@VERSION@", own), ("@EMPTY_VERSION@", empty)];
    add_control(
        staging.path(),
        "control-empty",
        &fields.map(|(key, it)| (key, it.to_owned())),
        &["preinst"],
    )?;
    pack(staging.path(), Build::Release, &into.join(format!("{name}_{empty}_all.deb")))
}

/// Completes a package's tree with the control file from `template`, and the maintainer scripts.
fn add_control(tree: &Path, template: &str, fields: &[(&str, String)], scripts: &[&str]) -> Result<()> {
    let (sources, meta) = (root().join("packaging/deb"), tree.join("DEBIAN"));
    let control = fs::read_to_string(sources.join(template))?
        .replace("@MAINTAINER@", MAINTAINER)
        .replace("@INSTALLED_SIZE@", &kibibytes(tree)?.to_string());
    fs::create_dir(&meta)?;
    fs::write(
        meta.join("control"),
        fields.iter().fold(control, |text, (key, value)| text.replace(key, value)),
    )?;
    for name in scripts {
        fs::copy(sources.join(name), meta.join(name))?;
    }
    package::normalize_modes(tree)
}

fn pack(tree: &Path, build: Build, package: &Path) -> Result<()> {
    let compression = if build == Build::Release { ["-Zxz", "-z6"] } else { ["-Zgzip", "-z1"] };
    let mut dpkg = Command::new("dpkg-deb");
    output(dpkg.args(compression).args(["--root-owner-group", "--build"]).arg(tree).arg(package)).map(drop)
}

fn lay(program: &Program, site: &Site, version: &str, tree: &Path) -> Result<()> {
    // Debian's crmsh and pcs look for the daemons there.
    package::lay_shared(program, site, tree, "usr/lib/pacemaker")?;
    copy_tree(&root().join("packaging/deb/root"), tree)?;
    copy_tree(&schema::folder(), &tree.join("usr/share/pacemaker"))?;
    // Debian's zsh looks nowhere else.
    let zsh = tree.join("usr/share/zsh");
    fs::rename(zsh.join("site-functions"), zsh.join("vendor-completions"))?;
    let copies = tree.join("usr/share/systole/systemd");
    fs::create_dir(&copies)?;
    for unit in REPLACED_UNITS {
        fs::copy(tree.join("usr/lib/systemd/system").join(unit), copies.join(unit))?;
    }
    write_changelog(&tree.join("usr/share/doc/systole"), version)
}

fn write_changelog(documents: &Path, version: &str) -> Result<()> {
    let date = output(Command::new("date").arg("--rfc-email"))?;
    let changelog = documents.join("changelog");
    let entry = format!(
        "systole ({version}) unstable; urgency=medium\n\n  * The changes are listed in CHANGELOG.md.\n\n -- {MAINTAINER}  {date}\n"
    );
    fs::write(&changelog, entry)?;
    check(Command::new("gzip").args(["-9", "--no-name"]).arg(changelog))
}

/// The space that the files take; hard links count once.
fn kibibytes(tree: &Path) -> Result<u64> {
    let text = output(Command::new("du").args(["-s", "-k"]).arg(tree))?;
    text.split_whitespace().next().and_then(|size| size.parse().ok()).context("du gave no size")
}
