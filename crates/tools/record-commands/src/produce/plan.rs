//! The plan of a load: whether it creates its topic, and which of its records retention would delete.

use client::admin::topics::{self, NewTopic};
use client::{ClientError, Cluster};
use model::ErrorCode;
use plans::Plan;
use plans::retention::{Incoming, Retention};

use crate::destination::Destination;

/// Stands in for a retention that the user may not read. Younger records are written without a question.
const ASSUMED_RETENTION_MS: i64 = 86_400_000;

pub(super) struct LoadPlan {
    pub(super) destination: Destination,
    /// The topic that `--create` has found missing.
    new_topic: Option<NewTopic>,
    /// The timestamps of the records that were checked.
    pub(super) incoming: Incoming,
}

impl LoadPlan {
    pub(super) fn new(destination: Destination, new_topic: Option<NewTopic>) -> Self {
        let assumed = Retention { ms: Some(ASSUMED_RETENTION_MS), ..Retention::default() };
        let incoming = Incoming::new(destination.retention().unwrap_or(assumed), client::now_ms());
        Self { destination, new_topic, incoming }
    }

    /// Plans a load into a topic that does not exist.
    pub(super) async fn creating(cluster: &Cluster, topic: NewTopic) -> Result<Self, ClientError> {
        Ok(Self::new(Destination::validate(cluster, &topic).await?, Some(topic)))
    }

    pub(super) fn creates_topic(&self) -> bool {
        self.new_topic.is_some()
    }

    /// Describes the load. A new topic gets a retention that keeps the records that were checked.
    pub(super) async fn describe(&mut self, cluster: &Cluster) -> Result<Plan, ClientError> {
        let name = self.destination.name.clone();
        let mut plan = Plan::new(format!("write to topic {name}"));
        let Some(loss) = self.incoming.loss(&name) else { return Ok(plan) };
        if let Some(mut topic) = self.new_topic.clone() {
            topic.configs.push(("retention.ms".to_owned(), "-1".to_owned()));
            *self = Self::creating(cluster, topic).await?;
            self.incoming = Incoming::new(Retention::default(), client::now_ms());
            plan.warn(format!(
                "The new topic {name} gets retention.ms=-1, because the default retention could delete these records at once."
            ));
        } else if self.destination.retention().is_some() {
            plan.destroys(loss);
        } else {
            plan.destroys(format!(
                "Some records are more than a day old, and you may not read the settings of topic {name}. Its retention may delete them at once."
            ));
        }
        Ok(plan)
    }

    /// Creates the topic, unless it exists.
    pub(super) async fn create_topic(&mut self, cluster: &Cluster) -> Result<(), ClientError> {
        let Some(topic) = self.new_topic.take() else { return Ok(()) };
        match topics::create(cluster, std::slice::from_ref(&topic), false).await?.pop() {
            // Another load may have created it meanwhile.
            Some((_, Err(error))) if error.code() != Some(ErrorCode::TopicAlreadyExists) => Err(error),
            _ => cluster.await_topic(&topic.name).await.map(drop),
        }
    }
}
