//! The target topic: how it is created, and whether it keeps the records.

use std::collections::HashSet;
use std::sync::Arc;

use client::admin::offsets::{self, OffsetSpec, Wanted};
use client::admin::topics::NewTopic;
use client::copy::TopicSettings;
use client::text::{plural, size, span};
use client::{ClientError, Cluster, Topic, now_ms};
use model::{ErrorCode, clamp};
use plans::Plan;
use plans::retention::{Incoming, Retention};
use record_commands::destination::Destination;

use super::survey::{Survey, fingerprint};
use crate::copier::new_topic::{Blueprint, assignments, replica_count};
use crate::copier::{Route, visit_last_records};
use crate::ui::Failure;

pub(super) struct Target {
    pub(super) destination: Destination,
    pub(super) has_records: bool,
    /// Set if the topic does not exist yet.
    blueprint: Option<Blueprint>,
    /// The source topic's retention, if the user may read it.
    source_retention: Option<Retention>,
}

impl Target {
    pub(super) async fn read(route: &Route, source: &Topic, name: &str) -> Result<Self, Failure> {
        let cluster = &route.to.cluster;
        let source_settings = describe(&route.from.cluster, &source.name).await;
        let source_retention = source_settings.as_ref().ok().map(|settings| {
            Retention::from_settings(|key| {
                settings.own.get(key).or(settings.inherited.get(key)).map(String::as_str)
            })
        });
        match Destination::find(cluster, name).await {
            Ok(mut destination) => {
                destination.read_settings(cluster).await;
                let has_records = match &destination.topic {
                    Some(topic) => has_records(cluster, topic).await?,
                    None => false,
                };
                Ok(Self { destination, has_records, blueprint: None, source_retention })
            }
            Err(error) if error.code() == Some(ErrorCode::UnknownTopicOrPartition) => {
                let settings = source_settings.map_err(|error| Failure {
                    message: format!("failed to read the settings that {name} must have: {error}"),
                    hint: Some("you need DescribeConfigs on the source topic, unless you create the target topic first"),
                    ..error.into()
                })?;
                let topic = NewTopic { name: name.to_owned(), ..NewTopic::default() };
                let blueprint = Blueprint::new(route, topic, source, &settings).await?;
                let mut destination = Destination::validate(cluster, &blueprint.topic).await?;
                destination.partition_count = clamp::count_i32(source.partitions.len());
                Ok(Self { destination, has_records: false, blueprint: Some(blueprint), source_retention })
            }
            Err(error) => Err(error.into()),
        }
    }

    pub(super) fn is_new(&self) -> bool {
        self.blueprint.is_some()
    }

    pub(super) fn has_partitions_of(&self, source: &Topic) -> bool {
        clamp::limit(self.destination.partition_count) == source.partitions.len()
    }

    fn retention(&self) -> Option<Retention> {
        match &self.blueprint {
            Some(blueprint) => {
                Some(Retention::from_settings(|key| blueprint.effective.get(key).map(String::as_str)))
            }
            None => self.destination.retention(),
        }
    }

    /// Returns an empty survey for this target. That of a resumed copy also looks for the target's last records, to notice a repetition.
    pub(super) async fn survey(&self, cluster: &Arc<Cluster>, is_resumed: bool) -> Survey {
        let mut known = HashSet::new();
        if let Some(topic) = self.destination.topic.as_ref().filter(|_| is_resumed) {
            // The user need not be allowed to read the target.
            drop(visit_last_records(cluster, topic, 1, |record| _ = known.insert(fingerprint(record))).await);
        }
        Survey::new(Incoming::new(self.retention().unwrap_or_default(), now_ms()), known)
    }

    /// Lifts the limits of a new topic that would delete the records, and describes how it differs from the original.
    pub(super) fn fit(&mut self, source: &Topic, survey: &Survey, plan: &mut Plan) {
        let name = &self.destination.name;
        let exceeded = [
            survey.incoming.loss(name).map(|_| "retention.ms"),
            self.exceeded_size(source, survey).map(|_| "retention.bytes"),
        ];
        let Some(blueprint) = &mut self.blueprint else { return };
        for key in exceeded.into_iter().flatten() {
            blueprint.set(key, "-1");
            plan.warn(format!(
                "Topic {name} gets {key}=-1, because the original's limit would delete copied records."
            ));
        }
        if !blueprint.pinned.is_empty() {
            let pinned = assignments(&blueprint.pinned).join(", ");
            plan.warn(format!("Topic {name} gets {pinned}, as the original has from its brokers."));
        }
        if !blueprint.left_out.is_empty() {
            plan.warn(format!("Topic {name} cannot have {}.", assignments(&blueprint.left_out).join(", ")));
        }
        if blueprint.replicas < replica_count(source) {
            let replicas = plural(blueprint.replicas, "replica");
            plan.warn(format!(
                "Topic {name} gets {replicas}, because its cluster does not allow {}.",
                replica_count(source)
            ));
        }
    }

    /// Adds the records that the topic would lose sooner than the source does.
    pub(super) fn forecast(&self, source: &Topic, survey: &Survey, plan: &mut Plan) {
        let name = &self.destination.name;
        let Some(retention) = self.retention() else {
            return plan.destroys(format!(
                "Topic {name} may delete the records at once: you need DescribeConfigs on it to tell."
            ));
        };
        if !self.is_new() {
            plan.losses.extend(survey.incoming.loss(name).or_else(|| self.earlier_expiry(source, survey)));
        }
        if let Some((limit, bytes)) = self.exceeded_size(source, survey) {
            plan.destroys(format!(
                "Topic {name} keeps {} in each partition (retention.bytes), and one gets {} before compression, so the oldest records \
                 can be deleted.",
                size(limit),
                size(bytes)
            ));
        }
        if retention.compacts
            && !self.source_retention.is_some_and(|it| it.compacts)
            && survey.is_compactable()
        {
            plan.destroys(format!(
                "Topic {name} is compacted, so it will keep only the last record of each key."
            ));
        }
        if retention.uses_append_time {
            plan.warn(format!("The records get the time of the copy, because {name} has message.timestamp.type=LogAppendTime."));
        }
    }

    /// Says when the records expire, if that is sooner than in the source.
    fn earlier_expiry(&self, source: &Topic, survey: &Survey) -> Option<String> {
        let retention = self.retention()?;
        let ms = retention.ms?;
        let than = match self.source_retention {
            Some(Retention { ms: Some(source_ms), .. }) if source_ms <= ms => return None,
            Some(_) => "shorter",
            None => "perhaps shorter",
        };
        let now = now_ms();
        let (oldest, newest) = survey.times.filter(|_| !retention.uses_append_time).unwrap_or((now, now));
        let [limit, first, last] = [now, oldest, newest].map(|time| {
            span(time.saturating_add(ms).saturating_sub(now).max(0).unsigned_abs().div_ceil(1000))
        });
        let when = if first == last { first } else { format!("{first} to {last}") };
        Some(format!(
            "Topic {} keeps records for {limit} (retention.ms), which is {than} than in {}. None goes now; they expire in {when}.",
            self.destination.name, source.name
        ))
    }

    /// Returns `retention.bytes` and the bytes of the fullest partition, if those are more.
    fn exceeded_size(&self, source: &Topic, survey: &Survey) -> Option<(u64, u64)> {
        let limit = self.retention()?.bytes?.unsigned_abs();
        let bytes = if self.has_partitions_of(source) {
            *survey.bytes.values().max()?
        } else {
            survey.bytes.values().sum::<u64>()
                / u64::from(self.destination.partition_count.unsigned_abs().max(1))
        };
        (bytes > limit).then_some((limit, bytes))
    }

    /// Creates the topic if it is new. Returns its `max.message.bytes`, if that is known.
    pub(super) async fn create(&self, cluster: &Cluster) -> Result<Option<usize>, ClientError> {
        let Some(blueprint) = &self.blueprint else { return Ok(self.destination.message_bytes_max()) };
        blueprint.create(cluster).await?;
        Ok(blueprint.effective.get("max.message.bytes").and_then(|bytes| bytes.parse().ok()))
    }
}

async fn describe(cluster: &Cluster, topic: &str) -> Result<TopicSettings, ClientError> {
    let described = TopicSettings::describe(cluster, &[topic]).await.remove(topic);
    described.unwrap_or_else(|| Err(ClientError::Invalid(format!("no response for topic {topic}"))))
}

async fn has_records(cluster: &Cluster, topic: &Topic) -> Result<bool, ClientError> {
    let mut bounds = Vec::new();
    for spec in [OffsetSpec::Earliest, OffsetSpec::Latest] {
        let wanted: Vec<_> =
            topic.partitions.iter().map(|it| Wanted::new(&topic.name, it.index, spec)).collect();
        let listed = offsets::list(cluster, &wanted, false).await?;
        bounds.push(
            listed
                .into_iter()
                .map(|(_, found)| Ok(found?.offset))
                .collect::<Result<Vec<_>, ClientError>>()?,
        );
    }
    Ok(bounds.first() != bounds.last())
}
