//! Checks on the start and end offsets that both clusters report.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use client::ClientError;
use client::admin::offsets::{self, OffsetSpec, Wanted};
use client::admin::topics;
use record_commands::transactions::hidden_offsets;

use super::super::copy_positions::Key;
use super::super::identity::recreated;
use super::{Copied, Copier};

impl Copier {
    /// Stops copying the topics that were deleted and recreated in either cluster.
    pub(in super::super) async fn drop_recreated(&mut self) -> Result<(), ClientError> {
        let topics =
            self.copy_positions.keys().map(|(topic, _)| topic).filter(|topic| !self.failed.contains(*topic));
        let topics: BTreeSet<Arc<str>> = topics.cloned().collect();
        let mut found = recreated(&self.from, &topics).await?;
        found.extend(recreated(&self.to, &topics).await?);
        found.into_iter().for_each(|(topic, failure)| self.fail(&topic, failure));
        Ok(())
    }

    /// Deletes here what was deleted there meanwhile. Where that fails, nothing is missing here: it is tried again next time.
    pub(in super::super) async fn trim(&mut self) {
        let earliest = |key: &Key| Wanted::new(&key.0, key.1, OffsetSpec::Earliest);
        let wanted: Vec<Wanted> = self.copy_positions.keys().map(earliest).collect();
        let Ok(starts) = offsets::list(&self.to, &wanted, false).await else { return };
        let starts = self
            .copy_positions
            .iter()
            .zip(starts)
            .filter(|((key, _), _)| !self.failed.contains(&key.0))
            .filter_map(|((key, known), (_, start))| {
                let start_there = known.position.start.min(known.position.next);
                (start.ok()?.offset < start_there).then(|| (key.0.to_string(), key.1, start_there))
            });
        let starts: Vec<(String, i32, i64)> = starts.collect();
        let deleted = topics::delete_records(&self.to, &starts).await;
        let untrimmed = starts.into_iter().zip(deleted);
        self.untrimmed = untrimmed
            .filter_map(|((topic, ..), deleted)| Some((topic.into(), deleted.err()?.to_string())))
            .collect();
    }

    /// Returns the offsets at which `read_committed` consumers of the target stall because a transaction is
    /// open in the source.
    pub(in super::super) async fn open_transactions(&self, is_dry_run: bool) -> Vec<(Wanted, Range<i64>)> {
        let copied = self.copy_positions.iter().filter(|((topic, _), _)| !self.failed.contains(topic));
        let ends = copied.map(|((topic, index), Copied { position, .. })| {
            (&**topic, *index, if is_dry_run { position.end } else { position.next })
        });
        hidden_offsets(if is_dry_run { &self.from } else { &self.to }, ends, Duration::ZERO).await
    }

    /// Like [`Copier::is_caught_up`], but first refreshes the source's end offsets.
    pub(in super::super) async fn has_caught_up(&mut self) -> bool {
        if !self.is_caught_up() {
            return false;
        }
        let keys: Vec<Key> =
            self.copy_positions.keys().filter(|key| !self.failed.contains(&key.0)).cloned().collect();
        let wanted: Vec<Wanted> =
            keys.iter().map(|key| Wanted::new(&key.0, key.1, OffsetSpec::Latest)).collect();
        let Ok(ends) = offsets::list(&self.from, &wanted, false).await else { return false };
        for (key, (_, end)) in keys.iter().zip(ends) {
            let (Some(known), Ok(end)) = (self.copy_positions.get_mut(key), end) else { return false };
            known.position.end = end.offset;
        }
        self.is_caught_up()
    }
}
