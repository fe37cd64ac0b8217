// SPDX-License-Identifier: GPL-2.0-or-later
//! The hub's socket I/O around the [`Order`] state machine.
//!
//! One lock covers both a state change and the queueing of its deliveries, so all daemons receive them in the same
//! order.

use super::control;
use super::frame::{Frame, FrameReader};
use super::order::{Delivery, LinkId, Order, QuorumRule, Refusal};
use std::collections::BTreeMap;
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::io::AsyncWriteExt;
use tokio::net::unix::OwnedWriteHalf;
use tokio::net::{UnixListener, UnixStream};
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinSet;

/// The time that a new connection has to send its hello.
const HELLO_TIMEOUT: Duration = Duration::from_secs(5);
/// The send backlog at which a daemon is treated as dead.
const BACKLOG_BYTES_MAX: usize = 2 * model::limits::DOCUMENT_BYTES_MAX;

/// A hub's configuration.
#[derive(Clone, Debug)]
pub struct HubOptions {
    /// The socket that daemons connect to.
    pub socket: PathBuf,
    /// The control socket, if any.
    pub control: Option<PathBuf>,
    /// The node names. IDs are assigned in this order, from 1.
    pub nodes: Vec<String>,
    /// The total number of votes; `None` means one per node.
    pub expected_votes: Option<usize>,
    /// See [`QuorumRule::two_node`].
    pub two_node: bool,
}

impl HubOptions {
    /// Creates options with the default quorum rule and no control socket.
    pub fn new(socket: impl Into<PathBuf>, nodes: &[&str]) -> HubOptions {
        HubOptions {
            socket: socket.into(),
            control: None,
            nodes: nodes.iter().map(ToString::to_string).collect(),
            expected_votes: None,
            two_node: false,
        }
    }
}

/// The hub cannot start.
#[derive(Debug, thiserror::Error)]
pub enum HubError {
    /// Another hub is listening on the socket.
    #[error("a hub is already running at {0}")]
    InUse(PathBuf),
    /// The path does not fit a socket's address.
    #[error("the path {0} is too long for a socket (at most 107 bytes)")]
    TooLong(PathBuf),
    #[error("cannot listen at {path}: {source}")]
    Io { path: PathBuf, source: io::Error },
}

/// A running hub. Dropping it disconnects all daemons.
#[derive(Debug)]
pub struct Hub {
    shared: Arc<Shared>,
    sockets: Vec<PathBuf>,
    _tasks: JoinSet<()>,
}

/// The state shared by all connections.
#[derive(Debug)]
pub(super) struct Shared {
    state: Mutex<State>,
}

#[derive(Debug)]
struct State {
    order: Order,
    links: BTreeMap<LinkId, SendQueue>,
    next_link: u64,
}

/// The send queue of one daemon's connection.
#[derive(Debug)]
struct SendQueue {
    frames: mpsc::UnboundedSender<Vec<u8>>,
    waiting_bytes: Arc<AtomicUsize>,
    /// Dropping this closes the connection.
    _open: oneshot::Sender<()>,
}

impl Hub {
    /// Starts the hub as background tasks. Must be called inside a Tokio runtime, which must keep running.
    pub fn start(options: &HubOptions) -> Result<Hub, HubError> {
        let rule = QuorumRule {
            expected_votes: options.expected_votes.unwrap_or(options.nodes.len()),
            two_node: options.two_node,
        };
        let order = Order::new(&options.nodes, rule);
        let state = State { order, links: BTreeMap::new(), next_link: 1 };
        let shared = Arc::new(Shared { state: Mutex::new(state) });
        let mut hub = Hub { shared: Arc::clone(&shared), sockets: Vec::new(), _tasks: JoinSet::new() };
        let daemons = hub.listen(&options.socket)?;
        let control_listener = options.control.as_deref().map(|path| hub.listen(path)).transpose()?;
        hub._tasks
            .spawn(accept(Arc::clone(&shared), daemons, |shared, stream| Box::pin(serve(shared, stream))));
        if let Some(control_listener) = control_listener {
            hub._tasks.spawn(accept(shared, control_listener, |shared, stream| {
                Box::pin(control::serve(shared, stream))
            }));
        }
        Ok(hub)
    }

    fn listen(&mut self, path: &Path) -> Result<UnixListener, HubError> {
        let failed = |source| HubError::Io { path: path.to_owned(), source };
        if path.as_os_str().len() > 107 {
            return Err(HubError::TooLong(path.to_owned()));
        }
        if path.exists() {
            if std::os::unix::net::UnixStream::connect(path).is_ok() {
                return Err(HubError::InUse(path.to_owned()));
            }
            std::fs::remove_file(path).map_err(failed)?;
        }
        let listener = UnixListener::bind(path).map_err(failed)?;
        self.sockets.push(path.to_owned());
        std::fs::set_permissions(path, std::fs::Permissions::from_mode(0o600)).map_err(failed)?;
        Ok(listener)
    }

    /// Closes a node's connections, so that its peers see it as lost. The node may reconnect immediately.
    pub fn kill(&self, node: &str) -> Result<(), Refusal> {
        self.shared.change(|order| order.kill(node))
    }

    /// Closes a node's connections, and refuses new ones until [`Hub::up`].
    pub fn down(&self, node: &str) -> Result<(), Refusal> {
        self.shared.change(|order| order.down(node))
    }

    /// Accepts a node's connections again.
    pub fn up(&self, node: &str) -> Result<(), Refusal> {
        self.shared.change(|order| order.up(node))
    }

    /// Partitions the network. Unlisted nodes form one more partition.
    pub fn cut(&self, sides: &[Vec<String>]) -> Result<(), Refusal> {
        self.shared.change(|order| order.cut(sides))
    }

    /// Merges all partitions.
    pub fn heal(&self) {
        self.shared.change(Order::heal);
    }

    /// Returns a line per node: ID, name, `up`, `gone` or `down`, partition and groups.
    pub fn list(&self) -> String {
        self.shared.change(|order| order.list())
    }
}

impl Drop for Hub {
    fn drop(&mut self) {
        self.shared.lock().links.clear();
        for socket in &self.sockets {
            let _ = std::fs::remove_file(socket);
        }
    }
}

impl Shared {
    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Applies a change, and queues the resulting deliveries.
    pub fn change<T>(&self, change: impl FnOnce(&mut Order) -> T) -> T {
        let mut state = self.lock();
        let result = change(&mut state.order);
        state.deliver();
        result
    }

    fn join(&self, line: SendQueue, node: &str, group: &str) -> Result<LinkId, Refusal> {
        let mut state = self.lock();
        let link = LinkId(state.next_link);
        state.next_link += 1;
        let local = state.order.join(link, node, group)?;
        // The welcome must be the first frame.
        line.queue(Frame::Welcome { local }.to_bytes());
        state.links.insert(link, line);
        state.deliver();
        Ok(link)
    }

    fn leave(&self, link: LinkId) {
        let mut state = self.lock();
        state.links.remove(&link);
        state.order.leave(link);
        state.deliver();
    }
}

impl State {
    fn deliver(&mut self) {
        while let Some(delivery) = self.order.poll() {
            let (link, bytes) = match delivery {
                Delivery::Cut { link } => {
                    self.links.remove(&link);
                    continue;
                }
                Delivery::Membership { link, membership } => (link, Frame::Membership(membership).to_bytes()),
                Delivery::Message { link, from, text } => (link, Frame::Message { from, text }.to_bytes()),
            };
            let taken = self.links.get(&link).is_some_and(|line| line.queue(bytes));
            if !taken {
                // Report the departure immediately, without waiting for the connection's task to notice.
                self.links.remove(&link);
                self.order.leave(link);
            }
        }
    }
}

impl SendQueue {
    fn queue(&self, bytes: Vec<u8>) -> bool {
        let waiting = self.waiting_bytes.fetch_add(bytes.len(), Ordering::Relaxed) + bytes.len();
        waiting <= BACKLOG_BYTES_MAX && self.frames.send(bytes).is_ok()
    }
}

type Serving = std::pin::Pin<Box<dyn Future<Output = ()> + Send>>;

/// Whether the peer runs as root or as the hub's user.
fn is_trusted(stream: &UnixStream) -> bool {
    let Ok(peer) = stream.peer_cred() else { return false };
    let trusted = peer.uid() == 0 || peer.uid() == nix::unistd::geteuid().as_raw();
    if !trusted {
        tracing::warn!("Refused a connection to the hub by user {}", peer.uid());
    }
    trusted
}

async fn accept(shared: Arc<Shared>, listener: UnixListener, serve: fn(Arc<Shared>, UnixStream) -> Serving) {
    let mut connections = JoinSet::new();
    loop {
        tokio::select! {
            accepted = listener.accept() => match accepted {
                Ok((stream, _address)) if is_trusted(&stream) => {
                    connections.spawn(serve(Arc::clone(&shared), stream));
                }
                Ok(_) => {}
                Err(error) => {
                    tracing::warn!("The hub could not accept a connection: {error}");
                    tokio::time::sleep(Duration::from_millis(100)).await;
                }
            },
            Some(_ended) = connections.join_next() => {}
        }
    }
}

/// Serves a daemon until it disconnects.
async fn serve(shared: Arc<Shared>, stream: UnixStream) {
    let (mut read, mut write) = stream.into_split();
    let mut reader = FrameReader::default();
    let hello = tokio::time::timeout(HELLO_TIMEOUT, reader.next(&mut read)).await;
    let Ok(Ok(Some(Frame::Hello { node, group }))) = hello else { return };
    let (frames, queue) = mpsc::unbounded_channel();
    let waiting_bytes = Arc::new(AtomicUsize::new(0));
    let (open, mut closed) = oneshot::channel();
    let line = SendQueue { frames, waiting_bytes: Arc::clone(&waiting_bytes), _open: open };
    let link = match shared.join(line, &node, &group) {
        Ok(link) => link,
        Err(refusal) => {
            let refused = Frame::Refused { reason: refusal.to_string() };
            let _ = write.write_all(&refused.to_bytes()).await;
            return;
        }
    };
    let listening = async {
        while let Ok(Some(frame)) = reader.next(&mut read).await {
            let Frame::Send { to, text } = frame else { return };
            shared.change(|order| order.send(link, to.as_deref(), &text));
        }
    };
    tokio::select! {
        _ = &mut closed => {}
        () = listening => {}
        () = write_frames(&mut write, queue, &waiting_bytes) => {}
    }
    shared.leave(link);
}

async fn write_frames(
    write: &mut OwnedWriteHalf,
    mut queue: mpsc::UnboundedReceiver<Vec<u8>>,
    waiting_bytes: &AtomicUsize,
) {
    while let Some(bytes) = queue.recv().await {
        if write.write_all(&bytes).await.is_err() {
            return;
        }
        waiting_bytes.fetch_sub(bytes.len(), Ordering::Relaxed);
    }
}
