// SPDX-License-Identifier: GPL-2.0-or-later
//! The client name under which a file is applied. It may end in a tag that identifies the file.

pub const APPLY_CLIENT: &str = "systole-apply";

/// Returns a client name as users see it.
pub fn untagged(client: &str) -> &str {
    if client.starts_with(APPLY_CLIENT) { APPLY_CLIENT } else { client }
}
