//! Compares a mirror with its source, in parts that each take a few seconds at most.

mod records;

use std::collections::{BTreeMap, BTreeSet};

use client::Topics;
use client::admin::mirrors::{Verified, Verify};
use client::admin::{Wait, groups};
use model::{ApiError, ErrorCode};
use node::Node;

pub(crate) use records::check_first_copies;

use crate::commands::creation_warnings;
use crate::decide::{refusal, unknown};
use crate::discovery::discover;
use crate::lead::promotion::sync_all_groups;
use crate::lead::{access, setting_changes};
use crate::running::{Led, Running, RunningMirrors};
use crate::settings::Patterns;
use crate::source;
use crate::update::TO_INHERITED;

pub(crate) async fn verify(
    node: &Node,
    mirrors: &RunningMirrors,
    part: Verify,
) -> Result<Verified, ApiError> {
    let verified = match part {
        Verify::Metadata { mirror, patterns } => {
            let running = mirrors.get(&mirror).ok_or_else(|| unknown(&mirror))?;
            let filter = Patterns::parse(patterns.iter().map(String::as_str)).map_err(refusal)?;
            Box::pin(metadata(&running, &filter, patterns.is_empty())).await
        }
        Verify::Omissions { mirror } => {
            let running = mirrors.get(&mirror).ok_or_else(|| unknown(&mirror))?;
            let warnings = Box::pin(access::warnings(&running)).await;
            warnings.map(|differences| Verified { differences, ..Verified::default() })
        }
        Verify::PlannedOmissions { mirror, connection, settings } => {
            let differences = Box::pin(creation_warnings(node, &mirror, connection, settings)).await?;
            Ok(Verified { differences, ..Verified::default() })
        }
        Verify::Records { topic, partition, from, until } => {
            let state = node.image().read_only_topic(&topic).cloned().filter(|state| state.is_copying());
            let state = state.ok_or_else(|| refusal(format!("Topic {topic} is not being mirrored.")))?;
            let running = mirrors.get(&state.mirror).ok_or_else(|| unknown(&state.mirror))?;
            let partition = node.replicas.topic(&topic).and_then(|topic| topic.partition(partition));
            let partition = partition
                .filter(|it| it.leader().0 == Some(node.node_id))
                .ok_or(ErrorCode::NotLeaderOrFollower)?;
            let led = Led { epoch: partition.leader().1, partition, state };
            Box::pin(records::compare_part(&running, &led, from, until))
                .await
                .map(|part| part.into_verified(&led))
        }
        _ => {
            return Err(ApiError::new(
                ErrorCode::UnsupportedVersion,
                "This broker does not know the comparison.",
            ));
        }
    };
    verified.map_err(|reason| ApiError::new(ErrorCode::OperationNotAttempted, reason))
}

/// `is_whole` includes what belongs to no topic.
async fn metadata(running: &Running, filter: &Patterns, is_whole: bool) -> Result<Verified, String> {
    let (definition, image) = (running.definition(), running.node().image());
    let (source, mut verified) = (&definition.source, Verified::default());
    let mut topics = running.copying_topics(&image);
    topics.retain(|(topic, _)| filter.selects(&topic.name));
    if topics.is_empty() && (!is_whole || definition.mirror.is_ended) {
        return Err("no such topic is being mirrored".to_owned());
    }
    let found = discover(running.node(), &running.name, source, &definition.settings).await?;
    let differences = &mut verified.differences;
    differences.extend(
        found
            .new
            .iter()
            .filter(|(_, name, _)| filter.selects(name))
            .map(|(_, name, _)| format!("topic {name} is missing")),
    );
    let grown = found.grown.iter().filter(|(topic, _)| filter.selects(&topic.name));
    differences.extend(
        grown.map(|(topic, count)| format!("topic {} has {count} partitions in the source", topic.name)),
    );
    let (changes, problems) = setting_changes(running, &definition).await?;
    for (topic, changes) in changes.iter().filter(|(topic, _)| filter.selects(&topic.name)) {
        let describe = |(key, value): &(String, Option<String>)| {
            format!("topic {}: {key} is {} in the source", topic.name, value.as_deref().unwrap_or("not set"))
        };
        differences.extend(changes.iter().filter(|(key, _)| !key.starts_with(TO_INHERITED)).map(describe));
    }
    if is_whole {
        differences.extend(found.conflicts.into_iter().chain(problems));
        differences.extend(Box::pin(access::differences(running, &definition)).await?);
    }

    source.metadata(&source.admin, Topics::None).await?;
    let listed = groups::list(&source.admin, &[]).await.map_err(|error| source::failed(&error))?;
    let idle = listed
        .iter()
        .filter(|it| &*it.group_state == "Empty" && !it.group_type.eq_ignore_ascii_case("share"));
    let idle: Vec<&str> =
        idle.map(|group| &*group.group_id).filter(|id| definition.settings.selects_group(id)).collect();
    let names: BTreeMap<&str, &str> =
        topics.iter().map(|(topic, state)| (&*state.source_name, &*topic.name)).collect();
    for (group, offsets) in
        idle.iter().zip(groups::offsets_of_all(&source.admin, &idle, Wait::ForFailover).await)
    {
        for it in offsets.map_err(|error| source::failed(&error))? {
            let copy = |name: &&str| ((*group).to_owned(), (*name).to_owned(), it.partition, it.offset);
            verified.group_offsets.extend(names.get(&*it.topic).map(copy));
        }
    }
    // If that fails, the offsets differ.
    if !listed.is_empty()
        && let Ok(coverage) = sync_all_groups(running).await
    {
        let own: BTreeSet<_> =
            coverage.own_commits.iter().map(|(group, topic, index)| (group, topic, index)).collect();
        verified.group_offsets.retain(|(group, topic, index, _)| !own.contains(&(group, topic, index)));
        verified.differences.extend(coverage.failures.iter().filter(|_| is_whole).cloned());
    }
    verified.topics = topics.iter().map(|(topic, _)| topic.name.to_string()).collect();
    verified.topics.sort();
    Ok(verified)
}
