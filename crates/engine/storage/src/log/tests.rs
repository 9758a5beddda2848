//! Log tests: model-based against a list of batches, and individual cases.

mod after_kill;
mod against_a_list;
pub(crate) mod batches;
mod copies;
mod damage;
mod full_disk;
mod large_batch;
mod long_segments;
mod mapped;
mod missing_hints;
mod producer_expiry;
mod retention;
mod serving;
mod single;
mod tiered;
mod transactions;
