//! Expensive requests and clients that hold memory: other clients are still served, and the broker stays within its budget.

mod compute;
mod memory;

use bytes::Bytes;
use protocol::Records;
use protocol::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use testkit::RawBatch;
use tests::broken_batches::NOW;

const MIB: usize = 1 << 20;
const PRODUCE_VERSION: i16 = 7;
const TOPIC: &str = "load";

/// Returns a batch with one record of `len` bytes.
fn batch(len: usize) -> RawBatch {
    RawBatch::of(&[&"x".repeat(len)], NOW)
}

/// Returns a request that appends each of `batches` to partition 0.
fn produce(topic: &str, batches: impl IntoIterator<Item = Bytes>) -> ProduceRequest {
    let partition = |batch| PartitionProduceData { records: Records::Bytes(batch), ..Default::default() };
    let partition_data = batches.into_iter().map(partition).collect();
    let topic = TopicProduceData { name: topic.into(), partition_data, ..Default::default() };
    ProduceRequest { acks: -1, timeout_ms: 120_000, topic_data: vec![topic], ..Default::default() }
}
