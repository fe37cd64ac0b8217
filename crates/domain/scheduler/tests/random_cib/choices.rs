// SPDX-License-Identifier: GPL-2.0-or-later
//! Random choices from a seed or a shrinkable list.

use rng::Rng;

/// A deterministic source of choices.
pub struct Choices {
    list: Vec<u16>,
    at: usize,
    /// Used after the list ends; `None` yields zeros.
    rng: Option<Rng>,
}

impl Choices {
    /// Endless choices from a seed.
    pub fn from_seed(seed: u64) -> Choices {
        Choices { list: Vec::new(), at: 0, rng: Some(Rng::new(seed)) }
    }

    /// Yields the listed choices, then zeros.
    #[allow(dead_code)] // used where properties are tested
    pub fn from_list(list: Vec<u16>) -> Choices {
        Choices { list, at: 0, rng: None }
    }

    fn raw(&mut self) -> u16 {
        self.at += 1;
        if let Some(&choice) = self.list.get(self.at - 1) {
            return choice;
        }
        self.rng.as_mut().map_or(0, |rng| rng.roll(1 << 16) as u16)
    }

    /// A number below a limit.
    pub fn next(&mut self, below: usize) -> usize {
        usize::from(self.raw()) % below.max(1)
    }

    /// A number below a limit, more often small.
    pub fn rarely(&mut self, below: usize) -> usize {
        let most = self.next(below) + 1;
        self.next(most)
    }

    /// Returns true with the given probability in percent.
    pub fn chance(&mut self, percent: u32) -> bool {
        u32::from(self.raw()) % 100 >= 100 - percent
    }

    /// One of several.
    pub fn of<'t, T: ?Sized>(&mut self, several: &'t [&'t T]) -> &'t T {
        several[self.next(several.len())]
    }

    /// One of several, if there are any.
    pub fn pick<'t>(&mut self, several: &'t [String]) -> Option<&'t String> {
        several.get(self.next(several.len()))
    }

    /// One of several of any kind, if there are any.
    #[allow(dead_code)] // used where CIBs are changed
    pub fn pick_any<'t, T>(&mut self, several: &'t [T]) -> Option<&'t T> {
        several.get(self.next(several.len()))
    }
}
