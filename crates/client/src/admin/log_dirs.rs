//! Log directories and their disk usage.

use model::BrokerId;
use protocol::messages::describe_log_dirs::{DescribeLogDirsRequest, DescribeLogDirsResult};

use super::on_all_brokers;
use crate::{ClientError, Cluster};

/// Returns the brokers whose working log directories are all cordoned, and which therefore take no new replicas. A broker that does
/// not answer is left out.
///
/// # Errors
/// The list of brokers cannot be fetched.
pub async fn cordoned_brokers(cluster: &Cluster) -> Result<Vec<BrokerId>, ClientError> {
    let request = DescribeLogDirsRequest { topics: Some(Vec::new()), ..DescribeLogDirsRequest::default() };
    let answers = on_all_brokers(cluster, &request).await?.into_iter();
    let cordoned = answers.filter_map(|(broker, answer)| {
        let dirs = answer.ok()?.results;
        let takes_replicas = dirs.iter().any(|dir| dir.error_code == 0 && !dir.is_cordoned);
        (!dirs.is_empty() && !takes_replicas).then_some(broker)
    });
    Ok(cordoned.collect())
}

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
