// SPDX-License-Identifier: GPL-2.0-or-later
//! Remembers the settings with which the server has last started, wherever they were configured (rule D24).

use super::launch::configured;
use crate::account::Account;
use crate::resource::Resource;
use crate::server::read_text;
use crate::server::sql::Session;
use agents::native::{Error, Result};
use replication::tuning::is_owned;
use std::path::PathBuf;

/// The server computes some defaults at its start. An override is a path that follows from the data folder.
const AT_START: &str =
    "SELECT name, CASE WHEN source = 'default' THEN boot_val ELSE setting END AS value FROM pg_settings
    WHERE context = 'postmaster' AND source <> 'override' AND name NOT LIKE '%.%' ORDER BY name";
/// `postgres -C` knows the settings of no extension, so those count only together with another.
const OF_EXTENSIONS: &str = "SELECT name, setting AS value FROM pg_settings WHERE context = 'postmaster' AND name LIKE '%.%' ORDER BY name";

/// Has a line `NAME=VALUE` for each. Without it, there is only nothing to fall back to.
fn file(resource: &Resource) -> PathBuf {
    resource.state_folder().join("last-start")
}

pub fn remember(session: &mut Session, resource: &Resource) -> Result<()> {
    let rows = session.rows(&format!("{AT_START}; {OF_EXTENSIONS}"))?;
    let settings = rows.iter().map(|row| (row.text("name"), row.text("value")));
    let lines = settings.filter(|(name, value)| !is_owned(name) && !value.contains('\n'));
    let text = String::from_iter(lines.map(|(name, value)| format!("{name}={value}\n")));
    if read_text(&file(resource)).is_ok_and(|old| old == text) {
        return Ok(());
    }
    sys::files::replace(&file(resource), text.as_bytes()).map_err(Error::during("note the server's settings"))
}

/// Lists the remembered settings for which the configuration now has another value, as `NAME=VALUE`.
pub fn changed(resource: &Resource, account: &Account) -> Vec<String> {
    let auto = crate::server::settings::read(&resource.pgdata).unwrap_or_default();
    let has_changed = |line: &&str| {
        let Some((name, old)) = line.split_once('=') else { return false };
        if name.contains('.') {
            let new = crate::server::settings::last_line(&auto, name);
            return new.is_some_and(|new| new != format!("{name} = '{old}'").as_bytes());
        }
        configured(resource, account, name).is_some_and(|new| new != old)
    };
    read_text(&file(resource)).unwrap_or_default().lines().filter(has_changed).map(str::to_owned).collect()
}
