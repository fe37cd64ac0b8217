// SPDX-License-Identifier: GPL-2.0-or-later
//! Machine images, which are overlay layers on the `base` image or on another. An image is rebuilt when its inputs change, and is
//! locked while machines run from it.
//!
//! A build runs in its own namespaces and under a temporary name, so an interruption leaves neither mounts nor a
//! partial image.

use super::paths::LabPaths;
use super::root::{self, Root};
use super::{base, subprocess};
use anyhow::{Context, Result, ensure};
use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::fs::{File, TryLockError};
use std::path::{Path, PathBuf};
use std::sync::Mutex;

/// Begins the line of a recipe that names the image below.
const PARENT: &str = "on ";

#[derive(clap::Args, Clone, Debug)]
pub struct Options {
    /// The image's name
    name: String,
    /// Debian package names, package files (*.deb), or files and directories to copy into the image (FROM:/TO)
    #[arg(value_name = "PACKAGE|FILE.deb|FROM:/TO")]
    items: Vec<String>,
    /// Also install recommended packages, as apt does by default
    #[arg(long)]
    recommended: bool,
    /// A shell script to run in the image as the last step
    #[arg(long, value_name = "SCRIPT")]
    run: Option<String>,
    /// Build on this image instead of the base
    #[arg(long, value_name = "IMAGE")]
    on: Option<String>,
}

/// Shared locks on the images of a running lab.
pub struct InUse(#[expect(dead_code, reason = "the locks end with the files")] Vec<File>);

impl Options {
    pub fn new(name: &str, items: &[&str], script: &str) -> Options {
        let items = items.iter().map(|item| (*item).to_owned()).collect();
        Options { name: name.to_owned(), items, recommended: false, run: Some(script.to_owned()), on: None }
    }

    /// Builds on another image; `None` for the base.
    pub fn on(self, parent: Option<&str>) -> Options {
        Options { on: parent.map(str::to_owned), ..self }
    }

    fn arguments(&self) -> Vec<String> {
        let mut all = vec![self.name.clone()];
        all.extend(self.recommended.then(|| "--recommended".to_owned()));
        all.extend(self.run.iter().flat_map(|script| ["--run".to_owned(), script.clone()]));
        all.extend(self.on.iter().flat_map(|parent| ["--on".to_owned(), parent.clone()]));
        all.push("--".to_owned());
        all.extend(self.items.iter().cloned());
        all
    }

    /// Describes the inputs of the image. Files are identified by size and modification time, the base image by its
    /// build time.
    fn recipe(&self, paths: &LabPaths) -> Result<String> {
        let mut text = format!("{}\n{:?}\n", base_made(paths)?, self.arguments());
        if let Some(parent) = &self.on {
            let made =
                beside(paths, parent, "recipe").metadata().with_context(|| format!("no image '{parent}'"))?;
            let _ = writeln!(text, "{PARENT}{parent} {:?}", made.modified()?);
        }
        for item in &self.items {
            if let Some(from) = local(item) {
                let about = from.metadata().with_context(|| format!("cannot read {}", from.display()))?;
                let _ = writeln!(text, "{}: {} {:?}", from.display(), about.len(), about.modified()?);
            }
        }
        Ok(text)
    }
}

/// Returns the build time of the base image.
fn base_made(paths: &LabPaths) -> Result<String> {
    let recipe = paths.images().join(base::RECIPE);
    Ok(format!("{:?}", recipe.metadata().context("the base image is not complete")?.modified()?))
}

/// Returns the host path that an item refers to; `None` for a package name.
fn local(item: &str) -> Option<&Path> {
    match item.split_once(":/") {
        Some((from, _)) => Some(Path::new(from)),
        None => item.ends_with(".deb").then(|| Path::new(item)),
    }
}

/// The image's layer, to be mounted over the base.
pub fn layer(paths: &LabPaths, name: &str) -> PathBuf {
    paths.images().join(name)
}

/// Returns an image and those below it, down to the base.
fn lineage(paths: &LabPaths, name: &str) -> Vec<String> {
    let parent = |name: &String| {
        let recipe = std::fs::read_to_string(beside(paths, name, "recipe")).ok()?;
        let named = recipe.lines().find_map(|line| line.strip_prefix(PARENT)?.split(' ').next());
        (name != base::NAME).then(|| named.unwrap_or(base::NAME).to_owned())
    };
    std::iter::successors(Some(name.to_owned()), parent).collect()
}

/// The layers of an image, uppermost first.
pub fn layers(paths: &LabPaths, name: &str) -> Vec<PathBuf> {
    lineage(paths, name).iter().map(|name| layer(paths, name)).collect()
}

fn beside(paths: &LabPaths, name: &str, what: &str) -> PathBuf {
    paths.images().join(format!("{name}.{what}"))
}

/// Builds an image unless it is up to date. A process decides that once for each image, so that a run keeps its package
/// if that is built again, and does not repeat a failed build for each cell.
pub fn ensure_made(paths: &LabPaths, options: &Options) -> Result<()> {
    static IS_MADE: Mutex<BTreeMap<PathBuf, bool>> = Mutex::new(BTreeMap::new());
    let (mut is_made, image) = (crate::runner::lock(&IS_MADE), layer(paths, &options.name));
    if let Some(is_made) = is_made.get(&image) {
        ensure!(is_made, "the image {} could not be built", options.name);
        return Ok(());
    }
    // Another suite may be building the same image.
    std::fs::create_dir_all(paths.images())?;
    let turn = File::create(beside(paths, &options.name, "turn"))?;
    turn.lock()?;
    let result = match std::fs::read_to_string(beside(paths, &options.name, "recipe")) {
        Ok(made) if options.recipe(paths).is_ok_and(|recipe| recipe == made) => Ok(()),
        _ => make(paths, options),
    };
    is_made.insert(image, result.is_ok());
    result
}

/// Builds an image, replacing any of the same name.
pub fn make(paths: &LabPaths, options: &Options) -> Result<()> {
    let plain = |c: char| c.is_ascii_alphanumeric() || "-_".contains(c);
    let name = &options.name;
    ensure!(
        !name.is_empty() && name.chars().all(plain),
        "invalid image name '{name}': use letters, digits, '-' and '_'"
    );
    ensure!(name != base::NAME, "'{name}' is reserved for the base image");
    let mut arguments = paths.arguments("make");
    arguments.extend(options.arguments());
    let mut child = subprocess::reexec(&[], &arguments)?.spawn().context("cannot run unshare")?;
    // `wait()` would close the child's stdin, which makes it exit.
    let stdin = child.stdin.take();
    let status = child.wait()?;
    drop(stdin);
    ensure!(status.success(), "cannot build the image {name}");
    Ok(())
}

/// Builds the image in the current process, which must have its own namespaces.
pub fn make_here(paths: &LabPaths, options: &Options) -> Result<()> {
    // The kernel kills all other processes of the PID namespace when this one exits.
    subprocess::on_parent_exit(|| std::process::exit(1))?;
    let name = options.name.as_str();
    std::fs::create_dir_all(paths.images())?;
    base::ensure_made(paths)?;
    let parent = options.on.as_deref().unwrap_or(base::NAME);
    let _below =
        lineage(paths, parent).iter().map(|name| lock(paths, name, false)).collect::<Result<Vec<_>>>()?;
    let _mine = lock(paths, name, true)?;
    let [fresh, work, root] = ["new", "work", "root"].map(|what| beside(paths, name, what));
    for folder in [&fresh, &work, &root] {
        root::remove(folder)?;
        std::fs::create_dir(folder)?;
    }
    root::overlay(&layers(paths, parent), &fresh, &work, &root)?;
    let log = beside(paths, name, "log");
    root::remove(&log)?;
    let inside = Root::open(&root, &log)?;
    fill(&inside, options)?;
    inside.close()?;
    root::unmount(&root)?;
    std::fs::remove_dir(&root)?;
    root::remove(&work)?;
    let recipe = beside(paths, name, "recipe");
    root::remove(&recipe)?;
    root::remove(&layer(paths, name))?;
    std::fs::rename(&fresh, layer(paths, name))?;
    std::fs::write(recipe, options.recipe(paths)?)?;
    println!("image {name}: made");
    Ok(())
}

fn fill(root: &Root, options: &Options) -> Result<()> {
    let mut packages = Vec::new();
    for item in &options.items {
        match (item.split_once(":/"), local(item)) {
            (Some((from, to)), _) => root.copy_in(Path::new(from), &format!("/{to}"))?,
            (None, Some(file)) => packages.push(root.copy_to_tmp(file)?),
            (None, None) => packages.push(item.clone()),
        }
    }
    if !packages.is_empty() {
        println!("installing {}", packages.join(" "));
        root.install(&packages, options.recommended)?;
    }
    options.run.as_ref().map_or(Ok(()), |script| root.run(&["sh", "-ec", script]))
}

/// Locks images against changes until the result is dropped. Fails if one is missing or has an outdated base.
pub fn use_all(paths: &LabPaths, names: &[String]) -> Result<InUse> {
    let mut locks = Vec::new();
    for name in names {
        let recipe = std::fs::read_to_string(beside(paths, name, "recipe")).ok();
        let recipe = recipe.filter(|_| name != base::NAME);
        let recipe =
            recipe.with_context(|| format!("no image '{name}': cargo xtask lab image {name} PACKAGE..."))?;
        ensure!(
            recipe.lines().next() == Some(&base_made(paths)?),
            "the image {name} has an outdated base image: rebuild it"
        );
        for name in lineage(paths, name) {
            locks.push(lock(paths, &name, false)?);
        }
    }
    Ok(InUse(locks))
}

/// Locks an image. An exclusive lock, for changes, fails if the image is in use; a shared lock waits for a running
/// build.
pub fn lock(paths: &LabPaths, name: &str, exclusive: bool) -> Result<File> {
    let path = beside(paths, name, "lock");
    let file = File::create(&path).with_context(|| format!("cannot create {}", path.display()))?;
    let locked = if exclusive { file.try_lock() } else { file.lock_shared().map_err(TryLockError::Error) };
    match locked {
        Ok(()) => Ok(file),
        Err(TryLockError::WouldBlock) => {
            anyhow::bail!("the image {name} is in use by a running lab or a build")
        }
        Err(TryLockError::Error(error)) => {
            Err(error).with_context(|| format!("cannot lock {}", path.display()))
        }
    }
}

/// Removes all images, unless one is in use.
pub fn forget(paths: &LabPaths) -> Result<()> {
    let images = paths.images();
    if !images.exists() {
        return Ok(());
    }
    let mut locks = Vec::new();
    for entry in std::fs::read_dir(&images)? {
        let name = entry?.file_name().to_string_lossy().into_owned();
        if let Some(name) = name.strip_suffix(".lock") {
            locks.push(lock(paths, name, true)?);
        }
    }
    root::remove(&images)
}
