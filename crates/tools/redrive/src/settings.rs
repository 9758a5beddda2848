//! Reads and writes the group's settings.

use std::time::Duration;

use client::admin::configs::{self, Change, Details, Resource, ResourceKind};
use client::{ClientError, Cluster, Topics};
use config::keys::group_entity::{ERRORS_DEADLETTERQUEUE_TOPIC_NAME, OTTLA_SHARE_REDRIVE_POSITION};
use futures_util::future::join_all;
use model::BrokerId;
use protocol::messages::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};

const TOPIC: &str = ERRORS_DEADLETTERQUEUE_TOPIC_NAME.name();
const POSITION: &str = OTTLA_SHARE_REDRIVE_POSITION.name();
const SPREAD_TIMEOUT: Duration = Duration::from_secs(3);
const SPREAD_INTERVAL: Duration = Duration::from_millis(10);

/// Returns the dead-letter topic if there is one, and the saved position unless the brokers lack that setting.
pub(crate) async fn read(
    cluster: &Cluster,
    group: &str,
) -> Result<(Option<String>, Option<String>), ClientError> {
    let resources = [Resource::new(ResourceKind::Group, group)];
    let mut settings = Vec::new();
    for (_, described) in
        configs::describe_keys(cluster, &resources, &[TOPIC, POSITION], Details::default()).await
    {
        settings.extend(described?);
    }
    let value =
        |name: &str| settings.iter().find(|it| *it.name == *name)?.value.as_deref().map(str::to_owned);
    let position =
        settings.iter().any(|it| *it.name == *POSITION).then(|| value(POSITION).unwrap_or_default());
    Ok((value(TOPIC).filter(|topic| !topic.is_empty()), position))
}

pub(crate) fn no_topic(group: &str) -> ClientError {
    ClientError::Invalid(format!(
        "share group {group} has no dead-letter topic ({TOPIC}), and these brokers keep no list of failed jobs"
    ))
}

/// Saves the position, and waits until the brokers have it. The next run may ask any of them.
pub(crate) async fn save(cluster: &Cluster, group: &str, position: &str) -> Result<(), ClientError> {
    let change = (POSITION.to_owned(), Change::Set, Some(position.to_owned()));
    for (_, saved) in
        configs::alter(cluster, &[(Resource::new(ResourceKind::Group, group), vec![change])], false).await
    {
        saved?;
    }
    let resource = DescribeConfigsResource {
        resource_type: ResourceKind::Group as i8,
        resource_name: group.into(),
        configuration_keys: Some(vec![POSITION.into()]),
        ..DescribeConfigsResource::default()
    };
    let request = DescribeConfigsRequest { resources: vec![resource], ..DescribeConfigsRequest::default() };
    let brokers = cluster.metadata(Topics::None).await?.brokers;
    let waits = brokers.iter().map(|broker| wait_for(cluster, broker.id, &request, position));
    // A broker that takes longer is about to be fenced.
    drop(tokio::time::timeout(SPREAD_TIMEOUT, join_all(waits)).await);
    Ok(())
}

async fn wait_for(cluster: &Cluster, broker: BrokerId, request: &DescribeConfigsRequest, position: &str) {
    while let Ok(response) = cluster.send_to(broker, request).await {
        let mut settings = response.results.iter().flat_map(|result| &result.configs);
        if settings.any(|it| it.value.as_deref() == Some(position)) {
            return;
        }
        tokio::time::sleep(SPREAD_INTERVAL).await;
    }
}
