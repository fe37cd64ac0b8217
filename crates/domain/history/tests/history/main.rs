// SPDX-License-Identifier: GPL-2.0-or-later
//! Tests of the events that CIB changes give, and of the timelines that events give.
#![allow(clippy::unwrap_used)] // a test may

mod observe;
mod timeline;
