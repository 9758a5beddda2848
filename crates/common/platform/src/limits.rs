//! Resource limits of this process. A limit of `None` means unlimited.

use std::{fs, io};

use rustix::process::{Resource, getrlimit, setrlimit};

/// Returns the soft limit on open file descriptors.
#[must_use]
pub fn descriptors() -> Option<u64> {
    getrlimit(Resource::Nofile).current
}

/// Raises the soft limit on open file descriptors to the hard limit.
pub fn raise_descriptors() -> io::Result<()> {
    let mut limit = getrlimit(Resource::Nofile);
    if limit.current != limit.maximum {
        limit.current = limit.maximum;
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
    let text = fs::read_to_string("/proc/sys/vm/max_map_count").unwrap_or_default();
    text.trim().parse().unwrap_or(KERNEL_DEFAULT)
}

#[test]
fn the_descriptor_limit_is_raised_to_the_hard_limit() {
    let mut limit = getrlimit(Resource::Nofile);
    limit.current = Some(256);
    setrlimit(Resource::Nofile, limit).unwrap();
    assert_eq!(descriptors(), Some(256));
    raise_descriptors().unwrap();
    assert_eq!(descriptors(), limit.maximum);
}
