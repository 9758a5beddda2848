//! Replacements for functions of the C library. The linker prefers them to the library's own, to which they pass all calls that
//! are not made within a simulation.
//!
//! Each has the contract of its manual page, which is what makes its use of pointers safe.
#![allow(unsafe_code, clippy::missing_safety_doc, clippy::undocumented_unsafe_blocks)]

/// Defines functions of the C library. A body runs if the caller is in a simulation and the condition holds. It may fail with an errno.
macro_rules! replace {
    ($(fn $name:ident($($argument:ident: $type:ty),*) -> $result:ty, |$caller:pat_param| if $condition:expr => $body:expr;)*) => {$(
        #[unsafe(no_mangle)]
        #[allow(unused_unsafe, clippy::redundant_closure_call)]
        unsafe extern "C" fn $name($($argument: $type),*) -> $result {
            if let Some($caller) = crate::scheduler::Caller::current() && $condition {
                let result: Result<$result, crate::state::Errno> = (|| unsafe { $body })();
                return result.unwrap_or_else(|errno| {
                    unsafe { *libc::__errno_location() = errno };
                    -1
                });
            }
            unsafe { original!($name($($type),*) -> $result)($($argument),*) }
        }
    )*};
}

/// Returns the C library's own definition of a function.
macro_rules! original {
    ($name:ident($($type:ty),*) -> $result:ty) => {{
        use std::ffi::{CStr, c_void};
        static CACHE: std::sync::atomic::AtomicPtr<c_void> = std::sync::atomic::AtomicPtr::new(std::ptr::null_mut());
        let name = CStr::from_bytes_with_nul_unchecked(concat!(stringify!($name), "\0").as_bytes());
        std::mem::transmute::<*mut c_void, unsafe extern "C" fn($($type),*) -> $result>(crate::host::original(name, &CACHE))
    }};
}

mod descriptors;
mod sockets;
mod threads;
mod time;

fn is_virtual(fd: crate::state::Fd) -> bool {
    fd >= crate::state::FIRST_FD
}

/// Returns the buffer of a call.
unsafe fn buffer<'a>(start: *mut u8, len: usize) -> &'a mut [u8] {
    if len == 0 { &mut [] } else { unsafe { std::slice::from_raw_parts_mut(start, len) } }
}

/// Returns the data of a call.
unsafe fn data<'a>(start: *const u8, len: usize) -> &'a [u8] {
    if len == 0 { &[] } else { unsafe { std::slice::from_raw_parts(start, len) } }
}
