// SPDX-License-Identifier: GPL-2.0-or-later
//! Recognises the request with which a controller records one resource operation. Nearly all CIB changes of a large
//! transition are of this kind.

use model::ExecStatus;
use node_state::OpRecord;
use xml::Element;

/// The stage of the operation that a request records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum HistoryUpdate {
    Pending,
    Result,
}

impl HistoryUpdate {
    /// Classifies a request; `None` for any other kind.
    pub fn of(request: &Element) -> Option<HistoryUpdate> {
        let kind = [("cib_op", "cib_modify"), ("cib_section", "status"), ("cib_clientname", "crmd")];
        if !kind.into_iter().all(|(name, value)| request.attr(name) == Some(value)) {
            return None;
        }
        let path = ["status", node_state::TAG, "lrm", "lrm_resources", "lrm_resource"];
        let resource = path.into_iter().try_fold(request.child("cib_calldata")?, |parent, name| {
            parent.child(name).filter(|_| parent.children().len() == 1)
        })?;
        Some(match OpRecord::all(resource).next()?.status()? {
            ExecStatus::Pending => HistoryUpdate::Pending,
            _ => HistoryUpdate::Result,
        })
    }
}
