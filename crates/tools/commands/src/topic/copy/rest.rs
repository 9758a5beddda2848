//! The part of a copy that is still to do, as printed by a failed copy and read by `--resume`.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::ops::Range;

use client::{Delivery, DeliveryStatus};

use crate::load;
use crate::ui::Failure;

/// The source offsets of each partition, or `None` if `--from` and `--to` have not been resolved for it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Rest(pub(super) BTreeMap<i32, Option<Range<i64>>>);

impl Rest {
    pub(super) fn parse(text: &str) -> Result<Self, String> {
        let item = |item: &str| {
            let Some((partition, offsets)) = item.split_once(':') else {
                return Some((item.parse().ok()?, None));
            };
            let (start, end) = offsets.split_once('-')?;
            Some((partition.parse().ok()?, Some(start.parse().ok()?..end.parse().ok()?)))
        };
        let items: Option<BTreeMap<i32, Option<Range<i64>>>> = text.split(',').map(item).collect();
        items
            .map(Self)
            .ok_or_else(|| "expected PARTITION:START-END,…, as printed by a failed copy".to_owned())
    }

    /// Sets the next offset to copy.
    pub(super) fn seek(&mut self, partition: i32, offset: i64) {
        if let Some(Some(range)) = self.0.get_mut(&partition) {
            range.start = offset;
        }
    }
}

impl fmt::Display for Rest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let items = self.0.iter().filter_map(|(partition, range)| match range {
            None => Some(partition.to_string()),
            Some(range) => (!range.is_empty()).then(|| format!("{partition}:{}-{}", range.start, range.end)),
        });
        f.write_str(&items.collect::<Vec<_>>().join(","))
    }
}

/// What a copy has done so far.
#[derive(Debug, Default)]
pub(super) struct Tally {
    pub(super) rest: Rest,
    /// The records that were sent and are not counted yet, with their source partitions and offsets.
    pub(super) sent: Vec<(i32, i64, Delivery)>,
    pub(super) copied: u64,
    /// Number of records that may or may not have been written.
    pub(super) unknown: u64,
    /// Number of written records that follow an unwritten one of their source partition. Only repartitioning causes them.
    pub(super) after_gap: u64,
    pub(super) failure: Option<Failure>,
}

impl Tally {
    /// Counts the records that were sent, and moves each partition back to its first record that is not known to be written.
    pub(super) fn count(&mut self) {
        let mut with_gap = BTreeSet::new();
        for (partition, offset, delivery) in self.sent.drain(..) {
            let status = delivery.status();
            if let DeliveryStatus::Written(_) = status {
                self.copied += 1;
                self.after_gap += u64::from(with_gap.contains(&partition));
                continue;
            }
            self.unknown += u64::from(matches!(status, DeliveryStatus::Pending | DeliveryStatus::Unknown(_)));
            if with_gap.insert(partition) {
                self.rest.seek(partition, offset);
            }
            if self.failure.is_none() {
                self.failure = load::error_of(status).map(Failure::from).map(|failure| Failure {
                    message: format!(
                        "failed to copy partition {partition} from offset {offset} on: {}",
                        failure.message
                    ),
                    ..failure
                });
            }
        }
    }
}
