// SPDX-License-Identifier: GPL-2.0-or-later
//! Shares one event source among many subscriptions, and wakes only those that an event concerns.

use crate::Unavailable;
use std::borrow::Borrow;
use std::collections::BTreeMap;
use std::future::Future;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use tokio::sync::watch;

/// A source's subscribers, by the object that they watch. The source's task owns them, so its end closes their
/// channels.
#[derive(Debug)]
pub(crate) struct Subscribers<K>(Mutex<BTreeMap<K, watch::Sender<()>>>);

impl<K: Ord> Subscribers<K> {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<K, watch::Sender<()>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Adds a subscriber. Wake-ups that it has not yet seen are coalesced.
    pub fn add(&self, key: K) -> watch::Receiver<()> {
        let mut all = self.lock();
        all.retain(|_, sender| !sender.is_closed());
        all.entry(key).or_insert_with(|| watch::channel(()).0).subscribe()
    }

    pub fn contains<Q: Ord + ?Sized>(&self, key: &Q) -> bool
    where
        K: Borrow<Q>,
    {
        self.lock().contains_key(key)
    }

    pub fn wake(&self, key: &K) {
        if let Some(sender) = self.lock().get(key) {
            sender.send_replace(());
        }
    }

    pub fn wake_if(&self, is_affected: impl Fn(&K) -> bool) {
        for (_, sender) in self.lock().iter().filter(|(key, _)| is_affected(key)) {
            sender.send_replace(());
        }
    }

    /// Whether the source can be closed: it has no subscriber, and none is being added.
    pub fn is_unused(self: &Arc<Self>) -> bool {
        Arc::strong_count(self) == 1 && self.lock().values().all(watch::Sender::is_closed)
    }
}

/// A source that may be open.
#[derive(Debug)]
pub(crate) struct Hub<K>(tokio::sync::Mutex<Weak<Subscribers<K>>>);

impl<K> Default for Hub<K> {
    fn default() -> Hub<K> {
        Hub(tokio::sync::Mutex::default())
    }
}

impl<K> Hub<K> {
    /// Returns the source's subscribers. If the source is closed, awaits `open`, and spawns `serve` with its result.
    pub async fn open<S, F: Future<Output = ()> + Send + 'static>(
        &self,
        open: impl Future<Output = Result<S, Unavailable>>,
        serve: impl FnOnce(S, Arc<Subscribers<K>>) -> F,
    ) -> Result<Arc<Subscribers<K>>, Unavailable> {
        let mut current = self.0.lock().await;
        if let Some(subscribers) = current.upgrade() {
            return Ok(subscribers);
        }
        let source = open.await?;
        let subscribers = Arc::new(Subscribers(Mutex::default()));
        *current = Arc::downgrade(&subscribers);
        tokio::spawn(serve(source, Arc::clone(&subscribers)));
        Ok(subscribers)
    }
}
