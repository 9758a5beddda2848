//! Power losses at every change to the disk: flushed data survives, and nothing appears that was never
//! written.
#![allow(clippy::unwrap_used, clippy::expect_used, reason = "all of this is a test")]

mod harness;
mod journal;
mod naive_log;
mod planted_bugs;
mod real_log;
