//! Groups the segments that compaction merges into one. Pure.

use crate::log::SegmentShape;

/// Splits `segments` into consecutive groups that each fit into one segment even before compaction. The
/// limits are the segment size, the index sizes and the offset range that an index can represent.
pub(crate) fn groups(
    segments: &[SegmentShape],
    segment_bytes_max: u64,
    index_bytes_max: u64,
) -> Vec<&[SegmentShape]> {
    let mut groups = Vec::new();
    let mut rest = segments;
    while let Some(first) = rest.first() {
        let mut total = *first;
        let fits = |segment: &&SegmentShape| {
            total.bytes += segment.bytes;
            total.index_bytes += segment.index_bytes;
            total.time_index_bytes += segment.time_index_bytes;
            total.bytes <= segment_bytes_max
                && total.index_bytes <= index_bytes_max
                && total.time_index_bytes <= index_bytes_max
                && segment.end_offset.0 - 1 - first.base_offset.0 <= i64::from(i32::MAX)
        };
        let count = 1 + rest.iter().skip(1).take_while(fits).count();
        let (group, later) = rest.split_at(count);
        groups.push(group);
        rest = later;
    }
    groups
}

#[cfg(test)]
mod tests {
    use model::Offset;

    use super::*;

    fn shape(base_offset: i64, end_offset: i64, bytes: u64) -> SegmentShape {
        let (base_offset, end_offset) = (Offset(base_offset), Offset(end_offset));
        SegmentShape { base_offset, end_offset, bytes, index_bytes: 8, time_index_bytes: 12 }
    }

    fn lengths(segments: &[SegmentShape], bytes: u64, index_bytes: u64) -> Vec<usize> {
        groups(segments, bytes, index_bytes).iter().map(|group| group.len()).collect()
    }

    #[test]
    fn segments_are_joined_as_long_as_they_fit() {
        let segments: Vec<_> = (0..6).map(|index| shape(index * 10, index * 10 + 10, 40)).collect();
        assert_eq!(lengths(&segments, 100, 1000), [2, 2, 2]);
        assert_eq!(lengths(&segments, 10, 1000), [1; 6]);
        assert_eq!(lengths(&segments, 1000, 1000), [6]);
        assert_eq!(lengths(&segments, 1000, 36), [3, 3], "by the bytes of the time index");
        assert_eq!(lengths(&[], 1000, 36), [0; 0]);
    }

    #[test]
    fn relative_offset_overflow_starts_a_new_group() {
        let far = i64::from(i32::MAX);
        let segments = [shape(0, 10, 1), shape(10, far + 1, 1), shape(far + 1, far + 2, 1)];
        assert_eq!(lengths(&segments, 1000, 1000), [2, 1]);
    }
}
