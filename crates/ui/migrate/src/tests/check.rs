// SPDX-License-Identifier: GPL-2.0-or-later
//! `systole migrate check` on made-up nodes and reports, with the `crm_simulate` of Debian 12 (Pacemaker 2.1.5).

use super::support::{Cib, Node, bzip2, shell};
use std::fs;
use std::os::unix::fs::symlink;

const UNCHECKED: i32 = 3;

#[test]
fn a_plain_node_is_ready_and_stays_untouched() {
    let Some(node) = Node::with_crm_simulate() else { return };
    node.input(0, &Cib::default());
    node.input(1, &Cib { resources: "", ..Cib::default() });
    let before = node.listing();
    let result = node.check(&[]);
    assert_eq!((result.code, result.problems()), (0, Vec::new()), "{}", result.json);
    assert_eq!(result.json["level"], "2.1.5");
    let text = node.text(&[]);
    assert!(text.contains("2 of 2 transitions identical (1 without actions)."), "{text}");
    assert!(text.ends_with("This node is ready to change over.\n"), "{text}");
    assert_eq!(node.listing(), before);
    assert_eq!(node.check(&["--last", "1"]).json["replay"]["empty"], 1, "the newest input is replayed");
}

#[test]
fn both_schedulers_use_the_date_of_the_input() {
    let Some(node) = Node::with_crm_simulate() else { return };
    let constraints = "<rsc_location id='ban' rsc='web'><rule id='r' score='-INFINITY'>
        <date_expression id='d' operation='lt' end='2021-01-01 00:00:00 +00:00'/></rule></rsc_location>";
    node.input(0, &Cib { constraints, ..Cib::default() });
    // Without a date, the file's time counts, which is after the ban.
    let undated =
        Cib { constraints, ..Cib::default() }.to_string().replace("execution-date='1600000000'", "");
    node.write("var/lib/pacemaker/pengine/pe-warn-0.bz2", bzip2(undated.as_bytes()));
    let replay = &node.check(&[]).json["replay"];
    assert_eq!(replay["summary"], "2 of 2 transitions identical (1 without actions).");
}

#[test]
fn differences_are_grouped_by_cause() {
    let Some(node) = Node::with_crm_simulate() else { return };
    let power = "<primitive id='power' class='stonith' type='fence_xvm'/>";
    let unseen = "<node id='3' uname='n3'/><node id='4' uname='n4'/>";
    let fencing = Cib { is_fenced: true, resources: power, nodes: unseen, ..Cib::default() };
    node.input(0, &fencing);
    node.input(1, &fencing);
    node.input(2, &Cib { resources: "<primitive id='old' class='upstart' type='x'/>", ..Cib::default() });
    node.input(
        3,
        &Cib { option: Some(("fencing-action", "off")), nodes: "<node id='3' uname='n3'/>", ..fencing },
    );
    let result = node.check(&[]);
    assert_eq!(result.code, 1);
    assert_eq!(result.causes(), [("concurrent-fencing", 2), ("new-option", 1), ("unsupported", 1)]);
    let text = node.text(&[]);
    assert!(text.contains("  2 differ because concurrent-fencing is not set"), "{text}");
    assert!(text.contains("only Pacemaker: old_start_0 on n1"), "{text}");
}

#[test]
fn the_replay_runs_the_plan_of_the_dc_and_names_its_corrections() {
    let Some(node) = Node::with_crm_simulate() else { return };
    let leaving = "<node id='3' uname='n3'/>";
    let state = "<node_state id='3' uname='n3' in_ccm='true' crmd='online' join='member' expected='member'>
        <transient_attributes id='3'><instance_attributes id='a3'><nvpair id='s3' name='shutdown' value='1'/>
        </instance_attributes></transient_attributes></node_state></status>";
    let input = Cib { nodes: leaving, ..Cib::default() }.to_string().replace("</status>", state);
    let input = input.replace("probes' value='false'", "probes' value='true'");
    node.write("var/lib/pacemaker/pengine/pe-input-0.bz2", bzip2(input.as_bytes()));
    assert_eq!(node.check(&[]).causes(), [("corrected", 1)]);
    let text = node.text(&[]);
    assert!(text.contains("correction: web_monitor_0 on n3 precedes do_shutdown-n3 on n3"), "{text}");
    assert!(text.contains("only Systole: web_monitor_0 on n3 before shutdown of n3"), "{text}");
}

#[test]
fn an_unexplained_difference_shows_its_actions() {
    let Some(node) = Node::with_crm_simulate() else { return };
    node.input(0, &Cib::default());
    let other = "/usr/sbin/crm_simulate \"$@\" && { [ ! -e graph.xml ] || sed -i s/web_start_0/web_stop_0/ graph.xml; }";
    node.program("crm_simulate", other);
    let text = node.text(&[]);
    assert!(
        text.contains("0 of 1 transition identical; the other differs in their actions, for no known cause"),
        "{text}"
    );
    assert!(
        text.contains("only Pacemaker: web_stop_0 on n1\n      only Systole: web_start_0 on n1\n"),
        "{text}"
    );
}

#[test]
fn damaged_inputs_are_named_and_the_rest_is_replayed() {
    let Some(node) = Node::with_crm_simulate() else { return };
    let whole = bzip2(Cib::default().to_string().as_bytes());
    let damaged: [(&[u8], &str); 5] = [
        (&whole[..whole.len() / 2], "the file is truncated"),
        (b"", "the file is empty"),
        (&bzip2(b"<cib><configuration>"), "not valid XML"),
        (&bzip2(b"<html/>"), "expected a <cib>"),
        (&bzip2(b"<cib validate-with='pacemaker-3.9'/>"), "crm_simulate failed"),
    ];
    for (number, (bytes, _)) in damaged.iter().enumerate() {
        node.write(&format!("var/lib/pacemaker/pengine/pe-input-{number}.bz2"), bytes);
    }
    shell(node.root(), "mkfifo var/lib/pacemaker/pengine/pe-input-5.bz2");
    node.input(6, &Cib::default());
    let result = node.check(&[]);
    assert_eq!((result.code, result.json["replay"]["identical"].as_u64()), (UNCHECKED, Some(1)));
    for (number, problem) in
        damaged.iter().map(|(_, problem)| *problem).chain(["not a regular file"]).enumerate()
    {
        let failure = &result.json["replay"]["failure"][number];
        assert_eq!(failure["name"], format!("pe-input-{number}.bz2"));
        assert!(failure["text"].as_str().unwrap().contains(problem), "{failure}");
    }
}

#[test]
fn without_a_usable_crm_simulate_only_our_scheduler_runs() {
    let node = Node::new();
    node.input(0, &Cib::default());
    let expect = |problem: &str| {
        let result = node.check(&[]);
        assert_eq!((result.code, result.problems()), (UNCHECKED, vec![("unchecked", "crm-simulate")]));
        assert!(result.json.to_string().contains(problem), "{}", result.json);
        assert_eq!(result.json["replay"]["summary"], "1 transition computed, none compared.");
    };
    expect("crm_simulate is not installed");
    node.program(
        "crm_simulate",
        "echo 'Pacemaker 2.1.5'; echo 'Written by the Systole project (Systole 0.1.0)'",
    );
    expect("is Systole's own");
    node.program("crm_simulate", "echo 'libpacemaker.so.1: cannot open' >&2; exit 127");
    expect("libpacemaker.so.1");
    assert_eq!(node.check(&["--last", "0"]).code, 0);
}

#[test]
fn a_hanging_crm_simulate_is_ended() {
    let node = Node::new();
    node.input(0, &Cib::default());
    node.program("crm_simulate", "[ \"$1\" = --version ] && echo 'Pacemaker 2.1.5' || sleep 600");
    let result = node.check(&["--timeout", "1"]);
    assert_eq!(result.code, UNCHECKED);
    assert_eq!(result.json["replay"]["failure"][0]["text"], "crm_simulate failed: no result within 1 s");
}

#[test]
fn an_unreadable_folder_does_not_hide_a_blocker() {
    let node = Node::new();
    fs::remove_dir(node.root().join("var/lib/pacemaker/pengine")).unwrap();
    let result = node.check(&["--last", "0"]);
    assert_eq!((result.code, result.problems()), (UNCHECKED, vec![("unchecked", "unreadable")]));
    node.store(&Cib { resources: "<primitive id='a' class='upstart' type='x'/>", ..Cib::default() });
    let result = node.check(&["--last", "0"]);
    assert_eq!(
        (result.code, result.problems()),
        (2, vec![("blocker", "agent-class"), ("unchecked", "unreadable")])
    );
}

#[test]
fn configurations_are_judged() {
    let resources = |resources| Cib { resources, ..Cib::default() };
    let option = |name, value| Cib { option: Some((name, value)), ..Cib::default() };
    let two = "<primitive id='a' class='lsb' type='a'/><primitive id='b' class='lsb' type='b'/>";
    let lifetime = "<rsc_order id='o' first='a' then='b'><lifetime><rule id='r' score='1'>
        <date_expression id='d' operation='lt' end='2030-01-01 00:00:00Z'/></rule></lifetime></rsc_order>";
    let rules = "<rsc_location id='l' rsc='a'><rule id='r' score='1'><expression id='e' attribute='x' operation='defined'/></rule>
        <rule id='s' score='2'><expression id='f' attribute='y' operation='defined'/></rule></rsc_location>";
    let unique = "<clone id='c'><meta_attributes id='m'><nvpair id='n' name='clone-node-max' value='2'/></meta_attributes>
        <primitive id='a' class='ocf' provider='heartbeat' type='Dummy'/></clone>";
    let cases = [
        (
            resources(
                "<master id='m'><primitive id='a' class='ocf' provider='pacemaker' type='Stateful'/></master>",
            ),
            None,
        ),
        (Cib { constraints: rules, ..resources(two) }, None),
        (Cib { constraints: lifetime, ..resources(two) }, Some(("blocker", "unsupported"))),
        (
            resources("<template id='t' class='upstart' type='x'/><primitive id='a' template='t'/>"),
            Some(("blocker", "agent-class")),
        ),
        (resources("<bundle id='b'><rkt image='i'/></bundle>"), Some(("blocker", "unsupported"))),
        (
            resources("<primitive id='a' class='stonith' type='external/sbd'/>"),
            Some(("blocker", "linux-ha-plugin")),
        ),
        (
            resources("<primitive id='a' class='ocf' provider='pacemaker' type='pingd'/>"),
            Some(("blocker", "removed-agent")),
        ),
        (resources(unique), Some(("blocker", "changed-default"))),
        (resources("<zoo id='z'/>"), Some(("blocker", "schema"))),
        (option("crmd-transition-delay", "2s"), None),
        (resources("<primitive id='a' class='nagios' type='check_http'/>"), None),
        (option("remove-after-stop", "true"), Some(("warning", "unsupported"))),
        (option("fencing-timeout", "5s"), Some(("blocker", "new-option"))),
        (option("maintenance-mode", "true"), Some(("warning", "maintenance-mode"))),
        (option("enable-acl", "true"), Some(("warning", "acls"))),
        (option("no-quorum-policy", "ignroe"), Some(("warning", "configuration-error"))),
        (Cib { feature_set: "3.7.1", ..Cib::default() }, Some(("blocker", "feature-set"))),
        (Cib { feature_set: "3.15.0", ..Cib::default() }, Some(("blocker", "mixed-feature-sets"))),
    ];
    let node = Node::new();
    for (cib, expected) in cases {
        node.store(&cib);
        assert_eq!(node.check(&["--last", "0"]).problems(), Vec::from_iter(expected), "{cib}");
    }
}

#[test]
fn an_installed_linux_ha_plugin_is_no_blocker() {
    let node = Node::new();
    node.store(&Cib {
        resources: "<primitive id='a' class='stonith' type='external/sbd'/>",
        ..Cib::default()
    });
    node.write("usr/lib64/stonith/plugins/external/sbd", "");
    node.program("stonith", "");
    assert_eq!(node.check(&["--last", "0"]).problems(), []);
}

#[test]
fn changed_meanings_block_until_they_are_rewritten() {
    let rule = |score: &str, condition: &str| {
        format!("<rsc_location id='l' rsc='a'><rule id='r' {score}>{condition}</rule></rsc_location>")
    };
    let defined = |name: &str| format!("<expression id='e' attribute='{name}' operation='defined'/>");
    let meta = |name: &str, value: &str| {
        format!("<meta_attributes id='m'><nvpair id='p' name='{name}' value='{value}'/></meta_attributes>")
    };
    let date = "<date_expression id='d' operation='in_range' start='2020-01-01 00:00:00Z' end='never'/>";
    let timeout = "<operations><op id='op' name='start' interval='0' timeout='0'/></operations>";
    let node = Node::new();
    for (settings, constraints, expected) in [
        (String::new(), rule("score-attribute='x'", &defined("#uname")), Some("changed-meaning")),
        (String::new(), rule("score-attribute='x'", &defined("x")), None),
        (String::new(), rule("score='1'", &defined("#role")), Some("changed-meaning")),
        (String::new(), rule("score='1'", date), Some("changed-meaning")),
        (timeout.to_owned(), String::new(), Some("changed-meaning")),
        (meta("migration-threshold", "-1"), String::new(), Some("changed-default")),
        (meta("restart-type", "restart"), String::new(), None),
        (meta("allow-unhealthy-nodes", "true"), String::new(), None),
    ] {
        let resources = format!("<primitive id='a' class='lsb' type='a'>{settings}</primitive>");
        let cib = Cib { resources: resources.leak(), constraints: constraints.leak(), ..Cib::default() };
        node.store(&cib);
        let result = node.check(&["--last", "0"]);
        let blocker = result.problems().into_iter().find(|(severity, _)| *severity == "blocker");
        assert_eq!(blocker.map(|(_, check)| check), expected, "{cib}");
    }
}

#[test]
fn hosts_are_judged() {
    let watchdog =
        Cib { is_fenced: true, option: Some(("stonith-watchdog-timeout", "10s")), ..Cib::default() };
    let cases = [
        ("etc/default/sbd", "SBD_WATCHDOG_TIMEOUT=5", None),
        ("etc/default/sbd", "SBD_DEVICE=\"/dev/sdb\"", Some(("blocker", "watchdog-fencing"))),
        ("etc/sysconfig/sbd", "SBD_PACEMAKER=no", Some(("blocker", "watchdog-fencing"))),
        ("etc/default/pacemaker", "PCMK_debug=yes\nPCMK_ipc_buffer=9\n#PCMK_shutdown_delay=1", None),
        ("etc/sysconfig/pacemaker", "PCMK_schema_directory=/x", Some(("warning", "setting"))),
        ("etc/default/pacemaker", "SYSTOLE_PROFILE=3.0", Some(("blocker", "pinned-level"))),
        (
            "usr/sbin/corosync",
            "#!/bin/sh\necho \"Corosync Cluster Engine, version '2.3.6'\"",
            Some(("blocker", "corosync-version")),
        ),
        (
            "usr/sbin/corosync",
            "#!/bin/sh\necho \"Corosync Cluster Engine, version '2.4.5'\"",
            Some(("warning", "corosync-version")),
        ),
        (
            "usr/sbin/pacemakerd",
            "#!/bin/sh\necho 'Pacemaker 2.0.5-9.el8 (Build: ba59)'",
            Some(("blocker", "pacemaker-version")),
        ),
        ("usr/sbin/pacemakerd", "#!/bin/sh\necho 'Pacemaker 3.1.0'", Some(("blocker", "pacemaker-version"))),
        ("usr/sbin/pacemakerd", "#!/bin/sh\necho 'Pacemaker 3.0.3'; echo ' Supporting v3.16.1:'", None),
        ("usr/sbin/pacemakerd", "#!/bin/sh\nexit 1", Some(("unchecked", "pacemaker-version"))),
    ];
    for (file, text, expected) in cases {
        let node = Node::new();
        node.store(&watchdog);
        node.write(file, text);
        let result = node.check(&["--last", "0"]);
        assert_eq!(result.problems(), Vec::from_iter(expected), "{file}: {text}\n{}", result.json);
    }
}

#[test]
fn an_sbd_that_cannot_read_the_level_blocks() {
    let node = Node::new();
    node.write("etc/os-release", "ID=debian\nVERSION_ID=\"12\"\n");
    node.program("sbd", "");
    fs::create_dir_all(node.root().join("etc/systemd/system/pacemaker.service.requires")).unwrap();
    symlink("/nowhere", node.root().join("etc/systemd/system/pacemaker.service.requires/sbd.service"))
        .unwrap();
    assert!(node.text(&["--last", "0"]).contains("work unchanged at level 2.1.5: sbd"));
    node.program("pacemakerd", "echo 'Pacemaker 3.0.0'");
    node.store(&Cib { feature_set: "3.20.0", ..Cib::default() });
    assert_eq!(node.check(&["--last", "0"]).problems(), [("blocker", "neighbour")]);
}

/// Lays out a report as `crm_report` does: files that are equal on all nodes are at the top, with links to them.
fn report(node: &Node) -> impl Fn(&str) -> String {
    let input = bzip2(Cib::default().to_string().as_bytes());
    node.write(
        "report/sysinfo.txt",
        "Pacemaker 2.1.5 (Build: a3f4): nagios\nCorosync Cluster Engine, version '3.1.7'\n",
    );
    node.write("report/n1/cib.xml", Cib::default().to_string());
    node.write("report/n1/pengine/pe-input-0.bz2", &input);
    node.write("report/n2/pengine/pe-input-0.bz2", &input);
    symlink("../sysinfo.txt", node.root().join("report/n1/sysinfo.txt")).unwrap();
    move |name| node.root().join(name).display().to_string()
}

#[test]
fn a_report_is_read_in_every_packing() {
    let node = Node::new();
    let path = report(&node);
    shell(node.root(), "tar cf r.tar report && tar czf r.tar.gz report");
    node.write("r.tar.xz", archive::Compression::Xz.compress(&fs::read(path("r.tar")).unwrap()).unwrap());
    node.write("r.tar.bz2", bzip2(&fs::read(path("r.tar")).unwrap()));
    for name in ["report", "r.tar", "r.tar.gz", "r.tar.xz", "r.tar.bz2"] {
        let result = node.check(&[&path(name)]);
        assert_eq!(result.problems(), [("unchecked", "crm-simulate")], "{name}");
        assert_eq!(result.json["replay"]["uncompared"], 2, "{name}");
        assert_eq!(
            (&result.json["level"], &result.json["node"][0]["corosync"]),
            (&"2.1.5".into(), &"3.1.7".into())
        );
        assert!(result.json.to_string().contains("so these were not checked"), "{name}");
    }
    assert_eq!(node.check(&[&path("report/n1/pengine/pe-input-0.bz2")]).json["replay"]["uncompared"], 1);
}

#[test]
fn a_truncated_archive_is_named_and_its_beginning_is_checked() {
    let node = Node::new();
    let path = report(&node);
    shell(node.root(), "tar cf r.tar -b 1 report/n1/pengine/pe-input-0.bz2 report/n1/cib.xml");
    let whole = fs::read(path("r.tar")).unwrap();
    // Inside a member, and between the last member and the end marker.
    for missing in [1600, 1024] {
        node.write("r.tar", &whole[..whole.len() - missing]);
        let result = node.check(&[&path("r.tar")]);
        assert!(result.json.to_string().contains("r.tar: the file is truncated"), "{}", result.json);
        assert_eq!((result.code, result.json["replay"]["uncompared"].as_u64()), (UNCHECKED, Some(1)));
    }
}

#[test]
fn paths_and_links_do_not_lead_out_of_a_report() {
    let node = Node::new();
    let path = report(&node);
    node.input(7, &Cib::default());
    symlink(path("var/lib/pacemaker/pengine/pe-input-7.bz2"), path("report/n1/pengine/pe-input-7.bz2"))
        .unwrap();
    symlink(node.root(), path("report/loop")).unwrap();
    let escape = format!("s,^report/n2,../..{},", path("escaped"));
    shell(node.root(), &format!("tar cPf r.tar --transform '{escape}' report"));
    for name in ["r.tar", "report"] {
        let result = node.check(&[&path(name)]);
        assert!(result.json.to_string().contains("pe-input-7.bz2: not a regular file"), "{}", result.json);
        assert_eq!(result.json["replay"]["inputs"], 2);
    }
    assert!(!node.root().join("escaped").exists());
}

#[test]
fn oversized_members_are_refused() {
    let node = Node::new();
    let path = report(&node);
    let archive = |kind, size, content: &[u8]| {
        let mut header = tar::Header::new_gnu();
        header.set_path("big").unwrap();
        header.set_entry_type(kind);
        header.set_size(size);
        header.set_cksum();
        node.write("big.tar", [&header.as_bytes()[..], content].concat());
        node.text(&["--last", "0", &path("big.tar"), &path("report")])
    };
    assert!(archive(tar::EntryType::Regular, 9 << 30, b"").contains("more than the limit of 8 GiB"));
    assert!(
        archive(tar::EntryType::GNULongName, 4 << 30, &vec![b'a'; 1 << 20]).contains("header exceeds 64 KiB")
    );
}

#[test]
fn a_path_without_anything_to_check_is_an_error() {
    let node = Node::new();
    node.write("notes.txt", "hello");
    for name in ["notes.txt", "missing.tar.bz2", "usr"] {
        assert_eq!(node.check(&[node.root().join(name).to_str().unwrap()]).code, 66, "{name}");
    }
}

#[test]
fn settings_that_corosync_refuses_block_only_once_it_is_installed() {
    let node = Node::new();
    let found = |totem: &str| {
        node.write("etc/corosync/corosync.conf", format!("totem {{\n{totem}\n}}\n"));
        node.check(&["--last", "0"]).severity_of("corosync-settings").map(str::to_owned).unwrap_or_default()
    };
    let settings = ["secauth: on", "version: 2", "crypto_cipher: none", "transport: udpu"];
    assert_eq!(settings.map(found), ["", "note", "note", "note"]);
    node.program(
        "corosync",
        "echo \"Corosync Cluster Engine, version '3.2.0'\"; echo 'Built-in features: enforce_encryption without_udpu pie'",
    );
    assert_eq!(settings.map(found), ["", "", "blocker", "blocker"]);
}

#[test]
fn each_deliberate_difference_is_named_where_it_applies() {
    const UNIT: &str = "<primitive id='a' class='systemd' type='shop'/>";
    const TWO: &str = "<primitive id='a' class='lsb' type='a'/><primitive id='b' class='lsb' type='b'/>";
    let with = |resources| Cib { resources, ..Cib::default() };
    let exempt = "<primitive id='a' class='systemd' type='shop'><meta_attributes id='m'>
        <nvpair id='r' name='refuse-manual-start' value='false'/><nvpair id='e' name='monitor-events' value='false'/>
        </meta_attributes></primitive>";
    let checked =
        "<group id='g'><meta_attributes id='m'><nvpair id='c' name='check' value='80'/></meta_attributes>
        <primitive id='a' class='lsb' type='a'/></group>";
    let address = "<primitive id='a' class='ocf' provider='heartbeat' type='IPaddr2'>
        <instance_attributes id='i'><nvpair id='p' name='ip' value='10.0.0.1'/></instance_attributes></primitive>";
    let serial = Cib { option: Some(("concurrent-transitions", "false")), ..with(TWO) };
    let node = Node::new();
    let has = |cib: &Cib, check| {
        node.store(cib);
        node.check(&["--last", "0"]).severity_of(check).is_some()
    };
    for (check, meets, spared) in [
        ("unit-guard", with(UNIT), with(exempt)),
        (
            "unit-guard",
            with(UNIT),
            with("<clone id='c'><primitive id='a' class='systemd' type='shop'/></clone>"),
        ),
        ("unit-jobs", with("<primitive id='a' class='systemd' type='backup.timer'/>"), with(UNIT)),
        ("new-meta-attribute", with(checked), with(exempt)),
        ("monitor-events", with(UNIT), with(exempt)),
        ("monitor-events", with(address), with(TWO)),
        ("remembered-definitions", with(address), with(UNIT)),
        ("concurrent-transitions", with(TWO), with(UNIT)),
        ("concurrent-transitions", with(TWO), serial),
        ("orderings", Cib { constraints: "<rsc_order id='o' first='a' then='b'/>", ..with(TWO) }, with(TWO)),
        ("fencing", Cib { is_fenced: true, ..Cib::default() }, Cib::default()),
    ] {
        assert_eq!([has(&meets, check), has(&spared, check)], [true, false], "{check}: {meets}");
    }
    for (release, restarts) in [("2.1.9", false), ("2.1.10", true), ("3.0.0", false), ("3.0.3", true)] {
        node.program("pacemakerd", &format!("echo 'Pacemaker {release} (Build: a3f4)'"));
        let found = ["unit-start", "unit-readiness"].map(|check| has(&with(UNIT), check));
        assert_eq!(found, [restarts, !restarts], "{release}");
    }
}

#[test]
fn a_later_release_with_the_newest_feature_set_can_change_over() {
    let node = Node::new();
    node.program("pacemakerd", "echo 'Pacemaker 3.0.3 (Build: a3f4)'; echo ' Supporting v3.20.5: lsb'");
    node.store(&Cib { feature_set: "3.20.5", ..Cib::default() });
    let result = node.check(&["--last", "0"]);
    assert_eq!((result.problems(), result.json["level"].as_str()), (Vec::new(), Some("3.0.2")));
}
