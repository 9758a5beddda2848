//! Recreates the source's topics in the target, with their partitions, replicas and settings.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use client::admin::topics::{self, NewTopic};
use client::copy::{BROKER_SPECIFIC_SETTINGS, Settings, TopicSettings, fit_to_replicas, is_retention};
use client::{ClientError, Cluster, Topic, Topics};
use model::{ErrorCode, Uuid};

use super::Import;
use super::identity::{self, SOURCE_ID, Sources};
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
/// Fails if the source does not respond or is the same cluster as the target.
pub(super) async fn choose(import: &Import<'_>) -> Result<Vec<Topic>, Failure> {
    let there = import.from.metadata(Topics::All).await?;
    let here = import.to.metadata(Topics::None).await?;
    if there.cluster_id.is_some() && there.cluster_id == here.cluster_id {
        let text = "source and target are the same cluster: --from names the old cluster, --brokers the Ottla cluster";
        return Err(Failure::usage(text.to_owned()));
    }
    let patterns = &import.args.topics;
    let is_wanted = |topic: &Topic| {
        !topic.is_internal
            && *topic.name != *REMOTE_LOG_METADATA
            && (patterns.is_empty() || patterns.iter().any(|pattern| pattern.is_match(&topic.name)))
    };
    let chosen: Vec<Topic> = there.topics.into_iter().filter(is_wanted).collect();
    if chosen.is_empty() && !patterns.is_empty() {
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
    let mut answers = Vec::with_capacity(chosen.len());
    for topic in chosen {
        let name = topic.name.to_string();
        import.from.pin_topic(&name, topic.id);
        let ready = async {
            let there = settings_there.remove(&name).transpose()?.unwrap_or_default();
            let Some(known) = here.topic(&name) else {
                return make(import, topic, here.brokers.len(), &there).await;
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

/// Returns `key=value` for each setting.
pub(super) fn assignments<'a>(settings: impl IntoIterator<Item = (&'a String, &'a String)>) -> Vec<String> {
    settings.into_iter().map(|(key, value)| format!("{key}={value}")).collect()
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

fn replica_count(topic: &Topic) -> usize {
    topic.partitions.iter().map(|partition| partition.replicas.len()).max().unwrap_or(1)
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

async fn make(
    import: &Import<'_>,
    there: &Topic,
    brokers: usize,
    settings: &TopicSettings,
) -> Result<PreparedTopic, Failure> {
    let replicas = i16::try_from(replica_count(there).clamp(1, brokers.max(1))).ok();
    let partitions = i32::try_from(there.partitions.len()).unwrap_or(i32::MAX);
    let (of_brokers, configs) = settings.own.clone().into_iter().partition(|(key, _)| {
        BROKER_SPECIFIC_SETTINGS.contains(&key.as_str()) || key.starts_with(config::table::PREFIX)
    });
    let mut topic = NewTopic {
        name: there.name.to_string(),
        partitions: Some(partitions),
        replicas: import.args.replication_factor.or(replicas),
        configs,
        ..NewTopic::default()
    };
    let mut left_out: Vec<(String, String)> = of_brokers;
    if !there.id.is_zero() {
        topic.configs.push((SOURCE_ID.to_owned(), there.id.to_string()));
    }
    if is_refused(&import.to, &topic).await? {
        left_out.extend(remove_rejected(&import.to, &mut topic).await?);
        // Earlier releases of Ottla do not know the key.
        left_out.retain(|(key, _)| key != SOURCE_ID);
    }
    let defaults = effective_settings(&import.to, &topic).await?;
    let mut pinned =
        if defaults.is_empty() { settings.inherited_and_compared() } else { settings.safer_than(&defaults) };
    // A value that was just left out would be refused again.
    pinned.retain(|key, _| !settings.own.contains_key(key));
    let target_replicas = topic.replicas.and_then(|count| usize::try_from(count).ok()).unwrap_or(1);
    fit_to_replicas(&mut pinned, replica_count(there), target_replicas);
    topic.configs.extend(pinned.clone());
    for (_, made) in topics::create(&import.to, std::slice::from_ref(&topic), import.is_dry_run()).await? {
        made?;
    }
    if !import.is_dry_run() {
        let created = import.to.await_topic(&topic.name).await?;
        import.to.pin_topic(&topic.name, created.id);
    }
    let left_out = left_out.into_iter().map(|(key, value)| format!("{key}={value}")).collect();
    Ok(PreparedTopic {
        name: topic.name,
        partitions,
        is_new: true,
        left_out,
        pinned,
        ..PreparedTopic::default()
    })
}

/// Returns all settings that `topic` would have if it were created in `cluster`; none if the user may not read them.
async fn effective_settings(cluster: &Cluster, topic: &NewTopic) -> Result<Settings, ClientError> {
    let mut settings = Settings::new();
    for (_, validated) in topics::create(cluster, std::slice::from_ref(topic), true).await? {
        let configs = validated?.configs.into_iter().flatten();
        settings
            .extend(configs.filter_map(|config| Some((config.name.to_string(), config.value?.to_string()))));
    }
    Ok(settings)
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

/// Returns whether the target rejects one of the topic's settings as unknown or invalid.
async fn is_refused(cluster: &Cluster, topic: &NewTopic) -> Result<bool, ClientError> {
    let tried = topics::create(cluster, std::slice::from_ref(topic), true).await?;
    Ok(tried.iter().any(|(_, outcome)| {
        outcome.as_ref().is_err_and(|error| error.code() == Some(ErrorCode::InvalidConfig))
    }))
}

/// Removes the rejected settings from the topic and returns them.
async fn remove_rejected(
    cluster: &Cluster,
    topic: &mut NewTopic,
) -> Result<Vec<(String, String)>, ClientError> {
    let (mut kept, mut left_out) = (Vec::new(), Vec::new());
    for setting in std::mem::take(&mut topic.configs) {
        kept.push(setting);
        let tried = NewTopic { configs: kept.clone(), ..topic.clone() };
        if is_refused(cluster, &tried).await? {
            left_out.extend(kept.pop());
        }
    }
    topic.configs = kept;
    Ok(left_out)
}
