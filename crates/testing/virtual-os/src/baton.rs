//! Passes the CPU from one thread of a simulation to the next.
//!
//! On x86-64, the first thread runs all others, by switching to their stacks and thread-local variables. Their own kernel threads
//! sleep for good. That is faster than waking one of those each time, as all other systems do.
#![allow(unsafe_code)]

use std::sync::atomic::{AtomicUsize, Ordering};

use crate::host::Signal;

/// A thread's permission to run.
#[derive(Default)]
pub(crate) struct Baton {
    turn: Signal,
    /// Where the waiting thread's registers are saved, or 0 before its start.
    stack: AtomicUsize,
}

impl Baton {
    /// Makes a new thread wait for its first turn.
    pub(crate) fn wait(&self) {
        if !stacks::are_switchable() {
            return self.turn.take();
        }
        // SAFETY: a thread without a successor only saves its registers.
        unsafe { stacks::switch(self.stack.as_ptr(), 0) };
    }

    /// Lets another thread run, and waits for the calling thread's next turn.
    pub(crate) fn pass_to(&self, next: &Self) {
        if !stacks::are_switchable() {
            next.turn.give();
            return self.turn.take();
        }
        while next.stack.load(Ordering::Acquire) == 0 {
            crate::host::yield_cpu();
        }
        // SAFETY: only the running thread calls this, so `next` is suspended with its registers saved. No thread's stack is ever freed.
        unsafe { stacks::switch(self.stack.as_ptr(), next.stack.load(Ordering::Acquire)) };
    }
}

#[cfg(target_arch = "x86_64")]
mod stacks {
    /// Returns whether programs may set the register that locates thread-local variables.
    pub(super) fn are_switchable() -> bool {
        const HWCAP2_FSGSBASE: u64 = 2;
        // SAFETY: the call has no preconditions.
        unsafe { libc::getauxval(libc::AT_HWCAP2) & HWCAP2_FSGSBASE != 0 }
    }

    /// Saves the registers on the stack, and its top in `own`. Continues on the stack `next`, or sleeps for good if that is 0.
    #[unsafe(naked)]
    pub(super) unsafe extern "C" fn switch(own: *mut usize, next: usize) {
        std::arch::naked_asm!(
            "push rbp; push rbx; push r12; push r13; push r14; push r15",
            "rdfsbase rax; push rax",
            "mov [rdi], rsp",
            "test rsi, rsi; jz 2f",
            "mov rsp, rsi",
            "pop rax; wrfsbase rax",
            "pop r15; pop r14; pop r13; pop r12; pop rbx; pop rbp",
            "ret",
            "2: mov eax, {pause}; syscall; jmp 2b",
            pause = const libc::SYS_pause,
        )
    }
}

#[cfg(not(target_arch = "x86_64"))]
mod stacks {
    pub(super) fn are_switchable() -> bool {
        false
    }

    pub(super) unsafe fn switch(_: *mut usize, _: usize) {
        unreachable!("stacks are switched only on x86-64")
    }
}
