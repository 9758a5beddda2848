//! The task that sends batches to the leaders of their partitions.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use model::{BrokerId, ErrorCode, clamp};
use protocol::Records;
use protocol::messages::produce::{
    PartitionProduceData, PartitionProduceResponse, ProduceRequest, ProduceResponse, TopicProduceData,
    TopicProduceResponse,
};
use tokio::task::JoinSet;
use tokio::time::Instant;

use super::identity::PRODUCE_VERSION_MAX;
use super::queues::Batch;
use super::{Key, Shared};
use crate::ClientError;
use crate::cluster::Target;

/// Backoff before a batch is retried.
const PAUSE: Duration = Duration::from_millis(50);
/// Requests that a multiplexed producer has in flight to one leader. Records that arrive meanwhile share the next request, which
/// replaces a linger time.
const MULTIPLEXED_IN_FLIGHT_MAX: usize = 2;

pub(super) async fn run(shared: Arc<Shared>) {
    let mut requests = JoinSet::new();
    let mut in_flight: BTreeMap<BrokerId, usize> = BTreeMap::new();
    loop {
        let is_full =
            |leader| in_flight.get(&leader).is_some_and(|count| *count >= MULTIPLEXED_IN_FLIGHT_MAX);
        let may_send = |key: &Key| {
            !(shared.is_multiplexed && shared.cluster.known_leader(&key.0, key.1).is_some_and(is_full))
        };
        let (ready, wake_at) = shared.queues.lock().take(&shared.options, Instant::now(), may_send);
        let mut by_leader: BTreeMap<Option<BrokerId>, Vec<(Key, Batch)>> = BTreeMap::new();
        for (key, batch) in ready {
            by_leader.entry(shared.cluster.known_leader(&key.0, key.1)).or_default().push((key, batch));
        }
        for (leader, batches) in by_leader {
            if let Some(leader) = leader {
                *in_flight.entry(leader).or_default() += 1;
            }
            let shared = Arc::clone(&shared);
            requests.spawn(async move {
                send(&shared, leader, batches).await;
                leader
            });
        }
        let wake = async {
            match wake_at {
                Some(at) => tokio::time::sleep_until(at).await,
                None => std::future::pending().await,
            }
        };
        tokio::select! {
            () = shared.work.notified() => {}
            Some(ended) = requests.join_next() => match ended {
                Ok(Some(leader)) => { in_flight.entry(leader).and_modify(|count| *count = count.saturating_sub(1)); }
                Ok(None) => {}
                // The leader of a request that panicked is unknown, and must not stay blocked.
                Err(_) => in_flight.clear(),
            },
            () = wake => {}
        }
    }
}

/// Sends one Produce request. If the leader is unknown, looks up that of the first partition and requeues the
/// other batches.
async fn send(shared: &Shared, leader: Option<BrokerId>, mut batches: Vec<(Key, Batch)>) {
    if shared.is_multiplexed {
        batches = fail_undeliverable(shared, batches).await;
    }
    if leader.is_none() && batches.len() > 1 {
        let mut queues = shared.queues.lock();
        batches.drain(1..).for_each(|(key, batch)| queues.put_back(&key, batch, Instant::now() + PAUSE));
        // The lookup may wait for an election, which must not delay the other partitions.
        shared.work.notify_one();
    }
    let answers = if batches.is_empty() { Vec::new() } else { exchange(shared, leader, &mut batches).await };
    for ((key, batch), answer) in batches.into_iter().zip(answers) {
        let now = Instant::now();
        let code = answer.as_ref().err().and_then(ClientError::code);
        let may_pass_in_parts = is_too_large(code) || is_invalid_record(code) && batch.has_several_groups();
        if may_pass_in_parts && let Some(halves) = batch.halves(&key, &shared.options) {
            shared.queues.lock().put_back_halves(&key, halves, now);
            continue;
        }
        match answer {
            Ok(offset) => shared.queues.lock().settle(&key, &batch, Ok(offset)),
            // An earlier attempt was written, but its response was lost.
            Err(_) if code == Some(ErrorCode::DuplicateSequenceNumber) => {
                shared.queues.lock().settle(&key, &batch, Ok(-1));
            }
            Err(error) if is_transient(&error) && now < batch.opened + shared.options.delivery_timeout => {
                shared.cluster.forget_topic(&key.0);
                shared.queues.lock().put_back(&key, batch, now + PAUSE);
            }
            Err(error) => fail(shared, &key, &batch, error),
        }
    }
    shared.settled.notify_waiters();
}

/// Fails the batches that have expired in their queue, or whose topic is deleted or denied. Returns the others.
async fn fail_undeliverable(shared: &Shared, batches: Vec<(Key, Batch)>) -> Vec<(Key, Batch)> {
    let mut deliverable = Vec::with_capacity(batches.len());
    for (key, batch) in batches {
        let error = if batch.built.is_none() && batch.opened.elapsed() >= shared.options.delivery_timeout {
            let message = Some("earlier records of the partition could not be written".to_owned());
            let what = format!("records for {}-{}", key.0, key.1);
            Some(ClientError::Refused { code: ErrorCode::RequestTimedOut, message, what })
        } else if shared.cluster.cached_topic(&key.0).is_none() {
            Box::pin(shared.cluster.topic(&key.0)).await.err().filter(|error| {
                matches!(
                    error.code(),
                    Some(ErrorCode::UnknownTopicOrPartition | ErrorCode::TopicAuthorizationFailed)
                )
            })
        } else {
            None
        };
        match error {
            Some(error) => fail(shared, &key, &batch, error),
            None => deliverable.push((key, batch)),
        }
    }
    deliverable
}

/// Completes a batch that has failed permanently, and closes the gap in its partition's sequence numbers.
fn fail(shared: &Shared, key: &Key, batch: &Batch, error: ClientError) {
    let code = error.code();
    let is_rejected = !batch.may_be_written
        && (is_too_large(code)
            || is_invalid_record(code)
            || code == Some(ErrorCode::TopicAuthorizationFailed));
    // Brokers remember every producer ID, so the invalid requests of a server's callers must not cost one each.
    if shared.is_multiplexed && is_rejected && batch.built.is_some() {
        shared.queues.lock().release_sequences(key, batch);
    } else if batch.built.is_some() && shared.identity.transactional_id().is_none() {
        shared.identity.renew();
    }
    shared.queues.lock().settle(key, batch, Err(error));
}

fn is_too_large(code: Option<ErrorCode>) -> bool {
    matches!(code, Some(ErrorCode::MessageTooLarge | ErrorCode::RecordListTooLarge))
}

fn is_invalid_record(code: Option<ErrorCode>) -> bool {
    matches!(code, Some(ErrorCode::InvalidRecord | ErrorCode::InvalidTimestamp))
}

/// Sends the batches and returns one result for each.
async fn exchange(
    shared: &Shared,
    leader: Option<BrokerId>,
    batches: &mut [(Key, Batch)],
) -> Vec<Result<i64, ClientError>> {
    let count = batches.len();
    match try_exchange(shared, leader, batches).await {
        Ok((request, response)) => {
            if response.throttle_time_ms > 0 {
                let until = Instant::now() + clamp::timeout(response.throttle_time_ms);
                shared.queues.lock().throttled_until = Some(until);
            }
            let answers = batches.iter_mut().map(|(key, batch)| {
                let answer = partition_response(key, &request, &response);
                batch.culprit = answer
                    .and_then(|answer| answer.record_errors.iter().map(|error| error.batch_index).min());
                let missing = || ClientError::Invalid(format!("no response for {}-{}", key.0, key.1));
                let result = answer.ok_or_else(missing).and_then(|answer| read(key, answer));
                batch.may_be_written |= result.as_ref().is_err_and(may_follow_append);
                result.map(|offset| if shared.options.acks == 0 { -1 } else { offset })
            });
            answers.collect()
        }
        Err(error) => vec![Err(error); count],
    }
}

async fn try_exchange(
    shared: &Shared,
    leader: Option<BrokerId>,
    batches: &mut [(Key, Batch)],
) -> Result<(ProduceRequest, ProduceResponse), ClientError> {
    let request = request(shared, batches).await?;
    let leader = match (leader, batches.first()) {
        (None, Some((key, _))) => shared.cluster.leader(&key.0, key.1).await?,
        (leader, _) => leader.unwrap_or_default(),
    };
    let version_max = if request.transactional_id.is_some() { PRODUCE_VERSION_MAX } else { i16::MAX };
    let response = shared.cluster.send_at_most(Target::Broker(leader), version_max, &request).await;
    if response.as_ref().is_err_and(may_follow_append) {
        batches.iter_mut().for_each(|(_, batch)| batch.may_be_written = true);
    }
    Ok((request, response?))
}

/// Returns whether a Produce request can fail in this way although the leader has appended its batch.
fn may_follow_append(error: &ClientError) -> bool {
    match error {
        ClientError::Unreachable { .. } | ClientError::UnsupportedVersion { .. } => false,
        ClientError::Disconnected { .. } | ClientError::TimedOut { .. } | ClientError::Invalid(_) => true,
        ClientError::Refused { code, .. } => matches!(
            code,
            ErrorCode::NotLeaderOrFollower
                | ErrorCode::NotEnoughReplicasAfterAppend
                | ErrorCode::RequestTimedOut
                | ErrorCode::KafkaStorageError
                | ErrorCode::UnknownServerError
        ),
    }
}

/// Finds a partition in the response, which identifies topics by name or by ID.
fn partition_response<'a>(
    (name, partition): &Key,
    request: &ProduceRequest,
    response: &'a ProduceResponse,
) -> Option<&'a PartitionProduceResponse> {
    let id = request.topic_data.iter().find(|topic| topic.name == **name)?.topic_id;
    let is_it =
        |topic: &&TopicProduceResponse| topic.name == **name || (!id.is_zero() && topic.topic_id == id);
    let partitions = response.responses.iter().filter(is_it).flat_map(|topic| &topic.partition_responses);
    partitions.into_iter().find(|answer| answer.index == *partition)
}

fn read(key: &Key, answer: &PartitionProduceResponse) -> Result<i64, ClientError> {
    let records = answer.record_errors.iter().filter_map(|error| error.batch_index_error_message.as_deref());
    let message = answer.error_message.as_deref().or_else(|| records.into_iter().next());
    ClientError::check(answer.error_code, message, || format!("records for {}-{}", key.0, key.1))?;
    Ok(answer.base_offset)
}

async fn request(shared: &Shared, batches: &mut [(Key, Batch)]) -> Result<ProduceRequest, ClientError> {
    let identity = shared.identity.current(&shared.cluster).await?;
    let keys: Vec<Key> = batches.iter().map(|(key, _)| key.clone()).collect();
    shared.identity.add(&shared.cluster, &keys).await?;
    let transactional_id = shared.identity.transactional_id();
    let mut topic_data: Vec<TopicProduceData> = Vec::new();
    for (key, batch) in batches {
        let topic_id = shared.cluster.topic(&key.0).await?.id;
        let built = shared.queues.lock().build(key, batch, identity, transactional_id.is_some());
        let partition = PartitionProduceData {
            index: key.1,
            records: Records::Bytes(built),
            ..PartitionProduceData::default()
        };
        match topic_data.iter_mut().find(|topic| topic.name == *key.0) {
            Some(topic) => topic.partition_data.push(partition),
            None => topic_data.push(TopicProduceData {
                name: (&*key.0).into(),
                topic_id,
                partition_data: vec![partition],
                ..TopicProduceData::default()
            }),
        }
    }
    let timeout_ms = clamp::millis_i32(shared.ack_timeout);
    Ok(ProduceRequest {
        transactional_id: transactional_id.map(Into::into),
        // Without a response, the sender could not tell when to send the next request.
        acks: if shared.options.acks == 0 { 1 } else { shared.options.acks },
        timeout_ms,
        topic_data,
        ..ProduceRequest::default()
    })
}

fn is_transient(error: &ClientError) -> bool {
    match error {
        ClientError::Refused { code, .. } => matches!(
            code,
            ErrorCode::NotLeaderOrFollower
                | ErrorCode::LeaderNotAvailable
                | ErrorCode::FencedLeaderEpoch
                | ErrorCode::UnknownTopicOrPartition
                | ErrorCode::UnknownTopicId
                | ErrorCode::InconsistentTopicId
                | ErrorCode::NotEnoughReplicas
                | ErrorCode::NotEnoughReplicasAfterAppend
                | ErrorCode::RequestTimedOut
                | ErrorCode::KafkaStorageError
                | ErrorCode::ConcurrentTransactions
        ),
        other => other.is_of_network(),
    }
}
