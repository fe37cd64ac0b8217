// SPDX-License-Identifier: GPL-2.0-or-later
//! The stream socket of a connection after its handshake.
//!
//! Tokio's own streams are always watched for room, which Linux reports whenever the peer has read a message (`unix_write_space` in
//! `net/unix/af_unix.c`). Each message would wake its sender once more. This socket is watched for room only while it is full.

use nix::sys::socket::{MsgFlags, recv, send};
use std::io;
use std::os::fd::{AsFd, AsRawFd, BorrowedFd, OwnedFd};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;
use tokio::net::UnixStream;

/// The polling interval for room, in a process that has no descriptor left to watch for it.
const ROOM_PAUSE: Duration = Duration::from_millis(10);

#[derive(Debug)]
pub struct StreamSocket {
    socket: AsyncFd<OwnedFd>,
    room: Mutex<Room>,
}

#[derive(Debug)]
enum Room {
    Assumed,
    /// A send has found none.
    Lacking,
    /// A duplicate of the socket waits for it, because Tokio cannot change a registration.
    Watched(Arc<AsyncFd<OwnedFd>>),
}

impl StreamSocket {
    pub fn new(stream: UnixStream) -> io::Result<StreamSocket> {
        let socket = sys::register(stream.into_std()?.into(), Interest::READABLE)?;
        Ok(StreamSocket { socket, room: Mutex::new(Room::Assumed) })
    }

    /// Waits for data, and has `read` take some by [`StreamSocket::receive_now`]. Cancel-safe.
    pub async fn receive(&self, mut read: impl FnMut() -> io::Result<Received>) -> io::Result<()> {
        // A peer that never pauses must not keep the thread's other tasks waiting.
        tokio::task::consume_budget().await;
        loop {
            let mut readiness = self.socket.readable().await?;
            if let Ok(received) = readiness.try_io(|_| read()) {
                if received?.is_all {
                    readiness.clear_ready();
                }
                return Ok(());
            }
        }
    }

    /// Reads at least one byte without blocking. The end of the stream is [`io::ErrorKind::ConnectionReset`].
    pub fn receive_now(&self, buffer: &mut [u8]) -> io::Result<Received> {
        match recv(self.socket.as_raw_fd(), buffer, MsgFlags::MSG_DONTWAIT)? {
            0 => Err(io::ErrorKind::ConnectionReset.into()),
            bytes => Ok(Received { bytes, is_all: bytes < buffer.len() }),
        }
    }

    /// Sends until the stream is full, and returns the number of bytes sent.
    pub fn send_some(&self, bytes: &[u8]) -> io::Result<usize> {
        let mut sent = 0;
        while let Some(rest @ [_, ..]) = bytes.get(sent..) {
            match send(self.socket.as_raw_fd(), rest, MsgFlags::MSG_DONTWAIT | MsgFlags::MSG_NOSIGNAL) {
                Ok(more) => {
                    sent += more;
                    *self.room() = Room::Assumed;
                }
                Err(nix::Error::EAGAIN) => {
                    if let room @ Room::Assumed = &mut *self.room() {
                        *room = Room::Lacking;
                    }
                    break;
                }
                Err(errno) => return Err(errno.into()),
            }
        }
        Ok(sent)
    }

    /// Waits until it is worth trying to send. Cancel-safe.
    pub async fn writable(&self) -> io::Result<()> {
        match self.watch_for_room() {
            Ok(None) => {}
            Ok(Some(watch)) => watch.writable().await?.retain_ready(),
            Err(_) => tokio::time::sleep(ROOM_PAUSE).await,
        }
        *self.room() = Room::Assumed;
        Ok(())
    }

    /// Returns `None` if there is no reason to wait.
    fn watch_for_room(&self) -> io::Result<Option<Arc<AsyncFd<OwnedFd>>>> {
        let mut room = self.room();
        if let Room::Lacking = *room {
            let duplicate = self.socket.get_ref().try_clone()?;
            *room = Room::Watched(Arc::new(sys::register(duplicate, Interest::WRITABLE)?));
        }
        Ok(if let Room::Watched(watch) = &*room { Some(Arc::clone(watch)) } else { None })
    }

    fn room(&self) -> MutexGuard<'_, Room> {
        self.room.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl AsFd for StreamSocket {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.socket.as_fd()
    }
}

/// The result of one read.
#[derive(Clone, Copy, Debug)]
pub struct Received {
    pub bytes: usize,
    /// Whether the read has exhausted the stream, as one does that leaves room in its buffer (epoll(7)).
    is_all: bool,
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;
    use nix::sys::resource::{Resource, getrlimit, setrlimit};
    use std::sync::atomic::{AtomicUsize, Ordering};
    use tokio::time::timeout;

    const MOMENT: Duration = Duration::from_millis(20);
    const LIMIT: Duration = Duration::from_secs(60);

    pub fn pair() -> [StreamSocket; 2] {
        <[UnixStream; 2]>::from(UnixStream::pair().unwrap()).map(|end| StreamSocket::new(end).unwrap())
    }

    fn fill(socket: &StreamSocket) {
        while socket.send_some(&[0; 1 << 16]).unwrap() > 0 {}
    }

    fn drain(socket: &StreamSocket) {
        while socket.receive_now(&mut [0; 1 << 16]).is_ok() {}
    }

    #[test]
    fn a_peers_reads_do_not_wake_the_sender() {
        static WAKE_UPS: AtomicUsize = AtomicUsize::new(0);
        let count = || _ = WAKE_UPS.fetch_add(1, Ordering::Relaxed);
        let runtime =
            tokio::runtime::Builder::new_current_thread().enable_all().on_thread_unpark(count).build();
        runtime.unwrap().block_on(async {
            let [near, far] = pair();
            fill(&near);
            assert!(timeout(MOMENT, near.writable()).await.is_err());
            drain(&far);
            (0..50).for_each(|_| assert_eq!(near.send_some(&[1]).unwrap(), 1));
            WAKE_UPS.store(0, Ordering::Relaxed);
            let read = move || {
                while far.receive_now(&mut [0]).is_ok() {
                    std::thread::sleep(Duration::from_millis(1));
                }
            };
            tokio::task::spawn_blocking(read).await.unwrap();
            assert!(WAKE_UPS.load(Ordering::Relaxed) < 5, "{WAKE_UPS:?}");
        });
    }

    #[tokio::test]
    async fn a_full_socket_waits_for_room_or_for_the_end() {
        let [near, far] = pair();
        for _ in 0..3 {
            fill(&near);
            assert!(timeout(MOMENT, near.writable()).await.is_err());
            drain(&far);
            timeout(LIMIT, near.writable()).await.unwrap().unwrap();
        }
        fill(&near);
        drop(far);
        timeout(LIMIT, near.writable()).await.unwrap().unwrap();
        assert!(near.send_some(&[0]).is_err());
    }

    #[tokio::test]
    async fn a_process_without_descriptors_polls_for_room() {
        if !dev_support::is_rerun() {
            let output = dev_support::rerun_command(&[], std::env::current_exe().unwrap()).output().unwrap();
            return assert!(output.status.success(), "{output:?}");
        }
        let ([near, _far], begin) = (pair(), std::time::Instant::now());
        setrlimit(Resource::RLIMIT_NOFILE, 0, getrlimit(Resource::RLIMIT_NOFILE).unwrap().1).unwrap();
        fill(&near);
        timeout(LIMIT, near.writable()).await.unwrap().unwrap();
        assert!(begin.elapsed() >= ROOM_PAUSE);
    }
}
