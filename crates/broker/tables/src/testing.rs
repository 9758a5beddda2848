//! Helpers for the unit tests.

use std::fmt::Debug;
use std::ops::Range;
use std::time::Duration;

use bytes::Bytes;
use config::table::{Decoding, FieldTypes, OnInvalid, TableSettings};
use model::{BatchBuilder, BatchHeader, LeaderEpoch, Offset};

use crate::fault::Fault;

pub(crate) const LEADER_EPOCH: i32 = 4;

/// Returns the settings of an upsert table that stops at invalid records.
pub(crate) fn settings() -> TableSettings {
    TableSettings {
        name: "orders".to_owned(),
        is_upsert: true,
        key: Decoding::Bytes,
        value: Decoding::String,
        partitioning: Vec::new(),
        types: FieldTypes::default(),
        unwraps_debezium: false,
        commit_interval: Duration::ZERO,
        starts_at_end: false,
        on_invalid: OnInvalid::Stop,
        snapshot_retention_ms: 0,
        hold_ms: 0,
    }
}

/// Returns a batch in which each record's timestamp is 1,000 plus its offset.
pub(crate) fn batch(offsets: Range<i64>, key: Option<&[u8]>) -> (BatchHeader, Option<Bytes>) {
    let mut builder = BatchBuilder::new()
        .with_base_offset(Offset(offsets.start))
        .with_leader_epoch(LeaderEpoch(LEADER_EPOCH));
    offsets.for_each(|offset| builder.push(1_000 + offset, key, Some(b"value"), &[]));
    let bytes = builder.build();
    (BatchHeader::parse(&bytes).unwrap(), Some(bytes))
}

#[track_caller]
pub(crate) fn assert_stops<T: Debug>(result: Result<T, Fault>, expected: &str) {
    let fault = result.unwrap_err();
    assert!(matches!(&fault, Fault::Stop(reason) if reason.contains(expected)), "{fault:?}");
}
