//! Formats `__consumer_offsets` records as JSON, with the field names and order of Kafka's schemas.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use protocol::records::group::group_metadata::{GroupMetadataKey, GroupMetadataValue, MemberMetadata};
use protocol::records::group::offset_commit::{OffsetCommitKey, OffsetCommitValue};
use protocol::{Bytes, Message};
use serde_json::Value;

use super::DisplayRecord;
use crate::text::join;

/// The record type to print. Other records are skipped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::console_consumer) enum Kind {
    Offsets,
    GroupMetadata,
}

impl Kind {
    pub(super) fn from_name(name: &str) -> Option<Self> {
        match name {
            "OffsetsMessageFormatter" => Some(Self::Offsets),
            "GroupMetadataMessageFormatter" => Some(Self::GroupMetadata),
            _ => None,
        }
    }

    /// Writes the record without a trailing newline, like Java's formatters.
    pub(super) fn write(self, record: &DisplayRecord<'_>, out: &mut Vec<u8>) {
        let Some((kind, key)) = record.key.and_then(versioned) else { return };
        let value = record.value.and_then(versioned);
        let shown = match (self, kind) {
            (Self::Offsets, 0 | 1) => offset(key, value),
            (Self::GroupMetadata, 2) => group(key, value),
            _ => return,
        };
        let Some((key, data)) = shown else { return };
        let value = match (value, data) {
            (Some((version, _)), Some(data)) => format!("{{\"version\":{version},\"data\":{data}}}"),
            _ => "null".to_owned(),
        };
        let text = format!("{{\"key\":{{\"type\":{kind},\"data\":{key}}},\"value\":{value}}}");
        out.extend_from_slice(text.as_bytes());
    }
}

/// Splits off the leading version or type number.
fn versioned(bytes: &[u8]) -> Option<(i16, &[u8])> {
    let (number, rest) = bytes.split_first_chunk::<2>()?;
    Some((i16::from_be_bytes(*number), rest))
}

fn read<M: Message>(version: i16, bytes: &[u8]) -> Option<M> {
    M::from_bytes(Bytes::copy_from_slice(bytes), version).ok()
}

fn text(text: &str) -> String {
    Value::from(text).to_string()
}

fn text_or_null(value: Option<&str>) -> String {
    value.map_or_else(|| "null".to_owned(), text)
}

/// The key and value as JSON, or `None` if the record cannot be decoded.
type Fields = Option<(String, Option<String>)>;

fn offset(key: &[u8], value: Option<(i16, &[u8])>) -> Fields {
    let key: OffsetCommitKey = read(0, key)?;
    let data = match value {
        Some((version, bytes)) => Some((version, read::<OffsetCommitValue>(version, bytes)?)),
        None => None,
    };
    let data = data.map(|(version, value)| {
        let mut fields = vec![format!("\"offset\":{}", value.offset)];
        if version >= 3 {
            fields.push(format!("\"leaderEpoch\":{}", value.leader_epoch));
        }
        fields.push(format!("\"metadata\":{}", text(&value.metadata)));
        fields.push(format!("\"commitTimestamp\":{}", value.commit_timestamp));
        if version == 1 {
            fields.push(format!("\"expireTimestamp\":{}", value.expire_timestamp));
        }
        if !value.topic_id.is_zero() {
            fields.push(format!("\"topicId\":\"{}\"", value.topic_id));
        }
        format!("{{{}}}", fields.join(","))
    });
    let (group, topic) = (text(&key.group), text(&key.topic));
    Some((format!("{{\"group\":{group},\"topic\":{topic},\"partition\":{}}}", key.partition), data))
}

fn group(key: &[u8], value: Option<(i16, &[u8])>) -> Fields {
    let key: GroupMetadataKey = read(0, key)?;
    let data = match value {
        Some((version, bytes)) => Some((version, read::<GroupMetadataValue>(version, bytes)?)),
        None => None,
    };
    let data = data.map(|(version, value)| {
        let since = match version {
            2.. => format!("\"currentStateTimestamp\":{},", value.current_state_timestamp),
            _ => String::new(),
        };
        format!(
            "{{\"protocolType\":{},\"generation\":{},\"protocol\":{},\"leader\":{},{since}\"members\":[{}]}}",
            text(&value.protocol_type),
            value.generation,
            text_or_null(value.protocol.as_deref()),
            text_or_null(value.leader.as_deref()),
            join(value.members.iter().map(|one| member(version, one)), ",")
        )
    });
    Some((format!("{{\"group\":{}}}", text(&key.group)), data))
}

fn member(version: i16, member: &MemberMetadata) -> String {
    let instance_id = match version {
        3.. => format!("\"groupInstanceId\":{},", text_or_null(member.group_instance_id.as_deref())),
        _ => String::new(),
    };
    let rebalance = match version {
        1.. => format!("\"rebalanceTimeout\":{},", member.rebalance_timeout),
        _ => String::new(),
    };
    format!(
        "{{\"memberId\":{},{instance_id}\"clientId\":{},\"clientHost\":{},{rebalance}\"sessionTimeout\":{},\
         \"subscription\":\"{}\",\"assignment\":\"{}\"}}",
        text(&member.member_id),
        text(&member.client_id),
        text(&member.client_host),
        member.session_timeout,
        STANDARD.encode(&member.subscription),
        STANDARD.encode(&member.assignment)
    )
}
