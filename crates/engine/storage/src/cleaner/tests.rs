//! Compaction tests. All but `filtering` use whole logs.

mod copies;
mod crashes;
mod failing;
mod filtering;
mod history;
mod idle;
mod moved_batches;
mod rules;
mod world;
