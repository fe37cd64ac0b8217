// SPDX-License-Identifier: GPL-2.0-or-later
//! Tests of the events that CIB changes give, of access to them, and of the timelines that they give.
#![allow(clippy::unwrap_used)] // a test may

mod access;
mod observe;
mod timeline;
