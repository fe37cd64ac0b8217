// SPDX-License-Identifier: GPL-2.0-or-later
//! The time that the worker's threads give to the core.

use std::sync::LazyLock;
use std::time::Instant;

static ORIGIN: LazyLock<Instant> = LazyLock::new(Instant::now);

pub fn now() -> model::Instant {
    model::Instant::since_origin(ORIGIN.elapsed())
}
