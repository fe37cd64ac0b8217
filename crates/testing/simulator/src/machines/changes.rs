// SPDX-License-Identifier: GPL-2.0-or-later
//! Memoizes CIB changes. Every CIB manager applies the same deterministic change, which would take over a third of the
//! run time. A sample is recomputed and compared, so that the cache cannot hide nondeterminism.

use cib::{Context, Outcome, Refusal, Request, perform};
use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use xml::{Element, Escaping, digest_v2};

/// The cache size. Nodes lag each other by only a few changes.
const REMEMBERED: usize = 8;

/// One in this many cache hits is recomputed.
const PROVED: u32 = 50;

/// A cached change and its result.
struct Made {
    cib: Element,
    request: Request,
    context: Context,
    outcome: Outcome,
}

impl Made {
    fn prove(&self) {
        let again = perform(&self.cib, &self.request, &self.context);
        assert!(
            again.as_ref().is_ok_and(|again| *again == self.outcome),
            "the same change to the same CIB has another outcome the second time: {:?}",
            self.request
        );
    }
}

thread_local! {
    static MADE: RefCell<VecDeque<Made>> = const { RefCell::new(VecDeque::new()) };
    /// The number of cache hits.
    static SPARED: Cell<u32> = const { Cell::new(0) };
    /// The last digest and its input.
    static DIGESTED: RefCell<Option<(Element, Escaping, String)>> = const { RefCell::new(None) };
}

/// Memoized [`perform`].
pub(super) fn perform_once(cib: &Element, request: &Request, context: &Context) -> Result<Outcome, Refusal> {
    let same = |made: &Made| {
        made.request == *request && made.cib == *cib && {
            // Ignore the ACL context (no ACLs are configured) and the informational timestamp (clocks differ). All
            // nodes get the first node's values.
            let Context { acl, last_written, .. } = made.context.clone();
            made.context == Context { acl, last_written, ..context.clone() }
        }
    };
    let known = MADE.with_borrow(|made| {
        let known = made.iter().find(|made| same(made))?;
        SPARED.set(SPARED.get().wrapping_add(1));
        if SPARED.get().is_multiple_of(PROVED) {
            known.prove();
        }
        Some(known.outcome.clone())
    });
    if let Some(outcome) = known {
        return Ok(outcome);
    }
    let outcome = perform(cib, request, context)?;
    MADE.with_borrow_mut(|made| {
        made.truncate(REMEMBERED - 1);
        let (cib, request, context) = (cib.clone(), request.clone(), context.clone());
        made.push_front(Made { cib, request, context, outcome: outcome.clone() });
    });
    Ok(outcome)
}

/// Like [`digest_v2`], but caches the last result.
pub(super) fn digest_once(cib: &Element, escaping: Escaping) -> String {
    DIGESTED.with_borrow_mut(|last| {
        last.take_if(|(of, by, _)| *by != escaping || of != cib);
        last.get_or_insert_with(|| (cib.clone(), escaping, digest_v2(cib, escaping))).2.clone()
    })
}
