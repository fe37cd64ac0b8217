// SPDX-License-Identifier: GPL-2.0-or-later
//! Runs futures that may block, as one does that reads a file or starts a program on a hung disk.

use std::sync::Arc;
use std::task::{Context, Poll, Wake, Waker};
use std::time::Duration;
use tokio::sync::Notify;

#[derive(Default)]
struct Wakeup(Notify);

impl Wake for Wakeup {
    fn wake(self: Arc<Self>) {
        self.0.notify_one();
    }
}

/// Does each poll of a future on a thread for blocking work. While the future waits, it holds no thread.
pub async fn off_loop<T: Send + 'static>(future: impl Future<Output = T> + Send + 'static) -> T {
    off_loop_watched(future, None, || {}).await
}

/// The same, and calls `on_stall` whenever a single poll has taken longer than `limit`.
pub async fn off_loop_watched<T: Send + 'static>(
    future: impl Future<Output = T> + Send + 'static,
    limit: Option<Duration>,
    mut on_stall: impl FnMut(),
) -> T {
    let (mut future, wakeup) = (Box::pin(future), Arc::new(Wakeup::default()));
    loop {
        let waker = Waker::from(Arc::clone(&wakeup));
        let mut poll = tokio::task::spawn_blocking(move || {
            (future.as_mut().poll(&mut Context::from_waker(&waker)), future)
        });
        let polled = match tokio::time::timeout(limit.unwrap_or(Duration::MAX), &mut poll).await {
            Ok(polled) => polled,
            Err(_) => {
                on_stall();
                poll.await
            }
        };
        future = match polled.map_err(tokio::task::JoinError::try_into_panic) {
            Ok((Poll::Ready(output), _)) => return output,
            Ok((Poll::Pending, future)) => future,
            Err(Ok(panic)) => std::panic::resume_unwind(panic),
            // The daemon is exiting.
            Err(Err(_)) => std::future::pending().await,
        };
        wakeup.0.notified().await;
    }
}
