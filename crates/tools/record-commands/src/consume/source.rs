//! The record source of `ottla consume`: partitions, a consumer group, a share group or its failed jobs.

use std::sync::Arc;
use std::time::Duration;

use client::admin::offsets::OffsetSpec;
use client::admin::{groups, shares};
use client::{
    Cluster, GroupConsumer, GroupOptions, ReaderOptions, Record, Seek, Subscription, Unavailable, now_ms,
};
use model::ErrorCode;
use query::Filter;
use redrive::{FailedJobs, FailedReader};
use tokio::time::Instant;

use super::ConsumeArgs;
use super::partitions::Partitions;
use super::pipe::{Pipe, Receipt};
use super::plan::plan;
use super::printer::{Fate, Printer};
use super::queue::Queue;
use super::tail::Tail;
use super::topics::{Layout, Selection, Watcher};
use crate::approval::approve;
use crate::common::Session;
use crate::ui::{Failure, escape, print_stderr};
use crate::unavailable::{OutageLog, failures};
use crate::words::Position;

/// Backoff while no broker can be reached.
const PAUSE: Duration = Duration::from_millis(100);

pub(super) struct Source {
    cluster: Arc<Cluster>,
    kind: Kind,
    selection: Arc<Selection>,
    layout: Layout,
    /// Only with `--follow`.
    watcher: Option<Watcher>,
    outages: OutageLog,
    is_quiet: bool,
    /// Problems that did not stop the command, but make it fail in the end.
    failures: Vec<Failure>,
    /// The records that an open transaction hides from a read that does not follow.
    pub(super) hidden: Option<Failure>,
}

enum Kind {
    Partitions(Box<Partitions>),
    Group {
        consumer: Box<GroupConsumer>,
        /// The start of partitions that are assigned later, and have no committed offset.
        later_start: OffsetSpec,
    },
    Queue(Box<Queue>),
    Failed(Box<FailedReader>),
}

impl Source {
    /// Finds the topics, and asks before a group loses records. With `--tail`, also prints the newest records, and continues after
    /// them. Returns `None` for the dry run of a share group, whose records cannot be read without a delivery.
    pub(super) async fn open(
        session: &Session,
        args: &ConsumeArgs,
        selection: Arc<Selection>,
        printer: &mut Printer<'_>,
    ) -> Result<Option<Self>, Failure> {
        let cluster = &session.cluster;
        let layout = resolve(cluster, args, &selection).await?;
        let mut warnings = check_topics(args, &selection, &layout)?;
        if let Some(group) = args.group.as_ref().or(args.queue.share_group.as_ref()) {
            let is_approved = approve(session, Box::pin(plan(cluster, args, group, &layout)).await?).await?;
            if !is_approved && args.group.is_none() {
                return Ok(None);
            }
        }
        let options =
            ReaderOptions { committed_only: !args.isolation.uncommitted, ..ReaderOptions::default() };
        let bounds = args.filter.as_ref().map_or_default(Filter::bounds);
        let is_bounded = !args.follow && args.queue.share_group.is_none() && args.failed.is_none();
        let partitions = layout.partitions().filter(|(_, index)| is_bounded && bounds.has_partition(*index));
        let end = if let Some(Position::Offset(offset)) = args.to { offset } else { i64::MAX };
        let hidden = Box::pin(args.isolation.hidden(cluster, partitions, end.min(bounds.offsets.end))).await;
        let mut failed = Vec::new();
        let kind = if let Some(group) = &args.queue.share_group {
            Kind::Queue(Box::new(Queue::join(cluster, group, &args.queue, &layout)))
        } else if let Some(group) = &args.failed {
            Box::pin(read_failed(cluster, group, &layout, &mut warnings)).await?
        } else if let Some(group) = args.group.as_ref().filter(|_| args.common.dry_run) {
            Box::pin(read_after_offsets(cluster, args, group, &layout, options)).await?
        } else if let Some(group) = &args.group {
            join_group(cluster, args, group, &layout, options)?
        } else if let Some(count) = args.tail {
            // Created first, so that a partition that is offline now is followed from this time.
            let followed = if args.follow { &layout } else { &Layout::default() };
            let mut partitions =
                Partitions::new(Arc::clone(cluster), options.clone(), followed, Seek::END, None);
            let mut tail = Tail::new(cluster, &options, args.common.quiet);
            let newest = tail.search(&layout, count, printer).await;
            printer.print_formatted(&newest).await?;
            failed = failures(&tail.unavailable);
            if args.follow {
                for ((topic, partition), end) in &tail.ends {
                    partitions.reader.add(topic, *partition, Seek::Exact(*end), None);
                }
                warnings.extend(
                    failed
                        .drain(..)
                        .map(|failure| format!("warning: --tail is incomplete: {}", failure.message)),
                );
            }
            Kind::Partitions(Box::new(partitions))
        } else {
            let start = args.from.unwrap_or(if args.follow { Position::End } else { Position::Start }).seek();
            let end = (!args.follow).then(|| args.to.unwrap_or(Position::End).seek());
            Kind::Partitions(Box::new(Partitions::new(Arc::clone(cluster), options, &layout, start, end)))
        };
        let watcher =
            args.follow.then(|| Watcher::start(Arc::clone(cluster), Arc::clone(&selection), &layout));
        let (cluster, outages, is_quiet) = (Arc::clone(cluster), OutageLog::default(), args.common.quiet);
        warnings.iter().for_each(|warning| warn(is_quiet, warning));
        Ok(Some(Self {
            cluster,
            kind,
            selection,
            layout,
            watcher,
            outages,
            is_quiet,
            failures: failed,
            hidden,
        }))
    }

    /// Returns the next records, possibly none, or `None` at the end. `left` is the number that may still be printed.
    pub(super) async fn next(&mut self, left: u64) -> Result<Option<Vec<Record>>, Failure> {
        if self.watcher.is_none() && self.is_done() {
            self.failures.extend(failures(&self.unavailable()));
            return Ok(None);
        }
        if let Some(layout) = self.watcher.as_mut().and_then(Watcher::poll) {
            self.follow(layout);
        }
        self.report_outages()?;
        let (records, truncations) = match &mut self.kind {
            Kind::Partitions(partitions) => {
                (partitions.reader.next().await, partitions.reader.take_truncations())
            }
            Kind::Group { consumer, .. } => {
                (consumer.next_without_marking().await?, consumer.take_truncations())
            }
            Kind::Queue(queue) => {
                let records = queue.next(left).await?;
                if records.is_empty() && self.watcher.is_none() {
                    queue.check_drained(&self.layout).await?;
                }
                (records, Vec::new())
            }
            Kind::Failed(reader) => (Box::pin(reader.next()).await?, Vec::new()),
        };
        for truncation in truncations {
            let offset = truncation.offsets.start;
            warn(self.is_quiet, &format!("warning: {truncation}; continuing at offset {offset}"));
        }
        Ok(Some(records))
    }

    fn is_done(&self) -> bool {
        match &self.kind {
            Kind::Partitions(partitions) => partitions.reader.is_done(),
            Kind::Group { consumer, .. } => consumer.is_done(),
            Kind::Queue(queue) => queue.is_done(),
            Kind::Failed(reader) => reader.is_done(),
        }
    }

    fn unavailable(&self) -> Vec<Unavailable> {
        match &self.kind {
            Kind::Partitions(partitions) => partitions.reader.unavailable().collect(),
            Kind::Group { consumer, .. } => consumer.unavailable().collect(),
            Kind::Queue(queue) => queue.consumer.unavailable().collect(),
            Kind::Failed(_) => Vec::new(),
        }
    }

    /// Starts to read new topics and partitions.
    fn follow(&mut self, layout: Layout) {
        match &mut self.kind {
            Kind::Partitions(partitions) => partitions.extend(&self.cluster, &layout),
            _ if layout.topics == self.layout.topics => {}
            Kind::Group { consumer, later_start } => {
                layout.topics.keys().for_each(|topic| self.cluster.forget_topic(topic));
                consumer.resubscribe(Subscription::Named(layout.subscription()), Some(*later_start));
            }
            Kind::Queue(queue) => queue.consumer.resubscribe(layout.subscription()),
            Kind::Failed(_) => {}
        }
        self.layout = layout;
    }

    /// Warns of partitions that are being retried. With `--follow`, fails if retrying a named topic cannot help.
    fn report_outages(&mut self) -> Result<(), Failure> {
        let mut unavailable = self.unavailable();
        if matches!(self.kind, Kind::Group { .. }) {
            // The consumer itself fails or rejoins.
            unavailable.retain(|it| !it.is_permanent);
        }
        if self.watcher.is_some() {
            // The watcher finds a recreated topic.
            unavailable
                .retain(|it| !it.is_permanent || it.error.code() != Some(ErrorCode::InconsistentTopicId));
            let is_deleted = |it: &Unavailable| {
                it.error.code() == Some(ErrorCode::UnknownTopicOrPartition)
                    && !self.layout.topics.contains_key(&*it.topic)
            };
            let is_alone = matches!(self.kind, Kind::Partitions(_));
            let is_fatal = |it: &&Unavailable| {
                self.selection.is_named(&it.topic) && (it.is_permanent || (is_alone && is_deleted(it)))
            };
            let fatal: Vec<Unavailable> = unavailable.iter().filter(is_fatal).cloned().collect();
            if let Some(failure) = failures(&fatal).into_iter().next() {
                return Err(failure);
            }
            for deleted in unavailable.extract_if(.., |it| is_deleted(it)) {
                self.outages.forget(&deleted.topic);
                if let Kind::Partitions(partitions) = &mut self.kind {
                    partitions.remove(&deleted.topic);
                }
            }
        }
        let [began, mut ended] = self.outages.changes(unavailable);
        if !matches!(self.kind, Kind::Partitions(_)) {
            // The group may only have assigned the partition anew.
            ended.clear();
        }
        began.iter().chain(&ended).for_each(|line| warn(self.is_quiet, line));
        Ok(())
    }

    /// Prints records as [`Printer::print`] does, and notes what happens to each. That takes effect with [`Self::confirm`].
    pub(super) async fn print(
        &mut self,
        printer: &mut Printer<'_>,
        records: Vec<Record>,
    ) -> Result<bool, Failure> {
        if let Kind::Queue(queue) = &mut self.kind {
            return queue.print(printer, records).await;
        }
        let mut note = |record: &Record, fate| {
            if let (Kind::Group { consumer, .. }, Fate::Unread) = (&mut self.kind, fate) {
                consumer.give_back(record);
            }
        };
        printer.print(records, &mut note).await
    }

    pub(super) fn queue(&mut self) -> Option<&mut Queue> {
        match &mut self.kind {
            Kind::Queue(queue) => Some(queue),
            _ => None,
        }
    }

    /// Returns whether printing a record takes it from a group.
    pub(super) fn is_member(&self) -> bool {
        matches!(self.kind, Kind::Group { .. } | Kind::Queue(_))
    }

    /// Returns whether the noted records must be confirmed before the next ones are read.
    pub(super) fn awaits_confirmation(&self) -> bool {
        match &self.kind {
            Kind::Partitions(_) | Kind::Failed(_) => false,
            Kind::Group { consumer, .. } => consumer.is_about_to_rejoin(),
            Kind::Queue(_) => true,
        }
    }

    /// Waits for the reader of the pipe. A command that follows waits without a limit.
    pub(super) async fn receipt(&mut self, pipe: &mut Pipe) -> Receipt {
        let timeout =
            if self.watcher.is_some() { Duration::MAX } else { self.cluster.options().request_timeout };
        let receipt = Box::pin(pipe.receipt(timeout));
        match &mut self.kind {
            Kind::Queue(queue) => queue.consumer.renewing(receipt).await,
            _ => receipt.await,
        }
    }

    /// Marks the noted records as processed. Call it only after they were received, so that an interruption leaves them for the
    /// group to read again.
    pub(super) async fn confirm(&mut self) {
        match &mut self.kind {
            Kind::Partitions(_) | Kind::Failed(_) => {}
            Kind::Group { consumer, .. } => consumer.mark_done(),
            Kind::Queue(queue) => match queue.confirm().await {
                Ok(()) => {}
                Err(failure) if self.watcher.is_some() => {
                    warn(self.is_quiet, &format!("warning: {}", failure.message));
                }
                Err(failure) if self.failures.contains(&failure) => {}
                Err(failure) => self.failures.push(failure),
            },
        }
    }

    /// Commits what was confirmed, releases the rest, and leaves the group. Returns all failures.
    pub(super) async fn close(mut self) -> Vec<Failure> {
        let closed = match self.kind {
            Kind::Partitions(_) | Kind::Failed(_) => Ok(()),
            Kind::Group { consumer, .. } => consumer.leave().await,
            Kind::Queue(queue) => {
                queue.warnings().iter().for_each(|warning| warn(self.is_quiet, warning));
                queue.consumer.close().await
            }
        };
        self.failures.extend(closed.err().map(Failure::from));
        self.failures
    }
}

/// Finds the topics. A group member waits for a cluster that is restarting, as it does when it joins.
async fn resolve(cluster: &Cluster, args: &ConsumeArgs, selection: &Selection) -> Result<Layout, Failure> {
    let started = Instant::now();
    loop {
        let layout = selection.resolve(cluster).await;
        let may_wait = args.group.is_some() && started.elapsed() < cluster.options().request_timeout;
        match layout {
            Err(error) if may_wait && error.is_broker_absent() => tokio::time::sleep(PAUSE).await,
            layout => return Ok(layout?),
        }
    }
}

/// Fails if there is nothing to read and nothing to wait for. Otherwise returns warnings about what is absent.
fn check_topics(args: &ConsumeArgs, selection: &Selection, layout: &Layout) -> Result<Vec<String>, Failure> {
    let mut warnings = Vec::new();
    for failure in layout.missing.values() {
        let is_absent = failure.code == ErrorCode::UnknownTopicOrPartition.name();
        if !(is_absent && args.follow && args.is_member()) {
            return Err(failure.clone());
        }
        warnings.push(format!("warning: {}", failure.message));
    }
    match selection.unmatched(layout) {
        Some(message) if layout.topics.is_empty() && !args.follow => {
            let hint = "ottla topic list shows the existing topics; a regular expression needs --regex or a leading ^";
            return Err(Failure::new(ErrorCode::UnknownTopicOrPartition.name(), message).with_hint(hint));
        }
        unmatched => warnings.extend(unmatched.map(|message| format!("warning: {message}"))),
    }
    Ok(warnings)
}

/// Reads what a member would, without joining the group.
async fn read_after_offsets(
    cluster: &Arc<Cluster>,
    args: &ConsumeArgs,
    group: &str,
    layout: &Layout,
    options: ReaderOptions,
) -> Result<Kind, Failure> {
    let end = (!args.follow).then_some(Seek::END);
    let mut partitions =
        Partitions::new(Arc::clone(cluster), options, layout, Seek::At(args.group_start()?), end);
    for committed in groups::offsets(cluster, group).await? {
        let topic = layout.topics.get(&committed.topic);
        if topic.is_some_and(|(_, partitions)| partitions.binary_search(&committed.partition).is_ok()) {
            partitions.reader.add(&committed.topic, committed.partition, Seek::Exact(committed.offset), end);
        }
    }
    Ok(Kind::Partitions(Box::new(partitions)))
}

async fn read_failed(
    cluster: &Arc<Cluster>,
    group: &str,
    layout: &Layout,
    warnings: &mut Vec<String>,
) -> Result<Kind, Failure> {
    // The leaders have an empty list for a group that does not exist.
    shares::describe(cluster, group).await?;
    let partitions: Vec<_> = layout.partitions().map(|(topic, index)| (topic.to_owned(), index)).collect();
    let failed = FailedJobs::list(cluster, group, &partitions).await.map_err(|error| match error.code() {
        Some(ErrorCode::UnsupportedVersion) => Failure::from(error)
            .with_hint("these brokers keep no list of failed jobs; read the group's dead-letter topic"),
        _ => error.into(),
    })?;
    let deleted: u64 = failed.partitions.iter().map(|partition| partition.counts.deleted).sum();
    if deleted > 0 {
        warnings
            .push(format!("warning: failed jobs that were deleted, and may have dead letters: {deleted}"));
    }
    Ok(Kind::Failed(Box::new(FailedReader::new(Arc::clone(cluster), group, failed.partitions))))
}

fn join_group(
    cluster: &Arc<Cluster>,
    args: &ConsumeArgs,
    group: &str,
    layout: &Layout,
    reader: ReaderOptions,
) -> Result<Kind, Failure> {
    let mut options = GroupOptions::new(group, Subscription::Named(layout.subscription()));
    let start = args.group_start()?;
    (options.start, options.reader) = (Some(start), reader);
    let consumer = GroupConsumer::new(Arc::clone(cluster), options).tolerating_outages();
    let consumer = Box::new(if args.follow { consumer } else { consumer.until_end() });
    // The end of a topic that is found later would be after its first records.
    let later_start = if start == OffsetSpec::Latest { OffsetSpec::At(now_ms()) } else { start };
    Ok(Kind::Group { consumer, later_start })
}

pub(super) fn warn(is_quiet: bool, line: &str) {
    if !is_quiet {
        print_stderr(&escape(line));
    }
}
