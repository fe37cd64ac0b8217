// SPDX-License-Identifier: GPL-2.0-or-later
//! The only parser of `<lrm_rsc_op>`.

use model::lenient::integer;
use model::{ExecStatus, Interval, OcfCode};
use xml::Element;

/// One `<lrm_rsc_op>`. It borrows the element, so reading a large history allocates nothing.
///
/// Numbers are read as leniently as by Pacemaker. A missing or invalid one is `None`: a caller that needs a default names it.
#[derive(Clone, Copy, Debug)]
pub struct OpRecord<'a>(pub &'a Element);

impl<'a> OpRecord<'a> {
    /// Iterates over the records of an `<lrm_resource>`, which are in no particular order.
    #[inline]
    pub fn all(resource: &'a Element) -> impl Iterator<Item = OpRecord<'a>> + Clone {
        resource.elements_named("lrm_rsc_op").map(OpRecord)
    }

    #[inline]
    pub fn action(self) -> Option<&'a str> {
        self.0.attr("operation")
    }

    #[inline]
    pub fn is(self, action: &str) -> bool {
        self.action() == Some(action)
    }

    /// Returns the operation key. Very old histories have only an ID.
    pub fn key(self) -> Option<&'a str> {
        self.0.attr("operation_key").or(self.0.id())
    }

    /// Zero unless the operation recurs.
    #[inline]
    pub fn interval(self) -> Interval {
        Interval::from_ms(self.number("interval").unwrap_or(0))
    }

    /// Returns the executor's number for the operation; -1 while it is pending.
    #[inline]
    pub fn call_id(self) -> Option<i64> {
        self.number("call-id")
    }

    /// Returns when the operation began, or a recurring one's result last changed, in seconds since the epoch.
    #[inline]
    pub fn changed_at(self) -> Option<i64> {
        self.number("last-rc-change")
    }

    /// A step of the clock can make the recorded time negative, which counts as 0.
    pub fn exec_ms(self) -> Option<u64> {
        self.number("exec-time").map(|ms: i64| ms.max(0).unsigned_abs())
    }

    #[inline]
    pub fn rc(self) -> Option<OcfCode> {
        self.number("rc-code").map(OcfCode::new)
    }

    #[inline]
    pub fn status(self) -> Option<ExecStatus> {
        self.number("op-status").map(ExecStatus::from_value)
    }

    #[inline]
    pub fn is_pending(self) -> bool {
        self.status() == Some(ExecStatus::Pending)
    }

    /// Whether the agent ran to its end, with any exit code.
    #[inline]
    pub fn is_done(self) -> bool {
        self.status() == Some(ExecStatus::Done)
    }

    #[inline]
    pub fn is_probe(self) -> bool {
        self.is("monitor") && self.interval().is_zero()
    }

    /// Whether this is the record that keeps a resource's last failure.
    pub fn is_last_failure(self) -> bool {
        self.0.id().is_some_and(|id| id.ends_with("_last_failure_0"))
    }

    /// Returns the stop or demotion that was in progress when the node joined, unless a later call has a result (rule J2).
    pub fn ending(records: impl Iterator<Item = OpRecord<'a>> + Clone) -> Option<&'a str> {
        let once = records.clone().filter(|it| it.interval().is_zero());
        let is_last = |call: &str| call.parse().ok() >= once.clone().filter_map(OpRecord::call_id).max();
        let mut marks = records.filter_map(|it| it.0.attr(model::status::ENDING)?.split_once(' '));
        marks.find(|(_, call)| is_last(call)).map(|(action, _)| action)
    }

    #[inline]
    fn number<T: TryFrom<i64>>(self, name: &str) -> Option<T> {
        T::try_from(integer(self.0.attr(name)?)?).ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_missing_or_invalid_result_is_neither_success_nor_failure() {
        for attributes in ["", "rc-code='' op-status='x'", "rc-code='4294967296' op-status='4294967295'"] {
            let element = xml::parse(&format!("<lrm_rsc_op operation='monitor' {attributes}/>")).unwrap();
            let record = OpRecord(&element);
            assert_eq!((record.rc(), record.status()), (None, None), "{attributes}");
            assert!(record.is_probe() && !record.is_pending() && !record.is_done());
        }
    }
}
