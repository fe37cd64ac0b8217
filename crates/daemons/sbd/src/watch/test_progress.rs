// SPDX-License-Identifier: GPL-2.0-or-later
//! Publishes the progress of the watchdog's test in a node attribute, where `systole rehearse` on another node follows it.

use crate::Context;
use crate::core::servants::{CLIENT_NAME, REPLY_TIMEOUT};
use ipc::blocking::Client;
use messages::attrd::{Body, Message, Update};
use model::Level;
use model::sbd::{TEST_PROGRESS_ATTRIBUTE, WatchdogTest};
use std::sync::mpsc::{Sender, channel};

/// Starts a thread, since the inquisitor must not wait for a daemon, and returns its queue.
pub fn start(context: Context) -> Sender<WatchdogTest> {
    let (queue, reports) = channel();
    std::thread::spawn(move || {
        while let Ok(first) = reports.recv() {
            if let Err(error) = publish(&context, reports.try_iter().last().unwrap_or(first)) {
                context.log.write(
                    "sbd",
                    Level::Error,
                    &format!("Cannot set {TEST_PROGRESS_ATTRIBUTE}: {error}"),
                );
            }
        }
    });
    queue
}

fn publish(context: &Context, test: WatchdogTest) -> Result<(), Box<dyn std::error::Error>> {
    let update = Update { is_private: true, ..Update::set(TEST_PROGRESS_ATTRIBUTE, &test.to_string()) };
    let message = Message::new(CLIENT_NAME, Body::Update(vec![update])).to_xml("create_attrd_op");
    Client::connect("attrd", &context.client_options)?.request(&message, Some(REPLY_TIMEOUT))?;
    Ok(())
}
