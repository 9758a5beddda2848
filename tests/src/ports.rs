//! Allocates ports below the ephemeral range, so that the system does not reuse them while their broker is
//! down.

use std::net::{Ipv4Addr, TcpListener};
use std::sync::atomic::{AtomicU16, Ordering};

const FIRST: u16 = 20_000;
const COUNT: u16 = 12_000;

/// Number of ports allocated by this process.
static GIVEN: AtomicU16 = AtomicU16::new(0);

/// Returns the first of `count` consecutive free ports.
///
/// # Panics
/// When `count` is far too large.
#[must_use]
pub fn free_ports(count: u16) -> u16 {
    // Each process starts at a different port.
    let begin = std::process::id().wrapping_mul(97) % u32::from(COUNT);
    let is_free = |port| TcpListener::bind((Ipv4Addr::LOCALHOST, port)).is_ok();
    loop {
        let given = u32::from(GIVEN.fetch_add(count, Ordering::Relaxed));
        let place = (begin + given) % u32::from(COUNT - count);
        let first = FIRST + u16::try_from(place).expect("below COUNT");
        if (first..first + count).all(is_free) {
            return first;
        }
    }
}
