// SPDX-License-Identifier: GPL-2.0-or-later
//! Event sources of the continuous display: CIB changes, fencing, keys and signals. Each has a thread that runs until
//! the process exits; lost connections are retried.

use messages::cib::{self, Notification};
use messages::fencer::{self, Request, Topic};
use nix::sys::signal::{SigSet, Signal};
use std::io::Read;
use std::sync::mpsc::Sender;
use std::thread;
use std::time::Duration;
use xml::Element;

#[derive(Debug)]
pub(super) enum Event {
    /// The CIB has changed, by this patch.
    Changed(Element),
    /// A fencing operation succeeded or failed.
    Fenced(Box<fencer::FenceNotice>),
    /// The fencing history changed.
    History,
    /// A daemon connection failed or was lost.
    Lost,
    Key(u8),
    /// SIGTERM or SIGINT was received.
    Ended,
}

/// Timeout of one wait for an event. The wait restarts on expiry.
const WAIT: Duration = Duration::from_secs(3600);

/// Forwards termination signals. Call this before spawning any thread, so that all inherit the signal mask.
pub(super) fn watch_signals(events: Sender<Event>) -> nix::Result<()> {
    let mut signals = SigSet::empty();
    signals.add(Signal::SIGTERM);
    signals.add(Signal::SIGINT);
    signals.thread_block()?;
    thread::spawn(move || {
        // A send fails only after the receiver is dropped.
        while signals.wait().is_ok() && events.send(Event::Ended).is_ok() {}
    });
    Ok(())
}

/// Forwards key presses.
pub(super) fn watch_keys(events: Sender<Event>) {
    thread::spawn(move || {
        for key in std::io::stdin().lock().bytes() {
            let Ok(key) = key else { return };
            if events.send(Event::Key(key)).is_err() {
                return;
            }
        }
    });
}

/// Forwards CIB changes. Reconnects after `retry`.
pub(super) fn watch_cib(events: Sender<Event>, retry: Duration) {
    watch(events, retry, |events| {
        let mut client =
            ipc::blocking::Client::connect("cib_rw", &ipc::ClientOptions::from_environment()).ok()?;
        client.request(&cib::register("crm_mon", 1), None).ok()?;
        client.request(&cib::subscribe(cib::DIFF_NOTIFY, true), None).ok()?;
        loop {
            let Some(message) = client.next_event(Some(WAIT)).ok()? else { continue };
            if let Ok(notification) = Notification::from_xml(&message) {
                events.send(Event::Changed(notification.patch)).ok()?;
            }
        }
    });
}

/// Forwards fencing events if `each` is set, or else history changes.
pub(super) fn watch_fencer(events: Sender<Event>, retry: Duration, each: bool) {
    watch(events, retry, move |events| {
        let options = ipc::ClientOptions::from_environment();
        let mut client = ipc::blocking::Client::connect("stonith-ng", &options).ok()?;
        let topic = if each { Topic::Fence } else { Topic::History };
        let hello = Request::Register { client_name: "crm_mon".into() };
        for request in [hello, Request::Subscribe { topic, activate: true }] {
            client.request(&fencer::Command::new(request, 0, 0, 0).to_xml(), None).ok()?;
        }
        loop {
            let Some(message) = client.next_event(Some(WAIT)).ok()? else { continue };
            let event = match fencer::Event::from_xml(&message) {
                Some(fencer::Event::Fence(notice)) => Event::Fenced(notice),
                Some(fencer::Event::HistoryChanged) => Event::History,
                _ => continue,
            };
            events.send(event).ok()?;
        }
    });
}

/// Runs `attend` in a thread, restarting it after `retry` whenever it loses its connection.
fn watch(
    events: Sender<Event>,
    retry: Duration,
    mut attend: impl FnMut(&Sender<Event>) -> Option<()> + Send + 'static,
) {
    thread::spawn(move || {
        loop {
            let _lost = attend(&events);
            if events.send(Event::Lost).is_err() {
                return;
            }
            thread::sleep(retry);
        }
    });
}
