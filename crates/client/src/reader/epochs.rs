//! Detects that a leader has lost records that were already read (KIP-320, KIP-595). Pure: no I/O.
//!
//! An offset alone does not identify a position: after an unclean election, the log may have other records there. So a
//! fetch names the leader epoch of the last record that was read, and the leader reports where the logs diverge.

use std::fmt;
use std::ops::Range;
use std::sync::Arc;

use model::{Batches, ErrorCode};
use protocol::messages::fetch::PartitionData;

use crate::ClientError;

/// The leader epoch of a position about which nothing is known.
pub(crate) const NO_EPOCH: i32 = -1;
/// Epochs that are remembered per partition. Older ones are merged, which can only place a divergence too early.
const EPOCHS_MAX: usize = 16;

/// The leader epochs of the records that were read from a partition.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FetchedEpochs(Vec<EpochStart>);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct EpochStart {
    epoch: i32,
    /// The first offset that was read in the epoch.
    offset: i64,
}

/// Offsets that a reader had passed, and whose records the leader does not have.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Truncation {
    pub topic: Arc<str>,
    pub partition: i32,
    /// Never empty. The log may have other records at these offsets.
    pub offsets: Range<i64>,
}

impl FetchedEpochs {
    /// Returns the epochs of a reader that is in `epoch` from `offset` on. A negative epoch is unknown.
    #[must_use]
    pub fn since(epoch: i32, offset: i64) -> Self {
        Self(if epoch < 0 { Vec::new() } else { vec![EpochStart { epoch, offset }] })
    }

    /// Returns the `last_fetched_epoch` of the next fetch.
    #[must_use]
    pub fn last(&self) -> i32 {
        self.0.last().map_or(NO_EPOCH, |start| start.epoch)
    }

    /// Returns the epoch of the last record that was read before `offset`, or −1.
    #[must_use]
    pub fn before(&self, offset: i64) -> i32 {
        self.0.iter().rfind(|start| start.offset < offset).map_or(NO_EPOCH, |start| start.epoch)
    }

    /// Records that the offsets `read` were taken from `batches`.
    pub fn extend(&mut self, batches: &[u8], read: Range<i64>) {
        let headers = Batches::new(batches).map_while(Result::ok).map(|(header, _)| header);
        for header in headers.filter(|it| it.next_offset().0 > read.start && it.base_offset.0 < read.end) {
            let epoch = header.partition_leader_epoch.0;
            if epoch == self.last() {
                continue;
            }
            self.0.retain(|start| start.epoch <= epoch);
            if epoch > self.last() {
                self.0.push(EpochStart { epoch, offset: header.base_offset.0.max(read.start) });
            }
            if self.0.len() > EPOCHS_MAX {
                self.0[1].offset = self.0[0].offset;
                self.0.remove(0);
            }
        }
    }

    /// Returns the offset from which the leader's log may differ from what was read, if the response to a fetch from `next`
    /// reports a divergence. It equals `next` if no record is affected. Continue with [`Self::truncate`].
    #[must_use]
    pub fn divergence(&self, next: i64, response: &PartitionData) -> Option<i64> {
        let shared = &response.diverging_epoch;
        let lacking = self.0.iter().find(|start| start.epoch > shared.epoch);
        let end = lacking.map_or(next, |start| start.offset).min(shared.end_offset);
        (response.error_code == 0 && end >= 0).then_some(end)
    }

    /// Forgets what was read from `offset` on.
    pub fn truncate(&mut self, offset: i64) {
        self.0.retain(|start| start.offset < offset);
    }
}

impl Truncation {
    /// Returns the cause, which does not name the partition.
    fn cause(&self) -> String {
        format!(
            "the leader has lost the records at offsets {} to {}, for example in an unclean election",
            self.offsets.start,
            self.offsets.end - 1
        )
    }
}

impl fmt::Display for Truncation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}: {}", self.topic, self.partition, self.cause())
    }
}

impl From<Truncation> for ClientError {
    /// Uses `OFFSET_OUT_OF_RANGE`, as the Java client does.
    fn from(truncation: Truncation) -> Self {
        let what = format!("offset {}", truncation.offsets.end);
        Self::Refused { code: ErrorCode::OffsetOutOfRange, message: Some(truncation.cause()), what }
    }
}

#[cfg(test)]
pub(super) mod tests {
    use model::{BatchBuilder, Offset};
    use protocol::messages::fetch::EpochEndOffset;

    use super::*;

    /// Returns one batch of one record for each offset and epoch.
    fn batches(records: impl IntoIterator<Item = (i64, i32)>) -> Vec<u8> {
        let batch = |(offset, epoch): (i64, i32)| {
            let mut builder = BatchBuilder::new().with_base_offset(Offset(offset));
            builder.push(0, None, None, &[]);
            let mut bytes = builder.build().to_vec();
            bytes[12..16].copy_from_slice(&epoch.to_be_bytes());
            bytes
        };
        records.into_iter().flat_map(batch).collect()
    }

    pub(in crate::reader) fn diverging(epoch: i32, end_offset: i64) -> PartitionData {
        let diverging_epoch = EpochEndOffset { epoch, end_offset, ..EpochEndOffset::default() };
        PartitionData { diverging_epoch, ..PartitionData::default() }
    }

    #[test]
    fn logs_diverge_where_the_shared_epoch_ends_in_either() {
        let mut epochs = FetchedEpochs::default();
        epochs.extend(&batches([(9, 1), (10, 3), (11, 3), (12, 5), (13, 5), (14, 6)]), 10..14);
        assert_eq!((epochs.last(), epochs.before(12), epochs.before(10)), (5, 3, NO_EPOCH));
        assert_eq!(epochs.divergence(14, &PartitionData::default()), None);
        assert_eq!(epochs.divergence(14, &diverging(5, 13)), Some(13));
        assert_eq!(epochs.divergence(14, &diverging(3, 11)), Some(11));
        assert_eq!(epochs.divergence(14, &diverging(3, 99)), Some(12), "the leader lacks epoch 5");
        epochs.truncate(12);
        assert_eq!(epochs.last(), 3);
    }

    #[test]
    fn epoch_in_which_nothing_was_read_loses_nothing() {
        assert_eq!(FetchedEpochs::since(5, 14).divergence(14, &diverging(4, 14)), Some(14));
    }

    #[test]
    fn old_epochs_are_merged() {
        let mut epochs = FetchedEpochs::default();
        epochs.extend(&batches((0..100).map(|epoch| (i64::from(epoch), epoch))), 0..100);
        assert_eq!((epochs.0.len(), epochs.divergence(100, &diverging(50, 99))), (EPOCHS_MAX, Some(0)));
    }
}
