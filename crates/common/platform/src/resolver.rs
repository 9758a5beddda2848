//! Host name resolution in a statically linked binary.
//!
//! glibc has built-in support for `/etc/hosts` and DNS. Any other source in `/etc/nsswitch.conf` is a system
//! library built for a different glibc release, and loading it could crash this program.
#![allow(unsafe_code)]

use std::sync::atomic::{AtomicBool, Ordering};

static AVOIDS_SHARED_LIBRARIES: AtomicBool = AtomicBool::new(false);

pub(crate) fn avoids_shared_libraries() -> bool {
    AVOIDS_SHARED_LIBRARIES.load(Ordering::Relaxed)
}

/// Restricts resolution to glibc's built-in sources. Call this first in `main`, before any thread is started or name is
/// looked up.
pub fn avoid_shared_libraries() {
    AVOIDS_SHARED_LIBRARIES.store(true, Ordering::Relaxed);
    #[cfg(target_env = "gnu")]
    {
        use std::ffi::{c_char, c_int};

        unsafe extern "C" {
            fn __nss_configure_lookup(database: *const c_char, services: *const c_char) -> c_int;
        }
        // SAFETY: both arguments are static NUL-terminated strings, and the process has only one thread so far.
        unsafe { __nss_configure_lookup(c"hosts".as_ptr(), c"files dns".as_ptr()) };
    }
}
