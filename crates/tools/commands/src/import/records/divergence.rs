//! Finds copied records that the source has lost, for example in an unclean election.
//!
//! The topic then fails. Its copy is not deleted, because it may hold the only remains of acknowledged records.

use std::sync::Arc;
use std::time::Duration;

use client::{ClientError, Reader, ReaderOptions};
use model::ErrorCode;

use super::super::copy_positions::{Key, NO_EPOCH};
use super::Copier;
use crate::ui::Failure;

const DIVERGED: &str = "the target topic has records that the source has lost: save them if you need them, then delete the \
                        target topic and import it again";

/// Describes the failure to read a source partition.
pub(super) fn read_failure((topic, index): &Key, error: ClientError) -> Failure {
    // The topic was deleted or recreated, or may not be read.
    if matches!(&error, ClientError::Refused { what, .. } if *what == format!("topic {topic}")) {
        return error.into();
    }
    let failure = Failure::new("UNREADABLE", format!("{topic}-{index}: {error}"));
    if error.code() == Some(ErrorCode::OffsetOutOfRange) { failure.with_hint(DIVERGED) } else { failure }
}

impl Copier {
    /// Asks each leader in the source whether it still has the last record that was copied, and fails the topics for which
    /// it does not. Every fetch does so too, but a partition may have diverged since its last one.
    pub(in super::super) async fn drop_diverged(&mut self) -> Result<(), ClientError> {
        let options = ReaderOptions {
            max_wait: Duration::ZERO,
            bytes_max: 1,
            partition_bytes_max: 1,
            ..ReaderOptions::default()
        };
        let mut reader = Reader::new(Arc::clone(&self.from), options);
        for ((topic, index), known) in &self.copy_positions {
            let (start, epochs) = known.position.in_source();
            if epochs.last() != NO_EPOCH && !self.failed.contains(topic) {
                reader.resume(topic, *index, start..i64::MAX, epochs);
            }
        }
        while !reader.is_done() {
            for item in reader.next_batches().await? {
                let key = (item.topic, item.partition);
                reader.remove(&key.0, key.1);
                if let Err(error) = item.read {
                    self.fail(&key.0, read_failure(&key, error));
                }
            }
        }
        Ok(())
    }
}
