//! Admin operations, one file per resource type. Each routes its requests to the brokers concerned and
//! returns a result per item.

pub mod acls;
pub mod balancing;
pub mod configs;
mod coordinators;
pub mod copies;
pub mod delegation_tokens;
pub mod deleted_topics;
pub mod election_previews;
pub(crate) mod fan_out;
pub mod features;
pub mod governance;
pub mod groups;
pub mod log_dirs;
pub mod mirrors;
pub mod offsets;
pub mod partitions;
pub mod private;
pub mod quorum;
pub mod quotas;
pub mod shares;
pub mod streams;
pub mod tables;
pub mod termination;
pub mod topic_by_id;
pub mod topics;
pub mod transactions;
pub mod undelete;
pub mod users;
mod wait;

pub use fan_out::on_all_brokers;
pub use wait::Wait;

use super::ClientError;

/// One result per item, paired with the item's name.
pub type Answers<T> = Vec<(String, Result<T, ClientError>)>;

/// One result per partition, paired with its topic and index.
pub type PartitionAnswers<T> = Vec<((String, i32), Result<T, ClientError>)>;
