//! Partition offsets and committed group offsets.

use std::collections::{BTreeMap, BTreeSet};

use model::ErrorCode;
use protocol::messages::delete_records::{DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic};
use protocol::messages::list_offsets::{ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic};
use protocol::messages::metadata::MetadataRequestTopic;
use protocol::messages::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use protocol::messages::offset_delete::{
    OffsetDeleteRequest, OffsetDeleteRequestPartition, OffsetDeleteRequestTopic,
};
use protocol::messages::offset_fetch::{OffsetFetchRequest, OffsetFetchRequestGroup};

use super::{Admin, ByPartition, Partition, REQUEST_TIMEOUT_MS, by_topic, may_try_again};
use crate::throwable::{Throwable, check};

/// A ListOffsets timestamp: either a time or one of Kafka's negative special values.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct OffsetAt(pub(crate) i64);

impl OffsetAt {
    pub(crate) const LATEST: Self = Self(-1);
    pub(crate) const EARLIEST: Self = Self(-2);
}

/// A group's committed offset for one partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Committed {
    pub(crate) offset: i64,
    pub(crate) leader_epoch: Option<i32>,
}

impl Admin {
    /// Returns each partition's offset, or −1 if there is none.
    pub(crate) async fn list_offsets(
        &self,
        partitions: &[Partition],
        at: OffsetAt,
    ) -> Result<ByPartition<i64>, Throwable> {
        let deadline = self.deadline();
        let mut found = ByPartition::new();
        let mut left: BTreeSet<Partition> = partitions.iter().cloned().collect();
        while !left.is_empty() {
            let mut passing = 0;
            for (leader, partitions) in self.by_leader(&left).await? {
                let answers = match leader {
                    Ok(leader) => self.list_offsets_of(leader, &partitions, at).await?,
                    Err(code) => partitions.into_iter().map(|partition| (partition, code, -1)).collect(),
                };
                for (partition, code, offset) in answers {
                    if is_passing(code) {
                        passing = code;
                    } else {
                        left.remove(&partition);
                    }
                    found.insert(partition, check(code, None).map(|()| offset));
                }
            }
            if !may_try_again(passing, deadline).await {
                break;
            }
        }
        Ok(found)
    }

    /// Like [`Self::list_offsets`], but fails with the first partition error.
    pub(crate) async fn offsets(
        &self,
        partitions: &[Partition],
        at: OffsetAt,
    ) -> Result<BTreeMap<Partition, i64>, Throwable> {
        let found = self.list_offsets(partitions, at).await?;
        found.into_iter().map(|(partition, offset)| Ok((partition, offset?))).collect()
    }

    async fn list_offsets_of(
        &self,
        leader: i32,
        partitions: &[Partition],
        at: OffsetAt,
    ) -> Result<Vec<(Partition, i16, i64)>, Throwable> {
        let partition =
            |index| ListOffsetsPartition { partition_index: index, timestamp: at.0, ..Default::default() };
        let topic = |(name, indexes): (&str, Vec<i32>)| ListOffsetsTopic {
            name: name.into(),
            partitions: indexes.into_iter().map(partition).collect(),
            ..Default::default()
        };
        let request = ListOffsetsRequest {
            replica_id: -1,
            topics: by_topic(partitions).into_iter().map(topic).collect(),
            timeout_ms: REQUEST_TIMEOUT_MS,
            ..Default::default()
        };
        let response = self.ask_broker(leader, &request).await?;
        let answers = response.topics.iter().flat_map(|topic| {
            let place = |index| Partition::new(&topic.name, index);
            topic.partitions.iter().map(move |one| (place(one.partition_index), one.error_code, one.offset))
        });
        Ok(answers.collect())
    }

    /// Groups partitions by leader. Those without one are grouped by error code.
    async fn by_leader(
        &self,
        partitions: &BTreeSet<Partition>,
    ) -> Result<BTreeMap<Result<i32, i16>, Vec<Partition>>, Throwable> {
        let topic = |name: &str| MetadataRequestTopic { name: Some(name.into()), ..Default::default() };
        let response = self.metadata(by_topic(partitions).into_keys().map(topic).collect()).await?;
        let unknown = ErrorCode::UnknownTopicOrPartition.code();
        let mut leaders = BTreeMap::new();
        for topic in &response.topics {
            for partition in &topic.partitions {
                let leader = match partition.leader_id {
                    id if id >= 0 => Ok(id),
                    _ => Err(ErrorCode::LeaderNotAvailable.code()),
                };
                let name = topic.name.as_deref().unwrap_or_default();
                leaders.insert(Partition::new(name, partition.partition_index), leader);
            }
        }
        let mut grouped: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for partition in partitions {
            let leader = leaders.get(partition).copied().unwrap_or(Err(unknown));
            grouped.entry(leader).or_default().push(partition.clone());
        }
        Ok(grouped)
    }

    /// Deletes the records before an offset, or all for −1. Returns each partition's new log start offset.
    pub(crate) async fn delete_records(
        &self,
        before: &BTreeMap<Partition, i64>,
    ) -> Result<ByPartition<i64>, Throwable> {
        let partitions = before.keys().cloned().collect();
        let mut deleted = ByPartition::new();
        for (leader, partitions) in self.by_leader(&partitions).await? {
            let leader = match leader {
                Ok(leader) => leader,
                Err(code) => {
                    let refused = |partition| (partition, check(code, None).map(|()| -1));
                    deleted.extend(partitions.into_iter().map(refused));
                    continue;
                }
            };
            let partition = |topic: &str, index| DeleteRecordsPartition {
                partition_index: index,
                offset: before.get(&Partition::new(topic, index)).copied().unwrap_or(0),
                ..Default::default()
            };
            let topic = |(name, indexes): (&str, Vec<i32>)| DeleteRecordsTopic {
                name: name.into(),
                partitions: indexes.into_iter().map(|index| partition(name, index)).collect(),
                ..Default::default()
            };
            let topics = by_topic(&partitions).into_iter().map(topic).collect();
            let request =
                DeleteRecordsRequest { topics, timeout_ms: REQUEST_TIMEOUT_MS, ..Default::default() };
            for topic in &self.ask_broker(leader, &request).await?.topics {
                for result in &topic.partitions {
                    let place = Partition::new(&topic.name, result.partition_index);
                    deleted.insert(place, check(result.error_code, None).map(|()| result.low_watermark));
                }
            }
        }
        Ok(deleted)
    }

    /// Returns a group's committed offsets.
    pub(crate) async fn committed(&self, group: &str) -> Result<BTreeMap<Partition, Committed>, Throwable> {
        let asked = OffsetFetchRequestGroup {
            group_id: group.into(),
            member_id: None,
            member_epoch: -1,
            topics: None,
            ..Default::default()
        };
        let request = OffsetFetchRequest { groups: vec![asked], ..Default::default() };
        let deadline = self.deadline();
        let answer = loop {
            let answer = self.ask_coordinator_by_name(group, &request).await?.groups.into_iter().next();
            let answer = answer.unwrap_or_default();
            if !may_try_again(answer.error_code, deadline).await {
                break answer;
            }
        };
        check(answer.error_code, None)?;
        let mut committed = BTreeMap::new();
        for topic in &answer.topics {
            for partition in &topic.partitions {
                check(partition.error_code, None)?;
                if partition.committed_offset < 0 {
                    continue;
                }
                let epoch = partition.committed_leader_epoch;
                let leader_epoch = (epoch >= 0).then_some(epoch);
                let one = Committed { offset: partition.committed_offset, leader_epoch };
                committed.insert(Partition::new(&topic.name, partition.partition_index), one);
            }
        }
        Ok(committed)
    }

    /// Commits offsets for a group without members.
    pub(crate) async fn commit(
        &self,
        group: &str,
        offsets: &BTreeMap<Partition, i64>,
    ) -> Result<(), Throwable> {
        let topics = by_topic(offsets.keys());
        let partition = |topic: &str, index| OffsetCommitRequestPartition {
            partition_index: index,
            committed_offset: offsets.get(&Partition::new(topic, index)).copied().unwrap_or(0),
            committed_metadata: Some("".into()),
            ..Default::default()
        };
        let topic = |(name, indexes): (&str, Vec<i32>)| OffsetCommitRequestTopic {
            name: name.into(),
            partitions: indexes.into_iter().map(|index| partition(name, index)).collect(),
            ..Default::default()
        };
        let request = OffsetCommitRequest {
            group_id: group.into(),
            generation_id_or_member_epoch: -1,
            topics: topics.into_iter().map(topic).collect(),
            ..Default::default()
        };
        let deadline = self.deadline();
        loop {
            let response = self.ask_coordinator_by_name(group, &request).await?;
            let mut codes =
                response.topics.iter().flat_map(|topic| &topic.partitions).map(|one| one.error_code);
            let code = codes.find(|code| *code != 0).unwrap_or(0);
            if !may_try_again(code, deadline).await {
                return check(code, None);
            }
        }
    }

    /// Deletes committed offsets. Returns the group-level error code and one code per partition.
    pub(crate) async fn delete_offsets(
        &self,
        group: &str,
        partitions: &[Partition],
    ) -> Result<(i16, BTreeMap<Partition, i16>), Throwable> {
        let partition = |index| OffsetDeleteRequestPartition { partition_index: index, ..Default::default() };
        let topic = |(name, indexes): (&str, Vec<i32>)| OffsetDeleteRequestTopic {
            name: name.into(),
            partitions: indexes.into_iter().map(partition).collect(),
            ..Default::default()
        };
        let request = OffsetDeleteRequest {
            group_id: group.into(),
            topics: by_topic(partitions).into_iter().map(topic).collect(),
            ..Default::default()
        };
        let deadline = self.deadline();
        loop {
            let response = self.ask_coordinator(group, &request).await?;
            if may_try_again(response.error_code, deadline).await {
                continue;
            }
            let codes = response.topics.iter().flat_map(|topic| {
                let place = |index| Partition::new(&topic.name, index);
                topic.partitions.iter().map(move |one| (place(one.partition_index), one.error_code))
            });
            return Ok((response.error_code, codes.collect()));
        }
    }
}

fn is_passing(code: i16) -> bool {
    matches!(
        ErrorCode::from_code(code),
        ErrorCode::LeaderNotAvailable
            | ErrorCode::NotLeaderOrFollower
            | ErrorCode::FencedLeaderEpoch
            | ErrorCode::UnknownLeaderEpoch
            | ErrorCode::OffsetNotAvailable
    )
}
