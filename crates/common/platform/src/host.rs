//! The identity of the machine.

use std::{fs, io};

/// A text file whose content changes with every boot. It is exposed as a path so that a simulated disk can supply it.
pub const BOOT_ID_PATH: &str = "/proc/sys/kernel/random/boot_id";

/// Returns the host name, without consulting DNS.
pub fn name() -> io::Result<String> {
    Ok(fs::read_to_string("/proc/sys/kernel/hostname")?.trim().to_owned())
}
