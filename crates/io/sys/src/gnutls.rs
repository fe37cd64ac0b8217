// SPDX-License-Identifier: GPL-2.0-or-later
//! Loads `libgnutls.so.30` on first use, so that programs without TLS do not pay for it at start.
//!
//! The signatures follow `gnutls/gnutls.h`, unchanged since version 3.6.3 (2018). [`super::tls`] is the safe
//! wrapper.

use nix::libc::{self, c_char, c_int, c_uint, c_void};
use std::ffi::CStr;
use std::sync::OnceLock;

/// `gnutls_datum_t`: a byte buffer.
#[repr(C)]
pub(crate) struct Datum {
    pub data: *mut u8,
    pub size: c_uint,
}

/// An opaque pointer: `gnutls_session_t` or a credentials type.
pub(crate) type Handle = *mut c_void;

pub(crate) type Push = unsafe extern "C" fn(*mut c_void, *const c_void, usize) -> isize;
pub(crate) type Pull = unsafe extern "C" fn(*mut c_void, *mut c_void, usize) -> isize;
pub(crate) type PullTimeout = unsafe extern "C" fn(*mut c_void, c_uint) -> c_int;
pub(crate) type FindKey = unsafe extern "C" fn(Handle, *const c_char, *mut Datum) -> c_int;

macro_rules! functions {
    ($($field:ident = $name:literal: $kind:ty;)+) => {
        /// The functions that are used.
        pub(crate) struct Gnutls { $(pub $field: $kind,)+ }

        impl Gnutls {
            fn load() -> Result<Gnutls, String> {
                // SAFETY: the name is NUL-terminated; the library's initializers are safe to run at any time.
                let library = unsafe {
                    libc::dlopen(c"libgnutls.so.30".as_ptr(), libc::RTLD_NOW | libc::RTLD_LOCAL)
                };
                if library.is_null() {
                    return Err(format!("cannot load GnuTLS (install libgnutls30): {}", last_error()));
                }
                Ok(Gnutls {
                    $($field: {
                        // SAFETY: the library is loaded and never unloaded; the name is NUL-terminated.
                        let found = unsafe { libc::dlsym(library, $name.as_ptr()) };
                        if found.is_null() {
                            return Err(format!("GnuTLS is too old: {}", last_error()));
                        }
                        // SAFETY: the symbol has this type in GnuTLS's header, and function and data pointers have
                        // the same size.
                        unsafe { std::mem::transmute::<*mut c_void, $kind>(found) }
                    },)+
                })
            }
        }
    };
}

functions! {
    init = c"gnutls_init": unsafe extern "C" fn(*mut Handle, c_uint) -> c_int;
    deinit = c"gnutls_deinit": unsafe extern "C" fn(Handle);
    set_priorities = c"gnutls_priority_set_direct":
        unsafe extern "C" fn(Handle, *const c_char, *mut *const c_char) -> c_int;
    new_priorities = c"gnutls_priority_init":
        unsafe extern "C" fn(*mut Handle, *const c_char, *mut *const c_char) -> c_int;
    free_priorities = c"gnutls_priority_deinit": unsafe extern "C" fn(Handle);
    set_credentials = c"gnutls_credentials_set": unsafe extern "C" fn(Handle, c_int, Handle) -> c_int;
    set_own = c"gnutls_session_set_ptr": unsafe extern "C" fn(Handle, *mut c_void);
    own = c"gnutls_session_get_ptr": unsafe extern "C" fn(Handle) -> *mut c_void;
    set_transport = c"gnutls_transport_set_ptr": unsafe extern "C" fn(Handle, *mut c_void);
    set_push = c"gnutls_transport_set_push_function": unsafe extern "C" fn(Handle, Push);
    set_pull = c"gnutls_transport_set_pull_function": unsafe extern "C" fn(Handle, Pull);
    set_pull_timeout = c"gnutls_transport_set_pull_timeout_function": unsafe extern "C" fn(Handle, PullTimeout);
    set_prime_bits = c"gnutls_dh_set_prime_bits": unsafe extern "C" fn(Handle, c_uint);
    handshake = c"gnutls_handshake": unsafe extern "C" fn(Handle) -> c_int;
    send = c"gnutls_record_send": unsafe extern "C" fn(Handle, *const c_void, usize) -> isize;
    receive = c"gnutls_record_recv": unsafe extern "C" fn(Handle, *mut c_void, usize) -> isize;
    bye = c"gnutls_bye": unsafe extern "C" fn(Handle, c_int) -> c_int;
    error_text = c"gnutls_strerror": unsafe extern "C" fn(c_int) -> *const c_char;
    is_fatal = c"gnutls_error_is_fatal": unsafe extern "C" fn(c_int) -> c_int;
    new_psk_client = c"gnutls_psk_allocate_client_credentials": unsafe extern "C" fn(*mut Handle) -> c_int;
    free_psk_client = c"gnutls_psk_free_client_credentials": unsafe extern "C" fn(Handle);
    set_psk_client = c"gnutls_psk_set_client_credentials":
        unsafe extern "C" fn(Handle, *const c_char, *const Datum, c_int) -> c_int;
    new_psk_server = c"gnutls_psk_allocate_server_credentials": unsafe extern "C" fn(*mut Handle) -> c_int;
    free_psk_server = c"gnutls_psk_free_server_credentials": unsafe extern "C" fn(Handle);
    set_psk_server = c"gnutls_psk_set_server_credentials_function": unsafe extern "C" fn(Handle, FindKey);
    set_psk_primes = c"gnutls_psk_set_server_known_dh_params": unsafe extern "C" fn(Handle, c_int) -> c_int;
    new_anonymous_client = c"gnutls_anon_allocate_client_credentials":
        unsafe extern "C" fn(*mut Handle) -> c_int;
    free_anonymous_client = c"gnutls_anon_free_client_credentials": unsafe extern "C" fn(Handle);
    new_anonymous_server = c"gnutls_anon_allocate_server_credentials":
        unsafe extern "C" fn(*mut Handle) -> c_int;
    free_anonymous_server = c"gnutls_anon_free_server_credentials": unsafe extern "C" fn(Handle);
    set_anonymous_primes = c"gnutls_anon_set_server_known_dh_params":
        unsafe extern "C" fn(Handle, c_int) -> c_int;
    new_certificates = c"gnutls_certificate_allocate_credentials": unsafe extern "C" fn(*mut Handle) -> c_int;
    free_certificates = c"gnutls_certificate_free_credentials": unsafe extern "C" fn(Handle);
    set_trust = c"gnutls_certificate_set_x509_trust_file":
        unsafe extern "C" fn(Handle, *const c_char, c_int) -> c_int;
    set_revoked = c"gnutls_certificate_set_x509_crl_file":
        unsafe extern "C" fn(Handle, *const c_char, c_int) -> c_int;
    set_certificate = c"gnutls_certificate_set_x509_key_file":
        unsafe extern "C" fn(Handle, *const c_char, *const c_char, c_int) -> c_int;
    set_primes = c"gnutls_certificate_set_known_dh_params": unsafe extern "C" fn(Handle, c_int) -> c_int;
    demand_certificate = c"gnutls_certificate_server_set_request": unsafe extern "C" fn(Handle, c_int);
    verify_peer = c"gnutls_session_set_verify_cert": unsafe extern "C" fn(Handle, *const c_char, c_uint);
    // A variable that holds a function pointer, because programs may replace the allocator.
    allocate = c"gnutls_malloc": *const unsafe extern "C" fn(usize) -> *mut c_void;
}

// SAFETY: holds only function pointers, and the address of a variable that is never written.
unsafe impl Send for Gnutls {}
// SAFETY: the same.
unsafe impl Sync for Gnutls {}

/// Returns the library's functions, or the error from loading it.
pub(crate) fn gnutls() -> Result<&'static Gnutls, String> {
    static GNUTLS: OnceLock<Result<Gnutls, String>> = OnceLock::new();
    GNUTLS.get_or_init(Gnutls::load).as_ref().map_err(Clone::clone)
}

/// The last `dlopen` or `dlsym` error.
fn last_error() -> String {
    // SAFETY: may be called at any time.
    let text = unsafe { libc::dlerror() };
    if text.is_null() {
        return "no reason given".to_owned();
    }
    // SAFETY: a non-null result is a NUL-terminated string, valid until this thread's next `dlerror` call.
    unsafe { CStr::from_ptr(text) }.to_string_lossy().into_owned()
}
