//! The record types of each internal topic.

use std::sync::LazyLock;

use protocol::Message;
use protocol::records::{group, share, transaction};

use super::fields::Schema;

pub(super) struct RecordType {
    pub(super) number: i16,
    pub(super) name: &'static str,
    pub(super) key: Schema,
    pub(super) value: Schema,
}

fn of<Key: Message, Value: Message>() -> RecordType {
    let name = Value::NAME.trim_end_matches("Value");
    RecordType { number: Key::API_KEY, name, key: Schema::of::<Key>(), value: Schema::of::<Value>() }
}

pub(super) static CONSUMER_OFFSETS: LazyLock<Vec<RecordType>> = LazyLock::new(|| {
    vec![
        // Old brokers wrote this key with every version of the value.
        of::<group::legacy_offset_commit::LegacyOffsetCommitKey, group::offset_commit::OffsetCommitValue>(),
        of::<group::offset_commit::OffsetCommitKey, group::offset_commit::OffsetCommitValue>(),
        of::<group::group_metadata::GroupMetadataKey, group::group_metadata::GroupMetadataValue>(),
        of::<
            group::consumer_group_metadata::ConsumerGroupMetadataKey,
            group::consumer_group_metadata::ConsumerGroupMetadataValue,
        >(),
        of::<
            group::consumer_group_partition_metadata::ConsumerGroupPartitionMetadataKey,
            group::consumer_group_partition_metadata::ConsumerGroupPartitionMetadataValue,
        >(),
        of::<
            group::consumer_group_member_metadata::ConsumerGroupMemberMetadataKey,
            group::consumer_group_member_metadata::ConsumerGroupMemberMetadataValue,
        >(),
        of::<
            group::consumer_group_target_assignment_metadata::ConsumerGroupTargetAssignmentMetadataKey,
            group::consumer_group_target_assignment_metadata::ConsumerGroupTargetAssignmentMetadataValue,
        >(),
        of::<
            group::consumer_group_target_assignment_member::ConsumerGroupTargetAssignmentMemberKey,
            group::consumer_group_target_assignment_member::ConsumerGroupTargetAssignmentMemberValue,
        >(),
        of::<
            group::consumer_group_current_member_assignment::ConsumerGroupCurrentMemberAssignmentKey,
            group::consumer_group_current_member_assignment::ConsumerGroupCurrentMemberAssignmentValue,
        >(),
        of::<
            group::share_group_member_metadata::ShareGroupMemberMetadataKey,
            group::share_group_member_metadata::ShareGroupMemberMetadataValue,
        >(),
        of::<
            group::share_group_metadata::ShareGroupMetadataKey,
            group::share_group_metadata::ShareGroupMetadataValue,
        >(),
        of::<
            group::share_group_target_assignment_metadata::ShareGroupTargetAssignmentMetadataKey,
            group::share_group_target_assignment_metadata::ShareGroupTargetAssignmentMetadataValue,
        >(),
        of::<
            group::share_group_target_assignment_member::ShareGroupTargetAssignmentMemberKey,
            group::share_group_target_assignment_member::ShareGroupTargetAssignmentMemberValue,
        >(),
        of::<
            group::share_group_current_member_assignment::ShareGroupCurrentMemberAssignmentKey,
            group::share_group_current_member_assignment::ShareGroupCurrentMemberAssignmentValue,
        >(),
        of::<
            group::share_group_state_partition_metadata::ShareGroupStatePartitionMetadataKey,
            group::share_group_state_partition_metadata::ShareGroupStatePartitionMetadataValue,
        >(),
        of::<
            group::consumer_group_regular_expression::ConsumerGroupRegularExpressionKey,
            group::consumer_group_regular_expression::ConsumerGroupRegularExpressionValue,
        >(),
        of::<
            group::streams_group_metadata::StreamsGroupMetadataKey,
            group::streams_group_metadata::StreamsGroupMetadataValue,
        >(),
        of::<
            group::streams_group_member_metadata::StreamsGroupMemberMetadataKey,
            group::streams_group_member_metadata::StreamsGroupMemberMetadataValue,
        >(),
        of::<
            group::streams_group_target_assignment_metadata::StreamsGroupTargetAssignmentMetadataKey,
            group::streams_group_target_assignment_metadata::StreamsGroupTargetAssignmentMetadataValue,
        >(),
        of::<
            group::streams_group_target_assignment_member::StreamsGroupTargetAssignmentMemberKey,
            group::streams_group_target_assignment_member::StreamsGroupTargetAssignmentMemberValue,
        >(),
        of::<
            group::streams_group_current_member_assignment::StreamsGroupCurrentMemberAssignmentKey,
            group::streams_group_current_member_assignment::StreamsGroupCurrentMemberAssignmentValue,
        >(),
        of::<
            group::streams_group_topology::StreamsGroupTopologyKey,
            group::streams_group_topology::StreamsGroupTopologyValue,
        >(),
    ]
});

pub(super) static TRANSACTION_STATE: LazyLock<Vec<RecordType>> = LazyLock::new(|| {
    vec![of::<
        transaction::transaction_log::TransactionLogKey,
        transaction::transaction_log::TransactionLogValue,
    >()]
});

pub(super) static SHARE_GROUP_STATE: LazyLock<Vec<RecordType>> = LazyLock::new(|| {
    vec![
        of::<share::share_snapshot::ShareSnapshotKey, share::share_snapshot::ShareSnapshotValue>(),
        of::<share::share_update::ShareUpdateKey, share::share_update::ShareUpdateValue>(),
    ]
});
