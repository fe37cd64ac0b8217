// SPDX-License-Identifier: GPL-2.0-or-later
//! Finds the package of a file, with its version.

use super::workers::output;
use std::collections::HashMap;

const DPKG: &str = "/var/lib/dpkg";

pub(super) enum Packages {
    /// By path. `dpkg-query` would read all lists again for each file.
    Dpkg(HashMap<String, std::sync::Arc<str>>),
    Rpm,
}

/// A package may list `/bin/x` for what is `/usr/bin/x`.
fn merged(path: &str) -> &str {
    path.strip_prefix("/usr").unwrap_or(path)
}

impl Packages {
    /// The files are described in dpkg(1) and deb-control(5).
    pub fn read() -> Packages {
        let read = |name: &str| std::fs::read_to_string(format!("{DPKG}/{name}")).ok();
        let Some(status) = read("status").filter(|it| !it.is_empty()) else { return Packages::Rpm };
        let mut files = HashMap::new();
        for stanza in status.split("\n\n") {
            let field = |name| stanza.lines().find_map(|line| line.strip_prefix(name)).unwrap_or_default();
            let name = field("Package: ");
            let list = read(&format!("info/{name}.list"))
                .or_else(|| read(&format!("info/{name}:{}.list", field("Architecture: "))));
            let package = std::sync::Arc::from(format!("{name} {}", field("Version: ")));
            let paths =
                list.iter().flat_map(|list| list.lines()).filter(|path| !path.starts_with("/usr/share/"));
            files.extend(paths.map(|path| (merged(path).to_owned(), std::sync::Arc::clone(&package))));
        }
        Packages::Dpkg(files)
    }

    pub fn of(&self, path: &str) -> Option<String> {
        match self {
            Packages::Dpkg(files) => files.get(merged(path)).map(ToString::to_string),
            Packages::Rpm => {
                output("rpm", &["--query", "--queryformat", "%{NAME} %{VERSION}-%{RELEASE}", "--file", path])
            }
        }
    }
}
