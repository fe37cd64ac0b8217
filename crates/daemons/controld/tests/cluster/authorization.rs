// SPDX-License-Identifier: GPL-2.0-or-later
//! Requests of unprivileged users, with ACLs enabled. Clients are `alice`; `web` runs on n1.

use crate::idle_cluster;
use crate::world::World;
use messages::controller::Envelope;
use messages::core::Input;
use model::CompatLevel;
use std::time::Duration;

const WEB: &str =
    "<rsc_op on_node='n1'><primitive id='web' class='ocf' provider='pacemaker' type='Dummy'/></rsc_op>";

/// A cluster in which alice may read everything, and write what the XPath selects.
fn cluster(writable: &str) -> World {
    let mut world = idle_cluster();
    let acls = format!(
        "<acls><acl_role id='role'><acl_permission id='w' kind='write' xpath=\"{writable}\"/>\
         <acl_permission id='r' kind='read' xpath='/cib'/></acl_role>\
         <acl_target id='alice'><role id='role'/></acl_target></acls>"
    );
    let option = "<crm_config><cluster_property_set id='acl'><nvpair id='on' name='enable-acl' value='true'/>\
        </cluster_property_set></crm_config>";
    world.modify("configuration", &format!("<configuration>{option}{acls}</configuration>"));
    world.run_for(Duration::from_secs(5));
    world
}

fn request(task: &str, host: Option<&str>, data: &str) -> Envelope {
    let mut request = Envelope::request(task, "x".into(), "crmd", "crm_resource");
    (request.host_to, request.payload) = (host.map(str::to_owned), Some(xml::parse(data).unwrap()));
    request
}

/// Each request that changes something, and whether it concerns `web` alone.
fn requests() -> Vec<(Envelope, bool)> {
    let cib_only = WEB.replace("on_node", "mode='cib' on_node");
    vec![
        (request("lrm_delete", Some("n1"), WEB), true),
        (request("lrm_delete", Some("n1"), &cib_only), true),
        (request("lrm_fail", Some("n1"), WEB), true),
        (request("clear_failcount", Some("n1"), WEB), true),
        // There is no history to delete, but the resource might be registered.
        (request("lrm_delete", Some("n1"), &WEB.replace("web", "db")), false),
        (request("probe_again", Some("n1"), WEB), false),
        (request("probe_again", None, "<data/>"), false),
        (request("rm_node_cache", None, "<data/>").with_extra("uname", "n9"), false),
    ]
}

/// Sends a request as alice, and returns whether it was refused. A refused request must have had no effect.
fn is_refused(world: &mut World, node: usize, request: Envelope) -> bool {
    let (cib, executed, logged) = (world.cib.clone(), world.executed.len(), world.log.len());
    let client = world.connect(node, 5, false);
    world.to_clients.clear();
    world.ask(node, client, request);
    world.run_for(Duration::from_secs(1));
    let mut results = world.to_clients.iter().flat_map(|(_, answer)| answer.descendants());
    let is_refused = results.any(|result| result.attr("rc-code") == Some("4"));
    if is_refused {
        assert_eq!((&world.cib, world.executed.len()), (&cib, executed));
        let mut lines = world.log[logged..].iter().filter(|(node, ..)| node != "cib");
        assert!(lines.all(|(.., line)| line.starts_with("Rejecting request")), "{:#?}", world.tail());
    }
    is_refused
}

#[test]
fn a_request_needs_the_right_to_its_change_on_any_node() {
    for node in [0, 1] {
        for (request, is_about_web) in requests() {
            for (writable, is_allowed) in
                [("//primitive", false), ("//lrm_resource[@id='web']", is_about_web), ("/cib/status", true)]
            {
                let mut world = cluster(writable);
                assert_eq!(
                    is_refused(&mut world, node, request.clone()),
                    !is_allowed,
                    "{writable}: {request:?}"
                );
            }
        }
    }
}

#[test]
fn the_right_to_one_node_does_not_cover_all() {
    let mut world = cluster("//node_state[@uname='n1']");
    assert!(is_refused(&mut world, 0, request("probe_again", None, "<data/>")));
    assert!(!is_refused(&mut world, 0, request("probe_again", Some("n1"), "<data on_node='n1'/>")));
    assert!(world.has_logged("Forcing the status of all resources to be redetected"));
    assert!(is_refused(&mut world, 0, request("rm_node_cache", None, "<data/>").with_extra("uname", "n1")));
}

#[test]
fn requests_that_another_controller_has_relayed_unchecked_are_checked() {
    let mut world = cluster("//primitive");
    let mut relay = |request: Envelope, user: &str| {
        let message = request.with_extra("crm_user", user).to_xml("test", CompatLevel::NEWEST.feature_set());
        let (from, cib) = (world.nodes[1].node.clone(), world.cib.clone());
        world.input(0, Input::ClusterMessage { from, message });
        world.cib != cib
    };
    let shutdown = Envelope::request("req_shutdown", "x".into(), "dc", "tool");
    let direct = Envelope { sys_to: "lrmd".into(), ..request("lrm_delete", Some("n1"), WEB) };
    for request in requests().into_iter().map(|(request, _)| request).chain([shutdown, direct]) {
        assert!(!relay(request.clone(), "alice"), "{request:?}");
    }
    // Pacemaker names privileged users, too.
    assert!(relay(request("lrm_fail", Some("n1"), WEB), "root"));
}
