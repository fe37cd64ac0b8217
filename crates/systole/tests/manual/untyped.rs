// SPDX-License-Identifier: GPL-2.0-or-later
//! Documented commands that tests cannot run, and only check for existence. Each must be listed with a reason.

use crate::manual::desk::Desk;
use crate::manual::options::{self, Programs};
use crate::manual::pages::pages;
use regex_lite::Regex;
use std::collections::{BTreeMap, BTreeSet};

const UNTYPED: &[(&str, &[&str])] = &[
    (
        "builds everything, for minutes; what is built is what all the others are typed with",
        &[
            "cargo install --locked --git \"file://$PWD\" systole",
            "cargo run -- demo",
            "cargo xtask install --prefix ~/systole",
            "cargo xtask portable",
            "cargo xtask rpm",
            "cargo xtask test",
            "export PATH=~/systole/sbin:$PATH",
        ],
    ),
    (
        "reads a user's own file; tests/cli/inputs.case does the same with files that it makes",
        &[
            "CIB_file=cib.xml.gz crm_mon -1",
            "CIB_file=report.tar.bz2 cibadmin --query > copy.xml",
            "systole explain -x pcmk-Sat-31-Jan-2026.tar.bz2",
            "systole lint sosreport-node1-2026-01-31-abcdefg.tar.xz",
        ],
    ),
    (
        "names a user's own resource; the tests of the drill's report set such a property",
        &["crm_attribute -n accept-risk.no-node.licences -v \"the dongle is in node1\""],
    ),
    (
        "needs a PostgreSQL cluster; tests/postgresql and the lab's suite `services` do the same",
        &[
            "crm_resource -r db -p members -v \"node1 node2 node3 node4\"",
            "crm_resource -r db -p settings -v \"max_connections=300 work_mem=16MB\"",
            "journalctl -t 'postgresql(db)' -t postgres",
            "systole postgresql promote db-clone node2 --accept-loss",
            "systole restart db-clone --rolling",
        ],
    ),
    (
        "needs a third machine or a bucket; tests/witness.rs does the same on loopback",
        &[
            "cargo xtask bench witness --seconds 30",
            "systemctl disable --now corosync pacemaker",
            "systemctl enable --now systole-witness",
            "systole witness",
            "systole witness add https://shop.s3.eu-west-1.amazonaws.com --key-file key.txt",
            "systole witness invite shop --address witness.example.com",
            "systole witness remove",
        ],
    ),
    (
        "needs a user's own servers; tests/notify.rs does the same with mocks",
        &[
            "systole notify --mail ops@example.com --smtp smtp://mail.example.com",
            "systole notify --webhook https://chat.example.com/hooks/1a2b3c",
        ],
    ),
    (
        "needs crmsh; tests/cli/crmsh-syntax.case does the same",
        &[
            "systole config apply site.crm",
            "systole config backup --syntax crm site.crm",
            "systole config diff --syntax crm current site.crm",
        ],
    ),
    (
        "changes the machine, as root",
        &[
            "CIB_file=/var/lib/pacemaker/cib/cib.xml crm_attribute \\",
            "apt install ./systole_*.deb ./pacemaker*_all.deb",
            "apt install pacemaker pacemaker-cli-utils",
            "apt install systemd-container debootstrap iproute2 nftables python3",
            "chmod 600 /etc/pacemaker/cib-credentials",
            "chown hacluster:haclient /etc/pacemaker/cib-credentials",
            "head -c 4096 /dev/urandom |",
            "dpkg --remove pacemaker{,-cli-utils,-common,-remote,-resource-agents}",
            "install /usr/share/pacemaker/alerts/alert_file.sh.sample /etc/alert_file.sh",
            "install --owner=hacluster --mode=0600 /dev/null /var/log/alerts.log",
            "openssl rand -hex 16 | install -m 600 /dev/stdin /etc/systole-proxy",
            "psktool --username hacluster --pskfile /etc/pacemaker/cib-credentials",
            "systemctl disable --now pacemaker",
            "systemctl disable sbd",
            "systemctl enable --now corosync-qdevice",
            "systemctl enable --now pacemaker_remote",
            "systemctl enable --now systole-web",
            "systemctl enable systole-sbd",
            "systemctl start pacemaker",
            "systemctl stop pacemaker",
            "systemctl stop pacemaker corosync",
        ],
    ),
    (
        "boots whole machines, as root; CI does that with the package, see .ci/run",
        &[
            "cargo xtask bench live --only outage --only crowd --samples all.tsv",
            "cargo xtask bench live --row killed --stack systole --samples all.tsv",
            "cargo xtask bench live --samples all.tsv --print --chart outages.svg",
            "cargo xtask lab crash 1",
            "cargo xtask lab down",
            "cargo xtask lab exec 1 crm status",
            "cargo xtask lab image debian pacemaker crmsh",
            "cargo xtask lab procedures --jobs 4",
            "cargo xtask lab procedures remote/refresh",
            "cargo xtask lab procedures sbd maintenance-node",
            "cargo xtask bench live --only database/tuned \\",
            "cargo xtask lab services --jobs 3 postgresql/cold",
            "cargo xtask lab services --stack debian postgresql/loss",
            "cargo xtask lab services postgresql/custom \\",
            "cargo xtask lab services overload --minutes 30",
            "cargo xtask lab services random --minutes 60 --seed 7",
            "cargo xtask lab services --jobs 4",
            "cargo xtask lab services paf/degraded/move",
            "cargo xtask lab storm --jobs 3 first-cluster two-servers postgresql",
            "cargo xtask lab storm --seed 7 --minutes 20 galera",
            "cargo xtask lab storm --changes --minutes 30 created witness",
            "cargo xtask lab storm first-cluster --episode 'typo@idle cord@serving'",
            "cargo xtask lab twin --seed 7 --edits 100",
            "cargo xtask lab twin package --jobs 2",
            "cargo xtask lab twin nginx --steps hook,standby",
            "cargo xtask lab twin vendor",
            "cargo xtask lab twin db2/kill",
            "cargo xtask lab up debian debian debian --disk 200",
            "cargo xtask lab wait",
            "cargo xtask release-check --list",
            "cargo xtask release-check demo procedures",
        ],
    ),
    (
        "asks services, or a cluster, that the machine of a test does not have",
        &[
            "cibadmin --upgrade --force",
            "systole compat-level",
            "systole compat-level --raise 3.0.2",
            "cibadmin --create --scope configuration --xml-file alerts.xml",
            "cibadmin --modify --xml-text '<cib remote-tls-port=\"1234\"/>'",
            "cibadmin --query",
            "corosync-quorumtool -s",
            "crm -w node standby",
            "crm configure fencing_topology node1: power1 strip node2: power2 strip",
            "crm node online",
            "crm node standby node3",
            "crm_report --from \"2026-01-31 13:05:00\" /tmp/report",
            "systole cleanup mail",
            "crm_resource -r app --meta -p monitor-pid-file -v /run/app.pid",
            "systole service set web --check http://10.0.0.10/health",
            "systole service add shop --unit nginx --address 10.0.0.50/24 \\",
            "systole service set shop check-start-timeout=60s stop.timeout=3min",
            "systole fence add power1 fence_ipmilan --node node1 \\",
            "systole fence add vcenter fence_vmware_rest --node node1=vm-1 \\",
            "systole fence set power1 password=-",
            "export CIB_server=node1 CIB_port=1234 CIB_key_file=~/node1.key",
            "journalctl --unit corosync --unit pacemaker --since today",
            "kill -s TRAP $(pidof pacemaker-controld)",
            "kill -s USR1 $(pidof pacemaker-controld)",
            "qb-blackbox /var/lib/pacemaker/blackbox/pacemaker-controld-*.1",
            "ssh -L 7631:127.0.0.1:7631 node1",
            "systemctl status corosync pacemaker",
            "systole explain web -x /var/lib/pacemaker/pengine/pe-input-7.bz2",
            "systole node restart node2 node3 --exec ./update-node",
        ],
    ),
];

#[test]
fn commands_that_are_not_typed_are_listed_and_exist() {
    check(Programs::Ours);
}

#[test]
fn commands_of_other_programs_exist() {
    check(Programs::Others);
}

fn check(programs: Programs) {
    let desk = Desk::new();
    let listed: BTreeSet<&str> = UNTYPED.iter().flat_map(|(_, commands)| commands.iter().copied()).collect();
    let in_text = Regex::new("`([^`]+)`").unwrap();
    let (mut wrong, mut shown, mut helps) = (String::new(), BTreeSet::new(), BTreeMap::new());
    let pages = pages();
    for page in &pages {
        let lines = page.blocks().filter(|block| block.kind == "sh").map(|block| block.text());
        // `cargo xtask lab manual` types the blocks that name their nodes.
        let lines = lines.filter(|lines| !lines[0].starts_with("# On ")).flatten();
        // An indented line continues a command.
        let lines = lines.filter(|line| !line.starts_with(' '));
        let commands: Vec<&str> = lines.map(|line| line.split(" #").next().unwrap().trim()).collect();
        shown.extend(commands.iter().copied());
        let mentioned = page.text.lines().flat_map(|line| in_text.captures_iter(line));
        let mentioned = mentioned.map(|found| found.get(1).unwrap().as_str());
        for command in mentioned.filter(|command| options::is_ours(command)).chain(commands) {
            if let Err(problem) = options::look_up(&desk, command, programs, &mut helps) {
                wrong += &format!("{}: {command}: {problem}\n", page.name);
            }
        }
    }
    for command in shown.difference(&listed) {
        wrong += &format!("not typed, and {} does not say why: {command}\n", file!());
    }
    let all = std::env::var_os("SYSTOLE_PAGE").is_none();
    for command in listed.difference(&shown).filter(|_| all) {
        wrong += &format!("in {}, but on no page: {command}\n", file!());
    }
    assert!(wrong.is_empty(), "\n{wrong}");
}
