//! Estimates the cost of a request from its API and size, before it is decoded.

use network::compute::Lane;
use network::memory::{Kind, MemoryBudget};
use node::Node;
use node::api::ApiSpec;
use node::context::{FREE_BYTES_MAX, HANDLER_BYTES_PER_DECODED_BYTE};
use protocol::ApiKey;
use protocol::wire::{BUDGET_BASE, BUDGET_FACTOR};

/// Requests up to this size may run on the thread that serves the connection. They have at most about a thousand entries.
pub(crate) const INLINE_BYTES_MAX: usize = 8 << 10;
/// The same for produce requests, whose bytes are mostly records. [`INLINE_DECODED_BYTES_MAX`] limits their entries.
const INLINE_PRODUCE_BYTES_MAX: usize = 2 << 20;
/// Heap memory that decoding may take on the thread that serves the connection.
pub(crate) const INLINE_DECODED_BYTES_MAX: usize = INLINE_BYTES_MAX * BUDGET_FACTOR + BUDGET_BASE;
/// Metadata requests run inline while the cluster has at most this many partitions.
const INLINE_METADATA_PARTITIONS_MAX: usize = 1000;
/// Larger requests use the heavy lane.
const LIGHT_BYTES_MAX: usize = 64 << 10;
/// Handler memory per byte of a request, until decoding shows what it needs.
const HANDLER_BYTES_FACTOR: usize = 64;

/// Decoded bytes that a bare partition number counts as, so that [`HANDLER_BYTES_PER_DECODED_BYTE`] covers its entry in the response.
pub(crate) const NUMBER_DECODED_BYTES: usize = 32;

/// Returns whether the request is cheap enough for the thread that serves its connection.
pub(crate) fn is_inline(node: &Node, api: &ApiSpec, frame_len: usize) -> bool {
    match api.key.kafka() {
        Some(ApiKey::ApiVersions) => true,
        Some(ApiKey::Produce) => frame_len <= INLINE_PRODUCE_BYTES_MAX,
        _ if frame_len > INLINE_BYTES_MAX => false,
        Some(ApiKey::Metadata) => {
            node.image().partition_count() <= INLINE_METADATA_PARTITIONS_MAX
                && !node.connections.budget().is_exhausted(Kind::Responses)
        }
        _ => api.is_inline,
    }
}

pub(crate) fn lane(frame_len: usize) -> Lane {
    if frame_len <= LIGHT_BYTES_MAX { Lane::Light } else { Lane::Heavy }
}

/// Returns the memory to reserve before the request is decoded.
pub(crate) fn handler_bytes(frame_len: usize) -> usize {
    if frame_len <= FREE_BYTES_MAX { 0 } else { frame_len.saturating_mul(HANDLER_BYTES_FACTOR) }
}

/// Returns the most heap memory that one decoded request may take.
pub(crate) fn decoded_bytes_max(budget: &MemoryBudget) -> usize {
    (budget.reservation_bytes_max(Kind::Handlers) / HANDLER_BYTES_PER_DECODED_BYTE)
        .max(INLINE_DECODED_BYTES_MAX)
}
