//! Requests and responses of the group shard. Requests are version-neutral: the handler turns anything that
//! depends on the API version into a named flag.
//!
//! The strings and bytes of a request are slices of the client's frame, so a group copies whatever it keeps.

mod share;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use model::{ErrorCode, LeaderEpoch, Offset, ProducerEpoch, ProducerId, TopicPartition, Uuid};
use protocol::Str;
use protocol::messages::consumer_group_describe;
use protocol::messages::consumer_group_heartbeat::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse,
};
use protocol::messages::describe_groups::DescribedGroup;
use protocol::messages::join_group::{JoinGroupRequest, JoinGroupResponse};
use protocol::messages::leave_group::{LeaveGroupRequest, LeaveGroupResponse};
use protocol::messages::list_groups::ListedGroup;
use protocol::messages::share_group_describe;
use protocol::messages::share_group_heartbeat::ShareGroupHeartbeatRequest;
use protocol::messages::streams_group_describe;
use protocol::messages::streams_group_heartbeat::{
    StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse,
};
use protocol::messages::sync_group::{SyncGroupRequest, SyncGroupResponse};

use super::cluster::Cluster;
use super::visible_topics::VisibleTopics;
pub use share::{
    DeleteStates, InitializeStates, ShareHeartbeat, ShareStatesRequest, ShareStatesResponse,
    StateToInitialize,
};

/// The client that sent a request.
#[derive(Clone, Debug, PartialEq)]
pub struct ClientContext {
    pub client_id: Str,
    /// In Kafka's format: `/127.0.0.1`.
    pub client_host: Arc<str>,
}

#[derive(Clone, Debug, PartialEq)]
pub enum GroupRequest {
    JoinGroup {
        client: ClientContext,
        request: JoinGroupRequest,
        /// JoinGroup 4 and later (KIP-394): a new dynamic member is given an id and asked to join again with it.
        requires_known_member_id: bool,
        /// JoinGroup 9 and later (KIP-814): a restarted static leader can be asked to skip the assignment.
        supports_skipping_assignment: bool,
    },
    SyncGroup {
        client: ClientContext,
        request: SyncGroupRequest,
    },
    Heartbeat(Membership),
    /// `request.members` lists all leaving members, even for versions before 3. Each gets its own result.
    LeaveGroup {
        client: ClientContext,
        request: LeaveGroupRequest,
    },
    CommitOffsets(CommitOffsets),
    /// TxnOffsetCommit: the offsets take effect when the producer's transaction commits. The response is the
    /// same as for CommitOffsets.
    CommitTransactionalOffsets {
        producer: (ProducerId, ProducerEpoch),
        commit: CommitOffsets,
    },
    /// A mirror's commit of the source's offsets. It skips those that it must not or need not replace. The response is that of
    /// CommitOffsets, with a code for each of the others.
    CopyOffsets(CommitOffsets),
    Reclaim(Reclaim),
    /// Lists the partitions in which an offset is older than its retention time.
    DormantPartitions,
    /// Expires what is due, including the dormant offsets below these log start offsets.
    ExpireOffsets(LogStarts),
    FetchOffsets(FetchOffsets),
    DeleteOffsets {
        group_id: Str,
        /// The partitions whose topics exist, or existed when they were committed.
        partitions: Vec<(Str, i32)>,
    },
    DescribeGroup {
        group_id: Str,
        /// DescribeGroups 6 (KIP-1043): an unknown group is GROUP_ID_NOT_FOUND instead of a dead one.
        reports_unknown_group: bool,
    },
    /// A consumer group member joins, stays or leaves.
    ConsumerGroupHeartbeat {
        client: ClientContext,
        request: ConsumerGroupHeartbeatRequest,
        /// ConsumerGroupHeartbeat 1 and later (KIP-1082): the member chooses its id.
        requires_member_id: bool,
        visible_topics: VisibleTopics,
    },
    ConsumerGroupDescribe {
        group_id: Str,
    },
    /// A member of a share group joins, stays or leaves.
    ShareGroupHeartbeat {
        client: ClientContext,
        request: ShareGroupHeartbeatRequest,
    },
    ShareGroupDescribe {
        group_id: Str,
    },
    /// An operation on a share group's partition states, which the share coordinators store.
    ShareStates {
        group_id: Str,
        request: ShareStatesRequest,
    },
    /// A member of a streams group joins, stays or leaves.
    StreamsGroupHeartbeat {
        client: ClientContext,
        request: StreamsGroupHeartbeatRequest,
        /// StreamsGroupHeartbeat 1 and later: the member understands the status for missing client tags.
        knows_missing_tags: bool,
    },
    StreamsGroupDescribe {
        group_id: Str,
    },
    /// The topics or the group configuration have changed.
    ClusterChanged(Cluster),
    ListGroups {
        /// State filter, in lower case and without underscores. Empty matches all. The same applies to
        /// `types`.
        states: Arc<BTreeSet<String>>,
        types: Arc<BTreeSet<String>>,
    },
    DeleteGroup {
        group_id: Str,
    },
    /// Removes the committed offsets of deleted topics.
    TopicsDeleted {
        topics: Vec<(Arc<str>, Uuid)>,
    },
    /// Lists the topics of which this shard has offsets or share states.
    Topics,
    /// Lists the ids of the groups in this shard.
    GroupIds,
    /// Collects the metrics data of these groups; see [`GroupShard::snapshot`](super::GroupShard).
    Snapshot {
        group_ids: Vec<Arc<str>>,
    },
}

/// The identity that a member claims. A "simple" consumer that only commits has generation −1 and no member
/// id.
#[derive(Clone, Debug, PartialEq)]
pub struct Membership {
    pub group_id: Str,
    pub member_id: Str,
    pub group_instance_id: Option<Str>,
    /// Generation of a classic group, member epoch of a KIP-848 one.
    pub generation_or_member_epoch: i32,
}

#[derive(Clone, Debug, PartialEq)]
pub struct CommitOffsets {
    pub member: Membership,
    /// The retention time from OffsetCommit 2 to 4; `None` for other versions.
    pub retention_ms: Option<i64>,
    /// OffsetCommit 9 and later (KIP-848) know GROUP_ID_NOT_FOUND and STALE_MEMBER_EPOCH.
    pub reports_unknown_group: bool,
    pub partitions: Vec<OffsetToCommit>,
}

/// Log start offsets, each with the id of its topic. They may be out of date, because they only grow.
pub type LogStarts = BTreeMap<TopicPartition, (Uuid, Offset)>;

/// The reason why logs may end before what groups have read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReclaimCause {
    Mirror,
    /// A log may just as well be complete, so a request for all groups removes only the members of those whose offsets it lowers.
    Restore,
}

/// Takes topics away from their readers: removes the members of the groups that subscribe to one, and lowers the offsets that
/// lie beyond a log's end.
#[derive(Clone, Debug, PartialEq)]
pub struct Reclaim {
    pub cause: ReclaimCause,
    /// `None` stands for all groups of the shard.
    pub group_id: Option<Arc<str>>,
    /// By name. Each has the log ends of those partitions whose offsets are to be checked.
    pub topics: Arc<BTreeMap<Arc<str>, BTreeMap<i32, Offset>>>,
}

/// One partition of a commit. Its topic exists.
#[derive(Clone, Debug, PartialEq)]
pub struct OffsetToCommit {
    pub topic: Str,
    pub topic_id: Uuid,
    pub partition: i32,
    pub offset: Offset,
    pub leader_epoch: LeaderEpoch,
    pub metadata: Option<Str>,
}

#[derive(Clone, Debug, PartialEq)]
pub struct FetchOffsets {
    pub group_id: Str,
    /// Member id and epoch, which KIP-848 members send so that a stale epoch is detected.
    pub member: Option<(Str, i32)>,
    /// None: all partitions that have an offset.
    pub partitions: Option<Vec<(Str, i32)>>,
    pub requires_stable: bool,
}

#[derive(Clone, Debug, PartialEq)]
pub enum GroupResponse {
    JoinGroup(JoinGroupResponse),
    SyncGroup(SyncGroupResponse),
    Heartbeat(ErrorCode),
    LeaveGroup(LeaveGroupResponse),
    /// One code for each partition of the request, in its order.
    CommitOffsets(Vec<ErrorCode>),
    FetchOffsets(Result<Vec<FetchedOffset>, ErrorCode>),
    /// An error of the whole request, or one code for each partition in its order.
    DeleteOffsets(Result<Vec<ErrorCode>, ErrorCode>),
    DescribeGroup(DescribedGroup),
    ConsumerGroupHeartbeat(ConsumerGroupHeartbeatResponse),
    ConsumerGroupDescribe(consumer_group_describe::DescribedGroup),
    ShareGroupHeartbeat(ShareHeartbeat),
    ShareGroupDescribe(share_group_describe::DescribedGroup),
    ShareStates(ShareStatesResponse),
    StreamsGroupHeartbeat(Box<StreamsHeartbeat>),
    StreamsGroupDescribe(Box<streams_group_describe::DescribedGroup>),
    ClusterChanged,
    ListGroups(Vec<ListedGroup>),
    DeleteGroup(ErrorCode),
    /// Response to DeleteGroup for a share group: delete these states, then repeat the request.
    DeleteShareStatesFirst(DeleteStates),
    TopicsDeleted,
    DormantPartitions(BTreeSet<TopicPartition>),
    OffsetsExpired,
    /// The share groups among those that were asked for. Their offsets are in the share coordinators, and remain to be lowered.
    Reclaimed(Vec<Arc<str>>),
    /// Names and ids. A share state has no name, and an offset that an old Kafka release stored has no id.
    Topics(BTreeSet<(Arc<str>, Uuid)>),
    GroupIds(Vec<Arc<str>>),
    Snapshot(Snapshot),
}

/// The result of a streams group heartbeat.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct StreamsHeartbeat {
    pub response: StreamsGroupHeartbeatResponse,
    /// Internal topics that the group needs and the broker should create.
    pub missing_topics: Vec<InternalTopic>,
}

/// A topic that the broker creates for a topology.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InternalTopic {
    pub name: Arc<str>,
    pub partitions: i32,
    /// 0 means the default for new topics.
    pub replication_factor: i16,
    pub configs: Vec<(Arc<str>, Arc<str>)>,
}

/// One result of FetchOffsets. Results are in request order, or sorted by topic and partition if all were
/// requested. A partition without an offset has offset −1, epoch −1, empty metadata and no error.
#[derive(Clone, Debug, PartialEq)]
pub struct FetchedOffset {
    pub topic: Str,
    /// Id of the topic for which the offset was committed. Zero if the record has no id or there is no
    /// record.
    pub topic_id: Uuid,
    pub partition: i32,
    pub offset: Offset,
    pub leader_epoch: LeaderEpoch,
    pub metadata: Str,
    pub error: ErrorCode,
}

#[derive(Clone, Debug, PartialEq)]
pub struct Snapshot {
    /// The requested groups that still exist.
    pub groups: Vec<GroupSnapshot>,
    /// Number of requested group ids that this snapshot covers. At least 1 if any were requested.
    pub answered: usize,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub struct GroupSnapshot {
    pub group_id: Arc<str>,
    /// The name used by ListGroups: `classic`, `consumer`, …
    pub group_type: &'static str,
    /// The name used by ListGroups: `Stable`, `Empty`, …
    pub state: &'static str,
    pub members: usize,
    /// Whether a share group has workers that are not members.
    pub is_attended: bool,
    pub offsets: Vec<(Arc<str>, i32, Offset)>,
    /// The partitions of mirror topics in which the group has committed in this cluster.
    pub own_commits: Vec<(Arc<str>, i32)>,
    /// The time of the latest commit.
    pub committed_at: Option<model::Millis>,
    /// Whether the group has been unused for the retention time of offsets, and exists only because their records remain.
    pub is_dormant: bool,
    /// The topics that the members subscribe to. `None` if they are unknown.
    pub subscribed: Option<BTreeSet<Arc<str>>>,
    /// The members, except in a share group.
    pub owners: Vec<Owner>,
}

/// A member with the partitions that it is assigned. Some of them may not exist.
#[derive(Clone, Debug, PartialEq)]
pub struct Owner {
    pub client_id: Arc<str>,
    pub client_host: Arc<str>,
    pub partitions: Vec<(Arc<str>, i32)>,
    pub rebalance_timeout_ms: i32,
    /// Whether a rebalance waits for the member to rejoin, or to give up partitions.
    pub is_awaited: bool,
}
