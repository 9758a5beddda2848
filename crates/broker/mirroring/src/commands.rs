//! Carries out a user's change on the broker that has received it: resolves patterns, checks the source, and asks the controller.

mod create;

use std::sync::Arc;

use client::admin::mirrors::{self, Action, Connection};
use client::{ClientError, Target};
use metadata::{MirrorTopic, Promotion, TopicImage};
use model::{ApiError, ErrorCode};
use node::newest_image::newest_image;
use protocol::mirroring::operation;

pub(crate) use create::fence;

use crate::decide::{refusal, unknown};
use crate::running::{Host, Running, RunningMirrors};
use crate::settings::Patterns;
use crate::source_api::Fence;
use crate::update::{Change, TopicRef, Update};
use crate::{calls, status};

const PROMOTION_TIMEOUT_MS_MAX: u64 = 24 * 3_600_000;

type Selected = Vec<(Arc<TopicImage>, Arc<MirrorTopic>)>;

/// Returns the topics that the change concerns.
pub(crate) async fn change(
    host: &Host,
    running: &RunningMirrors,
    request: mirrors::Change,
) -> Result<Vec<String>, ApiError> {
    let mirrors::Change { mirror: name, action, patterns, dry_run } = request;
    let image = newest_image(&host.node).await?;
    if let Action::Create { connection, settings, failback } = action {
        return Box::pin(create::create(&host.node, &name, connection, settings, failback, dry_run)).await;
    }
    let running = running.get(&name).ok_or_else(|| unknown(&name))?;
    let filter = Patterns::parse(patterns.iter().map(String::as_str)).map_err(refusal)?;
    let named = image.topics_of_mirror(&name).filter(|(topic, _)| filter.selects(&topic.name));
    let mut selected: Selected = named.map(|(topic, state)| (Arc::clone(topic), Arc::clone(state))).collect();
    if selected.is_empty() && !patterns.is_empty() {
        let message = format!("No topic of mirror {name} matches. A pattern must match the whole name.");
        return Err(ApiError::new(ErrorCode::UnknownTopicOrPartition, message));
    }
    selected.retain(|(_, state)| !state.is_stopped());
    selected.sort_by(|a, b| a.0.name.cmp(&b.0.name));
    let topics: Vec<TopicRef> =
        selected.iter().map(|(topic, state)| TopicRef::of(&topic.name, state)).collect();
    let mut names: Vec<String> = topics.iter().map(|topic| topic.name.clone()).collect();
    let update = |change| {
        calls::update(&host.node, Update { mirror: name.clone(), mirror_id: running.id, dry_run, change })
    };
    let change = match action {
        Action::Set { settings, connection } => {
            Box::pin(create::check_change(&host.node, &running, &settings, connection.as_ref())).await?;
            Change::Set { settings, connection }
        }
        Action::Delete => Change::Delete,
        Action::Pause | Action::Resume => {
            let is_paused = matches!(action, Action::Pause);
            if !is_paused && !patterns.is_empty() && running.definition().mirror.is_paused {
                return Err(refusal(format!(
                    "Mirror {name} is paused as a whole. Resume it without a pattern."
                )));
            }
            Change::Pause { is_paused, topics: (!patterns.is_empty()).then_some(topics) }
        }
        Action::Forward { is_on } => Change::Forward { is_on, topics },
        Action::Failover => Change::Failover { topics },
        Action::Resync => {
            let partitions = failed_partitions(&running, &selected).await;
            names = partitions.iter().map(|(topic, _)| topic.name.clone()).collect();
            names.dedup();
            Change::Resync { partitions }
        }
        Action::Promote { timeout_ms, reverse } => {
            if reverse.is_some() && !running.definition().settings.prefix.is_empty() {
                return Err(refusal(format!("Mirror {name} renames its topics, so it cannot be reversed.")));
            }
            let (timeout_ms, is_reverse) = (timeout_ms.min(PROMOTION_TIMEOUT_MS_MAX), reverse.is_some());
            let promotion =
                Promotion { id: rand::random_range(1..1 << 53), timeout_ms, is_reverse, is_draining: false };
            update(Change::Promote { promotion, topics }).await?;
            if let Some(connection) = reverse.filter(|_| !dry_run && !selected.is_empty())
                && let Err(error) = fence_source(&running, connection, promotion.id, &selected).await
            {
                // A fence that has taken effect all the same is lifted when the source sees that the promotion is over.
                update(Change::CancelPromotion { id: promotion.id, reason: calls::reason(error.clone()) })
                    .await?;
                return Err(error);
            }
            return Ok(names);
        }
        _ => return Err(ApiError::new(ErrorCode::UnsupportedVersion, "The action is unknown.")),
    };
    update(change).await.map(|_| names)
}

async fn failed_partitions(running: &Arc<Running>, selected: &Selected) -> Vec<(TopicRef, i32)> {
    let (statuses, mut failed) = (status::gather(running).await, Vec::new());
    for (topic, state) in selected.iter().filter(|(_, state)| state.is_copying()) {
        let has_failed = |index: &i32| {
            statuses.get(&topic.name, state, *index).is_some_and(|status| status.failure.is_some())
        };
        failed.extend(
            (0..topic.partition_count())
                .filter(has_failed)
                .map(|index| (TopicRef::of(&topic.name, state), index)),
        );
    }
    failed
}

async fn fence_source(
    running: &Running,
    connection: Connection,
    promotion: i64,
    selected: &Selected,
) -> Result<(), ApiError> {
    let definition = running.definition();
    let fence = Fence {
        mirror: running.name.to_string(),
        settings: definition.mirror.settings.clone(),
        cluster_id: running.node().image().cluster_id().to_string(),
        connection,
        promotion,
        topics: selected
            .iter()
            .map(|(topic, it)| (it.source_name.clone(), it.source_id.clone(), topic.id.to_string()))
            .collect(),
    };
    mirrors::call(&definition.source.admin, Target::Any, operation::FENCE_SOURCE, &fence).await.map_err(
        |error| match error {
            ClientError::UnsupportedVersion { .. } => {
                refusal("Only an Ottla cluster can mirror back. Promote without --reverse.".to_owned())
            }
            error => refusal(format!("Failed to make the source's topics read-only: {error}")),
        },
    )
}
