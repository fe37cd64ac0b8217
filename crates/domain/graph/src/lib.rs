// SPDX-License-Identifier: GPL-2.0-or-later
//! The transition graph: the actions that the scheduler plans for the controller, and their ordering.
//!
//! The crate provides the data types, their XML and Graphviz formats, and the state machine that decides
//! which action to initiate next ([`walk`]).

mod dot;
mod leaving;
mod transition;
pub mod walk;
mod xml_form;

pub use dot::Dot;
pub use transition::{
    Action, ActionKind, GraphOptions, GraphResource, Input, NodeRef, Synapse, TransitionGraph,
};
pub use xml_form::GraphError;
