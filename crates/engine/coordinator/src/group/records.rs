//! The records of `__consumer_offsets`. They are written in the same versions as by Kafka 4.3; older versions
//! can be read.
//!
//! Key: type (int16) and the schema of that type. Value: version (int16) and the schema in that version.

use bytes::Bytes;
use model::{Millis, Offset};
use protocol::records::group::group_metadata::{GroupMetadataKey, GroupMetadataValue};
use protocol::records::group::legacy_offset_commit::LegacyOffsetCommitKey;
use protocol::records::group::offset_commit::{OffsetCommitKey, OffsetCommitValue};
use protocol::tags;
use protocol::{Message, Str};

use super::committed_offset::CommittedOffset;
use super::{consumer, share, streams};
use crate::record_codec::{decode_value, encode, split_number};
use crate::shard::CoordinatorRecord;

const GROUP_METADATA_VERSION: i16 = 3;
const OFFSET_COMMIT_VERSION: i16 = 4;
/// The only version that has an expiry timestamp.
const OFFSET_COMMIT_VERSION_WITH_EXPIRY: i16 = 1;

const LEGACY_OFFSET_COMMIT: i16 = 0;
const OFFSET_COMMIT: i16 = 1;
const GROUP_METADATA: i16 = 2;

/// A decoded record of a type that the shard handles.
#[derive(Debug, PartialEq)]
pub(super) enum GroupRecord {
    Offset {
        key: OffsetCommitKey,
        value: Option<OffsetCommitValue>,
    },
    Group {
        group_id: Str,
        value: Option<GroupMetadataValue>,
    },
    /// A consumer group record. The following variants are the same for share and streams groups.
    Consumer {
        group_id: Str,
        change: consumer::Change,
    },
    Share {
        group_id: Str,
        change: share::Change,
    },
    Streams {
        group_id: Str,
        change: streams::Change,
    },
}

/// Decodes a record. Returns `None` if it is malformed or of a type that the shard does not handle.
pub(super) fn decode(key: &[u8], value: Option<&[u8]>) -> Option<GroupRecord> {
    let (kind, key) = split_number(key)?;
    match kind {
        OFFSET_COMMIT | LEGACY_OFFSET_COMMIT => {
            let key = if kind == OFFSET_COMMIT {
                OffsetCommitKey::from_bytes(key, 0).ok()?
            } else {
                let LegacyOffsetCommitKey { group, topic, partition, .. } =
                    LegacyOffsetCommitKey::from_bytes(key, 0).ok()?;
                OffsetCommitKey { group, topic, partition, ..OffsetCommitKey::default() }
            };
            Some(GroupRecord::Offset { key, value: decode_value(value)? })
        }
        GROUP_METADATA => {
            let key = GroupMetadataKey::from_bytes(key, 0).ok()?;
            Some(GroupRecord::Group { group_id: key.group, value: decode_value(value)? })
        }
        _ => {
            if let Some((group_id, change)) = consumer::Change::decode(kind, key.clone(), value) {
                return Some(GroupRecord::Consumer { group_id, change });
            }
            if let Some((group_id, change)) = share::Change::decode(kind, key.clone(), value) {
                return Some(GroupRecord::Share { group_id, change });
            }
            let (group_id, change) = streams::Change::decode(kind, key, value)?;
            Some(GroupRecord::Streams { group_id, change })
        }
    }
}

pub(super) fn group_metadata(group_id: &str, value: &GroupMetadataValue) -> CoordinatorRecord {
    CoordinatorRecord {
        key: group_key(group_id),
        value: Some(encode(GROUP_METADATA_VERSION, value, GROUP_METADATA_VERSION)),
    }
}

pub(super) fn group_tombstone(group_id: &str) -> CoordinatorRecord {
    CoordinatorRecord { key: group_key(group_id), value: None }
}

pub(super) fn offset_commit(
    group_id: &str,
    topic: &str,
    partition: i32,
    offset: &CommittedOffset,
) -> CoordinatorRecord {
    let version = match offset.expire_timestamp {
        Some(_) => OFFSET_COMMIT_VERSION_WITH_EXPIRY,
        None => OFFSET_COMMIT_VERSION,
    };
    let mut value = OffsetCommitValue {
        offset: offset.offset.0,
        leader_epoch: offset.leader_epoch.0,
        metadata: Str::from(&*offset.metadata),
        commit_timestamp: offset.commit_timestamp.0,
        expire_timestamp: offset.expire_timestamp.map_or(-1, |at| at.0),
        topic_id: offset.topic_id,
        ..OffsetCommitValue::default()
    };
    if offset.local_generation != 0 && version == OFFSET_COMMIT_VERSION {
        value.unknown_tags.set(tags::LOCAL_GENERATION, &offset.local_generation);
    }
    CoordinatorRecord {
        key: offset_key(group_id, topic, partition),
        value: Some(encode(version, &value, version)),
    }
}

pub(super) fn offset_tombstone(group_id: &str, topic: &str, partition: i32) -> CoordinatorRecord {
    CoordinatorRecord { key: offset_key(group_id, topic, partition), value: None }
}

/// Converts the value of the record at `record_offset`.
pub(super) fn committed_offset(value: &OffsetCommitValue, record_offset: Offset) -> CommittedOffset {
    CommittedOffset {
        offset: Offset(value.offset),
        leader_epoch: value.leader_epoch.into(),
        metadata: Box::from(&*value.metadata),
        commit_timestamp: Millis(value.commit_timestamp),
        expire_timestamp: Some(value.expire_timestamp).filter(|&at| at >= 0).map(Millis),
        topic_id: value.topic_id,
        local_generation: value.unknown_tags.read(tags::LOCAL_GENERATION).unwrap_or(0),
        record_offset,
    }
}

fn group_key(group_id: &str) -> Bytes {
    encode(GROUP_METADATA, &GroupMetadataKey { group: Str::from(group_id), ..GroupMetadataKey::default() }, 0)
}

fn offset_key(group_id: &str, topic: &str, partition: i32) -> Bytes {
    let key = OffsetCommitKey {
        group: Str::from(group_id),
        topic: Str::from(topic),
        partition,
        ..OffsetCommitKey::default()
    };
    encode(OFFSET_COMMIT, &key, 0)
}
