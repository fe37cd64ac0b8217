// SPDX-License-Identifier: GPL-2.0-or-later
//! Lenient parsing of CIB values, rule evaluation, and sorting, all compatible with Pacemaker.

mod rules;
mod sort;
mod value;

pub use self::rules::{
    RuleEffects, evaluate_rule, parse_timestamp, rule_input, unpack_blocks, unpack_blocks_after,
};
pub use ::rules::resolve;
pub use model::lenient::{integer, parse_score, timeout_ms};
pub use model::parse_bool;
pub use sort::{insert_ordered, insert_sorted, merge_sort};
pub use value::{
    compare_names, flag, history_key, interval_ms, is_true, number, op_key, parse_op_key, score_attr,
    whole_seconds,
};
