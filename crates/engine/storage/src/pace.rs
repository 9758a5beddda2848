//! The clock and throttle of background work.

use model::Millis;
use timebase::Monotonic;

/// Throttles and cancels compaction and the scrub. Implemented by the caller, which owns the clock.
pub trait Pace {
    /// Returns the wall-clock time, which is compared with record timestamps.
    fn now(&self) -> Millis;
    /// Returns the monotonic time, for delays.
    fn monotonic(&self) -> Monotonic;
    /// Reports bytes that were read or written. May block to throttle the caller.
    fn did_io(&self, bytes: u64);
    /// Returns whether the broker is shutting down.
    fn is_stopping(&self) -> bool;
}
