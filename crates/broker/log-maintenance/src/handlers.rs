//! The APIs that this crate serves, with one handler per file.
#![allow(clippy::needless_pass_by_value, reason = "every handler has the shape that dispatch calls")]

mod alter_replica_log_dirs;
mod describe_log_dirs;

use std::sync::Arc;

use node::api::Api;
use protocol::ApiKey;

use crate::LogMaintenance;

pub(crate) fn apis(service: &Arc<LogMaintenance>) -> Vec<Api> {
    vec![
        Api::of(service, ApiKey::DescribeLogDirs, describe_log_dirs::VERSIONS, |context, input| {
            context.answer_blocking(input, describe_log_dirs::handle)
        }),
        Api::of(service, ApiKey::AlterReplicaLogDirs, alter_replica_log_dirs::VERSIONS, |context, input| {
            context.answer_blocking(input, alter_replica_log_dirs::handle)
        }),
    ]
}
