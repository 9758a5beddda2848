//! Starts reassignments with a throttle, and waits for them.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::time::Duration;

use client::admin::PartitionAnswers;
use client::admin::balancing::{Throttle, limit};
use client::admin::partitions::{self, ReassignOptions};
use client::{ClientError, Metadata, Topics};
use model::ErrorCode;
use plans::moves::Assignment;
use protocol::messages::list_partition_reassignments::OngoingPartitionReassignment;
use serde_json::json;
use tokio::time::Instant;

use super::kafka_throttle::KafkaThrottle;
use crate::common::Session;
use crate::interrupt::Interrupts;
use crate::modes;
use crate::throttle::{ThrottleArg, rate};
use crate::ui::{Failure, Outcome, escape, print_stderr};
use crate::words::plural;

const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// How long a wait continues while no controller responds.
const OUTAGE_MAX: Duration = Duration::from_secs(300);
/// How long a broker's metadata may lag behind the end of a move.
const METADATA_LAG_MAX: Duration = Duration::from_secs(5);

pub(crate) struct Mover<'a> {
    session: &'a Session,
    waits: bool,
    /// Whether a move may change the replication factor. If balancing does, its plan was made from stale metadata.
    may_resize: bool,
    throttle: Throttle,
    /// The cluster's default rate, or `None` if its controller cannot throttle a reassignment.
    default_rate: Option<i64>,
}

impl<'a> Mover<'a> {
    /// Finds out how the cluster throttles, so that unsuitable options are refused before anything changes.
    pub(crate) async fn new(session: &'a Session, rate: ThrottleArg, waits: bool) -> Result<Self, Failure> {
        let mut mover = Self {
            session,
            waits,
            may_resize: false,
            throttle: rate.throttle.unwrap_or_default(),
            default_rate: None,
        };
        let report = modes::describe_if_possible(session).await?;
        mover.default_rate = report.map(|report| report.throttle_bytes_per_second);
        if mover.kafka_rate().is_some() && !waits {
            return Err(Failure::usage(
                "--throttle needs --wait with Apache Kafka, because this command must remove the \
                 throttle afterwards"
                    .to_owned(),
            ));
        }
        Ok(mover)
    }

    /// Allows moves that change the replication factor.
    pub(super) fn resizing(self) -> Self {
        Self { may_resize: true, ..self }
    }

    /// Plans the moves, and asks before any. Returns whether to go on, which is false with `--dry-run`.
    pub(crate) async fn approve(&self, moves: &[Assignment]) -> Result<bool, Failure> {
        let plan = Box::pin(plans::moves::plan(&self.session.cluster, moves)).await?.plan;
        if moves.is_empty() { self.session.approve(&plan) } else { self.session.ask(&plan) }
    }

    /// Runs `work`, which starts `moves` and waits for them, with Kafka's throttle settings if the cluster needs them.
    ///
    /// Nothing may wait after this: the signal handlers stay installed, so Ctrl-C would no longer end the process.
    pub(crate) async fn throttled(
        &self,
        moves: &[Assignment],
        work: impl Future<Output = Result<Outcome, Failure>>,
    ) -> Result<Outcome, Failure> {
        let work = Box::pin(work);
        let Some(rate) = self.kafka_rate().filter(|_| !moves.is_empty() && !self.session.common.dry_run)
        else {
            return work.await;
        };
        let mut settings = KafkaThrottle::plan(self.session, moves, rate).await?;
        let mut interrupts = Interrupts::new();
        let added = settings.add(self.session).await;
        let may_have_started = added.is_ok();
        let result = match added {
            Ok(()) => interrupts.until_signal(work).await.and_then(|done| done),
            Err(failure) => Err(failure),
        };
        match (settings.remove(self.session, &mut interrupts).await, result) {
            (Ok(()), Ok(outcome)) => Ok(outcome),
            (Ok(()), Err(failure)) => {
                if may_have_started {
                    print_stderr("warning: moves that are still running continue without the throttle");
                }
                Err(failure)
            }
            (Err(removal), Ok(outcome)) => Ok(outcome.failed(removal)),
            (Err(removal), Err(failure)) => {
                removal.print_stderr();
                Err(failure)
            }
        }
    }

    /// Starts the planned moves, or only lists them if `is_confirmed` is false. With `--wait`, it also elects the preferred leaders.
    pub(crate) async fn carry_out(
        &self,
        plan: &[Assignment],
        is_confirmed: bool,
    ) -> Result<Outcome, Failure> {
        let mut outcome = Outcome::default();
        if plan.is_empty() {
            outcome.done("no partitions need to move", json!({ "moved": false }));
            return Ok(outcome);
        }
        let begun = if is_confirmed { self.reassign(plan).await? } else { Vec::new() };
        let mut begun: HashMap<_, _> = begun.into_iter().collect();
        let verb = if is_confirmed { "moves" } else { "would move" };
        for placed in plan {
            if let Some(Err(error)) = begun.remove(&(placed.topic.clone(), placed.index)) {
                outcome.fail(error);
                continue;
            }
            let name = format!("{}-{}", placed.topic, placed.index);
            let to: Vec<String> = placed.replicas.iter().map(ToString::to_string).collect();
            let item = json!({ "partition": name, "to": placed.replicas, "moved": is_confirmed });
            outcome.done(&format!("{name} {verb} to {}", to.join(",")), item);
        }
        if is_confirmed && self.waits {
            partitions::elect(&self.session.cluster, None, false).await?;
        }
        Ok(outcome)
    }

    /// Cancels running moves that are about to be reversed. Apache Kafka would keep waiting for the replica that the first move adds,
    /// although the second one removes it. If a cancellation is refused, the second move is still requested.
    pub(crate) async fn cancel_before_reversal(&self, reversals: Vec<(String, i32)>) -> Result<(), Failure> {
        if self.default_rate.is_none() {
            let wanted: Vec<_> = reversals.into_iter().map(|(topic, index)| (topic, index, None)).collect();
            partitions::reassign_with(&self.session.cluster, &wanted, ReassignOptions::default()).await?;
        }
        Ok(())
    }

    /// Returns the rate to enforce with Kafka's throttle settings.
    fn kafka_rate(&self) -> Option<i64> {
        match (self.default_rate, self.throttle) {
            (None, Throttle::BytesPerSecond(rate)) => Some(rate),
            _ => None,
        }
    }

    /// Starts the moves and, with `--wait`, waits for those that have started.
    pub(super) async fn reassign(&self, moves: &[Assignment]) -> Result<PartitionAnswers<()>, Failure> {
        let wanted: Vec<_> =
            moves.iter().map(|one| (one.topic.clone(), one.index, Some(one.replicas.clone()))).collect();
        let throttle = if self.default_rate.is_some() { self.throttle } else { Throttle::Unlimited };
        let start = |allow_replication_factor_change| {
            let options = ReassignOptions { allow_replication_factor_change, ..ReassignOptions::default() };
            partitions::reassign_throttled(&self.session.cluster, &wanted, options, throttle)
        };
        let mut answers = match start(self.may_resize).await {
            // Apache Kafka checks the replication factor only from version 4.1.
            Err(error) if !self.may_resize && error.code() == Some(ErrorCode::UnsupportedVersion) => {
                start(true).await?
            }
            answers => answers?,
        };
        let started = answers.iter().filter(|(_, answer)| answer.is_ok());
        let started: HashSet<(&str, i32)> = started.map(|((topic, index), _)| (&**topic, *index)).collect();
        if !started.is_empty() {
            self.announce_throttle();
            self.wait(|topic, moving| started.contains(&(topic, moving.partition_index))).await?;
            if self.waits {
                let moves = moves.iter().filter(|one| started.contains(&(&*one.topic, one.index)));
                let mut cancelled = self.cancelled(moves.collect()).await?;
                for (partition, answer) in &mut answers {
                    if let Some(error) = cancelled.remove(&*partition) {
                        *answer = Err(error);
                    }
                }
            }
        }
        Ok(answers)
    }

    /// Returns the error of each ended move that has not reached its target.
    async fn cancelled(
        &self,
        mut moves: Vec<&Assignment>,
    ) -> Result<HashMap<(String, i32), ClientError>, Failure> {
        let started = Instant::now();
        loop {
            let topics: BTreeSet<&str> = moves.iter().map(|one| &*one.topic).collect();
            let metadata = self.session.cluster.metadata(Topics::Named(&Vec::from_iter(topics))).await?;
            moves.retain(|one| deviation(one, &metadata).is_some());
            if moves.is_empty() || started.elapsed() >= METADATA_LAG_MAX {
                let error =
                    |one: &&Assignment| Some(((one.topic.clone(), one.index), deviation(one, &metadata)?));
                return Ok(moves.iter().filter_map(error).collect());
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Reports a throttle that the user has not chosen.
    fn announce_throttle(&self) {
        if self.session.common.quiet || self.throttle != Throttle::ClusterDefault {
            return;
        }
        print_stderr(&match self.default_rate {
            Some(default) if limit(default).is_some() => {
                format!("copying at up to {} per broker; --throttle changes that", rate(default))
            }
            Some(_) => "copying without a throttle; --throttle sets one".to_owned(),
            None => {
                "copying without a throttle; this cluster needs --throttle RATE --wait for one".to_owned()
            }
        });
    }

    /// With `--wait`, waits for the reassignments that `is_ours` selects. It outlasts restarts of brokers and elections of the
    /// controller, because the end of the wait also ends Kafka's throttle.
    pub(crate) async fn wait(
        &self,
        is_ours: impl Fn(&str, &OngoingPartitionReassignment) -> bool,
    ) -> Result<(), Failure> {
        if !self.waits {
            return Ok(());
        }
        let (mut printed, mut answered_at) = (String::new(), Instant::now());
        loop {
            let line = match partitions::reassignments(&self.session.cluster).await {
                Ok(topics) => {
                    answered_at = Instant::now();
                    let all =
                        topics.iter().flat_map(|topic| topic.partitions.iter().map(move |p| (topic, p)));
                    match all.filter(|(topic, moving)| is_ours(&topic.name, moving)).count() {
                        0 => return Ok(()),
                        left => format!("{} still moving", plural(left, "partition")),
                    }
                }
                Err(error) if modes::is_transient(&error) && answered_at.elapsed() < OUTAGE_MAX => {
                    format!("warning: failed to list the moves, retrying: {}", escape(&error.to_string()))
                }
                Err(error) => return Err(error.into()),
            };
            if line != printed && !self.session.common.quiet {
                print_stderr(&line);
            }
            printed = line;
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }
}

/// Returns an error if the partition is on other brokers than `wanted`. A deleted topic has nothing left to move.
fn deviation(wanted: &Assignment, metadata: &Metadata) -> Option<ClientError> {
    let replicas = &metadata.topic(&wanted.topic)?.partition(wanted.index)?.replicas;
    let is_there =
        replicas.len() == wanted.replicas.len() && replicas.iter().all(|id| wanted.replicas.contains(&id.0));
    let names: Vec<String> = replicas.iter().map(ToString::to_string).collect();
    (!is_there).then(|| ClientError::Refused {
        code: ErrorCode::NoReassignmentInProgress,
        message: Some(format!("the move was cancelled or replaced; the replicas are {}", names.join(","))),
        what: format!("partition {}-{}", wanted.topic, wanted.index),
    })
}
