//! Undeletes a deleted topic with its id, partitions, replicas, settings and records, and purges deleted
//! topics whose grace period has expired.
//!
//! The controller does not know which brokers still have the topic's files. Its partitions therefore start
//! without a leader, with each replica in [`Uuid::DELETED_DIR`]. A broker that finds the files reports their
//! directory and can then lead, as after a directory failure.

use std::sync::Arc;

use metadata::{
    ELIGIBLE_LEADER_REPLICAS_VERSION, MetadataImage, MetadataRecord, PartitionImage, TopicImage,
    forget_topics, topic_config_records, topic_records,
};
use model::{ApiError, ErrorCode, Millis, Uuid, clamp};

use super::create_topics::{CreatedTopic, TopicNames};
use crate::decision::Decision;
use crate::tenant_rules::TenantRules;

/// Like [`decide`], unless the topic's tenant has no room for its partitions. The topic returns as it was, so no other rule applies.
pub(crate) fn decide_within_total(
    tenants: &TenantRules<'_>,
    now: Millis,
    id: Uuid,
) -> Decision<Result<CreatedTopic, ApiError>> {
    let decision = decide(tenants.image, now, id);
    let deleted = tenants.image.deleted_topic(id).filter(|_| decision.answer.is_ok());
    match deleted.map(|deleted| tenants.add_partitions(&deleted.topic.name, deleted.topic.partitions.len())) {
        Some(Err(error)) => Decision { records: Vec::new(), answer: Err(error) },
        _ => decision,
    }
}

pub(crate) fn decide(
    image: &MetadataImage,
    now: Millis,
    id: Uuid,
) -> Decision<Result<CreatedTopic, ApiError>> {
    let refuse = |error| Decision { records: Vec::new(), answer: Err(error) };
    let Some(deleted) = image.deleted_topic(id).filter(|deleted| deleted.until > now) else {
        let message = format!(
            "Cannot restore the deleted topic with id {id}: its grace period (file.delete.delay.ms) has expired."
        );
        return refuse(ApiError::new(ErrorCode::UnknownTopicId, message));
    };
    if let Err(error) = TopicNames::new(image).check(&deleted.topic.name) {
        return refuse(error);
    }
    let partitions: Vec<_> =
        deleted.topic.partitions.iter().map(|last| Arc::new(next(image, last))).collect();
    let created = CreatedTopic {
        id,
        partitions: clamp::count_i32(partitions.len()),
        replication_factor: i16::try_from(deleted.topic.replication_factor()).unwrap_or(i16::MAX),
    };
    let topic = TopicImage { partitions, ..TopicImage::clone(&deleted.topic) };
    let mut records: Vec<MetadataRecord> = topic_records(&topic).collect();
    records.extend(topic_config_records(&topic, &deleted.configs));
    Decision { records, answer: Ok(created) }
}

/// Returns the undeleted partition. All former ISR members may lead, even one that is down, because it may be
/// the only one that still has the files. A broker that was restored from a backup meanwhile has left this ISR when it registered.
fn next(image: &MetadataImage, last: &PartitionImage) -> PartitionImage {
    let mut next = PartitionImage::clone(last);
    next.leader = None;
    if image.feature_level(ELIGIBLE_LEADER_REPLICAS_VERSION) == 0 {
        // Disabling the feature converts only live topics. Nothing would remove these replicas from the ELR when they fall behind.
        let eligible = std::mem::take(&mut next.elr);
        if next.isr.is_empty() {
            next.isr = eligible;
        }
        next.last_known_elr.clear();
    } else if let Some(leader) = last.leader {
        // If all replicas crash before one of them leads, only the return of the last leader brings the partition back.
        next.last_known_elr = vec![leader];
    }
    next.leader_epoch.0 += 1;
    next.partition_epoch += 1;
    next.directories = vec![Uuid::DELETED_DIR; next.replicas.len()];
    next
}

/// Purges the topics that can no longer be undeleted. The response is their number.
pub(crate) fn forget(image: &MetadataImage, now: Millis) -> Decision<usize> {
    let over = image.deleted_topics().filter(|deleted| deleted.until <= now);
    let ids: Vec<Uuid> = over.map(|deleted| deleted.topic.id).collect();
    let records = if ids.is_empty() { Vec::new() } else { vec![forget_topics(&ids)] };
    Decision { records, answer: ids.len() }
}
