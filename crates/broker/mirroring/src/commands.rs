//! Carries out a user's change on the broker that has received it: resolves patterns, checks the source, and asks the controller.

mod create;

use std::sync::Arc;

use client::admin::mirrors::{self, Action, Connection};
use client::{ClientError, Target};
use metadata::{MetadataImage, Mirror, Promotion};
use model::{ApiError, ErrorCode};
use node::newest_image::newest_image;
use node::topics::SCHEMAS;
use protocol::mirroring::operation;

pub(crate) use create::{creation_warnings, fence};

use crate::decide::{refusal, unknown};
use crate::discovery::discover;
use crate::forward::UNCONFIRMED;
use crate::lead::promotion::{self, Selected};
use crate::running::{Host, Running, RunningMirrors};
use crate::settings::Patterns;
use crate::source_api::Fence;
use crate::update::{Change, TopicRef, Update};
use crate::{calls, exposure, status};

const PROMOTION_TIMEOUT_MS_MAX: u64 = 24 * 3_600_000;

/// How the source mirrors promoted topics back.
struct Reverse {
    connection: Connection,
    allows_exposure: bool,
}

/// Returns the topics that the change concerns.
pub(crate) async fn change(
    host: &Host,
    running: &RunningMirrors,
    request: mirrors::Change,
) -> Result<Vec<String>, ApiError> {
    let mirrors::Change { mirror: name, action, patterns, dry_run, allows_exposure } = request;
    if !allows_exposure {
        let known = running.get(&name).map(|running| running.definition());
        exposure::check(&host.node, &action, known.as_ref().map(|it| &it.source.connection))?;
    }
    let mut image = newest_image(&host.node).await?;
    if let Action::Create { connection, settings, failback } = action {
        return Box::pin(create::create(&host.node, &name, connection, settings, failback, dry_run)).await;
    }
    let running = running.get(&name).ok_or_else(|| unknown(&name))?;
    let is_whole_promotion = matches!(action, Action::Promote { .. }) && patterns.is_empty();
    if is_whole_promotion && !running.definition().mirror.is_ended {
        Box::pin(promotion::check_complete(&running, dry_run))
            .await
            .map_err(|reason| not_promoted(&reason))?;
        image = newest_image(&host.node).await?;
    }
    let selected = select(&image, &name, &patterns, &action)?;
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
        Action::Revert if selected.is_empty() => return Ok(names),
        Action::Revert => Box::pin(revert(&running, &names)).await?,
        Action::Promote { timeout_ms, reverse } => {
            let promotion = Promotion {
                id: rand::random_range(1..1 << 53),
                timeout_ms: timeout_ms.min(PROMOTION_TIMEOUT_MS_MAX),
                is_reverse: reverse.is_some(),
                is_draining: false,
                is_whole: is_whole_promotion,
            };
            let reverse = reverse.map(|connection| Reverse { connection, allows_exposure });
            return Box::pin(promote(&running, promotion, reverse, &selected, dry_run)).await.map(|()| names);
        }
        _ => return Err(ApiError::new(ErrorCode::UnsupportedVersion, "The action is unknown.")),
    };
    update(change).await.map(|_| names)
}

/// Returns the topics to which an action applies, by name.
fn select(
    image: &MetadataImage,
    name: &str,
    patterns: &[String],
    action: &Action,
) -> Result<Selected, ApiError> {
    let filter = Patterns::parse(patterns.iter().map(String::as_str)).map_err(refusal)?;
    let named = image.topics_of_mirror(name).filter(|(topic, _)| filter.selects(&topic.name));
    let mut selected: Selected = named.map(|(topic, state)| (Arc::clone(topic), Arc::clone(state))).collect();
    if selected.is_empty() && !patterns.is_empty() {
        let message = format!("No topic of mirror {name} matches. A pattern must match the whole name.");
        return Err(ApiError::new(ErrorCode::UnknownTopicOrPartition, message));
    }
    // An excluded topic takes part only in a failover, unless it is named.
    let takes_excluded = !patterns.is_empty() || matches!(action, Action::Failover);
    selected.retain(|(_, state)| {
        state.is_stopped() == matches!(action, Action::Revert) && (takes_excluded || !state.is_excluded)
    });
    selected.sort_by(|a, b| a.0.name.cmp(&b.0.name));
    Ok(selected)
}

fn not_promoted(reason: &str) -> ApiError {
    refusal(format!("The mirror cannot be promoted now, and mirroring continues: {reason}."))
}

async fn promote(
    running: &Arc<Running>,
    promotion: Promotion,
    reverse: Option<Reverse>,
    selected: &Selected,
    dry_run: bool,
) -> Result<(), ApiError> {
    let name = &running.name;
    if reverse.is_some() && !running.definition().settings.prefix.is_empty() {
        return Err(refusal(format!("Mirror {name} renames its topics, so it cannot be reversed.")));
    } else if reverse.is_some() && !running.node().may_change_shared_state() {
        return Err(not_promoted(UNCONFIRMED));
    }
    let update = |change| {
        calls::update(
            running.node(),
            Update { mirror: name.to_string(), mirror_id: running.id, dry_run, change },
        )
    };
    let reverse = reverse.filter(|_| !dry_run && !selected.is_empty());
    if reverse.is_some() {
        promotion::check_before_fence(running, selected).await.map_err(|reason| not_promoted(&reason))?;
    }
    let topics = selected.iter().map(|(topic, state)| TopicRef::of(&topic.name, state)).collect();
    update(Change::Promote { promotion, topics }).await?;
    if dry_run && !selected.is_empty() {
        let checked = promotion::check_dry_run(running, promotion.is_reverse, selected).await;
        checked.map_err(|reason| not_promoted(&reason))?;
    }
    if let Some(reverse) = reverse
        && let Err(error) = fence_source(running, reverse, promotion.id, selected).await
    {
        // A fence that has taken effect all the same is lifted when the source sees that the promotion is over.
        update(Change::CancelPromotion { id: promotion.id, reason: calls::reason(error.clone()) }).await?;
        return Err(error);
    }
    Ok(())
}

/// Returns the change that makes writable topics copies of the mirror's source again.
async fn revert(running: &Running, names: &[String]) -> Result<Change, ApiError> {
    let (definition, image) = (running.definition(), running.node().image());
    let has_own_schemas = image
        .topics_of_mirror(&running.name)
        .any(|(topic, it)| &*topic.name == SCHEMAS && it.is_stopped() && !it.is_excluded);
    if has_own_schemas && !names.iter().any(|name| name == SCHEMAS) {
        return Err(refusal(format!(
            "{SCHEMAS} must be reverted too, because the source's records name the source's schemas."
        )));
    }
    let found = discover(running.node(), &running.name, &definition.source, &definition.settings).await;
    let mut revertible = found.map_err(refusal)?.revertible;
    let topics = names.iter().map(|name| {
        revertible.remove(name).unwrap_or_else(|| {
            Err(format!("the source has deleted or recreated topic {name}: name the others with a pattern"))
        })
    });
    let topics = topics
        .collect::<Result<_, _>>()
        .map_err(|reason| refusal(format!("Nothing was changed: {reason}.")))?;
    let (connection, definition) = (definition.source.connection.clone(), Mirror::clone(&definition.mirror));
    Ok(Change::Create { definition, connection, topics })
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
    Reverse { connection, allows_exposure }: Reverse,
    promotion: i64,
    selected: &Selected,
) -> Result<(), ApiError> {
    let definition = running.definition();
    let fence = Fence {
        mirror: running.name.to_string(),
        settings: definition.mirror.settings.clone(),
        cluster_id: running.node().image().cluster_id().to_string(),
        connection,
        allows_exposure,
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
