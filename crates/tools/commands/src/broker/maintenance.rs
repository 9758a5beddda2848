//! `ottla broker maintenance`

use std::time::Duration;

use clap::Args;
use client::admin::balancing::{self, NodeChange};
use client::admin::partitions;
use client::{ClientError, Metadata, Partition, Topics};
use model::{BrokerId, clamp};
use plans::nodes::{self, Node};
use protocol::balancing::{BalancingResponse, state};
use serde_json::json;

use crate::common::{Common, Session};
use crate::modes::{self, Pending};
use crate::ui::{Failure, Outcome};
use crate::words::{parse_span, plural};

const ON_KAFKA: &str = "a broker that is stopped gracefully also hands over its leaderships";

#[derive(Args, Debug)]
pub(crate) struct MaintenanceArgs {
    /// The broker's node.id
    id: i32,
    /// End the maintenance, so that the broker leads partitions again
    #[arg(long)]
    end: bool,
    /// Wait up to this long until the broker leads nothing or, with --end, has its leaderships back
    #[arg(long, value_name = "TIME", value_parser = parse_span)]
    wait: Option<Duration>,
    #[command(flatten)]
    pub(super) common: Common,
}

pub(super) async fn run(session: &Session, args: &MaintenanceArgs) -> Result<Outcome, Failure> {
    let id = BrokerId(args.id);
    // This also finds other brokers to ask, in case the bootstrap broker stops.
    session.cluster.metadata(Topics::None).await?;
    let before = modes::describe(session, ON_KAFKA).await?;
    let change = if args.end { NodeChange::EndMaintenance } else { NodeChange::StartMaintenance };
    let planned = Box::pin(nodes::plan(&session.cluster, &before, &[id], change)).await?;
    if !session.approve(&planned.plan)? {
        let mut outcome = Outcome::default();
        planned.nodes.iter().for_each(|node| preview(node, args.end, &mut outcome));
        return Ok(outcome);
    }
    if args.end { end(session, &before, id, args.wait).await } else { start(session, id, args.wait).await }
}

fn preview(Node { id, leads, kept, led_elsewhere, .. }: &Node, ends: bool, outcome: &mut Outcome) {
    let (verb, count) = if ends { ("take back", *led_elsewhere) } else { ("hand over", leads - kept) };
    let mut item = json!({ "broker": id.0, "changed": false, "leaderships": count });
    if !ends {
        item["kept"] = (*kept).into();
    }
    outcome.done(&format!("broker {id} would {verb} {}", plural(count, "leadership")), item);
}

async fn start(session: &Session, id: BrokerId, wait: Option<Duration>) -> Result<Outcome, Failure> {
    let mut report = balancing::change(&session.cluster, &[id], NodeChange::StartMaintenance).await?;
    let mut outcome = Outcome::default();
    if let Some(limit) = wait {
        let poll = async || {
            if let Some(newer) = balancing::describe(&session.cluster).await? {
                report = newer;
            }
            Ok(balancing::node(&report, id).filter(|node| node.leaders > 0).map(|node| Pending {
                progress: format!("broker {id} still leads {}", count_partitions(node.leaders)),
                obstacles: modes::obstacle(node).into_iter().collect(),
            }))
        };
        if let Err(failure) = modes::wait(session, limit, poll).await {
            outcome.fail(failure);
        }
    }
    let Some(node) = balancing::node(&report, id) else {
        return Err(Failure::new(
            "CANCELLED",
            format!("another client has ended the maintenance of broker {id}"),
        ));
    };
    let leads = match node.leaders {
        0 => "leads no partition".to_owned(),
        count => format!("still leads {}", count_partitions(count)),
    };
    outcome.done(&format!("broker {id} is in maintenance, and {leads}"), modes::item(node));
    if let Some(obstacle) = modes::obstacle(node).filter(|_| wait.is_none()) {
        outcome.note(&format!("warning: {obstacle}"));
    }
    Ok(outcome)
}

async fn end(
    session: &Session,
    before: &BalancingResponse,
    id: BrokerId,
    wait: Option<Duration>,
) -> Result<Outcome, Failure> {
    let report = balancing::change(&session.cluster, &[id], NodeChange::EndMaintenance).await?;
    let mut outcome = Outcome::default();
    let verb = if modes::mode(before, id) == state::MAINTENANCE { "is no longer" } else { "is not" };
    outcome.done(&format!("broker {id} {verb} in maintenance"), modes::item_of(&report, id));
    // A broker that is being decommissioned does not get its leaderships back.
    if let Some(limit) = wait.filter(|_| balancing::node(&report, id).is_none())
        && let Err(failure) =
            modes::wait(session, limit, async || return_leaderships(session, id).await).await
    {
        outcome.fail(failure);
    }
    Ok(outcome)
}

/// Elects the broker where it is the preferred leader and in sync. A replica that catches up after the end of the
/// maintenance would otherwise wait for the controller's periodic check.
async fn return_leaderships(session: &Session, id: BrokerId) -> Result<Option<Pending>, ClientError> {
    let metadata = session.cluster.metadata(Topics::All).await?;
    let away = led_elsewhere(&metadata, id).count();
    let ready = led_elsewhere(&metadata, id).filter(|(_, partition)| partition.isr.contains(&id));
    let ready: Vec<_> = ready.map(|(topic, partition)| (topic.to_owned(), partition.index)).collect();
    if !ready.is_empty() {
        partitions::elect(&session.cluster, Some(&ready), false).await?;
    }
    let progress = format!("broker {id} has yet to take back {}", plural(away, "leadership"));
    Ok((away > 0).then_some(Pending { progress, obstacles: Vec::new() }))
}

/// Returns the partitions whose preferred leader is `id`, and that it does not lead.
fn led_elsewhere(metadata: &Metadata, id: BrokerId) -> impl Iterator<Item = (&str, &Partition)> {
    let all =
        metadata.topics.iter().flat_map(|topic| topic.partitions.iter().map(move |p| (&*topic.name, p)));
    all.filter(move |(_, partition)| partition.replicas.first() == Some(&id) && partition.leader != Some(id))
}

fn count_partitions(count: i32) -> String {
    plural(clamp::limit(count), "partition")
}
