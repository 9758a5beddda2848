//! Conversions of the per-partition requests and results of the five share state APIs.

use std::sync::Arc;

use coordinator::share::{
    DeliveryState, Edits, FailedJobs, Progress, SharePartitionKey, ShareRequest, ShareState, StateBatch,
    StateSummary, WriteState,
};
use model::{ApiError, ErrorCode, LeaderEpoch, Millis, Offset};
use protocol::messages::{
    delete_share_group_state as delete, initialize_share_group_state as initialize,
    read_share_group_state as read, read_share_group_state_summary as read_summary,
    write_share_group_state as write,
};
use protocol::{Str, UnknownTags, tags};

use super::api::{Answer, PartitionRequest, PartitionResponse, StateReply};

impl PartitionRequest for initialize::PartitionData {
    fn index(&self) -> i32 {
        self.partition
    }

    fn request(self, key: SharePartitionKey) -> Result<ShareRequest, ApiError> {
        let start_offset = offset(self.start_offset);
        Ok(ShareRequest::Initialize { key, state_epoch: self.state_epoch, start_offset })
    }
}

impl PartitionRequest for read::PartitionData {
    fn index(&self) -> i32 {
        self.partition
    }

    fn request(self, key: SharePartitionKey) -> Result<ShareRequest, ApiError> {
        let load_id = self.unknown_tags.read(tags::LOAD_ID);
        Ok(ShareRequest::Read { key, leader_epoch: LeaderEpoch(self.leader_epoch), load_id })
    }
}

impl PartitionRequest for write::PartitionData {
    fn index(&self) -> i32 {
        self.partition
    }

    fn request(self, key: SharePartitionKey) -> Result<ShareRequest, ApiError> {
        let batches = self.state_batches.iter().map(|batch| {
            let range = (batch.first_offset, batch.last_offset);
            state_batch(range, batch.delivery_state, batch.delivery_count)
        });
        let edits = self.unknown_tags.read(tags::FAILED_JOB_EDITS);
        let write = WriteState {
            state_epoch: self.state_epoch,
            leader_epoch: LeaderEpoch(self.leader_epoch),
            start_offset: offset(self.start_offset),
            delivery_complete_count: self.delivery_complete_count,
            batches: batches.collect::<Result<_, _>>()?,
            edits: edits.map(|bytes| Edits::decode(&bytes).ok_or_else(malformed)).transpose()?,
        };
        Ok(ShareRequest::Write { key, write })
    }
}

impl PartitionRequest for delete::PartitionData {
    fn index(&self) -> i32 {
        self.partition
    }

    fn request(self, key: SharePartitionKey) -> Result<ShareRequest, ApiError> {
        Ok(ShareRequest::Delete { key })
    }
}

impl PartitionRequest for read_summary::PartitionData {
    fn index(&self) -> i32 {
        self.partition
    }

    fn request(self, key: SharePartitionKey) -> Result<ShareRequest, ApiError> {
        Ok(if self.unknown_tags.has(tags::FAILED_JOBS) {
            ShareRequest::ReadFailed { key }
        } else if self.unknown_tags.has(tags::SHARE_PROGRESS) {
            ShareRequest::ReadProgress { key }
        } else {
            ShareRequest::ReadSummary { key }
        })
    }
}

/// Builds the wire form of a write: the inverse of [`PartitionRequest::request`].
pub(super) fn write_of(index: i32, write: &WriteState) -> write::PartitionData {
    let batch = |batch: &StateBatch| write::StateBatch {
        first_offset: batch.first_offset.0,
        last_offset: batch.last_offset.0,
        delivery_state: batch.state.id(),
        delivery_count: batch.delivery_count,
        unknown_tags: UnknownTags::default(),
    };
    write::PartitionData {
        partition: index,
        state_epoch: write.state_epoch,
        leader_epoch: write.leader_epoch.0,
        start_offset: write.start_offset.unwrap_or(Offset::NONE).0,
        delivery_complete_count: write.delivery_complete_count,
        state_batches: write.batches.iter().map(batch).collect(),
        unknown_tags: write
            .edits
            .as_ref()
            .map_or_default(|edits| UnknownTags::of(tags::FAILED_JOB_EDITS, &edits.encode())),
    }
}

/// Implements `PartitionResponse` for responses that carry only an error code and message.
macro_rules! done_answers {
    ($($module:ident),*) => {$(
        impl PartitionResponse for $module::PartitionResult {
            fn of(index: i32, answer: Answer) -> Self {
                let (error_code, error_message) = code_and_message(answer.err());
                Self { partition: index, error_code, error_message, unknown_tags: UnknownTags::default() }
            }

            fn index(&self) -> i32 {
                self.partition
            }

            fn answer(self) -> Answer {
                error(self.error_code, self.error_message).map_or(Ok(StateReply::Done), Err)
            }
        }
    )*};
}

done_answers!(initialize, write, delete);

impl PartitionResponse for read::PartitionResult {
    fn of(index: i32, answer: Answer) -> Self {
        let state = match answer {
            Ok(StateReply::State(state)) => state,
            other => {
                let (error_code, error_message) = code_and_message(other.err());
                return Self { partition: index, error_code, error_message, ..Self::default() };
            }
        };
        let batch = |batch: &StateBatch| read::StateBatch {
            first_offset: batch.first_offset.0,
            last_offset: batch.last_offset.0,
            delivery_state: batch.state.id(),
            delivery_count: batch.delivery_count,
            unknown_tags: UnknownTags::default(),
        };
        Self {
            partition: index,
            state_epoch: state.state_epoch,
            start_offset: state.start_offset.unwrap_or(Offset::NONE).0,
            state_batches: state.batches.iter().map(batch).collect(),
            unknown_tags: Some(&*state.failed_jobs)
                .filter(|jobs| jobs.load_id != 0)
                .map_or_default(failed_jobs_tag),
            ..Self::default()
        }
    }

    fn index(&self) -> i32 {
        self.partition
    }

    fn answer(self) -> Answer {
        if let Some(error) = error(self.error_code, self.error_message) {
            return Err(error);
        }
        let batches = self.state_batches.iter().map(|batch| {
            let range = (batch.first_offset, batch.last_offset);
            state_batch(range, batch.delivery_state, batch.delivery_count)
        });
        Ok(StateReply::State(ShareState {
            snapshot_epoch: 0,
            state_epoch: self.state_epoch,
            leader_epoch: LeaderEpoch::NONE,
            start_offset: offset(self.start_offset),
            delivery_complete_count: -1,
            batches: batches.collect::<Result<_, _>>()?,
            failed_jobs: failed_jobs(&self.unknown_tags)?.unwrap_or_default(),
            created_at: Millis(0),
            written_at: Millis(0),
        }))
    }
}

impl PartitionResponse for read_summary::PartitionResult {
    fn of(index: i32, answer: Answer) -> Self {
        match answer {
            Ok(StateReply::Summary(summary)) => Self {
                partition: index,
                state_epoch: summary.state_epoch,
                leader_epoch: summary.leader_epoch.0,
                start_offset: summary.start_offset.unwrap_or(Offset::NONE).0,
                delivery_complete_count: summary.delivery_complete_count,
                unknown_tags: summary.progress.map_or_default(|it| {
                    UnknownTags::of(tags::SHARE_PROGRESS, &(it.first_unfinished, (it.redriven, it.load_id)))
                }),
                ..Self::default()
            },
            Ok(StateReply::Failed(jobs)) => {
                Self { partition: index, unknown_tags: failed_jobs_tag(&jobs), ..Self::default() }
            }
            other => {
                let (error_code, error_message) = code_and_message(other.err());
                Self { partition: index, error_code, error_message, ..Self::default() }
            }
        }
    }

    fn index(&self) -> i32 {
        self.partition
    }

    fn answer(self) -> Answer {
        if let Some(error) = error(self.error_code, self.error_message) {
            return Err(error);
        }
        if let Some(jobs) = failed_jobs(&self.unknown_tags)? {
            return Ok(StateReply::Failed(jobs));
        }
        let progress = self.unknown_tags.read(tags::SHARE_PROGRESS);
        Ok(StateReply::Summary(StateSummary {
            state_epoch: self.state_epoch,
            leader_epoch: LeaderEpoch(self.leader_epoch),
            start_offset: offset(self.start_offset),
            delivery_complete_count: self.delivery_complete_count,
            progress: progress.map(|(first_unfinished, (redriven, load_id))| Progress {
                first_unfinished,
                redriven,
                load_id,
            }),
        }))
    }
}

fn failed_jobs_tag(jobs: &FailedJobs) -> UnknownTags {
    UnknownTags::of(tags::FAILED_JOBS, &jobs.encode())
}

fn failed_jobs(fields: &UnknownTags) -> Result<Option<Arc<FailedJobs>>, ApiError> {
    let bytes = fields.read(tags::FAILED_JOBS);
    bytes.map(|bytes| FailedJobs::decode(&bytes).map(Arc::new).ok_or_else(malformed)).transpose()
}

fn malformed() -> ApiError {
    ApiError::new(ErrorCode::InvalidRequest, "The field with the failed jobs is malformed.")
}

fn state_batch((first, last): (i64, i64), state: i8, delivery_count: i16) -> Result<StateBatch, ApiError> {
    let unknown = || ApiError::new(ErrorCode::InvalidRequest, format!("Invalid delivery state {state}."));
    let state = DeliveryState::from_id(state).ok_or_else(unknown)?;
    Ok(StateBatch { first_offset: Offset(first), last_offset: Offset(last), state, delivery_count })
}

fn offset(offset: i64) -> Option<Offset> {
    Some(Offset(offset)).filter(|offset| *offset != Offset::NONE)
}

fn code_and_message(error: Option<ApiError>) -> (i16, Option<Str>) {
    error.map_or((0, None), |error| (error.code.code(), error.message.map(Into::into)))
}

fn error(code: i16, message: Option<Str>) -> Option<ApiError> {
    let code = Some(ErrorCode::from_code(code)).filter(|code| *code != ErrorCode::None)?;
    Some(ApiError { code, message: message.map(|message| message.to_string()) })
}
