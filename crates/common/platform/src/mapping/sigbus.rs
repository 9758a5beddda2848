//! Turns a SIGBUS in a file map into an error.
//!
//! The kernel raises SIGBUS when it cannot supply a mapped page: another process truncated the file, or the page was evicted
//! and reading it back failed. Checking beforehand cannot rule out either. While a thread reads a map inside [`guarded`], the
//! handler sets the map's fault flag and replaces the whole map with zero pages. The interrupted code runs to its end on
//! zeros, and the caller then sees the flag and discards the result. Any other SIGBUS ends the process as usual.
#![allow(unsafe_code)]

use std::cell::Cell;
use std::ffi::{c_int, c_void};
use std::sync::LazyLock;
use std::sync::atomic::{AtomicBool, Ordering, compiler_fence};
use std::{mem, ptr};

use memmap2::MmapRaw;
use rustix::mm::{MapFlags, ProtFlags, mmap_anonymous};

/// The map that a thread is reading.
#[derive(Clone, Copy)]
struct Access {
    start: *mut u8,
    len: usize,
    has_faulted: *const AtomicBool,
}

thread_local! {
    /// Constant initializer and no destructor: reading it in a signal handler neither allocates nor locks.
    static ACCESS: Cell<Option<Access>> = const { Cell::new(None) };
}

/// Installs the handler on the first call. Returns whether it is installed.
pub(super) fn install() -> bool {
    static IS_INSTALLED: LazyLock<bool> = LazyLock::new(|| {
        // SAFETY: all zeros is a valid `sigaction` (empty mask, no flags), and `on_sigbus` has the signature that
        // `SA_SIGINFO` requires.
        unsafe {
            let mut action: libc::sigaction = mem::zeroed();
            action.sa_sigaction = on_sigbus as *const () as usize;
            action.sa_flags = libc::SA_SIGINFO;
            libc::sigaction(libc::SIGBUS, &raw const action, ptr::null_mut()) == 0
        }
    });
    *IS_INSTALLED
}

/// Runs `read`, which reads `map` on this thread. A fault sets `has_faulted`, and `map` holds zeros from then on.
///
/// Returns false without running `read` if this thread is already inside `guarded`: the handler knows one map per thread.
pub(super) fn guarded(map: &MmapRaw, has_faulted: &AtomicBool, read: impl FnOnce()) -> bool {
    struct Leave;
    impl Drop for Leave {
        fn drop(&mut self) {
            compiler_fence(Ordering::SeqCst);
            ACCESS.set(None);
        }
    }
    if ACCESS.get().is_some() {
        return false;
    }
    ACCESS.set(Some(Access { start: map.as_mut_ptr(), len: map.len(), has_faulted }));
    // The fences keep the compiler from moving a read of the map out of the guarded section.
    compiler_fence(Ordering::SeqCst);
    let _leave = Leave;
    read();
    true
}

extern "C" fn on_sigbus(_signal: c_int, info: *mut libc::siginfo_t, _context: *mut c_void) {
    // SAFETY: with `SA_SIGINFO` the kernel passes a valid `siginfo_t`. Its address field is set if the code is positive,
    // which means that a fault and not `kill` raised the signal.
    let address = unsafe { ((*info).si_code > 0).then(|| (*info).si_addr().addr()) };
    if let (Some(address), Some(access)) = (address, ACCESS.get())
        && address.wrapping_sub(access.start.addr()) < access.len
    {
        // SAFETY: `guarded` borrows the flag and the map for as long as `ACCESS` is set. The new pages cover exactly that
        // map, and are unmapped with it. The flag is set first, so any thread that reads these zeros also sees the flag.
        let replaced = unsafe {
            (*access.has_faulted).store(true, Ordering::SeqCst);
            let flags = MapFlags::PRIVATE | MapFlags::FIXED;
            mmap_anonymous(access.start.cast(), access.len, ProtFlags::READ, flags)
        };
        if replaced.is_ok() {
            return;
        }
    }
    // SAFETY: both calls are async-signal-safe and take no pointers. The signal is delivered when this handler returns.
    unsafe {
        libc::signal(libc::SIGBUS, libc::SIG_DFL);
        libc::raise(libc::SIGBUS);
    }
}

#[test]
fn any_other_sigbus_still_ends_the_process() {
    use std::os::unix::process::ExitStatusExt as _;

    const CHILD: &str = "OTTLA_TEST_SIGBUS_CHILD";
    if std::env::var_os(CHILD).is_some() {
        let no_core = rustix::process::Rlimit { current: Some(0), maximum: Some(0) };
        rustix::process::setrlimit(rustix::process::Resource::Core, no_core).unwrap();
        assert!(install());
        let empty = tempfile::tempfile().unwrap();
        let map = memmap2::MmapOptions::new().len(1).map_raw_read_only(&empty).unwrap();
        // SAFETY: the address is mapped. It lies past the end of the file, so the read ends this child process.
        unsafe { map.as_ptr().read_volatile() };
        return;
    }
    let mut child = std::process::Command::new(std::env::current_exe().unwrap());
    let output = child.arg("any_other_sigbus_still_ends_the_process").env(CHILD, "1").output().unwrap();
    assert_eq!(output.status.signal(), Some(libc::SIGBUS));
}
