//! Passes records from the input to the producer, until the input ends or a record fails.

use std::time::Duration;

use client::partitioning::Partitioner;
use client::{ClientError, Producer};
use model::ErrorCode;
use tokio::sync::Notify;
use tokio::time::Instant;

use super::admission::Admission;
use super::input::{InputRecord, RecordReceiver};
use super::ledger::Ledger;
use super::position::Stop;
use super::skip::Route;
use crate::ui::Progress;
use crate::words::count;

/// Maximum number of records whose result is not known yet.
const OPEN_MAX: usize = 20_000;
/// Allowance for the header of a batch and the framing of one record.
const OVERHEAD_BYTES: usize = 128;

pub(super) struct Writer<'a> {
    pub(super) admission: Admission<'a>,
    pub(super) producer: &'a Producer,
    /// Records per second.
    pub(super) rate: Option<u64>,
    pub(super) batch_bytes: usize,
    /// The size above which a record is certain to be rejected.
    pub(super) record_bytes_max: Option<usize>,
    /// Notified when the first record is sent, which starts a transaction.
    pub(super) started: &'a Notify,
    pub(super) ledger: Ledger,
    /// The topic's partition count; 0 before the first record.
    pub(super) partitions: u32,
}

impl Writer<'_> {
    /// Also returns `Ok` when a delivery has failed, which the ledger then shows. Cancelling it leaves the ledger complete.
    pub(super) async fn write(&mut self, mut records: RecordReceiver, is_quiet: bool) -> Result<(), Stop> {
        let mut progress = Progress::new(is_quiet);
        let (started, mut sent, mut bytes) = (Instant::now(), 0u64, 0);
        let mut partitioner = Partitioner::default();
        while self.ledger.advance() {
            let has_room = self.ledger.open_count() < OPEN_MAX;
            let next = tokio::select! {
                biased;
                next = records.next(), if has_room => next,
                // A failure ends the load even while the input is idle.
                () = self.ledger.oldest_settled() => continue,
            };
            let Some(record) = next? else { break };
            let Some(route) = self.admission.admit(&record).await? else { continue };
            if self.admission.partitioner() != partitioner {
                partitioner = self.admission.partitioner();
                self.producer.set_partitioner(partitioner);
            }
            if let Some(rate) = self.rate.filter(|rate| *rate > 0) {
                tokio::time::sleep_until(started + Duration::from_secs_f64(sent as f64 / rate as f64)).await;
            }
            sent += 1;
            bytes += record.size_bytes() as u64;
            self.send(record, route).await?;
            progress.show(sent, 0, bytes);
        }
        Ok(())
    }

    async fn send(&mut self, input: InputRecord, route: Route) -> Result<(), Stop> {
        let size_bytes = input.size_bytes();
        let InputRecord { position, record } = input;
        if let Some(max) = self.record_bytes_max.filter(|max| size_bytes > *max) {
            let what = format!(
                "the record has {} bytes, and the topic accepts {}",
                count(size_bytes as u64),
                count(max as u64)
            );
            let error = ClientError::Refused { code: ErrorCode::MessageTooLarge, message: None, what };
            return Err(Stop::at(position, error.into()));
        }
        // A record that may be too large travels alone. If it is rejected, exactly the records before it are written.
        let is_alone = size_bytes + OVERHEAD_BYTES > self.batch_bytes;
        if is_alone {
            self.producer.flush().await;
        }
        let first_topic = (self.partitions == 0).then(|| record.topic.clone());
        match self.producer.send(record).await {
            Ok(delivery) => self.ledger.push(position, route, delivery),
            Err(error) => return Err(Stop::at(position, error.into())),
        }
        if let Some(topic) = first_topic {
            self.started.notify_one();
            self.partitions =
                self.admission.cluster.topic(&topic).await.map_or(1, |topic| topic.partitions.len() as u32);
        }
        if is_alone {
            self.producer.flush().await;
        }
        Ok(())
    }
}
