// SPDX-License-Identifier: GPL-2.0-or-later
//! What was changed and who may run something is still known when nodes have parted, met and been restarted.

use super::super::lineage::Lineage;
use super::*;

impl Cluster {
    /// These nodes form a ring. It has quorum if they are most.
    fn ring(&mut self, ring: u64, nodes: &[usize]) {
        let quorate = nodes.len() * 2 > self.nodes.len();
        for &index in nodes {
            let nodes = nodes.iter().map(|&index| Member::new(self.node(index), true, true)).collect();
            self.feed(index, Input::Membership(Membership { generation: ring, ring, quorate, nodes }));
        }
    }

    /// What was said is heard by these nodes only. What they answer is left on its way.
    fn deliver_to(&mut self, side: &[usize]) {
        for (from, _, message) in std::mem::take(&mut self.order) {
            let from = self.node(from);
            for &index in side {
                let (from, message) = (from.clone(), message.clone());
                self.feed(index, Input::ClusterMessage { from, message });
            }
        }
    }

    /// A resource is created on one side of a split.
    fn create_apart(&mut self, side: &[usize], name: &str) {
        self.say(side[0], create(name).to_xml(), true);
        self.deliver_to(side);
    }

    /// A node sends its CIB to all, as in a join. It is on its way then; the number of the request is given back.
    fn send_to_all(&mut self, index: usize) -> i32 {
        let sync = Command::new("cib_sync", 3, option::SYNC).host(&self.nodes[index].name).to_xml();
        self.say(index, sync, true)
    }

    /// The same, and all get it.
    fn sync(&mut self, index: usize) {
        self.send_to_all(index);
        self.deliver();
    }

    fn has(&self, index: usize, name: &str) -> bool {
        self.nodes[index].core.cib().descendants().any(|e| e.id() == Some(name))
    }
}

/// All who knew what a lost node runs may be restarted before it is fenced.
#[test]
fn who_may_run_something_is_noted_on_disk() {
    let mut cluster = Cluster::joined(3);
    let noted =
        |cluster: &Cluster| cluster.nodes[0].notes_on_disk.quorum_record.as_ref().map(ToString::to_string);
    let state = |id: u32, word: &str, crmd: &str| {
        let state = Element::new("node_state").with_attr("id", id).with_attr("crmd", crmd);
        let state = state.with_attr("join", word).with_attr("expected", word);
        Command::new("cib_modify", 8, option::CAN_CREATE).section("status").data(state)
    };
    let meet = |cluster: &mut Cluster, ring: u64, nodes: &[usize], quorate: bool| {
        let members = nodes.iter().map(|&index| Member::new(cluster.node(index), true, true)).collect();
        cluster.feed(0, Input::Membership(Membership { generation: ring, ring, quorate, nodes: members }));
    };
    meet(&mut cluster, 12, &[0, 1, 2], true);
    for id in 1..=3 {
        cluster.call(0, state(id, "member", "online"));
    }
    assert_eq!(noted(&cluster).as_deref(), Some("12/0 1 2 3"));
    // One is lost: that it is, is no proof of what it does.
    meet(&mut cluster, 16, &[0, 1], true);
    cluster.call(0, state(3, "member", "offline"));
    assert_eq!(noted(&cluster).as_deref(), Some("16/0 1 2 3"));
    cluster.call(0, state(3, "down", "offline"));
    assert_eq!(noted(&cluster).as_deref(), Some("16/0 1 2"), "it was fenced");
    // What is known without quorum is not for others.
    meet(&mut cluster, 20, &[0], false);
    cluster.call(0, state(2, "down", "offline"));
    assert_eq!(noted(&cluster).as_deref(), Some("16/0 1 2"));
    // Nor does it count against those who had quorum: a copy of it from nodes that were apart does not make it forgotten.
    meet(&mut cluster, 24, &[0, 2], true);
    cluster.nodes[2].core.cib = ::cib::empty(CompatLevel::NEWEST).with_attr("epoch", 9);
    cluster.sync(2);
    assert_eq!(noted(&cluster).as_deref(), Some("24/0 1 2"));
}

/// In maintenance, a node may be shut down with services left running. Who comes later must not start them elsewhere.
#[test]
fn what_was_left_running_is_noted_on_disk() {
    let mut cluster = Cluster::joined(2);
    let state = |id: u32, word: &str, last: [&str; 2]| {
        let state = Element::new("node_state").with_attr("id", id).with_attr("uname", format!("node{id}"));
        let state = state.with_attr("crmd", if word == "member" { "1" } else { "0" });
        let state = state.with_attr("join", word).with_attr("expected", word);
        let operation = |[name, rc]: [&str; 2], call: u32| {
            let operation = Element::new("lrm_rsc_op").with_attr("id", format!("{name}_{call}"));
            operation.with_attr("operation", name).with_attr("rc-code", rc).with_attr("call-id", call)
        };
        let resource = |id: &str, last| {
            let operations = [operation(["start", "0"], 9), operation(last, 10)];
            Element::new("lrm_resource").with_attr("id", id).with_children(operations)
        };
        let resources = Element::new("lrm_resources").with_child(resource("a", last));
        let resources = resources.with_child(resource("b", ["stop", "0"]));
        state.with_child(Element::new("lrm").with_attr("id", id).with_child(resources))
    };
    let write = |cluster: &mut Cluster, state: Element| {
        cluster.call(0, Command::new("cib_modify", 8, option::CAN_CREATE).section("status").data(state));
    };
    let noted = |cluster: &Cluster| {
        let left = cluster.nodes[1].notes_on_disk.left.clone();
        let left = left.iter().flat_map(Element::descendants).filter_map(Element::id).map(str::to_owned);
        left.collect::<Vec<_>>().join(" ")
    };
    write(&mut cluster, state(3, "member", ["monitor", "0"]));
    assert_eq!(noted(&cluster), "", "it is there");
    let maintain = |cluster: &mut Cluster, on: bool| {
        let text = format!(
            "<crm_config><cluster_property_set id='o'><nvpair id='m' name='maintenance-mode' value='{on}'/>\
             </cluster_property_set></crm_config>"
        );
        let command = Command::new("cib_modify", 8, option::CAN_CREATE).section("crm_config");
        cluster.call(0, command.data(xml::parse(&text).unwrap()));
    };
    maintain(&mut cluster, true);
    assert_eq!(noted(&cluster), "3 3 a start_9 monitor_10", "nobody may see it go");
    maintain(&mut cluster, false);
    assert_eq!(noted(&cluster), "");
    let lost = state(3, "down", ["monitor", "0"]).with_attr("expected", "member");
    write(&mut cluster, lost);
    assert_eq!(noted(&cluster), "3 3 a start_9 monitor_10", "it was lost");
    write(&mut cluster, state(3, "down", ["monitor", "0"]));
    assert_eq!(noted(&cluster), "3 3 a start_9 monitor_10");

    // The manager starts again, and knows the status no more.
    let notes = cluster.nodes[1].notes_on_disk.clone();
    cluster.nodes[1].core =
        Based::new(Config { notes: notes.clone(), ..config(::cib::empty(CompatLevel::NEWEST)) });
    cluster.connect(1, "cib_rw");
    assert_eq!(cluster.nodes[1].core.metadata().left, notes.left, "it tells the DC");
    cluster.meet(1);
    let bare = Element::new("node_state").with_attr("id", 3).with_attr("crmd", "0");
    let change = Command::new("cib_modify", 8, option::CAN_CREATE | option::SCOPE_LOCAL);
    cluster.call(1, change.section("status").data(bare));
    assert_eq!(noted(&cluster), "3 3 a start_9 monitor_10", "that says nothing of what runs there");
    cluster.sync(0);
    assert_eq!(noted(&cluster), "3 3 a start_9 monitor_10");
    let said = cluster.nodes[0].core.metadata().left;
    assert!(said.is_some(), "the others may go on with the CIB of somebody who does not know it");

    write(&mut cluster, state(3, "down", ["stop", "0"]));
    assert_eq!(noted(&cluster), "");
    write(&mut cluster, state(3, "down", ["monitor", "0"]));
    let state = Element::new("node_state").with_attr("id", 3);
    cluster.call(0, Command::new("cib_delete", 8, option::NONE).section("status").data(state));
    assert_eq!(noted(&cluster), "", "it was fenced");
}

/// Its configuration may be newer all the same.
#[test]
fn who_has_just_started_makes_the_others_forget_nothing() {
    let mut cluster = Cluster::joined(2);
    let state = "<node_state id='3' uname='node3' crmd='0' join='down' expected='down'><lrm id='3'><lrm_resources>\
                 <lrm_resource id='a'><lrm_rsc_op id='o' operation='start' rc-code='0' call-id='9'/></lrm_resource>\
                 </lrm_resources></lrm></node_state>";
    let write = Command::new("cib_modify", 8, option::CAN_CREATE).section("status");
    cluster.call(0, write.data(xml::parse(state).unwrap()));
    cluster.sync(0);
    // Only what is new would be done again when a CIB comes.
    cluster.pass(Duration::from_secs(10));
    cluster.call(0, create("p"));
    let known = cluster.nodes[0].core.metadata();
    assert!(known.left.is_some() && !known.is_partial);

    let newer = ::cib::empty(CompatLevel::NEWEST).with_attr("epoch", 9);
    cluster.nodes[1].core = Based::new(config(newer));
    cluster.connect(1, "cib_rw");
    cluster.meet(1);
    // Until the join, nobody mends that they differ.
    assert!(cluster.call(1, Command::new("cib_master", 2, option::NONE)).rc.is_ok());
    cluster.pass(Duration::from_secs(5));
    assert!(!cluster.agree());
    assert_eq!(cluster.nodes[0].core.metadata(), known);

    // It is asked for its CIB alone, as by a manager that knows nothing of this.
    let asked = Element::new("cib_command").with_attr("cib_op", "cib_sync_one").with_attr("src", "node1");
    cluster.nodes[1].core.send_copy(&asked, Some("node1"));
    cluster.feed(1, Input::Tick);
    cluster.deliver();
    assert!(cluster.nodes[0].core.cib().descendants().all(|element| element.name() != "lrm"));
    let metadata = cluster.nodes[0].core.metadata();
    assert_eq!((metadata.left, metadata.is_partial), (known.left, true), "the next join needs it");
}

/// What was changed without quorum is not agreed on because one more node has it.
#[test]
fn a_copy_for_one_node_is_agreed_on_by_nobody() {
    let mut cluster = Cluster::joined(3);
    cluster.sees(0, &[0], false);
    cluster.call(0, create("p"));
    cluster.sees(0, &[0, 1, 2], true);
    let agreed = |cluster: &Cluster, index: usize| cluster.nodes[index].core.metadata().agreed;
    assert_eq!(agreed(&cluster, 0).as_deref(), Some("0.0.0"));

    cluster.nodes[1].core.cib = ::cib::empty(CompatLevel::NEWEST);
    let asked = Element::new("cib_command").with_attr("cib_op", "cib_sync_one").with_attr("src", "node2");
    cluster.nodes[0].core.send_copy(&asked, Some("node2"));
    cluster.feed(0, Input::Tick);
    cluster.deliver();
    assert_eq!(agreed(&cluster, 1), agreed(&cluster, 0));
}

/// Before the DC's join, each makes a change to the CIB that it has, and not all of those last.
#[test]
fn nothing_is_acknowledged_before_it_is_in_the_cib_of_all() {
    let change = || {
        let mut cluster = Cluster::joined(3);
        for index in 0..3 {
            cluster.nodes[index].core.lineage = Lineage::default();
            cluster.meet(index);
        }
        cluster.say(0, create("p").to_xml(), true);
        cluster.deliver();
        assert!(cluster.has(0, "p"));
        assert!(cluster.nodes[0].heard.is_empty());
        cluster
    };
    let answer = |cluster: &Cluster| {
        let answers = cluster.nodes[0].heard.iter().filter(|(_, request, _)| *request == Some(1));
        answers.map(|(_, _, answer)| Reply::from_xml(answer).unwrap().rc).collect::<Vec<_>>()
    };

    let mut cluster = change();
    cluster.sync(1);
    assert_eq!(answer(&cluster), [LegacyRc::OK], "whose CIB is taken has made the change, too");

    // Those who had made it are gone, and somebody has come whose CIB is newer.
    let mut cluster = change();
    cluster.sees(0, &[0], false);
    assert_eq!(answer(&cluster), [LegacyRc::OK], "without quorum nobody can promise more");
    let mut cluster = change();
    cluster.sees(0, &[0, 1], true);
    assert!(answer(&cluster).is_empty());
    cluster.sees(0, &[0, 1, 2], true);
    cluster.nodes[2].core.cib = ::cib::empty(CompatLevel::NEWEST).with_attr("epoch", 9);
    cluster.sync(2);
    assert_eq!(answer(&cluster), [LegacyRc::EAGAIN]);

    // One that had made it has taken the CIB of somebody who came later. That was refused here.
    let mut cluster = change();
    cluster.sees(0, &[0, 1], true);
    cluster.sees(0, &[0, 1, 2], true);
    cluster.nodes[2].core.cib = ::cib::empty(CompatLevel::NEWEST);
    cluster.send_to_all(2);
    cluster.deliver_to(&[0]);
    assert!(cluster.has(0, "p"));
    cluster.order.clear();
    cluster.nodes[1].core.cib = ::cib::empty(CompatLevel::NEWEST).with_attr("epoch", 9);
    cluster.sync(1);
    assert!(!cluster.has(0, "p"));
    assert_eq!(answer(&cluster), [LegacyRc::EAGAIN]);

    // There is no DC.
    let mut cluster = change();
    cluster.pass(Duration::from_secs(9));
    assert!(answer(&cluster).is_empty());
    cluster.pass(Duration::from_secs(1));
    assert_eq!(answer(&cluster), [LegacyRc::OK]);
}

/// Somebody who knows neither asks both sides for their CIBs, and each sends its own to all.
#[test]
fn what_one_has_changed_alone_does_not_undo_what_the_others_agreed_on() {
    let mut cluster = Cluster::joined(3);
    cluster.ring(4, &[0, 1, 2]);
    cluster.call(0, create("first"));
    cluster.ring(8, &[0, 1]);
    cluster.ring(8, &[2]);
    cluster.create_apart(&[0, 1], "agreed");
    for name in ["alone", "alone-2", "alone-3"] {
        cluster.create_apart(&[2], name);
    }
    cluster.ring(12, &[0, 1, 2]);
    // Nobody has asked the others, who have to speak for themselves.
    cluster.sync(2);
    assert!(cluster.agree() && cluster.has(2, "agreed") && !cluster.has(2, "alone"));
}

/// Both sides refuse a CIB that comes late. That of the side without quorum counts more than the last one that all were given.
#[test]
fn an_objection_to_a_cib_that_was_refused_undoes_nothing() {
    let mut cluster = Cluster::joined(3);
    cluster.ring(4, &[0, 1, 2]);
    cluster.call(0, create("first"));
    cluster.sync(0);
    cluster.send_to_all(1);
    let late = std::mem::take(&mut cluster.order);
    cluster.ring(8, &[0, 1]);
    cluster.ring(8, &[2]);
    cluster.create_apart(&[0, 1], "agreed");
    cluster.create_apart(&[2], "alone");
    cluster.ring(12, &[0, 1, 2]);
    cluster.order = late;
    cluster.deliver();
    assert!(cluster.nodes[2].logged.iter().any(|(_, line)| line.starts_with("Sending all nodes our CIB")));
    assert!(cluster.has(0, "agreed") && !cluster.has(0, "alone"));
}

/// The nodes that took the DC's choice go on at once, and the one that knows better is heard after that.
#[test]
fn an_objection_that_wins_keeps_what_was_acknowledged_meanwhile() {
    let mut cluster = Cluster::joined(3);
    cluster.ring(4, &[0, 1, 2]);
    cluster.call(0, create("first"));
    cluster.ring(8, &[0]);
    cluster.ring(8, &[1, 2]);
    cluster.create_apart(&[1, 2], "better");
    cluster.ring(12, &[0, 1, 2]);
    cluster.send_to_all(0);
    cluster.deliver_to(&[0, 1, 2]);
    let objections = std::mem::take(&mut cluster.order);
    assert!(cluster.call(0, create("meanwhile")).rc.is_ok());
    assert!(!cluster.has(0, "better"));
    cluster.order = objections;
    cluster.deliver();
    assert!((0..3).all(|index| cluster.has(index, "better") && cluster.has(index, "meanwhile")));
}

/// Changes go on while a copy is on its way.
#[test]
fn a_copy_for_all_takes_nothing_back() {
    let mut cluster = Cluster::joined(3);
    cluster.call(0, create("old"));
    cluster.nodes[2].core.cib = ::cib::empty(CompatLevel::NEWEST);
    cluster.nodes[0].heard.clear();
    let request = cluster.send_to_all(0);
    cluster.say(2, create("new").to_xml(), true);
    cluster.deliver();
    assert!(cluster.agree());
    for name in ["old", "new"] {
        assert!(cluster.has(2, name), "{name}");
    }
    let answers: Vec<_> =
        cluster.nodes[0].heard.iter().filter(|(_, number, _)| *number == Some(request)).collect();
    assert_eq!(answers.len(), 1);
    assert!(Reply::from_xml(&answers[0].2).unwrap().rc.is_ok());
}

/// Its sender has made the changes that came before it, and must count them as all others do.
#[test]
fn a_copy_that_comes_back_does_not_make_its_sender_forget_when_the_cib_was_changed() {
    let mut cluster = Cluster::joined(3);
    cluster.ring(4, &[0, 1, 2]);
    cluster.sync(0);
    cluster.call(0, create("old"));
    cluster.ring(8, &[0, 1, 2]);
    cluster.send_to_all(0);
    let late = std::mem::take(&mut cluster.order);
    cluster.call(1, create("new"));
    cluster.order = late;
    cluster.deliver();
    assert!(cluster.agree());
    let changed: Vec<_> = cluster.nodes.iter().map(|node| node.core.quorum_record.config_term).collect();
    assert_eq!(changed, [8; 3]);
}

/// It is part of the status, which ACLs may hide, and may be megabytes.
#[test]
fn only_a_controller_that_joins_is_told_what_was_left_running() {
    let left = xml::parse("<status><node_state id='3' uname='hidden'/></status>").ok();
    let is_told = |name: &str, privileged: bool, op: &str, options: u32| {
        let notes = Notes { left: left.clone(), ..Notes::default() };
        let mut cluster = Cluster::of(vec![Config { notes, ..config(::cib::empty(CompatLevel::NEWEST)) }]);
        cluster.join(0);
        let credentials = credentials(if privileged { "hacluster" } else { "guest" }, privileged);
        cluster.feed(0, Input::ClientConnected { client: CLIENT, channel: "cib_rw", credentials });
        cluster.say(0, register(name, 1), true);
        assert!(cluster.call(0, Command::new(op, 2, options)).rc.is_ok());
        cluster.nodes[0].heard.iter().any(|(.., answer)| answer.to_string().contains("hidden"))
    };
    assert!(is_told("crmd", true, "cib_query", option::NO_CHILDREN));
    assert!(!is_told("crmd", true, "cib_query", option::NONE));
    assert!(!is_told("crmd", false, "cib_query", option::NO_CHILDREN));
    assert!(!is_told("cibadmin", false, "ping", option::NONE));
}

#[test]
fn what_a_full_disk_has_refused_is_written_when_there_is_room() {
    let mut cluster = Cluster::joined(1);
    cluster.nodes[0].disk = Some(Err("No space left on device".to_owned()));
    assert_eq!(cluster.call(0, create("p")).rc, LegacyRc::EIO);
    let tries_in_a_minute = |cluster: &mut Cluster| {
        cluster.nodes[0].written.clear();
        (0..60).for_each(|_| cluster.pass(Duration::from_secs(1)));
        cluster.nodes[0].written.len()
    };
    assert_eq!(tries_in_a_minute(&mut cluster), 1);
    cluster.nodes[0].disk = Some(Ok(()));
    assert_eq!(tries_in_a_minute(&mut cluster), 1);
    assert!(cluster.nodes[0].written[0].descendants().any(|e| e.id() == Some("p")));
    assert_eq!(tries_in_a_minute(&mut cluster), 0);
}

/// Who removes the last resource means it.
#[test]
fn a_cib_is_blank_until_it_has_had_a_resource() {
    let mut cluster = Cluster::joined(1);
    let is_blank_after_restart = |cluster: &Cluster| {
        let (notes, cib) = (cluster.nodes[0].notes_on_disk.clone(), cluster.nodes[0].core.cib().clone());
        Based::new(Config { notes, ..config(cib) }).metadata().is_blank
    };
    assert!(cluster.call(0, Command::new("cib_bump", 2, option::NONE)).rc.is_ok());
    assert_eq!(is_blank_after_restart(&cluster), Some(true));
    cluster.call(0, create("p"));
    assert!(cluster.call(0, Command::new("cib_erase", 2, option::NONE)).rc.is_ok());
    assert_eq!(is_blank_after_restart(&cluster), Some(false));
}

#[test]
fn a_removed_node_is_dropped_from_the_record_though_the_status_lacks_it() {
    let mut cib = ::cib::empty(CompatLevel::NEWEST);
    let node = Element::new("node").with_attr("id", 3).with_attr("uname", "node3");
    cib.child_or_insert("configuration").child_or_insert("nodes").push(node.clone());
    let notes = Notes { quorum_record: "8/8 2 3".parse().ok(), ..Notes::default() };
    let mut cluster = Cluster::of(vec![Config { notes, ..config(cib) }]);
    cluster.join(0);
    cluster.connect(0, "cib_rw");
    cluster.ring(12, &[0]);
    assert!(
        cluster.call(0, Command::new("cib_delete", 8, option::NONE).section("nodes").data(node)).rc.is_ok()
    );
    assert_eq!(cluster.nodes[0].notes_on_disk.quorum_record.as_ref().unwrap().nodes, [2].into());
}
