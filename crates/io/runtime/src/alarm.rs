// SPDX-License-Identifier: GPL-2.0-or-later
//! The timer for a core's next timeout.
//!
//! A timer of Tokio's wakes its thread at each level of the timer wheel, so two or three times for most timeouts, and the event
//! loop would register a new one for each input.

use nix::sys::timerfd::{ClockId, Expiration, TimerFd, TimerFlags, TimerSetTimeFlags};
use std::io;
use std::os::fd::{AsFd, AsRawFd, RawFd};
use std::time::{Duration, Instant};
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;

/// Zero would disarm the timer (timerfd_settime(2)).
const DELAY_MIN: Duration = Duration::from_nanos(1);

#[derive(Debug)]
pub struct Alarm {
    timer: AsyncFd<Timer>,
    /// The deadline that the timer is set for; `None` once its expiry has been seen.
    set_for: Option<Instant>,
}

#[derive(Debug)]
struct Timer(TimerFd);

impl AsRawFd for Timer {
    fn as_raw_fd(&self) -> RawFd {
        self.0.as_fd().as_raw_fd()
    }
}

impl Alarm {
    pub fn new() -> io::Result<Alarm> {
        let timer =
            TimerFd::new(ClockId::CLOCK_MONOTONIC, TimerFlags::TFD_NONBLOCK | TimerFlags::TFD_CLOEXEC)?;
        Ok(Alarm { timer: sys::register(Timer(timer), Interest::READABLE)?, set_for: None })
    }

    /// Waits for the deadline, or for ever without one. Cancel-safe.
    pub async fn wait(&mut self, deadline: Option<Instant>) -> io::Result<()> {
        let Some(deadline) = deadline else { return std::future::pending().await };
        loop {
            // Some deadlines move on with each input. One early expiry costs less than setting the timer each time.
            if self.set_for.is_none_or(|set_for| deadline < set_for) {
                let delay = deadline.saturating_duration_since(Instant::now()).max(DELAY_MIN);
                self.timer.get_ref().0.set(Expiration::OneShot(delay.into()), TimerSetTimeFlags::empty())?;
                self.set_for = Some(deadline);
            }
            // Each expiry is an event of its own, so their count need not be read.
            self.timer.readable().await?.clear_ready();
            self.set_for = None;
            if deadline <= Instant::now() {
                return Ok(());
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::time::timeout;

    #[test]
    fn a_timeout_wakes_the_thread_once() {
        use std::sync::atomic::{AtomicUsize, Ordering};
        static WAKE_UPS: AtomicUsize = AtomicUsize::new(0);
        let count = || _ = WAKE_UPS.fetch_add(1, Ordering::Relaxed);
        let runtime =
            tokio::runtime::Builder::new_current_thread().enable_io().on_thread_unpark(count).build();
        runtime.unwrap().block_on(async {
            let mut alarm = Alarm::new().unwrap();
            for _ in 0..5 {
                alarm.wait(Some(Instant::now() + Duration::from_millis(100))).await.unwrap();
            }
        });
        // A signal for another test may interrupt a wait.
        assert!(WAKE_UPS.load(Ordering::Relaxed) < 8, "{WAKE_UPS:?}");
    }

    #[tokio::test]
    async fn a_deadline_holds_whichever_was_awaited_before() {
        let mut alarm = Alarm::new().unwrap();
        let after = |ms| Instant::now() + Duration::from_millis(ms);
        for (abandoned_ms, awaited_ms) in [(3_600_000, 20), (10, 50), (3, 30), (0, 0), (3_600_000, 0)] {
            let _ = timeout(Duration::ZERO, alarm.wait(Some(after(abandoned_ms)))).await;
            assert!(timeout(Duration::from_millis(5), alarm.wait(None)).await.is_err());
            let deadline = after(awaited_ms);
            timeout(Duration::from_secs(60), alarm.wait(Some(deadline))).await.unwrap().unwrap();
            assert!(deadline <= Instant::now());
        }
    }
}
