//! Passes the records of one fetch to a converter.

use client::copy::visit_records;
use model::BatchHeader;
use table_format::{Converter, Origin, Position};

use crate::fault::Fault;
use crate::source::Batches;

/// A partition's batches, of which the records from `position` to `end` are still to be converted.
pub(crate) struct Fetched {
    pub(crate) partition: i32,
    pub(crate) position: Position,
    pub(crate) end: i64,
    pub(crate) batches: Batches,
    /// The next record's timestamp is above the limit.
    pub(crate) is_cut: bool,
}

/// Where a conversion pauses.
#[derive(Clone, Copy)]
pub(crate) struct Limits {
    /// Size of the rows that the converter may hold.
    pub(crate) bytes_max: usize,
    /// The conversion ends before the first record with a later timestamp.
    pub(crate) until_ms: Option<i64>,
}

impl Fetched {
    pub(crate) fn has_more(&self) -> bool {
        !self.batches.is_empty() && self.position.next_offset < self.end && !self.is_cut
    }

    /// Converts records up to `end`, or until a limit is reached.
    pub(crate) fn convert(&mut self, converter: &mut Converter, limits: Limits) -> Result<(), Fault> {
        for (header, bytes) in &self.batches {
            if let Some(bytes) = bytes.as_ref().filter(|_| converter.needs_samples()) {
                // The conversion reports any error.
                drop(visit_records(header, bytes, |offset, _, record| {
                    if offset >= self.position.next_offset {
                        converter.sample(&record);
                    }
                }));
            }
        }
        while let Some((header, bytes)) =
            self.batches.front().filter(|_| self.has_more() && !converter.is_full(limits.bytes_max))
        {
            if let Some(bytes) = bytes.as_ref().filter(|_| header.records_count > 0)
                && !convert_batch(converter, self.partition, &mut self.position, header, bytes, limits)?
            {
                self.is_cut = !converter.is_full(limits.bytes_max);
                break;
            }
            self.position = Position {
                next_offset: header.next_offset().0.max(self.position.next_offset),
                leader_epoch: header.partition_leader_epoch.0,
            };
            self.batches.pop_front();
        }
        Ok(())
    }
}

/// Returns whether the batch is complete.
fn convert_batch(
    converter: &mut Converter,
    partition: i32,
    position: &mut Position,
    header: &BatchHeader,
    bytes: &[u8],
    limits: Limits,
) -> Result<bool, Fault> {
    let (mut outcome, from) = (Ok(true), position.next_offset);
    let visited = visit_records(header, bytes, |offset, timestamp_ms, record| {
        if offset < from || outcome != Ok(true) {
            return;
        }
        outcome = if converter.is_full(limits.bytes_max)
            || limits.until_ms.is_some_and(|until_ms| timestamp_ms > until_ms)
        {
            Ok(false)
        } else {
            converter.push(Origin { partition, offset, timestamp_ms }, &record).map(|()| true)
        };
        if outcome == Ok(true) {
            *position = Position { next_offset: offset + 1, leader_epoch: header.partition_leader_epoch.0 };
        }
    });
    match (visited, outcome) {
        // Damage is an outage, because the scrub repairs it.
        (Err(reason), _) if model::batch::check_crc(bytes).is_err() => {
            Err(Fault::Retry(format!("failed to read partition {partition}: {reason}")))
        }
        (Err(reason), Ok(true)) => {
            let offset = position.next_offset.max(header.base_offset.0);
            let origin = Origin { partition, offset, timestamp_ms: header.max_timestamp };
            converter.push_invalid(origin, None, Some(bytes), &reason).map(|()| true).map_err(Fault::Stop)
        }
        (_, outcome) => outcome.map_err(Fault::Stop),
    }
}

#[cfg(test)]
mod tests;
