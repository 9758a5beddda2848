//! Reads the source's groups and their offsets.

use std::sync::Arc;

use client::admin::groups::{self, GroupOffset};
use client::admin::{Wait, shares};
use client::{ClientError, Topics};
use model::ErrorCode;
use node::topics::CONSUMER_OFFSETS;

use crate::running::Definition;
use crate::source::{self, REQUEST_TIMEOUT, Source};

/// A group in the source.
pub(super) struct Group {
    pub(super) id: Arc<str>,
    pub(super) is_share: bool,
    pub(super) has_members: bool,
    pub(super) offsets: Result<Vec<GroupOffset>, ClientError>,
}

impl Group {
    /// Returns whether it has members that may read one of these topics. Without offsets, it may read any.
    pub(super) fn reads(&self, is_mirrored: impl Fn(&str) -> bool) -> bool {
        let offsets = self.offsets.as_deref().unwrap_or_default();
        self.has_members && (offsets.is_empty() || offsets.iter().any(|it| is_mirrored(&it.topic)))
    }
}

/// Lists the selected groups, without their offsets.
pub(super) async fn list(definition: &Definition) -> Result<Vec<Group>, String> {
    let source = &definition.source;
    check_coordinators(source).await?;
    let listed = groups::list(&source.groups, &[]).await.map_err(|error| source::failed(&error))?;
    check_coordinators(source).await?;
    let selected =
        listed.iter().filter(|group| definition.settings.selects_group(&group.group_id)).map(|group| Group {
            id: (&*group.group_id).into(),
            is_share: group.group_type.eq_ignore_ascii_case("share"),
            has_members: !matches!(&*group.group_state, "Empty" | "Dead"),
            offsets: Ok(Vec::new()),
        });
    Ok(selected.collect())
}

/// A listing silently lacks the groups that have no coordinator, and a recovery point would then claim their offsets.
async fn check_coordinators(source: &Source) -> Result<(), String> {
    let metadata = source.metadata(&source.groups, Topics::Named(&[CONSUMER_OFFSETS])).await?;
    let mut shards = metadata.topic(CONSUMER_OFFSETS).into_iter().flat_map(|topic| &topic.partitions);
    match shards.find(|shard| shard.leader.and_then(|id| metadata.broker(id)).is_none()) {
        Some(shard) => Err(format!(
            "the source cannot list all groups: {CONSUMER_OFFSETS}-{} has no leader",
            shard.index
        )),
        None => Ok(()),
    }
}

/// Fills in the groups' offsets.
pub(super) async fn read_offsets(definition: &Definition, own: &mut [Group]) {
    let (client, wait) = (&definition.source.groups, Wait::AtMost(REQUEST_TIMEOUT));
    own.sort_by_key(|group| group.is_share);
    let ids = |is_share| {
        own.iter().filter(|group| group.is_share == is_share).map(|group| &*group.id).collect::<Vec<_>>()
    };
    let mut results = groups::offsets_of_all(client, &ids(false), wait).await;
    for topics in shares::offsets_of_all(client, &ids(true), wait).await {
        results.push(topics.map(|topics| {
            let mut offsets = Vec::new();
            for topic in topics {
                offsets.extend(topic.partitions.iter().filter(|it| it.start_offset >= 0).map(|it| {
                    GroupOffset {
                        topic: topic.topic_name.to_string(),
                        partition: it.partition_index,
                        offset: it.start_offset,
                        leader_epoch: -1,
                        metadata: String::new(),
                    }
                }));
            }
            offsets
        }));
    }
    for (group, result) in own.iter_mut().zip(results) {
        // It may have been deleted since the listing.
        if !result.as_ref().is_err_and(|error| error.code() == Some(ErrorCode::GroupIdNotFound)) {
            group.offsets = result;
        }
    }
}
