//! Carries out the steps of a script. Each has taken effect exactly once when it ends.

use std::collections::BTreeMap;

use client::admin::configs::{self, Change, Resource, ResourceKind};
use client::admin::topics::{self, NewTopic};
use client::admin::{groups, partitions};
use client::{ClientError, Cluster};
use model::ErrorCode;

use super::script::{COMPACTED, DAY_MS, GROUP, Step};
use crate::clients::{Client, PRODUCE_VERSION, new_batch, produce, produce_request};
use crate::plan::settings;
use crate::random::pause;
use crate::world::{World, eventually};

const SEGMENT_BYTES: usize = 1_000;
const RECORDS_PER_BATCH: i32 = 2;

pub(super) struct Player<'a> {
    world: &'a World,
    client: Client,
    /// The one producer's next sequence numbers. As in librdkafka, they continue in a recreated topic.
    sequences: BTreeMap<&'static str, i32>,
    ends: BTreeMap<&'static str, i64>,
}

impl<'a> Player<'a> {
    pub(super) fn new(world: &'a World) -> Self {
        Self { world, client: world.client(), sequences: BTreeMap::new(), ends: BTreeMap::new() }
    }

    pub(super) async fn play(&mut self, step: &Step) {
        self.client = self.world.client();
        let client = &self.client;
        match *step {
            Step::Create(topic, ref replicas) => self.create(topic, replicas).await,
            Step::Delete(topic) => {
                let delete = async |cluster: &Cluster| topics::delete(cluster, &[topic]).await?.remove(0).1;
                client
                    .retry(async |cluster| or_done(delete(cluster).await, ErrorCode::UnknownTopicOrPartition))
                    .await;
            }
            Step::Write { topic, key, age_days } => self.write(topic, key, age_days).await,
            Step::Configure(topic, key, ref value) => {
                let change = (key.to_owned(), Change::Set, Some(value.clone()));
                let changes = [(Resource::new(ResourceKind::Topic, topic), vec![change])];
                client
                    .retry(async |cluster| configs::alter(cluster, &changes, false).await.remove(0).1)
                    .await;
            }
            Step::Trim(topic) => {
                let end = [(topic.to_owned(), 0, self.ends[topic])];
                client.retry(async |cluster| topics::delete_records(cluster, &end).await.remove(0)).await;
            }
            Step::Move(topic, ref replicas) => self.reassign(topic, replicas).await,
            Step::Commit(topic) => {
                let end = [(topic.to_owned(), 0, self.ends[topic])];
                client.retry(async |cluster| groups::commit(cluster, GROUP, &end).await?.remove(0).1).await;
            }
            Step::Idle => pause(10_000..=10_000).await,
        }
        if matches!(step, Step::Create(..) | Step::Configure(..) | Step::Move(..)) {
            // Lets every broker apply the change.
            pause(1_000..=1_000).await;
        }
    }

    async fn create(&mut self, topic: &'static str, replicas: &[i32]) {
        let mut configs = settings(&[("internal.segment.bytes", &SEGMENT_BYTES.to_string())]);
        configs.extend(if topic == COMPACTED {
            settings(&[
                ("cleanup.policy", "compact"),
                ("max.compaction.lag.ms", "3000"),
                ("delete.retention.ms", "1000"),
            ])
        } else {
            settings(&[("retention.ms", &(2 * DAY_MS).to_string()), ("local.retention.ms", "1000")])
        });
        let new = [NewTopic {
            name: topic.to_owned(),
            assignments: vec![replicas.to_vec()],
            configs: configs.into_iter().collect(),
            ..NewTopic::default()
        }];
        let create =
            async |cluster: &Cluster| topics::create(cluster, &new, false).await?.remove(0).1.map(drop);
        self.client
            .retry(async |cluster| or_done(create(cluster).await, ErrorCode::TopicAlreadyExists))
            .await;
        self.ends.insert(topic, 0);
    }

    async fn write(&mut self, topic: &'static str, key: u64, age_days: i64) {
        let sequence = self.sequences.entry(topic).or_default();
        let (mut batch, timestamp) = (new_batch((1, 0), *sequence), client::now_ms() - age_days * DAY_MS);
        *sequence += RECORDS_PER_BATCH;
        for (key, value) in [(key, Some(&[0; SEGMENT_BYTES / 2][..])), (key + 1, None)] {
            batch.push(
                timestamp,
                Some(&key.to_be_bytes()),
                value,
                &[("id", Some(&self.world.new_id().to_be_bytes()))],
            );
        }
        let request = produce_request(topic, 0, batch.build());
        let send = async |cluster: &Cluster| {
            let sent = produce(cluster, cluster.leader(topic, 0).await?, PRODUCE_VERSION, &request).await;
            sent.inspect_err(|error| assert_ne!(error.code(), Some(ErrorCode::OutOfOrderSequenceNumber)))
        };
        self.ends.insert(topic, self.client.retry(send).await + i64::from(RECORDS_PER_BATCH));
    }

    async fn reassign(&self, topic: &str, replicas: &[i32]) {
        let moves = [(topic.to_owned(), 0, Some(replicas.to_vec()))];
        self.client.retry(async |cluster| partitions::reassign(cluster, &moves).await?.remove(0).1).await;
        let has_ended = async || {
            let ongoing = self.client.retry(partitions::reassignments).await;
            if ongoing.is_empty() { Ok(()) } else { Err(format!("{ongoing:?}")) }
        };
        eventually("the move", has_ended).await;
    }
}

/// Accepts the error that shows that an earlier attempt has succeeded.
fn or_done(result: Result<(), ClientError>, done: ErrorCode) -> Result<(), ClientError> {
    result.or_else(|error| if error.code() == Some(done) { Ok(()) } else { Err(error) })
}
