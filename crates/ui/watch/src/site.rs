// SPDX-License-Identifier: GPL-2.0-or-later
//! The nodes through which a cluster can be seen: this one alone, but where several are on one machine.

use ipc::ClientOptions;
use std::ffi::OsString;
use std::path::{Path, PathBuf};

/// A node that can be asked.
#[derive(Clone, Debug)]
pub struct Place {
    /// Its name, if it is known beforehand.
    pub node: Option<String>,
    /// A CIB in a file, if that is looked at instead of a cluster.
    pub file: Option<PathBuf>,
    /// How its daemons are reached.
    pub ipc: ClientOptions,
    /// What the environment of a program has to say for it to work on this node.
    pub environment: Vec<(String, OsString)>,
    /// The folder before all its files; empty on a real node.
    pub root: PathBuf,
}

impl Place {
    /// The node, or the file, that the environment says, as all tools have it.
    pub fn here() -> Place {
        let file = std::env::var_os("CIB_file").filter(|file| !file.is_empty());
        Place {
            environment: file.iter().map(|file| ("CIB_file".to_owned(), file.clone())).collect(),
            file: file.map(PathBuf::from),
            node: std::env::var("SYSTOLE_NODE").ok().filter(|name| !name.is_empty()),
            ipc: ClientOptions::from_environment(),
            root: std::env::var_os("SYSTOLE_ROOT").map(PathBuf::from).unwrap_or_default(),
        }
    }

    /// A file or folder of the node.
    pub fn path(&self, below: &str) -> PathBuf {
        if self.root.as_os_str().is_empty() { Path::new("/").join(below) } else { self.root.join(below) }
    }
}

/// All of them, and the program that answers to the names of our tools.
#[derive(Clone, Debug)]
pub struct Site {
    /// Of these, whoever answers and has quorum is asked.
    pub places: Vec<Place>,
    /// Our own binary.
    pub program: PathBuf,
}

impl Site {
    /// This node, and the running program.
    pub fn here() -> std::io::Result<Site> {
        Ok(Site { places: vec![Place::here()], program: std::env::current_exe()? })
    }
}
