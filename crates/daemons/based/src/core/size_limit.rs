// SPDX-License-Identifier: GPL-2.0-or-later
//! Refuses changes that would make the CIB too large to schedule. Every manager decides this where it executes the
//! change, so that all agree, and concurrent changes cannot pass the limit together.

use ::cib::acl::is_restricted;
use ::cib::{Extent, Refusal, Request};
use xml::Element;

#[derive(Clone, Debug)]
pub(super) struct SizeLimit {
    bytes_max: usize,
    /// That of the last result, which is usually the current CIB.
    last: Extent,
}

impl SizeLimit {
    pub fn new(cib: &Element, bytes_max: usize) -> SizeLimit {
        SizeLimit { bytes_max, last: Extent::of(cib) }
    }

    /// Returns the size of the last result.
    pub fn bytes(&self) -> usize {
        self.last.bytes()
    }

    /// Judges a request that changes `old` into `new`.
    pub fn check(&mut self, request: &Request, old: &Element, new: &Element) -> Result<(), Refusal> {
        self.last = self.last.after(old);
        let after = self.last.after(new);
        if let Some(limit) = self.limit_for(request) {
            self.last.check_change(&after, limit)?;
        }
        self.last = after;
        Ok(())
    }

    /// `None` for what is never refused.
    fn limit_for(&self, request: &Request) -> Option<usize> {
        let is_privileged = !request.origin.user.as_deref().is_some_and(is_restricted);
        match request.origin.client.as_deref().filter(|_| is_privileged) {
            // A sync brings a CIB that the cluster has already.
            _ if request.keeps_version => None,
            // Without the results of actions, nothing would be recovered.
            Some("crmd" | "pacemaker-controld") => None,
            // Fail counts and promotion scores need room in a full CIB, but users set node attributes too.
            Some("attrd" | "pacemaker-attrd") => Some(self.bytes_max + self.bytes_max / 8),
            _ => Some(self.bytes_max),
        }
    }
}
