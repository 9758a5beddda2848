//! Validates the batches of a produce request without stalling other connections or exceeding the memory budget.
//!
//! Small batches are decompressed where the request is handled. When the request has used up its allowance, or a batch is large, the future
//! yields, and the caller continues it in the compute pool. A batch does not declare its decompressed size, so memory is reserved in growing
//! steps, and a batch that outgrows one step is decompressed again.

use bytes::Bytes;
use network::compute::end_turn;
use network::memory::Kind;
use node::clock;
use node::context::RequestContext;
use storage::validate::{
    Allowance, InvalidBatch, RecordObserver, ValidBatch, ValidationRules, validate_observed,
};

/// Work per turn: a few milliseconds with the slowest codec.
pub(super) const TURN: Allowance = Allowance { decompressed_bytes: 1 << 20, recompressed_bytes: 64 << 10 };
const FIRST_STEP_BYTES_MIN: usize = 4 << 20;
const STEP_FACTOR: usize = 8;
/// Memory per decompressed byte: the output, and zstd's window or the recompressed copy.
const MEMORY_FACTOR: usize = 2;

pub(super) async fn validate(
    context: &RequestContext,
    records: &Bytes,
    rules: &ValidationRules,
    allowance: &mut Allowance,
    observer: &mut impl RecordObserver,
) -> Result<ValidBatch, InvalidBatch> {
    if let Some(validated) = validate_observed(records, rules, clock::now(), allowance, observer) {
        return validated;
    }
    *allowance = TURN;
    // Boxed, so that the future of every produce request is not as large as this one.
    Box::pin(validate_in_steps(context, records, rules, observer)).await
}

async fn validate_in_steps(
    context: &RequestContext,
    records: &Bytes,
    rules: &ValidationRules,
    observer: &mut impl RecordObserver,
) -> Result<ValidBatch, InvalidBatch> {
    let mut step_bytes = records.len().saturating_mul(STEP_FACTOR).max(FIRST_STEP_BYTES_MIN);
    loop {
        let decompressed_bytes = step_bytes.min(rules.decompressed_bytes_max());
        let (mut memory, bytes) =
            (context.resources.reservation(Kind::Decompression), decompressed_bytes * MEMORY_FACTOR);
        memory.grow(bytes, bytes).await;
        end_turn().await;
        let mut allowance = Allowance { decompressed_bytes, ..Allowance::UNLIMITED };
        if let Some(validated) = validate_observed(records, rules, clock::now(), &mut allowance, observer) {
            return validated;
        }
        step_bytes = step_bytes.saturating_mul(STEP_FACTOR);
    }
}
