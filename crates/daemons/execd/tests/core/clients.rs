// SPDX-License-Identifier: GPL-2.0-or-later
//! Client privileges, notifications and malformed requests.

use crate::world::{ME, OK, World, op};
use messages::core::{ClientId, Core, Input, Output};
use messages::execd::{
    ATTRIBUTE_MANAGER, Agent, Command, OPT_DROP_RECURRING, OPT_NOTIFY_ORIGIN_ONLY, PROTOCOL_VERSION, Request,
};
use model::LegacyRc;

#[test]
fn unprivileged_clients_are_refused() {
    let mut world = World::new();
    world.register("a", "ocf");
    world.connect(ClientId(2), false);
    let refused = world.ask_as(ClientId(2), Command::new(Request::Exec(op("a", "start", 0))));
    assert_eq!(refused.rc, LegacyRc::EACCES.value());
    assert!(world.runs.is_empty());
    assert_eq!(world.ask_as(ClientId(2), Command::new(Request::Poke)).rc, 0);
    let old = Request::Register {
        client_name: "old".into(),
        protocol_version: "0.9".into(),
        is_ipc_provider: false,
    };
    assert_eq!(world.ask(old), LegacyRc::EPROTO.value());
}

#[test]
fn all_clients_are_told_unless_the_asker_wants_it_private() {
    let mut world = World::new();
    world.register("a", "ocf");
    world.connect(ClientId(2), true);
    world.exec("a", "start", 0, 0);
    world.end(OK.0, OK.1);
    assert_eq!(world.told.iter().map(|(client, _)| client.0).collect::<Vec<_>>(), [1, 2]);
    world.told.clear();
    world.exec("a", "monitor", 0, OPT_NOTIFY_ORIGIN_ONLY);
    world.end(OK.0, OK.1);
    assert_eq!(world.told.iter().map(|(client, _)| client.0).collect::<Vec<_>>(), [1]);
}

#[test]
fn the_attribute_manager_is_not_notified() {
    let mut world = World::new();
    world.register("a", "ocf");
    world.connect(ClientId(2), true);
    let register = Request::Register {
        client_name: ATTRIBUTE_MANAGER.into(),
        protocol_version: PROTOCOL_VERSION.into(),
        is_ipc_provider: false,
    };
    world.ask_as(ClientId(2), Command::new(register));
    world.exec("a", "start", 0, 0);
    world.end(OK.0, OK.1);
    assert_eq!(world.told.iter().map(|(client, _)| *client).collect::<Vec<_>>(), [ME]);
}

#[test]
fn a_client_can_take_its_recurring_ones_with_it() {
    let mut world = World::new();
    let agent = Agent { class: "ocf".into(), provider: Some("p".into()), kind: "Dummy".into() };
    let request = Request::RegisterResource { resource: "a".into(), agent };
    world.ask_as(ME, Command { request, options: OPT_DROP_RECURRING, timeout_ms: 0 });
    world.exec("a", "monitor", 10_000, 0);
    world.end(OK.0, OK.1);
    world.feed(Input::ClientGone { client: ME });
    world.pass(60_000);
    assert!(world.runs.is_empty());
}

#[test]
fn invalid_requests_are_answered() {
    let mut world = World::new();
    for text in
        ["<x/>", "<lrmd_command t='lrmd' lrmd_op='lrmd_rsc_exec'/>", "<lrmd_command t='lrmd' lrmd_op='tea'/>"]
    {
        let message = xml::parse(text).unwrap();
        world.core.handle(
            world.now,
            Input::ClientMessage { client: ME, request: 9, wants_response: true, message },
        );
        let mut answers = 0;
        while let Some(output) = world.core.poll() {
            answers += usize::from(matches!(output, Output::Respond { .. }));
        }
        assert_eq!(answers, 1, "{text}");
    }
}
