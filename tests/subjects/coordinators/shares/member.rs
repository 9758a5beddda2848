//! A share group member driven by individual requests.

use model::{ErrorCode, Uuid};
use protocol::Records;
use protocol::messages::share_acknowledge::{
    AcknowledgePartition, AcknowledgeTopic, AcknowledgementBatch as ToAcknowledge, ShareAcknowledgeRequest,
};
use protocol::messages::share_fetch::{
    AcknowledgementBatch, FetchPartition, FetchTopic, PartitionData, ShareFetchRequest,
};
use protocol::messages::share_group_heartbeat::ShareGroupHeartbeatRequest;
use testkit::requests::{self, ConfigResource};
use testkit::{RawBatch, RawClient, RawRecord};
use tests::broker_process::BrokerProcess;
use tests::wait::until;

const VERSION: i16 = 2;

pub(super) const ACCEPT: i8 = 1;
pub(super) const RELEASE: i8 = 2;
pub(super) const REJECT: i8 = 3;
pub(super) const RENEW: i8 = 4;

/// First offset, last offset, type.
pub(super) type Ack = (i64, i64, i8);
/// First offset, last offset, delivery count.
pub(super) type Acquired = (i64, i64, i16);

/// Creates a topic with one partition and configures a group to read it from the start.
pub(super) fn topic(broker: &BrokerProcess, name: &str, group: &str, configs: &[(&str, &str)]) -> Uuid {
    let configs = [configs, &[("share.auto.offset.reset", "earliest")]].concat();
    broker.client().set_configs(ConfigResource::Group, group, &configs);
    broker.client().create_topic(requests::topic(name, 1, 1))
}

/// Produces one batch with a record for each letter of `keys`, keyed by that letter.
pub(super) fn produce(broker: &BrokerProcess, topic: &str, keys: &str) {
    let values: Vec<String> = keys.chars().map(String::from).collect();
    let values: Vec<&str> = values.iter().map(String::as_str).collect();
    let mut batch = RawBatch::of(&values, 1_000);
    for (record, value) in batch.records.iter_mut().zip(&values) {
        *record = RawRecord { key: Some(value.as_bytes().to_vec()), ..std::mem::take(record) };
    }
    broker.client().produce(topic, 0, batch);
}

#[derive(Debug)]
pub(super) struct Member {
    client: RawClient,
    group: String,
    id: String,
    topic_id: Uuid,
    pub(super) epoch: i32,
    pub(super) request: ShareFetchRequest,
}

impl Member {
    /// Joins the group and waits until the topic is assigned.
    pub(super) fn join(broker: &BrokerProcess, group: &str, id: &str, topic: (&str, Uuid)) -> Self {
        let mut member = Self::non_member(broker, group, id, topic.1);
        let mut heartbeat = ShareGroupHeartbeatRequest {
            group_id: group.into(),
            member_id: id.into(),
            subscribed_topic_names: Some(vec![topic.0.into()]),
            ..ShareGroupHeartbeatRequest::default()
        };
        broker.client().await_group_coordinator(group);
        until("the member has its partition", || {
            let response = member.client.answer(&heartbeat, 1);
            let is_joined = response.error_code == 0;
            if is_joined {
                heartbeat.member_epoch = response.member_epoch;
            }
            response.assignment.is_some_and(|assignment| !assignment.topic_partitions.is_empty())
        });
        member
    }

    /// Returns a client that fetches without joining the group.
    pub(super) fn non_member(broker: &BrokerProcess, group: &str, id: &str, topic_id: Uuid) -> Self {
        let request = ShareFetchRequest {
            max_wait_ms: 20_000,
            min_bytes: 1,
            max_records: 100,
            batch_size: 100,
            ..ShareFetchRequest::default()
        };
        let (group, id) = (group.to_owned(), id.to_owned());
        Self { client: broker.connect(), group, id, topic_id, epoch: 0, request }
    }

    /// Fetches, and returns the partition's data or the top-level error.
    pub(super) fn ask(&mut self, acks: &[Ack]) -> Result<PartitionData, ErrorCode> {
        let partition = FetchPartition {
            acknowledgement_batches: acks
                .iter()
                .map(|(first_offset, last_offset, kind)| AcknowledgementBatch {
                    first_offset: *first_offset,
                    last_offset: *last_offset,
                    acknowledge_types: vec![*kind],
                    ..AcknowledgementBatch::default()
                })
                .collect(),
            ..FetchPartition::default()
        };
        let is_named = self.epoch == 0 || !acks.is_empty();
        let partitions = if is_named { vec![partition] } else { Vec::new() };
        let request = ShareFetchRequest {
            group_id: Some(self.group.as_str().into()),
            member_id: Some(self.id.as_str().into()),
            share_session_epoch: self.epoch,
            topics: vec![FetchTopic { topic_id: self.topic_id, partitions, ..FetchTopic::default() }],
            ..self.request.clone()
        };
        let response = self.client.answer(&request, VERSION);
        if response.error_code != 0 {
            return Err(ErrorCode::from_code(response.error_code));
        }
        self.epoch += 1;
        Ok(response.responses.into_iter().flat_map(|topic| topic.partitions).next().unwrap_or_default())
    }

    /// Fetches and returns the acquired records. The acknowledgements must succeed.
    pub(super) fn fetch(&mut self, acks: &[Ack]) -> Vec<Acquired> {
        let data = self.ask(acks).expect("no error");
        assert_eq!((data.error_code, data.acknowledge_error_code), (0, 0), "{data:?}");
        let has_records = matches!(&data.records, Records::Bytes(records) if !records.is_empty());
        assert_eq!(has_records, !data.acquired_records.is_empty());
        data.acquired_records.iter().map(|it| (it.first_offset, it.last_offset, it.delivery_count)).collect()
    }

    /// Fetches from the topic's first `count` partitions without waiting, and returns those that gave records.
    pub(super) fn fetch_partitions(&mut self, count: i32) -> Vec<i32> {
        let partitions =
            (0..count).map(|partition_index| FetchPartition { partition_index, ..FetchPartition::default() });
        let request = ShareFetchRequest {
            group_id: Some(self.group.as_str().into()),
            member_id: Some(self.id.as_str().into()),
            share_session_epoch: self.epoch,
            max_wait_ms: 0,
            topics: vec![FetchTopic {
                topic_id: self.topic_id,
                partitions: partitions.collect(),
                ..FetchTopic::default()
            }],
            ..self.request.clone()
        };
        let response = self.client.answer(&request, VERSION);
        assert_eq!(response.error_code, 0);
        self.epoch += 1;
        let partitions = response.responses.into_iter().flat_map(|topic| topic.partitions);
        partitions.filter(|it| !it.acquired_records.is_empty()).map(|it| it.partition_index).collect()
    }

    /// Like [`Self::fetch`], but does not wait for records.
    pub(super) fn fetch_at_once(&mut self, acks: &[Ack]) -> Vec<Acquired> {
        let wait = std::mem::replace(&mut self.request.max_wait_ms, 0);
        let fetched = self.fetch(acks);
        self.request.max_wait_ms = wait;
        fetched
    }

    /// Acknowledges without fetching.
    pub(super) fn acknowledge(&mut self, acks: &[Ack]) -> Result<(), ErrorCode> {
        let batches = acks.iter().map(|(first_offset, last_offset, kind)| ToAcknowledge {
            first_offset: *first_offset,
            last_offset: *last_offset,
            acknowledge_types: vec![*kind],
            ..ToAcknowledge::default()
        });
        let partition = AcknowledgePartition {
            acknowledgement_batches: batches.collect(),
            ..AcknowledgePartition::default()
        };
        let topic = AcknowledgeTopic {
            topic_id: self.topic_id,
            partitions: vec![partition],
            ..AcknowledgeTopic::default()
        };
        let request = ShareAcknowledgeRequest {
            group_id: Some(self.group.as_str().into()),
            member_id: Some(self.id.as_str().into()),
            share_session_epoch: self.epoch,
            is_renew_ack: acks.iter().any(|(_, _, kind)| *kind == RENEW),
            topics: vec![topic],
            ..ShareAcknowledgeRequest::default()
        };
        let response = self.client.answer(&request, VERSION);
        if response.error_code != 0 {
            return Err(ErrorCode::from_code(response.error_code));
        }
        self.epoch += 1;
        match response.responses[0].partitions[0].error_code {
            0 => Ok(()),
            code => Err(ErrorCode::from_code(code)),
        }
    }
}
