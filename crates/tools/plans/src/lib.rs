//! Plans for changes to a cluster, shared by the commands and the console.
//!
//! ```text
//!                                  ┌─▶ --dry-run prints it
//! one function reads the cluster ─▶ Plan ─▶ a command refuses, asks or proceeds ─▶ the change ─▶ a check of its effect
//!                                  └─▶ the console previews it
//! ```
//!
//! Making a plan changes nothing. A plan is not a credential: the brokers authorize the change itself.

mod permission;
mod plan;
pub mod retention;
mod settings;

pub use permission::Permission;
pub use plan::{Plan, Refusal};
pub use security::acl::Operation;
pub use settings::Settings;
