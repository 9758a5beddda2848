//! Makes changes on the leader of `_schemas-0`.
//!
//! ```text
//! turn ─▶ state at the log end ─▶ decide ─▶ append, if the log still ends there ─▶ commit ─▶ audit
//! ```
//!
//! The state has only committed records, so a change that was appended but has not committed holds up the next one.
//! Together with the conditional append, no change is ever decided on a state that lacks an earlier record.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use config::keys::topic::OTTLA_IMPORT_SOURCE_TOPIC_ID;
use metadata::ConfigResource;
use model::{BatchBuilder, BrokerId, ErrorCode, LeaderEpoch, Offset, Uuid, clamp};
use network::file_work;
use node::local_groups::LocalGroups;
use node::topics::SCHEMAS;
use node::{Node, clock};
use parking_lot::Mutex;
use replication::{Partition, PartitionError};
use schema_store::{Decision, Error, Record, Response};
use storage::log::{AppendError, LogConfig};
use storage::validate::{ValidBatch, ValidationRules, validate};
use supervisor::Task;
use tokio::sync::Semaphore;
use tokio::time::{Instant, timeout_at};

use crate::access::Access;
use crate::call::Failure;
use crate::follower::{Follower, View};
use crate::leadership::Leadership;
use crate::other_writer::OtherWriter;
use crate::topic;
use crate::workers::{Decided, Job, Workers};

const COMMIT_TIMEOUT: Duration = Duration::from_secs(8);
/// Upper bound for the bytes that a record needs in a batch besides its key and value.
const RECORD_OVERHEAD: usize = 32;

#[derive(Debug)]
pub(crate) struct Writer {
    node: Arc<Node>,
    follower: Arc<Follower>,
    leadership: Arc<Leadership>,
    other_writer: OtherWriter,
    /// Held from before a decision until its commit.
    turn: Semaphore,
    /// When the last change was refused because of another registry server, unless one was made since.
    refused_at: Mutex<Option<Instant>>,
}

/// The leader's response, and the topic and offset up to which a broker must apply the log to agree with it.
pub(crate) type Written = (Response, (Uuid, Offset));

/// The partition, with a view of its whole log.
struct Head {
    leader: BrokerId,
    partition: Arc<Partition>,
    config: Arc<LogConfig>,
    epoch: LeaderEpoch,
    view: View,
}

impl Writer {
    pub(crate) fn new(
        node: &Arc<Node>,
        groups: &Arc<dyn LocalGroups>,
        follower: &Arc<Follower>,
        leadership: &Arc<Leadership>,
    ) -> Arc<Self> {
        Arc::new(Self {
            node: Arc::clone(node),
            follower: Arc::clone(follower),
            leadership: Arc::clone(leadership),
            other_writer: OtherWriter::new(node, groups),
            turn: Semaphore::new(1),
            refused_at: Mutex::default(),
        })
    }

    pub(crate) fn refused_at(&self) -> Option<Instant> {
        *self.refused_at.lock()
    }

    /// Makes one attempt at a change, which must get its turn by the deadline. `earlier` is used if the state has not
    /// changed since. The attempt has its own task, so that a caller cannot hide a change from the audit log by
    /// disconnecting.
    pub(crate) async fn write(
        self: &Arc<Self>,
        job: &Arc<Job>,
        earlier: Option<Decided>,
        deadline: Instant,
    ) -> Result<Written, Failure> {
        let (this, job) = (Arc::clone(self), Arc::clone(job));
        let attempt = Task::isolated("registry-write")
            .spawn(async move { this.attempt(&job, earlier, deadline).await });
        attempt.await.unwrap_or_else(|error| Err(uncertain(&error)))
    }

    async fn attempt(
        &self,
        job: &Arc<Job>,
        earlier: Option<Decided>,
        deadline: Instant,
    ) -> Result<Written, Failure> {
        let turn = timeout_at(deadline, self.turn.acquire()).await.map_err(|_| Failure::queued_too_long())?;
        let mut head = self.head(deadline).await?;
        let read_only = self.other_writer.is_active().await.map_err(|error| {
            let message = format!(
                "failed to check whether another registry server is in group {}: {error}",
                self.other_writer.group()
            );
            Failure::Transient(Error::store_failed(message))
        })?;
        *self.refused_at.lock() = read_only.then(Instant::now);
        let read_only = read_only || self.node.image().read_only_topic(SCHEMAS).is_some();
        // A failover has come before the mirror created the topic, in which it would have left the gap.
        if !read_only
            && head.view.end == Offset::ZERO
            && self.node.image().mirror_topic_states().any(|(_, state)| state.has_failed_over())
        {
            commit(&head, vec![Record::id_gap(rand::random())]).await?;
            head = self.head(deadline).await?;
        }
        let state = Arc::clone(&head.view.state);
        let decided = match earlier.filter(|earlier| !read_only && Arc::ptr_eq(&earlier.state, &state)) {
            Some(decided) => decided,
            None => {
                Workers::decide_now(&self.node, job, state, read_only).await.map_err(Failure::Permanent)?
            }
        };
        let Decision { records, response, mut description } = decided.decision;
        if records.is_empty() {
            drop(turn);
            // No commit proves that this broker still leads, and a refusal must not come from an outdated state.
            let is_certain = response.is_success() || response.status == 403;
            if !is_certain && !self.leadership.is_current(head.epoch).await {
                return Err(Failure::no_leader());
            }
            return Ok((response, (head.view.topic_id, head.view.end)));
        }
        topic::pin_settings(&self.node, &head.config).await?;
        if let Some(broker) = &job.forwarded_by {
            description = format!("{description} (forwarded by {broker})");
        }
        let audited = Access::new(&self.node, &job.caller).begin_change(decided.grant, description);
        let committed = commit(&head, records).await;
        drop(turn);
        if let Some(audited) = audited {
            match &committed {
                Ok(_) => audited.record(None).await,
                Err(Failure::Uncertain(_)) => audited.record(Some(ErrorCode::RequestTimedOut.name())).await,
                Err(Failure::Transient(_) | Failure::Permanent(_)) => audited.discard(),
            }
        }
        Ok((response, (head.view.topic_id, committed?)))
    }

    /// Saves the highest ids among records that others wrote, before compaction removes the last trace of a deleted one.
    /// It waits for nothing but its own commit, and leaves a failure to the next call.
    pub(crate) async fn repair(&self) {
        // `ottla import` keeps the source's offsets, and could not continue after a record of ours. There, the first
        // change saves the ids.
        let image = self.node.image();
        let settings = image.configs(&ConfigResource::topic(SCHEMAS));
        if settings.is_some_and(|settings| settings.get(OTTLA_IMPORT_SOURCE_TOPIC_ID).is_some())
            || image.read_only_topic(SCHEMAS).is_some()
        {
            return;
        }
        let Ok(_turn) = self.turn.try_acquire() else { return };
        if let Ok(head) = self.head(Instant::now()).await
            && self.other_writer.is_active().await == Ok(false)
            && let Err(failure) = commit(&head, Vec::new()).await
        {
            tracing::debug!(error = %failure.into_error(), "failed to save the highest schema ids; will retry");
        }
    }

    /// Waits until this broker, as the leader, has applied its whole log.
    async fn head(&self, deadline: Instant) -> Result<Head, Failure> {
        self.follower.demand();
        let topic = self.node.replicas.topic(SCHEMAS).ok_or_else(Failure::no_leader)?;
        let partition = topic.partition(0).ok_or_else(Failure::no_leader)?;
        let (_, epoch) = partition.leader();
        let end =
            partition.offsets(epoch, clock::now()).map_err(|error| not_appended(&error))?.log_end_offset;
        let topic_id = partition.topic_id();
        let is_at_end =
            |view: &View| view.topic_id == topic_id && view.leader_epoch == Some(epoch) && view.end >= end;
        let view = tokio::select! {
            biased;
            view = self.follower.wait_for(deadline, is_at_end) => view,
            () = self.follower.leader_changed(epoch) => return Err(Failure::no_leader()),
        };
        let view = view.ok_or_else(|| {
            Failure::Transient(Error::timed_out(format!(
                "timed out waiting for earlier records of {SCHEMAS} to commit; nothing was written: run `ottla doctor` \
                 to check its replicas and open transactions"
            )))
        })?;
        Ok(Head { leader: self.node.node_id, partition, config: topic.config(), epoch, view })
    }
}

/// Appends the pending repairs and `records`, and returns the offset after them once they are committed.
async fn commit(head: &Head, records: Vec<Record>) -> Result<Offset, Failure> {
    let (partition, config) = (Arc::clone(&head.partition), Arc::clone(&head.config));
    let (state, mut epoch, mut end) = (Arc::clone(&head.view.state), head.epoch, head.view.end);
    let append = move || {
        let records: Vec<Record> = state.repairs().into_iter().chain(records).collect();
        for (index, batch) in batches(&records, &config)?.iter().enumerate() {
            let appended = partition.append_at(batch, (epoch, end), clock::now());
            let appended = appended
                .map_err(|error| if index == 0 { not_appended(&error) } else { uncertain(&error) })?;
            partition
                .counters
                .count_own_batch(clamp::unsigned(batch.header.records_count), batch.bytes.len());
            end = Offset(appended.last_offset.0 + 1);
        }
        Ok::<Offset, Failure>(end)
    };
    let end = file_work::run(append).await?;
    let deadline = Instant::now() + COMMIT_TIMEOUT;
    loop {
        match head.partition.wait_until_committed((epoch, end), deadline).await {
            Ok(()) => return Ok(end),
            // Adding a replica starts a new epoch with the same leader, and nobody else can have written in between.
            Err(PartitionError::NotLeader { leader_id, leader_epoch })
                if leader_id == Some(head.leader) && leader_epoch.0 == epoch.0 + 1 =>
            {
                epoch = leader_epoch;
            }
            Err(error) => return Err(uncertain(&error)),
        }
    }
}

/// Puts the records into one batch, or into several if they exceed the topic's limit.
fn batches(records: &[Record], config: &LogConfig) -> Result<Vec<ValidBatch>, Failure> {
    let bytes_max = clamp::limit(config.max_message_bytes.min(config.segment_bytes));
    let (now, mut built, mut batch) = (clock::now(), Vec::<Bytes>::new(), BatchBuilder::new());
    for Record { key, value } in records {
        let bytes = key.len() + value.as_ref().map_or(0, Bytes::len) + RECORD_OVERHEAD;
        if !batch.is_empty() && batch.size_bytes() + bytes > bytes_max {
            built.push(std::mem::replace(&mut batch, BatchBuilder::new()).build());
        }
        batch.push(now.0, Some(key), value.as_deref(), &[]);
    }
    built.extend((!batch.is_empty()).then(|| batch.build()));
    let rules = ValidationRules::of(config, true);
    let valid = built.iter().map(|batch| {
        validate(batch, &rules, now).map_err(|invalid| {
            Failure::Permanent(match invalid.error_code() {
                ErrorCode::MessageTooLarge | ErrorCode::RecordListTooLarge => Error::schema_too_large(format!(
                    "the record of {} bytes does not fit topic {SCHEMAS}: raise its max.message.bytes and segment.bytes",
                    batch.len()
                )),
                _ => Error::store_failed(format!("failed to write to topic {SCHEMAS}: {invalid}")),
            })
        })
    });
    valid.collect()
}

/// Classifies an error before which nothing was appended.
fn not_appended(error: &PartitionError) -> Failure {
    let failed = |cause: &dyn std::fmt::Display| {
        Error::store_failed(format!("failed to write to topic {SCHEMAS}: {cause}"))
    };
    match error {
        PartitionError::Append(AppendError::OffsetTaken { .. }) => {
            Failure::Transient(failed(&"another producer, such as a mirror, is writing to it"))
        }
        PartitionError::NotEnoughReplicas | PartitionError::ReadOnly => Failure::Transient(failed(error)),
        // The details name files, and are in the broker's log.
        PartitionError::Append(_) | PartitionError::Storage(_) | PartitionError::LogManager(_) => {
            Failure::Permanent(failed(&error.error_code()))
        }
        _ => Failure::no_leader(),
    }
}

fn uncertain(cause: &dyn std::fmt::Display) -> Failure {
    Failure::Uncertain(Error::timed_out(format!(
        "failed to confirm the change, which may or may not take effect: {cause}. Check the result before you repeat it"
    )))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn records_share_one_batch_unless_they_exceed_the_limit() {
        let record = Record { key: Bytes::from_static(b"k"), value: Some(vec![b'v'; 400].into()) };
        let counts = |max_message_bytes| {
            let built =
                batches(&vec![record.clone(); 5], &LogConfig { max_message_bytes, ..LogConfig::default() });
            let counts =
                built.map(|built| built.iter().map(|batch| batch.header.records_count).collect::<Vec<_>>());
            counts.map_err(|failure| failure.into_error().code())
        };
        assert_eq!(counts(10_000), Ok(vec![5]));
        assert_eq!(counts(1_000), Ok(vec![2, 2, 1]));
        assert_eq!(counts(400), Err(42209));
    }
}
