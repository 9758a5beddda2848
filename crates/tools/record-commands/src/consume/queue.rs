//! `--share-group`: reads a queue, and acknowledges what was printed.
//!
//! Every delivery counts towards a record's limit, after which the record is archived. A record that is released would
//! be delivered to this member again at once, so such records are held, and released together at the end.

use std::sync::Arc;

use clap::{Args, ValueEnum};
use client::share::Acknowledgement;
use client::{Cluster, Record, ShareConsumer};

use super::drain::Drain;
use super::printer::{Fate, Printer};
use super::stdout::stdout_pipe;
use super::topics::Layout;
use crate::ui::Failure;

/// Records acquired at a time, as by Java's `max.poll.records`.
const RECORDS_MAX: u64 = 500;
/// A pipe starts with one record, and gets this many times more with each fetch. If its reader wants only a few, the others
/// would each lose a delivery attempt.
const PIPE_GROWTH: u64 = 4;

#[derive(Args, Debug)]
pub(super) struct QueueArgs {
    /// Consume as a member of this share group (a queue), and acknowledge what is printed
    #[arg(long, value_name = "GROUP", conflicts_with_all = ["group", "from", "to", "tail", "committed", "uncommitted"])]
    pub(super) share_group: Option<String>,
    /// How to acknowledge printed records [default: accept]
    #[arg(long, value_enum, value_name = "TYPE", requires = "share_group")]
    ack: Option<Ack>,
    /// Run this shell command for each record, with the record on its stdin. Exit code 0 accepts the record, 65 rejects it, and
    /// any other releases it
    #[arg(long, value_name = "COMMAND", requires = "share_group", conflicts_with = "ack")]
    pub(super) exec: Option<String>,
    /// How to acknowledge records that do not match --filter
    #[arg(long, value_enum, value_name = "TYPE", requires_all = ["share_group", "filter"])]
    unmatched: Option<Ack>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Ack {
    /// Remove the record from the queue
    Accept,
    /// Leave it in the queue, with one delivery attempt fewer
    Release,
    /// Remove it, and write a dead letter if the group has a topic for them
    Reject,
}

impl QueueArgs {
    /// Refuses combinations that would lose records unasked.
    pub(super) fn check(&self, has_filter: bool, follows: bool) -> Result<(), Failure> {
        let message = match self.share_group {
            None => return Ok(()),
            _ if self.exec.as_ref().is_some_and(|command| command.trim().is_empty()) => {
                "the command of --exec is empty, so it would accept every record"
            }
            _ if has_filter && self.unmatched.is_none() => {
                "--filter with --share-group needs --unmatched accept, release or reject, because records that do not \
                 match are delivered too"
            }
            _ if follows && [self.ack, self.unmatched].contains(&Some(Ack::Release)) => {
                "release cannot be used with --follow: the records would be delivered again until they are archived"
            }
            _ => return Ok(()),
        };
        Err(Failure::usage(message.to_owned())
            .with_hint("to look at records without affecting the queue, omit --share-group"))
    }
}

pub(super) struct Queue {
    pub(super) consumer: ShareConsumer,
    group: String,
    printed: Ack,
    unmatched: Ack,
    /// The fate of the records that are being printed.
    noted: Vec<(Arc<str>, i32, i64, Ack)>,
    /// Number of records to acquire next.
    records_max: u64,
    /// Number of records to release at the end.
    held: u64,
    has_acquired: bool,
    drain: Drain,
}

impl Queue {
    pub(super) fn join(cluster: &Arc<Cluster>, group: &str, args: &QueueArgs, layout: &Layout) -> Self {
        Self {
            consumer: ShareConsumer::join(Arc::clone(cluster), group, layout.subscription()),
            group: group.to_owned(),
            printed: args.ack.unwrap_or(Ack::Accept),
            unmatched: args.unmatched.unwrap_or(Ack::Release),
            noted: Vec::new(),
            records_max: if stdout_pipe().is_some() { 1 } else { RECORDS_MAX },
            held: 0,
            has_acquired: false,
            drain: Drain::new(cluster, group),
        }
    }

    /// Acquires at most `left` records.
    pub(super) async fn next(&mut self, left: u64) -> Result<Vec<Record>, Failure> {
        self.consumer.renewing(async {}).await;
        if self.are_locks_expiring() {
            return Ok(Vec::new());
        }
        let records = self.consumer.next(left.min(self.records_max) as usize).await?;
        if !records.is_empty() {
            self.records_max = (self.records_max * PIPE_GROWTH).min(RECORDS_MAX);
        }
        self.has_acquired |= !records.is_empty();
        Ok(records)
    }

    /// Decides whether the queue has anything more for this member, after a fetch without records.
    pub(super) async fn check_drained(&mut self, layout: &Layout) -> Result<(), Failure> {
        Box::pin(self.drain.check(&self.consumer, layout, self.held)).await
    }

    /// Returns whether to stop without `--follow`. Held records must be released before their locks expire.
    pub(super) fn is_done(&self) -> bool {
        self.drain.is_drained || self.are_locks_expiring()
    }

    fn are_locks_expiring(&self) -> bool {
        self.held > 0 && self.consumer.has_expiring_locks()
    }

    /// Prints records and notes their fate. Their locks are renewed for as long as the output blocks.
    pub(super) async fn print(
        &mut self,
        printer: &mut Printer<'_>,
        records: Vec<Record>,
    ) -> Result<bool, Failure> {
        let mut note = |record: &Record, fate| {
            let ack = match fate {
                Fate::Printed => self.printed,
                Fate::Unmatched => self.unmatched,
                Fate::Unread => Ack::Release,
            };
            self.noted.push((Arc::clone(&record.topic), record.partition, record.offset, ack));
        };
        self.consumer.renewing(Box::pin(printer.print(records, &mut note))).await
    }

    pub(super) fn note_unmatched(&mut self, record: &Record) {
        self.noted.push((Arc::clone(&record.topic), record.partition, record.offset, self.unmatched));
    }

    /// Acknowledges the noted records, now that they have been written.
    pub(super) async fn confirm(&mut self) -> Result<(), Failure> {
        for (topic, partition, offset, ack) in self.noted.drain(..) {
            match ack {
                Ack::Accept => self.consumer.acknowledge(&topic, partition, offset, Acknowledgement::Accept),
                Ack::Reject => self.consumer.acknowledge(&topic, partition, offset, Acknowledgement::Reject),
                Ack::Release => self.held += 1,
            }
        }
        let committed = self.consumer.commit().await;
        self.drain.note_activity();
        committed.map_err(|error| {
            let message = format!("failed to acknowledge records that were processed: {error}");
            Failure { message, ..error.into() }.with_hint("they may be delivered again")
        })
    }

    /// Returns what the user should know about the records that are still in the queue.
    pub(super) fn warnings(&self) -> Vec<String> {
        let (mut warnings, group) = (Vec::new(), &self.group);
        if self.held > 0 {
            warnings
                .push(format!("records released: {}; each has used one of its delivery attempts", self.held));
        }
        match self.drain.lag.map(|lag| lag.saturating_sub(self.held)) {
            _ if !self.drain.is_drained && self.are_locks_expiring() => {
                warnings.push("stopped early, before the locks of the released records expired".to_owned());
            }
            _ if !self.drain.is_drained => {}
            Some(left @ 1..) => warnings.push(format!(
                "records left in the queue: {left}; they belong to other members, wait for a retry, or are beyond the in-flight window"
            )),
            _ if !self.has_acquired => warnings.push(format!(
                "share group {group} has no records; a new group starts at the end, unless its share.auto.offset.reset is earliest"
            )),
            _ => {}
        }
        warnings
    }
}
