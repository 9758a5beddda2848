//! Maps a group id to its partition of `__consumer_offsets`, and a transactional id to its partition of
//! `__transaction_state`. Tools and migrations rely on this mapping.

/// Returns the absolute value of Java's `String.hashCode` modulo `partitions`. A hash of `i32::MIN` maps
/// to 0.
#[must_use]
pub fn partition_of(key: &str, partitions: i32) -> i32 {
    let hash =
        key.encode_utf16().fold(0i32, |hash, unit| hash.wrapping_mul(31).wrapping_add(i32::from(unit)));
    hash.checked_abs().unwrap_or(0) % partitions.max(1)
}

#[cfg(test)]
mod tests {
    use super::partition_of;

    #[test]
    fn groups_map_to_the_same_partitions_as_in_kafka() {
        let all = i32::MAX;
        assert_eq!(partition_of("", 50), 0);
        assert_eq!(partition_of("a", all), 97);
        // Its hash is −1906497762.
        assert_eq!(partition_of("my-group", all), 1_906_497_762);
        assert_eq!(partition_of("test-consumer-group", 50), 31);
        // Its hash is −2³¹. The last string is two UTF-16 code units.
        assert_eq!(partition_of("polygenelubricants", all), 0);
        assert_eq!(partition_of("console-consumer-12345", 50), 6);
        assert_eq!(partition_of("𝄞", all), 0xd834 * 31 + 0xdd1e);
    }
}
