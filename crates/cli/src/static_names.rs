//! Host name resolution in a statically linked binary.
//!
//! glibc has built-in support for `/etc/hosts` and DNS. Any other source in `/etc/nsswitch.conf` is a system
//! library built for a different glibc release, and loading it could crash this program.
#![allow(unsafe_code)]

use std::ffi::{c_char, c_int};

unsafe extern "C" {
    fn __nss_configure_lookup(database: *const c_char, services: *const c_char) -> c_int;
}

/// Restricts resolution to the built-in sources. Must be called before any name lookup.
pub(super) fn need_no_libraries() {
    // SAFETY: both arguments are static NUL-terminated strings, and the process has only one thread so far.
    unsafe { __nss_configure_lookup(c"hosts".as_ptr(), c"files dns".as_ptr()) };
}
