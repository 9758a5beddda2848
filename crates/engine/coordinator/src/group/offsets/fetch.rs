//! OffsetFetch.

use model::{ErrorCode, LeaderEpoch, Offset};
use protocol::Str;

use super::{CommittedOffset, Offsets};
use crate::group::request::{FetchOffsets, FetchedOffset};

impl Offsets {
    pub(in crate::group) fn fetch(&self, request: &FetchOffsets) -> Vec<FetchedOffset> {
        let group_id = &*request.group_id;
        let producer_ids = self.open_transactions.get(group_id).filter(|_| request.requires_stable);
        let pending: Vec<_> =
            producer_ids.into_iter().flatten().filter_map(|id| self.pending.get(id)?.get(group_id)).collect();
        let is_unstable = |topic: &str, partition: i32| {
            pending.iter().any(|offsets| offsets.get(topic, partition).is_some())
        };
        let offsets = self.of_group(&request.group_id);
        match &request.partitions {
            Some(partitions) => partitions
                .iter()
                .map(|(topic, partition)| {
                    let offset = offsets.and_then(|offsets| offsets.get(topic, *partition));
                    fetched(topic.clone(), *partition, offset, is_unstable(topic, *partition))
                })
                .collect(),
            None => offsets
                .into_iter()
                .flat_map(|offsets| offsets.sorted())
                .map(|(topic, partition, offset)| {
                    fetched(Str::from(&**topic), partition, Some(offset), is_unstable(topic, partition))
                })
                .collect(),
        }
    }
}

fn fetched(topic: Str, partition: i32, offset: Option<&CommittedOffset>, is_unstable: bool) -> FetchedOffset {
    let error = if is_unstable { ErrorCode::UnstableOffsetCommit } else { ErrorCode::None };
    let offset = offset.filter(|_| !is_unstable);
    FetchedOffset {
        topic,
        topic_id: offset.map_or_default(|offset| offset.topic_id),
        partition,
        offset: offset.map_or(Offset::NONE, |offset| offset.offset),
        leader_epoch: offset.map_or(LeaderEpoch::NONE, |offset| offset.leader_epoch),
        metadata: offset.map_or_default(|offset| Str::from(&*offset.metadata)),
        error,
    }
}
