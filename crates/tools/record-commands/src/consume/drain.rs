//! Decides when a share group has nothing more for a member that does not follow.
//!
//! A fetch without records proves nothing: the partition may not be assigned yet, or its leader may still be loading the group's state.
//! So the member stops only if the group has no lag, or if the brokers give a reason for each partition's unfinished records.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use client::admin::{Wait, shares};
use client::{ClientError, Cluster, ShareConsumer, Topics};
use health::evidence::Brokers;
use tokio::time::{Instant, timeout};

use super::topics::Layout;
use crate::transactions::hidden_offsets;
use crate::ui::Failure;

/// First time limit for a check, whose requests wait for offline partitions. It grows with the idle time, for a slow cluster.
const CHECK_TIMEOUT_MIN: Duration = Duration::from_secs(1);

/// The unfinished records by topic and partition, where the cluster reports them.
type Lags = HashMap<(String, i32), u64>;

pub(super) struct Drain {
    cluster: Arc<Cluster>,
    group: String,
    /// When a record or a partition was last received.
    active_at: Instant,
    assigned: usize,
    /// The result of the previous check since then.
    prospect: Prospect,
    /// The group's unfinished records, according to the last check.
    pub(super) lag: Option<u64>,
    pub(super) is_drained: bool,
}

/// Whether unfinished records will be delivered to this member.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Prospect {
    /// They belong to other members, are delayed, or follow a record that is in flight or an open transaction.
    Withheld,
    /// They may be waiting for the retry of an earlier record.
    Unclear,
    Due,
}

impl Drain {
    pub(super) fn new(cluster: &Arc<Cluster>, group: &str) -> Self {
        Self {
            cluster: Arc::clone(cluster),
            group: group.to_owned(),
            active_at: Instant::now(),
            assigned: 0,
            prospect: Prospect::Due,
            lag: None,
            is_drained: false,
        }
    }

    pub(super) fn note_activity(&mut self) {
        self.active_at = Instant::now();
        self.prospect = Prospect::Due;
    }

    /// Updates [`Self::is_drained`] after a fetch without records. The member holds `held` records, to release them at the end.
    pub(super) async fn check(
        &mut self,
        consumer: &ShareConsumer,
        layout: &Layout,
        held: u64,
    ) -> Result<(), Failure> {
        let assigned = consumer.assigned().count();
        if std::mem::replace(&mut self.assigned, assigned) != assigned {
            self.note_activity();
        }
        let idle = self.active_at.elapsed();
        let idle_max = self.cluster.options().request_timeout;
        let time_limit = idle.min(idle_max / 3).max(CHECK_TIMEOUT_MIN);
        let lags = timeout(time_limit, self.lags()).await.ok().and_then(Result::ok);
        self.lag = lags.as_ref().and_then(|lags| {
            layout.partitions().map(|(topic, index)| lags.get(&(topic.to_owned(), index))).sum()
        });
        self.is_drained = self.lag.is_some_and(|lag| lag <= held);
        if self.is_drained || idle < idle_max / 10 || consumer.is_recovering() {
            return Ok(());
        }
        if consumer.unavailable().next().is_some() {
            // The command fails with those partitions.
            self.is_drained = true;
            return Ok(());
        }
        let found = match lags.filter(|_| assigned > 0) {
            Some(lags) => {
                let found = self.find_prospect(consumer, layout, &lags, held, time_limit);
                timeout(time_limit * 2, Box::pin(found)).await.ok().and_then(Result::ok)
            }
            None => None,
        };
        let found = found.unwrap_or(Prospect::Due);
        // The reason must have held before the last fetch too.
        let prospect = std::mem::replace(&mut self.prospect, found).max(found);
        self.is_drained = prospect == Prospect::Withheld || (idle >= idle_max && found != Prospect::Due);
        if self.is_drained || idle < idle_max {
            return Ok(());
        }
        let what =
            if assigned == 0 { "assigned no partitions" } else { "may have records, but delivered none" };
        let message = format!("share group {} {what} within {idle_max:?}", self.group);
        Err(Failure::new("TIMED_OUT", message)
            .with_hint("ottla share describe shows the group's members and jobs"))
    }

    async fn lags(&self) -> Result<Lags, ClientError> {
        let mut lags = Lags::new();
        for topic in shares::offsets(&self.cluster, &self.group).await? {
            for partition in topic.partitions.iter().filter(|partition| partition.error_code == 0) {
                let key = (topic.topic_name.to_string(), partition.partition_index);
                lags.extend(u64::try_from(partition.lag).ok().map(|lag| (key, lag)));
            }
        }
        Ok(lags)
    }

    async fn find_prospect(
        &self,
        consumer: &ShareConsumer,
        layout: &Layout,
        lags: &Lags,
        held: u64,
        timeout: Duration,
    ) -> Result<Prospect, ClientError> {
        let cluster = &*self.cluster;
        let has_others = shares::describe(cluster, &self.group).await?.members.len() > 1;
        let ids: Vec<_> = cluster.metadata(Topics::None).await?.brokers.iter().map(|it| it.id).collect();
        let topics: Vec<&str> = layout.topics.keys().map(String::as_str).collect();
        let jobs = Brokers { cluster, ids: &ids, timeout }.jobs(&self.group, &topics).await;
        let expects_reports =
            jobs.is_supported || jobs.errors.iter().any(|(_, error)| error.code().is_none());
        let uncommitted = uncommitted(cluster, consumer, timeout).await;
        let assigned: HashSet<_> = consumer.assigned().collect();
        let prospects = layout.partitions().map(|(topic, index)| {
            let key = (topic.to_owned(), index);
            let lag = lags.get(&key).copied();
            let uncommitted = uncommitted.get(&key).copied().unwrap_or(0);
            let is_withheld = match jobs.unfinished(topic, index) {
                _ if lag.is_some_and(|lag| lag <= uncommitted) => true,
                _ if !assigned.contains(&(topic, index)) => has_others,
                Some(jobs) if jobs.waiting <= uncommitted || jobs.in_flight > 0 => true,
                Some(jobs) if jobs.delayed > 0 => return Prospect::Unclear,
                Some(_) => false,
                None if expects_reports => false,
                // Apache Kafka has no lag for a partition in which nothing was acknowledged.
                None => lag.is_none() || has_others || held > 0,
            };
            if is_withheld { Prospect::Withheld } else { Prospect::Due }
        });
        Ok(prospects.max().unwrap_or(Prospect::Withheld))
    }
}

/// Returns the number of offsets that an open transaction hides in each assigned partition.
async fn uncommitted(cluster: &Cluster, consumer: &ShareConsumer, timeout: Duration) -> Lags {
    let ends = client::lag::end_offsets(cluster, consumer.assigned().collect(), Wait::AtMost(timeout)).await;
    let ends = ends.into_iter().filter_map(|((topic, index), end)| Some((topic, index, end.ok()?.offset)));
    let hidden = hidden_offsets(cluster, ends, Duration::ZERO).await.into_iter();
    hidden.map(|(it, offsets)| ((it.topic, it.partition), offsets.end.abs_diff(offsets.start))).collect()
}
