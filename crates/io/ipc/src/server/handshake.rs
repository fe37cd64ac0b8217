// SPDX-License-Identifier: GPL-2.0-or-later
//! The server side of the libqb handshake: checks credentials and limits, then sets up the channels.

use super::connection::{Channels, Connection};
use super::connection_dir::ConnectionDir;
use super::{Handle, ServerEvent, Shared, Slot};
use crate::address::datagram_socket;
use crate::dialect::UNDERSTANDS_BOTH;
use crate::options::MESSAGE_SIZE;
use crate::trust::Peer;
use crate::wire::{SETUP_REQUEST_BYTES, SetupAnswer, TRANSPORT_SOCKET, is_setup_request};
use messages::core::{ClientId, Credentials};
use nix::libc::{EACCES, EAGAIN, EIO};
use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{UnixDatagram, UnixStream};
use tokio::sync::{mpsc, oneshot};

/// Performs the handshake on an accepted stream, and starts the connection's task on success.
pub async fn admit(shared: Arc<Shared>, mut stream: UnixStream, name: &'static str) {
    let Some((peer, credentials)) = identify(&shared, &stream).await else {
        return refuse(&shared, stream, EACCES).await;
    };
    let Some(slot) = Slot::to_be_served(&shared) else {
        tracing::warn!("Refused a connection to {name}: limit of {} reached", shared.options.clients_max);
        return refuse(&shared, stream, EAGAIN).await;
    };
    let time_limit = shared.options.handshake_timeout;
    let Ok(Ok(true)) = tokio::time::timeout(time_limit, read_setup_request(&mut stream)).await else {
        return;
    };
    let (connection_dir, channels) = match open(&shared, name, peer) {
        Ok(opened) => opened,
        Err(error) => {
            tracing::warn!("Could not set up a connection to {name} for process {}: {error}", peer.pid);
            return refuse_greeted(&shared, stream, error.raw_os_error().unwrap_or(EIO)).await;
        }
    };
    let answer = SetupAnswer {
        error: 0,
        transport: TRANSPORT_SOCKET,
        message_size: MESSAGE_SIZE,
        request: connection_dir.control.to_string_lossy().into_owned(),
        response: connection_dir.base.clone(),
        event: UNDERSTANDS_BOTH.to_owned(),
    };
    let Ok(Ok(())) = tokio::time::timeout(time_limit, stream.write_all(&answer.to_bytes())).await else {
        return;
    };
    start(shared, slot, stream, connection_dir, channels, name, credentials).await;
}

async fn identify(shared: &Arc<Shared>, stream: &UnixStream) -> Option<(Peer, Credentials)> {
    let kernel = stream.peer_cred().ok()?;
    let pid = kernel.pid().and_then(|pid| u32::try_from(pid).ok()).unwrap_or(0);
    let peer = Peer { uid: kernel.uid(), gid: kernel.gid(), pid };
    let trust = shared.trust;
    let _turn = shared.look_ups.acquire().await.ok()?;
    let credentials = tokio::task::spawn_blocking(move || trust.admit(peer)).await.ok().flatten();
    if credentials.is_none() {
        tracing::warn!(
            "Refused process {pid} of user {} and group {}: not privileged and not in group haclient",
            peer.uid,
            peer.gid
        );
    }
    Some((peer, credentials?))
}

async fn read_setup_request(stream: &mut UnixStream) -> io::Result<bool> {
    let mut request = [0; SETUP_REQUEST_BYTES];
    stream.read_exact(&mut request).await?;
    Ok(is_setup_request(&request))
}

async fn refuse(shared: &Arc<Shared>, mut stream: UnixStream, errno: i32) {
    let Some(_slot) = Slot::to_be_refused(shared) else { return };
    let time_limit = shared.options.handshake_timeout;
    if let Ok(Ok(true)) = tokio::time::timeout(time_limit, read_setup_request(&mut stream)).await {
        refuse_greeted(shared, stream, errno).await;
    }
}

async fn refuse_greeted(shared: &Arc<Shared>, mut stream: UnixStream, errno: i32) {
    let answer = SetupAnswer::refusal(errno).to_bytes();
    let _ = tokio::time::timeout(shared.options.handshake_timeout, stream.write_all(&answer)).await;
}

fn open(shared: &Arc<Shared>, name: &str, peer: Peer) -> io::Result<(ConnectionDir, Channels)> {
    let connection_dir = ConnectionDir::make(&shared.options.directory, name, peer, shared.trust)?;
    let base = &connection_dir.base;
    let requests = datagram_socket(&format!("{base}-request"), MESSAGE_SIZE)?;
    // Any user can see the socket's name, so each datagram's sender must be checked.
    nix::sys::socket::setsockopt(&requests, nix::sys::socket::sockopt::PassCred, &true)?;
    let events = datagram_socket(&format!("{base}-event-tx"), MESSAGE_SIZE)?;
    let channels = Channels {
        requests: UnixDatagram::from_std(requests)?,
        events: UnixDatagram::from_std(events)?,
        client_responses: format!("{base}-response"),
        client_events: format!("{base}-event"),
        client_uid: peer.uid,
    };
    Ok((connection_dir, channels))
}

async fn start(
    shared: Arc<Shared>,
    slot: Slot,
    stream: UnixStream,
    connection_dir: ConnectionDir,
    channels: Channels,
    name: &'static str,
    credentials: Credentials,
) {
    let client = ClientId(shared.next_client.fetch_add(1, Ordering::Relaxed));
    let (commands, received) = mpsc::unbounded_channel();
    let (go, told) = oneshot::channel::<()>();
    let allowance =
        Arc::clone(if credentials.privileged { &shared.privileged } else { &shared.unprivileged });
    let connection = Connection::new(Arc::clone(&shared), client, stream, channels, received, allowance);
    let task = tokio::spawn(async move {
        // Held as long as the connection lives.
        let (_slot, _connection_dir) = (slot, connection_dir);
        if told.await.is_ok() {
            connection.run().await;
        }
    });
    shared.lock().insert(client, Handle { commands, task: task.abort_handle() });
    // The daemon must receive `Connected` before any message from the client.
    if shared.server_events.send(ServerEvent::Connected { client, channel: name, credentials }).await.is_ok()
    {
        let _ = go.send(());
    }
}
