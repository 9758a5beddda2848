//! Reports what the source has after a promotion, and this cluster lacks.

use client::Topics;
use metadata::{MirrorPhase, MirrorStep};

use crate::discovery::discover;
use crate::running::{Definition, Running};
use crate::{source, source_api};

fn is_promoted(phase: MirrorPhase) -> bool {
    matches!(phase, MirrorPhase::Stopped { is_planned: true, .. })
}

pub(super) async fn find(running: &Running, definition: &Definition) -> Result<Vec<String>, String> {
    let (source, image) = (&definition.source, running.node().image());
    let mut problems = find_late_writes(running, definition).await?;
    if definition.mirror.is_ended
        && image.topics_of_mirror(&running.name).any(|(_, state)| is_promoted(state.phase))
    {
        // After a switchover, the source's new topics are its own.
        let mirrors_from = source_api::links(&source.admin, Vec::new()).await?.mirrors_from;
        if mirrors_from.iter().all(|id| **id != **image.cluster_id()) {
            let found = discover(running.node(), &running.name, source, &definition.settings).await?;
            let new = found
                .new
                .iter()
                .map(|(topic, ..)| format!("topic {} is in the source, and was never copied", topic.name));
            problems.extend(new.chain(found.conflicts));
        }
    }
    Ok(problems)
}

/// Reports records that were written to the source after a promotion. Nothing can keep Apache Kafka from accepting them.
async fn find_late_writes(running: &Running, definition: &Definition) -> Result<Vec<String>, String> {
    let (source, image) = (&definition.source, running.node().image());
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
