//! Compaction tests on whole logs.

mod against_history;
mod crashes;
mod failing;
mod history;
mod life;
mod rules;
mod world;
