// SPDX-License-Identifier: GPL-2.0-or-later
//! Tests of the history through its public interface.

mod access;
mod observe;
mod released;
mod timeline;
