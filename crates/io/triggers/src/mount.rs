// SPDX-License-Identifier: GPL-2.0-or-later
//! Watches a mount point. `/proc/self/mountinfo` reports `POLLPRI` after each change of the mount table; see proc(5).

use crate::hub::Subscribers;
use crate::{Sources, Subscription, Trigger, Unavailable};
use std::collections::BTreeSet;
use std::ffi::OsString;
use std::fs::File;
use std::os::unix::ffi::OsStringExt;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;

const TABLE: &str = "/proc/self/mountinfo";

/// The pause after reading the table. Starting one container changes it dozens of times.
const READ_PAUSE: Duration = Duration::from_millis(25);

pub(crate) async fn subscribe(sources: Arc<Sources>, directory: String) -> Result<Subscription, Unavailable> {
    let open = async {
        File::open(TABLE).and_then(|file| sys::register(file, Interest::PRIORITY)).map_err(no_table)
    };
    let subscribers = sources.mounts.open(open, serve).await?;
    let resolve = move || {
        let directory = PathBuf::from(directory);
        // Resolving symbolic links accesses the file system, which may hang, so it is the second choice.
        if mount_points()?.contains(&directory) {
            return Ok(directory);
        }
        Ok(directory.canonicalize().unwrap_or(directory))
    };
    let directory = sources.blocking(resolve).await?;
    let mut unmounts = subscribers.add(directory.clone());
    if !sources.blocking(mount_points).await?.contains(&directory) {
        return Ok(crate::completed(format!("nothing is mounted on {}", directory.display())));
    }
    Ok(Box::pin(async move {
        loop {
            unmounts.changed().await.map_err(|_| no_table("it is no longer readable"))?;
            // This may be the first half of a remount. Unlike a clean stop it is an event, since the services now use the folder beneath.
            let age = sources.restart_grace;
            tokio::time::sleep(age).await;
            if !sources.blocking(mount_points).await?.contains(&directory) {
                return Ok(Trigger { text: format!("{} was unmounted", directory.display()), age });
            }
        }
    }))
}

fn no_table(error: impl std::fmt::Display) -> Unavailable {
    Unavailable(format!("no mount can be watched through {TABLE}: {error}"))
}

async fn serve(table: AsyncFd<File>, subscribers: Arc<Subscribers<PathBuf>>) {
    while let Ok(mut ready) = table.ready(Interest::PRIORITY).await {
        ready.clear_ready();
        if subscribers.is_unused() {
            return;
        }
        let Ok(Ok(mounted)) = tokio::task::spawn_blocking(mount_points).await else { return };
        subscribers.wake_if(|directory| !mounted.contains(directory));
        tokio::time::sleep(READ_PAUSE).await;
    }
}

fn mount_points() -> Result<BTreeSet<PathBuf>, Unavailable> {
    Ok(mounts().map_err(no_table)?.into_iter().map(|(point, _)| point).collect())
}

/// Lists the mount points with the kinds of their file systems. The kernel limits their number (`fs.mount-max`).
pub fn mounts() -> std::io::Result<Vec<(PathBuf, String)>> {
    let mount = |line: &[u8]| {
        let mut fields = line.split(|&byte| byte == b' ');
        let (point, kind) = (fields.nth(4)?, fields.skip_while(|field| field != b"-").nth(1)?);
        Some((unescape(point), String::from_utf8_lossy(kind).into_owned()))
    };
    Ok(std::fs::read(TABLE)?.split(|&byte| byte == b'\n').filter_map(mount).collect())
}

/// Decodes the octal escapes of white space and backslashes, such as `\040`.
fn unescape(mut field: &[u8]) -> PathBuf {
    let mut path = Vec::with_capacity(field.len());
    loop {
        field = match field {
            [b'\\', high @ b'0'..=b'3', middle @ b'0'..=b'7', low @ b'0'..=b'7', rest @ ..] => {
                path.push((high - b'0') << 6 | (middle - b'0') << 3 | (low - b'0'));
                rest
            }
            [byte, rest @ ..] => {
                path.push(*byte);
                rest
            }
            [] => return OsString::from_vec(path).into(),
        };
    }
}
