//! The topics whose deletion is final, so that a node that has missed a deletion can still act on it.
//!
//! A topic's absence does not prove that it was deleted: after a restore or a quorum recovery, the metadata may be older than the topic.

use model::Uuid;
use protocol::records::metadata::no_op_record::NoOpRecord;
use protocol::{UnknownTags, tags};
use rpds::{QueueSync, RedBlackTreeSetSync};

use crate::MetadataRecord;

/// Older deletions are forgotten.
const TOPICS_MAX: usize = 1 << 16;
const TOPICS_PER_RECORD: usize = 1 << 10;

/// The checksum of a topic's name, and its id.
type Key = (u32, Uuid);

/// The most recently purged topics.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct PurgedTopics {
    keys: RedBlackTreeSetSync<Key>,
    ids: RedBlackTreeSetSync<Uuid>,
    oldest_first: QueueSync<Key>,
}

impl PurgedTopics {
    #[must_use]
    pub fn contains(&self, name: &str, id: Uuid) -> bool {
        self.keys.contains(&key(name, id))
    }

    #[must_use]
    pub fn contains_id(&self, id: Uuid) -> bool {
        self.ids.contains(&id)
    }

    /// Returns whether a topic of this name was purged. Rarely, that is also true of another name.
    #[must_use]
    pub fn may_contain_name(&self, name: &str) -> bool {
        self.keys.range(key(name, Uuid::ZERO)..=key(name, Uuid([u8::MAX; 16]))).next().is_some()
    }

    pub(crate) fn add(&mut self, name: &str, id: Uuid) {
        self.insert(key(name, id));
    }

    pub(crate) fn replay(&mut self, record: &NoOpRecord) {
        record.unknown_tags.read(tags::PURGE_HISTORY).into_iter().flatten().for_each(|key| self.insert(key));
    }

    /// Returns the records for a snapshot.
    pub(crate) fn records(&self) -> Vec<MetadataRecord> {
        let keys: Vec<Key> = self.oldest_first.iter().copied().collect();
        let record = |keys: &[Key]| {
            NoOpRecord { unknown_tags: UnknownTags::of(tags::PURGE_HISTORY, &keys.to_vec()) }.into()
        };
        keys.chunks(TOPICS_PER_RECORD).map(record).collect()
    }

    fn insert(&mut self, key: Key) {
        self.keys.insert_mut(key);
        self.ids.insert_mut(key.1);
        self.oldest_first.enqueue_mut(key);
        if self.oldest_first.len() > TOPICS_MAX
            && let Some(oldest) = self.oldest_first.peek().copied()
        {
            self.keys.remove_mut(&oldest);
            self.ids.remove_mut(&oldest.1);
            self.oldest_first.dequeue_mut();
        }
    }
}

fn key(name: &str, id: Uuid) -> Key {
    (crc32c::crc32c(name.as_bytes()), id)
}

#[cfg(test)]
mod tests {
    use model::Offset;

    use super::*;
    use crate::MetadataImage;

    #[test]
    fn a_snapshot_keeps_the_latest_deletions() {
        let (mut purged, mut loaded) = (PurgedTopics::default(), MetadataImage::default());
        (0..=TOPICS_MAX as u128)
            .for_each(|number| purged.add(&format!("t{number}"), Uuid::from_u128(number)));
        loaded.apply(&purged.records(), Offset(0)).unwrap();
        assert!(*loaded.purged_topics() == purged);
        assert_eq!([1, 2].map(|id| purged.contains("t1", Uuid::from_u128(id))), [true, false]);
        assert_eq!([0, 1].map(|id| purged.contains_id(Uuid::from_u128(id))), [false, true]);
        assert_eq!(["t0", "t1"].map(|name| purged.may_contain_name(name)), [false, true]);
    }
}
