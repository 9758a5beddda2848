//! Tests of the transaction shard.

mod collecting;
mod deferred;
mod random;
mod records;
mod script;
mod world;
