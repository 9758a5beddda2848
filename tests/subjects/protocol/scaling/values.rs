//! Chooses field values by name, so that a request passes validation and reaches the code that processes its entries.
//!
//! A field that is not listed here gets its default, or a distinct value in each entry. That covers a new API, but if its
//! handler refuses those values early, add them here. The test prints the error codes of each response.

use model::Uuid;
use protocol::ApiKey;
use protocol::schema::FieldSchema;
use testkit::RawBatch;
use tests::broken_batches::NOW;

use super::cases::{Case, Shape};
use super::fixture::{BROKER_ID, CONTROLLER_ID, State, TRANSACTIONAL_ID, WIDE_TOPIC};

/// Below the protocol's limit of 32,767 bytes, with room for a suffix.
const LONG_NAME_BYTES: usize = 32_000;
/// Above every partition index of the fixture.
const UNKNOWN_INDEX: i64 = 1_000_000;
/// Longer than the test, so that no member or transaction expires during a measurement.
pub(super) const LONG_TIMEOUT_MS: i32 = 900_000;

/// Everything that determines one request.
pub(super) struct Request<'a> {
    pub(super) case: &'a Case,
    pub(super) entries: usize,
    pub(super) state: &'a State,
    pub(super) member: &'a Member,
}

/// The group member that sends a request.
#[derive(Clone, Debug)]
pub(super) struct Member {
    pub(super) group_id: String,
    /// Empty until the member has joined a classic group.
    pub(super) classic_id: String,
    /// Generation, member epoch or share session epoch; 0 to join.
    pub(super) epoch: i32,
}

/// Where in the request a field is.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Position {
    /// Name of the field that holds the enclosing struct; empty at the top.
    pub(super) parent: &'static str,
    /// Index in the array that grows, if the field is inside it.
    pub(super) entry: Option<usize>,
    /// Whether the field belongs to that array's entry itself and not to an array nested in it.
    pub(super) is_key: bool,
}

#[derive(Debug)]
pub(super) enum Value {
    Null,
    Number(i64),
    Bytes(Vec<u8>),
}

pub(super) fn existing_name(kind: &str, index: usize) -> String {
    format!("{kind}-{index:06}")
}

/// Returns a name whose length is proportional to `entries`, up to the fixture's size.
pub(super) fn long_name(state: &State, entries: usize) -> String {
    format!("{}-{}", "x".repeat(LONG_NAME_BYTES * entries.min(state.size) / state.size), state.requests)
}

impl Request<'_> {
    /// Returns the length of an array that neither grows nor leads to the one that does; `None` for null.
    pub(super) fn array_len(&self, name: &str, position: Position, is_nullable: bool) -> Option<usize> {
        if is_nullable && position.entry.is_some() && self.case.shape == Shape::RepeatedWithNulls {
            return None;
        }
        match name {
            "assignments" if is_nullable => None,
            "assignments" if self.case.api == ApiKey::CreateTopics => Some(0),
            "acknowledgement_batches" if self.case.api == ApiKey::ShareAcknowledge => Some(1),
            "acknowledgement_batches" | "forgotten_topics_data" | "deletions" | "topic_partitions" => Some(0),
            "active_tasks" | "standby_tasks" | "warmup_tasks" | "copartition_groups"
            | "source_topic_regex" => Some(0),
            "state_changelog_topics" | "repartition_sink_topics" | "repartition_source_topics" => Some(0),
            _ => Some(1),
        }
    }

    /// Returns whether an optional struct that does not lead to the growing array is present.
    pub(super) fn has_struct(&self, name: &str) -> bool {
        name == "topology" && self.member.epoch == 0
    }

    pub(super) fn value(
        &self,
        field: &FieldSchema,
        kind: &str,
        position: Position,
        is_nullable: bool,
    ) -> Value {
        match kind {
            "Str" => self
                .text(field.name, position, is_nullable)
                .map_or(Value::Null, |text| Value::Bytes(text.into())),
            "Uuid" => Value::Bytes(self.uuid(field.name, position).0.to_vec()),
            "Records" => Value::Bytes(RawBatch::of(&["value"], NOW).encode().to_vec()),
            "Bytes" if self.case.path.is_empty() => Value::Bytes(vec![0; 4_096]),
            "Bytes" => Value::Bytes(vec![1; 32]),
            "bool" => Value::Number(self.flag(field).into()),
            _ => Value::Number(self.number(field, position)),
        }
    }

    /// Returns the entry's index if entries differ.
    fn distinct(&self, position: Position) -> Option<usize> {
        let is_repeated = matches!(self.case.shape, Shape::Repeated | Shape::RepeatedWithNulls);
        position.entry.filter(|_| !is_repeated)
    }

    /// Returns the name of a topic, group or transaction. `shared` is the large one that repeated entries name.
    fn resource(&self, kind: &str, shared: &str, position: Position) -> String {
        match (self.distinct(position), self.case.shape) {
            (Some(index), Shape::Unknown) => format!("new-{}-{index:06}", self.state.requests),
            (Some(index), _) => existing_name(kind, index),
            (None, Shape::LongNames) => long_name(self.state, self.entries),
            (None, _) => shared.to_owned(),
        }
    }

    fn topic(&self, position: Position) -> String {
        match self.case.api {
            ApiKey::CreateTopics if position.entry.is_none() && self.case.shape != Shape::LongNames => {
                format!("new-{}", self.state.requests)
            }
            // Many producers of one partition, which DescribeProducers then lists.
            ApiKey::WriteTxnMarkers if position.entry.is_some() && !position.is_key => WIDE_TOPIC.to_owned(),
            // A topology has a task for each partition of each subtopology, which would exceed the limit on tasks.
            ApiKey::StreamsGroupHeartbeat if self.distinct(position).is_none() => existing_name("topic", 0),
            // Many ACLs of one resource. The `Existing` shape has one ACL for each of many resources.
            ApiKey::CreateAcls | ApiKey::DeleteAcls if self.case.shape == Shape::Unknown => {
                WIDE_TOPIC.to_owned()
            }
            _ => self.resource("topic", WIDE_TOPIC, position),
        }
    }

    fn text(&self, name: &str, position: Position, is_nullable: bool) -> Option<String> {
        let api = self.case.api;
        let key = self.distinct(position).filter(|_| position.is_key);
        // The first entry is the valid one, so that the others are reached.
        let first_or_key = |first: &str| {
            Some(key.filter(|index| *index > 0).map_or(first.to_owned(), |index| existing_name("key", index)))
        };
        let fixed = |text: &str| Some(text.to_owned());
        match (position.parent, name) {
            (_, "name")
                if is_nullable && api == ApiKey::DeleteTopics && self.case.shape == Shape::Existing =>
            {
                None
            }
            (
                _,
                "topic"
                | "topic_name"
                | "topic_names"
                | "subscribed_topic_names"
                | "resource_name"
                | "resource_name_filter",
            )
            | (_, "source_topics" | "repartition_sink_topics") => Some(self.topic(position)),
            (parent, "name") if parent.ends_with("topics") || parent == "topic_data" => {
                Some(self.topic(position))
            }
            (_, "group_id" | "group_ids" | "groups" | "groups_names" | "coordinator_keys") => {
                match self.distinct(position) {
                    Some(_) => Some(self.resource("group", "", position)),
                    None => Some(self.member.group_id.clone()),
                }
            }
            (_, "transactional_id") if api == ApiKey::Produce => None,
            (_, "transactional_id" | "transactional_ids" | "v3_and_below_transactional_id") => {
                Some(self.resource("transaction", TRANSACTIONAL_ID, position))
            }
            (_, "member_id") if matches!(api, ApiKey::OffsetCommit | ApiKey::TxnOffsetCommit) => fixed(""),
            (_, "member_id") if api == ApiKey::OffsetFetch => None,
            (_, "member_id") if matches!(api, ApiKey::JoinGroup | ApiKey::SyncGroup | ApiKey::LeaveGroup) => {
                let is_anonymous = self.member.classic_id.is_empty() && api != ApiKey::JoinGroup;
                first_or_key(if is_anonymous { "member" } else { &self.member.classic_id })
            }
            (_, "member_id" | "process_id") => fixed("member"),
            // A static member joins without a second round trip.
            (_, "group_instance_id") if api == ApiKey::JoinGroup => fixed("instance"),
            (_, "protocol_type") => fixed("consumer"),
            ("protocols", "name") | (_, "protocol_name") => first_or_key("range"),
            (_, "subtopology_id") => first_or_key("0"),
            (_, "committed_metadata") if position.entry == Some(0) => Some("m".repeat(2_048)),
            ("configs", "name") | ("topic_configs", "key") | (_, "configuration_keys") => {
                first_or_key("retention.ms")
            }
            ("configs" | "topic_configs", "value") => fixed("-1"),
            (_, "entity_type") => first_or_key("user"),
            ("ops", "key") => first_or_key("producer_byte_rate"),
            (_, "entity_name" | "match_") => Some(self.resource("user", "user", position)),
            (_, "principal_type") => fixed("User"),
            (_, "principal" | "principal_filter") => fixed("User:nobody"),
            ("creations" | "filters", "host" | "host_filter") => first_or_key("*"),
            // With `port`, the test's own controller: a node may connect to a listener that a request names.
            (_, "host") => fixed("127.0.0.1"),
            (_, "cluster_id") => Some(self.state.cluster_id.clone()),
            (_, "path") => Some(self.state.log_dir.clone()),
            _ if is_nullable => None,
            _ => first_or_key("some-text"),
        }
    }

    fn uuid(&self, name: &str, position: Position) -> Uuid {
        let unknown = |index: usize| {
            Uuid(((1 << 100) + ((self.state.requests as u128) << 32) + index as u128).to_be_bytes())
        };
        // These two take a name or an id. Existing topics go by id and the others by name.
        let is_by_name = matches!(self.case.api, ApiKey::Metadata | ApiKey::DeleteTopics)
            && self.case.shape != Shape::Existing;
        match name {
            "topic_id" if is_by_name => Uuid::ZERO,
            "topic_id" if let Some(id) = self.state.topic_ids.get(&self.topic(position)) => *id,
            // Any other directory would take the partitions offline.
            "id" if self.case.api == ApiKey::AssignReplicasToDirs => self.state.directory_id,
            _ => unknown(self.distinct(position).unwrap_or(0)),
        }
    }

    fn flag(&self, field: &FieldSchema) -> bool {
        match field.name {
            // The fixture's topics must keep their partition counts.
            "validate_only" => self.case.api == ApiKey::CreatePartitions,
            name => name.starts_with("include_") || field.default == Some("true"),
        }
    }

    fn number(&self, field: &FieldSchema, position: Position) -> i64 {
        let (api, state) = (self.case.api, self.state);
        let key =
            self.distinct(position).filter(|_| position.is_key).map(|index| i64::try_from(index).unwrap());
        let index = key
            .map_or(0, |index| if self.case.shape == Shape::Unknown { UNKNOWN_INDEX + index } else { index });
        let is_assigning = self.case.path.contains(&"assignments");
        match field.name {
            "partitions" if position.parent.ends_with("_topics") && api == ApiKey::StreamsGroupHeartbeat => 0,
            "partition" | "partition_index" | "partition_indexes" | "partitions" | "index" => index,
            "first_offset" | "last_offset" => 2 * index,
            // More replicas than brokers, so that no internal topics are created.
            "replication_factor" if api == ApiKey::StreamsGroupHeartbeat => 3,
            "num_partitions" | "replication_factor" => {
                if is_assigning {
                    -1
                } else {
                    1
                }
            }
            "count" if self.case.path == ["topics", "assignments"] => {
                i64::try_from(state.size + self.entries).unwrap()
            }
            "count" => i64::try_from(state.size + 1).unwrap(),
            "broker_id" if api == ApiKey::BrokerRegistration => 100,
            "broker_id" | "broker_ids" | "replicas" | "new_isr" => i64::from(BROKER_ID) + index,
            // A heartbeat with the broker's real epoch could fence it.
            "broker_epoch" if api != ApiKey::BrokerHeartbeat => state.broker_epoch,
            "voter_id" => CONTROLLER_ID.into(),
            "port" => state.controller_port.into(),
            "producer_id" if api == ApiKey::WriteTxnMarkers => 2 * UNKNOWN_INDEX + index,
            "producer_id" | "v3_and_below_producer_id" => state.producer_id + index,
            "generation_id" | "member_epoch" | "share_session_epoch" => self.member.epoch.into(),
            "session_timeout_ms" | "rebalance_timeout_ms" | "timeout_ms" => LONG_TIMEOUT_MS.into(),
            "session_epoch" | "max_wait_ms" | "leader_epoch" | "partition_epoch" => 0,
            "replica_id" | "current_leader_epoch" | "timestamp" | "acks" => -1,
            "max_bytes" | "partition_max_bytes" => 1 << 20,
            "max_records" | "batch_size" => 100,
            // Groups: unlike topics, they have a configuration whether or not they exist.
            "resource_type" if api == ApiKey::DescribeConfigs && self.case.shape == Shape::Unknown => 32,
            // Topics, in both configurations and ACLs.
            "resource_type" | "resource_types" | "resource_type_filter" => 2,
            // LITERAL, READ and ALLOW.
            "resource_pattern_type" | "pattern_type_filter" | "operation" | "permission_type" => 3,
            "mechanism" | "acknowledge_types" | "delivery_count" => 1,
            "iterations" => 4_096,
            "value" => 1_000_000_000,
            _ => match field.default {
                Some(default) => default.parse().unwrap_or(i32::MAX.into()),
                None if super::encode::element_kind(field.kind).is_some() => index,
                None => 0,
            },
        }
    }
}
