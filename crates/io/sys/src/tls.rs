// SPDX-License-Identifier: GPL-2.0-or-later
//! TLS as GnuTLS speaks it: with a key that both sides have (of any length, which no other library takes), with
//! certificates, or between strangers.
//!
//! A session reads and writes no socket. It is given what has come from the other side, and gives what is to go there. Leaves to
//! others: moving the bytes, and waiting.

use crate::gnutls::{Datum, Gnutls, Handle, gnutls};
use nix::libc::{c_char, c_int, c_uint, c_void};
use std::collections::VecDeque;
use std::ffi::{CStr, CString};
use std::fmt;
use std::path::Path;
use std::ptr::{NonNull, null, null_mut};
use std::sync::Arc;

// Of gnutls.h.
const SERVER: c_uint = 1;
const CLIENT: c_uint = 1 << 1;
const NONBLOCK: c_uint = 1 << 3;
const BY_CERTIFICATE: c_int = 1;
const BY_NOTHING: c_int = 2;
const BY_SHARED_KEY: c_int = 4;
const KEY_IS_RAW: c_int = 0;
const PEM: c_int = 1;
const REQUIRED: c_int = 2;
const FINISH_WRITING: c_int = 1;
/// Prime numbers of 2048 bits.
const MEDIUM: c_int = 35;
const AGAIN: c_int = -28;
const INTERRUPTED: c_int = -52;
const REHANDSHAKE: c_int = -37;
/// The other side is gone without having said so.
const PREMATURE_END: c_int = -110;

/// What is wrong, for people.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TlsError(pub String);

impl fmt::Display for TlsError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for TlsError {}

/// Which end of a connection this is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TlsSide {
    /// It was connected to.
    Server,
    /// It has connected.
    Client,
}

/// Files by which both sides know each other, all in PEM form.
#[derive(Clone, Copy, Debug)]
pub struct CertificateFiles<'a> {
    /// Who signs certificates.
    pub authority: &'a Path,
    /// This side's certificate.
    pub certificate: &'a Path,
    /// Its private key.
    pub key: &'a Path,
    /// Certificates that are no longer to be taken.
    pub revoked: Option<&'a Path>,
}

/// How two sides know each other.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TlsTrust {
    /// By their certificates.
    Certificates,
    /// By a key that both have.
    SharedKey,
    /// Not at all: nobody can listen, but anybody can be at the other end.
    None,
}

/// By what this side knows the other.
pub struct TlsCredentials {
    gnutls: &'static Gnutls,
    side: TlsSide,
    kind: c_int,
    handle: Handle,
    /// The names that a server knows, each with its key.
    expected: Vec<(CString, Vec<u8>)>,
}

// SAFETY: GnuTLS's credentials are only read once they are set up, which may be done by several threads.
unsafe impl Send for TlsCredentials {}
// SAFETY: the same.
unsafe impl Sync for TlsCredentials {}

impl fmt::Debug for TlsCredentials {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("TlsCredentials").field("side", &self.side).finish_non_exhaustive()
    }
}

impl TlsCredentials {
    /// A key that both sides have, and the name it goes by.
    pub fn shared_key(side: TlsSide, name: &str, key: &[u8]) -> Result<TlsCredentials, TlsError> {
        match side {
            TlsSide::Client => TlsCredentials::own_key(name, key),
            TlsSide::Server => TlsCredentials::known_keys([(name, key)]),
        }
    }

    /// A client's key.
    fn own_key(name: &str, key: &[u8]) -> Result<TlsCredentials, TlsError> {
        let gnutls = gnutls().map_err(TlsError)?;
        let (name, size) = (text(name)?, key_size(key)?);
        let credentials = TlsCredentials {
            gnutls,
            side: TlsSide::Client,
            kind: BY_SHARED_KEY,
            handle: allocate(gnutls, gnutls.new_psk_client)?,
            expected: Vec::new(),
        };
        let datum = Datum { data: key.as_ptr().cast_mut(), size };
        // SAFETY: GnuTLS copies the name and the key, and writes neither.
        let rc = unsafe { (gnutls.set_psk_client)(credentials.handle, name.as_ptr(), &datum, KEY_IS_RAW) };
        check(gnutls, rc)?;
        Ok(credentials)
    }

    /// For a server whose clients have different names and keys.
    pub fn known_keys<'a>(
        keys: impl IntoIterator<Item = (&'a str, &'a [u8])>,
    ) -> Result<TlsCredentials, TlsError> {
        let gnutls = gnutls().map_err(TlsError)?;
        let known = keys.into_iter().map(|(name, key)| {
            key_size(key)?;
            Ok((text(name)?, key.to_vec()))
        });
        let credentials = TlsCredentials {
            gnutls,
            side: TlsSide::Server,
            kind: BY_SHARED_KEY,
            expected: known.collect::<Result<_, TlsError>>()?,
            handle: allocate(gnutls, gnutls.new_psk_server)?,
        };
        // SAFETY: a function that lives as long as the program.
        unsafe { (gnutls.set_psk_server)(credentials.handle, find_key) };
        // SAFETY: plain numbers.
        check(gnutls, unsafe { (gnutls.set_psk_primes)(credentials.handle, MEDIUM) })?;
        Ok(credentials)
    }

    /// Nothing: the sides are strangers, and only those between them are kept from listening.
    pub fn anonymous(side: TlsSide) -> Result<TlsCredentials, TlsError> {
        let gnutls = gnutls().map_err(TlsError)?;
        let is_server = side == TlsSide::Server;
        let new = if is_server { gnutls.new_anonymous_server } else { gnutls.new_anonymous_client };
        let handle = allocate(gnutls, new)?;
        let credentials = TlsCredentials { gnutls, side, kind: BY_NOTHING, handle, expected: Vec::new() };
        if is_server {
            // SAFETY: plain numbers.
            check(gnutls, unsafe { (gnutls.set_anonymous_primes)(handle, MEDIUM) })?;
        }
        Ok(credentials)
    }

    /// How the sides know each other by this.
    pub const fn trust(&self) -> TlsTrust {
        match self.kind {
            BY_CERTIFICATE => TlsTrust::Certificates,
            BY_SHARED_KEY => TlsTrust::SharedKey,
            _ => TlsTrust::None,
        }
    }

    /// Certificates. Both sides show theirs.
    pub fn certificates(side: TlsSide, files: &CertificateFiles<'_>) -> Result<TlsCredentials, TlsError> {
        let gnutls = gnutls().map_err(TlsError)?;
        let handle = allocate(gnutls, gnutls.new_certificates)?;
        let credentials = TlsCredentials { gnutls, side, kind: BY_CERTIFICATE, handle, expected: Vec::new() };
        let name = |path: &Path| text(&path.to_string_lossy());
        let about = |what: &str, path: &Path, rc: c_int| {
            check(gnutls, rc).map_err(|error| TlsError(format!("{what} {}: {error}", path.display())))
        };
        let authority = name(files.authority)?;
        // SAFETY: strings with their ends, here and below; GnuTLS reads the files before it returns.
        let rc = unsafe { (gnutls.set_trust)(handle, authority.as_ptr(), PEM) };
        about("certificate authority", files.authority, rc)?;
        if rc == 0 {
            return Err(TlsError(format!("there is no certificate in {}", files.authority.display())));
        }
        if let Some(revoked) = files.revoked {
            let file = name(revoked)?;
            // SAFETY: as above.
            let rc = unsafe { (gnutls.set_revoked)(handle, file.as_ptr(), PEM) };
            about("revoked certificates", revoked, rc)?;
        }
        let (certificate, key) = (name(files.certificate)?, name(files.key)?);
        // SAFETY: as above.
        let rc = unsafe { (gnutls.set_certificate)(handle, certificate.as_ptr(), key.as_ptr(), PEM) };
        about("certificate and key", files.certificate, rc)?;
        // SAFETY: plain numbers.
        check(gnutls, unsafe { (gnutls.set_primes)(handle, MEDIUM) })?;
        Ok(credentials)
    }
}

impl Drop for TlsCredentials {
    fn drop(&mut self) {
        let free = match (self.kind, self.side) {
            (BY_CERTIFICATE, _) => self.gnutls.free_certificates,
            (BY_NOTHING, TlsSide::Server) => self.gnutls.free_anonymous_server,
            (BY_NOTHING, TlsSide::Client) => self.gnutls.free_anonymous_client,
            (_, TlsSide::Server) => self.gnutls.free_psk_server,
            (_, TlsSide::Client) => self.gnutls.free_psk_client,
        };
        // SAFETY: made by the function that belongs to this one; sessions that use it keep it alive.
        unsafe { free(self.handle) };
    }
}

/// What GnuTLS's functions for reading and writing find.
struct Bytes {
    incoming: VecDeque<u8>,
    /// Nothing more will come.
    ended: bool,
    outgoing: Vec<u8>,
    credentials: Arc<TlsCredentials>,
}

/// One connection's encryption.
pub struct TlsSession {
    gnutls: &'static Gnutls,
    handle: Handle,
    /// Shared with GnuTLS, which uses it only while one of its functions runs.
    bytes: NonNull<Bytes>,
    introduced: bool,
}

// SAFETY: GnuTLS's sessions may be used by any thread, one at a time; all functions here want the session alone.
unsafe impl Send for TlsSession {}

impl fmt::Debug for TlsSession {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("TlsSession").finish_non_exhaustive()
    }
}

impl TlsSession {
    /// Begins one. `priorities` are in GnuTLS's own notation; `min_prime_bits`: what a client takes at least.
    pub fn new(
        credentials: &Arc<TlsCredentials>,
        priorities: &str,
        min_prime_bits: Option<u32>,
    ) -> Result<TlsSession, TlsError> {
        let gnutls = credentials.gnutls;
        let side = if credentials.side == TlsSide::Server { SERVER } else { CLIENT };
        let mut handle = null_mut();
        // SAFETY: the place for the handle is there.
        check(gnutls, unsafe { (gnutls.init)(&mut handle, side | NONBLOCK) })?;
        let bytes = Box::new(Bytes {
            incoming: VecDeque::new(),
            ended: false,
            outgoing: Vec::new(),
            credentials: Arc::clone(credentials),
        });
        let bytes = NonNull::from(Box::leak(bytes));
        // From here on, dropping it frees both.
        let session = TlsSession { gnutls, handle, bytes, introduced: false };
        let own = bytes.as_ptr().cast::<c_void>();
        // SAFETY: a live session, here and below; GnuTLS keeps the pointer, which lives longer than the session.
        unsafe { (gnutls.set_own)(handle, own) };
        // SAFETY: as above.
        unsafe { (gnutls.set_transport)(handle, own) };
        // SAFETY: functions that live as long as the program, here and below.
        unsafe { (gnutls.set_push)(handle, push) };
        // SAFETY: as above.
        unsafe { (gnutls.set_pull)(handle, pull) };
        // SAFETY: as above.
        unsafe { (gnutls.set_pull_timeout)(handle, pull_timeout) };
        let priorities = text(priorities)?;
        // SAFETY: a string with its end; where it is wrong need not be told.
        let rc = unsafe { (gnutls.set_priorities)(handle, priorities.as_ptr(), null_mut()) };
        check(gnutls, rc).map_err(|error| {
            TlsError(format!("TLS priorities '{}': {error}", priorities.to_string_lossy()))
        })?;
        // SAFETY: the credentials live as long as `bytes`.
        check(gnutls, unsafe { (gnutls.set_credentials)(handle, credentials.kind, credentials.handle) })?;
        if let Some(bits) = min_prime_bits {
            // SAFETY: plain numbers.
            unsafe { (gnutls.set_prime_bits)(handle, bits) };
        }
        if credentials.kind == BY_CERTIFICATE {
            if credentials.side == TlsSide::Server {
                // SAFETY: plain numbers.
                unsafe { (gnutls.demand_certificate)(handle, REQUIRED) };
            }
            // SAFETY: no name is asked for, only a good certificate.
            unsafe { (gnutls.verify_peer)(handle, null(), 0) };
        }
        Ok(session)
    }

    fn bytes(&mut self) -> &mut Bytes {
        // SAFETY: made by a box, freed by `drop` alone; GnuTLS does not use it now, since none of its functions runs.
        unsafe { self.bytes.as_mut() }
    }

    /// Takes in what has come from the other side; nothing at all is its end.
    pub fn received(&mut self, bytes: &[u8]) {
        self.bytes().ended |= bytes.is_empty();
        self.bytes().incoming.extend(bytes);
    }

    /// What is to go to the other side; whoever has sent a part takes that out.
    pub fn outgoing(&mut self) -> &mut Vec<u8> {
        &mut self.bytes().outgoing
    }

    /// Goes on with the introduction; says whether it is over.
    pub fn shake_hands(&mut self) -> Result<bool, TlsError> {
        if self.introduced {
            // GnuTLS would begin another one.
            return Ok(true);
        }
        // SAFETY: a live session.
        let rc = unsafe { (self.gnutls.handshake)(self.handle) };
        match rc {
            0 => {
                self.introduced = true;
                Ok(true)
            }
            // SAFETY: a plain number.
            rc if unsafe { (self.gnutls.is_fatal)(rc) } == 0 => Ok(false),
            rc => Err(TlsError(self.describe(rc))),
        }
    }

    /// Encrypts.
    pub fn write(&mut self, mut text: &[u8]) -> Result<(), TlsError> {
        while !text.is_empty() {
            // SAFETY: so many bytes are there; what is written is taken at once, whatever its size.
            let sent = unsafe { (self.gnutls.send)(self.handle, text.as_ptr().cast(), text.len()) };
            match usize::try_from(sent) {
                Ok(sent) => text = text.get(sent..).unwrap_or_default(),
                Err(_) => return Err(TlsError(self.describe(c_int::try_from(sent).unwrap_or(-1)))),
            }
        }
        Ok(())
    }

    /// Decrypts what has come: how much there was, `None` if more has to come first. Zero is the end.
    pub fn read(&mut self, into: &mut [u8]) -> Result<Option<usize>, TlsError> {
        // SAFETY: so much room is there.
        let read = unsafe { (self.gnutls.receive)(self.handle, into.as_mut_ptr().cast(), into.len()) };
        match c_int::try_from(read).unwrap_or(c_int::MAX) {
            read @ 0.. => Ok(Some(usize::try_from(read).unwrap_or(0))),
            AGAIN | INTERRUPTED | REHANDSHAKE => Ok(None),
            PREMATURE_END => Ok(Some(0)),
            // SAFETY: a plain number.
            rc if unsafe { (self.gnutls.is_fatal)(rc) } == 0 => Ok(None),
            rc => Err(TlsError(self.describe(rc))),
        }
    }

    /// Says that nothing more will be written.
    pub fn finish(&mut self) {
        // SAFETY: a live session. Who does not hear it sees the connection end.
        unsafe { (self.gnutls.bye)(self.handle, FINISH_WRITING) };
    }

    fn describe(&self, rc: c_int) -> String {
        error_text(self.gnutls, rc)
    }
}

impl Drop for TlsSession {
    fn drop(&mut self) {
        // SAFETY: a live session, which nobody uses after this.
        unsafe { (self.gnutls.deinit)(self.handle) };
        // SAFETY: made by a box; GnuTLS has forgotten it.
        drop(unsafe { Box::from_raw(self.bytes.as_ptr()) });
    }
}

/// Returns whether GnuTLS's system-wide configuration defines the priorities `@SYSTEM`, as the crypto policies of RHEL and SUSE do.
pub fn has_system_tls_policy() -> bool {
    let Ok(gnutls) = gnutls() else { return false };
    let mut handle = null_mut();
    // SAFETY: a place for the handle and a string with its end; the position of an error is optional.
    let is_defined = unsafe { (gnutls.new_priorities)(&mut handle, c"@SYSTEM".as_ptr(), null_mut()) } == 0;
    if is_defined {
        // SAFETY: allocated above, and used by nothing else.
        unsafe { (gnutls.free_priorities)(handle) };
    }
    is_defined
}

fn text(text: &str) -> Result<CString, TlsError> {
    CString::new(text).map_err(|_| TlsError(format!("'{}' has a zero byte in it", text.escape_debug())))
}

fn key_size(key: &[u8]) -> Result<c_uint, TlsError> {
    match c_uint::try_from(key.len()) {
        Ok(0) => Err(TlsError("the key is empty".into())),
        Ok(size) => Ok(size),
        Err(_) => Err(TlsError("the key is too long".into())),
    }
}

fn allocate(
    gnutls: &'static Gnutls,
    new: unsafe extern "C" fn(*mut Handle) -> c_int,
) -> Result<Handle, TlsError> {
    let mut handle = null_mut();
    // SAFETY: the place for the handle is there.
    check(gnutls, unsafe { new(&mut handle) })?;
    Ok(handle)
}

fn check(gnutls: &'static Gnutls, rc: c_int) -> Result<(), TlsError> {
    if rc >= 0 { Ok(()) } else { Err(TlsError(error_text(gnutls, rc))) }
}

fn error_text(gnutls: &'static Gnutls, rc: c_int) -> String {
    // SAFETY: a plain number.
    let text = unsafe { (gnutls.error_text)(rc) };
    if text.is_null() {
        return format!("TLS error {rc}");
    }
    // SAFETY: not null, so one of GnuTLS's constant strings.
    unsafe { CStr::from_ptr(text) }.to_string_lossy().into_owned()
}

// --- what GnuTLS calls ----------------------------------------------------------------------------------------------

/// The bytes of a session, from the pointer that GnuTLS was given.
///
/// # Safety
/// The pointer is that of a live session's `Bytes`, and nobody else uses them: GnuTLS calls back only from inside its functions,
/// for which [`TlsSession`] is borrowed, and one callback ends before the next begins.
unsafe fn bytes_of<'a>(own: *mut c_void) -> &'a mut Bytes {
    // SAFETY: as the caller has promised.
    unsafe { &mut *own.cast::<Bytes>() }
}

unsafe extern "C" fn push(own: *mut c_void, data: *const c_void, size: usize) -> isize {
    // SAFETY: GnuTLS hands back what it was given.
    let bytes = unsafe { bytes_of(own) };
    // SAFETY: GnuTLS has so much to say.
    let data = unsafe { std::slice::from_raw_parts(data.cast::<u8>(), size) };
    bytes.outgoing.extend_from_slice(data);
    isize::try_from(size).unwrap_or(isize::MAX)
}

unsafe extern "C" fn pull(own: *mut c_void, into: *mut c_void, size: usize) -> isize {
    // SAFETY: GnuTLS hands back what it was given.
    let bytes = unsafe { bytes_of(own) };
    let count = size.min(bytes.incoming.len());
    if count == 0 && !bytes.ended {
        // GnuTLS looks there for the reason.
        nix::errno::Errno::EAGAIN.set();
        return -1;
    }
    for (place, byte) in bytes.incoming.drain(..count).enumerate() {
        // SAFETY: GnuTLS has room for `size` bytes.
        let target = unsafe { into.cast::<u8>().add(place) };
        // SAFETY: the same.
        unsafe { target.write(byte) };
    }
    isize::try_from(count).unwrap_or(isize::MAX)
}

unsafe extern "C" fn pull_timeout(own: *mut c_void, _ms: c_uint) -> c_int {
    // SAFETY: GnuTLS hands back what it was given.
    let bytes = unsafe { bytes_of(own) };
    c_int::from(!bytes.incoming.is_empty() || bytes.ended)
}

/// Gives a server the key that a client's name stands for.
unsafe extern "C" fn find_key(session: Handle, name: *const c_char, key: *mut Datum) -> c_int {
    let Ok(gnutls) = gnutls() else { return -1 };
    // SAFETY: a live session.
    let own = unsafe { (gnutls.own)(session) };
    // SAFETY: set when the session was made.
    let bytes = unsafe { bytes_of(own) };
    if name.is_null() {
        return -1;
    }
    // SAFETY: a string with its end.
    let name = unsafe { CStr::from_ptr(name) };
    let known = bytes.credentials.expected.iter().find(|(known, _)| known.as_c_str() == name);
    let Some((_, secret)) = known else { return -1 };
    // SAFETY: the variable is there as long as the library.
    let allocate = unsafe { *gnutls.allocate };
    // SAFETY: a plain number.
    let data = unsafe { allocate(secret.len()) }.cast::<u8>();
    if data.is_null() {
        return -1;
    }
    // SAFETY: so much was just allocated.
    unsafe { data.copy_from_nonoverlapping(secret.as_ptr(), secret.len()) };
    let found = Datum { data, size: c_uint::try_from(secret.len()).unwrap_or(0) };
    // SAFETY: GnuTLS gives a place for it, and frees the data.
    unsafe { key.write(found) };
    0
}

#[cfg(test)]
#[path = "tls_tests.rs"]
mod tests;
