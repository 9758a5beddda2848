//! Skips schema ids after a failover.
//!
//! The old cluster may have issued ids that were never copied, and may go on issuing them. Records that name such an id can be here all the
//! same, and would be decoded with the wrong schema if this registry issued it again.

use std::ops::RangeInclusive;

use bytes::Bytes;

use crate::json::{Members, Object};
use crate::response::Record;
use crate::state::State;

/// To other registries it is a `NOOP`, which they skip.
const KEY: &[u8] = br#"{"keytype":"NOOP","magic":0,"ottla":"gap"}"#;
/// The size is random, so that two failovers from the same state do not lead to the same ids. About a thousand gaps fit into the ids.
const SIZES: RangeInclusive<i32> = 100_000..=4_000_000;

impl Record {
    /// Returns the record after which new ids, in all contexts, are far above the highest so far.
    #[must_use]
    pub fn id_gap(random: u32) -> Self {
        let size = SIZES.start() + (random % (SIZES.end() - SIZES.start()).unsigned_abs()) as i32;
        Self { key: Bytes::from_static(KEY), value: Some(Object::new().with("size", &size).finish().into()) }
    }

    #[must_use]
    pub fn is_id_gap(key: &[u8]) -> bool {
        key == KEY
    }
}

impl State {
    pub(crate) fn skip_ids(&mut self, value: &[u8]) -> Result<(), crate::Error> {
        let size =
            Members::parse("the value", value)?.number::<i32>("size")?.filter(|size| SIZES.contains(size));
        let size = size.ok_or_else(|| crate::record::missing("size"))?;
        let highest = self.contexts.values().map(|it| it.highest_id).fold(self.last_skipped_id, i32::max);
        self.last_skipped_id = highest.saturating_add(size);
        Ok(())
    }

    /// Returns `None` once the ids are used up.
    pub(crate) fn next_id(&self, context: &str) -> Option<i32> {
        self.context(context).highest_id.max(self.last_skipped_id).checked_add(1)
    }
}

#[test]
fn a_gap_applies_to_every_context_and_adds_to_earlier_ones() {
    let mut state = State::default();
    let mut apply = |record: Record| {
        state.apply(0, 0, Some(&record.key), record.value.as_deref());
        [".", ".unknown"].map(|context| state.next_id(context).unwrap())
    };
    assert_eq!(apply(Record::ids(".", 7)), [8, 1]);
    assert_eq!(apply(Record::id_gap(5)), [100_013; 2]);
    assert_eq!(apply(Record::id_gap(0)), [200_013; 2]);
    assert_eq!(apply(Record::ids(".", 200_013)), [200_014, 200_013]);
}
