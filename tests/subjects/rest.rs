//! The HTTP API for records and jobs.

mod fidelity;
mod harness;
mod listener;
mod metadata;
mod produce;
mod read;
mod scenarios;
mod schemas;
mod security;
