// SPDX-License-Identifier: GPL-2.0-or-later
//! Password authentication through PAM. Prompts without echo receive the password, and those with echo the user
//! name.
//!
//! The library is loaded at login, so other programs do not need it, and the build does not need its headers. Types
//! and constants follow pam_start(3), pam_conv(3) and Linux-PAM's `_pam_types.h`.

use nix::libc;
use std::ffi::{CStr, CString, c_char, c_int, c_void};

const SUCCESS: c_int = 0;
const BUFFER_ERROR: c_int = 5;
const PROMPT_ECHO_OFF: c_int = 1;
const PROMPT_ECHO_ON: c_int = 2;
/// `PAM_MAX_NUM_MSG`.
const MESSAGES_MAX: usize = 32;
/// `PAM_DISALLOW_NULL_AUTHTOK`: rejects empty passwords regardless of module settings.
const NO_EMPTY_PASSWORD: c_int = 1;

#[repr(C)]
struct Message {
    style: c_int,
    text: *const c_char,
}

#[repr(C)]
struct Response {
    text: *mut c_char,
    code: c_int,
}

type Converse = extern "C" fn(c_int, *mut *const Message, *mut *mut Response, *mut c_void) -> c_int;

#[repr(C)]
struct Conversation {
    converse: Converse,
    data: *mut c_void,
}

type Start =
    unsafe extern "C" fn(*const c_char, *const c_char, *const Conversation, *mut *mut c_void) -> c_int;
type Step = unsafe extern "C" fn(*mut c_void, c_int) -> c_int;

/// The responses to PAM's prompts.
struct Answers {
    user: CString,
    password: CString,
}

/// An authentication failure.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PamError {
    /// The named library or symbol cannot be loaded.
    Missing(&'static str),
    /// PAM returned this error code, such as `PAM_AUTH_ERR`.
    Refused(i32),
}

impl std::fmt::Display for PamError {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            PamError::Missing(what) => {
                write!(f, "cannot authenticate users: {what} is missing (Debian package libpam0g)")
            }
            PamError::Refused(code) => {
                write!(f, "authentication failed (PAM error {code})")
            }
        }
    }
}

impl std::error::Error for PamError {}

/// Checks a user's password and account. Blocks, typically for several seconds after a wrong password.
pub fn authenticate(service: &CStr, user: &str, password: &str) -> Result<(), PamError> {
    let text = |text: &str| CString::new(text).map_err(|_| PamError::Refused(BUFFER_ERROR));
    let answers = Answers { user: text(user)?, password: text(password)? };
    // SAFETY: the name ends with a NUL; the library's initialisers are those of any program that is linked with it.
    let library = unsafe { libc::dlopen(c"libpam.so.0".as_ptr(), libc::RTLD_NOW) };
    if library.is_null() {
        return Err(PamError::Missing("libpam.so.0"));
    }
    let start = symbol(library, c"pam_start").ok_or(PamError::Missing("pam_start"))?;
    // SAFETY: pam_start(3) has this type.
    let start: Start = unsafe { std::mem::transmute::<*mut c_void, Start>(start) };
    let step = |name: &'static CStr, missing| {
        let found = symbol(library, name).ok_or(PamError::Missing(missing))?;
        // SAFETY: called only for functions with this signature, which take a handle and an int and return an int.
        Ok(unsafe { std::mem::transmute::<*mut c_void, Step>(found) })
    };
    let authenticate = step(c"pam_authenticate", "pam_authenticate")?;
    let account = step(c"pam_acct_mgmt", "pam_acct_mgmt")?;
    let end = step(c"pam_end", "pam_end")?;

    let conversation = Conversation { converse, data: (&raw const answers).cast_mut().cast() };
    let mut handle = std::ptr::null_mut();
    // SAFETY: all four pointers are valid for the call; the conversation and its data outlive the handle, which is
    // released below.
    let mut code =
        unsafe { start(service.as_ptr(), answers.user.as_ptr(), &raw const conversation, &raw mut handle) };
    if code != SUCCESS {
        return Err(PamError::Refused(code));
    }
    for check in [authenticate, account] {
        if code == SUCCESS {
            // SAFETY: the handle comes from a successful `start`, and has not been released.
            code = unsafe { check(handle, NO_EMPTY_PASSWORD) };
        }
    }
    // SAFETY: as above; the handle is not used after this.
    unsafe { end(handle, code) };
    if code == SUCCESS { Ok(()) } else { Err(PamError::Refused(code)) }
}

fn symbol(library: *mut c_void, name: &CStr) -> Option<*mut c_void> {
    // SAFETY: the library is open and stays so; the name ends with a NUL.
    let found = unsafe { libc::dlsym(library, name.as_ptr()) };
    (!found.is_null()).then_some(found)
}

/// The PAM conversation callback. PAM frees the responses, so they come from the C allocator.
extern "C" fn converse(
    count: c_int,
    messages: *mut *const Message,
    responses: *mut *mut Response,
    data: *mut c_void,
) -> c_int {
    let count = usize::try_from(count).unwrap_or(0);
    if count == 0 || count > MESSAGES_MAX || messages.is_null() || responses.is_null() || data.is_null() {
        return BUFFER_ERROR;
    }
    // SAFETY: `authenticate` keeps the `Answers` alive and unmodified for the whole conversation.
    let answers = unsafe { &*data.cast::<Answers>() };
    // SAFETY: `calloc` has no preconditions; the result is checked below.
    let memory = unsafe { libc::calloc(count, size_of::<Response>()) }.cast::<Response>();
    if memory.is_null() {
        return BUFFER_ERROR;
    }
    // SAFETY: Linux-PAM passes an array of `count` pointers (pam_conv(3)), which is not modified during the call.
    let messages = unsafe { std::slice::from_raw_parts(messages, count) };
    // SAFETY: `count` aligned elements were just allocated and are not aliased; all zeros is a valid, empty
    // response.
    let places = unsafe { std::slice::from_raw_parts_mut(memory, count) };
    for (message, place) in messages.iter().zip(places) {
        // SAFETY: each of them points to a message that lives until we return.
        let style = unsafe { (**message).style };
        let answer = match style {
            PROMPT_ECHO_OFF => &answers.password,
            PROMPT_ECHO_ON => &answers.user,
            // Informational messages get no response.
            _ => continue,
        };
        // SAFETY: the string is NUL-terminated; a failed copy is null, which means no response.
        place.text = unsafe { libc::strdup(answer.as_ptr()) };
    }
    // SAFETY: `responses` is the caller's non-null out-pointer.
    unsafe { responses.write(memory) };
    SUCCESS
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn questions_are_answered_by_what_they_ask_for() {
        let answers = Answers { user: c"ann".into(), password: c"secret".into() };
        let messages =
            [PROMPT_ECHO_ON, 4, PROMPT_ECHO_OFF].map(|style| Message { style, text: c"?".as_ptr() });
        let mut pointers: Vec<*const Message> = messages.iter().map(|message| &raw const *message).collect();
        let mut responses = std::ptr::null_mut();
        let data = (&raw const answers).cast_mut().cast();
        assert_eq!(converse(3, pointers.as_mut_ptr(), &raw mut responses, data), SUCCESS);
        // SAFETY: the callback has allocated three responses.
        let written = unsafe { std::slice::from_raw_parts(responses, 3) };
        let said: Vec<Option<CString>> = written
            .iter()
            .map(|response| {
                // SAFETY: a non-null text is a NUL-terminated copy from strdup(3).
                (!response.text.is_null()).then(|| unsafe { CStr::from_ptr(response.text) }.to_owned())
            })
            .collect();
        for response in written {
            // SAFETY: allocated by strdup(3), or null.
            unsafe { libc::free(response.text.cast()) };
        }
        // SAFETY: allocated by calloc(3).
        unsafe { libc::free(responses.cast()) };
        assert_eq!(said, [Some(c"ann".into()), None, Some(c"secret".into())]);
        assert_eq!(converse(33, pointers.as_mut_ptr(), &raw mut responses, data), BUFFER_ERROR);
        assert_eq!(converse(0, pointers.as_mut_ptr(), &raw mut responses, data), BUFFER_ERROR);
    }

    #[test]
    fn no_name_with_a_nul_gets_as_far_as_pam() {
        assert_eq!(authenticate(c"systole", "root\0", "x"), Err(PamError::Refused(BUFFER_ERROR)));
    }
}
