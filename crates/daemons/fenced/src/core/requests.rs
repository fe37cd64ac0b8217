// SPDX-License-Identifier: GPL-2.0-or-later
//! Passes admitted requests to the components.

use super::admission::Incoming;
use super::io::ReplyTo;
use super::{Fencer, devices};
use messages::core::{ClientId, Level};
use messages::fencer::{ActionResult, Command, Event as News, Fence, Request, Topic, options};

impl Fencer {
    /// Carries out the request that admission has returned, if any.
    pub(super) fn proceed(&mut self, admitted: Option<Incoming>) {
        let Some(Incoming { reply_to, command, user }) = admitted else { return };
        match (reply_to, command.request.clone()) {
            (ReplyTo::Client(client), _) => self.carry_out(client, user.is_none(), command),
            (ReplyTo::Peer(peer), Request::Relay(fence)) => {
                let pid = self.config.pid;
                self.coordinator().relayed(&peer, command, fence, pid);
            }
            (peer, Request::Query { target, action }) => self.runner().query(peer, command, target, action),
            (ReplyTo::Peer(_), _) => {}
        }
    }

    fn carry_out(&mut self, client: ClientId, privileged: bool, command: Command) {
        let reply_to = ReplyTo::Client(client);
        match command.request.clone() {
            Request::Fence(fence) => self.coordinator().fence_for_client(client, command, fence),
            Request::Query { target, action } => self.runner().query(reply_to, command, target, action),
            Request::Execute { device, action, target } => {
                self.runner().execute(reply_to, command, &device, action, target);
            }
            Request::Rehearse { host, device, action, target } => {
                let fence = Fence { target, action, device: Some(device), ..Fence::default() };
                self.rehearsals.start(&mut self.io, &self.nodes, reply_to, command, &host, fence);
            }
            Request::History { target, .. } => {
                let by_number = command.options & options::TARGET_IS_NODE_ID != 0;
                let target =
                    target.map(|target| if by_number { self.nodes.name_of(&target) } else { target });
                self.coordinator().history_for_client(client, &command, target.as_deref());
            }
            Request::RegisterDevice(device) => {
                let (id, topic) = (device.id.clone(), Topic::DeviceRegistered);
                let result = if privileged {
                    let registered = self.register_device(device, devices::Origin::Client);
                    registered.map_or_else(|refusal| refusal, |()| ActionResult::ok())
                } else {
                    ActionResult::not_permitted("Unprivileged users must register device via CIB")
                };
                self.configured(&reply_to, &command, topic, id, result);
            }
            Request::RemoveDevice { id } => {
                let topic = Topic::DeviceRemoved;
                let result = if privileged {
                    self.runner().remove_device(&id, devices::Origin::Client);
                    ActionResult::ok()
                } else {
                    ActionResult::not_permitted("Unprivileged users must delete device via CIB")
                };
                self.configured(&reply_to, &command, topic, id, result);
            }
            Request::AddLevel(level) => {
                let (what, topic) = (format!("{:?}[{}]", level.target, level.index), Topic::LevelAdded);
                let result = if privileged {
                    let refused = |error: rules::PatternError| ActionResult::bad_parameter(error.to_string());
                    self.topology.add(level).map_or_else(refused, |()| ActionResult::ok())
                } else {
                    ActionResult::not_permitted("Unprivileged users must add level via CIB")
                };
                self.configured(&reply_to, &command, topic, what, result);
            }
            Request::RemoveLevel(level) => {
                let (what, topic) = (format!("{:?}[{}]", level.target, level.index), Topic::LevelRemoved);
                let result = if privileged {
                    self.topology.remove(&level);
                    ActionResult::ok()
                } else {
                    ActionResult::not_permitted("Unprivileged users must delete level via CIB")
                };
                self.configured(&reply_to, &command, topic, what, result);
            }
            Request::RemoteWatchdog { node, report } => {
                let result = if privileged {
                    self.announcer().remote_reported(&node, report);
                    ActionResult::ok()
                } else {
                    ActionResult::not_permitted("Only the controller reports the watchdogs of remote nodes")
                };
                self.io.reply(&reply_to, &command, result);
            }
            Request::Admit { ring } if privileged => self.announcer().admit(reply_to, command, ring),
            Request::AwaitAdmission { ref node } if privileged => {
                self.announcer().await_admission(node.as_str().into(), reply_to, command);
            }
            Request::Admit { .. } | Request::AwaitAdmission { .. } => {
                let result = ActionResult::not_permitted("Only the controller asks for a node's admission");
                self.io.reply(&reply_to, &command, result);
            }
            // Nothing is kept of nodes that the cluster layer does not report any more.
            Request::Other { op } if op == "rm_node_cache" => {
                self.io.reply(&reply_to, &command, ActionResult::ok());
            }
            Request::Register { .. }
            | Request::Subscribe { .. }
            | Request::Relay(_)
            | Request::TimeoutUpdate
            | Request::Watchdogs(_)
            | Request::Other { .. } => {
                let op = command.request.op().to_owned();
                let name = command.client.name.clone().unwrap_or_default();
                self.io.log(Level::Error, format!("Unknown IPC request {op} from client {name}"));
                let result = ActionResult::bad_request(format!("Unknown request type '{op}'"));
                self.io.reply(&reply_to, &command, result);
            }
        }
    }

    fn configured(
        &mut self,
        reply_to: &ReplyTo,
        command: &Command,
        topic: Topic,
        what: String,
        result: ActionResult,
    ) {
        self.io.reply(reply_to, command, result.clone());
        self.io.notify_clients(topic, &News::Configuration { topic, what, result });
    }
}
