//! Recreates the source's topics in the target, with their partitions, replicas and settings.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use client::admin::topics::{self, NewTopic};
use client::copy::{Settings, TopicSettings, fit_to_replicas, holds_cluster_state, is_retention};
use client::{ClientError, Cluster, Topic, Topics};
use model::{ErrorCode, Uuid, clamp};
use plans::{Operation, Permission};

use super::Import;
use super::identity::{self, SOURCE_ID, Sources};
use super::schemas::Registries;
use crate::copier::new_topic::{Blueprint, assignments, replica_count};
use crate::ui::Failure;

/// An internal topic that, unlike the others, Kafka does not flag as internal.
const REMOTE_LOG_METADATA: &str = "__remote_log_metadata";

/// A target topic that matches the source except for its records.
#[derive(Clone, Debug, Default)]
pub(super) struct PreparedTopic {
    pub(super) name: String,
    pub(super) partitions: i32,
    /// Whether the topic was created, or would be in a dry run.
    pub(super) is_new: bool,
    /// The replica count of a new topic, if the target does not allow the source's.
    pub(super) fewer_replicas: Option<usize>,
    /// Settings that the target does not support.
    pub(super) left_out: Vec<String>,
    /// Settings that the topic inherited in the old cluster and now has itself, because the defaults here are less safe.
    pub(super) pinned: Settings,
    /// The old cluster's values of settings that the operator has given a less safe value on the copy.
    pub(super) overridden: Settings,
    /// Id of the source, if the topic existed and has not recorded it.
    unrecorded_source: Option<Uuid>,
    /// The topic existed, and the user may not read its settings.
    pub(super) is_retention_unknown: bool,
}

/// Returns the topics to copy.
///
/// # Errors
/// Fails if the source does not respond.
pub(super) async fn choose(import: &Import<'_>) -> Result<Vec<Topic>, Failure> {
    let there = import.from.metadata(Topics::All).await?;
    let is_wanted = |topic: &Topic| {
        !holds_cluster_state(topic) && *topic.name != *REMOTE_LOG_METADATA && import.matches(&topic.name)
    };
    let chosen: Vec<Topic> = there.topics.into_iter().filter(is_wanted).collect();
    if chosen.is_empty() && !import.args.topics.is_empty() {
        let message = "no topic in the source cluster matches".to_owned();
        return Err(Failure::new(ErrorCode::UnknownTopicOrPartition.name(), message));
    }
    Ok(chosen)
}

/// Creates missing topics, and adds partitions to existing ones to match the source.
pub(super) async fn prepare(
    import: &Import<'_>,
    chosen: &[Topic],
) -> Result<Vec<(String, Result<PreparedTopic, Failure>)>, Failure> {
    let here = import.to.metadata(Topics::All).await?;
    let mut settings_there = describe(&import.from, chosen.iter()).await;
    let mut settings_here =
        describe(&import.to, chosen.iter().filter_map(|topic| here.topic(&topic.name))).await;
    let sources =
        Sources::read(&import.to, chosen.iter().filter_map(|topic| here.topic(&topic.name))).await?;
    let registries = Registries::compare(import, &here).await?;
    let mut answers = Vec::with_capacity(chosen.len());
    for topic in chosen {
        let name = topic.name.to_string();
        import.from.pin_topic(&name, topic.id);
        let ready = async {
            let there = settings_there.remove(&name).transpose()?.unwrap_or_default();
            for (cluster, operation) in [(&import.from, Operation::Read), (&import.to, Operation::Write)] {
                Permission::Topic(operation, &name).refusal(cluster).await.map_or(Ok(()), Err)?;
            }
            Box::pin(registries.check(import, topic)).await?;
            let Some(known) = here.topic(&name) else {
                return create(import, topic, &there).await;
            };
            import.to.pin_topic(&name, known.id);
            let unrecorded_source = sources.check(topic)?;
            let settings = match settings_here.remove(&name).transpose() {
                Err(error) if error.code() == Some(ErrorCode::TopicAuthorizationFailed) => None,
                described => described?,
            };
            let overridden = match &settings {
                Some(here) => compare_settings(import, (topic, &there), (known, here))?,
                None => Settings::new(),
            };
            let ready = add_missing_partitions(import, topic, known).await?;
            Ok(PreparedTopic {
                is_retention_unknown: settings.is_none(),
                overridden,
                unrecorded_source,
                ..ready
            })
        };
        let ready = ready.await;
        answers.push((name, ready));
    }
    Ok(answers)
}

/// Records the source id on topics that existed without one. Call it after their records were compared.
pub(super) async fn record_sources(
    import: &Import<'_>,
    topics: &[PreparedTopic],
    failed: &BTreeSet<Arc<str>>,
) {
    let accepted = topics.iter().filter(|topic| !failed.contains(&*topic.name));
    identity::record(import, accepted.filter_map(|topic| Some((&*topic.name, topic.unrecorded_source?))))
        .await;
}

async fn describe(
    cluster: &Cluster,
    topics: impl Iterator<Item = &Topic>,
) -> BTreeMap<String, Result<TopicSettings, ClientError>> {
    TopicSettings::describe(cluster, &topics.map(|topic| &*topic.name).collect::<Vec<_>>()).await
}

/// Returns whether an earlier import has copied one of the topics.
pub(super) async fn has_copies(import: &Import<'_>, chosen: &[Topic]) -> Result<bool, ClientError> {
    let here = import.to.metadata(Topics::All).await?;
    let sources =
        Sources::read(&import.to, chosen.iter().filter_map(|topic| here.topic(&topic.name))).await?;
    Ok(chosen.iter().any(|topic| sources.is_copy_of(topic)))
}

/// Returns the topics that exist in the new cluster, without changing them.
pub(super) async fn known(
    import: &Import<'_>,
    chosen: &[Topic],
) -> Result<Vec<Result<PreparedTopic, Failure>>, ClientError> {
    let here = import.to.metadata(Topics::All).await?;
    let known: Vec<_> = chosen.iter().filter_map(|topic| Some((topic, here.topic(&topic.name)?))).collect();
    let sources = Sources::read(&import.to, known.iter().map(|(_, here)| *here)).await?;
    let known = known.into_iter().map(|(there, here)| {
        sources.check(there)?;
        import.from.pin_topic(&there.name, there.id);
        import.to.pin_topic(&here.name, here.id);
        let partitions = i32::try_from(there.partitions.len().min(here.partitions.len())).unwrap_or(i32::MAX);
        Ok(PreparedTopic { name: there.name.to_string(), partitions, ..PreparedTopic::default() })
    });
    Ok(known.collect())
}

async fn add_missing_partitions(
    import: &Import<'_>,
    there: &Topic,
    here: &Topic,
) -> Result<PreparedTopic, Failure> {
    let name = there.name.to_string();
    ClientError::check(here.error.code(), None, || format!("topic {name}"))?;
    let (wanted, known) = (there.partitions.len(), here.partitions.len());
    if known > wanted {
        let message = format!("topic {name} has {known} partitions in the target and {wanted} in the source");
        return Err(Failure::new("OTHER_TOPIC", message).with_hint(OTHER_TOPIC));
    }
    let partitions = i32::try_from(wanted).unwrap_or(i32::MAX);
    if known < wanted {
        let more = [(name.clone(), partitions, Vec::new())];
        for (_, added) in topics::add_partitions(&import.to, &more, import.is_dry_run()).await? {
            added?;
        }
        if !import.is_dry_run() {
            import.to.await_partitions(&name, wanted).await?;
        }
    }
    Ok(PreparedTopic { name, partitions, ..PreparedTopic::default() })
}

pub(super) const OTHER_TOPIC: &str =
    "the target topic is not a copy of the source topic: delete it, or leave it out with a pattern";

async fn create(
    import: &Import<'_>,
    there: &Topic,
    settings: &TopicSettings,
) -> Result<PreparedTopic, Failure> {
    let name = there.name.to_string();
    let topic = NewTopic {
        name: name.clone(),
        replicas: import.args.replication_factor,
        configs: Vec::from_iter((!there.id.is_zero()).then(|| (SOURCE_ID.to_owned(), there.id.to_string()))),
        ..NewTopic::default()
    };
    let mut blueprint = Blueprint::new(import.route, topic, there, settings).await?;
    if import.is_dry_run() {
        blueprint.validate(&import.to).await?;
    } else {
        blueprint.create(&import.to).await?;
    }
    // Apache Kafka does not know the key.
    blueprint.left_out.remove(SOURCE_ID);
    let is_reduced = import.args.replication_factor.is_none() && blueprint.replicas < replica_count(there);
    Ok(PreparedTopic {
        name,
        partitions: clamp::count_i32(there.partitions.len()),
        is_new: true,
        fewer_replicas: is_reduced.then_some(blueprint.replicas),
        left_out: assignments(&blueprint.left_out),
        pinned: blueprint.pinned,
        ..PreparedTopic::default()
    })
}

/// Refuses an existing topic whose inherited settings are less safe than the old cluster's. A value that is set on the topic itself is the
/// operator's choice: for those that are less safe, the old cluster's values are returned.
fn compare_settings(
    import: &Import<'_>,
    (source, there): (&Topic, &TopicSettings),
    (target, here): (&Topic, &TopicSettings),
) -> Result<Settings, Failure> {
    let [needed, overridden] = [&here.inherited, &here.own].map(|settings| {
        let mut safer = there.safer_than(settings);
        fit_to_replicas(&mut safer, replica_count(source), replica_count(target));
        safer
    });
    if needed.is_empty() {
        return Ok(overridden);
    }
    let (code, risk) = if needed.keys().any(|key| is_retention(key)) {
        ("SHORTER_RETENTION", "would lose imported records to this cluster's default retention; to keep them")
    } else {
        (
            "OTHER_SETTINGS",
            "could reject, change or lose new records under this cluster's defaults; to match the old cluster",
        )
    };
    let settings: Vec<String> = assignments(&needed).iter().map(|it| model::shell::quote(it)).collect();
    let (name, word, settings) = (&source.name, model::shell::quote(&source.name), settings.join(" "));
    let cluster = import.args.common.same_cluster();
    Err(Failure::new(code, format!("topic {name} {risk}: ottla config set topic:{word} {settings}{cluster}")))
}
