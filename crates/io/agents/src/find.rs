// SPDX-License-Identifier: GPL-2.0-or-later
//! Maps agent names to paths, and lists the installed agents.

use crate::systemd::Units;
use std::collections::BTreeSet;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

/// The modules of cluster-glue that only run the programs in the folder of their name.
const PLUGIN_LOADERS: [&str; 2] = ["external", "rhcs"];

/// The search paths for each agent class.
#[derive(Clone, Debug)]
pub struct Finder {
    /// The directory that contains `resource.d/PROVIDER/AGENT`.
    pub ocf_root: PathBuf,
    /// The directories with `fence_*` agents, in search order.
    pub fence_path: Vec<PathBuf>,
    /// The directories with cluster-glue's fence plugins, in search order.
    pub linux_ha_path: Vec<PathBuf>,
    /// The directories with Nagios plugins, in search order.
    pub nagios_path: Vec<PathBuf>,
    /// The directory with their `NAME.xml`.
    pub nagios_metadata: PathBuf,
    /// The directory of init scripts.
    pub init: PathBuf,
    /// Access to systemd's units.
    pub units: Units,
}

impl Default for Finder {
    fn default() -> Finder {
        Finder {
            ocf_root: PathBuf::from("/usr/lib/ocf"),
            fence_path: vec![PathBuf::from("/usr/sbin")],
            linux_ha_path: library_folders("stonith/plugins"),
            nagios_path: library_folders("nagios/plugins"),
            nagios_metadata: PathBuf::from("/usr/share/nagios/plugins-metadata"),
            init: PathBuf::from("/etc/init.d"),
            units: Units::default(),
        }
    }
}

/// An agent or provider name that is empty, hidden, or would escape its directory.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("invalid agent or provider name '{0}' (expected a file name)")]
pub struct BadName(pub String);

impl Finder {
    /// Reads `OCF_ROOT` and `SYSTOLE_FENCE_PATH`, a colon-separated list that is searched before `/usr/sbin`.
    pub fn from_environment() -> Finder {
        let mut finder = Finder::default();
        if let Some(root) = std::env::var_os("OCF_ROOT").filter(|root| !root.is_empty()) {
            finder.ocf_root = PathBuf::from(root);
        }
        if let Some(path) = std::env::var_os("SYSTOLE_FENCE_PATH") {
            let first = std::env::split_paths(&path).filter(|folder| !folder.as_os_str().is_empty());
            finder.fence_path = first.chain(finder.fence_path).collect();
        }
        finder
    }

    /// The path of an OCF agent, which may not exist.
    pub fn ocf_agent(&self, provider: &str, agent: &str) -> Result<PathBuf, BadName> {
        Ok(self.ocf_root.join("resource.d").join(checked(provider)?).join(checked(agent)?))
    }

    /// The first existing path of a fence agent, or else its path in `/usr/sbin`.
    pub fn fence_agent(&self, agent: &str) -> Result<PathBuf, BadName> {
        let agent = checked(agent)?;
        let mut places = self.fence_path.iter().map(|folder| folder.join(agent));
        let found = places.find(|file| file.is_file());
        Ok(found.unwrap_or_else(|| Path::new("/usr/sbin").join(agent)))
    }

    /// The file of a Linux-HA fence plugin such as `external/sbd`; `None` if there is none. As in Pacemaker, a fence agent
    /// of the same name takes precedence.
    pub fn linux_ha_plugin(&self, agent: &str) -> Option<PathBuf> {
        if agent.starts_with("fence_") || self.fence_agent(agent).is_ok_and(|file| file.is_file()) {
            return None;
        }
        let file = match agent.split_once('/') {
            Some((loader, name)) if PLUGIN_LOADERS.contains(&loader) => {
                format!("{loader}/{}", checked(name).ok()?)
            }
            None if !PLUGIN_LOADERS.contains(&agent) => format!("stonith2/{}.so", checked(agent).ok()?),
            _ => return None,
        };
        self.linux_ha_path.iter().map(|folder| folder.join(&file)).find(|file| file.is_file())
    }

    fn linux_ha_plugins(&self) -> BTreeSet<String> {
        let mut plugins = BTreeSet::new();
        for folder in &self.linux_ha_path {
            let modules = names(&folder.join("stonith2"), Path::is_file);
            plugins.extend(modules.iter().filter_map(|name| name.strip_suffix(".so")).map(str::to_owned));
            for loader in PLUGIN_LOADERS {
                plugins.remove(loader);
                plugins.extend(
                    names(&folder.join(loader), is_program).iter().map(|name| format!("{loader}/{name}")),
                );
            }
        }
        plugins
    }

    /// The path of an init script, which may not exist. `name` may be an absolute path.
    pub fn init_script(&self, name: &str) -> Result<PathBuf, BadName> {
        let (folder, file) = match name.rsplit_once('/') {
            Some((folder, file)) if name.starts_with('/') => (Path::new("/").join(folder), file),
            _ => (self.init.clone(), name),
        };
        Ok(folder.join(checked(file)?))
    }

    /// The path of a Nagios plugin, which may not exist. `name` may be an absolute path.
    pub(crate) fn nagios_plugin(&self, name: &str) -> Result<PathBuf, BadName> {
        let name = if name.starts_with('/') { name } else { checked(name)? };
        let mut places = self.nagios_path.iter().map(|folder| folder.join(name));
        places.clone().find(|file| file.is_file()).or(places.next()).ok_or_else(|| BadName(name.to_owned()))
    }

    /// The path of a Nagios plugin's metadata, which may not exist.
    pub(crate) fn nagios_description(&self, name: &str) -> Result<PathBuf, BadName> {
        Ok(self.nagios_metadata.join(format!("{}.xml", checked(name)?)))
    }

    /// Lists the Nagios plugins that have metadata.
    pub(crate) fn nagios_plugins(&self) -> Vec<String> {
        let plugins = self.nagios_path.iter().flat_map(|folder| names(folder, is_program));
        plugins.filter(|name| self.nagios_description(name).is_ok_and(|file| file.is_file())).collect()
    }

    /// Lists the init scripts, sorted by name.
    pub fn init_scripts(&self) -> Vec<String> {
        names(&self.init, is_program)
    }

    /// Lists the OCF providers, sorted by name.
    pub fn ocf_providers(&self) -> Vec<String> {
        names(&self.ocf_root.join("resource.d"), |path| path.is_dir())
    }

    /// Lists a provider's agents, sorted by name.
    pub fn ocf_agents(&self, provider: &str) -> Vec<String> {
        match checked(provider) {
            Ok(provider) => names(&self.ocf_root.join("resource.d").join(provider), is_program),
            Err(_) => Vec::new(),
        }
    }

    /// Lists the fence agents and then the Linux-HA plugins, each sorted by name.
    pub fn fence_agents(&self) -> Vec<String> {
        let found = self.fence_path.iter().flat_map(|folder| names(folder, |path| path.is_file()));
        let sorted: BTreeSet<String> = found.filter(|name| name.starts_with("fence_")).collect();
        sorted.into_iter().chain(self.linux_ha_plugins()).collect()
    }
}

/// The places of a folder in the library directories of Debian, RHEL and SLES.
fn library_folders(folder: &str) -> Vec<PathBuf> {
    let multiarch = format!("/usr/lib/{}-linux-gnu", std::env::consts::ARCH);
    ["/usr/lib", "/usr/lib64", &multiarch].map(|library| Path::new(library).join(folder)).into()
}

fn checked(name: &str) -> Result<&str, BadName> {
    let bad = name.is_empty() || name.starts_with('.') || name.contains(['/', '\0']);
    if bad { Err(BadName(name.to_owned())) } else { Ok(name) }
}

fn is_program(path: &Path) -> bool {
    std::fs::metadata(path).is_ok_and(|data| data.is_file() && data.permissions().mode() & 0o111 != 0)
}

/// Lists a directory without hidden entries. An unreadable directory counts as empty.
fn names(folder: &Path, wanted: impl Fn(&Path) -> bool) -> Vec<String> {
    let Ok(entries) = std::fs::read_dir(folder) else { return Vec::new() };
    let mut names: Vec<String> = entries
        .filter_map(|entry| {
            let entry = entry.ok()?;
            let name = entry.file_name().into_string().ok()?;
            (!name.starts_with('.') && wanted(&entry.path())).then_some(name)
        })
        .collect();
    names.sort();
    names
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_do_not_lead_out_of_their_folder() {
        let finder = Finder::default();
        assert_eq!(
            finder.ocf_agent("pacemaker", "Dummy").unwrap(),
            Path::new("/usr/lib/ocf/resource.d/pacemaker/Dummy")
        );
        for bad in ["", "..", "a/b", ".hidden", "a\0b"] {
            assert!(finder.ocf_agent("pacemaker", bad).is_err(), "{bad:?}");
            assert!(finder.fence_agent(bad).is_err(), "{bad:?}");
            assert!(finder.ocf_agents(bad).is_empty());
        }
    }
}
