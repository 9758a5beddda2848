//! Makes the C allocator return freed memory to the system. These functions do nothing without glibc.
#![allow(unsafe_code)]

/// Makes glibc return large blocks to the system when they are freed. By default it raises its `mmap` threshold to 32 MiB after the first large
/// block, and each thread's arena then keeps what one large request once used. Call this before any thread is started.
pub fn tune() {
    #[cfg(target_env = "gnu")]
    {
        // Each arena reserves 64 MiB of address space, which a process under `ulimit -v` needs for its requests.
        let arenas = crate::limits::address_space_bytes().map(|_| (libc::M_ARENA_MAX, 1));
        // `malloc_trim` leaves the free top of a thread's arena alone, so every thread can keep up to the trim threshold. 2 MiB is what
        // glibc chooses by itself for a program whose largest blocks are 1 MiB batches.
        let thresholds = [(libc::M_MMAP_THRESHOLD, 4 << 20), (libc::M_TRIM_THRESHOLD, 2 << 20)];
        for (parameter, value) in thresholds.into_iter().chain(arenas) {
            // SAFETY: mallopt takes two integers and only changes the allocator's settings.
            unsafe { libc::mallopt(parameter, value) };
        }
    }
}

/// Returns the allocator's free pages to the system. This can take milliseconds.
pub fn release_free_memory() {
    #[cfg(target_env = "gnu")]
    // SAFETY: malloc_trim is thread-safe and touches no memory that is in use.
    unsafe {
        libc::malloc_trim(0);
    }
}
