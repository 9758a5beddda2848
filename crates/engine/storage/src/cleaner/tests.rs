//! Compaction tests on whole logs.

mod against_history;
mod copies;
mod crashes;
mod failing;
mod history;
mod idle;
mod life;
mod rules;
mod world;
