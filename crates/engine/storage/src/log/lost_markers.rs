//! Works out which transaction markers a damaged range held, from the transaction indexes and the batches around it.

use std::collections::BTreeMap;

use model::control::{EndTxnMarker, TransactionMarker};
use model::{Millis, Offset, ProducerEpoch, ProducerId};

use super::{Log, StorageError};
use crate::damage::Damage;
use crate::producer_state::ProducerEntry;

impl Log {
    /// Returns an equivalent batch for each lost marker, by its offset. Their offsets and leader epochs are not filled in. Slow.
    pub(crate) fn lost_markers(
        &self,
        damage: &Damage,
        now: Millis,
    ) -> Result<BTreeMap<Offset, Vec<u8>>, StorageError> {
        let before = self.producers_at(damage.from)?;
        let batch = |id: ProducerId, marker| {
            let known = before.entries().find(|it| it.producer_id == id);
            let (epoch, coordinator_epoch) =
                known.map_or((ProducerEpoch(0), 0), |it| (it.producer_epoch, it.coordinator_epoch));
            EndTxnMarker { marker, coordinator_epoch: coordinator_epoch.max(0) }
                .batch(now.0, id, epoch)
                .to_vec()
        };
        let aborted = self.aborted_transactions(damage.from, damage.to)?;
        let lost = aborted.iter().filter(|it| it.last_offset < damage.to);
        let mut markers: BTreeMap<_, _> =
            lost.map(|it| (it.last_offset, batch(it.producer_id, TransactionMarker::Abort))).collect();

        // A transaction that is neither aborted nor still open was committed.
        let is_committed = |open: &&ProducerEntry| {
            let is_same =
                |id, first_offset| (id, first_offset) == (open.producer_id, open.current_txn_first_offset);
            open.current_txn_first_offset.is_some()
                && !aborted
                    .iter()
                    .any(|it| it.producer_id == open.producer_id && it.first_offset < damage.from)
                && !self.producers.entries().any(|it| is_same(it.producer_id, it.current_txn_first_offset))
        };
        for producer_id in self.without_later_commit(
            before.entries().filter(is_committed).map(|it| it.producer_id).collect(),
            damage.to,
        )? {
            // Before any abort of the producer's next transaction.
            let free = (damage.from.0..damage.to.0).map(Offset).find(|offset| !markers.contains_key(offset));
            markers.extend(free.map(|offset| (offset, batch(producer_id, TransactionMarker::Commit))));
        }
        Ok(markers)
    }

    /// Returns the producers whose first marker from `from` on is missing or an abort. A commit would end the earlier transaction too.
    fn without_later_commit(
        &self,
        mut pending: Vec<ProducerId>,
        from: Offset,
    ) -> Result<Vec<ProducerId>, StorageError> {
        let (mut found, mut next) = (Vec::new(), from);
        while !pending.is_empty() && next < self.log_end_offset {
            let read = match self.read(next, self.log_end_offset, usize::MAX, true) {
                Err(StorageError::Damaged { damage, .. }) => {
                    next = damage.to;
                    continue;
                }
                read => read?,
            };
            let Some(slice) = read.slice else { break };
            let mut ends = Vec::new();
            let visited = slice.visit_headers(|_, header| {
                if header.attributes.is_control() && pending.contains(&header.producer_id) {
                    pending.retain(|id| *id != header.producer_id);
                    ends.push(header.base_offset);
                }
                std::ops::ControlFlow::Continue(())
            });
            visited.map_err(|error| StorageError::io(&self.location.dir, error))?;
            let aborted = self.aborted_transactions(next, read.next_offset)?;
            found.extend(aborted.iter().filter(|it| ends.contains(&it.last_offset)).map(|it| it.producer_id));
            next = read.next_offset;
        }
        found.append(&mut pending);
        Ok(found)
    }
}
