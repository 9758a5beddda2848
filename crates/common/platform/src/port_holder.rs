//! Finds the process that listens on a port.

use std::fmt;

use crate::system::{Selected, System as _};

#[derive(Debug)]
pub struct PortHolder {
    pid: u32,
    name: String,
}

impl fmt::Display for PortHolder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} (pid {})", self.name, self.pid)
    }
}

/// Returns `None` for a process of another user, and always in the portable implementation.
pub fn find(port: u16) -> Option<PortHolder> {
    Selected::port_holder(port).map(|(pid, name)| PortHolder { pid, name })
}
