//! Describes the nodes that are out of service, and the running and planned moves. Pure.

use std::collections::BTreeMap;

use balancer::BrokerState;
use controller::{PlannedMove, Voter};
use membership::disk_usage::Sizes;
use metadata::{MetadataImage, MoveTerms, NodeState};
use model::{BrokerId, Uuid, clamp};
use protocol::balancing::{BalancingResponse, LISTED_MOVES_MAX, Move, NodeProgress, state};
use timebase::Now;

use crate::planning::Plan;
use crate::situation::{Settings, Situation};
use crate::{Status, partitions};

/// The active controller's knowledge at one moment.
#[derive(Debug)]
pub(crate) struct Progress<'a> {
    pub(crate) image: &'a MetadataImage,
    pub(crate) voters: &'a [Voter],
    pub(crate) settings: Settings,
    pub(crate) status: &'a Status,
    pub(crate) now: Now,
}

/// What a broker still has.
#[derive(Default)]
struct Remaining {
    leaders: usize,
    /// The name of a partition that it leads.
    led_example: Option<String>,
    replicas: usize,
    bytes: u64,
}

impl Progress<'_> {
    /// Takes time in proportion to the number of partitions. `dry_run` is the plan to include.
    pub(crate) fn describe(&self, dry_run: Option<&Plan>) -> BalancingResponse {
        let Self { image, settings, status, now, .. } = *self;
        let situation = Situation::of(image, settings, &status.downtimes, now.monotonic);
        let sizes = dry_run.map_or(&status.sizes, |plan| &plan.sizes);
        let situation = situation.require_reports(sizes);
        let mut running = partitions(image).filter(|(_, _, partition)| partition.is_moving());
        let listed = running.by_ref().take(LISTED_MOVES_MAX).map(|(topic, index, partition)| {
            let (from, to) = (partition.original_replicas(), partition.target_replicas());
            describe_move(image, sizes, (topic.id, index), &from, &to, partition.move_terms)
        });
        let moves: Vec<Move> = listed.collect();
        let mut response = BalancingResponse {
            is_self_balancing: settings.is_enabled,
            throttle_bytes_per_second: settings.bytes_per_second,
            nodes: self.nodes(&situation),
            waiting_for: situation
                .waiting_for
                .filter(|_| settings.is_enabled || dry_run.is_some())
                .map(Into::into),
            move_count: clamp::count_i32(moves.len() + running.count()),
            moves,
            ..BalancingResponse::default()
        };
        if let Some(plan) = dry_run {
            let describe = |planned: &PlannedMove| {
                let terms = MoveTerms { reason: planned.reason, bytes_per_second: settings.bytes_per_second };
                describe_move(
                    &plan.image,
                    sizes,
                    (planned.topic_id, planned.partition),
                    &planned.from,
                    &planned.to,
                    terms,
                )
            };
            response.planned = plan.moves.iter().take(LISTED_MOVES_MAX).map(describe).collect();
            (response.planned_count, response.planned_bytes) =
                (clamp::count_i32(plan.moves.len()), clamp::size_i64(plan.bytes));
        }
        response
    }

    fn nodes(&self, situation: &Situation) -> Vec<NodeProgress> {
        let image = self.image;
        let gone =
            situation.states.iter().filter(|(_, state)| **state == BrokerState::Gone).map(|(id, _)| *id);
        let out_of_service = image
            .node_states()
            .map(|(id, _)| id)
            .filter(|id| image.is_leaving(*id) || image.is_in_maintenance(*id));
        let mut nodes: BTreeMap<BrokerId, Remaining> =
            out_of_service.chain(gone).map(|id| (id, Remaining::default())).collect();
        for (topic, index, partition) in partitions(image) {
            for id in &partition.replicas {
                let Some(remaining) = nodes.get_mut(id) else { continue };
                let size = self.status.sizes.partitions.get(&(topic.id, index)).copied().unwrap_or(0);
                (remaining.replicas, remaining.bytes) =
                    (remaining.replicas + 1, remaining.bytes.saturating_add(size));
                if partition.leader == Some(*id) {
                    remaining.leaders += 1;
                    remaining.led_example.get_or_insert_with(|| format!("{}-{index}", topic.name));
                }
            }
        }
        nodes.iter().map(|(id, remaining)| self.node(*id, remaining)).collect()
    }

    fn node(&self, id: BrokerId, remaining: &Remaining) -> NodeProgress {
        let Self { image, status, now, .. } = *self;
        let vote = self.voters.iter().find(|voter| voter.id == id);
        let is_measured = remaining.replicas == 0 || !status.sizes.capacities.is_empty();
        let mut node = NodeProgress {
            node_id: id.0,
            leaders: clamp::count_i32(remaining.leaders),
            replicas: clamp::count_i32(remaining.replicas),
            replicas_at_start: clamp::count_i32(remaining.replicas),
            bytes: if is_measured { clamp::size_i64(remaining.bytes) } else { -1 },
            throttle_bytes_per_second: self.settings.bytes_per_second,
            is_voter: vote.is_some(),
            ..NodeProgress::default()
        };
        let stuck_replicas = status.stuck_replicas.get(&id).filter(|_| remaining.replicas > 0).cloned();
        let (name, since_ms, stuck) = match image.node_state(id) {
            Some(NodeState::Maintenance { since }) => {
                let stuck = remaining.led_example.as_ref().map(|example| {
                    format!("no other replica can lead {} partition(s), such as {example}", remaining.leaders)
                });
                (state::MAINTENANCE, since.0, stuck)
            }
            Some(NodeState::Decommissioning { since, replicas_at_start, bytes_per_second }) => {
                node.replicas_at_start = clamp::count_i32(remaining.replicas.max(*replicas_at_start));
                node.throttle_bytes_per_second = bytes_per_second.unwrap_or(self.settings.bytes_per_second);
                (state::DECOMMISSIONING, since.0, stuck_replicas)
            }
            Some(NodeState::Decommissioned { since, .. }) if image.is_leaving(id) => {
                if vote.is_some_and(|voter| image.is_decommissioned(id, &[voter.directory_id])) {
                    (state::DECOMMISSIONING, since.0, status.stuck_votes.get(&id).cloned())
                } else if remaining.replicas > 0 {
                    (state::DECOMMISSIONING, since.0, stuck_replicas)
                } else {
                    (state::DECOMMISSIONED, since.0, None)
                }
            }
            _ => {
                let down_for_ms = status.downtimes.down_for_ms(id, now.monotonic).unwrap_or(0);
                (state::GONE, now.wall.0.saturating_sub(down_for_ms), stuck_replicas)
            }
        };
        NodeProgress { state: name.into(), since_ms, stuck: stuck.map(Into::into), ..node }
    }
}

fn describe_move(
    image: &MetadataImage,
    sizes: &Sizes,
    (topic_id, partition): (Uuid, i32),
    from: &[BrokerId],
    to: &[BrokerId],
    terms: MoveTerms,
) -> Move {
    Move {
        topic: image.topic_by_id(topic_id).map_or_default(|topic| (&*topic.name).into()),
        partition,
        from: from.iter().map(|id| id.0).collect(),
        to: to.iter().map(|id| id.0).collect(),
        reason: terms.reason.name().into(),
        bytes: sizes.partitions.get(&(topic_id, partition)).map_or(-1, |bytes| clamp::size_i64(*bytes)),
        throttle_bytes_per_second: terms.bytes_per_second,
        ..Move::default()
    }
}
