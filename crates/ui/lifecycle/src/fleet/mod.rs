// SPDX-License-Identifier: GPL-2.0-or-later
//! The sessions with all nodes.

mod execute;
mod probe;
mod session;
mod survey;

use crate::decide::request::{File, Request};
use crate::decide::spec::{is_same_host, node_name};
use crate::waiting::{self, POLL_INTERVAL};
use diagnostics::Failure;
use model::{ExitCode, NodeName};
use serde::de::DeserializeOwned;
use session::Session;
use std::collections::BTreeMap;
use std::time::{Duration, SystemTime};

/// The longest request is a stop, for which the unit `pacemaker` allows 30 minutes.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(35 * 60);
/// A request that only reads may wait for a name server, and for Corosync.
const QUERY_TIMEOUT: Duration = Duration::from_secs(180);
/// The time for the last request of an interrupted run, or for the tests that another node carries out.
const LOCK_TIMEOUT: Duration = Duration::from_secs(15 * 60);

#[derive(Default)]
pub struct Fleet {
    sessions: BTreeMap<NodeName, Session>,
    /// The name of this machine in its cluster, which may differ from its host name.
    own_name: Option<NodeName>,
    /// The keys of a new cluster, once they are needed.
    new_keys: Option<Vec<File>>,
}

pub fn now_ms() -> i64 {
    let elapsed = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
    i64::try_from(elapsed.as_millis()).unwrap_or(i64::MAX)
}

impl Fleet {
    /// Returns a fleet for which this machine has a name.
    pub fn on(own_name: NodeName) -> Fleet {
        Fleet { own_name: Some(own_name), ..Fleet::default() }
    }

    fn is_own(&self, node: &NodeName) -> bool {
        self.own_name.as_ref() == Some(node) || is_same_host(node, &compat::host_name())
    }

    fn open(&self, node: &NodeName) -> Result<Session, String> {
        open(node, self.is_own(node))
    }

    /// Opens a session unless there is one, and waits for the node's lock.
    fn connect(&mut self, node: &NodeName) -> Result<&mut Session, String> {
        let session = match self.sessions.remove(node) {
            Some(session) => session,
            None => lock(self.open(node)?, node)?,
        };
        Ok(self.sessions.entry(node.clone()).or_insert(session))
    }

    fn disconnect(&mut self, node: &NodeName) {
        self.sessions.remove(node).into_iter().for_each(Session::abort);
    }

    pub fn ask<T: DeserializeOwned>(&mut self, node: &NodeName, request: &Request) -> Result<T, Failure> {
        self.send(node, request)?;
        self.receive(node, request)
    }

    /// Asks all nodes at once, without their locks: the request must change nothing.
    pub fn read_all<T: DeserializeOwned + Send>(
        &self,
        nodes: &[NodeName],
        request: &Request,
    ) -> Vec<Result<T, String>> {
        let own = Vec::from_iter(nodes.iter().map(|node| (node, self.is_own(node))));
        std::thread::scope(|scope| {
            let threads = Vec::from_iter(own.into_iter().map(|(node, is_own)| {
                scope.spawn(move || {
                    let mut session = open(node, is_own)?;
                    session.send(request)?;
                    session.receive(QUERY_TIMEOUT)?.map_err(|fault| fault.text)
                })
            }));
            threads
                .into_iter()
                .map(|it| it.join().unwrap_or_else(|_| Err("its reader has failed".to_owned())))
                .collect()
        })
    }

    /// Has the nodes work at the same time. All answers are awaited, also after a failure.
    fn ask_all<T: DeserializeOwned>(&mut self, requests: &[(&NodeName, Request)]) -> Vec<Result<T, Failure>> {
        let sent = Vec::from_iter(requests.iter().map(|(node, request)| self.send(node, request)));
        sent.into_iter()
            .zip(requests)
            .map(|(sent, (node, request))| sent.and_then(|()| self.receive(node, request)))
            .collect()
    }

    fn send(&mut self, node: &NodeName, request: &Request) -> Result<(), Failure> {
        self.connect(node).and_then(|session| session.send(request)).map_err(|why| self.lost(node, &why))
    }

    fn receive<T: DeserializeOwned>(&mut self, node: &NodeName, request: &Request) -> Result<T, Failure> {
        let is_query = matches!(request, Request::Facts { .. } | Request::Live | Request::Clock);
        let answer = self
            .connect(node)
            .and_then(|it| it.receive(if is_query { QUERY_TIMEOUT } else { REQUEST_TIMEOUT }));
        answer.map_err(|why| self.lost(node, &why))?.map_err(|fault| {
            // Only the drill's exit codes mean something to our caller.
            let code = if matches!(request, Request::Drill { .. }) {
                ExitCode::new(fault.code)
            } else {
                ExitCode::ERROR
            };
            Failure::new(code, format_args!("on {node}, {}", fault.text))
        })
    }

    fn lost(&mut self, node: &NodeName, why: &str) -> Failure {
        self.disconnect(node);
        Failure::new(ExitCode::ERROR, format_args!("lost the connection to {node}: {why}"))
    }
}

fn open(node: &NodeName, is_own: bool) -> Result<Session, String> {
    // A name may also come from a node's corosync.conf.
    Session::open((!is_own).then(|| node_name(node)).transpose()?.as_deref())
}

fn lock(mut session: Session, node: &NodeName) -> Result<Session, String> {
    let mut attempts = 0;
    let try_lock = || -> Result<bool, String> {
        attempts += 1;
        if attempts == 2 {
            eprintln!("Waiting for another run of this command on {node} ...");
        }
        session.send(&Request::Lock)?;
        session.receive(QUERY_TIMEOUT)?.map_err(|fault| fault.text)
    };
    if waiting::until(LOCK_TIMEOUT, POLL_INTERVAL, try_lock, |locked| *locked != Ok(false))? {
        Ok(session)
    } else {
        Err("another run of this command is still at work there".to_owned())
    }
}
