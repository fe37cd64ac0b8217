// SPDX-License-Identifier: GPL-2.0-or-later
//! A simulated administrator, which sends commands, records replies and queries the nodes.

use crate::World;
use crate::checks::{Change, NodeReport};
use crate::fault::Edit;
use crate::machines::{Disk, Machines};
use crate::topology::REMOTE;
use crate::workload::REMOTE_ATTRIBUTE;
use checker::sample::TICKET;
use messages::attrd::{self, Body, ClearFailure, Update};
use messages::cib::{Command, Reply, option, register, transaction};
use messages::controller::Envelope;
use messages::core::Service;
use messages::fencer;
use model::CompatLevel;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use xml::Element;

/// The time allowed for an idle daemon to reply.
const ANSWER: Duration = Duration::from_millis(20);

/// The simulated administrator.
#[derive(Debug, Default)]
pub(crate) struct Operator {
    changes: Vec<Change>,
    /// Changes awaiting a reply.
    waiting: BTreeMap<i32, Wish>,
    asked: usize,
    /// Nodes put in standby.
    standby: BTreeSet<String>,
    /// Resources that were moved or banned.
    placed: BTreeSet<String>,
    /// Resources whose monitor failures are ignored.
    unheeded: BTreeSet<String>,
    is_in_maintenance: bool,
    pub has_shutdown_lock: bool,
    /// The unanswered request that revokes the ticket, with its node.
    revocation: Option<(i32, String)>,
    /// The time at which the only partition with quorum revoked the ticket, unless it was granted since.
    pub revoked_at: Option<Duration>,
    pub has_lost_disk: bool,
}

/// An unacknowledged change.
#[derive(Debug)]
struct Wish {
    id: String,
    /// The node that received the request.
    by: String,
    /// Whether that node has been in the majority ever since.
    had_quorum: bool,
}

impl Operator {
    pub fn changes(&self) -> &[Change] {
        &self.changes
    }

    /// Makes a uniquely identifiable configuration change.
    pub fn change(&mut self, world: &mut World, by: &str, majority: &[String]) {
        self.asked += 1;
        let id = format!("change-{}", self.asked);
        let entry = pair(&id, &id, by);
        let set = Element::new("instance_attributes").with_attr("id", "changes").with_child(entry);
        let node = Element::new("node").with_attr("id", 1).with_attr("uname", "n1").with_child(set);
        if let Some(request) = modify(world, by, "nodes", node) {
            let had_quorum = majority.iter().any(|node| node == by);
            self.waiting.insert(request, Wish { id, by: by.to_owned(), had_quorum });
        }
    }

    /// Requests fencing of a node, as `stonith_admin --reboot` does.
    pub fn fence(&mut self, world: &mut World, by: &str, node: &str) {
        self.request_fencing(world, by, node, "reboot", fencer::options::TIMEOUT_UPDATES);
    }

    /// Confirms that a node is off, as `stonith_admin --confirm` does.
    pub fn confirm(&mut self, world: &mut World, by: &str, node: &str) {
        self.request_fencing(world, by, node, "off", fencer::options::MANUAL_ACK);
    }

    fn request_fencing(&mut self, world: &mut World, by: &str, node: &str, action: &str, options: u32) {
        let target = world.uname(node);
        let mut tell = |request: fencer::Request, options: u32| {
            self.asked += 1;
            let call = i32::try_from(self.asked).unwrap_or(0);
            send(world, by, Service::Fenced, fencer::Command::new(request, call, options, 60).to_xml());
        };
        tell(fencer::Request::Register { client_name: "stonith_admin".to_owned() }, 0);
        let fence = fencer::Fence { target, action: action.to_owned(), ..fencer::Fence::default() };
        tell(fencer::Request::Fence(fence), options);
    }

    /// Enables or disables standby for a node.
    pub fn standby(&mut self, world: &mut World, by: &str, node: &str, on: bool) {
        let number = node.trim_start_matches('n');
        let entry = pair(&format!("standby-{number}"), "standby", if on { "on" } else { "off" });
        let id = format!("nodes-{number}");
        let set = Element::new("instance_attributes").with_attr("id", id).with_child(entry);
        let node_entry = Element::new("node").with_attr("id", number).with_attr("uname", world.uname(node));
        // Any other client's change of a node causes an election, after which no transitions overlap.
        let has_services = world.physics.topology.has(crate::topology::Feature::Services);
        let client = if has_services { "crm_attribute" } else { "operator" };
        if command_as(client, world, by, &modification("nodes", node_entry.with_child(set))).is_some() && on {
            self.standby.insert(node.to_owned());
        }
    }

    /// Moves a resource to a node or bans it there, as `crm_resource --move` and `--ban` do.
    pub fn place(&mut self, world: &mut World, resource: &str, node: &str, is_wanted: bool) {
        let [prefer, ban] = constraints(resource);
        let (id, score) = if is_wanted { (prefer, "INFINITY") } else { (ban, "-INFINITY") };
        let constraint = Element::new("rsc_location").with_attr("id", id).with_attr("rsc", resource);
        let constraint = constraint.with_attr("node", world.uname(node)).with_attr("score", score);
        if modify(world, node, "constraints", constraint).is_some() {
            self.placed.insert(resource.to_owned());
        }
    }

    /// Removes a resource's move and ban constraints.
    pub fn clear(&mut self, world: &mut World, by: &str, resource: &str) {
        for id in constraints(resource) {
            let constraint = Element::new("rsc_location").with_attr("id", id);
            let command = Command::new("cib_delete", 1, option::SYNC).section("constraints").data(constraint);
            command_to(world, by, &command);
        }
    }

    /// Erases a resource's history on a node, as `crm_resource --refresh` does.
    pub fn clean_up(&mut self, world: &mut World, resource: &str, node: &str) {
        world.physics.trace(world.now().instant, checker::Event::Refresh);
        let failures = ClearFailure {
            resource: Some(resource.to_owned()),
            host: Some(world.uname(node)),
            ..ClearFailure::default()
        };
        let message = attrd::Message::new("operator", Body::ClearFailure(failures)).to_xml("operator");
        send(world, node, Service::Attrd, message);
        let kind = if resource.starts_with('p') { "Stateful" } else { "Dummy" };
        let primitive = Element::new("primitive")
            .with_attr("id", resource)
            .with_attr("class", "ocf")
            .with_attr("provider", "pacemaker")
            .with_attr("type", kind);
        let feature_set = CompatLevel::NEWEST.feature_set();
        let attributes = Element::new("attributes").with_attr("crm_feature_set", feature_set);
        let request = Element::new("rsc_op")
            .with_attr("transition-key", "0:1:0:xxxxxxxx-xrsc-opxx-xcrm-resourcexxxx")
            .with_attr("on_node", world.uname(node))
            .with_child(primitive)
            .with_child(attributes);
        self.asked += 1;
        let reference = format!("clean-up-{}", self.asked);
        let forget =
            Envelope::request("lrm_delete", reference, "crmd", "operator").to_host(&world.uname(node));
        send(world, node, Service::Controld, forget.with_payload(request).to_xml("operator", feature_set));
    }

    /// Sets a node attribute, as `attrd_updater` does. Returns whether it is in that node's CIB shortly afterwards.
    pub fn set_attribute(&mut self, world: &mut World, node: &str, name: &str) -> bool {
        let body = Body::Update(vec![Update::set(name, "1")]);
        send(world, node, Service::Attrd, attrd::Message::new("operator", body).to_xml("operator"));
        self.await_replies(world);
        let cib = self.question(world, &[node.to_owned()]).pop().and_then(|node_reports| node_reports.cib);
        cib.is_some_and(|cib| cib.descendants().any(|element| element.attr("name") == Some(name)))
    }

    /// Enables or disables maintenance mode.
    pub fn maintain(&mut self, world: &mut World, by: &str, on: bool) {
        let entry = pair("maintenance", "maintenance-mode", if on { "true" } else { "false" });
        self.is_in_maintenance |= set_options(world, by, [entry]) && on;
    }

    /// Sets `on-fail` of a resource's monitor to `ignore`, or back to `restart`.
    pub fn ignore_monitor(&mut self, world: &mut World, by: &str, resource: &str, on: bool) {
        // Use the unpromoted monitor: `on-fail` of the promoted one would also apply to demotion.
        let id = format!("{resource}-{}", if resource.starts_with('p') { "u" } else { "m" });
        let operation = Element::new("op").with_attr("id", &id);
        let operation = operation.with_attr("on-fail", if on { "ignore" } else { "restart" });
        let options = option::SYNC | option::XPATH;
        let command = Command::new("cib_modify", 1, options).section(&format!("//op[@id='{id}']"));
        if command_to(world, by, &command.data(operation)).is_some() && on {
            self.unheeded.insert(resource.to_owned());
        }
    }

    /// Whether the status may rightly show a resource that has failed as active.
    pub fn ignores_monitors(&self) -> bool {
        !self.unheeded.is_empty()
    }

    /// Gives a resource an agent, or a parameter's value, that it has not had before.
    pub fn edit(&mut self, world: &mut World, by: &str, resource: &str, edit: Edit) {
        self.asked += 1;
        let primitive = Element::new("primitive").with_attr("id", resource);
        let primitive = match edit {
            Edit::Agent => primitive.with_attr("type", format!("agent{}", self.asked)),
            Edit::Parameter => {
                let entry = pair(&format!("{resource}-version"), "version", &self.asked.to_string());
                let set = Element::new("instance_attributes").with_attr("id", format!("{resource}-edited"));
                primitive.with_child(set.with_child(entry))
            }
        };
        let command = Command::new("cib_modify", 1, option::SYNC | option::XPATH);
        command_to(world, by, &command.section(&format!("//primitive[@id='{resource}']")).data(primitive));
    }

    /// Gives a resource five minutes to start.
    pub fn allow_long_start(&mut self, world: &mut World, by: &str, resource: &str) {
        let start =
            Element::new("op").with_attr("id", format!("{resource}-start")).with_attr("name", "start");
        let start = start.with_attr("interval", 0).with_attr("timeout", "5min");
        let command = Command::new("cib_modify", 1, option::SYNC | option::XPATH);
        let command = command.section(&format!("//primitive[@id='{resource}']/operations"));
        command_to(world, by, &command.data(Element::new("operations").with_child(start)));
    }

    /// Enables `shutdown-lock`.
    pub fn lock_on_shutdown(&mut self, world: &mut World, by: &str) {
        self.has_shutdown_lock = true;
        let limit = pair("lock-limit", "shutdown-lock-limit", "3min");
        set_options(world, by, [pair("lock", "shutdown-lock", "true"), limit]);
    }

    /// Reprobes all resources on all nodes, as `crm_resource --refresh` does.
    pub fn refresh(&mut self, world: &mut World, by: &str) {
        world.physics.trace(world.now().instant, checker::Event::Refresh);
        let message = attrd::Message::new("operator", Body::ClearFailure(ClearFailure::default()));
        send(world, by, Service::Attrd, message.to_xml("operator"));
        let request = self.request("probe_again", "crmd").with_payload(Element::new("data_for_probe_again"));
        send(world, by, Service::Controld, request.to_xml("operator", CompatLevel::NEWEST.feature_set()));
    }

    /// Reprobes all resources on one node, as `crm_resource --refresh --node` does. `host` has a remote node's connection.
    pub fn release(&mut self, world: &mut World, host: &str, node: &str) {
        world.physics.trace(world.now().instant, checker::Event::Refresh);
        let target = Element::new("data_for_probe_again").with_attr("on_node", world.uname(node));
        let request = self.request("probe_again", "crmd").to_host(&world.uname(host)).with_payload(target);
        send(world, host, Service::Controld, request.to_xml("operator", CompatLevel::NEWEST.feature_set()));
    }

    /// Sets a cluster option.
    pub fn set_option(&mut self, world: &mut World, by: &str, name: &str, value: &str) {
        set_options(world, by, [pair(name, name, value)]);
    }

    fn request(&mut self, task: &str, to: &str) -> Envelope {
        self.asked += 1;
        Envelope::request(task, format!("{task}-{}", self.asked), to, "operator")
    }

    /// Removes a node from the daemons' caches and the CIB, as `crm_node --remove` does.
    pub fn purge(&mut self, world: &mut World, by: &str, node: &str) {
        let (name, feature_set) = (world.uname(node), CompatLevel::NEWEST.feature_set());
        let mut request = |to: &str| {
            self.request("rm_node_cache", to).with_extra("uname", &name).to_xml("operator", feature_set)
        };
        send(world, by, Service::Controld, request("crmd"));
        let body = Body::PeerRemove { host: Some(name.clone()), host_id: None, reap: Some(true) };
        send(world, by, Service::Attrd, attrd::Message::new("operator", body).to_xml("operator"));
        send(
            world,
            by,
            Service::Fenced,
            request("stonith-ng").with_attr("t", "stonith-ng").with_attr("st_op", "rm_node_cache"),
        );
        self.await_replies(world);
        let deletions = [("nodes", "node"), ("status", "node_state")].map(|(section, entry)| {
            Command::new("cib_delete", 0, option::NONE)
                .section(section)
                .data(Element::new(entry).with_attr("uname", &name))
        });
        command_to(
            world,
            by,
            &Command::new("cib_commit_transact", 1, option::SYNC).data(transaction(deletions)),
        );
    }

    /// Merges parts into the configuration, in one change.
    pub fn configure(&mut self, world: &mut World, by: &str, parts: Element) {
        command_to(
            world,
            by,
            &Command::new("cib_modify", 1, option::SYNC).section("configuration").data(parts),
        );
    }

    /// Grants the ticket or revokes it, as `crm_ticket` does.
    pub fn set_ticket(&mut self, world: &mut World, by: &str, is_granted: bool) {
        let state = Element::new("ticket_state").with_attr("id", TICKET).with_attr("granted", is_granted);
        let request = modify(world, by, "status", Element::new("tickets").with_child(state));
        if request.is_some() {
            world
                .physics
                .trace(world.now().instant, checker::Event::Ticket { name: TICKET.to_owned(), is_granted });
        }
        self.revocation = request.filter(|_| !is_granted).map(|request| (request, by.to_owned()));
        self.revoked_at = self.revoked_at.filter(|_| !is_granted);
    }

    /// Sets the remote node's attribute, as `attrd_updater --node` does.
    pub fn set_remote_attribute(&mut self, world: &mut World, by: &str) {
        let update =
            Update { host: Some(REMOTE.to_owned()), is_remote: true, ..Update::set(REMOTE_ATTRIBUTE, "1") };
        send(
            world,
            by,
            Service::Attrd,
            attrd::Message::new("operator", Body::Update(vec![update])).to_xml("operator"),
        );
    }

    /// Reverts earlier commands. May be repeated if the requests were lost.
    pub fn take_back(&mut self, world: &mut World, nodes: &[String]) {
        for node in nodes.iter().filter(|node| self.standby.contains(*node)).cloned().collect::<Vec<_>>() {
            self.standby(world, &node, &node, false);
        }
        let Some(by) = nodes.first() else { return };
        for resource in self.placed.clone() {
            self.clear(world, by, &resource);
        }
        for resource in self.unheeded.clone() {
            self.ignore_monitor(world, by, &resource, false);
        }
        if self.is_in_maintenance {
            self.maintain(world, by, false);
        }
    }

    /// Collects replies. A change may be lost if it was requested without quorum, or before a cluster-wide loss of
    /// quorum.
    pub fn listen(&mut self, world: &mut World, majority: &[String]) {
        for wish in self.waiting.values_mut() {
            wish.had_quorum &= majority.contains(&wish.by);
        }
        self.collect_replies(world);
    }

    /// Gives idle daemons the time to reply. A reply to an earlier change is judged by the disks as they are when it arrives.
    fn await_replies(&mut self, world: &mut World) {
        let end = world.now().instant + ANSWER;
        while world.now().instant < end && world.storm().is_none() {
            world.run_to_answer(end.since(world.now().instant));
            self.collect_replies(world);
        }
    }

    fn collect_replies(&mut self, world: &mut World) {
        if let Some((request, by)) = &self.revocation
            && let Some(answer) = world.take_answer(*request)
        {
            let is_done = Reply::from_xml(&answer).is_ok_and(|reply| reply.rc.is_ok());
            let is_binding = is_done && world.sole_quorum(by).is_some();
            self.revoked_at = self.revoked_at.or(is_binding.then(|| world.now().instant.elapsed()));
        }
        let answered = |request: i32| Some((request, world.take_answer(request)?));
        let answers: Vec<(i32, Element)> = self.waiting.keys().copied().filter_map(answered).collect();
        for (request, answer) in answers {
            let Some(Wish { id, by, had_quorum }) = self.waiting.remove(&request) else { continue };
            if Reply::from_xml(&answer).is_ok_and(|reply| reply.rc.is_ok()) {
                world.note("--", format_args!("{id} is acknowledged"));
                let has_it = |disk: &Disk| disk.cib.descendants().any(|e| e.id() == Some(&id));
                let disks = world.physics.disks.iter().filter(|(_, disk)| has_it(disk));
                let kept_by: BTreeSet<String> = disks.map(|(node, _)| node.clone()).collect();
                // Without quorum, another configuration may have replaced it in the meantime.
                let is_stored =
                    kept_by.contains(&by) || !kept_by.is_empty() && world.physics.is_disk_late(&by);
                let is_stored_by_quorum = world
                    .sole_quorum(&by)
                    .is_some_and(|members| members.iter().all(|it| kept_by.contains(it)));
                let unwritten = (had_quorum && !is_stored).then_some(by);
                self.changes.push(Change {
                    id,
                    had_quorum,
                    kept_by,
                    unwritten,
                    is_stored_by_quorum,
                    is_destroyed: false,
                });
            }
        }
    }

    /// Records that a node's disk is about to be replaced.
    pub fn lose_disk(&mut self, machines: &Machines, node: &str) {
        self.has_lost_disk = true;
        self.discount(node);
        for change in self.changes.iter_mut().filter(|change| machines.stores(node, &change.id)) {
            let mut others = machines.disks.keys().filter(|other| *other != node);
            change.is_destroyed |= !others.any(|other| machines.stores(other, &change.id));
        }
    }

    /// Stops counting a node's stored changes: it lost its disk, or counts for quorum while unresponsive.
    pub fn discount(&mut self, node: &str) {
        for change in &mut self.changes {
            change.kept_by.remove(node);
        }
    }

    /// Asks every node for its CIB and for the state of its controller.
    pub fn question(&mut self, world: &mut World, nodes: &[String]) -> Vec<NodeReport> {
        world.take_heard();
        let query = Command::new("cib_query", 1, option::SYNC | option::SCOPE_LOCAL).to_xml();
        let mut requests = Vec::new();
        for node in nodes {
            world.tell(node, Service::Based, register("operator", 0));
            requests.push(world.tell(node, Service::Based, query.clone()));
            let ping = Envelope::request("ping", format!("ping-{node}"), "crmd", "operator")
                .to_host(&world.uname(node));
            let ping = ping.to_xml("operator", CompatLevel::NEWEST.feature_set());
            world.tell(node, Service::Controld, ping);
        }
        self.await_replies(world);
        let heard = world.take_heard();
        let state = |node: &String| {
            let reply = heard.iter().filter(|(from, _)| from == node);
            let payloads = reply.filter_map(|(_, message)| Envelope::from_xml(message).ok()?.payload);
            payloads.filter_map(|payload| payload.attr("crmd_state").map(str::to_owned)).next()
        };
        let mut testify = |(node, request): (&String, Option<i32>)| {
            let answer = request.and_then(|request| world.take_answer(request));
            let cib = answer.and_then(|answer| Reply::from_xml(&answer).ok()?.data);
            NodeReport { node: node.clone(), cib, state: state(node) }
        };
        nodes.iter().zip(requests).map(&mut testify).collect()
    }
}

fn pair(id: &str, name: &str, value: &str) -> Element {
    Element::new("nvpair").with_attr("id", id).with_attr("name", name).with_attr("value", value)
}

/// Returns the constraint IDs that `crm_resource` uses.
fn constraints(resource: &str) -> [String; 2] {
    [format!("cli-prefer-{resource}"), format!("cli-ban-{resource}")]
}

/// Sets cluster options. Returns whether the request could be sent.
fn set_options<const N: usize>(world: &mut World, by: &str, entries: [Element; N]) -> bool {
    let set = Element::new("cluster_property_set").with_attr("id", "options").with_children(entries);
    modify(world, by, "crm_config", set).is_some()
}

fn modify(world: &mut World, by: &str, section: &str, entry: Element) -> Option<i32> {
    command_to(world, by, &modification(section, entry))
}

fn modification(section: &str, entry: Element) -> Command {
    let data = Element::new(section.to_owned()).with_child(entry);
    Command::new("cib_modify", 1, option::SYNC | option::CAN_CREATE).section(section).data(data)
}

fn command_to(world: &mut World, by: &str, command: &Command) -> Option<i32> {
    command_as("operator", world, by, command)
}

fn command_as(client: &str, world: &mut World, by: &str, command: &Command) -> Option<i32> {
    // Call IDs must be unique to match replies to requests.
    let call = send(world, by, Service::Based, register(client, 0))?;
    send(world, by, Service::Based, command.to_xml().with_attr("cib_callid", call))
}

/// Sends a request that may abort a transition.
fn send(world: &mut World, by: &str, service: Service, message: Element) -> Option<i32> {
    world.physics.trace(world.now().instant, checker::Event::Change);
    world.tell(by, service, message)
}
