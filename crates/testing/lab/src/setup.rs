// SPDX-License-Identifier: GPL-2.0-or-later
//! The configuration of a lab: its machines, the cluster members among them, and corosync.conf.

use super::names;
use anyhow::{Result, ensure};
use std::fmt::Write as _;
use std::path::PathBuf;

const TOKEN_MS: u32 = 1000;
const WATCHDOG_S: u32 = 5;

#[derive(clap::Args, Clone, Debug)]
pub struct Setup {
    /// The machines' images, in order
    #[arg(required = true, value_name = "IMAGE")]
    pub images: Vec<String>,
    /// Make only the first N machines cluster members; the others run no Corosync
    #[arg(long, value_name = "N")]
    pub members: Option<usize>,
    /// Corosync's token timeout
    #[arg(long, value_name = "MS", default_value_t = TOKEN_MS)]
    pub token: u32,
    /// Use this corosync.conf instead of the generated one
    #[arg(long, value_name = "FILE")]
    pub corosync: Option<PathBuf>,
    /// Add a shared disk of this size, as /dev/shared
    #[arg(long, value_name = "MEGABYTES")]
    pub disk: Option<u32>,
    /// Give each container a file system of this size for /srv, which it can fill
    #[arg(long, value_name = "MEGABYTES")]
    pub srv: Option<u32>,
    /// Put this folder of each container on an ext4 volume, which can fail
    #[arg(long, value_name = "FOLDER")]
    pub volume: Option<String>,
    /// The timeout of /dev/watchdog, after which a machine is reset
    #[arg(long, value_name = "SECONDS", default_value_t = WATCHDOG_S)]
    pub watchdog: u32,
}

impl Setup {
    /// Machines of one image that are all members, with the defaults of `up`.
    pub fn new(image: &str, machines: usize) -> Setup {
        let images = vec![image.to_owned(); machines];
        Setup {
            images,
            members: None,
            token: TOKEN_MS,
            corosync: None,
            disk: None,
            srv: None,
            volume: None,
            watchdog: WATCHDOG_S,
        }
    }

    pub fn verify(&self) -> Result<()> {
        let machines = self.images.len();
        ensure!(machines <= names::MAX, "a lab can have at most {} machines", names::MAX);
        let members = self.members();
        ensure!((1..=machines).contains(&members), "--members is {members}, expected 1 to {machines}");
        Ok(())
    }

    pub fn members(&self) -> usize {
        self.members.unwrap_or(self.images.len())
    }

    /// Returns the options of `up` as arguments for the supervisor.
    pub fn arguments(&self) -> Vec<String> {
        let mut all = self.images.clone();
        let mut add = |name: &str, value: Option<String>| {
            all.extend(value.into_iter().flat_map(|value| [format!("--{name}"), value]));
        };
        add("members", self.members.map(|members| members.to_string()));
        add("token", Some(self.token.to_string()));
        add("corosync", self.corosync.as_ref().map(|file| file.display().to_string()));
        add("disk", self.disk.map(|megabytes| megabytes.to_string()));
        add("srv", self.srv.map(|megabytes| megabytes.to_string()));
        add("volume", self.volume.clone());
        add("watchdog", Some(self.watchdog.to_string()));
        all
    }

    /// Names and addresses of all machines, as /etc/hosts.
    pub fn hosts(&self) -> String {
        (1..=self.images.len()).fold("127.0.0.1 localhost\n".to_owned(), |mut text, number| {
            let _ = writeln!(text, "{} {}", names::address(number), names::node(number));
            text
        })
    }

    /// Returns the generated corosync.conf.
    pub fn corosync_conf(&self) -> String {
        let members: Vec<_> = (1..=self.members()).map(|number| (number, names::node(number))).collect();
        corosync_conf(self.token, &members, None)
    }
}

/// More Corosyncs than this starve each other on one host if they have real-time priority, and never form a ring.
const REAL_TIME_MEMBERS_MAX: usize = 8;

/// Returns a corosync.conf. `members` are machine numbers with their node names; `qnetd` is the number of the machine
/// that runs corosync-qnetd, if the cluster has a quorum device.
pub fn corosync_conf(token_ms: u32, members: &[(usize, String)], qnetd: Option<usize>) -> String {
    let quorum = match qnetd.map(names::address) {
        Some(host) => format!(
            "\tdevice {{\n\t\tmodel: net\n\t\tvotes: 1\n\
             \t\tnet {{\n\t\t\thost: {host}\n\t\t\talgorithm: ffsplit\n\t\t\ttls: off\n\t\t}}\n\t}}\n"
        ),
        None if members.len() == 2 => "\ttwo_node: 1\n".to_owned(),
        None => String::new(),
    };
    let system = if members.len() > REAL_TIME_MEMBERS_MAX { "system {\n\tsched_rr: no\n}\n" } else { "" };
    let mut text = format!(
        "totem {{\n\tversion: 2\n\tcluster_name: lab\n\ttransport: knet\n\ttoken: {token_ms}\n\
         \tcrypto_cipher: none\n\tcrypto_hash: none\n}}\n\
         quorum {{\n\tprovider: corosync_votequorum\n{quorum}}}\n\
         logging {{\n\tto_syslog: yes\n}}\n\
         {system}nodelist {{\n"
    );
    for (number, node) in members {
        let address = names::address(*number);
        let _ = writeln!(
            text,
            "\tnode {{\n\t\tring0_addr: {address}\n\t\tname: {node}\n\t\tnodeid: {number}\n\t}}"
        );
    }
    text + "}\n"
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::Parser as _;

    #[derive(clap::Parser, Debug)]
    struct Line {
        #[command(flatten)]
        setup: Setup,
    }

    fn read(line: &[&str]) -> Setup {
        Line::try_parse_from(["up"].iter().chain(line)).unwrap().setup
    }

    #[test]
    fn arguments_say_what_the_setup_is() {
        let all = "a b c --members 2 --token 500 --corosync /x --disk 64 --srv 32 --volume /v --watchdog 9";
        let setup = read(&all.split(' ').collect::<Vec<_>>());
        assert_eq!(setup.arguments().join(" "), all);
        let few = read(&["a"]);
        let again = read(&few.arguments().iter().map(String::as_str).collect::<Vec<_>>());
        assert_eq!(format!("{few:?}"), format!("{again:?}"));
    }

    #[test]
    fn two_members_are_told_that_they_are_two() {
        let three = read(&["a", "a", "a"]);
        assert!(!three.corosync_conf().contains("two_node"));
        assert_eq!(three.corosync_conf().matches("ring0_addr").count(), 3);
        let two = read(&["a", "a", "a", "--members", "2"]);
        assert!(two.corosync_conf().contains("two_node: 1"));
        assert_eq!(two.corosync_conf().matches("ring0_addr").count(), 2);
        assert!(two.hosts().ends_with("10.99.0.3 node3\n"));
    }

    #[test]
    fn a_cluster_needs_machines() {
        assert!(read(&["a", "--members", "2"]).verify().is_err());
        assert!(read(&["a", "--members", "0"]).verify().is_err());
        assert!(read(&["a", "b", "--members", "1"]).verify().is_ok());
    }
}
