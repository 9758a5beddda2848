//! Tracks which records of the input were written.

use std::collections::VecDeque;

use client::{Delivered, Delivery, DeliveryStatus};

use super::position::{Position, Stop};
use super::skip::{Route, Skip};
use crate::ui::Failure;

#[derive(Debug, Default)]
pub(super) struct Ledger {
    /// The records that were sent, from the first one that is not known to be written.
    open: VecDeque<(Position, Route, Delivery)>,
    /// Number of written records that have left `open`, and the last of them.
    closed: u64,
    last: Option<(u64, Delivered)>,
}

#[derive(Debug, Default)]
pub(super) struct Summary {
    pub(super) written: u64,
    /// Number of records that may or may not have been written.
    pub(super) unknown: u64,
    /// The partition and offset, if there was exactly one record.
    pub(super) only: Option<Delivered>,
    /// The first record that was sent and is not known to be written.
    pub(super) first_missing: Option<Position>,
    pub(super) stop: Option<Stop>,
    /// All records that this run and earlier ones have written.
    pub(super) skip: Skip,
}

impl Ledger {
    pub(super) fn push(&mut self, position: Position, route: Route, delivery: Delivery) {
        self.open.push_back((position, route, delivery));
    }

    pub(super) fn open_count(&self) -> usize {
        self.open.len()
    }

    /// Closes the written records at the front. Returns false if a failed one follows.
    pub(super) fn advance(&mut self) -> bool {
        while let Some((position, _, delivery)) = self.open.front() {
            match delivery.status() {
                DeliveryStatus::Written(delivered) => self.last = Some((position.record, delivered)),
                status => return status == DeliveryStatus::Pending,
            }
            self.closed += 1;
            self.open.pop_front();
        }
        true
    }

    /// Waits for the oldest open record, or forever if there is none. Cancel safe.
    pub(super) async fn oldest_settled(&mut self) {
        match self.open.front_mut() {
            Some((_, _, delivery)) => delivery.settled().await,
            None => std::future::pending().await,
        }
    }

    /// Counts the records after the producer has stopped. `skipped` is what earlier runs have written.
    pub(super) fn summary(mut self, skipped: &Skip, partitions: u32) -> Summary {
        self.advance();
        let mut summary = Summary { written: self.closed, ..Summary::default() };
        let (mut later, mut rejected, mut failed) = (Vec::new(), None, None);
        for (position, route, delivery) in &self.open {
            let status = delivery.status();
            let is_written = matches!(status, DeliveryStatus::Written(_));
            later.push((position.record, *route, is_written));
            summary.written += u64::from(is_written);
            summary.unknown +=
                u64::from(matches!(status, DeliveryStatus::Pending | DeliveryStatus::Unknown(_)));
            match status {
                DeliveryStatus::Rejected(error) => _ = rejected.get_or_insert((position, error)),
                DeliveryStatus::Failed(error) | DeliveryStatus::Unknown(Some(error)) => {
                    failed.get_or_insert((position, error));
                }
                _ => {}
            }
        }
        summary.first_missing = self.open.front().map(|(position, ..)| position.clone());
        let of_batch = failed.map(|(position, error)| match &summary.first_missing {
            // No record is at fault, and earlier ones may have been waiting for the same broker.
            Some(first) if error.is_of_network() => Stop::at(first.clone(), error.into()),
            _ => {
                let failure = Failure::from(error);
                let message = format!("the batch that starts here failed: {}", failure.message);
                Stop::at(position.clone(), Failure { message, ..failure })
            }
        });
        summary.stop =
            rejected.map(|(position, error)| Stop::at(position.clone(), error.into())).or(of_batch);
        summary.only =
            self.last.filter(|_| self.closed == 1 && later.is_empty()).map(|(_, delivered)| delivered);
        let closed_up_to = self.last.map_or(0, |(record, _)| record);
        let first = later.first().map_or(closed_up_to, |(record, ..)| record - 1);
        summary.skip = skipped.extended(first, &later, partitions);
        summary
    }
}
