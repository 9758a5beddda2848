//! The identity of the machine.
#![allow(unsafe_code)]

use std::io;

use crate::system::{Selected, System as _};

/// A text file whose content changes with every boot. It is exposed as a path so that a simulated disk can supply it. In the
/// portable implementation there is no such file.
pub const BOOT_ID_PATH: &str = Selected::BOOT_ID_PATH;

/// Returns the host name, without consulting DNS.
pub fn name() -> io::Result<String> {
    // POSIX limits a host name to 255 bytes.
    let mut bytes = [0_u8; 256];
    // SAFETY: the call writes at most the given number of bytes.
    if unsafe { libc::gethostname(bytes.as_mut_ptr().cast(), bytes.len()) } != 0 {
        return Err(io::Error::last_os_error());
    }
    let name = bytes.split(|byte| *byte == 0).next().unwrap_or_default();
    Ok(String::from_utf8_lossy(name).into_owned())
}
