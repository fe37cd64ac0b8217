// SPDX-License-Identifier: GPL-2.0-or-later
//! Tests of the command-line tools that need no running daemon.

mod commands;
mod crm_report;
mod crmsh_files;
mod debian_dates;
mod debian_digests;
mod faults;
mod proofs;
mod reports;
