//! The few services of the real operating system on which the virtual one rests.
#![allow(unsafe_code)]

use std::ffi::{CStr, c_long, c_void};
use std::os::unix::process::CommandExt as _;
use std::process::Command;
use std::ptr;
use std::sync::atomic::{AtomicPtr, AtomicU32, Ordering};

/// Returns the C library's own definition of a function that this crate replaces.
pub(crate) fn original(name: &CStr, cache: &AtomicPtr<c_void>) -> *mut c_void {
    let mut address = cache.load(Ordering::Relaxed);
    if address.is_null() {
        // SAFETY: `name` is a C string.
        address = unsafe { libc::dlsym(libc::RTLD_NEXT, name.as_ptr()) };
        assert!(!address.is_null(), "the C library has no {name:?}");
        cache.store(address, Ordering::Relaxed);
    }
    address
}

/// Wakes one real thread.
#[derive(Default)]
pub(crate) struct Signal(AtomicU32);

impl Signal {
    pub(crate) fn give(&self) {
        self.0.store(1, Ordering::Release);
        self.futex(libc::FUTEX_WAKE, 1);
    }

    /// Blocks until the signal is given.
    pub(crate) fn take(&self) {
        while self.0.swap(0, Ordering::Acquire) == 0 {
            self.futex(libc::FUTEX_WAIT, 0);
        }
    }

    fn futex(&self, operation: i32, value: u32) {
        static SYSCALL: AtomicPtr<c_void> = AtomicPtr::new(ptr::null_mut());
        // SAFETY: this is the signature of `syscall`. The futex word outlives the call, and there is no timeout.
        unsafe {
            let syscall: unsafe extern "C" fn(c_long, ...) -> c_long =
                std::mem::transmute(original(c"syscall", &SYSCALL));
            syscall(libc::SYS_futex, self.0.as_ptr(), operation | libc::FUTEX_PRIVATE_FLAG, value, 0_usize);
        }
    }
}

/// Lets other real threads run.
pub(crate) fn yield_cpu() {
    // SAFETY: the call has no arguments, and `syscall` is not replaced for it.
    unsafe { libc::syscall(libc::SYS_sched_yield) };
}

/// Keeps this thread, and those that it starts, on its present CPU. Passing the baton is much faster there, and programs see
/// the same number of CPUs on every machine.
pub(crate) fn stay_on_this_cpu() {
    // SAFETY: zeros are an empty set, and its size is passed with it.
    unsafe {
        let mut set: libc::cpu_set_t = std::mem::zeroed();
        libc::CPU_SET(usize::try_from(libc::sched_getcpu()).unwrap_or(0), &mut set);
        libc::sched_setaffinity(0, size_of_val(&set), &raw const set);
    }
}

/// Gives the command's process the same memory addresses in every run, if the system permits it. Some libraries derive hash
/// seeds from addresses.
pub fn without_address_randomization(command: &mut Command) -> &mut Command {
    // SAFETY: `personality` is a plain system call, which may be made between fork and exec.
    unsafe {
        command.pre_exec(|| {
            libc::personality(libc::ADDR_NO_RANDOMIZE as libc::c_ulong);
            Ok(())
        })
    }
}

/// Calls a function before `main`, while the process has no other thread.
#[macro_export]
macro_rules! before_main {
    ($function:path) => {
        const _: () = {
            extern "C" fn call() {
                $function();
            }
            #[allow(unsafe_code)]
            #[unsafe(link_section = ".init_array")]
            #[used]
            static ENTRY: extern "C" fn() = call;
        };
    };
}
