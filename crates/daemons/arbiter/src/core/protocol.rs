// SPDX-License-Identifier: GPL-2.0-or-later
//! The rules that keep two nodes from both going on alone (W1 to W6). They hold whatever their caller tries, and whenever.
//!
//! A right counts as soon as it is gained, and so does a restriction. But the peer and the witness learn of a restriction only when it is on
//! disk, so no crash brings back a right that they count as given up. A restored disk may, so after a boot the pact gives no right until the
//! witness or the peer has confirmed it.

use super::pact::{Access, Concession, Pact, Serial, Statement};
use super::record::{Record, Sight, Swap};
use model::witness::{Place, Ruling, Verdict};
use model::{Flaw, flaw};

/// The purpose of a write.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Aim {
    /// Make this node the holder, or keep it so.
    Take,
    /// Make the record free and current.
    Free,
    /// Leave the holder as it is, and outdate every snapshot of the peer's disk.
    Expose,
}

/// The time for which two arbiters are in one membership.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Meeting {
    /// The number of the first local terms in it.
    first: u64,
    heard: Option<Statement>,
    told: Option<Statement>,
}

/// How long this node may wait for its verdict (rule W1).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Pace {
    Usual,
    SlowAsked,
    /// The peer has stored that, and lengthens its wait for this node's watchdog.
    SlowGranted,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Protocol {
    local: u32,
    pact: Option<Pact>,
    saved: Option<Pact>,
    /// The pact that is on its way to the disk.
    saving: Option<Option<Pact>>,
    is_confirmed: bool,
    pace: Pace,
    serial: Serial,
    concession: Concession,
    meeting: Option<Meeting>,
    sight: Option<Sight>,
    /// The write in progress; `None` also if its result no longer matters.
    writing: Option<(Aim, Record)>,
}

impl Protocol {
    /// `last` is the ruling of an earlier arbiter in this boot.
    pub fn new(local: u32, session: u64, saved: Option<Pact>, last: Option<Ruling>) -> Protocol {
        let is_inherited = |(pact, last): (&Pact, Ruling)| last.is_confirmed && last.meeting == pact.meeting;
        Protocol {
            local,
            is_confirmed: saved.as_ref().zip(last).is_some_and(is_inherited)
                || flaw::has(Flaw::WitnessTrustsDisk),
            pace: Pace::Usual,
            concession: saved.as_ref().map_or(Concession::Contest, |pact| pact.bound),
            pact: saved.clone(),
            saved,
            saving: None,
            serial: Serial { session, number: 0 },
            meeting: None,
            sight: None,
            writing: None,
        }
    }

    pub fn pact(&self) -> Option<&Pact> {
        self.pact.as_ref()
    }

    pub fn concession(&self) -> Concession {
        self.concession
    }

    pub fn is_confirmed(&self) -> bool {
        self.is_confirmed
    }

    pub fn may_wait_longer(&self) -> bool {
        self.pace == Pace::SlowGranted
    }

    /// Returns what this node may do without its peer; `None` if that depends on a claim.
    pub fn verdict(&self) -> Option<Verdict> {
        match self.verdict_by_pact() {
            verdict if self.is_confirmed || self.pact.is_none() => verdict,
            Some(Verdict::Won) | None => None,
            Some(Verdict::Contested | Verdict::Lost) => Some(Verdict::Lost),
        }
    }

    fn verdict_by_pact(&self) -> Option<Verdict> {
        let Some(pact) = &self.pact else { return Some(Verdict::Contested) };
        Some(match (pact.bound, pact.granted) {
            // Both have stopped at once.
            (Concession::Yield, Concession::Yield) if self.local < pact.peer => Verdict::Won,
            (Concession::Yield, _) if !flaw::has(Flaw::WitnessClaimsWhileBound) => Verdict::Lost,
            (_, Concession::Yield) => Verdict::Won,
            (Concession::Nothing, _) if pact.holds => Verdict::Won,
            (_, Concession::Contest) => Verdict::Contested,
            (Concession::Contest, Concession::Nothing) => Verdict::Lost,
            _ if pact.holds => Verdict::Won,
            _ => return None,
        })
    }

    /// Begins a meeting with the peer's arbiter, and ends any other.
    pub fn meet(&mut self) {
        self.serial.number += 1;
        self.meeting = Some(Meeting { first: self.serial.number, heard: None, told: None });
        self.pact.iter_mut().for_each(|pact| pact.meeting = pact.meeting.wrapping_add(1));
    }

    pub fn part(&mut self) {
        self.meeting = None;
    }

    /// Returns the peer's last statement, if the peer has stored that this meeting has begun.
    pub fn peer(&self) -> Option<&Statement> {
        let meeting = self.meeting.as_ref()?;
        let is_recent =
            |serial: Serial| serial.session == self.serial.session && serial.number >= meeting.first;
        meeting.heard.as_ref().filter(|statement| statement.answers.is_some_and(is_recent))
    }

    /// Returns that statement if it answers the present terms.
    pub fn answer(&self) -> Option<&Statement> {
        self.peer().filter(|statement| statement.answers == Some(self.serial))
    }

    pub fn hear(&mut self, statement: Statement) {
        let Some(meeting) = &mut self.meeting else { return };
        if let Some(pact) = &mut self.pact {
            let is_same_place = statement.place == Some(pact.place.id());
            if !self.is_confirmed && (!is_same_place || pact.has_missed(statement.generation)) {
                pact.drop_rights();
            }
            pact.granted = statement.concession;
            pact.is_peer_slow = statement.is_slow;
            if is_same_place && statement.generation > pact.generation {
                (pact.generation, self.sight) = (statement.generation, None);
            }
            if statement.answers == Some(self.serial) {
                let is_shared = is_same_place || flaw::has(Flaw::WitnessPlacesDiffer);
                pact.bound =
                    if is_shared { self.concession } else { self.concession.max(Concession::Contest) };
            }
        }
        if self.pace != Pace::Usual {
            // An earlier answer holds until the peer has heard otherwise, which resets the pace.
            let is_granted = statement.answers == Some(self.serial) || self.pace == Pace::SlowGranted;
            self.pace =
                if is_granted && statement.is_peer_slow { Pace::SlowGranted } else { Pace::SlowAsked };
        }
        meeting.heard = Some(statement);
        if !self.is_confirmed && self.peer().is_some() {
            // The peer's word does not show who holds the record.
            self.let_go();
            self.is_confirmed = true;
        }
    }

    /// Asks the peer for a longer wait for the verdict, or gives that up.
    pub fn set_slow(&mut self, is_slow: bool) {
        if is_slow != (self.pace != Pace::Usual) && self.peer().is_some() {
            self.serial.number += 1;
            self.pace = if is_slow { Pace::SlowAsked } else { Pace::Usual };
        }
    }

    /// Changes the concession. A smaller one frees this node only when the peer has answered.
    pub fn concede(&mut self, concession: Concession) {
        let is_news = concession != self.concession && self.peer().is_some();
        let Some(pact) = self.pact.as_mut().filter(|_| is_news) else { return };
        self.serial.number += 1;
        self.concession = concession;
        pact.bound =
            if flaw::has(Flaw::WitnessRetractsAlone) { concession } else { pact.bound.max(concession) };
        if concession == Concession::Yield {
            (pact.holds, self.writing) = (false, None);
        }
    }

    /// Adopts another witness or none, which needs both nodes to do without the present one (rule W6). New credentials need nothing.
    pub fn move_to(&mut self, place: Option<&Place>, peer: u32) {
        if let Some((pact, place)) =
            self.pact.as_mut().zip(place).filter(|(pact, new)| pact.place.url == new.url)
        {
            return pact.place.clone_from(place);
        }
        let Some(granted) = self.peer().map(|statement| statement.concession) else { return };
        let is_unused = |pact: &Pact| [pact.bound, pact.granted, self.concession] == [Concession::Contest; 3];
        if self.pact.as_ref().map_or(place.is_some(), is_unused) {
            self.replace(place.map(|place| self.new_pact(place, peer, Concession::Contest, granted)));
        }
    }

    /// Keeps a lone node without a pact from going on, since its peer may hold the record (rule W6).
    pub fn abstain(&mut self, place: &Place, peer: u32) {
        if self.pact.is_none() {
            self.replace(Some(self.new_pact(place, peer, Concession::Contest, Concession::Nothing)));
        }
    }

    /// Forgets the witness, because the cluster is no longer this pair.
    pub fn dissolve(&mut self) {
        if self.pact.is_some() {
            self.replace(None);
        }
    }

    /// Takes an administrator's word that the peer is off, and stays so until it can reach this node.
    pub fn overrule(&mut self) {
        let Some(pact) = &self.pact else { return };
        let overruled = self.new_pact(&pact.place, pact.peer, Concession::Nothing, Concession::Yield);
        // The skipped generation tells the peer that this node's claim is no late write from before its yield.
        self.replace(Some(Pact { generation: pact.generation + 1, ..overruled }));
        self.is_confirmed = true;
    }

    fn new_pact(&self, place: &Place, peer: u32, bound: Concession, granted: Concession) -> Pact {
        let meeting = self.pact.as_ref().map_or(self.serial.session / 2, |pact| pact.meeting).wrapping_add(1);
        let is_peer_slow = self.peer().is_some_and(|statement| statement.is_slow)
            || self.pact.as_ref().is_some_and(|pact| pact.is_peer_slow);
        Pact {
            place: place.clone(),
            peer,
            generation: 0,
            bound,
            granted,
            holds: false,
            meeting,
            is_peer_slow,
        }
    }

    fn replace(&mut self, pact: Option<Pact>) {
        self.concession = pact.as_ref().map_or(Concession::Contest, |pact| pact.bound);
        (self.pact, self.sight, self.writing) = (pact, None, None);
        self.serial.number += 1;
    }

    /// Gives up the right to go on alone, which is the first step in freeing the record.
    pub fn let_go(&mut self) {
        if self.peer().is_some() {
            self.pact.iter_mut().for_each(|pact| pact.holds = false);
        }
    }

    /// Returns the record as last seen, unless it was missing, unreadable or outdated.
    pub fn record(&self) -> Option<Record> {
        let (pact, record) = (self.pact.as_ref()?, self.sight.as_ref()?.record?);
        (record.generation >= pact.generation || flaw::has(Flaw::WitnessTrustsOldRecord)).then_some(record)
    }

    pub fn has_sight(&self) -> bool {
        self.sight.is_some()
    }

    pub fn sees_damage(&self) -> bool {
        self.has_sight() && self.record().is_none()
    }

    /// Takes the result of a read; `None` after any failed request.
    pub fn saw(&mut self, sight: Option<Sight>) {
        (self.sight, self.writing) = (sight, None);
        let Some((record, pact)) = self.record().zip(self.pact.as_mut()) else { return };
        if !self.is_confirmed && pact.has_missed(record.generation) {
            pact.drop_rights();
        }
        if record.holder == Some(pact.peer) {
            let is_overruled = pact.holds || record.generation > pact.generation + 1;
            if is_overruled && pact.granted == Concession::Yield && self.meeting.is_none() {
                pact.granted = Concession::Nothing;
            }
            pact.holds = false;
        }
        pact.generation = pact.generation.max(record.generation);
        pact.holds |=
            flaw::has(Flaw::WitnessReadWins) && record.holder == Some(self.local) && self.meeting.is_none();
    }

    /// Takes the success of the last [`Protocol::write`]. Only that wins: an earlier write may still be on its way (rule W3).
    pub fn wrote(&mut self, version: String) {
        let Some((aim, record)) = self.writing.take() else { return };
        self.is_confirmed = true;
        if let Some(pact) =
            self.pact.as_mut().filter(|pact| pact.bound != Concession::Yield && aim != Aim::Expose)
        {
            pact.holds = record.holder.is_some();
        }
        self.saw(Some(Sight { record: Some(record), version: Some(version) }));
    }

    /// Returns the write for this aim, if the rules allow one now.
    pub fn write(&mut self, aim: Aim) -> Option<Swap> {
        let (pact, sight) = (self.pact.as_ref()?, self.sight.as_ref()?);
        let holder = match aim {
            Aim::Take => self.may_take(pact).then_some(Some(self.local))?,
            Aim::Free => self.may_free(pact).then_some(None)?,
            Aim::Expose => self.record().filter(|_| self.is_contesting())?.holder,
        };
        // A disk may miss one generation.
        let step = if aim == Aim::Expose { 2 } else { 1 };
        let generation = pact.generation.max(sight.record.map_or(0, |record| record.generation)) + step;
        let swap = Swap { expected: sight.version.clone(), record: Record { generation, holder } };
        // The peer's word on damage is good for one repair.
        self.serial.number += u64::from(aim == Aim::Free && self.sees_damage());
        self.writing = Some((aim, swap.record));
        Some(swap)
    }

    pub fn is_contesting(&self) -> bool {
        self.meeting.is_none() && self.verdict() == Some(Verdict::Contested)
    }

    fn is_open(&self, pact: &Pact) -> bool {
        self.record().is_some_and(|record| record.holder != Some(pact.peer))
    }

    fn may_take(&self, pact: &Pact) -> bool {
        let is_unbound = pact.bound == Concession::Nothing || flaw::has(Flaw::WitnessClaimsWhileBound);
        let is_entitled = self.verdict_by_pact() == Some(Verdict::Won);
        is_entitled && self.is_confirmed || (is_entitled || is_unbound) && self.is_open(pact)
    }

    fn may_free(&self, pact: &Pact) -> bool {
        let is_partner = |peer: &&Statement| peer.place == Some(pact.place.id());
        let is_released = self.peer().filter(is_partner).is_some() && self.is_saved() && !pact.holds;
        let may_repair = |peer: &Statement| peer.sees_damage && !peer.holds && self.local < pact.peer;
        is_released && (self.is_open(pact) || self.sees_damage() && self.answer().is_some_and(may_repair))
    }

    /// Returns the first relation between the fields that does not hold.
    pub fn check_invariants(&self) -> Result<(), &'static str> {
        let Some(pact) = &self.pact else {
            return if self.writing.is_none() { Ok(()) } else { Err("a write is open without a pact") };
        };
        if pact.bound < self.concession {
            return Err("the node is bound by less than it has conceded");
        }
        if pact.holds && pact.bound == Concession::Yield {
            return Err("the node holds the record although it has yielded");
        }
        if self.peer().is_some() && !self.is_confirmed {
            return Err("the peer has answered, and the pact is not confirmed");
        }
        if self.meeting.as_ref().is_some_and(|meeting| meeting.first > self.serial.number) {
            return Err("the meeting begins with terms that the node has not had");
        }
        Ok(())
    }

    pub fn is_meeting(&self) -> bool {
        self.meeting.is_some()
    }

    pub fn is_saved(&self) -> bool {
        self.saving.is_none() && self.saved == self.pact
    }

    /// Returns the pact to save, if that is due. [`Protocol::save_ended`] has to follow.
    pub fn save(&mut self) -> Option<Option<Pact>> {
        (self.saving.is_none() && self.saved != self.pact)
            .then(|| self.saving.insert(self.pact.clone()).clone())
    }

    /// After a failure, the disk may have either pact. The caller repeats the save until it succeeds.
    pub fn save_ended(&mut self) {
        if let Some(pact) = self.saving.take() {
            self.saved = pact;
        }
    }

    /// Returns the statement to send, if there is news and all of it is on disk.
    pub fn statement(&mut self, access: Access) -> Option<Statement> {
        let (is_saved, sees_damage, pact) = (self.is_saved(), self.sees_damage(), self.pact.as_ref());
        let meeting = self.meeting.as_mut().filter(|_| is_saved)?;
        let statement = Statement {
            serial: self.serial,
            answers: meeting.heard.as_ref().map(|heard| heard.serial),
            place: pact.map(|pact| pact.place.id()),
            concession: self.concession,
            generation: pact.map_or(0, |pact| pact.generation),
            holds: pact.is_some_and(|pact| pact.holds),
            sees_damage,
            access,
            is_slow: self.pace != Pace::Usual,
            is_peer_slow: pact.is_some_and(|pact| pact.is_peer_slow),
        };
        (meeting.told.replace(statement.clone()).as_ref() != Some(&statement)).then_some(statement)
    }
}
