// SPDX-License-Identifier: GPL-2.0-or-later
//! Images: layers over one Debian. Decides what belongs to an image, when it has to be made anew, and that none is changed
//! while machines run from it. Leaves to others: the Debian below (`base`), running programs in an image (`root`).
//!
//! An image is made in namespaces of its own, below another name, and gets its name when it is complete: whatever interrupts
//! that leaves no mount and no half image.

use super::place::Place;
use super::root::{self, Root};
use super::{base, leash};
use anyhow::{Context, Result, ensure};
use std::fmt::Write as _;
use std::fs::{File, TryLockError};
use std::path::{Path, PathBuf};

#[derive(clap::Args, Clone, Debug)]
pub struct Options {
    /// The image's name
    name: String,
    /// Debian packages by name, files of packages (*.deb), files and folders for a place in the image (FROM:/TO)
    #[arg(value_name = "PACKAGE|FILE.deb|FROM:/TO")]
    things: Vec<String>,
    /// With what the packages recommend, as apt installs them by itself
    #[arg(long)]
    recommended: bool,
    /// A shell script to run in the image at last
    #[arg(long, value_name = "SCRIPT")]
    run: Option<String>,
}

/// What a lab runs from, for as long as this lives.
pub struct InUse(#[expect(dead_code, reason = "the locks end with the files")] Vec<File>);

impl Options {
    pub fn new(name: &str, things: &[&str], script: &str) -> Options {
        let things = things.iter().map(|thing| (*thing).to_owned()).collect();
        Options { name: name.to_owned(), things, recommended: false, run: Some(script.to_owned()) }
    }

    fn arguments(&self) -> Vec<String> {
        let mut all = vec![self.name.clone()];
        all.extend(self.recommended.then(|| "--recommended".to_owned()));
        all.extend(self.run.iter().flat_map(|script| ["--run".to_owned(), script.clone()]));
        all.push("--".to_owned());
        all.extend(self.things.iter().cloned());
        all
    }

    /// All that the image is made from. Files, and what is below it, are known by their age and size.
    fn recipe(&self, place: &Place) -> Result<String> {
        let mut text = format!("{}\n{:?}\n", base_made(place)?, self.arguments());
        for thing in &self.things {
            if let Some(from) = local(thing) {
                let about = from.metadata().with_context(|| format!("cannot read {}", from.display()))?;
                let _ = writeln!(text, "{}: {} {:?}", from.display(), about.len(), about.modified()?);
            }
        }
        Ok(text)
    }
}

/// When the base was made.
fn base_made(place: &Place) -> Result<String> {
    let recipe = place.images().join(base::RECIPE);
    Ok(format!("{:?}", recipe.metadata().context("the base image is not complete")?.modified()?))
}

/// The file or folder of this host that a thing is, if it is not a package's name.
fn local(thing: &str) -> Option<&Path> {
    match thing.split_once(":/") {
        Some((from, _)) => Some(Path::new(from)),
        None => thing.ends_with(".deb").then(|| Path::new(thing)),
    }
}

/// The image's layer, to be mounted over the base.
pub fn layer(place: &Place, name: &str) -> PathBuf {
    place.images().join(name)
}

fn beside(place: &Place, name: &str, what: &str) -> PathBuf {
    place.images().join(format!("{name}.{what}"))
}

/// Makes an image, unless it has been made from the very same things.
pub fn ensure_made(place: &Place, options: &Options) -> Result<()> {
    let made = std::fs::read_to_string(beside(place, &options.name, "recipe"));
    match made {
        Ok(made) if options.recipe(place).is_ok_and(|recipe| recipe == made) => Ok(()),
        _ => make(place, options),
    }
}

/// Makes an image, whatever there was of this name.
pub fn make(place: &Place, options: &Options) -> Result<()> {
    let plain = |c: char| c.is_ascii_alphanumeric() || "-_".contains(c);
    let name = &options.name;
    ensure!(
        !name.is_empty() && name.chars().all(plain),
        "'{name}' is no name for an image: letters and digits"
    );
    ensure!(name != base::NAME, "'{name}' is what all images have in common");
    let mut arguments = place.arguments("make");
    arguments.extend(options.arguments());
    let mut child = leash::ourselves(&[], &arguments)?.spawn().context("cannot run unshare")?;
    // Not with the child's own wait(), which would let go of the leash first.
    let leash = child.stdin.take();
    let status = child.wait()?;
    drop(leash);
    ensure!(status.success(), "the image {name} was not made");
    Ok(())
}

/// In namespaces of our own: does it.
pub fn make_here(place: &Place, options: &Options) -> Result<()> {
    // Whatever still runs in these namespaces ends with us.
    leash::hold(|| std::process::exit(1))?;
    let name = options.name.as_str();
    std::fs::create_dir_all(place.images())?;
    base::ensure_made(place)?;
    let _base = lock(place, base::NAME, false)?;
    let _mine = lock(place, name, true)?;
    let [fresh, work, root] = ["new", "work", "root"].map(|what| beside(place, name, what));
    for folder in [&fresh, &work, &root] {
        root::remove(folder)?;
        std::fs::create_dir(folder)?;
    }
    root::overlay(&[&layer(place, base::NAME)], &fresh, &work, &root)?;
    let log = beside(place, name, "log");
    root::remove(&log)?;
    let inside = Root::open(&root, &log)?;
    fill(&inside, options)?;
    inside.close()?;
    root::unmount(&root)?;
    std::fs::remove_dir(&root)?;
    root::remove(&work)?;
    let recipe = beside(place, name, "recipe");
    root::remove(&recipe)?;
    root::remove(&layer(place, name))?;
    std::fs::rename(&fresh, layer(place, name))?;
    std::fs::write(recipe, options.recipe(place)?)?;
    println!("image {name}: made");
    Ok(())
}

fn fill(root: &Root, options: &Options) -> Result<()> {
    let mut packages = Vec::new();
    for thing in &options.things {
        match (thing.split_once(":/"), local(thing)) {
            (Some((from, to)), _) => root.lay(Path::new(from), &format!("/{to}"))?,
            (None, Some(file)) => packages.push(root.lend(file)?),
            (None, None) => packages.push(thing.clone()),
        }
    }
    if !packages.is_empty() {
        println!("installing {}", packages.join(" "));
        root.install(&packages, options.recommended)?;
    }
    options.run.as_ref().map_or(Ok(()), |script| root.run(&["sh", "-ec", script]))
}

/// Keeps images as they are for as long as the result lives.
pub fn use_all(place: &Place, names: &[String]) -> Result<InUse> {
    let mut locks = vec![lock(place, base::NAME, false)?];
    for name in names {
        let recipe = std::fs::read_to_string(beside(place, name, "recipe")).ok();
        let recipe = recipe.filter(|_| name != base::NAME);
        let recipe =
            recipe.with_context(|| format!("no image '{name}': cargo xtask lab image {name} PACKAGE..."))?;
        ensure!(
            recipe.lines().next() == Some(&base_made(place)?),
            "the image {name} belongs to an older base: make it again"
        );
        locks.push(lock(place, name, false)?);
    }
    Ok(InUse(locks))
}

/// Locks an image: alone, to change it, or with others, to use it; those wait until it is made.
pub fn lock(place: &Place, name: &str, alone: bool) -> Result<File> {
    let path = beside(place, name, "lock");
    let file = File::create(&path).with_context(|| format!("cannot make {}", path.display()))?;
    let locked = if alone { file.try_lock() } else { file.lock_shared().map_err(TryLockError::Error) };
    match locked {
        Ok(()) => Ok(file),
        Err(TryLockError::WouldBlock) => {
            anyhow::bail!("the image {name} is in use: by a lab that runs, or because it is being made")
        }
        Err(TryLockError::Error(error)) => {
            Err(error).with_context(|| format!("cannot lock {}", path.display()))
        }
    }
}

/// Removes all images, unless one is in use.
pub fn forget(place: &Place) -> Result<()> {
    let images = place.images();
    if !images.exists() {
        return Ok(());
    }
    let mut locks = Vec::new();
    for entry in std::fs::read_dir(&images)? {
        let name = entry?.file_name().to_string_lossy().into_owned();
        if let Some(name) = name.strip_suffix(".lock") {
            locks.push(lock(place, name, true)?);
        }
    }
    root::remove(&images)
}
