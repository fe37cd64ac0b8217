// SPDX-License-Identifier: GPL-2.0-or-later
//! Pacemaker's command-line tools, one module per program.
//!
//! Each parses its options, sends requests to a daemon or edits a CIB file (`cib_client`), and prints the result
//! (`output`). The daemons check privileges and make all cluster decisions.

pub mod attrd_updater;
pub mod cibadmin;
pub mod cibsecret;
pub mod crm_attribute;
pub mod crm_diff;
pub mod crm_error;
pub mod crm_failcount;
pub mod crm_master;
pub mod crm_mon;
pub mod crm_node;
pub mod crm_resource;
pub mod crm_rule;
pub mod crm_shadow;
pub mod crm_simulate;
pub mod crm_standby;
pub mod crm_ticket;
pub mod crm_verify;
pub mod crmadmin;
pub mod iso8601;
mod node_attribute;
mod option_list;
pub mod stonith_admin;
