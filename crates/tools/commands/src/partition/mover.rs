//! Starts reassignments with a throttle, and waits for them.

use std::collections::{HashMap, HashSet};
use std::time::Duration;

use client::admin::PartitionAnswers;
use client::admin::balancing::Throttle;
use client::admin::partitions::{self, ReassignOptions};
use serde_json::json;

use super::kafka_throttle::KafkaThrottle;
use super::plan::Assignment;
use crate::common::Session;
use crate::interrupt::Interrupts;
use crate::modes;
use crate::throttle::{ThrottleArg, rate};
use crate::ui::{Failure, Outcome, print_stderr};
use crate::words::plural;

const POLL_INTERVAL: Duration = Duration::from_millis(500);

pub(crate) struct Mover<'a> {
    session: &'a Session,
    waits: bool,
    throttle: Throttle,
    /// The cluster's default rate, or `None` if its controller cannot throttle a reassignment.
    default_rate: Option<i64>,
}

impl<'a> Mover<'a> {
    /// Finds out how the cluster throttles, so that unsuitable options are refused before anything changes.
    pub(crate) async fn new(session: &'a Session, rate: ThrottleArg, waits: bool) -> Result<Self, Failure> {
        let mut mover =
            Self { session, waits, throttle: rate.throttle.unwrap_or_default(), default_rate: None };
        if session.common.dry_run {
            return Ok(mover);
        }
        let report = modes::describe_if_possible(session).await?;
        mover.default_rate = report.map(|report| report.throttle_bytes_per_second);
        if mover.kafka_rate().is_some() && !waits {
            return Err(Failure::usage(
                "--throttle needs --wait with Apache Kafka or an older Ottla, because this command must remove the \
                 throttle afterwards"
                    .to_owned(),
            ));
        }
        Ok(mover)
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
        // A plan keeps every replication factor. If the controller sees one change, the plan was made from stale metadata.
        // Other controllers may lack the check.
        let may_resize = self.default_rate.is_none();
        let begun = if is_confirmed { self.reassign(plan, may_resize).await? } else { Vec::new() };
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

    /// Starts the moves and, with `--wait`, waits for their topics.
    pub(super) async fn reassign(
        &self,
        moves: &[Assignment],
        may_resize: bool,
    ) -> Result<PartitionAnswers<()>, Failure> {
        let Some(rate) = self.kafka_rate() else { return self.start_and_wait(moves, may_resize).await };
        let settings = KafkaThrottle::plan(self.session, moves, rate).await?;
        let mut interrupts = Interrupts::new();
        let result = match settings.add(self.session).await {
            Ok(()) => {
                interrupts.until_signal(self.start_and_wait(moves, may_resize)).await.and_then(|moved| moved)
            }
            Err(failure) => Err(failure),
        };
        match (settings.remove(self.session).await, result) {
            (Ok(()), Ok(answers)) => Ok(answers),
            (Ok(()), Err(failure)) => {
                print_stderr("warning: moves that are still running continue without the throttle");
                Err(failure)
            }
            (Err(removal), Ok(_)) => Err(removal),
            (Err(removal), Err(failure)) => {
                removal.print_stderr();
                Err(failure)
            }
        }
    }

    /// Returns the rate to enforce with Kafka's throttle settings.
    fn kafka_rate(&self) -> Option<i64> {
        match (self.default_rate, self.throttle) {
            (None, Throttle::BytesPerSecond(rate)) => Some(rate),
            _ => None,
        }
    }

    async fn start_and_wait(
        &self,
        moves: &[Assignment],
        may_resize: bool,
    ) -> Result<PartitionAnswers<()>, Failure> {
        let wanted: Vec<_> =
            moves.iter().map(|one| (one.topic.clone(), one.index, Some(one.replicas.clone()))).collect();
        let options =
            ReassignOptions { allow_replication_factor_change: may_resize, ..ReassignOptions::default() };
        let throttle = if self.default_rate.is_some() { self.throttle } else { Throttle::Unlimited };
        let answers =
            partitions::reassign_throttled(&self.session.cluster, &wanted, options, throttle).await?;
        if !self.session.common.quiet && answers.iter().any(|(_, answer)| answer.is_ok()) {
            self.announce_throttle();
        }
        self.wait(moves.iter().map(|one| &*one.topic).collect()).await?;
        Ok(answers)
    }

    /// Reports a throttle that the user has not chosen.
    fn announce_throttle(&self) {
        match self.default_rate {
            _ if self.throttle != Throttle::ClusterDefault => {}
            Some(default) => print_stderr(&format!(
                "copying at up to {} per broker; --throttle changes that",
                rate(default)
            )),
            None => {
                print_stderr("copying without a throttle; this cluster needs --throttle RATE --wait for one");
            }
        }
    }

    /// With `--wait`, waits until these topics have no reassignment in progress.
    pub(crate) async fn wait(&self, topics: HashSet<&str>) -> Result<(), Failure> {
        if !self.waits || topics.is_empty() {
            return Ok(());
        }
        let mut before = usize::MAX;
        loop {
            let in_progress = partitions::reassignments(&self.session.cluster).await?;
            let ours = in_progress.iter().filter(|moving| topics.contains(&*moving.name));
            let left: usize = ours.map(|moving| moving.partitions.len()).sum();
            if left == 0 {
                return Ok(());
            }
            if left != before && !self.session.common.quiet {
                print_stderr(&format!("{} still moving", plural(left, "partition")));
            }
            before = left;
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }
}
