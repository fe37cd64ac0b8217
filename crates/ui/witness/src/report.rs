// SPDX-License-Identifier: GPL-2.0-or-later
//! Shows the cluster's witness, and how each node stands with it.

use cib_client::live;
use diagnostics::Failure;
use model::witness::{Place, Report};
use operations::core::witness::{Node, Standing, shown_url};
use output::{Entry, Message};
use tls::Trust;

pub struct Overview(pub Standing);

impl Overview {
    pub fn read() -> Result<Overview, Failure> {
        let cib = live::query_cib().map_err(|error| Failure::new(error.exit_code(), error))?;
        Ok(Overview(Standing::of(&scheduler::unpack(&cib, cib_client::now()).0)))
    }
}

fn node_entry(node: &Node, place: Option<&Place>) -> Entry {
    let mut entry = Entry::new("node").attr("name", &*node.name).attr("online", node.is_online);
    if let Some(Report { condition, error, .. }) = &node.report {
        entry =
            entry.attr("condition", condition.word()).attr("earlier", node.lags(place)).attr("error", error);
    }
    entry.attr("summary", node.sentence(place))
}

fn shown_certificate(place: &Place) -> String {
    match place.certificate.parse() {
        Ok(Trust::System) => "from one of the system's authorities".to_owned(),
        Ok(Trust::Authorities(_)) => "from the authority in the option witness-certificate".to_owned(),
        Ok(Trust::Pinned(fingerprint)) => fingerprint.to_string(),
        Err(why) => format!("invalid: {why}"),
    }
}

impl Message for Overview {
    fn text(&self, _quiet: bool) -> String {
        let conditions = self.0.conditions();
        match &self.0.place {
            Some(place) => {
                format!(
                    "Witness: {}\nCertificate: {}\n{conditions}\n",
                    shown_url(place),
                    shown_certificate(place)
                )
            }
            None if self.0.nodes.iter().all(|node| node.report.is_none()) => {
                "The cluster has no witness\n".to_owned()
            }
            None => format!("The witness is being removed\n{conditions}\n"),
        }
    }

    fn entry(&self) -> Option<Entry> {
        let mut entry = Entry::new("witness").attr("configured", self.0.place.is_some());
        if let Some(place) = &self.0.place {
            entry = entry.attr("url", shown_url(place)).attr("certificate", shown_certificate(place));
        }
        Some(entry.items(self.0.nodes.iter().map(|node| node_entry(node, self.0.place.as_ref()))))
    }
}
