// SPDX-License-Identifier: GPL-2.0-or-later
//! The password field of the shadow database, in which `usermod --lock` and `passwd --lock` record a lock. PAM's account
//! check does not read it: see `check_shadow_expiry()` in Linux-PAM's `pam_unix/passverify.c`.

use nix::libc;
use std::ffi::{CStr, CString, c_char};
use std::mem::MaybeUninit;

/// Room for an entry's name and hash, which has at most 384 bytes (`CRYPT_OUTPUT_SIZE`).
const BUFFER_BYTES: usize = 16 << 10;

/// Returns a user's password field; `None` without an entry, or without the right to read it.
pub fn shadow_password(user: &str) -> Option<Vec<u8>> {
    let name = CString::new(user).ok()?;
    let mut entry = MaybeUninit::<libc::spwd>::uninit();
    let mut buffer: Vec<c_char> = vec![0; BUFFER_BYTES];
    let mut found = std::ptr::null_mut();
    // SAFETY: the name ends with a NUL, and the other pointers are valid for writes of the given sizes.
    let code = unsafe {
        libc::getspnam_r(name.as_ptr(), entry.as_mut_ptr(), buffer.as_mut_ptr(), buffer.len(), &raw mut found)
    };
    if code != 0 || found.is_null() {
        return None;
    }
    // SAFETY: on success, getspnam_r(3) has filled the entry.
    let password = unsafe { entry.assume_init_ref() }.sp_pwdp;
    // SAFETY: a non-null field is a NUL-terminated string in `buffer`, which is still alive.
    (!password.is_null()).then(|| unsafe { CStr::from_ptr(password) }.to_bytes().to_vec())
}
