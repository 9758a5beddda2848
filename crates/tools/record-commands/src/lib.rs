//! The `ottla` commands that handle every record: `produce`, `consume`, `sql` and `bench`.
//!
//! They have a crate of their own so that a release build optimizes them, and need not optimize the other commands.

pub mod bench;
pub mod consume;
pub mod decoding;
pub mod load;
pub mod produce;
pub mod sql;
mod transactions;

use command_support::{common, interrupt, registry, ui, unavailable, words};
