// SPDX-License-Identifier: GPL-2.0-or-later
//! The folder of a backup. The CIB has a file of its own, which can be edited, and which `systole config` reads too.

use crate::agent::files;
use crate::decide::backup::{Backup, Settings};
use serde::{Deserialize, Serialize};
use std::fs::{DirBuilder, File};
use std::io::{self, Write as _};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::Path;

const CIB: &str = "cib.xml";
const SETTINGS: &str = "nodes.json";
/// No larger one fits in a message.
const FILE_BYTES_MAX: u64 = 40 << 20;

#[derive(Serialize, Deserialize)]
#[serde(tag = "format")]
enum Stored {
    #[serde(rename = "1")]
    First(Settings),
}

/// Both files are for their owner only, and are complete before either replaces that of an earlier backup.
pub fn write(folder: &Path, settings: Settings, cib: &str) -> io::Result<()> {
    DirBuilder::new().recursive(true).mode(0o700).create(folder)?;
    let draft = |content: &[u8]| {
        let mut file = tempfile::Builder::new().prefix(".systole-").tempfile_in(folder)?;
        file.write_all(content).and_then(|()| file.as_file().sync_all()).map(|()| file)
    };
    let drafts =
        [(draft(&serde_json::to_vec(&Stored::First(settings))?)?, SETTINGS), (draft(cib.as_bytes())?, CIB)];
    for (file, name) in drafts {
        file.persist(folder.join(name))?;
    }
    File::open(folder)?.sync_all()
}

pub fn read(folder: &str) -> Result<Backup, String> {
    let text = |name| {
        let text = files::read_text(&format!("{folder}/{name}"), FILE_BYTES_MAX)?;
        text.ok_or_else(|| {
            format!("{folder} has no {name}: expected a folder that systole cluster backup has written")
        })
    };
    // The parser's error could quote a key.
    let Stored::First(settings) = serde_json::from_str(&text(SETTINGS)?)
        .map_err(|_| format!("{folder}/{SETTINGS} is damaged, or was written by a later release"))?;
    let (path, text) = (Path::new(folder).join(CIB), text(CIB)?);
    let cib = xml::parse(&text).map_err(|error| format!("{}: {error}", path.display()))?;
    match cib_client::schema_errors(&cib, &text).first() {
        Some(issue) => Err(cib_client::issue_line(Some(&path), issue)),
        None => Ok(Backup { settings, cib }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::request;
    use std::os::unix::fs::MetadataExt as _;

    const EMPTY: &str = "<cib validate-with='pacemaker-3.9' admin_epoch='0' epoch='1' num_updates='0'><configuration>\
                         <crm_config/><nodes/><resources/><constraints/></configuration><status/></cib>";

    #[test]
    fn a_backup_is_private_and_is_checked_when_it_is_read() {
        let root = tempfile::tempdir().unwrap();
        let folder = root.path().join("backup");
        let name = folder.to_str().unwrap();
        assert!(read(name).is_err_and(|text| text.contains("has no nodes.json")));
        let key = request::File::of_root("/etc/corosync/authkey", "root", 0o400, Some(vec![0, 255]));
        let settings =
            Settings { conf: "totem {\n}\n".into(), sbd: None, starts_at_boot: true, files: vec![key] };
        write(&folder, settings.clone(), &EMPTY.replace("<nodes/>", "<knots/>")).unwrap();
        assert!(read(name).is_err_and(|text| text.contains("cib.xml")));
        write(&folder, settings.clone(), EMPTY).unwrap();
        assert!(read(name).unwrap().settings == settings);
        assert_eq!(["", CIB, SETTINGS].map(|it| folder.join(it).metadata().unwrap().mode() & 0o077), [0; 3]);
        std::fs::write(folder.join(SETTINGS), r#"{"format":"sesame"}"#).unwrap();
        assert!(read(name).is_err_and(|text| text.contains("later release") && !text.contains("sesame")));
    }

    #[test]
    fn format_1_is_read() {
        let text = r#"{"format":"1","conf":"c","sbd":null,"starts_at_boot":true,
            "files":[{"path":"/k","mode":256,"owner":"root","group":"root","content":[7]}]}"#;
        let Stored::First(settings) = serde_json::from_str(text).unwrap();
        assert_eq!(settings.files, [request::File::of_root("/k", "root", 0o400, Some(vec![7]))]);
    }
}
