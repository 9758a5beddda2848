//! The topic that a change applies to.

use axum::http::StatusCode;
use client::{Topic, Topics};
use model::BrokerId;
use serde_json::json;

use super::preview::outdated;
use crate::answer::{Failure, Page, not_found, refused};
use crate::missing::Missing;
use crate::user::User;

#[derive(Debug)]
pub(super) struct Target {
    pub(super) topic: Topic,
    /// Whether the cluster itself depends on the topic.
    pub(super) is_protected: bool,
    /// The brokers that are running.
    pub(super) brokers: Vec<BrokerId>,
}

/// Returns the data for the forms that change a topic.
pub(crate) async fn page(user: &User, name: &str) -> Result<Page, Failure> {
    let target = Target::load(user, name).await?;
    let body = json!({
        "name": name,
        "partitions": target.topic.partitions.len(),
        "replicas": target.topic.partitions.iter().map(|partition| partition.replicas.len()).min(),
        "is_protected": target.is_protected,
        "brokers": target.brokers.iter().map(|broker| broker.0).collect::<Vec<_>>(),
    });
    Ok(Page::new(body, user.ottla_command("topic describe").argument(name), Missing::default()))
}

impl Target {
    pub(super) async fn load(user: &User, name: &str) -> Result<Self, Failure> {
        let mut metadata = user.cluster.metadata(Topics::Named(&[name])).await?;
        let topic = metadata.topics.pop().ok_or_else(not_found)?;
        refused(topic.error.code(), None, name)?;
        let is_protected = topic.is_internal || user.is_protected_topic(name);
        Ok(Self { topic, is_protected, brokers: metadata.brokers.iter().map(|broker| broker.id).collect() })
    }

    /// Fails if the topic is protected.
    pub(super) fn unprotected(self) -> Result<Self, Failure> {
        if !self.is_protected {
            return Ok(self);
        }
        let message = format!("{} is an internal topic, which the console does not change", self.topic.name);
        Err(Failure::new(StatusCode::FORBIDDEN, message))
    }

    /// Fails unless this is the topic that was previewed.
    pub(super) fn previewed_as(self, id: &str) -> Result<Self, Failure> {
        if self.topic.id.to_string() == id {
            return Ok(self);
        }
        Err(outdated(format_args!(
            "topic {} was deleted and created again after the preview",
            self.topic.name
        )))
    }

    pub(super) fn replicas(&self, index: i32) -> Option<Vec<i32>> {
        Some(self.topic.partition(index)?.replicas.iter().map(|id| id.0).collect())
    }
}

/// Formats partitions as the `ottla` commands take them: `orders:0-2,5`. `indexes` must be sorted.
pub(super) fn partitions_operand(topic: &str, indexes: &[i32]) -> String {
    let runs = indexes.chunk_by(|a, b| a.checked_add(1) == Some(*b)).map(|run| match run {
        [first, .., last] => format!("{first}-{last}"),
        _ => join(run),
    });
    format!("{topic}:{}", runs.collect::<Vec<_>>().join(","))
}

pub(super) fn join(numbers: &[i32]) -> String {
    numbers.iter().map(ToString::to_string).collect::<Vec<_>>().join(",")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn consecutive_partitions_become_a_range() {
        assert_eq!(partitions_operand("t", &[0, 1, 2, 5, 7, 8]), "t:0-2,5,7-8");
    }
}
