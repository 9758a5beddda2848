//! Sets the start offsets of a share group that has no members, for an operator or a mirror.

use std::collections::BTreeMap;

use coordinator::group::{GroupRequest, GroupResponse, ShareStatesRequest, ShareStatesResponse};
use groups::replies;
use model::{ApiError, ErrorCode, Offset, Uuid};
use protocol::Str;

use crate::Share;
use crate::share_group_states::Outcomes;

/// Start offsets by topic and partition.
pub type StartOffsets = BTreeMap<Uuid, BTreeMap<i32, Offset>>;

impl Share {
    pub(crate) async fn alter_start_offsets(
        &self,
        group_id: Str,
        offsets: StartOffsets,
    ) -> Result<Outcomes<()>, ApiError> {
        let request = GroupRequest::ShareStates {
            group_id: group_id.clone(),
            request: ShareStatesRequest::Alter(offsets),
        };
        match self.groups.submit(&group_id, request).outcome(self.groups.commit_timeout_ms()).await? {
            GroupResponse::ShareStates(ShareStatesResponse::Initialize(states)) => {
                Ok(self.initialize_share_states(states?).await)
            }
            other => Err(replies::unexpected(&other).into()),
        }
    }

    /// Makes a group without members forget what it has received from `ends` on, where logs were truncated. It receives the records
    /// after its start offsets again.
    ///
    /// # Errors
    /// A coordinator is unavailable, or the group has members.
    pub async fn rewind_start_offsets(&self, group_id: &str, ends: &StartOffsets) -> Result<(), ApiError> {
        let mut starts = StartOffsets::new();
        for ((topic_id, index), read, end) in self.read_offsets(group_id, ends).await? {
            starts.entry(topic_id).or_default().insert(index, read.start.min(end));
        }
        if starts.is_empty() {
            return Ok(());
        }
        self.alter_start_offsets(group_id.into(), starts).await?.into_values().collect()
    }

    /// Returns those of `ends` beyond which the group has finished records.
    ///
    /// # Errors
    /// A coordinator is unavailable.
    pub async fn passed_ends(&self, group_id: &str, ends: &StartOffsets) -> Result<StartOffsets, ApiError> {
        let mut passed = StartOffsets::new();
        for ((topic_id, index), read, end) in self.read_offsets(group_id, ends).await? {
            if read.end > end {
                passed.entry(topic_id).or_default().insert(index, end);
            }
        }
        Ok(passed)
    }

    /// Returns, for each of `ends` in which the group has a state: the partition, a range that begins at the start offset and is as long
    /// as the number of finished records after it, and the end.
    async fn read_offsets(
        &self,
        group_id: &str,
        ends: &StartOffsets,
    ) -> Result<Vec<((Uuid, i32), std::ops::Range<Offset>, Offset)>, ApiError> {
        let request =
            GroupRequest::ShareStates { group_id: group_id.into(), request: ShareStatesRequest::List };
        let listed = self.groups.submit(group_id, request).outcome(self.groups.commit_timeout_ms()).await?;
        let GroupResponse::ShareStates(ShareStatesResponse::Partitions(mut partitions)) = listed else {
            return Err(replies::unexpected(&listed).into());
        };
        let end = |topic_id: &Uuid, index: &i32| ends.get(topic_id)?.get(index).copied();
        for (topic_id, indexes) in &mut partitions {
            indexes.retain(|index| end(topic_id, index).is_some());
        }
        let mut read = Vec::new();
        for ((topic_id, index), summary) in self.share_state_summaries(group_id, &partitions).await {
            let summary = summary?;
            if let Some((start, end)) = summary.start_offset.zip(end(&topic_id, &index)) {
                let finished = i64::from(summary.delivery_complete_count.max(0));
                read.push(((topic_id, index), start..Offset(start.0.saturating_add(finished)), end));
            }
        }
        Ok(read)
    }

    /// Advances the group to the start offsets that it has in a mirror's source. It moves back only in topics that `may_rewind`. A group
    /// with members is left alone.
    ///
    /// # Errors
    /// A coordinator is unavailable.
    pub async fn copy_start_offsets(
        &self,
        group_id: &str,
        mut offsets: StartOffsets,
        may_rewind: &(dyn Fn(Uuid) -> bool + Sync),
    ) -> Result<(), ApiError> {
        let partitions = offsets.iter().map(|(id, starts)| (*id, starts.keys().copied().collect())).collect();
        for ((topic_id, index), summary) in self.share_state_summaries(group_id, &partitions).await {
            let (Some(known), Some(starts)) = (summary?.start_offset, offsets.get_mut(&topic_id)) else {
                continue;
            };
            if starts
                .get(&index)
                .is_some_and(|start| *start == known || *start < known && !may_rewind(topic_id))
            {
                starts.remove(&index);
            }
        }
        offsets.retain(|_, starts| !starts.is_empty());
        if offsets.is_empty() {
            return Ok(());
        }
        match self.alter_start_offsets(group_id.into(), offsets).await {
            Err(error) if [ErrorCode::NonEmptyGroup, ErrorCode::GroupIdNotFound].contains(&error.code) => {
                Ok(())
            }
            altered => altered?.into_values().collect(),
        }
    }
}
