//! Log directories and their disk usage.

use model::BrokerId;
use protocol::messages::describe_log_dirs::{DescribeLogDirsRequest, DescribeLogDirsResult};

use super::on_all_brokers;
use crate::{ClientError, Cluster};

/// Returns every broker's log directories with all their partitions. An offline directory carries an error
/// code.
///
/// # Errors
/// The list of brokers cannot be fetched.
pub async fn describe(
    cluster: &Cluster,
) -> Result<Vec<(BrokerId, Result<Vec<DescribeLogDirsResult>, ClientError>)>, ClientError> {
    let request = DescribeLogDirsRequest { topics: None, ..DescribeLogDirsRequest::default() };
    let answers = on_all_brokers(cluster, &request).await?.into_iter().map(|(broker, answer)| {
        let answer = answer.and_then(|response| {
            ClientError::check(response.error_code, None, || format!("log directories of broker {broker}"))?;
            Ok(response.results)
        });
        (broker, answer)
    });
    Ok(answers.collect())
}
