//! Tests of the transaction shard.

mod random;
mod records;
mod script;
mod world;
