// SPDX-License-Identifier: GPL-2.0-or-later
//! Two real `Protocol`s with their disks, Corosync's order between them, and two witnesses that may apply a write at any later time.

use arbiter::core::{Access, Aim, Concession, Pact, Protocol, Record, Sight, Statement, Swap};
use model::witness::{Place, Ruling, Verdict};
use std::collections::{BTreeMap, VecDeque};

const URLS: [&str; 2] = ["a", "b"];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Start {
    Ready,
    /// Node 0 has won, and node 1 has come back.
    Returned,
    /// Node 1 has stopped cleanly, and has come back.
    Yielded,
    /// Both do without the witness.
    Contesting,
    /// Node 0 has won, and node 1 has come back with an empty disk, but has no pact yet.
    Reinstalled,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    Deliver(usize),
    Save(usize),
    /// The witness gets the node's write, and (below) the node its answer.
    Land(usize),
    Answer(usize),
    /// The witness gets the write that was given up.
    LandLate,
    Concede(usize, Concession),
    LetGo(usize),
    MoveTo(usize, Option<usize>),
    Read(usize),
    /// The node reads first, unless it has done so.
    Write(usize, Aim),
    GiveUp(usize),
    /// Whether the statements on their way are lost.
    Split(bool),
    Merge,
    /// The arbiter is respawned, and (below) its machine reboots out of its peer's reach.
    Respawn(usize),
    Reboot(usize),
    /// The machine reboots with the disk that it had at the start, if the record has been written twice since.
    Restore(usize),
    /// A witness is emptied, or restored from a backup that is older than the nodes' last common generation.
    Damage(usize, bool),
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Event {
    /// With the number of the meeting, which the split after it shares.
    Meet(u32),
    Part(u32),
    Hear(Statement),
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Request {
    Sent(usize, Swap),
    /// The new version; `None` after a conflict.
    Landed(Option<String>),
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Node {
    protocol: Protocol,
    lives: u64,
    disk: Option<Pact>,
    snapshot: Option<Pact>,
    saving: Option<Option<Pact>>,
    inbox: VecDeque<Event>,
    request: Option<Request>,
    /// The split that the node believes to be in.
    alone_in: Option<u32>,
    /// Corosync's `wait_for_all` is over, so a contest gives quorum.
    has_seen_peer: bool,
    /// By the value of [`Pact::meeting`]: the meeting in which the node has counted to it.
    counted_in: BTreeMap<u64, u32>,
    met_in: u32,
    /// The last split in which the node has gone on, and (below) has won.
    ran_in: Option<u32>,
    won_in: Option<u32>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct World {
    nodes: [Node; 2],
    records: [Option<Record>; 2],
    late: Vec<(usize, Swap)>,
    meeting: u32,
    is_split: bool,
    moves: u32,
    pub has_rivals: bool,
}

fn place(index: usize) -> Place {
    Place { url: URLS[index].to_owned(), secret: String::new(), certificate: String::new() }
}

/// Like an ETag, it depends only on the content.
fn version(record: Option<Record>) -> Option<String> {
    record.map(|record| format!("{}{:?}", record.generation, record.holder))
}

impl World {
    /// Each step of the story but the last is followed by all that the nodes do by themselves.
    pub fn new(start: Start, story: &[Step]) -> World {
        use Concession::{Contest, Nothing, Yield};
        let has_won = matches!(start, Start::Returned | Start::Reinstalled);
        let bounds = match start {
            Start::Yielded => [Nothing, Yield],
            Start::Contesting => [Contest; 2],
            Start::Ready | Start::Returned | Start::Reinstalled => [Nothing; 2],
        };
        let node = |index: usize| {
            let pact = Pact {
                place: place(0),
                peer: 1 - index as u32,
                generation: 1 + u64::from(has_won && index == 0),
                bound: bounds[index],
                granted: bounds[1 - index],
                holds: has_won && index == 0,
                meeting: 0,
                is_peer_slow: false,
            };
            let disk = (start != Start::Reinstalled || index == 0).then_some(pact);
            let ran_in = (index == 0 && (has_won || start == Start::Yielded)).then_some(0);
            Node {
                protocol: Protocol::new(
                    index as u32,
                    0,
                    disk.clone(),
                    Some(Ruling { is_confirmed: true, ..Ruling::default() }),
                ),
                snapshot: disk.clone(),
                lives: 0,
                disk,
                saving: None,
                inbox: VecDeque::new(),
                request: None,
                alone_in: None,
                // A reinstalled node abstains until it has a pact (rule W6).
                has_seen_peer: start != Start::Reinstalled,
                counted_in: [(0, 0)].into(),
                met_in: 0,
                ran_in,
                won_in: ran_in,
            }
        };
        let free = Record { generation: 1, holder: None };
        let records =
            [Some(if has_won { Record { generation: 2, holder: Some(0) } } else { free }), Some(free)];
        let mut world = World {
            nodes: [0, 1].map(node),
            records,
            late: Vec::new(),
            meeting: 0,
            is_split: true,
            moves: 0,
            has_rivals: false,
        };
        world.meet();
        world.settle();
        for (number, step) in (1..).zip(story) {
            world = world.after(*step).unwrap();
            if number < story.len() {
                world.settle();
            }
        }
        World { moves: 0, ..world }
    }

    /// Leaves only the writes on their way.
    fn settle(&mut self) {
        let steps = [Step::Deliver(0), Step::Deliver(1), Step::Save(0), Step::Save(1)];
        while let Some(next) = steps.into_iter().find_map(|step| self.after(step)) {
            *self = next;
        }
    }

    pub fn have_both_won(&self) -> bool {
        self.nodes.iter().all(|node| node.won_in.is_some())
    }

    pub fn steps(&self, moves_max: u32) -> Vec<Step> {
        let mut steps = vec![Step::LandLate];
        for node in 0..2 {
            steps.extend([Step::Deliver, Step::Save, Step::Land, Step::Answer].map(|step| step(node)));
        }
        if self.moves < moves_max {
            steps.extend([Step::Split(false), Step::Split(true), Step::Merge]);
            for node in 0..2 {
                steps.extend(
                    [Step::Read, Step::LetGo, Step::GiveUp, Step::Respawn, Step::Reboot, Step::Restore]
                        .map(|step| step(node)),
                );
                steps.extend(
                    [Concession::Nothing, Concession::Contest, Concession::Yield]
                        .map(|it| Step::Concede(node, it)),
                );
                steps.extend([None, Some(0), Some(1)].map(|place| Step::MoveTo(node, place)));
                steps.extend([Aim::Take, Aim::Free, Aim::Expose].map(|aim| Step::Write(node, aim)));
                steps.extend([Step::Damage(node, false), Step::Damage(node, true)]);
            }
        }
        steps
    }

    /// Returns `None` if the step is impossible or changes nothing.
    pub fn after(&self, step: Step) -> Option<World> {
        let mut next = self.clone();
        next.apply(step)?;
        if next == *self {
            return None;
        }
        let is_free = matches!(
            step,
            Step::Deliver(_) | Step::Save(_) | Step::Land(_) | Step::Answer(_) | Step::LandLate
        );
        next.moves += u32::from(!is_free);
        (0..2).for_each(|node| next.follow_up(node));
        Some(next)
    }

    fn place_of(&self, node: usize) -> Option<usize> {
        URLS.iter()
            .position(|url| self.nodes[node].protocol.pact().is_some_and(|pact| pact.place.url == *url))
    }

    fn apply(&mut self, step: Step) -> Option<()> {
        match step {
            Step::Deliver(node) => self.nodes[node].deliver()?,
            Step::Save(node) => {
                self.nodes[node].disk = self.nodes[node].saving.take()?;
                self.nodes[node].protocol.save_ended();
            }
            Step::Read(node) => {
                let record =
                    self.records[self.place_of(node).filter(|_| self.nodes[node].request.is_none())?];
                self.nodes[node].protocol.saw(Some(Sight { record, version: version(record) }));
            }
            Step::Land(node) => {
                let Request::Sent(place, swap) = self.nodes[node].request.take()? else { return None };
                self.nodes[node].request = Some(Request::Landed(self.swap(place, &swap)));
            }
            Step::Answer(node) => match self.nodes[node].request.take()? {
                Request::Landed(Some(version)) => self.nodes[node].protocol.wrote(version),
                Request::Landed(None) => self.nodes[node].protocol.saw(None),
                Request::Sent(..) => return None,
            },
            Step::LandLate => {
                let (place, swap) = self.late.pop()?;
                self.swap(place, &swap);
            }
            Step::Concede(node, concession) => self.nodes[node].protocol.concede(concession),
            Step::LetGo(node) => self.nodes[node].protocol.let_go(),
            Step::MoveTo(node, index) => {
                self.nodes[node].protocol.move_to(index.map(place).as_ref(), 1 - node as u32)
            }
            Step::Write(node, aim) => {
                if !self.nodes[node].protocol.has_sight() {
                    self.apply(Step::Read(node))?;
                }
                let place = self.place_of(node).filter(|_| self.nodes[node].request.is_none())?;
                self.nodes[node].request = Some(Request::Sent(place, self.nodes[node].protocol.write(aim)?));
            }
            Step::GiveUp(node) => {
                self.nodes[node].request.as_ref()?;
                self.give_up(node);
            }
            Step::Split(loses) => self.split(loses),
            Step::Merge => self.is_split.then(|| self.meet())?,
            Step::Respawn(node) => {
                let protocol = &self.nodes[node].protocol;
                let is_confirmed = protocol.is_confirmed();
                let last = protocol.pact().map(|pact| Ruling {
                    meeting: pact.meeting,
                    is_confirmed,
                    ..Ruling::default()
                });
                self.respawn(node, last);
            }
            Step::Reboot(node) => self.reboot(node),
            Step::Restore(node) => {
                let (snapshot, record) = (self.nodes[node].snapshot.clone()?, self.records[0]?);
                (record.generation > snapshot.generation + 1).then_some(())?;
                self.nodes[node].disk = Some(snapshot);
                self.reboot(node);
            }
            Step::Damage(place, is_emptied) => {
                let is_newer = |pact: &Pact| pact.generation > 0;
                let is_outdated = self.nodes.iter().all(|node| {
                    node.disk.as_ref().is_some_and(is_newer) && node.protocol.pact().is_some_and(is_newer)
                });
                self.records[place] = if is_emptied {
                    None
                } else {
                    Some(is_outdated.then_some(Record { generation: 0, holder: None })?)
                };
            }
        }
        Some(())
    }

    fn swap(&mut self, place: usize, swap: &Swap) -> Option<String> {
        (version(self.records[place]) == swap.expected).then(|| self.records[place] = Some(swap.record))?;
        version(self.records[place])
    }

    fn give_up(&mut self, node: usize) {
        if let Some(Request::Sent(place, swap)) = self.nodes[node].request.take() {
            self.late.push((place, swap));
        }
        self.nodes[node].protocol.saw(None);
    }

    fn meet(&mut self) {
        (self.is_split, self.meeting) = (false, self.meeting + 1);
        for node in &mut self.nodes {
            node.inbox.push_back(Event::Meet(self.meeting));
            node.has_seen_peer |= self.meeting > 1 && node.disk.is_some();
        }
    }

    fn split(&mut self, loses: bool) {
        if !std::mem::replace(&mut self.is_split, true) {
            for node in &mut self.nodes {
                while loses && matches!(node.inbox.back(), Some(Event::Hear(_))) {
                    node.inbox.pop_back();
                }
                node.inbox.push_back(Event::Part(self.meeting));
            }
        }
    }

    fn reboot(&mut self, node: usize) {
        self.split(false);
        self.respawn(node, None);
        self.nodes[node].has_seen_peer = false;
    }

    fn respawn(&mut self, index: usize, last: Option<Ruling>) {
        self.give_up(index);
        let node = &mut self.nodes[index];
        node.lives += 1;
        node.protocol = Protocol::new(index as u32, 100 * node.lives, node.disk.clone(), last);
        (node.saving, node.alone_in) = (None, self.is_split.then_some(self.meeting));
        node.inbox.clear();
        if !self.is_split {
            self.meet();
        }
    }

    /// Does what a node does by itself, and judges its verdict.
    fn follow_up(&mut self, index: usize) {
        let [node, peer] = self.nodes.get_disjoint_mut([index, 1 - index]).unwrap();
        node.saving = node.saving.take().or_else(|| node.protocol.save());
        peer.inbox.extend(node.protocol.statement(Access::Good).filter(|_| !self.is_split).map(Event::Hear));
        let counted_in =
            node.protocol.pact().map(|pact| *node.counted_in.entry(pact.meeting).or_insert(node.met_in));
        // A mutant may break them before it does harm.
        if !model::Flaw::ALL.iter().copied().any(model::flaw::has) {
            node.protocol.check_invariants().unwrap();
        }
        let Some(split) = node.alone_in else { return };
        match node.protocol.verdict() {
            Some(Verdict::Won) => {
                self.has_rivals |= peer.ran_in.is_some_and(|ran_in| Some(ran_in) >= counted_in);
                (node.ran_in, node.won_in) = (Some(split), Some(split));
            }
            Some(Verdict::Contested) if node.has_seen_peer => {
                self.has_rivals |= peer.won_in == Some(split);
                node.ran_in = Some(split);
            }
            _ => {}
        }
    }
}

impl Node {
    fn deliver(&mut self) -> Option<()> {
        match self.inbox.pop_front()? {
            Event::Meet(meeting) => {
                self.protocol.meet();
                (self.alone_in, self.met_in) = (None, meeting);
                self.counted_in.extend(self.protocol.pact().map(|pact| (pact.meeting, meeting)));
            }
            Event::Part(meeting) => {
                self.protocol.part();
                self.alone_in = Some(meeting);
            }
            Event::Hear(statement) => self.protocol.hear(statement),
        }
        Some(())
    }
}
