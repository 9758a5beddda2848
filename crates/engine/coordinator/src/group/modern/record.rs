//! The record framing that consumer, share and streams groups have in common.
//!
//! Kafka declares a key schema for each record type, but nearly all have one of two layouts: a group id, or a
//! group id and a member id. Only the record type in front of the key differs, so one schema serves each layout.

use std::sync::Arc;

use bytes::Bytes;
use protocol::records::group::consumer_group_member_metadata::ConsumerGroupMemberMetadataKey as MemberKey;
use protocol::records::group::consumer_group_metadata::ConsumerGroupMetadataKey as GroupKey;
use protocol::{Message, Str};

use crate::record_codec::{decode_value, encode};
use crate::shard::CoordinatorRecord;

const KEY_VERSION: i16 = 0;
const VALUE_VERSION: i16 = 0;

/// Defines a group type's `Change`, which has one variant for each of its record types, and the conversions to and from records.
///
/// A line gives the record type, the variant, and the functions that convert from and to the record's value. The variant `Epoch` must exist.
macro_rules! record_types {
    (
        keyed by group { $($kind:literal => $name:ident($value:ty): $from:expr, $to:expr;)* }
        keyed by member { $($member_kind:literal => $member_name:ident($member_value:ty): $member_from:expr, $member_to:expr;)* }
    ) => {
        /// The change that one record makes. A value of `None` is a tombstone.
        #[derive(Clone, Debug, PartialEq)]
        pub(in crate::group) enum Change {
            $($name(Option<$value>),)*
            $($member_name(std::sync::Arc<str>, Option<$member_value>),)*
        }

        impl crate::group::modern::GroupChange for Change {
            fn is_tombstone(&self) -> bool {
                matches!(self, $(Self::$name(None))|* $(| Self::$member_name(_, None))*)
            }

            fn is_end(&self) -> bool {
                matches!(self, Self::Epoch(None))
            }
        }

        impl Change {
            /// Decodes a record into its group id and change. Returns `None` for other record types and malformed records.
            pub(in crate::group) fn decode(kind: i16, key: bytes::Bytes, value: Option<&[u8]>) -> Option<(protocol::Str, Self)> {
                use crate::group::modern::record::{decode_group, decode_member};
                match kind {
                    $($kind => decode_group(key, value, $from, Self::$name),)*
                    $($member_kind => decode_member(key, value, $member_from, Self::$member_name),)*
                    _ => None,
                }
            }

            pub(in crate::group) fn encode(&self, group_id: &str) -> crate::shard::CoordinatorRecord {
                use crate::group::modern::record::{group_record, member_record};
                match self {
                    $(Self::$name(value) => group_record($kind, group_id, value.as_ref().map(|it| $to(it))),)*
                    $(Self::$member_name(id, value) => member_record($member_kind, group_id, id, value.as_ref().map(|it| $member_to(it))),)*
                }
            }
        }
    };
}
pub(in crate::group) use record_types;

/// Decodes a record whose key is a group id, and returns that id and the change. `convert` translates the
/// value, and `change` receives the result, or `None` for a tombstone. Returns `None` if the record is malformed.
pub(in crate::group) fn decode_group<V: Message, T, C>(
    key: Bytes,
    value: Option<&[u8]>,
    convert: impl FnOnce(&V) -> T,
    change: impl FnOnce(Option<T>) -> C,
) -> Option<(Str, C)> {
    let key = GroupKey::from_bytes(key, KEY_VERSION).ok()?;
    Some((key.group_id, change(decode_value(value)?.as_ref().map(convert))))
}

/// Like [`decode_group`], for a record whose key is a group id and a member id.
pub(in crate::group) fn decode_member<V: Message, T, C>(
    key: Bytes,
    value: Option<&[u8]>,
    convert: impl FnOnce(&V) -> T,
    change: impl FnOnce(Arc<str>, Option<T>) -> C,
) -> Option<(Str, C)> {
    let key = MemberKey::from_bytes(key, KEY_VERSION).ok()?;
    Some((key.group_id, change(shared(&key.member_id), decode_value(value)?.as_ref().map(convert))))
}

/// Encodes a record whose key is a group id.
pub(in crate::group) fn group_record(
    kind: i16,
    group_id: &str,
    value: Option<impl Message>,
) -> CoordinatorRecord {
    record(kind, &GroupKey { group_id: Str::from(group_id), ..GroupKey::default() }, value)
}

/// Encodes a record whose key is a group id and a member id.
pub(in crate::group) fn member_record(
    kind: i16,
    group_id: &str,
    member_id: &str,
    value: Option<impl Message>,
) -> CoordinatorRecord {
    let key =
        MemberKey { group_id: Str::from(group_id), member_id: Str::from(member_id), ..MemberKey::default() };
    record(kind, &key, value)
}

/// Encodes a record. A `value` of `None` makes a tombstone.
fn record<K: Message, V: Message>(kind: i16, key: &K, value: Option<V>) -> CoordinatorRecord {
    let value = value.map(|value| encode(VALUE_VERSION, &value, VALUE_VERSION));
    CoordinatorRecord { key: encode(kind, key, KEY_VERSION), value }
}

/// Converts a record's string to the form that groups store.
pub(in crate::group) fn shared(text: &Str) -> Arc<str> {
    Arc::from(&**text)
}

/// Converts a stored string to the form that records use.
pub(in crate::group) fn text(text: &Arc<str>) -> Str {
    Str::from(&**text)
}

#[cfg(test)]
mod tests {
    use protocol::records::group as schemas;

    use super::*;

    /// Asserts that each of Kafka's key schemas reads the key of `$record`, and writes the same bytes.
    macro_rules! assert_layout {
        ($record:expr; $($module:ident::$key:ident),*) => {$(
            let expected = $record.key;
            let key = schemas::$module::$key::from_bytes(expected.slice(2..), KEY_VERSION).unwrap();
            assert_eq!(&*key.group_id, "group");
            assert_eq!(encode(0, &key, KEY_VERSION), expected);
        )*};
    }

    #[test]
    fn the_shared_keys_have_the_layout_of_kafkas_schemas() {
        assert_layout!(group_record(0, "group", None::<GroupKey>);
            consumer_group_target_assignment_metadata::ConsumerGroupTargetAssignmentMetadataKey,
            share_group_metadata::ShareGroupMetadataKey,
            share_group_state_partition_metadata::ShareGroupStatePartitionMetadataKey,
            share_group_target_assignment_metadata::ShareGroupTargetAssignmentMetadataKey,
            streams_group_metadata::StreamsGroupMetadataKey,
            streams_group_target_assignment_metadata::StreamsGroupTargetAssignmentMetadataKey,
            streams_group_topology::StreamsGroupTopologyKey
        );
        assert_layout!(member_record(0, "group", "member", None::<GroupKey>);
            consumer_group_current_member_assignment::ConsumerGroupCurrentMemberAssignmentKey,
            consumer_group_regular_expression::ConsumerGroupRegularExpressionKey,
            consumer_group_target_assignment_member::ConsumerGroupTargetAssignmentMemberKey,
            share_group_current_member_assignment::ShareGroupCurrentMemberAssignmentKey,
            share_group_member_metadata::ShareGroupMemberMetadataKey,
            share_group_target_assignment_member::ShareGroupTargetAssignmentMemberKey,
            streams_group_current_member_assignment::StreamsGroupCurrentMemberAssignmentKey,
            streams_group_member_metadata::StreamsGroupMemberMetadataKey,
            streams_group_target_assignment_member::StreamsGroupTargetAssignmentMemberKey
        );
    }
}
