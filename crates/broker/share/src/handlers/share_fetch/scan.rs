//! Checks the partitions of a share session and acquires the available records for the member.

use std::collections::HashMap;
use std::sync::Arc;

use coordinator::share_partition::{AcquireMode, AcquireOptions};
use model::{ErrorCode, Uuid, clamp};
use parking_lot::Mutex;
use protocol::messages::share_fetch::ShareFetchRequest;
use security::acl::ResourceType;
use tokio::time::Instant;

use crate::Context;
use crate::share_partitions::{
    AcquireRequest, Acquired, GroupPartition, Membership, PartitionKey, Records, ShareSession, retriable,
};

pub(super) const RECORD_LIMIT_MODE: i8 = 1;

/// A share fetch in progress. The default value is a finished one.
#[derive(Debug, Default)]
pub(super) struct PendingFetch {
    member_id: Arc<str>,
    session: Arc<Mutex<ShareSession>>,
    /// In the order in which they may fill the response.
    pub(super) partitions: Vec<(PartitionKey, Arc<GroupPartition>)>,
    limits: Limits,
    pub(super) found: Vec<(PartitionKey, Found)>,
    /// By topic, how many more partitions may give records. Empty if all may. See [`halves`].
    partitions_left: HashMap<Uuid, usize>,
    records: i32,
    bytes: usize,
    /// Whether there are records, or an error that arose while waiting, to send to the client.
    has_result: bool,
    /// False during the first check.
    pub(super) has_waited: bool,
    /// Index of the partition at which a check resumes after it stopped to avoid blocking on the disk.
    next: usize,
    pub(super) is_cold: bool,
    /// Whether the deadline has passed, so that fewer than `bytes_min` bytes are acceptable.
    pub(super) is_last: bool,
    /// `None` for a member.
    pub(super) stateless: Option<Stateless>,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Stateless {
    pub(super) holder: u64,
    /// Whether the fetch only waits for jobs.
    pub(super) is_probe: bool,
}

#[derive(Debug)]
struct Limits {
    acquire_options: AcquireOptions,
    bytes_max: usize,
    bytes_min: usize,
    may_wait: bool,
}

#[derive(Debug)]
pub(super) enum Found {
    Records(Records),
    /// A probe has found jobs.
    Jobs,
    Failed(ErrorCode),
}

impl Default for Limits {
    fn default() -> Self {
        let acquire_options = acquire_options(&ShareFetchRequest::default(), None);
        Self { acquire_options, bytes_max: 0, bytes_min: 0, may_wait: false }
    }
}

impl PendingFetch {
    pub(super) fn new(context: &Context, member: &Membership, request: &ShareFetchRequest) -> Self {
        let requested = clamp::limit(request.max_bytes);
        // A larger response would throttle the member for longer than its locks last, so it could not
        // acknowledge.
        let quota_max = context.node.live.client_quotas.fetch_bytes_max(context.client()).max(1);
        let bytes_max = requested.min(context.node.settings.fetch_max_bytes).min(quota_max);
        let mut this = Self {
            member_id: Arc::clone(&member.member_id),
            session: Arc::clone(&member.session),
            limits: Limits {
                acquire_options: acquire_options(
                    request,
                    member.group.settings().partition.delivery_records_max,
                ),
                bytes_max,
                bytes_min: clamp::limit(request.min_bytes).min(bytes_max),
                may_wait: request.max_wait_ms > 0,
            },
            ..Self::default()
        };
        let mut session = member.session.lock();
        let round_robin: Vec<_> = session.round_robin().collect();
        let service = &context.service;
        let image = service.node.image();
        for (key, opened) in round_robin {
            let topic = image.topic_by_id(key.0);
            if topic.is_some_and(|topic| !context.may(ResourceType::Topic, &topic.name)) {
                this.found.push((key, Found::Failed(ErrorCode::TopicAuthorizationFailed)));
                continue;
            }
            if let Some(partition) = opened.filter(|partition| !partition.is_closed()) {
                this.partitions.push((key, partition));
                continue;
            }
            match service.partitions.partition(
                &member.group,
                key,
                &service.states,
                &service.dead_letters,
                &service.node.reader,
            ) {
                Ok(partition) => {
                    session.opened(key, &partition);
                    this.partitions.push((key, partition));
                }
                Err(error) => this.found.push((key, Found::Failed(error))),
            }
        }
        drop(session);
        let is_for_records = request.max_records > 0 && bytes_max > 0;
        this.limits.may_wait &= is_for_records && !this.partitions.is_empty();
        if !is_for_records {
            this.partitions.clear();
        }
        // A response must not fall short of `bytes_min` while the records are there.
        if this.partitions.len() > 1 && this.limits.bytes_min <= 1 && member.group.has_several_members() {
            this.partitions_left = halves(&this.partitions);
        }
        this
    }

    /// Returns whether the response can be sent now. Errors that partitions had from the start do not end the
    /// wait, or the client would poll in a tight loop.
    pub(super) fn is_done(&self) -> bool {
        let has_failed = self.stateless.is_some() && self.partitions.is_empty();
        !self.is_cold && (!self.limits.may_wait || self.is_last || self.has_result || has_failed)
    }

    /// Acquires the available records.
    pub(super) fn scan(&mut self) {
        let goes_on = std::mem::take(&mut self.is_cold);
        let now = Instant::now();
        let takes_any = goes_on || self.is_last || !self.limits.may_wait || self.limits.bytes_min <= 1;
        if !takes_any && !self.has_bytes_min() {
            return;
        }
        while let Some((key, partition)) = self.partitions.get(self.next) {
            let (key, partition) = (*key, Arc::clone(partition));
            let acquire_options = AcquireOptions {
                records_max: self.limits.acquire_options.records_max - self.records,
                ..self.limits.acquire_options
            };
            let bytes_left = self.limits.bytes_max.saturating_sub(self.bytes);
            let has_its_half = self.stateless.is_none() && self.partitions_left.get(&key.0) == Some(&0);
            if acquire_options.records_max <= 0 || bytes_left == 0 || has_its_half {
                partition.wake_next_fetch();
                self.next += 1;
                continue;
            }
            if self.session.lock().has_ended {
                // The session has ended, so leave these records to other members.
                partition.wake_next_fetch();
                self.next += 1;
                continue;
            }
            let (member_id, needs_one_batch) = (&self.member_id, self.bytes == 0);
            let requested =
                AcquireRequest { member_id, acquire_options, bytes_max: bytes_left, needs_one_batch };
            let acquired = match self.stateless {
                Some(Stateless { is_probe: true, .. }) => self.probe(now, key, &partition),
                _ => partition.acquire(now, &requested),
            };
            let acquired = match acquired {
                // No later fetch of a session would open it again.
                Acquired::Closed(error) if self.stateless.is_some() => Acquired::Failed(retriable(error)),
                other => other,
            };
            match acquired {
                Acquired::Records(records) => {
                    self.records =
                        self.records.saturating_add(i32::try_from(records.count).unwrap_or(i32::MAX));
                    self.bytes += records.slice.len();
                    if let Some(left) = self.partitions_left.get_mut(&key.0) {
                        *left = left.saturating_sub(1);
                    }
                    self.session.lock().served(key);
                    self.found.push((key, Found::Records(records)));
                    self.has_result = true;
                }
                Acquired::Failed(error) | Acquired::Closed(Some(error)) => {
                    self.found.push((key, Found::Failed(error)));
                    self.has_result |= self.has_waited;
                    // Report the error only once.
                    self.partitions.remove(self.next);
                    continue;
                }
                // The next fetch reopens a closed share partition.
                Acquired::Nothing | Acquired::Closed(None) => {}
                Acquired::Cold => {
                    self.is_cold = true;
                    return;
                }
            }
            self.next += 1;
        }
        self.next = 0;
    }

    /// Checks for jobs, and leaves them to the fetches that wait behind this one.
    fn probe(&mut self, now: Instant, key: PartitionKey, partition: &GroupPartition) -> Acquired {
        partition.wake_next_fetch();
        match partition.has_jobs(now) {
            Ok(true) => {
                self.found.push((key, Found::Jobs));
                self.has_result = true;
                Acquired::Nothing
            }
            Ok(false) => Acquired::Nothing,
            Err(member_error) => Acquired::Closed(member_error),
        }
    }

    /// Returns whether at least `bytes_min` bytes are available. A read that would block on the disk counts
    /// as enough.
    fn has_bytes_min(&self) -> bool {
        let now = Instant::now();
        let mut bytes: usize = 0;
        for (_, partition) in &self.partitions {
            let requested = AcquireRequest {
                member_id: &self.member_id,
                acquire_options: self.limits.acquire_options,
                bytes_max: self.limits.bytes_max.saturating_sub(bytes),
                needs_one_batch: bytes == 0,
            };
            let Some(available) = partition.available_bytes(now, &requested) else { return true };
            bytes = available.saturating_add(bytes);
            if bytes >= self.limits.bytes_min {
                return true;
            }
        }
        self.partitions.iter().for_each(|(_, partition)| partition.wake_next_fetch());
        false
    }
}

/// Returns half of the number of each topic's partitions, rounded up. Each partition has a second reader, so a member has twice its share.
/// If it took records from all of them, a burst of jobs would go to one of two members, while the other stays idle.
fn halves(partitions: &[(PartitionKey, Arc<GroupPartition>)]) -> HashMap<Uuid, usize> {
    let mut counts = HashMap::<Uuid, usize>::new();
    partitions.iter().for_each(|((topic_id, _), _)| *counts.entry(*topic_id).or_default() += 1);
    counts.values_mut().for_each(|count| *count = count.div_ceil(2));
    counts
}

/// `group_max` is the group's limit on the records of one delivery.
fn acquire_options(request: &ShareFetchRequest, group_max: Option<i32>) -> AcquireOptions {
    let is_limited = request.share_acquire_mode == RECORD_LIMIT_MODE || group_max.is_some();
    AcquireOptions {
        mode: if is_limited { AcquireMode::RecordLimit } else { AcquireMode::BatchOptimized },
        records_max: request.max_records.min(group_max.unwrap_or(i32::MAX)),
        batch_size: request.batch_size,
    }
}
