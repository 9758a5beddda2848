//! Tests of the transaction shard.

mod deferred;
mod random;
mod records;
mod script;
mod world;
