//! Loads MIT Kerberos at run time, and declares the parts of its C interface (RFC 2744) that we call.

use std::ffi::{CStr, c_char, c_int, c_void};
use std::sync::OnceLock;

use crate::resolver;

/// The library of macOS is not MIT's and lacks `gss_acquire_cred_from`. Homebrew installs MIT's outside the search path.
const FILE_NAME: &CStr = match (cfg!(target_vendor = "apple"), cfg!(target_arch = "aarch64")) {
    (true, true) => c"/opt/homebrew/opt/krb5/lib/libgssapi_krb5.dylib",
    (true, false) => c"/usr/local/opt/krb5/lib/libgssapi_krb5.dylib",
    (false, _) => c"libgssapi_krb5.so.2",
};

/// An opaque name, credential or context. Null means none.
pub(super) type Handle = *mut c_void;
type Status = u32;
/// A parameter that we do not use, and pass as null.
type Unused = *const c_void;

#[repr(C)]
pub(super) struct Buffer {
    pub(super) len: usize,
    pub(super) bytes: *const u8,
}

/// On Intel Macs gssapi.h packs its structures, which moves a field only in this one.
#[repr(C)]
#[cfg_attr(all(target_vendor = "apple", target_arch = "x86_64"), repr(packed(2)))]
pub(super) struct Oid {
    pub(super) len: u32,
    pub(super) bytes: *const u8,
}

#[repr(C)]
pub(super) struct OidSet {
    pub(super) count: usize,
    pub(super) oids: *const Oid,
}

#[repr(C)]
pub(super) struct StoreEntry {
    pub(super) key: *const c_char,
    pub(super) value: *const c_char,
}

#[repr(C)]
pub(super) struct Store {
    pub(super) count: u32,
    pub(super) entries: *const StoreEntry,
}

macro_rules! functions {
    ($($name:ident($($parameter:ty),*) -> $result:ty;)*) => {
        /// The library's functions. It is never unloaded, so they stay valid.
        pub(super) struct Library {
            $(pub(super) $name: unsafe extern "C" fn($($parameter),*) -> $result,)*
        }

        impl Library {
            fn resolve(handle: Handle) -> Result<Self, String> {
                Ok(Self {$($name: {
                    let name = concat!(stringify!($name), "\0");
                    // SAFETY: `handle` comes from `dlopen`, and `name` is NUL-terminated.
                    let address = unsafe { libc::dlsym(handle, name.as_ptr().cast()) };
                    if address.is_null() {
                        return Err(loader_error());
                    }
                    // SAFETY: the list below repeats the declarations in gssapi.h, gssapi_ext.h and krb5.h.
                    unsafe {
                        std::mem::transmute::<Handle, unsafe extern "C" fn($($parameter),*) -> $result>(address)
                    }
                },)*})
            }
        }
    };
}

functions! {
    gss_import_name(*mut Status, *const Buffer, *const Oid, *mut Handle) -> Status;
    gss_display_name(*mut Status, Handle, *mut Buffer, Unused) -> Status;
    gss_release_name(*mut Status, *mut Handle) -> Status;
    gss_acquire_cred_from(
        *mut Status, Handle, u32, *const OidSet, c_int, *const Store, *mut Handle, Unused, *mut u32
    ) -> Status;
    gss_release_cred(*mut Status, *mut Handle) -> Status;
    gss_accept_sec_context(
        *mut Status, *mut Handle, Handle, *const Buffer, Unused, Unused, Unused, *mut Buffer, Unused, Unused,
        Unused
    ) -> Status;
    gss_init_sec_context(
        *mut Status, Handle, *mut Handle, Handle, *const Oid, u32, u32, Unused, *const Buffer, Unused,
        *mut Buffer, Unused, Unused
    ) -> Status;
    gss_inquire_context(
        *mut Status, Handle, *mut Handle, *mut Handle, Unused, Unused, Unused, Unused, Unused
    ) -> Status;
    gss_wrap(*mut Status, Handle, c_int, u32, *const Buffer, Unused, *mut Buffer) -> Status;
    gss_unwrap(*mut Status, Handle, *const Buffer, *mut Buffer, Unused, Unused) -> Status;
    gss_delete_sec_context(*mut Status, *mut Handle, Unused) -> Status;
    gss_display_status(*mut Status, Status, c_int, Unused, *mut u32, *mut Buffer) -> Status;
    gss_release_buffer(*mut Status, *mut Buffer) -> Status;
    krb5_init_context(*mut Handle) -> i32;
    krb5_free_context(Handle) -> ();
    krb5_get_default_realm(Handle, *mut *mut c_char) -> i32;
    krb5_free_default_realm(Handle, *mut c_char) -> ();
}

/// Returns the library, loading it on the first call. The error is the dynamic loader's message.
pub(super) fn library() -> Result<&'static Library, &'static str> {
    static LIBRARY: OnceLock<Result<Library, String>> = OnceLock::new();
    LIBRARY.get_or_init(open).as_ref().map_err(String::as_str)
}

fn open() -> Result<Library, String> {
    if resolver::avoids_shared_libraries() {
        return Err("this binary is statically linked".to_owned());
    }
    // SAFETY: the name is NUL-terminated, and the library's initializers have no preconditions.
    let handle = unsafe { libc::dlopen(FILE_NAME.as_ptr(), libc::RTLD_NOW | libc::RTLD_LOCAL) };
    if handle.is_null() { Err(loader_error()) } else { Library::resolve(handle) }
}

fn loader_error() -> String {
    // SAFETY: `dlerror` has no preconditions, and its state is per thread.
    let message = unsafe { libc::dlerror() };
    if message.is_null() {
        return FILE_NAME.to_string_lossy().into_owned();
    }
    // SAFETY: the string stays valid until this thread's next call to the loader.
    unsafe { CStr::from_ptr(message) }.to_string_lossy().into_owned()
}
