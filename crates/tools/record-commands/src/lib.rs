//! The `ottla` commands that handle every record: `produce`, `consume`, `sql` and `bench`.
//!
//! They have a crate of their own so that a release build optimizes them, and need not optimize the other commands.

mod approval;
pub mod bench;
pub mod consume;
pub mod decoding;
pub mod destination;
pub mod load;
pub mod produce;
pub mod sql;
pub mod transactions;

use command_support::{common, interrupt, registry, ui, unavailable, words};
