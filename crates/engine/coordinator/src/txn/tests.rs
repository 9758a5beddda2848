//! Tests of the transaction shard.

mod collecting;
mod deferred;
mod fencing;
mod random;
mod records;
mod script;
mod world;
