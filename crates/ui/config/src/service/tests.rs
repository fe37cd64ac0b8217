// SPDX-License-Identifier: GPL-2.0-or-later
//! The edits of `systole service` and `systole fence`, without agents or a cluster.

use super::addition::{Address, Service, with_service};
use super::device::{Device, TOPOLOGY, Target};
use super::edit::with_settings;
use super::removal::without_resource;
use super::setting::{self, Setting};
use advice::lint::Agents;
use model::WallTime;
use xml::Element;

const NOW: WallTime = WallTime::from_secs(1_767_225_600);
const WATCHDOG: &str = "<nvpair id='h' name='have-watchdog' value='true'/>\
    <nvpair id='w' name='stonith-watchdog-timeout' value='25s'/>";

fn cluster(nodes: usize, options: &str, rest: &str) -> Element {
    let nodes = String::from_iter((1..=nodes).map(|id| format!("<node id='{id}' uname='n{id}'/>")));
    let rest = if rest.is_empty() { "<resources/><constraints/>" } else { rest };
    valid(
        xml::parse(&format!(
            "<cib validate-with='pacemaker-3.9' admin_epoch='0' epoch='1' num_updates='0'><configuration><crm_config>\
             <cluster_property_set id='cib-bootstrap-options'>{options}</cluster_property_set></crm_config>\
             <nodes>{nodes}</nodes>{rest}</configuration><status/></cib>"
        ))
        .unwrap(),
    )
}

fn valid(cib: Element) -> Element {
    assert_eq!(cib::schema::validate(&cib), [], "{cib}");
    cib
}

fn value<'c>(cib: &'c Element, id: &str) -> Option<&'c str> {
    cib.descendants().find(|element| element.id() == Some(id))?.attr("value")
}

fn with_shop(cib: &Element, address: &str, units: &[&str]) -> Result<Element, diagnostics::Failure> {
    let agents = Vec::from_iter(units.iter().map(|unit| ("systemd".to_owned(), None, (*unit).to_owned())));
    let service = Service { name: "shop", addresses: &[Address::parse(address).unwrap()], agents: &agents };
    with_service(cib, &service, &[Setting::new("check", "80")], &Agents::default()).map(valid)
}

fn with_device(cib: &Element, name: &str, nodes: &[&str]) -> Element {
    let targets = Vec::from_iter(nodes.iter().map(|node| Target::parse(node).unwrap()));
    let device =
        Device { name, targets: &targets, settings: &[], agents: &Agents::default(), takes_new_nodes: false };
    valid(device.added(cib, "fence_any", NOW).unwrap())
}

fn levels(cib: &Element) -> String {
    let all = cib.descend(&["configuration", TOPOLOGY]).into_iter().flat_map(Element::elements);
    let mut lines = Vec::from_iter(
        all.map(|level| ["target", "index", "devices"].map(|it| level.attr(it).unwrap()).join(":")),
    );
    lines.sort();
    lines.join(" ")
}

#[test]
fn a_service_is_added_once_and_removed_without_a_trace() {
    let empty = cluster(3, "", "");
    let added = with_shop(&empty, "10.0.0.50/24", &["nginx"]).unwrap();
    assert_eq!(with_shop(&added, "10.0.0.50/24", &["nginx"]).unwrap(), added);
    assert!(with_shop(&added, "10.0.0.51/24", &["nginx"]).is_err());
    assert!(with_shop(&added, "10.0.0.50/24", &["apache2"]).is_err());
    assert_eq!(without_resource(&added, "shop"), empty);
    assert_eq!(without_resource(&without_resource(&added, "shop-address"), "shop-server"), empty);
}

#[test]
fn a_check_stays_with_the_server_and_not_its_timer() {
    let added = with_shop(&cluster(3, "", ""), "fd00::5", &["shop", "shop-report.timer"]).unwrap();
    let set = |name, text| with_settings(&added, "shop", &[Setting::new(name, text)], &Agents::default());
    let changed = set("check", "8080").unwrap();
    assert_eq!(value(&changed, "shop-server-meta_attributes-check"), Some("8080"));
    assert_eq!(value(&changed, "shop-meta_attributes-check"), None);
    assert!(set("stop.timeout", "3min").unwrap_err().text.unwrap().contains("shop-server, shop-server2"));
}

#[test]
fn two_nodes_get_a_delay_and_a_priority() {
    for (nodes, expected) in [(2, [Some("15s"), Some("10")]), (3, [None, None])] {
        let cib =
            with_shop(&with_device(&cluster(nodes, "", ""), "bmc", &["n1"]), "10.0.0.5", &["a"]).unwrap();
        let ids = ["cib-bootstrap-options-priority-fencing-delay", "shop-meta_attributes-priority"];
        assert_eq!(ids.map(|id| value(&cib, id)), expected);
    }
}

#[test]
fn the_watchdog_stays_the_last_level() {
    assert_eq!(levels(&with_device(&cluster(3, "", ""), "bmc", &["n1"])), "");
    let first = with_device(&cluster(3, WATCHDOG, ""), "bmc", &["n1"]);
    let second = with_device(&first, "pdu", &["n1=5", "n2=a b"]);
    assert_eq!(levels(&second), "n1:1:bmc n1:2:pdu n1:3:watchdog n2:1:pdu n2:2:watchdog");
    assert_eq!(value(&second, "pdu-instance_attributes-pcmk_host_map"), Some("n1:5;n2:a\\ b"));
    assert_eq!(with_device(&second, "pdu", &["n1=5", "n2=a b"]), second);

    let targets = [Target::parse("n2").unwrap()];
    let moved = Device {
        name: "bmc",
        targets: &targets,
        settings: &[],
        agents: &Agents::default(),
        takes_new_nodes: false,
    };
    let moved = valid(moved.changed(&second, NOW).unwrap());
    assert_eq!(levels(&moved), "n1:2:pdu n1:3:watchdog n2:1:pdu n2:2:bmc n2:3:watchdog");
    assert_eq!(levels(&valid(without_resource(&second, "pdu"))), "n1:1:bmc n1:3:watchdog n2:2:watchdog");
}

#[test]
fn a_file_keeps_the_devices_and_their_levels() {
    let empty = cluster(3, WATCHDOG, "");
    let [file, base] =
        [&empty, &with_device(&empty, "bmc", &["n1"])].map(|it| it.child("configuration").unwrap().clone());
    assert_eq!(merge::safeguards::with_kept(&base, &file, &merge::safeguards::omitted(&base, &file)), base);
}

#[test]
fn references_go_with_a_resource() {
    let cib = cluster(
        3,
        "",
        "<resources><clone id='c'><group id='g'><primitive id='a' class='lsb' type='a'/></group></clone>\
         <primitive id='b' class='lsb' type='b'/></resources><constraints>\
         <rsc_order id='plain' first='c' then='b'/><rsc_location id='of-tag' rsc='only' node='n1' score='1'/>\
         <rsc_location id='stays' rsc='b' node='n1' score='1'/><rsc_order id='sets'>\
         <resource_set id='emptied'><resource_ref id='c'/></resource_set>\
         <resource_set id='mixed'><resource_ref id='c'/><resource_ref id='b'/></resource_set></rsc_order></constraints>\
         <tags><tag id='only'><obj_ref id='c'/></tag><tag id='both'><obj_ref id='c'/><obj_ref id='b'/></tag></tags>\
         <acls><acl_role id='r'><acl_permission id='p' kind='write' reference='g'/></acl_role></acls>",
    );
    let rest = valid(without_resource(&cib, "a"));
    let ids = Vec::from_iter(rest.descendants().filter_map(Element::id).skip(4));
    assert_eq!(ids, ["b", "stays", "sets", "mixed", "b", "both", "b", "r"]);
}

#[test]
fn a_secret_on_the_command_line_is_refused_unquoted() {
    let read = |word: &str| setting::read(&[word.to_owned()], &Agents::default()).map(drop);
    for word in
        ["password=sesame", "db=pg://a:sesame@h/", "options=password=sesame", "sesame", "password=@/sesame"]
    {
        assert!(!read(word).unwrap_err().text.unwrap().contains("sesame"), "{word}");
    }
    for word in ["password=", "password_script=/usr/bin/ask", "check=http://h:80/"] {
        assert_eq!(read(word), Ok(()), "{word}");
    }
}
