//! Removes the offsets of topics that were deleted while no broker had loaded their shard.

use std::collections::HashSet;

use coordinator::group::{GroupRequest, GroupResponse, GroupShard};
use coordinator::runtime::{Runtime, Submitted};
use metadata::MetadataImage;
use model::Uuid;
use node::clock;
use node::live_configs::LiveConfigs;

/// Removes the orphans of a shard that has just been loaded. Does not wait for the result.
pub(crate) fn remove(runtime: &Runtime<GroupShard>, partition: i32, live: &LiveConfigs) {
    let listed = runtime.submit(partition, clock::read(), GroupRequest::Topics);
    let Submitted::Done(Ok(GroupResponse::Topics(topics))) = listed else { return };
    // Read after the list, so that it has every topic whose offsets were committed since the load.
    let image = live.image();
    let deleted_names = image.deleted_topics().map(|deleted| &*deleted.topic.name).collect();
    let topics: Vec<_> =
        topics.into_iter().filter(|(name, id)| !is_needed(&image, &deleted_names, name, *id)).collect();
    if !topics.is_empty() {
        drop(runtime.submit(partition, clock::read(), GroupRequest::TopicsDeleted { topics }));
    }
}

/// Returns whether the topic is live, or may return and has no successor. The name of a share state is empty.
fn is_needed(image: &MetadataImage, deleted_names: &HashSet<&str>, name: &str, id: Uuid) -> bool {
    if id.is_zero() {
        // Kafka stored this offset before the migration, so no metadata is older than its topic. If the name
        // is both live and deleted, the offset belongs to the deleted topic.
        return image.topic(name).is_some() != deleted_names.contains(name);
    }
    let name = image.deleted_topic(id).map_or(name, |deleted| &*deleted.topic.name);
    // Absence does not prove a deletion: restored metadata may be older than the topic.
    let may_return = image.deleted_topic(id).is_some() || !image.purged_topics().contains_id(id);
    image.topic_by_id(id).is_some() || (may_return && image.topic(name).is_none())
}

#[cfg(test)]
mod tests {
    use model::Offset;
    use protocol::records::metadata::remove_topic_record::RemoveTopicRecord;
    use protocol::records::metadata::topic_record::TopicRecord;

    use super::*;

    #[test]
    fn offsets_stay_until_their_topic_is_purged_or_replaced() {
        let (mut image, topic_id) = (MetadataImage::default(), Uuid::from_u128(1));
        let stays = |image: &MetadataImage, id: Uuid| is_needed(image, &HashSet::new(), "orders", id);
        assert!(stays(&image, topic_id), "newer than the metadata");
        assert!(is_needed(&image, &HashSet::new(), "", topic_id), "share state, newer than the metadata");
        let created = TopicRecord { name: "orders".into(), topic_id, ..Default::default() };
        image.apply(&[created.into()], Offset(0)).unwrap();
        assert!(stays(&image, topic_id), "live");
        assert!(!stays(&image, Uuid::from_u128(2)), "replaced");
        let removed = RemoveTopicRecord { topic_id, ..Default::default() };
        image.apply(&[removed.into()], Offset(1)).unwrap();
        assert!(!stays(&image, topic_id), "purged");
        assert!(!is_needed(&image, &HashSet::new(), "", topic_id), "share state, purged");
    }
}
