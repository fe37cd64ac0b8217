// SPDX-License-Identifier: GPL-2.0-or-later
//! Analysis of a CIB for administrators.
//!
//! - [`mod@explain`] explains a resource's placement and finds changes that would move it.
//! - [`mod@health`] decides whether everything runs as configured, and [`failure`] describes what has failed.
//! - [`risks`] finds what would hinder the next recovery, and [`verdict`] joins that with the health.
//! - [`replicated`] knows the agents of databases, and [`replicas`] which instances could take over.
//! - [`plan`] predicts the effect of a configuration change.
//! - [`drill`] says whether the services would survive a fault.
//! - [`lint`] finds risky settings in a valid configuration.
//! - [`rehearse`] plans and evaluates fence device tests.
//!
//! Predictions come from running the real scheduler, on modified copies of the CIB where needed. The crate does no I/O:
//! callers supply the CIB and the time, and format the results.
//!
//! ```
//! use advice::lint::{Agents, Severity, lint};
//! use std::collections::BTreeSet;
//!
//! let cib = xml::parse(
//!     "<cib><configuration>
//!        <crm_config><cluster_property_set id='cib-bootstrap-options'>
//!          <nvpair id='no-fencing' name='fencing-enabled' value='false'/>
//!        </cluster_property_set></crm_config>
//!        <nodes/><resources/><constraints/>
//!      </configuration><status/></cib>",
//! )
//! .unwrap();
//! let now = model::WallTime::from_secs(1_767_225_600);
//! let (agent_metadata, ignored_rules) = (Agents::default(), BTreeSet::new());
//!
//! let findings = lint(&cib, now, &agent_metadata, &ignored_rules);
//! assert_eq!(findings[0].rule.name, "fencing-disabled");
//! assert_eq!(findings[0].rule.severity, Severity::Danger);
//! assert_eq!(findings[0].id.as_deref(), Some("no-fencing"));
//! ```

mod agent_attributes;
mod blocked;
pub mod dlm;
pub mod drill;
pub mod edit;
pub mod explain;
pub mod failure;
pub mod health;
pub mod leases;
pub mod lint;
pub mod names;
pub mod plan;
pub mod rehearse;
mod remedy;
pub mod replicas;
pub mod replicated;
pub mod risks;
pub mod sites;
#[cfg(test)]
mod tests;
pub mod verdict;
