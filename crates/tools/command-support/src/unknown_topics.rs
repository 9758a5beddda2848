//! Suggests an existing topic when a command fails on an unknown one.

use std::time::Duration;

use client::{Cluster, Topics};
use model::ErrorCode;

use super::ui::Failure;

/// Each suggestion compares a name with every topic's.
const SUGGESTIONS_MAX: usize = 3;
const TIMEOUT: Duration = Duration::from_secs(2);

/// Adds the nearest name to failures about unknown topics. Lists the topics only if there is such a failure.
pub async fn suggest_names(cluster: &Cluster, failures: &mut [Failure]) {
    let unknown = failures.iter_mut().filter_map(|failure| Some((unknown_topic(failure)?, failure)));
    let unknown: Vec<(String, &mut Failure)> = unknown.take(SUGGESTIONS_MAX).collect();
    if unknown.is_empty() {
        return;
    }
    let Ok(Ok(metadata)) = tokio::time::timeout(TIMEOUT, cluster.metadata(Topics::All)).await else { return };
    for (name, failure) in unknown {
        let near = ::config::nearest(&name, metadata.topics.iter().map(|topic| &*topic.name));
        if let Some(near) = near.filter(|near| *near != name) {
            failure.suggest(near);
        }
    }
}

/// Returns the name in a message such as `topic orders: UNKNOWN_TOPIC_OR_PARTITION`.
fn unknown_topic(failure: &Failure) -> Option<String> {
    let (name, _) = failure.message.strip_prefix("topic ")?.split_once(':')?;
    (failure.code == ErrorCode::UnknownTopicOrPartition.name()).then(|| name.to_owned())
}
