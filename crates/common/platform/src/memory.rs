//! How much memory the system lets this process use.

use crate::limits;
use crate::system::{Selected, System as _};

/// Returns the size of a memory page in bytes: 4 KiB on x86-64, and up to 64 KiB on arm64.
#[inline]
#[must_use]
pub fn page_size() -> usize {
    rustix::param::page_size()
}

/// Returns the lowest of the machine's RAM, the limits of the process's cgroups and its resource limits, in bytes.
#[must_use]
pub fn available_to_process() -> usize {
    let limits = [Selected::memory_bytes(), limits::address_space_bytes(), limits::data_bytes()];
    limits.into_iter().flatten().min().and_then(|bytes| usize::try_from(bytes).ok()).unwrap_or(usize::MAX)
}

#[test]
fn the_machine_has_a_limit() {
    assert!((1 << 20..usize::MAX).contains(&available_to_process()));
}
