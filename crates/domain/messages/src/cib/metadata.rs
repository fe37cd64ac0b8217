// SPDX-License-Identifier: GPL-2.0-or-later
//! The replication metadata that CIB managers add to syncs, ping replies and replies to clients.

use super::Provenance;
use model::QuorumRecord;
use std::fmt;
use xml::Element;

/// The state of a CIB besides its version. Pacemaker sends none of it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CibMetadata {
    /// The last version that was reached with quorum; `None` if that is the current one.
    pub agreed: Option<String>,
    /// Whether the status section is incomplete, because the manager has not been synced since it started.
    pub is_partial: bool,
    /// The record of the last quorate membership.
    pub quorum_record: Option<QuorumRecord>,
    /// Whether the configuration has a change that [`QuorumRecord::config_term`] does not cover yet: the partition
    /// had quorum, but the sync group did not.
    pub is_uncounted: bool,
    /// A status section with the resources that nodes have left running. The winning CIB's own status may lack them.
    pub left: Option<Element>,
    /// Whether the CIB was created empty and has never had a resource; `None` if the sender does not track that.
    pub is_blank: Option<bool>,
    /// `None` if the sender does not track it, and in replies to clients.
    pub provenance: Option<Provenance>,
}

impl CibMetadata {
    /// The attributes that carry the metadata, besides [`Provenance::NAMES`].
    pub const NAMES: [&str; 6] =
        ["cib_agreed", "cib_partial", "cib_census", "cib_uncounted", "cib_left", "cib_blank"];

    /// Reads the metadata of a message. Malformed values count as missing.
    pub fn of(message: &Element) -> CibMetadata {
        let [agreed, partial, record, uncounted, left, blank] =
            CibMetadata::NAMES.map(|name| message.attr(name));
        CibMetadata {
            agreed: agreed.map(str::to_owned),
            is_partial: partial.is_some(),
            quorum_record: record.and_then(|text| text.parse().ok()),
            is_uncounted: uncounted.is_some(),
            left: left.and_then(|text| xml::parse(text).ok()),
            is_blank: blank.and_then(model::parse_bool),
            provenance: Provenance::of(message),
        }
    }

    /// Adds the metadata to a message.
    pub fn write(&self, message: &mut Element) {
        let [agreed, partial, record, uncounted, left, blank] = CibMetadata::NAMES;
        message.set_attr_opt(agreed, self.agreed.as_ref());
        message.set_attr_opt(partial, self.is_partial.then_some("true"));
        message.set_attr_opt(record, self.quorum_record.as_ref());
        message.set_attr_opt(uncounted, self.is_uncounted.then_some("true"));
        message.set_attr_opt(left, self.left.as_ref().map(xml::write_compact));
        message.set_attr_opt(blank, self.is_blank);
        if let Some(provenance) = &self.provenance {
            provenance.write(message);
        }
    }

    /// The last term in which the sender's sync group had quorum; 0 for none, and for a Pacemaker node.
    pub fn last_term(&self) -> u64 {
        self.quorum_record.as_ref().map_or(0, |record| record.term)
    }

    /// The term of the last quorate configuration change; `None` if unknown.
    pub fn config_term(&self) -> Option<u64> {
        self.quorum_record.as_ref().map(|record| record.config_term).filter(|term| *term > 0)
    }
}

/// Formats the metadata for the log, to follow the version.
impl fmt::Display for CibMetadata {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(agreed) = &self.agreed {
            write!(f, ", with quorum up to {agreed}")?;
        }
        if let Some(record) = &self.quorum_record {
            write!(f, ", changed in term {}, last quorate in term {}", record.config_term, record.term)?;
        }
        let flags = [
            (self.is_uncounted, "changed since"),
            (self.is_partial, "incomplete status"),
            (self.is_blank == Some(true), "blank"),
        ];
        flags.iter().filter(|(is_set, _)| *is_set).try_for_each(|(_, text)| write!(f, ", {text}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The attribute names and value formats are released.
    #[test]
    fn the_wire_format_is_stable() {
        let wire = "<x cib_agreed='0.4.1' cib_partial='true' cib_census='12/8 1 3' cib_uncounted='true' \
                    cib_left='&lt;status>&lt;node_state id=\"4\"/>&lt;/status>' cib_blank='false' \
                    cib_lineage='3f 7e 0.2 none a:1@0.3' cib_names='9c' cib_resources='1 a' cib_majority='true' \
                    cib_fits='true' cib_status='quorate 12'/>";
        let wire = xml::parse(wire).unwrap();
        let metadata = CibMetadata {
            agreed: Some("0.4.1".to_owned()),
            is_partial: true,
            quorum_record: Some(QuorumRecord { term: 12, config_term: 8, nodes: [1, 3].into() }),
            is_uncounted: true,
            left: Some(Element::new("status").with_child(Element::new("node_state").with_attr("id", 4))),
            is_blank: Some(false),
            provenance: Some(Provenance {
                lineage: model::Lineage::parse("3f 7e 0.2 none a:1@0.3").unwrap(),
                names: 0x9c,
                resources: vec![1, 10],
                is_quorum_backed: true,
                fits_node_list: true,
                status: crate::cib::StatusAge::Current(12),
            }),
        };
        assert_eq!(CibMetadata::of(&wire), metadata);
        let mut message = Element::new("x");
        metadata.write(&mut message);
        assert_eq!(message, wire);
    }
}
