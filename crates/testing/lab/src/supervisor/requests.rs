// SPDX-License-Identifier: GPL-2.0-or-later
//! The supervisor's request handler.

use super::{Supervisor, client};
use crate::request::{self, Request};
use anyhow::Result;
use std::io::{BufRead as _, BufReader, Read, Write};
use std::sync::Arc;

impl Supervisor {
    /// Reads one request, carries it out, and replies.
    pub fn answer(&self, mut stream: impl Read + Write) {
        let mut line = String::new();
        if BufReader::new((&mut stream).take(1024)).read_line(&mut line).is_err() {
            return;
        }
        let result = match request::parse(&line) {
            Some(request) => self.carry_out(&request),
            None => Err(anyhow::anyhow!("unknown request '{}'", line.trim_end())),
        };
        // The client may be gone: a machine can fence itself.
        let _ = match result {
            Ok(text) => writeln!(stream, "{}", format!("ok {text}").trim_end()),
            Err(error) => writeln!(stream, "error {error:#}"),
        };
    }

    fn carry_out(&self, request: &Request) -> Result<String> {
        match request {
            Request::Fence(power, node, by) => {
                return self.switch.fence(*power, self.machine(node)?, by, &self.trace);
            }
            Request::List => {
                return Ok(self.machines.iter().map(|machine| machine.name()).collect::<Vec<_>>().join(" "));
            }
            Request::Crash(node) => self.machine(node)?.off("crash")?,
            Request::Boot(node) => self.machine(node)?.boot()?,
            Request::Freeze(standstill, node) => self.machine(node)?.freeze(*standstill)?,
            Request::Thaw(node) => self.machine(node)?.thaw()?,
            Request::Cut(node) => self.network.cut(self.machine(node)?.name(), None)?,
            Request::CutLink(node, other) => {
                self.network.cut(self.machine(node)?.name(), Some(self.machine(other)?.name()))?;
            }
            Request::Heal => self.network.heal()?,
            Request::Switch(mode) => self.switch.set_mode(*mode),
            Request::Watch(address) => client::watch(*address, Arc::clone(&self.trace))?,
            // The client detects completion by the connection closing.
            Request::Down => self.end(),
        }
        Ok(String::new())
    }
}
