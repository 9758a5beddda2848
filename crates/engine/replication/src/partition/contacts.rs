//! Detects followers that cannot reach this broker.
//!
//! Contact is tracked per broker, because a fetch lists only the partitions that have changed, and a follower that is busy
//! sends empty fetches. A partition is checked while it waits for a follower. Idle ones cost nothing until a broker falls
//! silent. They matter too, because a transaction's coordinator may be unable to deliver a marker to them.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::{Arc, Weak};
use std::time::Duration;

use model::{BrokerId, clamp};
use parking_lot::Mutex;
use timebase::Monotonic;

use super::open::{OpenPartition, Role};
use super::{Partition, State};
use crate::isr::Contacts;

/// The last contact of each follower, and the partitions that may be waiting for one.
#[derive(Debug)]
pub struct FollowerContacts {
    /// The state as of the last check, with the contacts since.
    contacts: Mutex<Contacts>,
    waiting: Mutex<Vec<Weak<Partition>>>,
}

impl FollowerContacts {
    /// Creates the tracker. A follower that is silent for `timeout_ms` counts as unable to reach this broker.
    #[must_use]
    pub fn new(timeout_ms: i64) -> Self {
        let never = Monotonic(i64::MIN);
        let (heard_at, unanswered) = (BTreeMap::new(), BTreeMap::new());
        let contacts = Contacts { heard_at, unanswered, listening_since: never, timeout_ms, now: never };
        Self { contacts: Mutex::new(contacts), waiting: Mutex::default() }
    }

    /// Records a fetch from the registered broker `id`, which may wait for records `until` this time.
    pub fn heard_from(&self, id: BrokerId, until: Monotonic) {
        let mut contacts = self.contacts.lock();
        let heard_at = contacts.heard_at.entry(id).or_insert(until);
        *heard_at = until.max(*heard_at);
    }

    /// Records that a fetch from the leader `id` has failed after this time or, with `None`, that one has succeeded again.
    fn fetched_from(&self, id: BrokerId, failed: Option<Range<Monotonic>>) {
        let mut contacts = self.contacts.lock();
        let before = contacts.unanswered.remove(&id);
        let Some(failed) = failed else { return };
        let before = before.filter(|it| it.end.plus_ms(contacts.timeout_ms) > failed.start);
        contacts.unanswered.insert(id, before.map_or(failed.start, |it| it.start)..failed.end);
    }

    /// Makes the partitions stop waiting for followers that are fenced or silent. Call this several times per timeout: a
    /// long gap means that this broker was stalled, which does not count against the followers.
    /// `all` returns all partitions.
    pub(crate) fn check(&self, now: Monotonic, all: impl FnOnce() -> Vec<Arc<Partition>>) {
        let (contacts, previous) = {
            let mut contacts = self.contacts.lock();
            if now.0.saturating_sub(contacts.now.0) > contacts.timeout_ms / 2 {
                contacts.listening_since = now;
            }
            let previous = std::mem::replace(&mut contacts.now, now);
            (contacts.clone(), previous)
        };
        let waiting = std::mem::take(&mut *self.waiting.lock());
        let is_newly_suspect = |heard_at: &Monotonic| {
            let since = contacts.listening_since.max(*heard_at);
            (previous.0..now.0).contains(&since.0.saturating_add(contacts.timeout_ms / 2))
        };
        let partitions = if contacts.heard_at.values().any(is_newly_suspect) {
            all()
        } else {
            waiting.iter().filter_map(Weak::upgrade).collect()
        };
        partitions.iter().for_each(|partition| partition.check_contacts(&contacts));
    }
}

impl Partition {
    /// Records that a fetch from this partition's leader has failed after this time or, with `None`, that one has succeeded again.
    pub(crate) fn note_fetch(&self, failed_after: Option<Duration>) {
        let Some((leader, _)) = self.followed_leader() else { return };
        let now = (self.host.monotonic_clock)();
        let failed = failed_after.map(|after| now.plus_ms(-clamp::millis_i64(after))..now);
        self.host.follower_contacts.fetched_from(leader, failed);
    }

    pub(super) fn queue_for_contact_check(&self, state: &mut State) {
        if !std::mem::replace(&mut state.is_queued_for_contacts, true) {
            self.host.follower_contacts.waiting.lock().push(Weak::clone(&self.this));
        }
    }

    fn check_contacts(&self, contacts: &Contacts) {
        let mut state = self.lock();
        state.is_queued_for_contacts = false;
        let (image, min_isr) = (Arc::clone(&state.image), state.config.min_insync_replicas);
        let Some(OpenPartition { role: Role::Leader(leader), .. }) = &mut state.open else { return };
        let brokers = &self.host.brokers;
        // A follower whose disk hangs stops fetching this partition, although its broker is in contact.
        let may_join = |id, epoch| {
            brokers.is_eligible(id, epoch) && !brokers.directory_bars_from_isr(&image, id, min_isr)
        };
        let was_proposed = leader.isr().is_change_proposed();
        let effects = leader.check_contacts(contacts, may_join);
        if !was_proposed && let Some(proposed) = leader.isr().proposed() {
            let mut followers = leader.isr().committed().to_vec();
            followers.retain(|id| proposed.iter().all(|(member, _)| member != id));
            tracing::warn!(partition = %self.id, ?followers, "in-sync followers stopped fetching; check that they can reach this broker");
        }
        if leader.isr().suspects(contacts).next().is_some() {
            self.queue_for_contact_check(&mut state);
        }
        // This queues the partition again if it still waits.
        self.apply_effects(&mut state, effects);
    }
}

#[cfg(test)]
mod tests {
    use metadata::PartitionImage;
    use model::{BatchBuilder, BrokerEpoch, Offset, TopicPartition, Uuid};
    use storage::log::LogConfig;
    use storage::sim_fs::SimFs;
    use storage::validate::{ValidationRules, validate};

    use super::*;
    use crate::partition::{ReadRequest, ReplicaState};
    use crate::testing::{NOW, STALLED_DIR, TOPIC_ID, host, log_manager};

    /// Creates a leader with one uncommitted record and a follower that never fetches.
    fn leader(is_awaited: bool) -> Arc<Partition> {
        let config = LogConfig { flush_messages: i64::MAX, ..LogConfig::default() };
        let replicas = vec![BrokerId(1), BrokerId(2)];
        let image = PartitionImage {
            isr: replicas.clone(),
            replicas,
            leader: Some(BrokerId(1)),
            ..Default::default()
        };
        let (id, host) = (TopicPartition::new("orders", 0), host(log_manager(&SimFs::new()), &config));
        let partition = Partition::new(id, TOPIC_ID, host, Arc::new(image), Arc::new(config.into()));
        append(&partition, is_awaited);
        partition
    }

    fn append(partition: &Partition, is_awaited: bool) {
        let mut batch = BatchBuilder::new();
        batch.push(NOW.0, None, Some(b"x"), &[]);
        let batch = validate(&batch.build(), &ValidationRules::of(&LogConfig::default(), true), NOW).unwrap();
        partition.append_as_leader(&batch, is_awaited, NOW).unwrap();
    }

    /// Checks the contacts in each of these seconds, and returns whether the resulting proposal offers a handover.
    fn offer_after(partition: &Arc<Partition>, seconds: impl IntoIterator<Item = i64>) -> Option<bool> {
        seconds.into_iter().for_each(|second| {
            partition.host.follower_contacts.check(Monotonic(second * 1_000), || vec![Arc::clone(partition)]);
        });
        partition.isr_proposal().map(|proposal| proposal.may_hand_over)
    }

    #[test]
    fn leader_offers_a_handover_only_if_no_acknowledged_record_would_be_lost() {
        assert_eq!(offer_after(&leader(true), 0..=9), None);
        assert_eq!(offer_after(&leader(true), 0..=10), Some(true));
        assert_eq!(offer_after(&leader(false), 0..=10), Some(false), "the record was written with acks=1");
    }

    #[test]
    fn idle_partition_is_handed_over_too() {
        let partition = leader(false);
        let (id, end) = (BrokerId(2), Offset(1));
        let replica =
            ReplicaState { id, broker_epoch: BrokerEpoch(1), log_start_offset: Offset(0), durable_end: end };
        partition.locate_for_replica(replica, ReadRequest::by_leader(end, 1), 0, NOW).unwrap();
        partition.host.follower_contacts.heard_from(id, Monotonic(2_000));
        assert_eq!(offer_after(&partition, 0..=3), None);
        assert!(!partition.lock().is_queued_for_contacts, "an idle partition is not checked");
        assert_eq!(offer_after(&partition, 4..=12), Some(true));
        partition.host.follower_contacts.heard_from(id, Monotonic(12_500));
        assert_eq!(offer_after(&partition, [13]), None, "the follower is back");
    }

    #[test]
    fn a_record_does_not_wait_for_a_joining_follower_whose_disk_is_stalled() {
        let partition = leader(true);
        let change = |edit: &dyn Fn(&mut PartitionImage)| {
            let mut image = PartitionImage::clone(&partition.lock().image);
            image.partition_epoch += 1;
            edit(&mut image);
            partition.follow(&Arc::new(image));
        };
        change(&|image| image.isr = vec![BrokerId(1)]);
        let (id, end) = (BrokerId(2), Offset(1));
        let replica =
            ReplicaState { id, broker_epoch: BrokerEpoch(1), log_start_offset: Offset(0), durable_end: end };
        partition.locate_for_replica(replica, ReadRequest::by_leader(end, 1), 0, NOW).unwrap();
        append(&partition, true);
        change(&|image| image.directories = vec![Uuid([1; 16]), STALLED_DIR]);
        assert!(!partition.is_committed(Offset(2)));
        assert_eq!(offer_after(&partition, 0..=1), None);
        assert!(partition.is_committed(Offset(2)));
    }

    #[test]
    fn a_former_leader_that_did_not_answer_gets_less_time_for_its_first_fetch() {
        let first_offer = |fetches: &[Option<Range<i64>>]| {
            let partition = leader(true);
            let contacts = &partition.host.follower_contacts;
            (-20..0).for_each(|second| contacts.check(Monotonic(second * 1_000), Vec::new));
            for failed in fetches.iter().cloned() {
                let failed = failed.map(|it| Monotonic(it.start * 1_000)..Monotonic(it.end * 1_000));
                contacts.fetched_from(BrokerId(2), failed);
            }
            (0..20).find(|second| offer_after(&partition, [*second]).is_some()).unwrap()
        };
        assert_eq!(first_offer(&[]), 10);
        assert_eq!(first_offer(&[Some(-4..-2), Some(-2..0)]), 6);
        assert_eq!(first_offer(&[Some(-15..0)]), 4, "a third of the timeout remains");
        assert_eq!(first_offer(&[Some(-4..-2), None]), 10, "it has answered since");
        assert_eq!(first_offer(&[Some(-15..-12)]), 10, "too long ago");
    }

    #[test]
    fn a_stall_of_the_leader_does_not_count_against_its_followers() {
        let partition = leader(true);
        assert_eq!(offer_after(&partition, [0, 1].into_iter().chain(20..=29)), None);
        assert_eq!(offer_after(&partition, [30]), Some(true));
    }
}
