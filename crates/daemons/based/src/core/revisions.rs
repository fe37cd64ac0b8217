// SPDX-License-Identifier: GPL-2.0-or-later
//! Requests for stored revisions of the configuration. The shell reads and filters them, off the event loop.

use super::groups::ClientRequest;
use super::{Based, Effect};
use ::cib::store::RevisionQuery;
use messages::cib::Reply;
use messages::core::EffectId;
use model::{LegacyRc, Now};
use xml::Element;

/// Limit on concurrent reads, each of which holds a whole CIB in memory.
const MAX_READS: usize = 8;

impl Based {
    pub(super) fn request_revisions(&mut self, now: Now, request: ClientRequest) {
        if self.revision_reads.len() >= MAX_READS {
            return self.reply_with_revisions(&request, Err(LegacyRc::EAGAIN));
        }
        let attr = |name| request.message.attr(name).map(str::to_owned);
        let query = RevisionQuery {
            file: attr("cib_section"),
            cib: self.cib.clone(),
            user: attr("cib_user"),
            facts: self.context(now, &request.message).acl,
        };
        let read = self.out.start(Effect::ReadRevisions(query));
        self.revision_reads.insert(read, request);
    }

    pub(super) fn revisions_read(&mut self, read: EffectId, result: Result<Element, LegacyRc>) {
        if let Some(request) = self.revision_reads.remove(&read) {
            self.reply_with_revisions(&request, result);
        }
    }

    fn reply_with_revisions(&mut self, request: &ClientRequest, result: Result<Element, LegacyRc>) {
        let Some(client) = self.clients.get_mut(request.client) else { return };
        let (call_id, options) = super::requests::call_of(&request.message);
        let reply = Reply {
            op: ::cib::store::REVISIONS_REQUEST.to_owned(),
            call_id,
            client_id: Some(client.id().to_owned()),
            options: options.bits(),
            rc: result.as_ref().err().copied().unwrap_or(LegacyRc::OK),
            data: result.ok(),
        };
        self.out.reply(request.client, request.request, reply.to_xml());
    }
}
