//! Ownership of the library's objects, and conversion of its status codes.

use std::ffi::c_int;
use std::{fmt, ptr};

use super::library::{Buffer, Handle, Library, library};

/// The bits of a major status that indicate failure. The others are informational.
const ERROR_MASK: u32 = 0xffff_0000;
const MAJOR_STATUS: c_int = 1;
const MINOR_STATUS: c_int = 2;
/// Kerberos error 0. The protocol's errors (RFC 4120, section 7.5.9) and then the library's own follow it.
const KERBEROS_ERROR_BASE: i32 = -1_765_328_384;
const FILE_ERRORS: [c_int; 7] =
    [libc::ENOENT, libc::EACCES, libc::EROFS, libc::ENOSPC, libc::EIO, libc::EMFILE, libc::ENFILE];

/// A failure of the Kerberos library.
#[derive(Clone, Debug)]
pub struct Error {
    pub kind: ErrorKind,
    /// The library's description. It may contain names that the peer chose.
    pub message: String,
}

/// The failures that callers distinguish.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ErrorKind {
    /// The library could not be loaded.
    NoLibrary,
    /// The KDC does not know the service's principal.
    UnknownService,
    KdcUnreachable,
    NoTicketCache,
    /// Decryption failed.
    WrongKey,
    TicketExpired,
    ClockSkew,
    Replay,
    /// The ticket is for another principal.
    WrongPrincipal,
    /// The keytab has no key with the ticket's version or encryption type.
    MissingKey,
    /// A local file, such as the replay cache, is unusable.
    System,
    Other,
}

impl Error {
    pub(super) fn other(message: &str) -> Self {
        Self { kind: ErrorKind::Other, message: message.to_owned() }
    }

    /// Must run on the thread of the failed call, where the library keeps the detailed message.
    fn of_status(library: &'static Library, major: u32, minor: u32) -> Self {
        let kind = match minor.cast_signed().wrapping_sub(KERBEROS_ERROR_BASE) {
            7 => ErrorKind::UnknownService,
            31 => ErrorKind::WrongKey,
            32 => ErrorKind::TicketExpired,
            33 | 37 => ErrorKind::ClockSkew,
            34 => ErrorKind::Replay,
            35 | 144 => ErrorKind::WrongPrincipal,
            44 | 45 | 181 | 230 => ErrorKind::MissingKey,
            156 => ErrorKind::KdcUnreachable,
            195 => ErrorKind::NoTicketCache,
            159..=172 => ErrorKind::System,
            _ if FILE_ERRORS.contains(&minor.cast_signed()) => ErrorKind::System,
            _ => ErrorKind::Other,
        };
        let detail = describe(library, minor, MINOR_STATUS);
        // The library replaces a minor status of 0 with an arbitrary number that has one of these texts.
        let has_detail = minor != 0 && !["", "Success", "Unknown code 0"].contains(&&*detail);
        let message = if has_detail { detail } else { describe(library, major & ERROR_MASK, MAJOR_STATUS) };
        Self { kind, message }
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl std::error::Error for Error {}

fn describe(library: &'static Library, status: u32, status_type: c_int) -> String {
    let mut text = Output::new(library);
    // SAFETY: all pointers are valid for the call, and the mechanism may be null.
    unsafe {
        (library.gss_display_status)(&mut 0, status, status_type, ptr::null(), &mut 0, &mut text.buffer)
    };
    String::from_utf8_lossy(text.bytes()).into_owned()
}

pub(super) fn loaded() -> Result<&'static Library, Error> {
    library().map_err(|message| Error { kind: ErrorKind::NoLibrary, message: message.to_owned() })
}

/// Runs a GSSAPI function, passing it the location for the minor status. Returns the informational bits of
/// the major status.
pub(super) fn call(library: &'static Library, function: impl FnOnce(*mut u32) -> u32) -> Result<u32, Error> {
    let mut minor = 0;
    let major = function(&mut minor);
    if major & ERROR_MASK == 0 { Ok(major) } else { Err(Error::of_status(library, major, minor)) }
}

/// Describes `bytes` for a call that only reads them.
pub(super) fn input(bytes: &[u8]) -> Buffer {
    Buffer { len: bytes.len(), bytes: bytes.as_ptr() }
}

/// A buffer that the library allocates.
pub(super) struct Output {
    library: &'static Library,
    pub(super) buffer: Buffer,
}

impl Output {
    pub(super) fn new(library: &'static Library) -> Self {
        Self { library, buffer: Buffer { len: 0, bytes: ptr::null() } }
    }

    pub(super) fn bytes(&self) -> &[u8] {
        if self.buffer.bytes.is_null() {
            return &[];
        }
        // SAFETY: the library has initialized this many bytes, and they are freed only in `drop`.
        unsafe { std::slice::from_raw_parts(self.buffer.bytes, self.buffer.len) }
    }
}

impl Drop for Output {
    fn drop(&mut self) {
        // SAFETY: the buffer is empty or was allocated by the library.
        unsafe { (self.library.gss_release_buffer)(&mut 0, &mut self.buffer) };
    }
}

/// A name, credential or context, which is released when dropped.
pub(super) struct Owned {
    pub(super) library: &'static Library,
    pub(super) handle: Handle,
    kind: ObjectKind,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum ObjectKind {
    Name,
    Credential,
    Context,
}

// SAFETY: MIT Kerberos allows an object to move between threads if only one uses it at a time, and `Owned` is
// not `Sync`.
unsafe impl Send for Owned {}

impl Owned {
    /// Creates a null handle for a call to fill in.
    pub(super) fn new(library: &'static Library, kind: ObjectKind) -> Self {
        Self { library, handle: ptr::null_mut(), kind }
    }
}

impl fmt::Debug for Owned {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.kind.fmt(f)
    }
}

impl Drop for Owned {
    fn drop(&mut self) {
        let Self { library, handle, kind } = self;
        if handle.is_null() {
            return;
        }
        // SAFETY: the handle is a live object of this kind, and is not used again.
        unsafe {
            match kind {
                ObjectKind::Name => (library.gss_release_name)(&mut 0, handle),
                ObjectKind::Credential => (library.gss_release_cred)(&mut 0, handle),
                ObjectKind::Context => (library.gss_delete_sec_context)(&mut 0, handle, ptr::null()),
            }
        };
    }
}
