// SPDX-License-Identifier: GPL-2.0-or-later
//! Requests of a user who may read everything but the attribute `hidden` of node2, and write only the attribute `mine`.

use super::*;
use messages::attrd::ClearFailure;

const ALICE: ClientId = ClientId(2);
const DENIED: &str = "4";
const ACCEPTED: &str = "112";
const FAIL_COUNT: &str = "fail-count-db#start_0";

fn world(enable_acl: bool) -> World {
    let mut world = World::new(2);
    let acls = "<acls><acl_role id='r'><acl_permission id='w' kind='write' xpath=\"//nvpair[@name='mine']\"/>\
                <acl_permission id='d' kind='deny' xpath=\"//node_state[@id='2']//nvpair[@name='hidden']\"/>\
                <acl_permission id='p' kind='read' xpath='/cib'/></acl_role>\
                <acl_target id='alice'><role id='r'/></acl_target></acls>";
    let options = format!(
        "<cluster_property_set id='o'><nvpair id='a' name='enable-acl' value='{enable_acl}'/></cluster_property_set>"
    );
    let configuration = world.real.child_mut("configuration").unwrap();
    configuration.push(xml::parse(acls).unwrap());
    configuration.child_mut("crm_config").unwrap().push(xml::parse(&options).unwrap());
    world
        .feed(1, Input::ClientConnected { client: ALICE, channel: "attrd", credentials: credentials(false) });
    world.update(1, Update::set("standby", "off"));
    world.update(1, Update::set(FAIL_COUNT, "1"));
    world.update(1, Update { is_private: true, ..Update::set("private", "1") });
    world.update(1, Update { dampening: Some("1h".into()), ..Update::set("pending", "1") });
    world
}

fn send(world: &mut World, client: ClientId, message: Element) -> Option<String> {
    world.responses.clear();
    world.feed(1, Input::ClientMessage { client, request: 7, wants_response: true, message });
    world.run();
    world.status(7).map(str::to_owned)
}

fn message(body: Body) -> Element {
    Message::new("test", body).to_xml("test")
}

fn changes() -> Vec<Body> {
    let update = |update| Body::Update(vec![update]);
    vec![
        update(Update::set("standby", "on")),
        update(Update::set("new", "1")),
        update(Update::set("private", "2")),
        update(Update {
            kind: UpdateKind::Both,
            dampening: Some("1h".into()),
            ..Update::set("standby", "off")
        }),
        update(Update { user: Some("root".into()), ..Update::unset("standby") }),
        update(Update { pattern: Some("^stand".into()), ..Update::default() }),
        Body::Update(vec![
            Update::set("mine", "1"),
            Update { user: Some("root".into()), ..Update::set("new", "2") },
        ]),
        Body::ClearFailure(ClearFailure::default()),
        Body::Refresh,
        Body::PeerRemove { host: None, host_id: Some("2".into()), reap: None },
        Body::PeerRemove { host: Some("unknown".into()), host_id: None, reap: None },
    ]
}

#[test]
fn every_change_needs_write_permission() {
    let mut world = world(true);
    let before = world.real.clone();
    for body in changes() {
        assert_eq!(send(&mut world, ALICE, message(body.clone())).as_deref(), Some(DENIED), "{body:?}");
        // As the controller forwards it from a remote node.
        let forwarded = message(body.clone()).with_attr("attr_user", "alice");
        assert_eq!(send(&mut world, CLIENT, forwarded).as_deref(), Some(DENIED), "{body:?}");
    }
    assert_eq!(world.real, before);
    for (name, value) in
        [("standby", Some("off")), (FAIL_COUNT, Some("1")), ("private", Some("1")), ("mine", None)]
    {
        assert_eq!(world.values(name, "node2"), [value; 2], "{name}");
    }
}

#[test]
fn without_acls_everything_is_allowed() {
    let mut world = world(false);
    for body in changes() {
        assert_eq!(send(&mut world, ALICE, message(body.clone())).as_deref(), Some(ACCEPTED), "{body:?}");
    }
    assert_eq!(world.written("node2"), []);
}

#[test]
fn a_permitted_change_waits_for_the_cib_manager_and_outlives_its_client() {
    let mut world = world(true);
    world.feed(1, Input::ServiceDown { service: Service::Based });
    assert_eq!(send(&mut world, ALICE, message(Body::Update(vec![Update::set("mine", "1")]))), None);
    world.feed(1, Input::ClientGone { client: ALICE });
    world.feed(1, Input::ServiceUp { service: Service::Based });
    world.run();
    assert!(world.written("node2").contains(&("mine".into(), "1".into())), "{:#?}", world.logs);
}

#[test]
fn a_query_returns_only_what_its_user_may_read() {
    for enable_acl in [true, false] {
        let mut world = world(enable_acl);
        (0..2).for_each(|index| world.update(index, Update::set("hidden", "1")));
        world.update(1, Update { is_private: true, ..Update::set("mine", "1") });
        // The number of values with ACLs, and without.
        for (name, host, with, without) in [
            ("standby", Some("localhost"), 1, 1),
            ("hidden", None, 1, 2),
            ("hidden", Some("NODE2"), 0, 1),
            ("private", None, 0, 1),
            ("mine", None, 1, 1),
            ("absent", None, 0, 0),
        ] {
            send(
                &mut world,
                ALICE,
                message(Body::Query { name: Some(name.into()), host: host.map(Into::into) }),
            );
            let reply = &world.responses[0].2;
            assert_eq!(reply.elements().count(), if enable_acl { with } else { without }, "{name}: {reply}");
        }
    }
}

#[test]
fn a_query_does_not_return_what_the_cib_manager_masks() {
    let mut world = world(true);
    let denial = "<acl_permission id='s' kind='deny' xpath=\"//nvpair[@name='password']\"/>";
    let acls = world.real.child_or_insert("configuration").child_or_insert("acls");
    acls.child_or_insert("acl_role").push(xml::parse(denial).unwrap());
    world.update(1, Update::set("db-token", "sesame"));
    for (name, expected) in [("db-token", 0), ("standby", 1)] {
        send(&mut world, ALICE, message(Body::Query { name: Some(name.into()), host: None }));
        assert_eq!(world.responses[0].2.elements().count(), expected, "{name}");
    }
}
