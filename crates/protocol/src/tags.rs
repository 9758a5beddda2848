//! Ottla's tagged fields in Kafka's messages and records, each with its number and type. `docs/development/formats.md` describes what they do.
//!
//! ```text
//! request.unknown_tags.set(tags::THROTTLE, &1000);
//! let throttle: Option<i64> = request.unknown_tags.read(tags::THROTTLE);
//! ```
//!
//! Apache Kafka and Ottla ignore a field that they do not know. A change that must not be ignored needs a
//! [`FeatureLevel`](crate::FeatureLevel).
//!
//! The fields are kept in `unknown_tags`, so that the structs of the messages have exactly Kafka's fields.

mod value;

use std::marker::PhantomData;

use bytes::Bytes;
use model::{BrokerId, Millis, Offset, Uuid};
pub use value::{RetentionForecast, TagValue};

use crate::damaged_records::DamagedRanges;
use crate::deleted_topics::DeletedTopics;
use crate::receipts::{DeliveryId, Receipt};
use crate::stray_logs::StrayLogs;
use crate::unclean_election::{ElectionPreviews, LogEnds};
use crate::wire::UnknownTags;

/// Precedes the key in the name of DescribeConfigs' first synonym, if the value comes from the topic's inherited layer.
pub const INHERITED_SYNONYM: &str = "ottla.inherited.";

/// A tagged field whose value has type `T`.
#[derive(Debug)]
pub struct Tag<T> {
    pub number: u32,
    value: PhantomData<fn() -> T>,
}

impl<T> Clone for Tag<T> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<T> Copy for Tag<T> {}

impl UnknownTags {
    /// Returns the fields of a struct that has only this one.
    pub fn of<T: TagValue>(tag: Tag<T>, value: &T) -> Self {
        let mut tags = Self::default();
        tags.set(tag, value);
        tags
    }

    /// Returns whether the field is present, whatever it contains.
    pub fn has<T>(&self, tag: Tag<T>) -> bool {
        self.get(tag.number).is_some()
    }

    /// Returns the field's value, or `None` if it is absent or malformed.
    pub fn read<T: TagValue>(&self, tag: Tag<T>) -> Option<T> {
        T::take(&mut &self.get(tag.number)?[..])
    }

    /// Adds the field.
    pub fn set<T: TagValue>(&mut self, tag: Tag<T>, value: &T) {
        let mut bytes = Vec::new();
        value.put(&mut bytes);
        self.push(tag.number, bytes.into());
    }

    /// Adds the field without a value. That sets a flag, or asks for the field in the response.
    pub fn mark<T>(&mut self, tag: Tag<T>) {
        self.push(tag.number, Bytes::new());
    }
}

/// Declares the fields, grouped by the struct that has them. Two fields of a group with the same number do not compile.
macro_rules! tags {
    ($($owner:literal { $($(#[$doc:meta])* $name:ident = $number:literal: $type:ty;)* })*) => {$(
        $(
            #[doc = concat!("In ", $owner, ".")]
            $(#[$doc])*
            pub const $name: Tag<$type> = Tag { number: $number, value: PhantomData };
        )*
        #[deny(unreachable_patterns)]
        #[allow(clippy::manual_range_patterns, reason = "the numbers may be consecutive")]
        const _: bool = matches!(0, -1 $(| $number)*);
    )*};
}

tags! {
    "a partition of Produce" {
        /// The batches are copies. The request has the source log's start offset, and the response the target log's end offset.
        COPIES = 20_000: Offset;
    }
    "Fetch" {
        /// A broker wants committed records of one partition from a replica in any role.
        COPY = 20_002: ();
        /// Empty in a fetch and its response if both sides use reports. Otherwise the request is a report of the follower's durable ends.
        DURABLE_ENDS = 20_003: Vec<((Uuid, i32), Offset)>;
        /// A consumer that copies the log wants the batches as they are stored, including those without records.
        STORED_BATCHES = 20_004: ();
        /// In a follower's report, asks for the response to its waiting fetch. In a response, it tells a follower of release 0.5 that the leader takes such reports.
        END_WAIT = 20_005: ();
        /// A tool wants only the timestamp of a record, so the fetch does not count as traffic of the topic.
        LAG_PROBE = 20_006: ();
        /// A follower's fetch that queues behind its others, and continues where their responses end.
        PIPELINED = 20_007: ();
        /// In a response, the follower may pipeline its fetches. The value is the time that the request spent on the leader, in microseconds.
        MAY_PIPELINE = 20_008: u64;
        /// The number of [`IN_FLIGHT_BYTES_MAX`] in release 0.5. It is read but never sent, because a leader of that release would
        /// withhold a partition's records for good after a gap in its offsets.
        IN_FLIGHT_BYTES_MAX_0_5 = 20_009: u64;
        /// In a pipelined fetch, the unacknowledged bytes of a partition from which its further records wait.
        IN_FLIGHT_BYTES_MAX = 20_010: u64;
    }
    "a partition of the response to a pipelined Fetch" {
        /// The offset from which the records were read. The follower's log must end there.
        READ_FROM = 20_000: Offset;
    }
    "a partition of a follower's Fetch" {
        /// The end of the follower's fsynced log.
        DURABLE_END = 20_001: Offset;
    }
    "a partition of a ListOffsets request" {
        /// Values of `retention.ms` and `retention.bytes`, for which the response has a [`RETENTION_FORECAST`].
        RETENTION_LIMITS = 20_000: (i64, i64);
    }
    "a partition of a ListOffsets response" {
        RETENTION_FORECAST = 20_000: RetentionForecast;
    }
    "ApiVersions" {
        /// A console's ticket in the request, and empty in the response if it was accepted.
        TICKET = 20_000: Bytes;
        /// A ticket in the request, and the browser's address as text in the response.
        REDEEM_TICKET = 20_001: Bytes;
        /// Whether a broker serves its schema registry to clients, or only to other brokers.
        REGISTRY_SUPPORT = 20_002: bool;
        /// Also in Metadata. A node that is cut off from the active controller repeats it in the response.
        CUT_OFF = 20_010: ();
        /// The node's [`FeatureLevel`](crate::FeatureLevel).
        FEATURE_LEVEL = 20_011: i16;
    }
    "Diagnostics" {
        /// The position at which a page begins, for a section that has pages. The previous page gives it.
        PAGE_START = 20_000: u64;
    }
    "CreateTopics" {
        /// The topics that can be undeleted. The request names no topics.
        DELETED_TOPICS = 20_000: DeletedTopics;
    }
    "a topic of CreateTopics" {
        /// The id of the topic to undelete.
        UNDELETE = 20_001: Uuid;
    }
    "a topic's setting in CreateTopics and IncrementalAlterConfigs" {
        /// The change concerns the topic's inherited layer: the topic inherits the value, or loses an inherited one too.
        INHERITED_LAYER = 20_000: ();
    }
    "InitProducerId" {
        /// The start time of the only transaction that the request may abort.
        TRANSACTION_START = 20_000: Millis;
    }
    "a transaction of AddPartitionsToTxn" {
        /// Instead of verifying partitions, waits up to this many milliseconds for a decided transaction to complete. The result has
        /// the field, empty, if none is completing any more.
        AWAIT_COMPLETION = 20_000: i32;
    }
    "a topic of AddPartitionsToTxn or WriteTxnMarkers" {
        /// The topic's id in the sender's metadata. A name can pass to another topic, and two brokers learn that at different times.
        TOPIC_ID = 20_000: Uuid;
    }
    "DescribeAcls" {
        /// The settings `allow.everyone.if.no.acl.found` and `super.users`.
        AUTHORIZER_SETTINGS = 20_000: (bool, Bytes);
    }
    "AlterReplicaLogDirs" {
        /// The ranges to skip in the request, and their new states in the response.
        SKIP_DAMAGED = 20_000: DamagedRanges;
        /// Entries of [`STRAY_LOGS`] to delete. In the response, those that were kept have an obstacle.
        DELETE_STRAYS = 20_001: StrayLogs;
    }
    "DescribeLogDirs" {
        /// The broker's report about its own health, as JSON.
        NODE_REPORT = 20_000: Bytes;
        /// The damaged ranges of the topic that the request names in [`DAMAGED_TOPIC`].
        DAMAGED_RANGES = 20_001: DamagedRanges;
        /// The next stray logs after the path that the request has in [`STRAYS_AFTER`].
        STRAY_LOGS = 20_002: StrayLogs;
    }
    "a DescribeLogDirs request" {
        DAMAGED_TOPIC = 20_001: Bytes;
        STRAYS_AFTER = 20_002: Bytes;
    }
    "a voter of a DescribeQuorum response" {
        /// Whether the voter's own requests reach the leader, and as text why those of the leader fail.
        CONNECT_FAILURE = 20_000: (bool, Bytes);
    }
    "ElectLeaders" {
        /// The partitions in the request, and the outcomes of their unclean elections in the response.
        ELECTION_PREVIEWS = 20_000: ElectionPreviews;
        /// An unclean election may choose a log that lacks records which are in remote storage.
        ABANDON_REMOTE = 20_001: ();
    }
    "AlterPartitionReassignments" {
        /// The rate limit of the moves, in bytes per second.
        THROTTLE = 20_000: i64;
    }
    "a partition of AlterPartition" {
        /// The leader offers to hand over. A controller that does not know the field shrinks the ISR.
        HAND_OVER = 20_000: ();
        /// The replica that should lead. The request leaves the ISR unchanged, so a controller that does not know the field changes nothing.
        SUCCESSOR = 20_001: BrokerId;
    }
    "the principal of an Envelope, the user of a forwarded registry call, and DelegationTokenRecord" {
        /// The names of the principal's or the token owner's groups, as a JSON array.
        GROUPS = 20_000: Bytes;
        /// Whether the principal, or the token's requester, authenticated with a SCRAM password.
        SCRAM_AUTHENTICATED = 20_001: bool;
    }
    "an Envelope response" {
        /// The metadata offset that the controller had applied.
        METADATA_OFFSET = 20_000: Offset;
    }
    "BrokerRegistration, BrokerHeartbeat and the records of a registration" {
        /// The log directories that take no records, because their disk is full or read-only.
        FULL_LOG_DIRS = 20_002: Vec<Uuid>;
        /// The controller wants a report of the broker's disk usage.
        DISK_USAGE_WANTED = 20_003: ();
        /// The broker's static `log.flush.interval.messages`, which shows whether a crash can have lost acknowledged records.
        FLUSH_MESSAGES = 20_004: i64;
        /// The static values of the broker's settings that topics inherit, as a JSON object.
        TOPIC_DEFAULTS = 20_005: Bytes;
        /// The response lists the logs whose ends the controller needs, and a later request reports them. Every request of a broker that can
        /// report has the field.
        LOG_ENDS = 20_020: LogEnds;
        /// The response lists the partitions that the broker must drain before their handover, and a later request those that it has drained.
        /// Every request of a broker that has acknowledged a record before its commit has the field.
        DRAINS = 20_021: Vec<(Uuid, i32)>;
    }
    "an entry of [`LOG_ENDS`]" {
        LOG_START = 0: Offset;
        /// The leader epoch of the newest record in remote storage, and the offset after it.
        REMOTE_END = 1: (i32, Offset);
        /// The log is tiered, and the broker has failed to learn what remote storage holds.
        REMOTE_END_UNKNOWN = 2: ();
    }
    "Balancing" {
        /// A broker's capacity in bytes, and the size of each of its replicas.
        DISK_USAGE = 20_000: (u64, Vec<((Uuid, i32), u64)>);
    }
    "a request or response between controllers" {
        /// The number of quorum recoveries that the sender's metadata log has been through.
        GENERATION = 20_100: i32;
        /// The sender of a request has lost contact with the quorum, so its heartbeats do not show a working leader.
        ISOLATED = 20_101: ();
        /// The lease of a request's sender as the leader has expired.
        LEASE_EXPIRED = 20_102: ();
    }
    "a response between controllers" {
        /// The sender cannot connect to its leader.
        LEADER_UNREACHABLE = 20_101: ();
    }
    "a controller's HelloAnswer" {
        /// The ids in the sender's `controller.quorum.voters`.
        CONFIGURED_VOTERS = 20_100: Vec<BrokerId>;
        /// The sender is not a voter.
        LEARNER = 20_101: ();
        /// The brokers that the sender has redirected to the active controller, each with the milliseconds since then.
        REDIRECTED = 20_102: Vec<(BrokerId, u32)>;
        /// The feature levels that the sender supports, as text with a line `NAME MIN MAX` for each feature.
        SUPPORTED_FEATURES = 20_103: Bytes;
    }
    "VotersRecord" {
        /// The members of each Raft configuration.
        MEMBERSHIP = 20_000: Bytes;
        /// The learners, as another VotersRecord.
        LEARNERS = 20_001: Bytes;
    }
    "SnapshotHeaderRecord" {
        /// The term and index of the log entry that set the snapshot's voters.
        VOTERS_ENTRY = 20_001: (u64, u64);
    }
    "PartitionRecord and PartitionChangeRecord" {
        /// An operator has chosen the replicas.
        PLACED_BY_OPERATOR = 20_001: ();
        /// The reason and the throttle of the running reassignment.
        MOVE_TERMS = 20_002: (u8, i64);
    }
    "RemoveTopicRecord" {
        /// The time until which the topic can be undeleted. Without it, the deletion is final.
        KEPT_UNTIL = 20_000: Millis;
    }
    "NoOpRecord" {
        /// Deleted topics whose deletion becomes final.
        PURGED_TOPICS = 20_000: Vec<Uuid>;
        /// A broker that was restored from a backup, and so may lack records of the deleted topics.
        OUTDATED_BROKER = 20_001: BrokerId;
        /// A broker that has crashed, and the deleted topics whose records it may not have synced.
        CRASHED_BROKER = 20_002: (BrokerId, Vec<Uuid>);
        /// In a snapshot: topics whose deletion is final, oldest first, each as the CRC-32C of its name and its id.
        PURGE_HISTORY = 20_003: Vec<(u32, Uuid)>;
    }
    "a ShareFetch request" {
        /// The caller is not a member and has no session. With `max_records` 0, it only waits until jobs are available.
        STATELESS = 20_000: ();
    }
    "a partition of the response to a stateless ShareFetch" {
        /// Identifies the delivery of the acquired records.
        DELIVERY = 20_000: DeliveryId;
        /// Jobs seem to be available, and none was acquired.
        HAS_JOBS = 20_001: ();
    }
    "a ShareAcknowledge request" {
        /// Receipts with their acknowledgement types, from a caller that is not a member.
        RECEIPTS = 20_000: Vec<(Receipt, u8)>;
    }
    "a ShareAcknowledge response" {
        /// The error code for each of the [`RECEIPTS`].
        RECEIPT_ERRORS = 20_000: Vec<i16>;
    }
    "DescribeShareGroupOffsets" {
        /// Empty in the request. In a partition of the response, the offset of the oldest unfinished job.
        FIRST_UNFINISHED = 20_000: Offset;
    }
    "a partition of the share state APIs, ShareSnapshotValue and ShareUpdateValue" {
        /// In a request to read the state, the id of the leader's load.
        LOAD_ID = 20_000: u64;
        /// The failed and redriven jobs. Empty in a request for the summary, whose response then has only this field.
        FAILED_JOBS = 20_001: Bytes;
        /// In a write and an update, changes to the [`FAILED_JOBS`].
        FAILED_JOB_EDITS = 20_002: Bytes;
        /// Empty in a request for the summary. In its response, the first unfinished offset, the number of redriven jobs, and the
        /// id of the latest load.
        SHARE_PROGRESS = 20_003: (Offset, (u64, u64));
    }
    "OffsetCommitValue" {
        /// The generation of the mirror topic to which a client has committed the offset. The mirror does not replace such an offset.
        LOCAL_GENERATION = 20_000: i64;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Message as _;
    use crate::records::metadata::no_op_record::NoOpRecord;

    #[test]
    fn fields_are_encoded_in_ascending_order_as_every_format_has_them() {
        let mut record = NoOpRecord::default();
        record.unknown_tags.set(CRASHED_BROKER, &(BrokerId(3), vec![Uuid([7; 16])]));
        record.unknown_tags.mark(PURGED_TOPICS);
        record.unknown_tags.set(OUTDATED_BROKER, &BrokerId(2));
        let bytes = record.to_bytes(0).unwrap();
        let expected = [
            &[3, 0xa0, 0x9c, 1, 0, 0xa1, 0x9c, 1, 4, 0, 0, 0, 2, 0xa2, 0x9c, 1, 20, 0, 0, 0, 3][..],
            &[7; 16],
        ];
        assert_eq!(bytes, expected.concat());
        let tags = NoOpRecord::from_bytes(bytes, 0).unwrap().unknown_tags;
        assert_eq!(tags.read(CRASHED_BROKER), Some((BrokerId(3), vec![Uuid([7; 16])])));
        assert_eq!(tags.read(PURGED_TOPICS), Some(Vec::new()));
    }

    #[test]
    fn a_short_value_is_malformed_and_a_long_one_is_not() {
        let with = |bytes: &'static [u8]| {
            let mut tags = UnknownTags::default();
            tags.push(SUCCESSOR.number, Bytes::from_static(bytes));
            (tags.has(SUCCESSOR), tags.read(SUCCESSOR))
        };
        assert_eq!(with(&[0, 0, 1]), (true, None));
        assert_eq!(with(&[0, 0, 0, 1, 9]), (true, Some(BrokerId(1))));
    }
}
