// SPDX-License-Identifier: GPL-2.0-or-later
//! The seeded random number generator of tests, fuzzers and the simulator.
//!
//! The simulator's scenarios and the recorded results of Pacemaker depend on its sequence, which therefore must not change.
//! The `rand` crate makes no such promise for its methods.

use std::time::Duration;

/// A seeded linear congruential generator.
#[derive(Clone, Debug)]
pub struct Rng(u64);

impl Rng {
    /// Creates a generator. Adjacent seeds give unrelated sequences.
    pub fn new(seed: u64) -> Rng {
        Rng(seed.wrapping_mul(0x9E37_79B9_7F4A_7C15).wrapping_add(1))
    }

    /// Returns a number below `sides` and below 2³¹, or zero if `sides` is zero.
    pub fn roll(&mut self, sides: u64) -> u64 {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) % sides.max(1)
    }

    /// Like [`Rng::roll`], for indices and counts.
    pub fn below(&mut self, limit: usize) -> usize {
        self.roll(limit as u64) as usize
    }

    /// Returns true with probability `1 / sides`.
    pub fn one_in(&mut self, sides: u64) -> bool {
        self.roll(sides) == 0
    }

    /// Returns a duration below `most`, in whole milliseconds.
    pub fn span(&mut self, most: Duration) -> Duration {
        Duration::from_millis(self.roll(u64::try_from(most.as_millis()).unwrap_or(u64::MAX)))
    }

    /// Returns a random element; `None` if the slice is empty.
    pub fn pick<'a, T>(&mut self, from: &'a [T]) -> Option<&'a T> {
        from.get(self.below(from.len()))
    }

    /// Returns a random element.
    ///
    /// # Panics
    ///
    /// If the slice is empty.
    pub fn one_of<'a, T>(&mut self, from: &'a [T]) -> &'a T {
        &from[self.below(from.len())]
    }

    /// Returns random lowercase letters.
    pub fn letters(&mut self, count: usize) -> String {
        (0..count).map(|_| char::from(b'a' + self.roll(26) as u8)).collect()
    }
}
