//! The slow path: checks every record of a batch in the compute pool, and collects what is wrong.

use std::sync::Arc;

use bytes::Bytes;
use model::compression::decompress;
use model::record::Records;
use model::{BATCH_HEADER_LEN, BatchHeader, Compression, Uuid};
use network::compute::end_turn;
use network::memory::Kind;
use node::clock;
use node::context::Resources;
use schema_store::State;
use storage::log::SchemaValidation;
use storage::validate::{InvalidBatch, RECORD_ERRORS_MAX};

use super::checker::{Checker, Effort};
use super::fault::{Fault, REASONS};

/// Time after which other jobs get their turn.
const TURN_MS: i64 = 5;
/// Memory per decompressed byte: the output, and zstd's window.
const DECOMPRESSION_FACTOR: usize = 2;
/// Estimated memory per byte of the payload that is being checked, which may be parsed into a tree.
const PAYLOAD_FACTOR: usize = 32;

/// A well-formed batch that may violate its topic's schema validation.
#[derive(Debug)]
pub(super) struct SuspectBatch {
    pub(super) topic: Arc<str>,
    pub(super) topic_id: Uuid,
    pub(super) settings: SchemaValidation,
    /// The batch as its producer sent it.
    pub(super) bytes: Bytes,
    /// Size of its decompressed records.
    pub(super) block_bytes: usize,
    /// Size of the largest payload to check.
    pub(super) payload_bytes_max: usize,
}

impl SuspectBatch {
    pub(super) fn records_count(&self) -> i32 {
        self.parts().0.records_count
    }

    /// Checks all records. Unless `state` `is_current`, returns `None` at the first id that a later state might accept.
    pub(super) async fn inspect(
        &self,
        state: Option<Arc<State>>,
        is_current: bool,
        resources: &Resources,
    ) -> Option<Findings> {
        let (header, codec, block) = self.parts();
        let plain_bytes = if codec == Compression::None { 0 } else { self.block_bytes };
        let bytes = plain_bytes * DECOMPRESSION_FACTOR + self.payload_bytes_max * PAYLOAD_FACTOR;
        let mut memory = resources.reservation(Kind::Decompression);
        if bytes > 0 {
            memory.grow(bytes, bytes).await;
        }
        end_turn().await;

        let mut turn_began = clock::monotonic();
        let mut plain = Vec::new();
        let block = if codec == Compression::None {
            block
        } else {
            let decompressed = decompress(codec, block, self.block_bytes, &mut plain);
            assert!(decompressed.is_ok(), "a validated batch decompresses again: {decompressed:?}");
            &plain
        };
        let mut checkers = Checker::of(&self.topic, self.settings, state.as_ref(), Effort::Parsing);
        let mut findings = Findings { records_count: header.records_count, ..Findings::default() };
        let errors_max = if self.settings.is_audit { 1 } else { RECORD_ERRORS_MAX };
        for (index, record) in (0_i32..).zip(Records::new(block, header.records_count)) {
            let Ok(record) = record else { unreachable!("the records of a validated batch parse again") };
            for checker in checkers.iter_mut().flatten() {
                let Err(fault) = checker.check(&record, self.settings.checks_payloads) else { continue };
                if !is_current && fault.may_be_outdated() {
                    return None;
                }
                findings.add(&fault);
                if findings.errors.len() < errors_max {
                    findings.errors.push((index, checker.describe(&fault)));
                }
                break;
            }
            // A record's size says little about its cost, which depends on its schema.
            if clock::monotonic().ms_since(turn_began) >= TURN_MS {
                checkers.iter_mut().flatten().for_each(Checker::release_schema);
                end_turn().await;
                turn_began = clock::monotonic();
            }
        }
        Some(findings)
    }

    /// Returns the header, the codec, and the records as they were sent.
    fn parts(&self) -> (BatchHeader, Compression, &[u8]) {
        let parts = BatchHeader::parse(&self.bytes).ok().and_then(|header| {
            let block = self.bytes.get(BATCH_HEADER_LEN..header.size())?;
            Some((header, header.attributes.compression().ok()?, block))
        });
        parts.unwrap_or_else(|| unreachable!("the header of a validated batch parses again"))
    }
}

/// The invalid records of a batch.
#[derive(Debug, Default)]
pub(super) struct Findings {
    records_count: i32,
    /// Their number for each of [`REASONS`].
    pub(super) counts: [u64; REASONS.len()],
    /// The index and message of the first ones.
    pub(super) errors: Vec<(i32, String)>,
}

impl Findings {
    fn add(&mut self, fault: &Fault) {
        self.counts[fault.reason()] += 1;
    }

    /// Returns `None` if all records are valid.
    pub(super) fn into_error(self) -> Option<InvalidBatch> {
        let (index, message) = self.errors.first()?;
        let (invalid, all) = (self.counts.iter().sum::<u64>(), self.records_count);
        let reason =
            format!("Record {index} of the batch was rejected ({invalid} of {all} are invalid). {message}");
        Some(InvalidBatch::Records { reason, is_timestamp: false, record_errors: self.errors })
    }
}
