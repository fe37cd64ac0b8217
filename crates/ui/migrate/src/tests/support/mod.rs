// SPDX-License-Identifier: GPL-2.0-or-later
//! A made-up Pacemaker 2.1.5 node below a temporary root, and CIBs for it.

use serde_json::Value;
use std::ffi::OsString;
use std::fmt;
use std::fs;
use std::io::Read;
use std::path::Path;
use std::process::Command;
use tempfile::TempDir;

/// Two online nodes on which nothing has been probed yet.
#[derive(Clone, Copy)]
pub struct Cib {
    pub feature_set: &'static str,
    pub is_fenced: bool,
    pub option: Option<(&'static str, &'static str)>,
    /// Further nodes, which have never been seen.
    pub nodes: &'static str,
    pub resources: &'static str,
    pub constraints: &'static str,
}

impl Default for Cib {
    fn default() -> Cib {
        let resources = "<primitive id='web' class='ocf' provider='heartbeat' type='Dummy'/>";
        Cib { feature_set: "3.16.1", is_fenced: false, option: None, nodes: "", resources, constraints: "" }
    }
}

impl fmt::Display for Cib {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Cib { feature_set, is_fenced, option, nodes, resources, constraints } = self;
        let option = option.map(|(name, value)| format!("<nvpair id='o2' name='{name}' value='{value}'/>"));
        let option = option.unwrap_or_default();
        let online = "in_ccm='true' crmd='online' join='member' expected='member'";
        write!(
            f,
            "<cib crm_feature_set='{feature_set}' validate-with='pacemaker-3.9' admin_epoch='0' epoch='1' num_updates='0'
              have-quorum='1' dc-uuid='1' execution-date='1600000000'><configuration><crm_config>
             <cluster_property_set id='o0'><nvpair id='o1' name='stonith-enabled' value='{is_fenced}'/>{option}
             <nvpair id='o3' name='enable-startup-probes' value='false'/>
             <nvpair id='o4' name='have-watchdog' value='true'/></cluster_property_set></crm_config>
             <nodes><node id='1' uname='n1'/><node id='2' uname='n2'/>{nodes}</nodes><resources>{resources}</resources>
             <constraints>{constraints}</constraints></configuration>
             <status><node_state id='1' uname='n1' {online}/><node_state id='2' uname='n2' {online}/></status></cib>"
        )
    }
}

pub struct Node(TempDir);

pub struct Checked {
    pub code: i32,
    /// The `migrate` object of the JSON output.
    pub json: Value,
}

impl Node {
    /// A stopped node without a `crm_simulate`.
    pub fn new() -> Node {
        let node = Node(tempfile::tempdir().unwrap());
        node.program(
            "pacemakerd",
            "echo 'Pacemaker 2.1.5 (Build: a3f4)'; echo ' Supporting v3.16.1: nagios'",
        );
        node.program("corosync", "echo \"Corosync Cluster Engine, version '3.1.7'\"");
        node.store(&Cib::default());
        fs::create_dir(node.root().join("var/lib/pacemaker/pengine")).unwrap();
        node
    }

    pub fn with_crm_simulate() -> Option<Node> {
        let version = Command::new("/usr/sbin/crm_simulate").arg("--version").output();
        if !version.is_ok_and(|output| output.stdout.starts_with(b"Pacemaker 2.1.5\nWritten by Andrew")) {
            dev_support::skip(&dev_support::Need::package("pacemaker-cli-utils"));
            return None;
        }
        let node = Node::new();
        node.program("crm_simulate", "exec /usr/sbin/crm_simulate \"$@\"");
        Some(node)
    }

    pub fn root(&self) -> &Path {
        self.0.path()
    }

    /// Writes an executable file. Another process copies it into place: a descriptor of this process could leak into
    /// another test's child, and executing the file would then fail with `ETXTBSY`.
    pub fn write(&self, name: &str, content: impl AsRef<[u8]>) {
        let draft = self.root().join("draft");
        fs::write(&draft, content).unwrap();
        shell(self.root(), &format!("install -D draft {name} && rm draft"));
    }

    pub fn program(&self, name: &str, script: &str) {
        self.write(&format!("usr/sbin/{name}"), format!("#!/bin/sh\n{script}\n"));
    }

    pub fn store(&self, cib: &Cib) {
        self.write("var/lib/pacemaker/cib/cib.xml", cib.to_string());
    }

    pub fn input(&self, number: u32, cib: &Cib) {
        self.write(
            &format!("var/lib/pacemaker/pengine/pe-input-{number}.bz2"),
            bzip2(cib.to_string().as_bytes()),
        );
    }

    /// Lists every file and folder with its size and time.
    pub fn listing(&self) -> String {
        shell(self.root(), "find . -printf '%p %s %T@\\n'")
    }

    fn run(&self, arguments: &[&str]) -> (i32, String) {
        let arguments: Vec<OsString> =
            ["migrate", "check"].iter().chain(arguments).map(OsString::from).collect();
        let mut out = Vec::new();
        let code = crate::run(&arguments, self.root(), &mut out, &mut std::io::sink());
        (code.value(), String::from_utf8(out).unwrap())
    }

    /// Returns the text output, by way of a file so that a terminal adds no colours or line breaks.
    pub fn text(&self, arguments: &[&str]) -> String {
        let file = tempfile::NamedTempFile::new().unwrap();
        self.run(&[arguments, &["--output-to", file.path().to_str().unwrap()]].concat());
        fs::read_to_string(file).unwrap()
    }

    pub fn check(&self, arguments: &[&str]) -> Checked {
        let (code, text) = self.run(&[arguments, &["--output-as=json"]].concat());
        Checked { code, json: serde_json::from_str::<Value>(&text).unwrap()["migrate"].take() }
    }
}

impl Checked {
    /// Returns the severity and check of each finding but notes.
    pub fn problems(&self) -> Vec<(&str, &str)> {
        let findings = self.json["finding"].as_array().into_iter().flatten();
        let findings = findings
            .map(|finding| (finding["severity"].as_str().unwrap(), finding["check"].as_str().unwrap()));
        findings.filter(|(severity, _)| *severity != "note").collect()
    }

    /// Returns the severity of a check's first finding.
    pub fn severity_of(&self, check: &str) -> Option<&str> {
        self.json["finding"].as_array()?.iter().find(|finding| finding["check"] == check)?["severity"]
            .as_str()
    }

    pub fn causes(&self) -> Vec<(&str, u64)> {
        let causes = self.json["replay"]["cause"].as_array().into_iter().flatten();
        causes.map(|cause| (cause["name"].as_str().unwrap(), cause["count"].as_u64().unwrap())).collect()
    }
}

pub fn bzip2(bytes: &[u8]) -> Vec<u8> {
    let mut packed = Vec::new();
    bzip2::read::BzEncoder::new(bytes, bzip2::Compression::fast()).read_to_end(&mut packed).unwrap();
    packed
}

pub fn shell(folder: &Path, script: &str) -> String {
    let output = Command::new("sh").args(["-c", script]).current_dir(folder).output().unwrap();
    assert!(output.status.success(), "{script}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}
