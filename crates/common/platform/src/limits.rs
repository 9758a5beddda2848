//! Resource limits of this process. A limit of `None` means unlimited.

use std::io;

use rustix::process::{Resource, getrlimit, setrlimit};

use crate::system::{Selected, System as _};

/// Returns the soft limit on open file descriptors.
#[must_use]
pub fn descriptors() -> Option<u64> {
    getrlimit(Resource::Nofile).current
}

/// Raises the soft limit on open file descriptors as far as the system allows.
pub fn raise_descriptors() -> io::Result<()> {
    let mut limit = getrlimit(Resource::Nofile);
    let highest = limit.maximum.into_iter().chain(Selected::descriptors_max()).min();
    if limit.current != highest {
        limit.current = highest;
        setrlimit(Resource::Nofile, limit)?;
    }
    Ok(())
}

/// Returns the soft limit on virtual memory (`ulimit -v`).
#[must_use]
pub fn address_space_bytes() -> Option<u64> {
    getrlimit(Resource::As).current
}

/// Returns the soft limit on the heap and other private writable memory (`ulimit -d`).
pub(crate) fn data_bytes() -> Option<u64> {
    getrlimit(Resource::Data).current
}

/// Returns the limit on the number of memory maps (`vm.max_map_count`), or the kernel's default if it cannot be read.
#[must_use]
pub fn memory_maps() -> usize {
    const KERNEL_DEFAULT: usize = 65_530;
    Selected::memory_maps_max().unwrap_or(KERNEL_DEFAULT)
}

#[test]
#[cfg(target_os = "linux")]
fn the_descriptor_limit_is_raised_to_the_hard_limit() {
    let mut limit = getrlimit(Resource::Nofile);
    limit.current = Some(256);
    setrlimit(Resource::Nofile, limit).unwrap();
    assert_eq!(descriptors(), Some(256));
    raise_descriptors().unwrap();
    assert_eq!(descriptors(), limit.maximum);
}
