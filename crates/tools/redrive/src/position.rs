//! The offsets of the dead-letter topic that need not be looked at again.
//!
//! Its text is the topic's id, and then for each partition the lengths of the stretches that are finished and not, in turn. For
//! example, `ID 0:100,5,20` means the offsets 0 to 99 and 105 to 124 of partition 0.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::ops::Range;

use client::ClientError;
use model::Uuid;

/// The longest value of a setting.
const TEXT_BYTES_MAX: usize = 32_767;
/// Room for the gaps of a chunk that is written only in part.
const RESERVE_BYTES: usize = 2_500;

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Position {
    topic_id: Uuid,
    /// By partition, the end of each range by its start. Ranges do not touch.
    partitions: BTreeMap<i32, BTreeMap<i64, i64>>,
}

impl Position {
    pub(crate) fn empty(topic_id: Uuid) -> Self {
        Self { topic_id, partitions: BTreeMap::new() }
    }

    /// A position in another topic, or in a deleted one of the same name, counts as empty.
    pub(crate) fn parse(text: &str, topic_id: Uuid) -> Result<Self, ClientError> {
        let mut position = Self::empty(topic_id);
        let mut words = text.split_whitespace();
        if words.next() != Some(&*topic_id.to_string()) {
            return Ok(position);
        }
        for word in words {
            let invalid = || {
                format!(
                    "the group's ottla.share.redrive.position has the invalid part {word:?}; unset it to send all letters again"
                )
            };
            position.parse_partition(word).ok_or_else(|| ClientError::Invalid(invalid()))?;
        }
        Ok(position)
    }

    fn parse_partition(&mut self, text: &str) -> Option<()> {
        let (partition, lengths) = text.split_once(':')?;
        let (partition, mut start) = (partition.parse().ok()?, 0i64);
        for (index, length) in lengths.split(',').enumerate() {
            let end = start.checked_add_unsigned(length.parse().ok()?)?;
            if index % 2 == 0 {
                self.add(partition, start..end);
            }
            start = end;
        }
        Some(())
    }

    pub(crate) fn to_text(&self) -> Result<String, ClientError> {
        self.text_within(TEXT_BYTES_MAX)
    }

    /// Fails unless the position could still be saved after a partial failure.
    pub(crate) fn check_room(&self) -> Result<(), ClientError> {
        self.text_within(TEXT_BYTES_MAX - RESERVE_BYTES).map(drop)
    }

    pub(crate) fn text_within(&self, bytes_max: usize) -> Result<String, ClientError> {
        let mut text = self.topic_id.to_string();
        for (partition, ranges) in self.partitions.iter().filter(|(_, ranges)| !ranges.is_empty()) {
            _ = write!(text, " {partition}:{}", ranges.get(&0).unwrap_or(&0));
            let mut previous_end = ranges.get(&0).copied().unwrap_or(0);
            for (start, end) in ranges.range(1..) {
                _ = write!(text, ",{},{}", start - previous_end, end - start);
                previous_end = *end;
            }
        }
        if text.len() > bytes_max {
            let message = "the letters that are left have too many gaps between them to remember; send them too, or delete them with `ottla topic trim`";
            return Err(ClientError::Invalid(message.to_owned()));
        }
        Ok(text)
    }

    pub(crate) fn contains(&self, partition: i32, offset: i64) -> bool {
        let before = self.partitions.get(&partition).and_then(|ranges| ranges.range(..=offset).next_back());
        before.is_some_and(|(_, end)| offset < *end)
    }

    pub(crate) fn add(&mut self, partition: i32, mut offsets: Range<i64>) {
        if offsets.is_empty() {
            return;
        }
        let ranges = self.partitions.entry(partition).or_default();
        while let Some((&start, &end)) =
            ranges.range(..=offsets.end).next_back().filter(|(_, end)| **end >= offsets.start)
        {
            ranges.remove(&start);
            offsets = offsets.start.min(start)..offsets.end.max(end);
        }
        ranges.insert(offsets.start, offsets.end);
    }

    pub(crate) fn merge(&mut self, other: &Self) {
        for (partition, ranges) in &other.partitions {
            ranges.iter().for_each(|(start, end)| self.add(*partition, *start..*end));
        }
    }

    /// Returns the part that is in one partition.
    pub(crate) fn only(&self, partition: i32) -> Self {
        let ranges = self.partitions.get(&partition).map(|ranges| (partition, ranges.clone()));
        Self { topic_id: self.topic_id, partitions: ranges.into_iter().collect() }
    }

    /// Adds the offsets before `log`, and removes those after it, which a restore would use again. Returns the first unfinished offset.
    pub(crate) fn fit(&mut self, partition: i32, log: Range<i64>) -> i64 {
        self.add(partition, 0..log.start);
        let ranges = self.partitions.entry(partition).or_default();
        ranges.retain(|start, end| {
            *end = log.end.min(*end);
            start < end
        });
        ranges.get(&0).copied().unwrap_or(0)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn a_position_is_the_set_of_its_offsets_and_survives_its_text() {
        let id = Uuid::default();
        for seed in 1..200i64 {
            let (mut position, mut set) = (Position::parse("", id).unwrap(), BTreeSet::new());
            for step in 0..seed % 20 {
                let start = (seed * 31 + step * step * 17) % 60;
                position.add(2, start..start + (seed + step) % 5);
                set.extend(start..start + (seed + step) % 5);
            }
            let log = seed % 7..50;
            set.extend(0..log.start);
            set.retain(|offset| *offset < log.end);
            assert_eq!(Some(position.fit(2, log)), (0..).find(|offset| !set.contains(offset)));
            let parsed = Position::parse(&position.to_text().unwrap(), id).unwrap();
            assert!((0..70).all(|offset| parsed.contains(2, offset) == set.contains(&offset)), "{seed}");
        }
        assert!(Position::parse(&format!("{id} 0:1,-2"), id).is_err());
        assert!(!Position::parse("other 0:5", id).unwrap().contains(0, 1));
    }
}
