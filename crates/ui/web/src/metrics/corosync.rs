// SPDX-License-Identifier: GPL-2.0-or-later
//! Corosync metrics, parsed from `corosync-quorumtool -p` and `corosync-cfgtool -s`.

use super::Family;

/// The kinds of votes, as the tool and the exporter call them.
const VOTES: [(&str, &str); 4] = [
    ("Expected votes:", "expected_votes"),
    ("Highest expected:", "highest_expected"),
    ("Total votes:", "total_votes"),
    ("Quorum:", "quorum"),
];

pub fn families(quorum: &str, links: &str) -> Vec<Family> {
    let value = |label: &str| {
        let line = quorum.lines().find_map(|line| line.trim().strip_prefix(label));
        line.and_then(|rest| rest.split_whitespace().next())
    };
    let mut all = Vec::new();
    if let Some(quorate) = value("Quorate:") {
        let quorate = f64::from(u8::from(quorate == "Yes"));
        let family = Family::gauge("ha_cluster_corosync_quorate", "Whether the cluster is quorate");
        all.push(family.with(&[], quorate));
        let mut votes = Family::gauge("ha_cluster_corosync_quorum_votes", "Votes, one line for each type");
        for (label, name) in VOTES {
            if let Some(count) = value(label).and_then(|text| text.parse::<f64>().ok()) {
                votes.add(&[("type", name)], count);
            }
        }
        all.extend([votes, members(quorum)]);
    }
    if !links.is_empty() {
        all.extend(rings(
            links,
            value("Ring ID:").unwrap_or_default(),
            value("Node ID:").unwrap_or_default(),
        ));
    }
    all
}

/// The votes of each member: lines like `1  1  A,V,NMW node1 (local)`.
fn members(quorum: &str) -> Family {
    let mut family = Family::gauge("ha_cluster_corosync_member_votes", "Votes of each member");
    let lines = quorum.lines().skip_while(|line| !line.trim_start().starts_with("Nodeid")).skip(1);
    for line in lines {
        let mut words: Vec<&str> = line.split_whitespace().collect();
        let local = words.last() == Some(&"(local)");
        words.truncate(words.len() - usize::from(local));
        if let [id, votes, .., name] = words.as_slice()
            && let Ok(votes) = votes.parse::<f64>()
        {
            let local = if local { "true" } else { "false" };
            family.add(&[("node_id", id), ("node", name), ("local", local)], votes);
        }
    }
    family
}

/// Parses the rings (links, since Corosync 3). A ring is healthy unless a line reports a fault.
fn rings(links: &str, ring_id: &str, node_id: &str) -> [Family; 2] {
    let mut rings = Family::gauge("ha_cluster_corosync_rings", "Link status: 1 if healthy, 0 if faulty");
    let mut errors = 0;
    let mut lines = links.lines().peekable();
    while let Some(line) = lines.next() {
        let mut words = line.split_whitespace();
        let is_ring =
            words.next().is_some_and(|word| ["RING", "LINK"].contains(&word.to_uppercase().as_str()));
        let Some(number) = words.nth(1).filter(|_| is_ring) else { continue };
        let (mut address, mut works) = ("", true);
        // A ring's details are indented.
        while let Some(line) = lines.next_if(|line| line.starts_with(char::is_whitespace)) {
            match line.split_once('=') {
                Some((name, value)) if ["addr", "id"].contains(&name.trim()) => address = value.trim(),
                _ => works &= !line.contains("FAULTY") && !line.contains("disconnected"),
            }
        }
        errors += i32::from(!works);
        let labels = [("ring_id", ring_id), ("node_id", node_id), ("number", number), ("address", address)];
        rings.add(&labels, f64::from(u8::from(works)));
    }
    let failed = Family::gauge("ha_cluster_corosync_ring_errors", "Number of faulty links");
    [rings, failed.with(&[], f64::from(errors))]
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a test may
pub mod tests {
    use super::*;

    /// As Corosync 3.1 prints it, with a quorum device.
    pub const QUORUM: &str = "Quorum information\n------------------\nNodes:            2\nNode ID:          1\n\
        Ring ID:          1.32f\nQuorate:          Yes\n\nVotequorum information\n----------------------\n\
        Expected votes:   3\nHighest expected: 3\nTotal votes:      2\nQuorum:           2  \n\
        Flags:            Quorate Qdevice \n\nMembership information\n----------------------\n\
        \x20   Nodeid      Votes    Qdevice Name\n         1          1    A,V,NMW node1 (local)\n\
        \x20        2          1         NR node2\n         0          1            Qdevice\n";
    pub const LINKS: &str = "Local node ID 1, transport knet\nLINK ID 0 udp\n\taddr\t= 10.99.0.1\n\tstatus:\n\
        \t\tnodeid:          1:\tlocalhost\n\t\tnodeid:          2:\tdisconnected\n\
        LINK ID 1 udp\n\taddr\t= 10.98.0.1\n\tstatus:\n\t\tnodeid:          2:\tconnected\n";

    #[test]
    fn votes_and_links_are_read() {
        let all = families(QUORUM, LINKS);
        let values = |name: &str| {
            let family = all.iter().find(|family| family.name == name).unwrap();
            let value = |(labels, value): &(Vec<(&str, String)>, f64)| {
                (labels.iter().map(|(_, value)| value.as_str()).collect::<Vec<_>>().join(" "), *value)
            };
            family.values.iter().map(value).collect::<Vec<_>>()
        };
        let pairs = |all: &[(&str, f64)]| {
            all.iter().map(|(name, value)| ((*name).to_owned(), *value)).collect::<Vec<_>>()
        };
        assert_eq!(
            values("ha_cluster_corosync_member_votes"),
            pairs(&[("1 node1 true", 1.0), ("2 node2 false", 1.0), ("0 Qdevice false", 1.0)])
        );
        assert_eq!(
            values("ha_cluster_corosync_rings"),
            pairs(&[("1.32f 1 0 10.99.0.1", 0.0), ("1.32f 1 1 10.98.0.1", 1.0)])
        );
        assert_eq!(values("ha_cluster_corosync_ring_errors"), pairs(&[("", 1.0)]));
        assert_eq!(values("ha_cluster_corosync_quorum_votes").len(), 4);
        // Corosync 2 has another form.
        let old = "Printing ring status.\nLocal node ID 16777226\nRING ID 0\n\tid\t= 10.0.0.1\n\tstatus\t= Marking ringid 0 interface 10.0.0.1 FAULTY\n";
        let [rings, _] = rings(old, "1", "1");
        assert_eq!((rings.values.len(), rings.values[0].1), (1, 0.0));
    }
}
