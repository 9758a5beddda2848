//! Individual cases of the log. The random ones are in `log_model` of the crate `replication`.

mod after_kill;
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
