//! Converts counts and indexes to Kafka's int32.

/// Converts a partition count, a partition index or the length of a name. These arrive as int32 or less, so
/// they always fit.
pub(super) fn to_i32(count: usize) -> i32 {
    i32::try_from(count).unwrap_or_else(|_| unreachable!("{count} does not fit an int32"))
}
