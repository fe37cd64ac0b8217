// SPDX-License-Identifier: GPL-2.0-or-later
//! Subscribes to the CIB manager and the fencer, and publishes snapshots. One thread and one connection per daemon
//! serve all viewers.

use crate::fencing;
use crate::follow::Follower;
use crate::changes::{News, difference};
use crate::snapshot::Sight;
use crate::site::{Place, Site};
use ipc::Client;
use messages::cib::{self, Notification, Reply};
use model::WallTime;
use std::path::Path;
use std::pin::pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use tokio::sync::watch::{Receiver, Sender, channel};
use tokio::time::{Instant, sleep, sleep_until};
use xml::{Element, Escaping};

/// Delay after the first change of a burst, to batch the rest.
const SWARM: Duration = Duration::from_millis(25);
/// Delay between connection attempts.
const RETRY: Duration = Duration::from_millis(250);
/// Time spent on a node without quorum before trying the others again.
const ALONE: Duration = Duration::from_secs(2);
/// Timeout for a daemon's reply.
const TIMEOUT: Duration = Duration::from_secs(30);

/// A handle to the watcher thread.
#[derive(Debug)]
pub struct Watch {
    site: Site,
    sights: Sender<Arc<Sight>>,
    news: Mutex<News>,
    /// The start time, which distinguishes this process's revisions from those of earlier runs.
    life: u64,
}

/// The reason for disconnecting from a node.
enum Left {
    /// The node is unreachable.
    Lost(String),
    /// The node has no quorum; another may have.
    Alone,
}

impl Watch {
    /// Starts the watcher thread, which runs until the process exits.
    pub fn start(site: Site) -> std::io::Result<Arc<Watch>> {
        let life = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_millis();
        let first = Sight { trouble: Some("Waiting for the cluster to respond".into()), ..Sight::default() };
        let (sights, _) = channel(Arc::new(first));
        let news = Mutex::default();
        let watch = Arc::new(Watch { site, sights, news, life: u64::try_from(life).unwrap_or(0) });
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let looking = Arc::clone(&watch);
        std::thread::Builder::new()
            .name("look".into())
            .spawn(move || runtime.block_on(looking.keep_looking()))?;
        Ok(watch)
    }

    /// Returns the latest snapshot.
    pub fn sight(&self) -> Arc<Sight> {
        Arc::clone(&self.sights.borrow())
    }

    /// Subscribes to new snapshots.
    pub fn subscribe(&self) -> Receiver<Arc<Sight>> {
        self.sights.subscribe()
    }

    pub fn site(&self) -> &Site {
        &self.site
    }

    /// Returns the source of the latest snapshot.
    pub fn place(&self) -> Option<&Place> {
        self.site.places.get(self.sight().place)
    }

    /// Returns the API revision for a snapshot number.
    pub fn revision(&self, number: u64) -> String {
        format!("{:x}-{number}", self.life)
    }

    /// Returns the changes after `revision`, or `None` if it is unknown or too old.
    pub fn since(&self, revision: &str) -> Option<Vec<(u64, Arc<str>)>> {
        let (life, number) = revision.split_once('-')?;
        let same_life = u64::from_str_radix(life, 16) == Ok(self.life);
        same_life.then(|| self.news().after(number.parse().ok()?))?
    }

    fn news(&self) -> MutexGuard<'_, News> {
        // The log stays consistent even if a holder panicked.
        self.news.lock().unwrap_or_else(PoisonError::into_inner)
    }

    async fn keep_looking(&self) {
        'again: loop {
            let mut trouble = None;
            // Use a node without quorum only if none has it, and keep retrying the others.
            for accept_alone in [false, true] {
                for (index, place) in self.site.places.iter().enumerate() {
                    match self.look_through(index, place, accept_alone).await {
                        Left::Lost(why) => trouble = Some(why),
                        Left::Alone if accept_alone => continue 'again,
                        Left::Alone => {}
                    }
                }
            }
            self.tell(Sight { taken: now(), trouble, ..Sight::default() });
            sleep(RETRY).await;
        }
    }

    fn tell(&self, mut sight: Sight) {
        let before = self.sight();
        let told = match difference(before.pieces(), sight.pieces()) {
            None if before.trouble == sight.trouble && before.version() == sight.version() => None,
            changed => Some(changed.unwrap_or_else(|| "\"set\":{},\"gone\":{}".into())),
        };
        sight.number = before.number;
        if let Some(changes) = told {
            sight.number += 1;
            let change = sight.change(&self.revision(sight.number), &changes);
            self.news().add(sight.number, change);
        }
        self.sights.send_replace(Arc::new(sight));
    }

    /// Polls a CIB file for changes.
    async fn look_at_file(&self, index: usize, file: &Path) -> Left {
        let mut last = None;
        loop {
            let read = std::fs::metadata(file).and_then(|data| {
                let version = Some((data.modified()?, data.len()));
                let is_new = std::mem::replace(&mut last, version) != version;
                if is_new { std::fs::read(file).map(Some) } else { Ok(None) }
            });
            match read.map(|bytes| bytes.map(|bytes| xml::parse_bytes(&bytes))) {
                Ok(None) => {}
                Ok(Some(Ok(cib))) => self.tell(Sight { place: index, ..Sight::of(cib, now(), None, None) }),
                Ok(Some(Err(error))) => return Left::Lost(format!("{} is not a CIB: {error}", file.display())),
                Err(error) => return Left::Lost(format!("{} cannot be read: {error}", file.display())),
            }
            sleep(RETRY).await;
        }
    }

    async fn look_through(&self, index: usize, place: &Place, accept_alone: bool) -> Left {
        if let Some(file) = &place.file {
            return self.look_at_file(index, file).await;
        }
        let lost = |why: &dyn std::fmt::Display| {
            let node = place.node.as_deref().unwrap_or("this node");
            Left::Lost(format!("The cluster is not reachable on {node}: {why}"))
        };
        let (mut manager, mut cib, is_foreign) = match connected(place).await {
            Ok(connected) => connected,
            Err(why) => return lost(&why),
        };
        // Wait briefly for the fencing history before the first snapshot, but do not require it.
        let (tell_fencing, mut fencing) = channel(None);
        let mut fencer = pin!(fencing::follow(place, &tell_fencing));
        tokio::select! {
            () = &mut fencer => {}
            _ = fencing.changed() => {}
            () = sleep(RETRY) => {}
        }
        let mut follower = Follower::new(place.node.clone());
        let mut tell_at = Instant::now();
        let since = Instant::now();
        loop {
            tokio::select! {
                biased;
                () = sleep_until(tell_at) => {
                    let is_alone = !model::parse_bool(cib.attr("have-quorum").unwrap_or("1")).unwrap_or(true);
                    let others = self.site.places.len() > 1;
                    if is_alone && others && (!accept_alone || since.elapsed() > ALONE) {
                        return Left::Alone;
                    }
                    if let Some(sight) = follower.look(&cib, &fencing.borrow(), now()) {
                        self.tell(Sight { place: index, is_foreign, ..sight });
                    }
                    tell_at = Instant::now() + if is_alone && others { RETRY } else { follower.patience() };
                }
                seen = follower.seen() => {
                    if let Some(sight) = seen {
                        self.tell(Sight { place: index, is_foreign, ..sight });
                    }
                    // Something may have happened meanwhile.
                    let is_over = follower.knows(&cib, &fencing.borrow());
                    tell_at = Instant::now() + if is_over { follower.patience() } else { Duration::ZERO };
                }
                event = manager.next_event() => {
                    let message = match event {
                        Ok(message) => message,
                        Err(why) => return lost(&why),
                    };
                    let Ok(notification) = Notification::from_xml(&message) else { continue };
                    if !notification.rc.is_ok() {
                        continue;
                    }
                    // The patch is from the local CIB manager. Verifying a large CIB's digest would take longer than
                    // the rest of the update.
                    let mut patch = notification.patch;
                    patch.remove_attr("digest");
                    match ::cib::patch::apply(&cib, &patch, Escaping::Modern) {
                        Ok(applied) => cib = applied.cib,
                        // The queried CIB may already include patches that were in flight.
                        Err(_) => match query(&mut manager).await {
                            Ok(whole) => cib = whole,
                            Err(why) => return lost(&why),
                        },
                    }
                    tell_at = tell_at.min(Instant::now() + SWARM);
                }
                () = &mut fencer => {}
                _ = fencing.changed() => {
                    tell_at = tell_at.min(Instant::now() + SWARM);
                }
            }
        }
    }
}

fn now() -> WallTime {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    WallTime::from_secs(i64::try_from(now.as_secs()).unwrap_or(i64::MAX))
}

/// Subscribes to CIB changes. Returns the connection, the CIB, and whether the CIB manager is Pacemaker's.
async fn connected(place: &Place) -> Result<(Client, Element, bool), String> {
    let text = |error: ipc::RequestError| error.to_string();
    let mut client = Client::connect("cib_rw", &place.ipc).await.map_err(|error| error.to_string())?;
    let hello = client.request(&cib::register("systole", 1), None).await.map_err(text)?;
    client.request(&cib::subscribe(cib::DIFF_NOTIFY, true), None).await.map_err(text)?;
    let found = query(&mut client).await?;
    Ok((client, found, !cib::is_ours(&hello)))
}

async fn query(client: &mut Client) -> Result<Element, String> {
    let options = cib::option::SCOPE_LOCAL | cib::option::SYNC;
    let question = cib::Command::new(::cib::Operation::Query.as_str(), 2, options);
    let answer =
        client.request(&question.to_xml(), Some(TIMEOUT)).await.map_err(|error| error.to_string())?;
    let reply = Reply::from_xml(&answer).map_err(|error| error.to_string())?;
    if !reply.rc.is_ok() {
        return Err(format!("the CIB manager rejected the query: {}", reply.rc.text()));
    }
    reply.data.ok_or_else(|| "the CIB manager's reply is empty".to_owned())
}
