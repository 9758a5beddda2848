//! Tests of in-flight records. `a` and `b` are members; offsets are plain numbers.

mod acknowledging;
mod acquiring;
mod beyond_kafka;
mod histories;
mod ledger;
mod long_waits;
mod retry_delay;
mod taking_over;
mod timing_out;
mod waking;

use std::sync::Arc;
use std::time::Duration;

use model::{ErrorCode, Offset};
use tokio::time::Instant;

use super::{
    AcknowledgeBatch, AcknowledgeType, AcquireMode, AcquireOptions, AcquiredRecords, Effect, Fetched,
    FetchedBatch, SharePartition, SharePartitionConfig, StateWrite,
};
use crate::share::{DeliveryState, StateBatch};

const LOCK_MS: u64 = 30_000;

/// A share partition, and a clock.
struct Reader {
    partition: SharePartition,
    now: Instant,
}

fn reader(config: SharePartitionConfig) -> Reader {
    Reader { partition: SharePartition::load(config, Offset(0), &[]).0, now: Instant::now() }
}

/// Builds log batches from their first and last offsets.
fn batches(of: &[(i64, i64)]) -> Vec<FetchedBatch> {
    let batch = |(first, last): &(i64, i64)| FetchedBatch {
        first_offset: Offset(*first),
        last_offset: Offset(*last),
        ..FetchedBatch::default()
    };
    of.iter().map(batch).collect()
}

/// Returns each range's first offset, last offset and delivery count.
fn as_tuples(records: &[AcquiredRecords]) -> Vec<(i64, i64, i16)> {
    records.iter().map(|of| (of.first_offset.0, of.last_offset.0, of.delivery_count)).collect()
}

fn ack(first: i64, last: i64, kind: AcknowledgeType) -> AcknowledgeBatch {
    AcknowledgeBatch { first_offset: Offset(first), last_offset: Offset(last), types: vec![kind] }
}

fn state(first: i64, last: i64, state: DeliveryState, delivery_count: i16) -> StateBatch {
    StateBatch { first_offset: Offset(first), last_offset: Offset(last), state, delivery_count }
}

impl Reader {
    /// Reads `log` at the next fetch offset and acquires the available records.
    fn acquire_with(
        &mut self,
        member: &str,
        acquire_options: AcquireOptions,
        log: &[FetchedBatch],
    ) -> Vec<(i64, i64, i16)> {
        let fetch_offset = self.partition.next_fetch_offset(self.now);
        let fetched: Vec<FetchedBatch> =
            log.iter().filter(|batch| batch.last_offset >= fetch_offset).cloned().collect();
        let fetched = Fetched { fetch_offset, batches: &fetched };
        let (records, expiry) =
            self.partition.acquire(self.now, &Arc::from(member), &acquire_options, &fetched);
        assert_eq!(expiry, None);
        self.partition.check();
        as_tuples(&records)
    }

    fn acquire(&mut self, member: &str, records_max: i32, log: &[(i64, i64)]) -> Vec<(i64, i64, i16)> {
        let acquire_options =
            AcquireOptions { mode: AcquireMode::BatchOptimized, records_max, batch_size: 500 };
        self.acquire_with(member, acquire_options, &batches(log))
    }

    /// Acknowledges records and completes the resulting write.
    fn acknowledge(&mut self, member: &str, acks: &[AcknowledgeBatch]) -> Result<Vec<StateBatch>, ErrorCode> {
        let effects = self.partition.acknowledge(self.now, member, acks).map_err(|error| error.code)?;
        self.partition.check();
        Ok(self.write(effects).0)
    }

    /// Completes all state writes. Returns the written batches and the remaining effects.
    fn write(&mut self, effects: Vec<Effect>) -> (Vec<StateBatch>, Vec<Effect>) {
        let (mut batches, mut others) = (Vec::new(), Vec::new());
        for effect in effects {
            if let Effect::Persist(write) = effect {
                others.extend(self.partition.written(&write, true));
                self.partition.check();
                batches.extend(write.batches);
            } else {
                others.push(effect);
            }
        }
        (batches, others)
    }

    fn pass(&mut self, ms: u64) -> Vec<Effect> {
        self.now += Duration::from_millis(ms);
        let effects = self.partition.expire(self.now);
        self.partition.check();
        effects
    }

    fn offsets(&self) -> (i64, i64) {
        (self.partition.start_offset().0, self.partition.end_offset().0)
    }
}

#[track_caller]
fn only_write(effects: Vec<Effect>) -> StateWrite {
    match <[Effect; 1]>::try_from(effects) {
        Ok([Effect::Persist(write)]) => write,
        other => panic!("one write expected: {other:?}"),
    }
}
