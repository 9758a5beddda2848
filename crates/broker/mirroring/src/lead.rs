//! The work of the one broker that syncs a mirror's metadata: topics and partitions, their settings, and access rules.

pub(crate) mod access;
pub(crate) mod promotion;

use std::sync::Arc;
use std::time::Duration;

use client::Topics;
use client::copy::TopicSettings;
use config::keys;
use controller::accepts_replicas;
use metadata::{MirrorPhase, MirrorStep};
use tokio::time::{Instant, sleep, timeout_at};

use crate::decide::lead_of;
use crate::discovery::{Discovery, discover};
use crate::running::{Definition, Running};
use crate::topic_settings::Rules;
use crate::update::{LeadChange, NewTopic, SettingChanges, TopicRef};
use crate::{source, source_api, status};

const SETTINGS_INTERVAL: Duration = Duration::from_secs(30);
/// Interval while topics wait to be mirrored back, or for the end of their first copy.
const BUSY_INTERVAL: Duration = Duration::from_secs(1);
/// The least time between two syncs, however often the metadata changes.
const INTERVAL_MIN: Duration = Duration::from_millis(100);
const TOPICS_PER_CHANGE: usize = 500;
const PARTITIONS_PER_CHANGE: usize = 5_000;
const PARTS: [&str; 5] = ["topics", "first copy", "settings", "access", "promoted topics"];

fn is_lead(running: &Running) -> bool {
    lead_of(&running.node().image(), running.id) == Some(running.node().node_id)
}

pub(crate) async fn run(running: Arc<Running>) {
    let (mut changes, mut settings_at) = (running.host.metadata_changed.subscribe(), Instant::now());
    let mut synced: Option<Arc<Definition>> = None;
    loop {
        changes.mark_unchanged();
        let (started, definition) = (Instant::now(), running.definition());
        if !is_lead(&running) || definition.mirror.is_paused {
            running.notices.lock().retain(|part, _| !PARTS.contains(part));
            changes.changed().await.ok();
            continue;
        }
        let [topics, first_copy, settings, access, promoted] = PARTS;
        running.report(topics, Box::pin(sync_topics(&running, &definition)).await);
        running.report(first_copy, end_first_copies(&running).await);
        if started >= settings_at || synced.is_none_or(|synced| !Arc::ptr_eq(&synced, &definition)) {
            settings_at = started + SETTINGS_INTERVAL;
            running.report(settings, sync_settings(&running, &definition).await);
            running.report(access, Box::pin(access::sync(&running, &definition)).await);
        }
        // An old source may have been shut down.
        running.report(promoted, Ok(find_late_writes(&running, &definition).await.unwrap_or_default()));
        synced = Some(Arc::clone(&definition));

        let is_busy = || {
            let image = running.node().image();
            image.topics_of_mirror(&running.name).any(|(_, state)| {
                matches!(state.phase, MirrorPhase::Fenced { .. })
                    || state.is_first_copy && !state.is_stopped()
            })
        };
        let (interval, was_busy) = (definition.settings.sync_interval(), is_busy());
        let next = started + if was_busy { BUSY_INTERVAL.min(interval) } else { interval };
        sleep(INTERVAL_MIN).await;
        while Arc::ptr_eq(&definition, &running.definition()) && (was_busy || !is_busy()) {
            if timeout_at(next, changes.changed()).await.is_err() {
                break;
            }
        }
    }
}

/// Creates and grows topics, and resolves fences. Returns the problems.
async fn sync_topics(running: &Running, definition: &Definition) -> Result<Vec<String>, String> {
    let is_ended = definition.mirror.is_ended;
    let image = running.node().image();
    if is_ended
        && !image
            .topics_of_mirror(&running.name)
            .any(|(_, state)| matches!(state.phase, MirrorPhase::Fenced { .. }))
    {
        return Ok(Vec::new());
    }
    let found = discover(running.node(), &running.name, &definition.source, &definition.settings).await?;
    let Discovery { new, grown, failed_over, reversed, unfenced, conflicts: mut problems } = found;
    let mut changes: Vec<LeadChange> =
        grown.chunks(TOPICS_PER_CHANGE).map(|grown| LeadChange::AddPartitions(grown.to_vec())).collect();
    changes.extend((!reversed.is_empty()).then_some(LeadChange::Reverse(reversed)));
    changes.extend((!unfenced.is_empty()).then_some(LeadChange::Unfence(unfenced)));
    for change in changes {
        problems.extend(running.update_as_lead(change).await?);
    }
    if is_ended {
        return Ok(problems);
    }
    let is_own = |name: &str| image.topic(name).and_then(|topic| image.mirror_topic(topic.id)).is_some();
    let names = failed_over.iter().map(|topic| &topic.name).filter(|name| !is_own(name));
    problems.extend(names.map(|name| format!("the source has taken over topic {name}: to mirror it back, run `ottla mirror create {} --failback`", running.name)));

    let mut batch: Vec<NewTopic> = Vec::new();
    for part in new.chunks(TOPICS_PER_CHANGE) {
        let names: Vec<&str> = part.iter().map(|(topic, ..)| &*topic.name).collect();
        let mut described = TopicSettings::describe(&definition.source.admin, &names).await;
        for (topic, name, state) in part {
            match described.remove(&*topic.name) {
                Some(Ok(settings)) => {
                    let partitions: usize =
                        batch.iter().map(|it| it.partitions.unsigned_abs() as usize).sum();
                    if !batch.is_empty() && partitions + topic.partitions.len() > PARTITIONS_PER_CHANGE {
                        problems.extend(
                            running
                                .update_as_lead(LeadChange::CreateTopics(std::mem::take(&mut batch)))
                                .await?,
                        );
                    }
                    batch.push(new_topic(running, topic, name, state, &settings));
                }
                Some(Err(error)) => problems.push(source::failed(&error)),
                None => {}
            }
        }
        if !batch.is_empty() {
            problems
                .extend(running.update_as_lead(LeadChange::CreateTopics(std::mem::take(&mut batch))).await?);
        }
    }
    Ok(problems)
}

/// The copy has the source's number of replicas, or this cluster's default if that is higher, as far as there are brokers.
fn new_topic(
    running: &Running,
    topic: &client::Topic,
    name: &str,
    state: &metadata::MirrorTopic,
    settings: &TopicSettings,
) -> NewTopic {
    let (config, image) = (&running.node().config, running.node().image());
    let brokers = image.brokers().filter(|broker| accepts_replicas(&image, broker)).count();
    let there = topic.partitions.iter().map(|partition| partition.replicas.len()).min().unwrap_or(1);
    let replicas =
        there.max(config.get_size(keys::DEFAULT_REPLICATION_FACTOR)).min(brokers).clamp(1, i16::MAX as usize);
    NewTopic {
        name: name.to_owned(),
        partitions: topic.partitions.len().min(i32::MAX as usize) as i32,
        replication_factor: replicas as i16,
        settings: Rules::new(config, &image).initial(name, settings, (there, replicas)),
        state: state.clone(),
    }
}

/// Includes the topics that have caught up in the recovery point.
async fn end_first_copies(running: &Arc<Running>) -> Result<Vec<String>, String> {
    let image = running.node().image();
    let mut topics = running.copying_topics(&image);
    topics.retain(|(_, state)| state.is_first_copy);
    if topics.is_empty() {
        return Ok(Vec::new());
    }
    let statuses = status::gather(running).await;
    topics.retain(|(topic, state)| {
        (0..topic.partition_count()).all(|index| {
            let has_step = matches!(
                image.mirror_step(topic.id, index),
                Some(MirrorStep::Align { .. } | MirrorStep::Truncate { .. })
            );
            !has_step
                && statuses
                    .get(&topic.name, state, index)
                    .is_some_and(|it| it.has_caught_up || it.failure.is_some())
        })
    });
    if topics.is_empty() {
        return Ok(Vec::new());
    }
    running
        .update_as_lead(LeadChange::CaughtUp(
            topics.iter().map(|(topic, state)| TopicRef::of(&topic.name, state)).collect(),
        ))
        .await
}

/// Returns the changes that would make the settings of the mirror's topics match the source's, and the problems.
pub(crate) async fn setting_changes(
    running: &Running,
    definition: &Definition,
) -> Result<(Vec<(TopicRef, SettingChanges)>, Vec<String>), String> {
    let (source, image) = (&definition.source, running.node().image());
    let (mut changes, mut problems) = (Vec::new(), Vec::new());
    for topics in running.copying_topics(&image).chunks(TOPICS_PER_CHANGE) {
        let names: Vec<&str> = topics.iter().map(|(_, state)| &*state.source_name).collect();
        let mut described = TopicSettings::describe(&source.admin, &names).await;
        // Afterwards, because settings are read by name, and those of a recreated topic could delete the copy's records.
        let metadata = source.metadata(&source.admin, Topics::Named(&names)).await?;
        let rules = Rules::new(&running.node().config, &image);
        for (topic, state) in topics.iter().filter(|(_, state)| source::original(&metadata, state).is_ok()) {
            match described.remove(&state.source_name) {
                Some(Ok(settings)) => {
                    changes.push((TopicRef::of(&topic.name, state), rules.changes(&topic.name, &settings)));
                }
                Some(Err(error)) => problems.push(source::failed(&error)),
                None => {}
            }
        }
    }
    changes.retain(|(_, changes)| !changes.is_empty());
    Ok((changes, problems))
}

async fn sync_settings(running: &Running, definition: &Definition) -> Result<Vec<String>, String> {
    let (changes, mut problems) = setting_changes(running, definition).await?;
    for changes in changes.chunks(TOPICS_PER_CHANGE) {
        problems.extend(running.update_as_lead(LeadChange::Settings(changes.to_vec())).await?);
    }
    Ok(problems)
}

/// Reports records that were written to the source after a promotion. Nothing can keep Apache Kafka from accepting them.
async fn find_late_writes(running: &Running, definition: &Definition) -> Result<Vec<String>, String> {
    let (source, image) = (&definition.source, running.node().image());
    let is_promoted = |phase| matches!(phase, MirrorPhase::Stopped { is_planned: true, .. });
    let topics: Vec<_> =
        image.topics_of_mirror(&running.name).filter(|(_, state)| is_promoted(state.phase)).collect();
    if topics.is_empty() {
        return Ok(Vec::new());
    }
    let names: Vec<&str> = topics.iter().map(|(_, state)| &*state.source_name).collect();
    let metadata = source.metadata(&source.admin, Topics::Named(&names)).await?;
    let originals: Vec<_> =
        topics.iter().filter_map(|(_, state)| source::original(&metadata, state).ok()).collect();
    let ends = source::ends(&source.admin, originals.into_iter()).await;
    let mut grown = Vec::new();
    for (topic, state) in topics {
        let growth = |(index, step)| match (step, ends.get(&(state.source_name.as_str().into(), index))) {
            (MirrorStep::Stopped(stop), Some(Ok(end))) => (end - stop.offset).max(0),
            _ => 0,
        };
        let records: i64 = image.mirror_steps(topic.id).map(growth).sum();
        grown.extend((records > 0).then_some((&state.source_name, records)));
    }
    if grown.is_empty() {
        return Ok(Vec::new());
    }
    let links = source_api::links(&source.admin, grown.iter().map(|(name, _)| (*name).clone()).collect())
        .await?
        .links;
    grown.retain(|(name, _)| links.get(*name).is_none_or(|link| *link.cluster_id != **image.cluster_id()));
    Ok(grown.iter().map(|(name, records)| format!("{records} records were written to topic {name} in the source after its promotion, and are not here")).collect())
}
