//! A hash over all topics of a group; a change in it triggers a new assignment. It equals Kafka's hash, so
//! that a group migrated from Kafka is not reassigned.

use std::collections::BTreeSet;
use std::sync::Arc;

use metadata::{MetadataImage, TopicImage};
use twox_hash::XxHash3_64;

use crate::group::count::to_i32;

/// Version of the topic hash scheme.
const VERSION: u8 = 0;

/// Returns the hash of `topics`, or 0 if there are none. A topic that does not exist contributes a hash of 0.
pub(in crate::group) fn metadata_hash(topics: &BTreeSet<Arc<str>>, image: &MetadataImage) -> i64 {
    if topics.is_empty() {
        return 0;
    }
    let mut group = Fields::default();
    for topic in topics {
        group.long(image.topic(topic).map_or(0, |topic| topic_hash(topic, image)));
    }
    group.finish()
}

fn topic_hash(topic: &TopicImage, image: &MetadataImage) -> i64 {
    let mut fields = Fields::default();
    fields.0.push(VERSION);
    // The two halves of Java's `Uuid`, each in the hash's little-endian order.
    let id = topic.id.as_u128();
    fields.0.extend((id >> 64).to_le_bytes().into_iter().take(8));
    fields.0.extend(id.to_le_bytes().into_iter().take(8));
    fields.text(&topic.name);
    fields.int(topic.partitions.len());
    for (index, partition) in topic.partitions.iter().enumerate() {
        fields.int(index);
        let racks = partition.replicas.iter().filter_map(|id| image.broker(*id)?.rack.as_deref());
        let mut racks: Vec<&str> = racks.collect();
        racks.sort_unstable();
        for rack in racks {
            fields.int(rack.encode_utf16().count());
            fields.text(rack);
        }
    }
    fields.finish()
}

#[derive(Default)]
struct Fields(Vec<u8>);

impl Fields {
    fn long(&mut self, value: i64) {
        self.0.extend(value.to_le_bytes());
    }

    fn int(&mut self, value: usize) {
        self.0.extend(to_i32(value).to_le_bytes());
    }

    /// Appends the UTF-16 code units, followed by their count.
    fn text(&mut self, text: &str) {
        let mut length = 0;
        for unit in text.encode_utf16() {
            self.0.extend(unit.to_le_bytes());
            length += 1;
        }
        self.int(length);
    }

    fn finish(&self) -> i64 {
        XxHash3_64::oneshot(&self.0).cast_signed()
    }
}
