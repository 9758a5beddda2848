//! Writes records without retries, and checks that those which were acknowledged are kept.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use client::{ClientError, Cluster};
use model::BatchBuilder;
use protocol::messages::produce::ProduceRequest;

use crate::clients::{PRODUCE_VERSION, connect, fetch, produce, produce_request};
use crate::world::{World, eventually};

/// The default of real clients.
const REQUEST_TIMEOUT_MS: u16 = 30_000;

/// The acknowledged records of one topic.
pub(super) struct Written<'a> {
    world: &'a World,
    topic: &'static str,
    acks: i16,
    /// Each record's partition and offset, by its id.
    records: RefCell<BTreeMap<u64, (i32, i64)>>,
}

/// Returns a client with its own connections.
pub(super) fn new_producer(world: &World) -> Arc<Cluster> {
    connect(&world.plan.brokers, Duration::from_millis(REQUEST_TIMEOUT_MS.into()))
}

impl<'a> Written<'a> {
    pub(super) fn new(world: &'a World, topic: &'static str, acks: i16) -> Self {
        Self { world, topic, acks, records: RefCell::default() }
    }

    pub(super) fn count(&self) -> usize {
        self.records.borrow().len()
    }

    /// Sends one record with a value of `bytes`.
    pub(super) async fn write(
        &self,
        producer: &Cluster,
        partition: i32,
        bytes: usize,
    ) -> Result<(), ClientError> {
        let id = self.world.new_id();
        let mut batch = BatchBuilder::new();
        batch.push(client::now_ms(), None, Some(&vec![id as u8; bytes]), &[("id", Some(&id.to_be_bytes()))]);
        let request = produce_request(self.topic, partition, batch.build());
        let request = ProduceRequest { acks: self.acks, timeout_ms: REQUEST_TIMEOUT_MS.into(), ..request };
        let leader = producer.leader(self.topic, partition).await?;
        let offset = produce(producer, leader, PRODUCE_VERSION, &request).await?;
        self.records.borrow_mut().insert(id, (partition, offset));
        Ok(())
    }

    /// Fails unless a consumer finds each acknowledged record at its offset.
    pub(super) async fn check(&self) {
        let records = self.records.borrow().clone();
        assert!(!records.is_empty(), "nothing was written to {}", self.topic);
        let mut found = BTreeMap::new();
        let mut positions: BTreeMap<i32, i64> = BTreeMap::new();
        let cluster = new_producer(self.world);
        for (id, (partition, offset)) in records {
            let position = positions.entry(partition).or_default();
            while *position <= offset {
                let read = async || {
                    let leader =
                        cluster.leader(self.topic, partition).await.map_err(|error| error.to_string())?;
                    let fetched = fetch(&cluster, leader, (self.topic, partition), *position).await;
                    let fetched = fetched.map_err(|error| error.to_string())?;
                    if fetched.records.is_empty() {
                        Err(format!("the log ends at {position}"))
                    } else {
                        Ok(fetched)
                    }
                };
                let fetched = eventually("an acknowledged record", read).await;
                found.extend(fetched.records.iter().map(|seen| ((partition, seen.offset), seen.id)));
                *position = fetched.offsets.end;
            }
            let found = found.get(&(partition, offset));
            assert_eq!(
                found,
                Some(&id),
                "the acknowledged record at {offset} of {}-{partition} is lost",
                self.topic
            );
        }
    }
}
