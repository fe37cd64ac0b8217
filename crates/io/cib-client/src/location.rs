// SPDX-License-Identifier: GPL-2.0-or-later
//! Selects the CIB from the environment. The precedence is `CIB_shadow`, `CIB_file`, `CIB_port`, then the local CIB
//! manager. Empty variables count as unset.

use std::ffi::{OsStr, OsString};
use std::fs;
use std::io;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

/// An environment variable lookup.
pub type Environment<'a> = &'a dyn Fn(&str) -> Option<OsString>;

/// The location of a CIB.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CibLocation {
    /// The local CIB manager.
    Live,
    /// A remote CIB manager.
    Remote,
    /// In a shadow copy.
    Shadow {
        name: String,
        path: PathBuf,
    },
    File(PathBuf),
    Stdin,
}

/// An invalid shadow copy name.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("Invalid shadow name '{0}': it must not be empty or contain slashes or control characters")]
pub struct ShadowNameError(pub String);

impl CibLocation {
    /// Reads the process environment.
    pub fn from_environment() -> Result<CibLocation, ShadowNameError> {
        CibLocation::of(&process_variable)
    }

    /// Reads the process environment, ignoring `CIB_shadow`.
    pub fn ignoring_shadow() -> CibLocation {
        CibLocation::unshadowed(&process_variable)
    }

    /// Reads the given environment.
    pub fn of(environment: Environment<'_>) -> Result<CibLocation, ShadowNameError> {
        match set(environment, "CIB_shadow") {
            Some(name) => {
                let name = name.to_string_lossy().into_owned();
                let path = shadow_file_of(environment, &name)?;
                Ok(CibLocation::Shadow { name, path })
            }
            None => Ok(CibLocation::unshadowed(environment)),
        }
    }

    fn unshadowed(environment: Environment<'_>) -> CibLocation {
        match set(environment, "CIB_file") {
            Some(file) if file == "-" => CibLocation::Stdin,
            Some(file) => CibLocation::File(PathBuf::from(file)),
            None if set(environment, "CIB_port").is_some() => CibLocation::Remote,
            None => CibLocation::Live,
        }
    }
}

/// The file of a shadow copy.
pub fn shadow_file(name: &str) -> Result<PathBuf, ShadowNameError> {
    shadow_file_of(&process_variable, name)
}

fn shadow_file_of(environment: Environment<'_>, name: &str) -> Result<PathBuf, ShadowNameError> {
    // A slash would escape the directory.
    if name.is_empty() || name.contains('/') || name.chars().any(char::is_control) {
        return Err(ShadowNameError(name.to_owned()));
    }
    Ok(shadow_folder(environment).path().join(format!("shadow.{name}")))
}

/// Creates the shadow directory if it is in the user's home. Other directories must already exist.
pub fn make_shadow_folder() -> io::Result<()> {
    match shadow_folder(&process_variable) {
        Folder::Home(folder) => fs::DirBuilder::new().recursive(true).mode(0o700).create(folder),
        Folder::Other(_) => Ok(()),
    }
}

enum Folder {
    /// In the user's home.
    Home(PathBuf),
    Other(PathBuf),
}

impl Folder {
    fn path(self) -> PathBuf {
        match self {
            Folder::Home(path) | Folder::Other(path) => path,
        }
    }
}

/// Returns `CIB_shadow_dir`, the CIB directory for root and hacluster, or else `~/.cib`.
fn shadow_folder(environment: Environment<'_>) -> Folder {
    if let Some(folder) = set(environment, "CIB_shadow_dir") {
        return Folder::Other(PathBuf::from(folder));
    }
    let user = nix::unistd::User::from_uid(nix::unistd::geteuid()).ok().flatten();
    let name = match &user {
        Some(user) => user.name.clone(),
        None => set(environment, "USER").unwrap_or_default().to_string_lossy().into_owned(),
    };
    if name == "root" || name == "hacluster" {
        let root = set(environment, "SYSTOLE_ROOT").unwrap_or_else(|| OsString::from("/"));
        return Folder::Other(Path::new(&root).join("var/lib/pacemaker/cib"));
    }
    let home = set(environment, "HOME").map(PathBuf::from).or(user.map(|user| user.dir));
    match home.filter(|home| home.is_absolute()) {
        Some(home) => Folder::Home(home.join(".cib")),
        None => {
            Folder::Other(PathBuf::from(set(environment, "TMPDIR").unwrap_or_else(|| OsString::from("/tmp"))))
        }
    }
}

pub(super) fn set(environment: Environment<'_>, name: &str) -> Option<OsString> {
    environment(name).filter(|value| value != OsStr::new(""))
}

pub(super) fn process_variable(name: &str) -> Option<OsString> {
    std::env::var_os(name)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn place(variables: &[(&str, &str)]) -> Result<CibLocation, ShadowNameError> {
        let variable = |name: &str| {
            variables.iter().find(|(known, _)| *known == name).map(|(_, value)| OsString::from(value))
        };
        CibLocation::of(&variable)
    }

    #[test]
    fn a_shadow_copy_comes_before_a_file_before_the_network_before_this_node() {
        let all = [("CIB_shadow", "x"), ("CIB_shadow_dir", "/d"), ("CIB_file", "/f"), ("CIB_port", "1")];
        let shadow = CibLocation::Shadow { name: "x".into(), path: "/d/shadow.x".into() };
        assert_eq!(place(&all), Ok(shadow));
        assert_eq!(place(&all[2..]), Ok(CibLocation::File("/f".into())));
        assert_eq!(place(&all[3..]), Ok(CibLocation::Remote));
        assert_eq!(place(&[("CIB_shadow", ""), ("CIB_file", "")]), Ok(CibLocation::Live));
        assert_eq!(place(&[("CIB_file", "-")]), Ok(CibLocation::Stdin));
    }

    #[test]
    fn no_name_leads_out_of_the_folder() {
        for name in ["../../etc/x", "/etc/x", "a/b", "a\nb"] {
            assert_eq!(place(&[("CIB_shadow", name)]), Err(ShadowNameError(name.into())));
        }
        let odd = place(&[("CIB_shadow", ".."), ("CIB_shadow_dir", "/d")]);
        assert_eq!(odd, Ok(CibLocation::Shadow { name: "..".into(), path: "/d/shadow...".into() }));
    }
}
