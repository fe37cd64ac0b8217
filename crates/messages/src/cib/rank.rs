// SPDX-License-Identifier: GPL-2.0-or-later
//! Whose CIB a cluster goes on with, when nodes meet that have different ones.
//!
//! Every change raises a CIB's version, on a node that is alone as well as on the others. The number alone would let a node that
//! booted first and was written to a lot undo what the majority has told its users is in. So what counts is how far a CIB was
//! changed by nodes with quorum, and when they did so last; what a node has changed without is kept if the others have changed nothing. Of equals, the one
//! whose status is whole counts more. Before all that, what a machine with a blank disk has made of nothing gives way to any other.

use model::QuorumRecord;
use std::cmp::Ordering;
use std::fmt;
use xml::Element;

/// What a manager says of its CIB beside the version. Pacemaker's own daemons say nothing.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CibMetadata {
    /// Up to which version nodes with quorum changed it; `None` if that is all of it.
    pub agreed: Option<String>,
    /// The manager has just started, and nobody has told it yet what the status was before.
    pub is_partial: bool,
    /// Who may run something, as it was last known with quorum.
    pub quorum_record: Option<QuorumRecord>,
    /// The configuration was changed with quorum, and not counted in that: those who share this CIB had no quorum without the others.
    pub is_uncounted: bool,
    /// What was left running by nodes that are down, as a status of it alone: the CIB that all go on with may be from somebody who
    /// has just started, and does not know it.
    pub left: Option<Element>,
    /// Whether it was begun from nothing and has never had a resource, if the manager says so.
    pub is_blank: Option<bool>,
}

impl CibMetadata {
    /// The attributes that they are written in.
    pub const NAMES: [&str; 6] =
        ["cib_agreed", "cib_partial", "cib_census", "cib_uncounted", "cib_left", "cib_blank"];

    /// Those in a message.
    pub fn of(message: &Element) -> CibMetadata {
        let [agreed, partial, quorum_record, uncounted, left, blank] =
            CibMetadata::NAMES.map(|name| message.attr(name));
        let quorum_record = quorum_record.and_then(|text| text.parse().ok());
        let left = left.and_then(|text| xml::parse(text).ok());
        let agreed = agreed.map(str::to_owned);
        CibMetadata {
            agreed,
            is_partial: partial.is_some(),
            quorum_record,
            is_uncounted: uncounted.is_some(),
            left,
            is_blank: blank.and_then(model::parse_bool),
        }
    }

    /// Puts them into a message.
    pub fn write(&self, message: &mut Element) {
        let [agreed, partial, quorum_record, uncounted, left, blank] = CibMetadata::NAMES;
        message.set_attr_opt(agreed, self.agreed.as_ref());
        message.set_attr_opt(partial, self.is_partial.then_some("true"));
        message.set_attr_opt(quorum_record, self.quorum_record.as_ref());
        message.set_attr_opt(uncounted, self.is_uncounted.then_some("true"));
        message.set_attr_opt(left, self.left.as_ref().map(xml::write_compact));
        message.set_attr_opt(blank, self.is_blank);
    }
}

/// For a log, after the version.
impl fmt::Display for CibMetadata {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(agreed) = &self.agreed {
            write!(f, ", with quorum up to {agreed}")?;
        }
        if let Some(quorum_record) = &self.quorum_record {
            write!(f, ", changed in ring {} and used in {}", quorum_record.config_term, quorum_record.term)?;
        }
        let known = [
            (self.is_uncounted, "changed since"),
            (self.is_partial, "without a status"),
            (self.is_blank == Some(true), "blank"),
        ];
        known.iter().filter(|(is_so, _)| *is_so).try_for_each(|(_, what)| write!(f, ", {what}"))
    }
}

/// How much a CIB counts; all nodes take the greatest.
#[derive(Clone, Copy, Debug)]
pub struct CibRank {
    /// Only people raise it, who want this very CIB.
    admin_epoch: i64,
    /// As in [`CibMetadata::is_blank`].
    is_blank: Option<bool>,
    /// The ring in which nodes with quorum last changed it, if the manager keeps count of that.
    changed: Option<u64>,
    rest: Rest,
}

/// What decides where that does not.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Rest {
    /// Up to which version it was changed with quorum.
    agreed: (i64, i64),
    epoch: i64,
    /// What ran on nodes that are out of reach is in the status alone, and a manager that has just started counts its changes
    /// as well.
    is_whole: bool,
    /// How much of the status is from nodes with quorum.
    agreed_updates: i64,
    num_updates: i64,
}

impl CibRank {
    /// From the attributes of a CIB, and what is said beside it.
    pub fn new(cib: &Element, metadata: &CibMetadata) -> CibRank {
        let number = |name| cib.attr(name).and_then(|text| text.trim().parse().ok()).unwrap_or(-1);
        let whole = ["admin_epoch", "epoch", "num_updates"].map(number);
        let [admin_epoch, epoch, num_updates] = whole;
        let said = metadata.agreed.as_ref().and_then(|text| {
            let mut numbers = text.splitn(3, '.').map(|number| number.parse::<i64>().ok());
            Some([numbers.next()??, numbers.next()??, numbers.next()??])
        });
        let [agreed_admin_epoch, agreed_epoch, agreed_updates] = said.unwrap_or(whole).min(whole);
        let agreed = (agreed_admin_epoch, agreed_epoch);
        let is_whole = !metadata.is_partial;
        let changed = metadata.quorum_record.as_ref().map(|record| record.config_term);
        let rest = Rest { agreed, epoch, is_whole, agreed_updates, num_updates };
        CibRank { admin_epoch, is_blank: metadata.is_blank, changed, rest }
    }
}

impl Ord for CibRank {
    fn cmp(&self, other: &CibRank) -> Ordering {
        let changed = self.changed.zip(other.changed).map_or(Ordering::Equal, |(this, that)| this.cmp(&that));
        let blank = self.is_blank.zip(other.is_blank).map_or(Ordering::Equal, |(this, that)| that.cmp(&this));
        self.admin_epoch.cmp(&other.admin_epoch).then(blank).then(changed).then(self.rest.cmp(&other.rest))
    }
}

impl PartialOrd for CibRank {
    fn partial_cmp(&self, other: &CibRank) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for CibRank {
    fn eq(&self, other: &CibRank) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for CibRank {}

#[cfg(test)]
mod tests {
    use super::*;

    fn rank(version: [i32; 3], agreed: Option<&str>) -> CibRank {
        let names = ["admin_epoch", "epoch", "num_updates"].into_iter().zip(version);
        let cib = names.fold(Element::new("cib"), |cib, (name, value)| cib.with_attr(name, value));
        CibRank::new(&cib, &CibMetadata { agreed: agreed.map(str::to_owned), ..CibMetadata::default() })
    }

    #[test]
    fn what_was_changed_with_quorum_comes_first() {
        let majority = rank([0, 100, 7], None);
        assert!(majority > rank([0, 300, 0], Some("0.99.0")));
        assert!(majority > rank([0, 100, 6], None));
        // If the others have changed nothing, nothing is lost by taking what one has changed alone.
        assert!(majority < rank([0, 101, 0], Some("0.100.0")));
        assert!(majority < rank([0, 101, 0], None));
        // The same for the status alone.
        assert!(majority > rank([0, 100, 90], Some("0.100.6")));
        assert!(majority < rank([0, 100, 90], Some("0.100.7")));
        // Who wants a CIB in any case says so by its first number.
        assert!(majority < rank([1, 5, 0], Some("0.3.0")));
    }

    #[test]
    fn what_was_changed_last_with_quorum_counts_more_than_what_was_changed_often() {
        let counted = |version, quorum_record: &str| {
            let changed = quorum_record.parse::<QuorumRecord>().ok().map(|record| record.config_term);
            CibRank { changed, ..rank(version, None) }
        };
        assert!(counted([0, 9, 0], "20/16 1 2") > counted([0, 12, 0], "12/12 1 2"));
        assert!(
            counted([0, 9, 0], "20/12 1 2") < counted([0, 12, 0], "12/12 1 2"),
            "nobody has changed it since"
        );
        assert!(counted([0, 9, 0], "20/16 1 2") < rank([0, 12, 0], None), "Pacemaker does not say when");
        assert!(counted([0, 9, 0], "20/16 1 2") < counted([1, 0, 0], "12/12 1 2"));
    }

    #[test]
    fn who_has_just_started_does_not_know_the_status() {
        let cib = |updates: i32| {
            Element::new("cib")
                .with_attr("admin_epoch", 0)
                .with_attr("epoch", 5)
                .with_attr("num_updates", updates)
        };
        let left = Element::new("status").with_child(Element::new("node_state").with_attr("id", "<4>"));
        let partial = CibMetadata {
            agreed: None,
            is_partial: true,
            quorum_record: "12/8 1 3".parse().ok(),
            is_uncounted: true,
            left: Some(left),
            is_blank: Some(false),
        };
        assert!(CibRank::new(&cib(2), &CibMetadata::default()) > CibRank::new(&cib(9), &partial));
        assert!(CibRank::new(&cib(9), &partial) > CibRank::new(&cib(2), &partial));
        let mut message = Element::new("x");
        partial.write(&mut message);
        assert_eq!(CibMetadata::of(&message), partial);
    }

    #[test]
    fn nobody_agreed_on_more_than_there_is() {
        let plain = rank([0, 100, 7], None);
        for said in ["0.200.0", "x", "", "1", "0.x"] {
            assert_eq!(rank([0, 100, 7], Some(said)), plain, "{said}");
        }
    }

    #[test]
    fn what_was_made_of_nothing_gives_way() {
        let of = |version, changed, is_blank| CibRank { is_blank, changed, ..rank(version, None) };
        let blank = of([0, 50, 0], Some(20), Some(true));
        assert!(blank < of([0, 3, 0], Some(4), Some(false)));
        assert!(blank > of([0, 3, 0], Some(4), Some(true)));
        assert!(blank > of([0, 3, 0], None, None), "Pacemaker does not say it");
        assert!(of([1, 0, 0], None, Some(true)) > of([0, 3, 0], Some(4), Some(false)));
    }
}
