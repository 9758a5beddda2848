//! Allocates ports below the ephemeral range, so that the system does not reuse them while their broker is down.
//!
//! Test processes may run in parallel. Each reserves blocks of TCP ports by binding the UDP port with the block's first number,
//! which the kernel releases when the process exits.

use std::net::{Ipv4Addr, TcpListener, UdpSocket};
use std::ops::Range;
use std::sync::{Mutex, PoisonError};

const PORTS: Range<u16> = 20_000..32_000;
const BLOCK_LEN: u16 = 100;

struct Reserved {
    locks: Vec<UdpSocket>,
    /// Ports of the newest block that are not allocated yet.
    unused: Range<u16>,
}

static RESERVED: Mutex<Reserved> = Mutex::new(Reserved { locks: Vec::new(), unused: 0..0 });

/// Returns the first of `count` consecutive free ports, which no other test receives while this process runs.
///
/// # Panics
/// When all blocks are reserved.
#[must_use]
pub fn free_ports(count: u16) -> u16 {
    let mut reserved = RESERVED.lock().unwrap_or_else(PoisonError::into_inner);
    loop {
        let first = reserved.unused.start;
        if first + count > reserved.unused.end {
            reserved.add_block();
            continue;
        }
        reserved.unused.start += count;
        if (first..first + count).all(|port| TcpListener::bind((Ipv4Addr::LOCALHOST, port)).is_ok()) {
            return first;
        }
    }
}

impl Reserved {
    fn add_block(&mut self) {
        let blocks = PORTS.step_by(BLOCK_LEN.into());
        // Start at a different block in each process, so that clients left over from the previous test reach no new broker.
        let mut blocks =
            blocks.clone().cycle().skip(std::process::id() as usize % blocks.len()).take(blocks.len());
        let lock = |first| Some((first, UdpSocket::bind((Ipv4Addr::LOCALHOST, first)).ok()?));
        let (first, lock) =
            blocks.find_map(lock).expect("a block of ports that no test process has reserved");
        self.locks.push(lock);
        self.unused = first..first + BLOCK_LEN;
    }
}
