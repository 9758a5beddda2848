//! ListOffsets, versions 0 to 11.
//!
//! Looks up an offset by timestamp, or by one of the special values: −1 latest, −2 earliest, −3 maximum
//! timestamp (since version 7), −4 earliest local (8), −5 latest tiered (9), −6 earliest pending upload (11).
//!
//! Version 2 added the isolation level, version 4 the leader epoch, version 5 a distinct error for a new
//! leader that does not know its end offset yet, and version 10 a timeout for lookups in remote storage.
//!
//! Version 0 returns a list of offsets. Kafka 3 lists the starts of segments, and compares a timestamp with the files' modification
//! times. Here the list has the exact offset, and then the log start offset.
//!
//! The maximum timestamp covers only the records on the broker's disk, as in Apache Kafka.
//!
//! A private tagged field asks what other retention limits would delete.

use std::collections::{BTreeSet, HashMap};
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

use config::keys;
use futures_util::{StreamExt, stream};
use model::{ErrorCode, LeaderEpoch, Offset, clamp};
use network::file_work;
use node::clock;
use node::context::RequestContext;
use node::reader::LookupError;
use node::responses::entries::retain_first;
use protocol::legacy::{MAX_NUM_OFFSETS, OLD_STYLE_OFFSETS};
use protocol::messages::list_offsets::{
    ListOffsetsPartition, ListOffsetsPartitionResponse, ListOffsetsRequest, ListOffsetsResponse,
    ListOffsetsTopic, ListOffsetsTopicResponse,
};
use protocol::{Str, tags};
use replication::{FetchIsolation, Partition, PartitionError};
use security::acl::{Operation, ResourceType};
use storage::log::{TimeLookup, TimestampOffset};
use tokio::time::{Instant, timeout_at};

use super::fetch::is_isolation_level;
use crate::retention_forecast;

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=11;

const LEADER_EPOCH_SINCE: i16 = 4;
const OFFSET_NOT_AVAILABLE_SINCE: i16 = 5;
/// The replica id of consumers.
const CONSUMER: i32 = -1;
const LATEST: i64 = -1;
const EARLIEST: i64 = -2;
const MAX_TIMESTAMP: i64 = -3;
const EARLIEST_LOCAL: i64 = -4;
const LATEST_TIERED: i64 = -5;
const EARLIEST_PENDING_UPLOAD: i64 = -6;

/// Longest wait for a single replica to flush. As in Kafka, a record acknowledged with `acks=1` counts even
/// if it is not on disk yet.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(1);

/// Number of concurrent remote storage lookups per request.
const LOOKUPS_MAX: usize = 10;
/// Largest margin by which the response precedes the client's timeout.
const TIMEOUT_MARGIN_MS_MAX: i64 = 1_000;

pub(super) async fn handle(context: RequestContext, request: ListOffsetsRequest) -> ListOffsetsResponse {
    let begun = Instant::now();
    for (partition, end) in written(&context, &request) {
        // Ignore the result: the response reports whatever is committed by then.
        drop(partition.wait_for_high_watermark(end, begun + FLUSH_TIMEOUT).await);
    }
    let remote = remote_lookups(&context, &request, begun).await;
    file_work::run(move || answer(&context, request, &remote)).await
}

/// Results of timestamp lookups in tiered partitions, by topic and partition.
type RemoteLookups = HashMap<(Str, i32), Result<Option<TimestampOffset>, ErrorCode>>;

async fn remote_lookups(
    context: &RequestContext,
    request: &ListOffsetsRequest,
    begun: Instant,
) -> RemoteLookups {
    let reader = &context.node.reader;
    let timeout_ms = match request.timeout_ms {
        requested if requested > 0 => i64::from(requested),
        _ => context.node.live.broker_number(keys::REMOTE_LIST_OFFSETS_REQUEST_TIMEOUT_MS),
    };
    let wait_ms = timeout_ms - (timeout_ms / 10).min(TIMEOUT_MARGIN_MS_MAX);
    let deadline = begun + clamp::timeout(wait_ms);
    let isolation = isolation(context, request);
    let lookups = by_time(context, request).into_iter().map(|(key, partition, requested)| async move {
        let (timestamp, epoch) = requested;
        let find = reader.find_by_timestamp(&partition, timestamp, isolation, epoch);
        let found = match timeout_at(deadline, find).await {
            Ok(found) => found.map_err(|error| {
                if let LookupError::Remote(error) = &error {
                    tracing::warn!(partition = %partition.id(), %error, "failed to look up a timestamp in remote storage");
                }
                context.keep_reason(model::ApiError::new(error.error_code(), error.to_string()))
            }),
            Err(_) => Err(ErrorCode::RequestTimedOut),
        };
        (key, found)
    });
    stream::iter(lookups).buffer_unordered(LOOKUPS_MAX).collect().await
}

type ByTime = ((Str, i32), Arc<Partition>, (i64, LeaderEpoch));

/// Returns the tiered partitions for which the request has a timestamp.
fn by_time(context: &RequestContext, request: &ListOffsetsRequest) -> Vec<ByTime> {
    let mut found = Vec::new();
    for topic in &request.topics {
        let local = context.node.replicas.topic(&topic.name);
        let Some(local) = local.filter(|local| local.config().tiered.is_some()) else { continue };
        if !context.may(ResourceType::Topic, &topic.name) {
            continue;
        }
        for requested in topic.partitions.iter().filter(|requested| requested.timestamp >= 0) {
            let Some(partition) = local.partition(requested.partition_index) else { continue };
            let time = (requested.timestamp, LeaderEpoch(requested.current_leader_epoch));
            found.push(((topic.name.clone(), requested.partition_index), partition, time));
        }
    }
    // A repeated partition is refused later, so one lookup for it is already more than needed.
    retain_first(&mut found, |(key, ..)| key.clone());
    found
}

fn written(context: &RequestContext, request: &ListOffsetsRequest) -> Vec<(Arc<Partition>, Offset)> {
    if isolation(context, request) == FetchIsolation::LogEnd {
        return Vec::new();
    }
    let for_topic = |topic: &ListOffsetsTopic| {
        let local = context.node.replicas.topic(&topic.name);
        let needs_end =
            |requested: &&ListOffsetsPartition| !matches!(requested.timestamp, EARLIEST | EARLIEST_LOCAL);
        let requested = topic.partitions.iter().filter(needs_end);
        let partitions =
            requested.filter_map(|requested| local.as_ref()?.partition(requested.partition_index));
        let ends = partitions.filter_map(|partition| partition.commit_written().map(|end| (partition, end)));
        ends.collect::<Vec<_>>()
    };
    // Committing starts a flush, which an unauthorized client must not cause.
    let is_allowed = |topic: &&ListOffsetsTopic| {
        context.may_quietly(Operation::Describe, ResourceType::Topic, &topic.name)
    };
    request.topics.iter().filter(is_allowed).flat_map(for_topic).collect()
}

fn answer(
    context: &RequestContext,
    request: ListOffsetsRequest,
    remote: &RemoteLookups,
) -> ListOffsetsResponse {
    if !is_isolation_level(request.isolation_level) {
        return refused_all(context, request);
    }
    let isolation = isolation(context, &request);
    let mut counts: HashMap<Str, HashMap<i32, usize>> = HashMap::new();
    for topic in &request.topics {
        let counts = counts.entry(topic.name.clone()).or_default();
        for partition in &topic.partitions {
            *counts.entry(partition.partition_index).or_default() += 1;
        }
    }
    let topics = request.topics.into_iter().filter(|topic| !topic.partitions.is_empty()).map(|topic| {
        let local = context.node.replicas.topic(&topic.name);
        let is_allowed = context.may(ResourceType::Topic, &topic.name);
        let counts = counts.get(&topic.name);
        let answer = |requested: &ListOffsetsPartition| {
            if !is_allowed {
                return refused(requested, ErrorCode::TopicAuthorizationFailed);
            }
            if counts
                .and_then(|counts| counts.get(&requested.partition_index))
                .is_some_and(|count| *count > 1)
            {
                return refused(requested, ErrorCode::InvalidRequest);
            }

            match local.as_ref().and_then(|local| local.partition(requested.partition_index)) {
                Some(partition) => {
                    let remote = remote.get(&(topic.name.clone(), requested.partition_index));
                    let look_up =
                        if context.api_version == OLD_STYLE_OFFSETS.version { look_up_list } else { look_up };
                    let mut found = look_up(context, &partition, requested, isolation, remote);
                    if let Some(limits) = requested.unknown_tags.read(tags::RETENTION_LIMITS)
                        && let Some(forecast) = retention_forecast::of(&context.node, &partition, limits)
                    {
                        found.unknown_tags.set(tags::RETENTION_FORECAST, &forecast);
                    }
                    found
                }
                None => refused(requested, ErrorCode::UnknownTopicOrPartition),
            }
        };
        // A partition that is listed twice gets one result.
        let mut answered = BTreeSet::new();
        let once = topic.partitions.iter().filter(|requested| answered.insert(requested.partition_index));
        let partitions = once.map(answer).collect();
        ListOffsetsTopicResponse { name: topic.name.clone(), partitions, ..Default::default() }
    });
    ListOffsetsResponse { topics: topics.collect(), ..ListOffsetsResponse::default() }
}

/// Returns how far the client may look. A replica id other than −1 asks for the log end offset, as replicas and
/// debugging tools do. A client without ClusterAction is treated as a consumer whatever id it sends.
fn isolation(context: &RequestContext, request: &ListOffsetsRequest) -> FetchIsolation {
    let is_replica = request.replica_id != CONSUMER && context.may_on_cluster(Operation::ClusterAction);
    match (is_replica, request.isolation_level) {
        (true, _) => FetchIsolation::LogEnd,
        (_, 1) => FetchIsolation::TxnCommitted,
        _ => FetchIsolation::HighWatermark,
    }
}

/// Builds Kafka's response to an unknown isolation level.
fn refused_all(context: &RequestContext, request: ListOffsetsRequest) -> ListOffsetsResponse {
    let error = context.unknown_error(format!("isolation level {} does not exist", request.isolation_level));
    let topics = request.topics.into_iter().map(|topic| {
        let refuse = |requested| refused(requested, error);
        let partitions = topic.partitions.iter().map(refuse).collect();
        ListOffsetsTopicResponse { name: topic.name, partitions, ..Default::default() }
    });
    ListOffsetsResponse { topics: topics.collect(), ..ListOffsetsResponse::default() }
}

/// Returns the first version that allows this timestamp value.
fn version_of(timestamp: i64) -> Option<i16> {
    Some(match timestamp {
        EARLIEST_PENDING_UPLOAD => 11,
        LATEST_TIERED => 9,
        EARLIEST_LOCAL => 8,
        MAX_TIMESTAMP => 7,
        LATEST | EARLIEST | 0.. => 0,
        _ => return None,
    })
}

fn look_up(
    context: &RequestContext,
    partition: &Partition,
    requested: &ListOffsetsPartition,
    isolation: FetchIsolation,
    by_time: Option<&Result<Option<TimestampOffset>, ErrorCode>>,
) -> ListOffsetsPartitionResponse {
    match version_of(requested.timestamp) {
        Some(version) if version <= context.api_version => {}
        _ => return refused(requested, ErrorCode::UnsupportedVersion),
    }
    // This checks leadership and the leader epoch for both tiers.
    let found = find(partition, requested, isolation);
    let found = match (found, by_time) {
        (Ok(_), Some(Ok(Some(first)))) => Ok(*first),
        (Ok(_), Some(Err(error))) => return refused(requested, *error),
        (found, _) => found,
    };
    match found {
        Ok(found) => ListOffsetsPartitionResponse {
            partition_index: requested.partition_index,
            timestamp: found.timestamp,
            offset: found.offset.0,
            // Earlier versions cannot encode it.
            leader_epoch: if context.api_version >= LEADER_EPOCH_SINCE { found.leader_epoch.0 } else { -1 },
            ..Default::default()
        },
        Err(PartitionError::EndUnknown) if context.api_version < OFFSET_NOT_AVAILABLE_SINCE => {
            refused(requested, ErrorCode::LeaderNotAvailable)
        }
        Err(error) => refused(requested, error.error_code()),
    }
}

/// Like [`look_up`], for version 0.
fn look_up_list(
    context: &RequestContext,
    partition: &Partition,
    requested: &ListOffsetsPartition,
    isolation: FetchIsolation,
    by_time: Option<&Result<Option<TimestampOffset>, ErrorCode>>,
) -> ListOffsetsPartitionResponse {
    // Read before the search, so that a record which is appended meanwhile lies after this end.
    let bounds = partition.offsets(LeaderEpoch::NONE, clock::now());
    let found = look_up(context, partition, requested, isolation, by_time);
    let bounds = match bounds {
        _ if found.error_code != 0 => return found,
        Ok(bounds) => bounds,
        Err(error) => return refused(requested, error.error_code()),
    };
    let offset = if found.offset < 0 { bounds.upper_bound(isolation).0 } else { found.offset };
    let mut offsets = vec![offset, bounds.log_start_offset.0];
    offsets.dedup();
    offsets.truncate(clamp::limit(MAX_NUM_OFFSETS.get(&requested.unknown_tags)));
    ListOffsetsPartitionResponse {
        partition_index: requested.partition_index,
        unknown_tags: OLD_STYLE_OFFSETS.to_tags(&offsets),
        ..Default::default()
    }
}

fn find(
    partition: &Partition,
    requested: &ListOffsetsPartition,
    isolation: FetchIsolation,
) -> Result<TimestampOffset, PartitionError> {
    let (epoch, now) = (LeaderEpoch(requested.current_leader_epoch), clock::now());
    let (_, leader_epoch) = partition.leader();
    let at = |offset: Offset, leader_epoch| TimestampOffset { offset, timestamp: -1, leader_epoch };
    let nothing = at(Offset::NONE, LeaderEpoch::NONE);
    match requested.timestamp {
        LATEST => {
            let offsets = partition.offsets(epoch, now)?;
            Ok(at(offsets.known_upper_bound(isolation)?, leader_epoch))
        }
        EARLIEST | EARLIEST_LOCAL => partition.with_log(epoch, now, |log, offsets| {
            let is_local = requested.timestamp == EARLIEST_LOCAL;
            let start = if is_local { offsets.local_log_start_offset } else { offsets.log_start_offset };
            Ok(at(start, log.epoch_for_offset(start).unwrap_or(leader_epoch)))
        }),
        MAX_TIMESTAMP => {
            let found = partition.find_offset(&mut TimeLookup::of_max_timestamp(), isolation, epoch, now)?;
            Ok(found.unwrap_or(nothing))
        }
        LATEST_TIERED | EARLIEST_PENDING_UPLOAD => partition.with_log(epoch, now, |log, offsets| {
            let offset = match log.copied_up_to() {
                None => return Ok(nothing),
                Some(end) if end > Offset::ZERO && requested.timestamp == LATEST_TIERED => {
                    // The record may have been deleted since, along with its epoch.
                    let last = Offset(end.0 - 1);
                    return Ok(at(last, log.epoch_for_offset(last).unwrap_or(LeaderEpoch::NONE)));
                }
                Some(end) if end > Offset::ZERO => end.max(offsets.log_start_offset),
                // Nothing has been copied, or the copied offset is not known yet.
                Some(_) if requested.timestamp == LATEST_TIERED => return Ok(nothing),
                Some(_) if offsets.log_start_offset < offsets.local_log_start_offset => return Ok(nothing),
                Some(_) => offsets.log_start_offset,
            };
            Ok(at(offset, log.epoch_for_offset(offset).unwrap_or(leader_epoch)))
        }),
        timestamp => {
            let found =
                partition.find_offset(&mut TimeLookup::at_or_after(timestamp), isolation, epoch, now)?;
            Ok(found.unwrap_or(nothing))
        }
    }
}

fn refused(requested: &ListOffsetsPartition, error: ErrorCode) -> ListOffsetsPartitionResponse {
    ListOffsetsPartitionResponse {
        partition_index: requested.partition_index,
        error_code: error.code(),
        ..Default::default()
    }
}
