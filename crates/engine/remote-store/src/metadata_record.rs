//! Records of `__remote_log_metadata`, in Kafka's format.
//!
//! ```text
//! value = frame version (unsigned varint, 1) · type (unsigned varint) · version (unsigned varint) · body
//! ```
//!
//! The records have no key, and go to the partition given by [`TopicIdPartition::metadata_partition`].

use std::sync::Arc;

use bytes::Bytes;
use model::{BrokerId, LeaderEpoch, Millis, Offset, Uuid};
use protocol::records::storage::remote_log_segment_metadata_record as segment_record;
use protocol::records::storage::remote_log_segment_metadata_update_record as update_record;
use protocol::records::storage::remote_partition_delete_metadata_record as delete_record;
use protocol::{Decoder, Encoder, Message};
use segment_record::RemoteLogSegmentMetadataRecord;
use storage::epoch_cache::EpochStart;
use update_record::RemoteLogSegmentMetadataUpdateRecord;

use crate::segment::{RemoteSegment, SegmentState};
use crate::topic_id_partition::TopicIdPartition;
use delete_record::RemotePartitionDeleteMetadataRecord;

/// The only frame version that Kafka has ever written.
const FRAME_VERSION: u32 = 1;

/// A metadata event and the partition that it applies to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RemoteMetadataRecord {
    pub partition: TopicIdPartition,
    pub event: RemoteEvent,
}

/// A state change of one remote segment, or of all segments of a partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RemoteEvent {
    /// A segment's full metadata. Written before its copy begins.
    Segment(RemoteSegment),
    /// A known segment changes state.
    Update(SegmentUpdate),
    /// The topic is deleted, and its segments with it.
    PartitionDelete { state: PartitionDeleteState, broker_id: BrokerId, event_timestamp: Millis },
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SegmentUpdate {
    pub segment_id: Uuid,
    pub state: SegmentState,
    pub broker_id: BrokerId,
    pub event_timestamp: Millis,
    pub custom_metadata: Option<Bytes>,
}

/// The progress of a partition's deletion.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum PartitionDeleteState {
    Marked,
    Started,
    Finished,
}

/// A failure to decode or encode a record of `__remote_log_metadata`.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RecordError {
    #[error("unsupported frame version {0}, expected {FRAME_VERSION}")]
    FrameVersion(u32),
    #[error("unknown remote log metadata record type {0}")]
    Type(u32),
    #[error("unsupported {record} version {version}")]
    Version { record: &'static str, version: u32 },
    #[error("invalid {field}: {value}")]
    Value { field: &'static str, value: i64 },
    #[error(transparent)]
    Wire(#[from] protocol::Error),
}

impl RemoteMetadataRecord {
    /// Encodes the value of the Kafka record.
    ///
    /// # Errors
    /// A string or array is too long for its length field, or a segment is larger than 2 GiB.
    pub fn encode(&self) -> Result<Bytes, RecordError> {
        let (name, id, partition) =
            (&*self.partition.topic, self.partition.topic_id, self.partition.partition);
        match &self.event {
            RemoteEvent::Segment(segment) => encode(&segment_body(&self.partition, segment)?),
            RemoteEvent::Update(update) => encode(&RemoteLogSegmentMetadataUpdateRecord {
                remote_log_segment_id: update_record::RemoteLogSegmentIdEntry {
                    topic_id_partition: update_record::TopicIdPartitionEntry {
                        name: name.into(),
                        id,
                        partition,
                        ..Default::default()
                    },
                    id: update.segment_id,
                    ..Default::default()
                },
                broker_id: update.broker_id.0,
                event_timestamp_ms: update.event_timestamp.0,
                custom_metadata: update.custom_metadata.clone(),
                remote_log_segment_state: update.state.id(),
                ..Default::default()
            }),
            RemoteEvent::PartitionDelete { state, broker_id, event_timestamp } => {
                encode(&RemotePartitionDeleteMetadataRecord {
                    topic_id_partition: delete_record::TopicIdPartitionEntry {
                        name: name.into(),
                        id,
                        partition,
                        ..Default::default()
                    },
                    broker_id: broker_id.0,
                    event_timestamp_ms: event_timestamp.0,
                    remote_partition_delete_state: *state as i8,
                    ..Default::default()
                })
            }
        }
    }

    /// Decodes a value written by [`RemoteMetadataRecord::encode`] or by Apache Kafka.
    ///
    /// # Errors
    /// The bytes are not a known record, or a field has an invalid value.
    pub fn decode(value: Bytes) -> Result<Self, RecordError> {
        let mut input = Decoder::new(value);
        let frame_version = input.unsigned_varint()?;
        if frame_version != FRAME_VERSION {
            return Err(RecordError::FrameVersion(frame_version));
        }
        let kind = input.unsigned_varint()?;
        let version = input.unsigned_varint()?;
        match i16::try_from(kind).unwrap_or(-1) {
            RemoteLogSegmentMetadataRecord::API_KEY => segment_of(decode(version, &mut input)?),
            RemoteLogSegmentMetadataUpdateRecord::API_KEY => update_of(decode(version, &mut input)?),
            RemotePartitionDeleteMetadataRecord::API_KEY => delete_of(&decode(version, &mut input)?),
            _ => Err(RecordError::Type(kind)),
        }
    }
}

fn segment_body(
    partition: &TopicIdPartition,
    segment: &RemoteSegment,
) -> Result<RemoteLogSegmentMetadataRecord, RecordError> {
    let size = i32::try_from(segment.size_bytes)
        .map_err(|_| RecordError::Value { field: "segment size", value: segment.size_bytes.into() })?;
    let epochs = segment.leader_epochs.iter().map(|it| segment_record::SegmentLeaderEpochEntry {
        leader_epoch: it.epoch.0,
        offset: it.start_offset.0,
        ..Default::default()
    });
    Ok(RemoteLogSegmentMetadataRecord {
        remote_log_segment_id: segment_record::RemoteLogSegmentIdEntry {
            topic_id_partition: segment_record::TopicIdPartitionEntry {
                name: (&*partition.topic).into(),
                id: partition.topic_id,
                partition: partition.partition,
                ..Default::default()
            },
            id: segment.id,
            ..Default::default()
        },
        start_offset: segment.start_offset.0,
        end_offset: segment.last_offset.0,
        broker_id: segment.broker_id.0,
        max_timestamp_ms: segment.max_timestamp,
        event_timestamp_ms: segment.event_timestamp.0,
        segment_leader_epochs: epochs.collect(),
        segment_size_in_bytes: size,
        custom_metadata: segment.custom_metadata.clone(),
        remote_log_segment_state: segment.state.id(),
        txn_index_empty: segment.is_txn_index_empty,
        ..Default::default()
    })
}

fn segment_of(record: RemoteLogSegmentMetadataRecord) -> Result<RemoteMetadataRecord, RecordError> {
    let bad = |field, value| RecordError::Value { field, value };
    let of = record.remote_log_segment_id.topic_id_partition;
    let (start_offset, last_offset) = (Offset(record.start_offset), Offset(record.end_offset));
    if start_offset < Offset::ZERO {
        return Err(bad("start offset", start_offset.0));
    }
    if last_offset < start_offset || last_offset.0 == i64::MAX {
        return Err(bad("end offset", last_offset.0));
    }
    let leader_epochs = record
        .segment_leader_epochs
        .iter()
        .map(|it| EpochStart { epoch: LeaderEpoch(it.leader_epoch), start_offset: Offset(it.offset) });
    let leader_epochs: Vec<_> = leader_epochs.collect();
    let ascends = |a: &EpochStart, b: &EpochStart| a.epoch < b.epoch && a.start_offset <= b.start_offset;
    if leader_epochs.is_empty() || !leader_epochs.is_sorted_by(ascends) {
        return Err(bad("leader epoch list (empty or not ascending), length", leader_epochs.len() as i64));
    }
    let segment = RemoteSegment {
        id: record.remote_log_segment_id.id,
        start_offset,
        last_offset,
        max_timestamp: record.max_timestamp_ms,
        size_bytes: u32::try_from(record.segment_size_in_bytes)
            .map_err(|_| bad("segment size", record.segment_size_in_bytes.into()))?,
        leader_epochs,
        is_txn_index_empty: record.txn_index_empty,
        state: state(record.remote_log_segment_state)?,
        broker_id: BrokerId(record.broker_id),
        event_timestamp: Millis(record.event_timestamp_ms),
        custom_metadata: record.custom_metadata,
    };
    let partition = TopicIdPartition::new(of.id, of.name.as_str(), of.partition);
    Ok(RemoteMetadataRecord { partition, event: RemoteEvent::Segment(segment) })
}

fn update_of(record: RemoteLogSegmentMetadataUpdateRecord) -> Result<RemoteMetadataRecord, RecordError> {
    let of = record.remote_log_segment_id.topic_id_partition;
    let update = SegmentUpdate {
        segment_id: record.remote_log_segment_id.id,
        state: state(record.remote_log_segment_state)?,
        broker_id: BrokerId(record.broker_id),
        event_timestamp: Millis(record.event_timestamp_ms),
        custom_metadata: record.custom_metadata,
    };
    let partition = TopicIdPartition::new(of.id, of.name.as_str(), of.partition);
    Ok(RemoteMetadataRecord { partition, event: RemoteEvent::Update(update) })
}

fn delete_of(record: &RemotePartitionDeleteMetadataRecord) -> Result<RemoteMetadataRecord, RecordError> {
    let state = match record.remote_partition_delete_state {
        0 => PartitionDeleteState::Marked,
        1 => PartitionDeleteState::Started,
        2 => PartitionDeleteState::Finished,
        other => return Err(RecordError::Value { field: "deletion state", value: other.into() }),
    };
    let event = RemoteEvent::PartitionDelete {
        state,
        broker_id: BrokerId(record.broker_id),
        event_timestamp: Millis(record.event_timestamp_ms),
    };
    let of = &record.topic_id_partition;
    let topic: Arc<str> = of.name.as_str().into();
    Ok(RemoteMetadataRecord { partition: TopicIdPartition::new(of.id, topic, of.partition), event })
}

fn state(id: i8) -> Result<SegmentState, RecordError> {
    SegmentState::from_id(id).ok_or(RecordError::Value { field: "segment state", value: id.into() })
}

fn encode<R: Message>(body: &R) -> Result<Bytes, RecordError> {
    let mut out = Encoder::with_capacity(256);
    out.unsigned_varint(FRAME_VERSION as usize);
    // Types and versions of the schemas are small and not negative.
    out.unsigned_varint(R::API_KEY.unsigned_abs().into());
    out.unsigned_varint(R::VERSION_MAX.unsigned_abs().into());
    body.write(&mut out, R::VERSION_MAX)?;
    Ok(out.into_bytes())
}

fn decode<R: Message>(version: u32, input: &mut Decoder) -> Result<R, RecordError> {
    let known = i16::try_from(version).ok().filter(|v| (R::VERSION_MIN..=R::VERSION_MAX).contains(v));
    let known = known.ok_or(RecordError::Version { record: R::NAME, version })?;
    Ok(R::read(input, known)?)
}

#[cfg(test)]
mod tests;
