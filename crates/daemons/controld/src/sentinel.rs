// SPDX-License-Identifier: GPL-2.0-or-later
//! The I/O of rule L12: the controller's note, the program that offers it while the daemons are down, and the DC's question.

use cluster::{Address, Cluster, ClusterEvent};
use messages::core::{ClusterNode, Service};
use model::ExitCode;
use runtime::Environment;
use std::collections::BTreeMap;
use std::error::Error;
use std::ffi::OsString;
use std::io::{self, Read as _, Write as _};
use std::path::PathBuf;
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout, timeout_at};
use xml::Element;

const GROUP: &str = "systole-sentinel";
/// Under `/run`, so that a boot removes it. `systole-sentinel.service` names it too.
const NOTE_FILE: &str = "left-active.xml";
/// Far above the history of one node.
const NOTE_BYTES_MAX: u64 = 64 << 20;
/// How often a sentinel looks for Corosync, and at its note.
const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// The time for a sentinel to follow its Corosync into the membership, and to answer.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);
/// Corosync delivers nothing while a ring forms, which a quorum device can prolong by 30 s.
const INQUIRY_TIMEOUT: Duration = Duration::from_secs(90);

type Outcome<T> = Result<T, Box<dyn Error>>;

#[derive(Clone)]
pub struct Sentinels {
    folder: PathBuf,
    address: String,
    node: String,
}

impl Sentinels {
    pub fn new(environment: &Environment) -> Sentinels {
        Sentinels {
            folder: environment.paths.run.clone(),
            address: environment.cluster.clone().unwrap_or_default(),
            node: environment.local_node_name(),
        }
    }

    /// Replaces the note, or removes it.
    pub fn leave_note(&self, note: Option<&Element>) -> io::Result<()> {
        let path = self.folder.join(NOTE_FILE);
        let Some(note) = note else { return std::fs::remove_file(path) };
        let mut file = tempfile::NamedTempFile::new_in(&self.folder)?;
        file.write_all(note.to_string().as_bytes())?;
        Ok(file.persist(path).map(drop)?)
    }

    async fn join(&self) -> Outcome<Box<dyn Cluster>> {
        Ok(cluster::join(&self.address.parse::<Address>()?, &self.node, GROUP).await?)
    }

    /// Returns the notes of all sentinels.
    pub async fn ask(&self) -> Vec<(ClusterNode, Element)> {
        let mut notes = BTreeMap::new();
        if let Err(error) =
            timeout(INQUIRY_TIMEOUT, self.listen(&mut notes)).await.unwrap_or_else(|late| Err(late.into()))
        {
            tracing::warn!("Could not ask the nodes that run only Corosync for active resources: {error}");
        }
        notes.into_values().collect()
    }

    async fn listen(&self, notes: &mut BTreeMap<u32, (ClusterNode, Element)>) -> Outcome<()> {
        let mut group = self.join().await?;
        let mut deadline = Instant::now() + INQUIRY_TIMEOUT;
        while let Ok(event) = timeout_at(deadline, group.next()).await {
            match event {
                ClusterEvent::Membership(_) => deadline = Instant::now() + ANSWER_TIMEOUT,
                ClusterEvent::QuorumUnknown => deadline += INQUIRY_TIMEOUT,
                ClusterEvent::Message { from, message } => drop(notes.insert(from.id, (from, message))),
                ClusterEvent::Lost { reason } | ClusterEvent::Misconfigured { reason } => {
                    return Err(reason.into());
                }
                ClusterEvent::Joined { .. } | ClusterEvent::Named { .. } => {}
            }
        }
        Ok(())
    }

    /// Offers the note until a controller replaces it.
    async fn serve(&self) -> Outcome<()> {
        let path = self.folder.join(NOTE_FILE);
        let file =
            sys::files::read(&path).map_err(|error| format!("cannot read {}: {error}", path.display()))?;
        let (written, mut text) = (file.metadata()?.modified()?, String::new());
        file.take(NOTE_BYTES_MAX).read_to_string(&mut text)?;
        let note = xml::parse(&text).map_err(|error| format!("{}: {error}", path.display()))?;
        let offer = async {
            loop {
                // Corosync may be stopped, and started again.
                let _ = self.offer(&note).await;
                sleep(POLL_INTERVAL).await;
            }
        };
        let replaced = async {
            while path.metadata().and_then(|it| it.modified()).is_ok_and(|now| now == written) {
                sleep(POLL_INTERVAL).await;
            }
        };
        tokio::select! { () = offer => {}, () = replaced => {} }
        Ok(())
    }

    async fn offer(&self, note: &Element) -> Outcome<()> {
        let mut group = self.join().await?;
        loop {
            match group.next().await {
                ClusterEvent::Membership(_) => group.send(None, note)?,
                ClusterEvent::Lost { .. } | ClusterEvent::Misconfigured { .. } => return Ok(()),
                _ => {}
            }
        }
    }
}

/// The program `systole sentinel`.
pub fn main(args: Vec<OsString>) -> ExitCode {
    if let Some(argument) = args.into_iter().nth(1) {
        eprintln!(
            "usage: systole sentinel\nTells the DC what the stopped daemons of this node have left active. systemd starts it."
        );
        return if argument == "--help" || argument == "-h" { ExitCode::OK } else { ExitCode::USAGE };
    }
    let sentinels = Sentinels::new(&Environment::load(Service::Controld.program()));
    let run =
        || tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(sentinels.serve());
    run().map_or_else(
        |error| {
            eprintln!("systole sentinel: {error}");
            ExitCode::ERROR
        },
        |()| ExitCode::OK,
    )
}
