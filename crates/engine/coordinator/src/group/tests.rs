//! Tests of the whole shard.

mod consumer_random;
mod dormant;
mod happy_path;
mod jumps;
mod large;
mod large_consumer;
mod random;
mod records;
mod script;
mod share_random;
mod streams_random;
mod streams_records;
mod topics;
mod world;
