// SPDX-License-Identifier: GPL-2.0-or-later
//! Client of the local controller, which routes requests to other nodes.

use cib_client::now;
use diagnostics::Failure;
use ipc::ClientOptions;
use ipc::blocking::Client;
use messages::controller::{Direction, Envelope, References, hello};
use model::{CompatLevel, ExitCode, FeatureSet};
use std::time::{Duration, Instant};
use xml::Element;

const CONTROLLER: &str = "the controller";

/// Default reply timeout.
pub const REPLY_TIMEOUT: Duration = Duration::from_secs(60);

/// A connection to the controller.
pub struct Controller {
    client: Client,
    system: String,
    references: References,
    version: FeatureSet,
    /// The number of outstanding replies.
    expected: usize,
}

impl Controller {
    /// Connects and sends the hello message.
    pub fn connect(program: &str) -> Result<Controller, Failure> {
        let mut client = Client::connect("crmd", &ClientOptions::from_environment())
            .map_err(|error| Failure::connection_failed(CONTROLLER, &error))?;
        let version = CompatLevel::NEWEST.feature_set();
        let mut references = References::default();
        // The ID only needs to be unique among local clients.
        let uuid = format!("{program}-{}", std::process::id());
        let greeting = hello(references.next("hello", &uuid, now()), "crmd", &uuid, program);
        client
            .send(&greeting.to_xml("create_hello_message", version))
            .map_err(|error| Failure::request_failed(CONTROLLER, &error))?;
        let system = format!("{uuid}_{program}");
        Ok(Controller { client, system, references, version, expected: 0 })
    }

    /// Sends a request to `host` (`None`: any), expecting one reply.
    pub fn send(
        &mut self,
        task: &str,
        to: &str,
        host: Option<&str>,
        payload: Option<Element>,
    ) -> Result<(), Failure> {
        let mut request = self.request(task, to);
        request.host_to = host.map(str::to_owned);
        request.payload = payload;
        self.pass(&request)?;
        self.expected += 1;
        Ok(())
    }

    /// Removes a node from the controllers' caches, by name or ID. There is no reply.
    pub fn forget_node(&mut self, name: Option<&str>, id: Option<u32>) -> Result<(), Failure> {
        let mut request = self.request("rm_node_cache", "crmd");
        request.extra.extend(id.map(|id| ("id", id.to_string())));
        request.extra.extend(name.map(|name| ("uname", name.to_owned())));
        self.pass(&request)
    }

    fn request(&mut self, task: &str, to: &str) -> Envelope {
        let reference = self.references.next(task, &self.system, now());
        Envelope::request(task, reference, to, &self.system)
    }

    fn pass(&mut self, request: &Envelope) -> Result<(), Failure> {
        let message = request.to_xml("create_controller_request", self.version);
        let passed = self.client.request(&message, None);
        passed.map(drop).map_err(|error| Failure::request_failed(CONTROLLER, &error))
    }

    /// Returns the number of outstanding replies.
    pub const fn expected(&self) -> usize {
        self.expected
    }

    /// Returns the next reply, or `None` on timeout.
    pub fn reply(&mut self, timeout: Duration) -> Result<Option<Envelope>, Failure> {
        let end = Instant::now() + timeout;
        loop {
            let left = end.saturating_duration_since(Instant::now());
            let event = self
                .client
                .next_event(Some(left))
                .map_err(|error| Failure::request_failed(CONTROLLER, &error))?;
            let Some(message) = event else { return Ok(None) };
            if message.name() == "ack" {
                continue;
            }
            let envelope = Envelope::from_xml(&message).map_err(|error| {
                Failure::new(ExitCode::PROTOCOL, format_args!("bad reply from {CONTROLLER}: {error}"))
            })?;
            // Some old controllers label certain replies as requests.
            if envelope.direction == Direction::Response || envelope.payload.is_some() {
                self.expected = self.expected.saturating_sub(1);
                return Ok(Some(envelope));
            }
        }
    }
}
