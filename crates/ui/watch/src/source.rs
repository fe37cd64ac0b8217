// SPDX-License-Identifier: GPL-2.0-or-later
//! The nodes that the watcher can connect to: normally the local one, several in the demo.

use ipc::ClientOptions;
use std::ffi::OsString;
use std::path::{Path, PathBuf};

/// A source of cluster status: a node or a CIB file.
#[derive(Clone, Debug)]
pub struct Source {
    /// The node name, if known in advance.
    pub node: Option<String>,
    /// A CIB file to watch instead of a cluster.
    pub file: Option<PathBuf>,
    /// Connection settings for the node's daemons.
    pub ipc: ClientOptions,
    /// Environment variables that direct a tool to this node.
    pub environment: Vec<(String, OsString)>,
    /// The prefix of the node's paths; empty on a real node.
    pub root: PathBuf,
}

impl Source {
    /// Returns the local node, or `CIB_file` if it is set.
    pub fn local() -> Source {
        let file = std::env::var_os("CIB_file").filter(|file| !file.is_empty());
        Source {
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

/// The available nodes, and the binary that provides the tools.
#[derive(Clone, Debug)]
pub struct Sources {
    /// The first reachable node with quorum is used.
    pub places: Vec<Source>,
    /// Our own binary.
    pub program: PathBuf,
}

impl Sources {
    /// This node, and the running program.
    pub fn local() -> std::io::Result<Sources> {
        Ok(Sources { places: vec![Source::local()], program: std::env::current_exe()? })
    }
}
