//! The work of the one broker that syncs a mirror's metadata: topics and partitions, their settings, and access rules.

pub(crate) mod access;
pub(crate) mod checkpoints;
mod leftovers;
pub(crate) mod promotion;

use std::sync::Arc;
use std::time::Duration;

use client::Topics;
use client::copy::TopicSettings;
use metadata::{MirrorPhase, MirrorStep};
use tokio::time::{Instant, sleep, timeout_at};

use crate::checkpoint::{self, Checkpoint};
use crate::discovery::{Discovery, discover};
use crate::running::{Definition, Running};
use crate::topic_settings::Rules;
use crate::update::{LeadChange, NewTopic, SettingChanges, TopicRef};
use crate::{source, status};

const SETTINGS_INTERVAL: Duration = Duration::from_secs(30);
/// Interval while topics wait to be mirrored back, or for the end of their first copy.
const BUSY_INTERVAL: Duration = Duration::from_secs(1);
/// The least time between two syncs, however often the metadata changes.
const INTERVAL_MIN: Duration = Duration::from_millis(100);
const TOPICS_PER_CHANGE: usize = 500;
const PARTITIONS_PER_CHANGE: usize = 5_000;
const PARTS: [&str; 6] =
    ["topics", "first copy", "settings", "access", "promoted topics", access::UNMIRRORED_PART];

fn has_fence(running: &Running) -> bool {
    let image = running.node().image();
    image.topics_of_mirror(&running.name).any(|(_, state)| matches!(state.phase, MirrorPhase::Fenced { .. }))
}

pub(crate) async fn run(running: Arc<Running>) {
    let (mut changes, mut settings_at) = (running.host.metadata_changed.subscribe(), Instant::now());
    let mut synced: Option<(Arc<Definition>, usize)> = None;
    loop {
        changes.mark_unchanged();
        let (started, definition) = (Instant::now(), running.definition());
        // Only the lead can end a fence, so a pause must not stop that.
        if !running.is_lead() || definition.mirror.is_paused && !has_fence(&running) {
            running.notices.lock().retain(|part, _| !PARTS.contains(part));
            changes.changed().await.ok();
            continue;
        }
        let [topics, first_copy, settings, access, promoted, _] = PARTS;
        running.report(topics, Box::pin(sync_topics(&running, &definition)).await);
        running.report(first_copy, end_first_copies(&running).await);
        // Which ACLs are copied depends on the topics.
        let count = running.copying_topics(&running.node().image()).len();
        if started >= settings_at || synced.is_none_or(|it| !Arc::ptr_eq(&it.0, &definition) || it.1 != count)
        {
            running.report(settings, sync_settings(&running, &definition).await);
            let result = Box::pin(access::sync(&running, &definition)).await;
            settings_at = started + if result.is_ok() { SETTINGS_INTERVAL } else { Duration::ZERO };
            running.report(access, result);
        }
        // An old source may have been shut down.
        running
            .report(promoted, Ok(Box::pin(leftovers::find(&running, &definition)).await.unwrap_or_default()));
        synced = Some((Arc::clone(&definition), count));

        let is_busy = || {
            let image = running.node().image();
            image.topics_of_mirror(&running.name).any(|(_, state)| {
                matches!(state.phase, MirrorPhase::Fenced { .. })
                    || state.is_first_copy && !state.is_stopped() && !state.is_excluded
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
    let (is_ended, image) = (definition.mirror.is_ended, running.node().image());
    if is_ended && !has_fence(running) {
        return Ok(Vec::new());
    }
    let found = discover(running.node(), &running.name, &definition.source, &definition.settings).await?;
    let Discovery { new, grown, failed_over, reversed, unfenced, conflicts: mut problems, .. } = found;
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
    let conflicts = checkpoint::shortened(&problems);
    if conflicts != Checkpoint::of(&running.node().image(), &running.name).conflicts {
        // The next sync repeats it if it fails.
        drop(running.update_as_lead(LeadChange::Conflicts(conflicts)).await);
    }
    Ok(problems)
}

/// Copies all metadata at once, if this broker is the lead. Returns what could not be copied.
pub(crate) async fn sync_metadata(running: &Running) -> Result<Vec<String>, String> {
    let (definition, mut all) = (running.definition(), Vec::new());
    if !running.is_lead() || definition.mirror.is_paused {
        return Ok(all);
    }
    let mut note = |part, problems: Vec<String>| {
        running.report(part, Ok(problems.clone()));
        all.extend(problems);
    };
    let [topics, _, settings, access, ..] = PARTS;
    note(topics, Box::pin(sync_topics(running, &definition)).await?);
    note(settings, sync_settings(running, &definition).await?);
    note(access, Box::pin(access::sync(running, &definition)).await?);
    Ok(all)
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
    let there = topic.partitions.iter().map(|partition| partition.replicas.len()).min().unwrap_or(1);
    let replicas =
        node::topics::at_least_default_factor(config, &image, i16::try_from(there).unwrap_or(i16::MAX));
    let initial = Rules::new(config, &image).initial(name, settings, there, model::clamp::limit(replicas));
    NewTopic {
        name: name.to_owned(),
        partitions: topic.partitions.len().min(i32::MAX as usize) as i32,
        replication_factor: node::topics::requested_factor(config, replicas),
        derived: initial.keys().filter(|key| !settings.is_named(key)).cloned().collect(),
        settings: initial,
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
                    .is_some_and(|it| it.has_caught_up || it.failure.is_some() && !it.lacks_deletions)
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
