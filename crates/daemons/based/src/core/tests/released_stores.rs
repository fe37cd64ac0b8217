// SPDX-License-Identifier: GPL-2.0-or-later
//! Stores that earlier releases have written, byte for byte.

use super::*;
use ::cib::store::{Source, Store};
use std::fs;

/// `cib.xml` of release fed3bb9.
const CIB: &str = r#"<cib crm_feature_set="3.20.5" validate-with="pacemaker-4.0" epoch="12" num_updates="0" admin_epoch="0" cib-last-written="Sat Dec 26 10:00:00 2026" update-origin="node1" update-client="cibadmin" update-user="root" have-quorum="1">
  <configuration>
    <crm_config/>
    <nodes>
      <node id="1" uname="node1"/>
      <node id="3" uname="node3"/>
    </nodes>
    <resources>
      <primitive id="web" class="ocf" provider="heartbeat" type="Dummy" description="a &lt; b &amp; ü"/>
    </resources>
    <constraints/>
  </configuration>
</cib>
"#;

/// The lines that release 87bdfe6 appends.
const COMMENTS: &str = r#"<!-- Changed without quorum since 0.11.4 -->
<!-- Last ring with quorum and that of the last change, and nodes that were not known to be down: 104/100 1 3 -->
<!-- Left running by nodes that are down: <status><node_state id="3" uname="node3" in_ccm="0" crmd="0" join="down" expected="down"><lrm id="3"><lrm_resources><lrm_resource id="web"><lrm_rsc_op id="web_last_0" operation="start" call-id="9" rc-code="0"/></lrm_resource></lrm_resources></lrm></node_state></status> -->
"#;

/// The lines that release 0.2.0 puts before those, and this release between the two.
const AUTHORS: &str = "<!-- Authors of settings: <authors agent=\"note\" person=\"\"/> -->\n";
const LINEAGE: &str = "<!-- Lineage: 3f9a 7e 0.10 c2:1@0.11 c2:2@0.12 -->\n";

/// `cib.xml.sig` of all.
const SIGNATURE: &str = "37521627271e260a31e6a77261d9a485";

/// Starts a manager from a store, checks that it writes the same bytes back and a lineage, and returns its metadata.
fn open(text: &str) -> CibMetadata {
    let folder = tempfile::tempdir().unwrap();
    let files =
        [("cib.xml", text), ("cib.xml.sig", SIGNATURE)].map(|(name, text)| (folder.path().join(name), text));
    files.iter().for_each(|(path, text)| fs::write(path, text).unwrap());
    let store = Store::new(folder.path(), CompatLevel::NEWEST).keeping_reserve();
    let loaded = store.read().unwrap();
    assert_eq!((loaded.source, loaded.warnings), (Source::Live, Vec::new()));
    let core = Based::new(Config { notes: loaded.notes, ..config(loaded.cib) });

    files.iter().for_each(|(path, _)| fs::remove_file(path).unwrap());
    let notes = StoredMetadata { authors: core.authors.clone(), ..core.replica.notes() };
    store.write_with_metadata(core.cib(), "Sat Dec 26 10:00:00 2026", &notes).unwrap();
    let lineage = format!("<!-- Lineage: {} -->\n", notes.lineage.unwrap());
    for (path, text) in &files {
        assert_eq!(fs::read_to_string(path).unwrap().replace(&lineage, ""), text.replace(LINEAGE, ""));
    }
    core.replica.metadata()
}

#[test]
fn a_store_of_fed3bb9_opens_without_a_term() {
    assert_eq!(
        CibMetadata { provenance: None, ..open(CIB) },
        CibMetadata { is_partial: true, is_blank: Some(false), ..CibMetadata::default() }
    );
}

#[test]
fn a_store_of_87bdfe6_opens_with_its_ring_numbers_as_terms() {
    let metadata = open(&format!("{CIB}{COMMENTS}"));
    assert_eq!(metadata.agreed.as_deref(), Some("0.11.4"));
    assert_eq!(
        metadata.quorum_record,
        Some(model::QuorumRecord { term: 104, config_term: 100, nodes: [1, 3].into() })
    );
    assert!(metadata.left.unwrap().descendants().any(|element| element.id() == Some("web_last_0")));
}

/// The origin follows from the names alone, so that all nodes of a cluster arrive at the same.
#[test]
fn a_store_of_0_2_0_begins_a_lineage() {
    let provenance = open(&format!("{CIB}{AUTHORS}{COMMENTS}")).provenance.unwrap();
    let node_list = history::line::hash(&["node1", "node3"]);
    assert_eq!(provenance.lineage.to_string(), format!("{:x} {node_list:x} 0.12 none", provenance.names));
    assert_eq!(provenance.names, history::line::hash(&["", "node1", "node3"]));
}

#[test]
fn a_store_of_0_3_0_keeps_its_lineage() {
    let provenance = open(&format!("{CIB}{AUTHORS}{LINEAGE}{COMMENTS}")).provenance.unwrap();
    assert_eq!(format!("<!-- Lineage: {} -->\n", provenance.lineage), LINEAGE);
}
