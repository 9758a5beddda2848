//! Produces the records of a copy.

use std::sync::Arc;

use client::{NewRecord, Producer, Record};
use model::Compression;

use super::placement::Placement;
use super::rest::Tally;
use super::scan::Scan;
use crate::copier::schemas::carry::Translation;
use crate::ui::Failure;

pub(super) const COMPRESSION: Compression = Compression::Lz4;

pub(super) struct Writer {
    pub(super) producer: Producer,
    pub(super) topic: Arc<str>,
    pub(super) translation: Translation,
    pub(super) placement: Placement,
}

impl Writer {
    pub(super) async fn copy(&self, scan: &mut Scan<'_>, tally: &mut Tally) -> Result<(), Failure> {
        while tally.failure.is_none()
            && let Some(records) = scan.next().await
        {
            for mut record in records {
                let Record { partition, offset, .. } = record;
                self.translation.apply(&mut record);
                let destination = self.placement.partition(&record);
                let delivery = self.producer.send(new_record(&self.topic, record, destination)).await?;
                tally.sent.push((partition, offset, delivery));
                tally.rest.seek(partition, offset + 1);
            }
            scan.positions().for_each(|(partition, offset)| tally.rest.seek(partition, offset));
            // Only one fetch's records are in flight at a time, so an error stops the copy promptly.
            self.producer.flush().await;
            tally.count();
        }
        Ok(())
    }
}

pub(super) fn new_record(topic: &Arc<str>, record: Record, partition: Option<i32>) -> NewRecord {
    NewRecord {
        topic: Arc::clone(topic),
        partition,
        key: record.key,
        value: record.value,
        headers: record
            .headers
            .into_iter()
            .map(|(name, value)| (String::from_utf8_lossy(&name).into_owned(), value))
            .collect(),
        timestamp: Some(record.timestamp).filter(|timestamp| *timestamp >= 0),
    }
}
