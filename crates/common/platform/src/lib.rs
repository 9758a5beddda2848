//! Safe wrappers for the operating system calls that the standard library lacks, one module per subject.
//!
//! This is the only crate of the product that contains `unsafe` code, uses `libc` or `rustix`, or reads `/proc` and `/sys`.
//! Other crates may use the portable Unix extensions of the standard library.
//!
//! The calls that differ between systems have two implementations, in the private module `system`. The one for Linux is the
//! faster. The *portable* one is as durable, and is used on every other Unix, and on Linux with the feature `portable`.
//!
//! The functions hold no policy and do not log: retries, fallbacks and messages belong to the caller.

pub mod allocator;
pub mod block_device;
pub mod clock;
pub mod errno;
pub mod file;
pub mod file_lock;
pub mod file_system;
pub mod gssapi;
pub mod host;
pub mod inode_marker;
pub mod large_folios;
pub mod limits;
pub mod mapping;
pub mod memory;
pub mod mounts;
pub mod pipe;
pub mod port_holder;
pub mod process;
pub mod process_stat;
pub mod resolver;
pub mod socket;
mod system;
pub mod systemd;
pub mod write_ring;

pub use errno::Errno;
