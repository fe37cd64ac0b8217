// SPDX-License-Identifier: GPL-2.0-or-later
//! Runs several labs side by side.

use anyhow::{Result, anyhow};
use std::sync::atomic::{AtomicUsize, Ordering};

/// Passes each item to `work`, with the number of one of `jobs` labs. Returns the results in no particular order.
pub fn share<T: Sync, R: Send>(
    jobs: u8,
    items: &[T],
    work: impl Fn(usize, &T) -> Result<R> + Sync,
) -> Result<Vec<R>> {
    let next = AtomicUsize::new(0);
    let drain = |lab: u8| -> Result<Vec<R>> {
        let own = std::iter::from_fn(|| items.get(next.fetch_add(1, Ordering::Relaxed)));
        own.map(|item| work(lab.into(), item)).collect()
    };
    std::thread::scope(|scope| {
        let labs: Vec<_> = (1..=jobs).map(|lab| scope.spawn(move || drain(lab))).collect();
        let results = labs.into_iter().map(|lab| lab.join().map_err(|_| anyhow!("a thread panicked"))?);
        Ok(results.collect::<Result<Vec<_>>>()?.into_iter().flatten().collect())
    })
}
