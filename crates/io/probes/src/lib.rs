// SPDX-License-Identifier: GPL-2.0-or-later
//! Asks the programs outside the cluster manager on which the verdict depends. Nothing is changed, and no password is sent.

use advice::drill::{Ring, Votes};
use advice::failure::one_line;
use advice::replicated::{Outside, Question};
use advice::verdict::{DeadLink, Links, Probes, QuorumRule};
use cluster::corosync::{Map, Tally, await_delivery, configured_links, dead_links, tally};
use ipc::ClientOptions;
use ipc::blocking::block_on;
use model::NodeName;
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::task::JoinSet;
use tokio::time::timeout;

/// Corosync does not answer during a change of membership.
const TIMEOUT: Duration = Duration::from_secs(2);
const NO_ANSWER: &str = "no answer in time";
const ANSWER_BYTES_MAX: u64 = 64 << 10;
const FILE_BYTES_MAX: u64 = 1 << 20;
/// Allows for two exchanges in a row.
const QUESTION_TIMEOUT: Duration = Duration::from_secs(5);

/// Probes from the node that `ipc` leads to. The nodes of the engine `local` have neither a Corosync nor addresses.
pub async fn probe(ipc: &ClientOptions, questions: Vec<Question>) -> Probes {
    if !ipc.name_prefix.is_empty() {
        return Probes::default();
    }
    let mut asked = JoinSet::new();
    for question in questions {
        asked.spawn(async {
            let copy = question.clone();
            let answer =
                limited(QUESTION_TIMEOUT, tokio::task::spawn_blocking(move || copy.ask(&Machine))).await;
            (question, answer.flatten())
        });
    }
    // A stalled ring delivers for a moment when it breaks up, so the other questions come last.
    let delivery = timeout(TIMEOUT, await_delivery()).await;
    let answers = timeout(TIMEOUT, async {
        let mut map = Map::open().await?;
        Ok((dead_links().await?, quorum_rule(&mut map).await?, configured_links(&mut map).await?))
    })
    .await;
    let is_undelivered = delivery.is_err() || answers.is_err();
    let (links, quorum, configured_links) =
        match answers.map(|answers| delivery.unwrap_or(Ok(())).and(answers)) {
            Ok(Ok((dead, quorum, configured))) => (
                Links::Known(dead.into_iter().map(|(number, peer)| DeadLink { number, peer }).collect()),
                Some(quorum),
                configured,
            ),
            Ok(Err(error)) => (Links::Unknown(one_line(&error.to_string())), None, Vec::new()),
            Err(_) => (Links::Unknown(NO_ANSWER.to_owned()), None, Vec::new()),
        };
    Probes {
        links,
        quorum,
        is_undelivered,
        configured_links,
        answers: asked.join_all().await.into_iter().collect(),
    }
}

async fn quorum_rule(map: &mut Map) -> Result<QuorumRule, cluster::JoinError> {
    let Tally { total, absent, quorum, waits_for_all, without_device, .. } = tally(map).await?;
    // Corosync raises too low a value while more votes are present, and starts with it again.
    let expected = map.get("quorum.expected_votes").await?.and_then(|votes| votes.parse::<u32>().ok());
    let needed = expected.filter(|votes| *votes > 0).map_or(quorum, |votes| quorum.min(votes / 2 + 1));
    Ok(QuorumRule { total: total.saturating_add(absent), needed, waits_for_all, without_device })
}

/// Runs [`probe`] on the local node.
pub fn probe_local(questions: Vec<Question>) -> Probes {
    block_on(probe(&ClientOptions::from_environment(), questions))
        .unwrap_or_else(|error| Probes { links: Links::Unknown(error.to_string()), ..Probes::default() })
}

/// Runs [`ring`] on the local node.
pub fn local_ring(cluster: &scheduler::Cluster) -> Result<Ring, String> {
    // The engine `local` notices a loss at once.
    if !ClientOptions::from_environment().name_prefix.is_empty() {
        return Ok(Ring { votes: Votes::majority(cluster), ..Ring::default() });
    }
    block_on(ring()).map_err(|error| error.to_string())?
}

/// Reads the local Corosync's votes, links and timeouts.
pub async fn ring() -> Result<Ring, String> {
    limited(TIMEOUT, async {
        let mut map = Map::open().await?;
        let Tally { members, total, quorum, has_tie_breaker, device, without_device, .. } =
            tally(&mut map).await?;
        let of_nodes = members.into_iter().map(|(id, votes)| (id.to_string(), votes)).collect();
        let votes =
            Votes { of_nodes, device, without_device, present: total, needed: quorum, has_tie_breaker };
        let mut detection_ms = 0;
        for key in ["runtime.config.totem.token", "runtime.config.totem.consensus"] {
            detection_ms += map.get(key).await?.and_then(|ms| ms.parse::<u32>().ok()).map_or(0, u64::from);
        }
        Ok::<_, cluster::JoinError>(Ring { votes, links: configured_links(&mut map).await?, detection_ms })
    })
    .await
}

async fn limited<T>(
    limit: Duration,
    request: impl Future<Output = Result<T, impl ToString>>,
) -> Result<T, String> {
    timeout(limit, request).await.map_err(|_| NO_ANSWER)?.map_err(|error| one_line(&error.to_string()))
}

/// This machine's files and network.
pub struct Machine;

impl Outside for Machine {
    fn read(&self, file: &Path) -> Result<Option<String>, String> {
        let mut bytes = Vec::new();
        let read = file.metadata().and_then(|kind| match kind.is_file() {
            true => std::fs::File::open(file)?.take(FILE_BYTES_MAX).read_to_end(&mut bytes),
            false => Err(io::Error::other("not a regular file")),
        });
        match read {
            Ok(_) => Ok(Some(String::from_utf8_lossy(&bytes).into_owned())),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(error.to_string()),
        }
    }

    fn list(&self, folder: &Path) -> Result<Vec<PathBuf>, String> {
        Ok(folder
            .read_dir()
            .map_err(|error| error.to_string())?
            .flatten()
            .map(|entry| entry.path())
            .collect())
    }

    fn exchange(&self, hosts: &[NodeName], port: u16, request: &'static str) -> Vec<Result<String, String>> {
        let ask = |host: &NodeName| limited(TIMEOUT, exchange(host.to_string(), port, request));
        block_on(async { JoinSet::from_iter(hosts.iter().map(ask)).join_all().await })
            .unwrap_or_else(|error| vec![Err(error.to_string()); hosts.len()])
    }
}

async fn exchange(host: String, port: u16, request: &str) -> io::Result<String> {
    let (mut stream, mut answer) = (TcpStream::connect((host, port)).await?, String::new());
    stream.write_all(request.as_bytes()).await?;
    stream.take(ANSWER_BYTES_MAX).read_to_string(&mut answer).await?;
    Ok(answer)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::Write as _;

    /// Returns a database that is promoted on 127.0.0.2, and has a replica on 127.0.0.1.
    fn database(agent: &str, (name, value): (&str, &str)) -> scheduler::Cluster {
        let state = |(id, task)| {
            format!(
                "<node_state id='{id}' uname='127.0.0.{id}' in_ccm='true' crmd='online' join='member' expected='member'><lrm>\
                 <lrm_resources><lrm_resource id='db' class='ocf' provider='heartbeat' type='{agent}'><lrm_rsc_op id='db_last_0' \
                 operation='{task}' transition-key='1:1:0:x' call-id='2' rc-code='0' op-status='0' interval='0'/>\
                 </lrm_resource></lrm_resources></lrm></node_state>"
            )
        };
        let cib = format!(
            "<cib have-quorum='1'><configuration><nodes><node id='1' uname='127.0.0.1'/><node id='2' uname='127.0.0.2'/></nodes>\
             <resources><clone id='c'><meta_attributes id='m'><nvpair id='p' name='promotable' value='true'/></meta_attributes>\
             <primitive id='db' class='ocf' provider='heartbeat' type='{agent}'><instance_attributes id='i'>\
             <nvpair id='v' name='{name}' value='{value}'/></instance_attributes></primitive></clone></resources></configuration>\
             <status>{}</status></cib>",
            [(1, "start"), (2, "promote")].map(state).concat()
        );
        scheduler::unpack(&xml::parse(&cib).unwrap(), model::WallTime::default()).0
    }

    #[test]
    fn replicas_are_asked_if_the_primary_is_out_of_reach() {
        let replica = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let cluster = database("redis", ("port", &replica.local_addr().unwrap().port().to_string()));
        let question = Question::all(&cluster).next().unwrap();
        std::thread::spawn(move || {
            for status in ["down", "up"] {
                let mut stream = replica.accept().unwrap().0;
                stream.read_exact(&mut [0; 24]).unwrap();
                write!(stream, "role:slave\r\nmaster_link_status:{status}\r\n").unwrap();
            }
        });
        let on_blocking_thread = || {
            let question = question.clone();
            block_on(async { tokio::task::spawn_blocking(move || question.ask(&Machine)).await })
                .unwrap()
                .unwrap()
        };
        assert_eq!(on_blocking_thread(), Ok(0));
        assert!(on_blocking_thread().is_err());
    }

    #[test]
    fn the_last_setting_of_all_files_counts() {
        let folder = tempfile::tempdir().unwrap();
        let write = |name: &str, text: &str| std::fs::write(folder.path().join(name), text).unwrap();
        let cluster = database("pgsqlms", ("pgdata", folder.path().to_str().unwrap()));
        let question = Question::all(&cluster).next().unwrap();
        let needed = || question.ask(&Machine);
        assert!(needed().is_err());
        write("postgresql.conf", "#synchronous_standby_names = '*'\ninclude_if_exists 'ha.conf'\n");
        write("postgresql.auto.conf", "");
        assert_eq!(needed(), Ok(0));
        write("ha.conf", "synchronous_standby_names='ANY 2 (*)' # any\n");
        assert_eq!(needed(), Ok(2));
        let names = advice::replicated::local_settings(&cluster, &Machine);
        assert_eq!(names["db"], "ANY 2 (*)");
        write("postgresql.auto.conf", "synchronous_standby_names = ''\n");
        assert_eq!(needed(), Ok(0));
        write("ha.conf", "include 'ha.conf'");
        assert!(needed().is_err());
    }
}
