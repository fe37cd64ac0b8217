// SPDX-License-Identifier: GPL-2.0-or-later
//! The resource agents in `agents/ocf`.

use dev_support::root;
use std::fs;
use std::process::Command;

/// Returns each agent's name and meta-data, for an instance whose name has to be escaped.
fn meta_data() -> Vec<(String, String)> {
    let providers = fs::read_dir(root().join("agents/ocf")).unwrap();
    let files = providers.flat_map(|provider| fs::read_dir(provider.unwrap().path()).unwrap());
    let all: Vec<(String, String)> = files
        .map(|file| file.unwrap().path())
        .map(|path| (path.file_name().unwrap().to_string_lossy().into_owned(), path))
        .filter(|(name, _)| !name.starts_with('.'))
        .map(|(name, path)| {
            let mut agent = Command::new(path);
            (
                name,
                dev_support::output(agent.arg("meta-data").env("OCF_RESOURCE_INSTANCE", "a&\"<b")).unwrap(),
            )
        })
        .collect();
    assert!(!all.is_empty());
    all
}

#[test]
fn every_agent_goes_through_its_life_cycle() {
    dev_support::check(Command::new("sh").arg(root().join("agents/test.sh"))).unwrap();
}

#[test]
fn meta_data_names_its_agent() {
    for (name, text) in meta_data() {
        assert_eq!(xml::parse(&text).unwrap().attr("name"), Some(name.as_str()));
    }
}

#[test]
fn xmllint_accepts_the_meta_data() {
    if !dev_support::installed("xmllint", "libxml2-utils") {
        return;
    }
    let folder = tempfile::tempdir().unwrap();
    let mut xmllint = Command::new("xmllint");
    xmllint.args(["--noout", "--relaxng"]).arg(root().join("agents/ocf-agent.rng"));
    for (name, text) in meta_data() {
        fs::write(folder.path().join(&name), text).unwrap();
        xmllint.arg(folder.path().join(name));
    }
    dev_support::output(&mut xmllint).unwrap();
}
