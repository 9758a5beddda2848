//! Identifies topics by id, so that a topic that was deleted and recreated is not taken for the old one.
//!
//! Between runs, each copy remembers its source's id in a topic setting. During a run, both clients pin the ids that they saw first
//! ([`Cluster::pin_topic`]).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ::config::keys::topic::OTTLA_IMPORT_SOURCE_TOPIC_ID;
use client::admin::configs::{self, Change, Resource, ResourceKind};
use client::{ClientError, Cluster, Topic, Topics};
use model::{ErrorCode, Uuid};
use protocol::messages::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};

use super::Import;
use crate::ui::Failure;

pub(super) const SOURCE_ID: &str = OTTLA_IMPORT_SOURCE_TOPIC_ID.name();
/// Topics in one request for configurations.
const TOPICS_PER_REQUEST: usize = 100;

/// The source ids that copies have recorded, by topic name.
pub(super) struct Sources(BTreeMap<String, String>);

impl Sources {
    /// Reads the ids from the new cluster. A topic whose settings the user may not read has none.
    pub(super) async fn read(
        cluster: &Cluster,
        topics: impl Iterator<Item = &Topic>,
    ) -> Result<Self, ClientError> {
        let resource = |topic: &Topic| DescribeConfigsResource {
            resource_type: ResourceKind::Topic as i8,
            resource_name: topic.name.clone(),
            configuration_keys: Some(vec![SOURCE_ID.into()]),
            ..DescribeConfigsResource::default()
        };
        let resources: Vec<DescribeConfigsResource> = topics.map(resource).collect();
        let mut ids = BTreeMap::new();
        for batch in resources.chunks(TOPICS_PER_REQUEST) {
            let request =
                DescribeConfigsRequest { resources: batch.to_vec(), ..DescribeConfigsRequest::default() };
            for result in cluster.send_any(&request).await?.results {
                let id = result.configs.into_iter().find(|config| *config.name == *SOURCE_ID);
                ids.extend(
                    id.and_then(|id| id.value).map(|id| (result.resource_name.to_string(), id.to_string())),
                );
            }
        }
        Ok(Self(ids))
    }

    pub(super) fn is_copy_of(&self, source: &Topic) -> bool {
        self.0.get(&*source.name).is_some_and(|recorded| *recorded == source.id.to_string())
    }

    /// Refuses a copy of another topic than `source`. Returns the id that is still to be recorded, if the copy has none.
    pub(super) fn check(&self, source: &Topic) -> Result<Option<Uuid>, Failure> {
        let Topic { name, id, .. } = source;
        match self.0.get(&**name) {
            _ if id.is_zero() => Ok(None),
            None => Ok(Some(*id)),
            Some(recorded) if *recorded == id.to_string() => Ok(None),
            Some(recorded) => {
                let message = format!(
                    "topic {name} was imported from the topic with id {recorded}, but the old cluster's topic has id {id}: it was deleted \
                     and recreated, or --from names another cluster"
                );
                Err(Failure::new("OTHER_TOPIC", message)
                    .with_hint("delete the copy to import the new topic, or leave it out with a pattern"))
            }
        }
    }
}

/// Records the source ids on topics that existed without one. Failures are ignored: the user may lack AlterConfigs, and the next run
/// compares the records in any case.
pub(super) async fn record(import: &Import<'_>, sources: impl Iterator<Item = (&str, Uuid)>) {
    let change = |(name, id): (&str, Uuid)| {
        (
            Resource::new(ResourceKind::Topic, name),
            vec![(SOURCE_ID.to_owned(), Change::Set, Some(id.to_string()))],
        )
    };
    let changes: Vec<_> = sources.map(change).collect();
    for changes in changes.chunks(TOPICS_PER_REQUEST) {
        drop(configs::alter(&import.to, changes, false).await);
    }
}

/// Returns those of `topics` that were recreated in `cluster` during this run. Offsets, group commits and deletions address topics by name,
/// so they cannot notice it themselves.
pub(super) async fn recreated(
    cluster: &Cluster,
    topics: &BTreeSet<Arc<str>>,
) -> Result<Vec<(Arc<str>, Failure)>, ClientError> {
    let names: Vec<&str> = topics.iter().map(|name| &**name).collect();
    // Refreshes the client's cache.
    cluster.metadata(Topics::Named(&names)).await?;
    let mut recreated = Vec::new();
    for name in topics {
        if let Err(error) = cluster.topic(name).await
            && error.code() == Some(ErrorCode::InconsistentTopicId)
        {
            recreated.push((Arc::clone(name), error.into()));
        }
    }
    Ok(recreated)
}
