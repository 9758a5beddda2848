//! Plans for changes to a cluster, shared by the commands and the console.
//!
//! ```text
//!                                  ┌─▶ --dry-run prints it
//! one function reads the cluster ─▶ Plan ─▶ a command refuses, asks or proceeds ─▶ the change ─▶ a check of its effect
//!                                  └─▶ the console previews it
//! ```
//!
//! Making a plan changes nothing. A plan is not a credential: the brokers authorize the change itself.

pub mod acl;
pub mod add_partitions;
mod brokers;
pub mod config;
pub mod delete_topics;
pub mod effect;
pub mod groups;
pub mod logs;
pub mod moves;
pub mod nodes;
mod permission;
mod plan;
mod protection;
pub mod quota;
mod readers;
mod refusal;
pub mod reset;
pub mod retention;
mod settings;
mod timing;
pub mod transactions;
pub mod trim;
pub mod undelete;
pub mod user;
mod words;

pub use permission::{Permission, denied_topics};
pub use plan::Plan;
pub use readers::Reader;
pub use refusal::Refusal;
pub use security::acl::Operation;
pub use settings::Settings;
