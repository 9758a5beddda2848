//! Brings a deleted topic back, with its id, partitions, replicas, settings and records; and forgets those whose time is over.
//!
//! Nobody knows here which brokers have its files still. So its partitions begin without a leader, each replica in
//! [`Uuid::DELETED_DIR`]: a broker that finds the files says where they are, and may lead then, as after the failure of a directory.

use std::sync::Arc;

use metadata::{
    MetadataImage, MetadataRecord, PartitionImage, TopicImage, forget_topics, topic_config_records,
    topic_records,
};
use model::{ApiError, ErrorCode, Millis, Uuid};

use super::create_topics::{CreatedTopic, TopicNames};
use crate::decision::Decision;

pub(crate) fn decide(
    image: &MetadataImage,
    now: Millis,
    id: Uuid,
) -> Decision<Result<CreatedTopic, ApiError>> {
    let refuse = |error| Decision { records: Vec::new(), answer: Err(error) };
    let Some(deleted) = image.deleted_topic(id).filter(|deleted| deleted.until > now) else {
        let message =
            format!("No deleted topic with id {id} can come back: its time (file.delete.delay.ms) is over.");
        return refuse(ApiError::new(ErrorCode::UnknownTopicId, message));
    };
    if let Err(error) = TopicNames::new(image).check(&deleted.topic.name) {
        return refuse(error);
    }
    let partitions: Vec<_> = deleted.topic.partitions.iter().map(|last| Arc::new(next(last))).collect();
    let created = CreatedTopic {
        id,
        partitions: i32::try_from(partitions.len()).unwrap_or(i32::MAX),
        replication_factor: i16::try_from(deleted.topic.replication_factor()).unwrap_or(i16::MAX),
    };
    let topic = TopicImage { partitions, ..TopicImage::clone(&deleted.topic) };
    let mut records: Vec<MetadataRecord> = topic_records(&topic).collect();
    records.extend(topic_config_records(&topic, &deleted.configs));
    Decision { records, answer: Ok(created) }
}

/// All that were in sync may lead, who is away too: it may be the only one that has its files still.
fn next(last: &PartitionImage) -> PartitionImage {
    let mut next = PartitionImage::clone(last);
    next.leader = None;
    next.leader_epoch.0 += 1;
    next.partition_epoch += 1;
    next.directories = vec![Uuid::DELETED_DIR; next.replicas.len()];
    next
}

/// Forgets the topics that cannot come back any more. Answers how many.
pub(crate) fn forget(image: &MetadataImage, now: Millis) -> Decision<usize> {
    let over = image.deleted_topics().filter(|deleted| deleted.until <= now);
    let ids: Vec<Uuid> = over.map(|deleted| deleted.topic.id).collect();
    let records = if ids.is_empty() { Vec::new() } else { vec![forget_topics(&ids)] };
    Decision { records, answer: ids.len() }
}
