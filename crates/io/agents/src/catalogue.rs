// SPDX-License-Identifier: GPL-2.0-or-later
//! Caches agent metadata until the agent's file changes, because fetching it means running the agent.

use crate::find::BadName;
use crate::{AgentEnvironment, Description, Finder, MetadataError, Standard};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, SystemTime};
use tokio::sync::OnceCell;
use tokio::time::Instant;

/// The time for which a failure is cached. Without it, an agent that hangs or floods its output would do so on
/// every operation.
const RETRY_DELAY: Duration = Duration::from_secs(300);

/// A metadata cache, keyed by agent path and invalidated by modification time.
#[derive(Debug)]
pub struct Catalogue {
    finder: Finder,
    surroundings: AgentEnvironment,
    known: Mutex<BTreeMap<PathBuf, (SystemTime, Arc<CacheEntry>)>>,
}

/// The cached result for one version of an agent.
#[derive(Debug, Default)]
struct CacheEntry {
    description: OnceCell<Arc<Description>>,
    /// The time and error of the last failed attempt.
    failure: Mutex<Option<(Instant, DescribeError)>>,
}

/// An error from fetching an agent's metadata.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DescribeError {
    /// The agent or provider name is invalid.
    #[error(transparent)]
    Name(#[from] BadName),
    /// The agent could not be run to completion.
    #[error("{0}")]
    NotRun(String),
    /// The `meta-data` action failed.
    #[error("{file}: meta-data action returned error code {code}")]
    Failed { file: String, code: i32 },
    /// The agent printed invalid metadata.
    #[error("{file}: {error}")]
    Metadata { file: String, error: MetadataError },
}

impl Catalogue {
    /// Creates an empty cache.
    pub fn new(finder: Finder) -> Catalogue {
        Catalogue::in_environment(finder, AgentEnvironment::with(Vec::new()))
    }

    /// Creates an empty cache whose agents run with a daemon's variables.
    pub fn in_environment(finder: Finder, surroundings: AgentEnvironment) -> Catalogue {
        Catalogue { finder, surroundings, known: Mutex::new(BTreeMap::new()) }
    }

    /// Returns an agent's metadata. Concurrent calls for the same agent share one execution.
    pub async fn agent(
        &self,
        standard: Standard,
        provider: &str,
        agent: &str,
    ) -> Result<Arc<Description>, DescribeError> {
        let standard = standard.resolved(&self.finder, agent).await;
        let file = standard.file(&self.finder, provider, agent)?;
        // If `stat` fails, bypass the cache: running the agent reports the cause.
        let changed = |file: &PathBuf| std::fs::metadata(file).and_then(|data| data.modified()).ok();
        match file.as_ref().and_then(|file| Some((file, changed(file)?))) {
            Some((file, changed)) => {
                let name = file.display().to_string();
                let answer = self.cache_entry(file, changed);
                let fetch = || answer.unless_failed_recently(self.fetch(standard, provider, agent, name));
                answer.description.get_or_try_init(fetch).await.cloned()
            }
            None => self.fetch(standard, provider, agent, agent.to_owned()).await,
        }
    }

    async fn fetch(
        &self,
        standard: Standard,
        provider: &str,
        agent: &str,
        file: String,
    ) -> Result<Arc<Description>, DescribeError> {
        let text = standard.metadata(&self.finder, provider, agent, &self.surroundings).await?;
        let parsed = Description::parse(&text);
        parsed.map(Arc::new).map_err(|error| DescribeError::Metadata { file, error })
    }

    /// Returns the cache entry for a file, replacing it if the modification time has changed.
    fn cache_entry(&self, file: &Path, changed: SystemTime) -> Arc<CacheEntry> {
        let mut known = self.known.lock().unwrap_or_else(PoisonError::into_inner);
        let (then, answer) = known.entry(file.to_owned()).or_insert_with(|| (changed, Arc::default()));
        if *then != changed {
            (*then, *answer) = (changed, Arc::default());
        }
        Arc::clone(answer)
    }
}

impl CacheEntry {
    /// Awaits the fetch, unless a failure is still cached.
    async fn unless_failed_recently(
        &self,
        asked: impl Future<Output = Result<Arc<Description>, DescribeError>>,
    ) -> Result<Arc<Description>, DescribeError> {
        let failure = || self.failure.lock().unwrap_or_else(PoisonError::into_inner);
        let last = failure().clone();
        if let Some((when, error)) = last
            && when.elapsed() < RETRY_DELAY
        {
            return Err(error);
        }
        let answer = asked.await;
        *failure() = answer.as_ref().err().map(|error| (Instant::now(), error.clone()));
        answer
    }
}
