// SPDX-License-Identifier: GPL-2.0-or-later
//! Whether somebody is who they say they are, by the system's own rules (PAM).
//!
//! Decides: what is answered to modules that ask: the password where nothing is to be seen of the answer, the name elsewhere.
//! Given: a service, a name, a password. Leaves to others: what a user may do.
//!
//! The library is loaded when somebody logs in: programs that nobody logs in to do not need it, and building does not need
//! its headers. Types and values are those of pam_start(3), pam_conv(3) and Linux-PAM's `_pam_types.h`.

use nix::libc;
use std::ffi::{CStr, CString, c_char, c_int, c_void};

const SUCCESS: c_int = 0;
const BUFFER_ERROR: c_int = 5;
const PROMPT_ECHO_OFF: c_int = 1;
const PROMPT_ECHO_ON: c_int = 2;
/// `PAM_MAX_NUM_MSG`.
const MESSAGES_MAX: usize = 32;
/// An empty password is none, whatever a module says (`PAM_DISALLOW_NULL_AUTHTOK`).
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

/// What a module may ask for.
struct Answers {
    user: CString,
    password: CString,
}

/// Why nobody was let in.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PamError {
    /// This machine has no PAM that we could use; why.
    Missing(&'static str),
    /// The system says no: `PAM_AUTH_ERR` and its like.
    Refused(i32),
}

impl std::fmt::Display for PamError {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            PamError::Missing(what) => {
                write!(f, "nobody can log in: {what} is missing (Debian's package libpam0g)")
            }
            PamError::Refused(code) => {
                write!(f, "the system does not accept this name and password ({code})")
            }
        }
    }
}

impl std::error::Error for PamError {}

/// Asks PAM. It takes as long as PAM wants to: some seconds after a wrong password.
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
        // SAFETY: only called with the names of functions that have this type: a handle and a number in, a number out.
        Ok(unsafe { std::mem::transmute::<*mut c_void, Step>(found) })
    };
    let authenticate = step(c"pam_authenticate", "pam_authenticate")?;
    let account = step(c"pam_acct_mgmt", "pam_acct_mgmt")?;
    let end = step(c"pam_end", "pam_end")?;

    let conversation = Conversation { converse, data: (&raw const answers).cast_mut().cast() };
    let mut handle = std::ptr::null_mut();
    // SAFETY: all four point to what outlives the call; the conversation and its data outlive the handle, which ends below.
    let mut code =
        unsafe { start(service.as_ptr(), answers.user.as_ptr(), &raw const conversation, &raw mut handle) };
    if code != SUCCESS {
        return Err(PamError::Refused(code));
    }
    for check in [authenticate, account] {
        if code == SUCCESS {
            // SAFETY: the handle is that of `start`, which succeeded, and has not ended.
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

/// Answers the modules' questions. The caller frees what it gets, so all of it is the C library's memory.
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
    // SAFETY: `authenticate` gave this pointer to what it holds until the conversation is over, and nobody changes it.
    let answers = unsafe { &*data.cast::<Answers>() };
    // SAFETY: allocates; what comes is checked.
    let memory = unsafe { libc::calloc(count, size_of::<Response>()) }.cast::<Response>();
    if memory.is_null() {
        return BUFFER_ERROR;
    }
    // SAFETY: Linux-PAM gives an array of as many pointers as it says, see pam_conv(3); nobody changes it while we look.
    let messages = unsafe { std::slice::from_raw_parts(messages, count) };
    // SAFETY: as many were allocated, aligned and zeroed, which is a response without an answer; they are ours alone.
    let places = unsafe { std::slice::from_raw_parts_mut(memory, count) };
    for (message, place) in messages.iter().zip(places) {
        // SAFETY: each of them points to a message that lives until we return.
        let style = unsafe { (**message).style };
        let answer = match style {
            PROMPT_ECHO_OFF => &answers.password,
            PROMPT_ECHO_ON => &answers.user,
            // Modules that only tell something get no answer.
            _ => continue,
        };
        // SAFETY: the text ends with a NUL; a copy that could not be made is null, which is no answer.
        place.text = unsafe { libc::strdup(answer.as_ptr()) };
    }
    // SAFETY: not null, and the caller's place for the answer.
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
        // SAFETY: the function has written three.
        let written = unsafe { std::slice::from_raw_parts(responses, 3) };
        let said: Vec<Option<CString>> = written
            .iter()
            .map(|response| {
                // SAFETY: if not null, it is a copy of a text of ours.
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
