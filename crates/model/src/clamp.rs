//! Conversions between the protocol's signed integers and durations or sizes, for values where clamping is the meaning.
//!
//! Handle special values, such as -1 for "no limit", before calling these.

use std::time::Duration;

/// Converts a timeout in milliseconds. As in Kafka, a negative timeout has already expired.
#[must_use]
pub fn timeout(ms: impl Into<i64>) -> Duration {
    Duration::from_millis(ms.into().max(0).unsigned_abs())
}

/// Converts a limit on bytes or items. A negative limit allows nothing.
#[must_use]
pub fn limit(limit: impl Into<i64>) -> usize {
    usize::try_from(limit.into().max(0)).unwrap_or(usize::MAX)
}

/// Converts a count or size that is signed only because the protocol is. A negative one counts as zero.
#[inline]
#[must_use]
pub fn unsigned(count: impl Into<i64>) -> u64 {
    count.into().max(0).unsigned_abs()
}

/// Converts a length in a file to a length in memory. Nothing is lost on a 64-bit target.
#[inline]
#[must_use]
pub fn size(bytes: u64) -> usize {
    usize::try_from(bytes).unwrap_or(usize::MAX)
}

/// Returns a number of items or bytes for an `INT32` field.
#[inline]
#[must_use]
pub fn count_i32(count: usize) -> i32 {
    i32::try_from(count).unwrap_or(i32::MAX)
}

/// Returns a size for an `INT64` field.
#[inline]
#[must_use]
pub fn size_i64(bytes: u64) -> i64 {
    i64::try_from(bytes).unwrap_or(i64::MAX)
}

/// Returns the milliseconds for an `INT32` field, which holds at most 24 days.
#[must_use]
pub fn millis_i32(duration: Duration) -> i32 {
    i32::try_from(duration.as_millis()).unwrap_or(i32::MAX)
}

/// Returns the milliseconds for a timestamp or an `INT64` field. Only "forever" exceeds it.
#[must_use]
pub fn millis_i64(duration: Duration) -> i64 {
    i64::try_from(duration.as_millis()).unwrap_or(i64::MAX)
}

/// Returns the milliseconds as an unsigned number. Only "forever" exceeds it.
#[must_use]
pub fn millis_u64(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_out_of_range_become_the_nearest_bound() {
        assert_eq!((timeout(-1), timeout(5)), (Duration::ZERO, Duration::from_millis(5)));
        assert_eq!((limit(-1), limit(5)), (0, 5));
        assert_eq!((unsigned(-1), unsigned(5), size(5)), (0, 5, 5));
        assert_eq!((count_i32(usize::MAX), size_i64(u64::MAX)), (i32::MAX, i64::MAX));
        assert_eq!((millis_i32(Duration::MAX), millis_i64(Duration::MAX)), (i32::MAX, i64::MAX));
    }
}
