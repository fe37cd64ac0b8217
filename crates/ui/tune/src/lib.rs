// SPDX-License-Identifier: GPL-2.0-or-later
//! Recommendations for Corosync's timeouts, from its statistics.
