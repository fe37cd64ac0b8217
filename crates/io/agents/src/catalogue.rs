// SPDX-License-Identifier: GPL-2.0-or-later
//! What agents say of themselves, kept until their files change: asking one means running it.

use crate::find::BadName;
use crate::{Description, Finder, MetadataError, Standard};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, SystemTime};
use tokio::sync::OnceCell;
use tokio::time::Instant;

/// So long nobody who could not say what it is is asked again: one that hangs or floods would do so with every operation.
const RETRY: Duration = Duration::from_secs(300);

/// Descriptions by file, as old as the file was then.
#[derive(Debug)]
pub struct Catalogue {
    finder: Finder,
    known: Mutex<BTreeMap<PathBuf, (SystemTime, Arc<Answer>)>>,
}

/// What an agent has said, if it has.
#[derive(Debug, Default)]
struct Answer {
    description: OnceCell<Arc<Description>>,
    /// Why it had nothing to say, and when that was.
    refusal: Mutex<Option<(Instant, DescribeError)>>,
}

/// The agent cannot be described.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DescribeError {
    /// It cannot be named.
    #[error(transparent)]
    Name(#[from] BadName),
    /// It could not be run to its end.
    #[error("{0}")]
    NotRun(String),
    /// It failed.
    #[error("{file}: meta-data action returned error code {code}")]
    Failed {
        /// The agent.
        file: String,
        /// What it returned.
        code: i32,
    },
    /// What it printed makes no sense.
    #[error("{file}: {error}")]
    Metadata {
        /// The agent.
        file: String,
        /// What is wrong.
        error: MetadataError,
    },
}

impl Catalogue {
    /// With nothing known yet.
    pub const fn new(finder: Finder) -> Catalogue {
        Catalogue { finder, known: Mutex::new(BTreeMap::new()) }
    }

    /// Of one agent. Who asks while it is being asked already waits for the same answer.
    pub async fn agent(
        &self,
        standard: Standard,
        provider: &str,
        agent: &str,
    ) -> Result<Arc<Description>, DescribeError> {
        let standard = standard.resolved(&self.finder, agent).await;
        let file = standard.file(&self.finder, provider, agent)?;
        // A file that cannot be looked at says why when it is asked.
        let changed = |file: &PathBuf| std::fs::metadata(file).and_then(|data| data.modified()).ok();
        match file.as_ref().and_then(|file| Some((file, changed(file)?))) {
            Some((file, changed)) => {
                let name = file.display().to_string();
                let answer = self.place(file, changed);
                let ask = || answer.unless_refused(self.ask(standard, provider, agent, name));
                answer.description.get_or_try_init(ask).await.cloned()
            }
            None => self.ask(standard, provider, agent, agent.to_owned()).await,
        }
    }

    async fn ask(
        &self,
        standard: Standard,
        provider: &str,
        agent: &str,
        file: String,
    ) -> Result<Arc<Description>, DescribeError> {
        let text = standard.metadata(&self.finder, provider, agent).await?;
        let parsed = Description::parse(&text);
        parsed.map(Arc::new).map_err(|error| DescribeError::Metadata { file, error })
    }

    /// Where the answer of a file is or will be. That of an older one is forgotten.
    fn place(&self, file: &Path, changed: SystemTime) -> Arc<Answer> {
        let mut known = self.known.lock().unwrap_or_else(PoisonError::into_inner);
        let (then, answer) = known.entry(file.to_owned()).or_insert_with(|| (changed, Arc::default()));
        if *then != changed {
            (*then, *answer) = (changed, Arc::default());
        }
        Arc::clone(answer)
    }
}

impl Answer {
    /// Asks, if the last refusal is long enough ago.
    async fn unless_refused(
        &self,
        asked: impl Future<Output = Result<Arc<Description>, DescribeError>>,
    ) -> Result<Arc<Description>, DescribeError> {
        let refusal = || self.refusal.lock().unwrap_or_else(PoisonError::into_inner);
        let last = refusal().clone();
        if let Some((when, error)) = last
            && when.elapsed() < RETRY
        {
            return Err(error);
        }
        let answer = asked.await;
        *refusal() = answer.as_ref().err().map(|error| (Instant::now(), error.clone()));
        answer
    }
}
