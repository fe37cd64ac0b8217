// SPDX-License-Identifier: GPL-2.0-or-later
//! Tests of the journal's files, of their replication, and of the recorder's queue and answers.

use super::*;
use crate::core::HistoryQuery;
use history::line::{self, Line};
use history::observe::Commit;
use history::replication::{Journal, MARK, Replicator};
use history::request::{Cursor, Page};
use history::{Fact, NodeChange};
use model::Instant;
use std::fs;
use tempfile::{TempDir, tempdir};
use xml::Element;

/// Returns one line for each of these seconds.
fn lines(seconds: impl IntoIterator<Item = i64>) -> Vec<String> {
    let fact = Fact::Node { name: "<n \"1\">", change: NodeChange::Online };
    seconds.into_iter().map(|second| line::write(second * 1_000_000, second.unsigned_abs(), &fact)).collect()
}

fn content(store: &Store) -> Vec<String> {
    let mut all = Vec::new();
    for &hour in store.hours().keys() {
        store.read(Cursor { hour, offset: 0 }, &mut |line| {
            all.push(line.to_owned());
            true
        });
    }
    all.sort_by_key(|text| Line::parse(text).unwrap().at_us);
    all
}

fn store(bytes_max: u64, lines: &[String]) -> (TempDir, Store) {
    let folder = tempdir().unwrap();
    let mut store = Store::with_limit(folder.path().to_owned(), bytes_max);
    assert_eq!(store.append(lines), Some(lines.len()));
    (folder, store)
}

/// Runs the protocol from an offer of the first node, and returns the bytes sent.
fn replicate(stores: &mut [Store]) -> usize {
    exchange(stores, 1).iter().sum()
}

/// Runs the protocol from the offers of so many nodes until it is at rest, and returns the size of each message.
fn exchange(stores: &mut [Store], offers: usize) -> Vec<usize> {
    exchange_among(stores.iter().map(|_| Replicator::default()).collect(), stores, offers)
}

fn exchange_among(mut nodes: Vec<Replicator>, stores: &mut [Store], offers: usize) -> Vec<usize> {
    let names: Vec<Arc<str>> = (0..stores.len()).map(|index| index.to_string().into()).collect();
    let (mut now, mut sizes) = (Instant::default(), Vec::new());
    for (node, position) in nodes[..offers].iter_mut().zip(0..) {
        node.members_changed(now + Duration::from_millis(7) * (position % 5), position);
    }
    for _ in 0..10_000 {
        let sent: Vec<_> =
            (0..nodes.len()).map(|from| (from, nodes[from].poll(now, &stores[from]))).collect();
        if sent.iter().all(|(_, messages)| messages.is_empty()) {
            let Some(next) = nodes.iter().filter_map(Replicator::deadline).min() else { return sizes };
            now = next;
        }
        for (from, (to, message)) in
            sent.into_iter().flat_map(|(from, all)| all.into_iter().map(move |it| (from, it)))
        {
            let text = xml::write_compact(&message);
            assert!(text.len() < 128 << 10);
            sizes.push(text.len());
            for index in
                (0..nodes.len()).filter(|it| *it != from && to.as_ref().is_none_or(|to| *to == names[*it]))
            {
                nodes[index].receive(now, &names[from], &xml::parse(&text).unwrap(), &mut stores[index]);
            }
        }
    }
    panic!("the protocol does not come to rest");
}

#[test]
fn journals_become_their_union_and_only_differences_are_sent() {
    let (_folders, mut stores): (Vec<_>, Vec<_>) =
        [0..0, 0..3000, 2000..8000].map(|it| store(1 << 24, &lines(it))).into_iter().unzip();
    replicate(&mut stores);
    assert!(stores.iter().all(|store| content(store) == lines(0..8000)));
    assert!(replicate(&mut stores) < 300);
    stores[1].append(&lines([8000]));
    assert!(replicate(&mut stores) < 30_000);
    assert!(stores.iter().all(|store| content(store) == lines(0..8001)));
}

#[test]
fn a_duplicate_is_recognized_however_late_it_comes() {
    let (_folder, mut store) = store(1 << 20, &lines([0, 60, 120, 180]));
    for (seconds, added) in [([120, 180], 0), ([60, 61], 1), ([600, 0], 1), ([61, 600], 0)] {
        assert_eq!(store.append(&lines(seconds)), Some(added), "{seconds:?}");
    }
    assert_eq!(content(&store), lines([0, 60, 61, 120, 180, 600]));
}

/// Returns so many lines of one minute.
fn burst(count: i64) -> Vec<String> {
    let fact = Fact::Node { name: "n1", change: NodeChange::Online };
    (0..count).map(|at_us| line::write(at_us, at_us.unsigned_abs(), &fact)).collect()
}

#[test]
fn one_missing_line_does_not_cost_its_whole_minute() {
    let (_folders, mut stores): (Vec<_>, Vec<_>) =
        [3000, 3001].map(|it| store(1 << 24, &burst(it))).into_iter().unzip();
    let bytes = replicate(&mut stores);
    assert!(stores.iter().all(|store| content(store) == burst(3001)));
    assert!(bytes < 20_000, "{bytes}");
}

#[test]
fn a_pull_of_an_earlier_release_gets_whole_minutes() {
    let ((_folder, mut store), mut node) = (store(1 << 20, &burst(100)), Replicator::default());
    let pull =
        format!("<m {MARK}='pull'><cib_calldata><pull hour='0' offset='0' minutes='1'/></cib_calldata></m>");
    node.receive(Instant::default(), &"peer".into(), &xml::parse(&pull).unwrap(), &mut store);
    let (_, page) = node.poll(Instant::default(), &store).remove(0);
    assert_eq!(xml::write_compact(&page).matches("<line ").count(), 100);
}

#[test]
fn the_traffic_of_many_different_journals_is_about_linear() {
    for (count, offers) in [(8, 1), (8, 8), (32, 1), (32, 32)] {
        let (_folders, mut stores): (Vec<_>, Vec<_>) =
            (0..count).map(|it| store(1 << 20, &lines([it]))).unzip();
        let messages = exchange(&mut stores, offers).len();
        assert!(stores.iter().all(|store| content(store) == lines(0..count)));
        assert!(messages <= 14 * stores.len(), "{messages} among {count} nodes");
    }
}

#[test]
fn the_traffic_for_one_returning_node_does_not_grow_with_the_cluster() {
    for (count, returning) in [(8, 0), (8, 7), (32, 0), (32, 2), (32, 20)] {
        let (_folders, mut stores): (Vec<_>, Vec<_>) =
            (0..count).map(|it| store(1 << 20, &lines(if it == returning { 0..5 } else { 3..9 }))).unzip();
        let messages = exchange(&mut stores, count).len();
        assert!(stores.iter().all(|store| content(store) == lines(0..9)));
        assert!(messages <= 25, "{messages} among {count} nodes, for node {returning}");
        assert_eq!(exchange(&mut stores, count).len(), 1, "equal journals need one offer");
    }
}

#[test]
fn a_restarted_cluster_needs_one_small_push_from_each_node_and_one_offer() {
    // The nodes have stopped one after the other, each with a last line of its own.
    let (_folders, mut stores): (Vec<_>, Vec<_>) =
        (0..16).map(|it| store(1 << 20, &lines((0..500 + 5 * it).chain([1000 + it])))).unzip();
    let nodes = stores.iter().map(|store| Replicator::resume(Instant::default(), store)).collect();
    let sizes = exchange_among(nodes, &mut stores, 16);
    assert!(stores.iter().all(|store| content(store) == lines((0..575).chain(1000..1016))));
    assert!(sizes.len() == 17 && sizes.iter().all(|size| *size < 8 << 10), "{sizes:?}");
}

#[test]
fn new_members_postpone_a_push_for_a_limited_time() {
    let pushed_after = |busy_tenths: u32| {
        let ((_folder, store), mut node) = (store(1 << 20, &[]), Replicator::default());
        node.observed(Instant::default(), "line".to_owned());
        let time = |tenth| Instant::since_origin(Duration::from_millis(100) * tenth);
        (0..100).find(|&tenth| {
            node.members_changed(time(busy_tenths.min(tenth)), 0);
            node.poll(time(tenth), &store).iter().any(|(_, message)| message.attr(MARK) == Some("push"))
        })
    };
    assert_eq!([0, 20, 100].map(pushed_after), [10, 30, 40].map(Some));
}

#[test]
fn random_journals_become_their_union_although_some_nodes_keep_nothing() {
    for seed in 0..40 {
        let mut rng = rng::Rng::new(seed);
        // Few kinds, so that offers are omitted; two hours, so that not everything is pushed.
        let kinds = [&[][..], &[1], &[2, 3601], &[1, 3602], &[3, 3603]];
        let chosen = Vec::from_iter((0..4 + rng.below(8)).map(|_| kinds[rng.below(kinds.len())]));
        let limit = |kind: &[i64]| if kind.is_empty() && seed % 2 == 0 { 0 } else { 1 << 20 };
        let (_folders, mut stores): (Vec<_>, Vec<_>) =
            chosen.iter().map(|kind| store(limit(kind), &lines(kind.iter().copied()))).unzip();
        exchange(&mut stores, chosen.len());
        let union = lines(std::collections::BTreeSet::from_iter(chosen.concat()));
        for (store, kind) in stores.iter().zip(&chosen).filter(|(_, kind)| limit(kind) > 0) {
            assert_eq!(content(store), union, "seed {seed}: {kind:?} among {chosen:?}");
        }
    }
}

#[test]
fn a_peers_equal_offer_does_not_replace_a_retry() {
    let offers_after = |note: fn(&mut Replicator, Instant)| {
        let ((_folder, mut store), later) =
            (store(1 << 20, &[]), Instant::since_origin(Duration::from_secs(60)));
        let [mut node, mut peer] = [(); 2].map(|()| Replicator::default());
        note(&mut node, Instant::default());
        note(&mut peer, Instant::default());
        let (_, offer) = peer.poll(later, &store).remove(0);
        node.receive(later, &"peer".into(), &offer, &mut store);
        node.poll(later, &store).len()
    };
    assert_eq!([offers_after(Replicator::may_differ), offers_after(Replicator::missed)], [0, 1]);
}

#[test]
fn an_offer_follows_the_pushes() {
    let ((_folder, store), mut node) = (store(1 << 20, &[]), Replicator::default());
    let mut kinds = Vec::new();
    for tenth in 0..100 {
        let now = Instant::since_origin(Duration::from_millis(100) * tenth);
        if [0, 12].contains(&tenth) {
            node.observed(now, "line".to_owned());
        }
        kinds.extend(node.poll(now, &store).iter().filter_map(|(_, it)| it.attr(MARK).map(str::to_owned)));
    }
    assert_eq!(kinds, ["push", "push", "offer"]);
}

#[test]
fn new_lines_postpone_an_offer_for_a_limited_time() {
    let offered_after = |busy_tenths: u32| {
        let ((_folder, mut store), mut node) = (store(1 << 20, &[]), Replicator::default());
        node.may_differ(Instant::default());
        (0..100).find(|&tenth| {
            store.append(&lines([busy_tenths.min(tenth).into()]));
            !node.poll(Instant::since_origin(Duration::from_millis(100) * tenth), &store).is_empty()
        })
    };
    assert_eq!([0, 20, 100].map(offered_after), [15, 23, 45].map(Some));
}

#[test]
fn the_oldest_hours_are_deleted_and_not_copied_again() {
    let hours = |range: std::ops::Range<i64>| lines(range.map(|hour| hour * 3600));
    let ((folder, small), (_other, large)) = (store(8 << 12, &hours(0..20)), store(1 << 20, &hours(0..21)));
    let mut stores = [small, large];
    replicate(&mut stores);
    assert_eq!(content(&stores[0]), hours(13..21));
    assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 8);
    assert_eq!(stores[0].append(&lines(72_001..73_000)), None, "one hour has a limit");
    assert!(stores[0].hours().len() > 4);
}

#[test]
fn a_journal_that_is_torn_anywhere_is_repaired() {
    let (folder, _) = store(1 << 20, &lines(0..3));
    let path = folder.path().join(line::file_name(0));
    let intact = fs::read(&path).unwrap();
    for (length, tail) in (0..intact.len()).flat_map(|length| [(length, &b""[..]), (length, b"\0\0\xff\n")]) {
        fs::write(&path, [&intact[..length], tail].concat()).unwrap();
        let mut store = Store::open(folder.path().to_owned());
        assert!(lines(0..3).starts_with(&content(&store)));
        store.append(&lines(0..3)).unwrap();
        assert_eq!(fs::read(&path).unwrap(), intact);
    }
}

#[test]
fn events_that_a_full_disk_has_lost_are_copied_later() {
    let ((folder, mut full), (_other, peer)) = (store(1 << 20, &[]), store(1 << 20, &lines(0..3)));
    let path = folder.path().join(line::file_name(0));
    std::os::unix::fs::symlink("/dev/full", &path).unwrap();
    assert_eq!(full.append(&lines(0..3)), None);
    assert!(full.failure().unwrap().contains("No space left"));
    fs::remove_file(path).unwrap();
    let mut stores = [full, peer];
    replicate(&mut stores);
    assert_eq!((content(&stores[0]), stores[0].failure()), (lines(0..3), None));
}

fn start(folder: &TempDir) -> (Queue, Receiver<HistoryEvent>) {
    let (sender, events) = mpsc::channel();
    let output = move |_, event| drop(sender.send(event));
    (Queue::start(folder.path().to_owned(), Box::new(output), Box::new(|| None)), events)
}

#[test]
fn a_hung_disk_drops_events_instead_of_blocking() {
    let folder = tempdir().unwrap();
    let path = folder.path().join(line::file_name(0));
    nix::unistd::mkfifo(&path, nix::sys::stat::Mode::S_IRWXU).unwrap();
    let (queue, _events) = start(&folder);
    let job =
        || (EffectId(0), Box::new(HistoryJob::Local { at_us: 0, node: "n1".into(), change: NodeChange::Dc }));
    assert_eq!((0..2 * QUEUE_MAX).filter(|_| queue.push(job())).count(), QUEUE_MAX);
}

fn cib(public: &str, private: &str) -> Element {
    let resource = |id, note| format!("<primitive id='{id}' class='lsb' type='t' description='{note}'/>");
    let text = format!(
        "<cib epoch='1'><configuration><crm_config><cluster_property_set id='o'><nvpair id='p' name='enable-acl' value='true'/>\
         </cluster_property_set></crm_config><resources>{}{}</resources><acls>\
         <acl_role id='all'><acl_permission id='a' kind='read' xpath='/cib'/></acl_role>\
         <acl_role id='some'><acl_permission id='b' kind='deny' xpath=\"//primitive[@id!='web']\"/></acl_role>\
         <acl_target id='reader'><role id='all'/></acl_target><acl_target id='alice'><role id='all'/><role id='some'/></acl_target>\
         </acls></configuration><status/></cib>",
        resource("web", public),
        if private.is_empty() { String::new() } else { resource("vault", private) },
    );
    xml::parse(&text).unwrap()
}

#[test]
fn answers_obey_acls_also_after_a_deletion() {
    let folder = tempdir().unwrap();
    let (queue, events) = start(&folder);
    let (old, new, request) = (cib("a", "a"), cib("b", "b"), Element::new("cib_command"));
    let commit =
        Commit { at_us: 1, request, old, new, members: [].into(), is_quorate: true, has_status: true };
    queue.push((EffectId(0), Box::new(HistoryJob::Change(commit))));
    let ask = |user: &str, cib| {
        let query = HistoryQuery {
            has_status: true,
            from: Cursor::default(),
            user: Some(user.to_owned()),
            cib,
            context: Default::default(),
        };
        queue.push((EffectId(1), Box::new(HistoryJob::Query(query))));
        let answer = events
            .iter()
            .find_map(|event| if let HistoryEvent::Answer(it) = event { Some(it) } else { None });
        let text = Page::from_xml(&answer.unwrap()?).unwrap().lines.concat();
        Ok(["web", "vault"].map(|id| text.contains(id)))
    };
    for present in [cib("b", "b"), cib("b", "")] {
        assert_eq!(ask("root", present.clone()), Ok([true, true]));
        assert_eq!(ask("reader", present.clone()), Ok([true, true]));
        assert_eq!(ask("alice", present.clone()), Ok([true, false]));
        assert_eq!(ask("mallory", present), Err(LegacyRc::EACCES));
    }
}
