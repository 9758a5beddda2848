//! Computes a partition's next state when its ISR, its replicas or the brokers change. This is the only place
//! that elects leaders.
//!
//! ```text
//! leader       the current one, if still valid ▶ the first replica in the ISR ▶ an eligible leader replica, once the ISR
//!              is empty ▶ in an unclean election, the replica that `log_survey` chose ▶ none
//!              A broker in maintenance or being decommissioned leads only if no other replica with free space can
//! ISR          fenced, stopping or lagging brokers leave it. Without a leader the last members stay, or become eligible
//!              leader replicas if the cluster has them enabled (KIP-966)
//! reassignment completes when all new replicas are in the ISR; the old ones are then removed. One that lowers the
//!              replication factor waits for all replicas that stay
//! undelete      a replica that is searching for an undeleted topic's files cannot lead, and leaves the ISR when another leads
//! ```
//!
//! [`PartitionImage::apply_completeness`] has the rules for replicas that may have lost records.
//!
//! Pure. The image must already include the command's changes to the brokers.

use std::borrow::Cow;

use metadata::{
    Awaited, Completeness, ELIGIBLE_LEADER_REPLICAS_VERSION, LeaderRecoveryState, MetadataImage,
    MetadataRecord, MoveTerms, PartitionImage, effective_min_isr,
};
use model::{BrokerId, Uuid};
use protocol::records::metadata::partition_change_record::PartitionChangeRecord;
use protocol::tags;

use crate::config_rules::ConfigRules;
use crate::replica_evidence::{is_locating_log, is_log_lost};
use crate::topic_rules::TopicRules;

/// The kind of leader election.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Election {
    /// Keeps the current leader, or else elects a replica that has all committed records.
    Any,
    /// Elects the first replica if it has all committed records.
    Preferred,
    /// Like `Any`, but falls back to this replica, which may have lost records or its whole disk.
    Unclean(BrokerId),
}

/// A builder for the change of one partition.
#[derive(Debug)]
pub(crate) struct PartitionChange<'a> {
    image: &'a MetadataImage,
    rules: TopicRules,
    keeps_eligible: bool,
    before: &'a PartitionImage,
    /// `before`, without the leadership and membership of a replica that may have lost records.
    trusted: Cow<'a, PartitionImage>,
    topic_id: Uuid,
    index: i32,
    election: Election,
    /// The replica that leads if it can, in place of the current leader.
    successor: Option<BrokerId>,
    is_new_leadership: bool,
    replicas: Vec<BrokerId>,
    adding: Vec<BrokerId>,
    removing: Vec<BrokerId>,
    isr: Vec<BrokerId>,
    elr: Vec<BrokerId>,
    recovery: LeaderRecoveryState,
    is_placed_by_operator: bool,
    /// New terms for the reassignment that runs after this change.
    move_terms: Option<MoveTerms>,
}

impl<'a> PartitionChange<'a> {
    pub(crate) fn of(
        image: &'a MetadataImage,
        rules: TopicRules,
        (topic_id, index): (Uuid, i32),
        before: &'a PartitionImage,
    ) -> Self {
        Self {
            image,
            rules,
            keeps_eligible: image.feature_level(ELIGIBLE_LEADER_REPLICAS_VERSION) > 0,
            before,
            trusted: Cow::Borrowed(before),
            topic_id,
            index,
            election: Election::Any,
            successor: None,
            is_new_leadership: false,
            replicas: before.replicas.clone(),
            adding: before.adding.clone(),
            removing: before.removing.clone(),
            isr: before.isr.clone(),
            elr: before.elr.clone(),
            recovery: before.leader_recovery_state,
            is_placed_by_operator: false,
            move_terms: None,
        }
    }

    pub(crate) fn before(&self) -> &'a PartitionImage {
        self.before
    }

    pub(crate) fn rules(&self) -> TopicRules {
        self.rules
    }

    pub(crate) fn topic_id(&self) -> Uuid {
        self.topic_id
    }

    #[must_use]
    pub(crate) fn election(mut self, election: Election) -> Self {
        self.election = election;
        self
    }

    /// Elects `id` if it has all committed records, free space, and no reason to avoid leadership.
    #[must_use]
    pub(crate) fn successor(mut self, id: BrokerId) -> Self {
        self.successor = Some(id);
        self
    }

    #[must_use]
    pub(crate) fn isr(mut self, isr: Vec<BrokerId>) -> Self {
        self.isr = isr;
        self
    }

    /// Sets the recovery state that the leader reports.
    #[must_use]
    pub(crate) fn recovery(mut self, recovery: LeaderRecoveryState) -> Self {
        self.recovery = recovery;
        self
    }

    /// Removes a replica that stops replicating from the ISR. It keeps its records, so it may stay electable.
    #[must_use]
    pub(crate) fn leave_isr(mut self, id: BrokerId) -> Self {
        self.isr.retain(|member| *member != id);
        self
    }

    /// Stops counting on a replica as far as its completeness requires.
    #[must_use]
    pub(crate) fn completeness(mut self, id: BrokerId, completeness: Completeness) -> Self {
        if completeness == Completeness::Complete {
            return self;
        }
        self.trusted.to_mut().apply_completeness(self.image, id, completeness);
        self.elr.retain(|member| self.trusted.elr.contains(member));
        // A last member returns to the ISR in `build`, too late to complete a reassignment that would delete the other replicas.
        if self.replicas == [id] && self.trusted.is_electable(id) { self } else { self.leave_isr(id) }
    }

    /// The leader gets a new epoch even if it stays.
    #[must_use]
    pub(crate) fn new_leadership(mut self) -> Self {
        self.is_new_leadership = true;
        self
    }

    /// Sets the replicas. This overrides the adding and removing replicas of any reassignment in progress.
    #[must_use]
    pub(crate) fn replicas(
        mut self,
        replicas: Vec<BrokerId>,
        adding: Vec<BrokerId>,
        removing: Vec<BrokerId>,
    ) -> Self {
        self.isr.retain(|id| replicas.contains(id));
        self.elr.retain(|id| replicas.contains(id));
        (self.replicas, self.adding, self.removing) = (replicas, adding, removing);
        self
    }

    /// Marks the replicas as chosen by an operator.
    #[must_use]
    pub(crate) fn placed_by_operator(mut self) -> Self {
        self.is_placed_by_operator = !self.before.is_placed_by_operator;
        self
    }

    /// Sets the reason and the throttle of the reassignment, if one is running after this change.
    #[must_use]
    pub(crate) fn move_terms(mut self, terms: MoveTerms) -> Self {
        self.move_terms = Some(terms);
        self
    }

    /// Elects the leader and returns the change record, or `None` if nothing changes.
    pub(crate) fn build(mut self) -> Option<MetadataRecord> {
        if !matches!(self.election, Election::Unclean(_)) {
            // An unclean election replaces the ISR, and its choice may be a replica that the move would remove.
            self.complete_move();
        }
        self.track_eligible();
        if self.isr.is_empty() && !self.keeps_eligible {
            // The last ISR members stay and may lead: no other replica is known to have more records.
            self.isr = self.trusted.isr.iter().copied().filter(|id| self.replicas.contains(id)).collect();
        }
        let (leader, is_unclean) = self.elect();
        let has_lost_replicas = self.before.replicas.iter().any(|id| !self.replicas.contains(id));
        let is_new = leader != self.before.leader
            || leader.is_some() && (is_unclean || has_lost_replicas || self.is_new_leadership);
        let unchanged = PartitionChangeRecord {
            topic_id: self.topic_id,
            partition_id: self.index,
            ..PartitionChangeRecord::default()
        };
        let mut record = unchanged.clone();
        if is_new {
            record.leader = leader.map_or(NO_LEADER, |leader| leader.0);
        }
        if self.isr != self.before.isr {
            record.isr = Some(numbers(&self.isr));
        }
        if self.elr != self.before.elr {
            record.eligible_leader_replicas = Some(numbers(&self.elr));
        }
        if self.recovery != self.before.leader_recovery_state {
            record.leader_recovery_state = self.recovery as i8;
        }
        self.note_awaited(&mut record, leader);
        self.note_replicas(&mut record);
        if let Some(empty) = leader.filter(|leader| !is_online(self.image, self.before, *leader)) {
            let directory = |id: &BrokerId| {
                if *id == empty { default_directory(self.image, empty) } else { self.directory(*id) }
            };
            record.directories = Some(self.replicas.iter().map(directory).collect());
        }
        let terms = self.changed_terms(&record);
        if self.is_placed_by_operator && (record != unchanged || terms.is_some()) {
            record.unknown_tags.mark(tags::PLACED_BY_OPERATOR);
        }
        if let Some(terms) = terms {
            terms.write(&mut record.unknown_tags);
        }
        (record != unchanged).then(|| record.into())
    }

    /// Returns the terms that the record must carry. One that changes the adding or removing replicas resets them.
    fn changed_terms(&self, record: &PartitionChangeRecord) -> Option<MoveTerms> {
        let is_reset = record.adding_replicas.is_some() || record.removing_replicas.is_some();
        let implied = if is_reset { MoveTerms::default() } else { self.before.move_terms };
        let is_moving = !self.adding.is_empty() || !self.removing.is_empty();
        self.move_terms.filter(|terms| is_moving && *terms != implied)
    }

    fn complete_move(&mut self) {
        let stays = |id: &&BrokerId| !self.removing.contains(id);
        let staying: Vec<BrokerId> = self.isr.iter().filter(stays).copied().collect();
        let is_moving = !self.adding.is_empty() || !self.removing.is_empty();
        if !is_moving || staying.is_empty() || !self.adding.iter().all(|id| staying.contains(id)) {
            return;
        }
        // With fewer new replicas than old ones, the ISR could shrink to one member although more replicas are in sync.
        let is_reduction = self.adding.len() < self.removing.len();
        if is_reduction && staying.len() < self.replicas.iter().filter(stays).count() {
            return;
        }
        self.replicas.retain(|id| !self.removing.contains(id));
        self.elr.retain(|id| !self.removing.contains(id));
        self.isr = staying;
        self.adding.clear();
        self.removing.clear();
        // The planner has chosen the preferred leader, too.
        if self.before.is_moved_by_controller() && self.election == Election::Any {
            self.election = Election::Preferred;
        }
    }

    /// Updates the ELR. A replica that leaves the ISR while it is below its minimum size has all committed
    /// records, because the high watermark stops advancing from then on.
    fn track_eligible(&mut self) {
        if !self.keeps_eligible {
            return;
        }
        if self.has_min_isr() {
            self.elr.clear();
            return;
        }
        for member in &self.trusted.isr {
            if !self.elr.contains(member) {
                self.elr.push(*member);
            }
        }
        self.elr.retain(|id| !self.isr.contains(id) && self.replicas.contains(id));
    }

    fn has_min_isr(&self) -> bool {
        self.isr.len() >= effective_min_isr(self.rules.min_insync_replicas, &self.replicas, &self.adding)
    }

    /// Elects the leader. A leader from outside the ISR becomes its only member.
    fn elect(&mut self) -> (Option<BrokerId>, bool) {
        let (leader, is_unclean) = self.elected();
        if let Some(leader) = leader.filter(|leader| is_unclean || !self.isr.contains(leader)) {
            self.isr = vec![leader];
            self.elr.retain(|id| *id != leader);
            if self.has_min_isr() {
                // The leader commits alone, so the other eligible replicas fall behind.
                self.elr.clear();
            }
        }
        if is_unclean {
            self.recovery = LeaderRecoveryState::Recovering;
            // The new leader's log defines what is committed, so no other replica is known to have all of it.
            self.elr.clear();
        }
        if leader.is_some() && self.before.leader.is_none() {
            // Replicas that are still searching may find nothing, or run a version that does not search. They
            // rejoin the ISR once they have caught up.
            let before = self.before;
            let has_log = |id: &BrokerId| !is_locating_log(before, *id);
            self.isr.retain(has_log);
            self.elr.retain(has_log);
        }
        if leader.is_some() {
            // A replica whose log failed to open may discard it, but only once it is not eligible.
            self.elr.retain(|id| !is_log_lost(self.before, *id));
        }
        (leader, is_unclean)
    }

    /// Returns the leader and whether it may have lost records.
    fn elected(&self) -> (Option<BrokerId>, bool) {
        let has_everything = |id: &BrokerId| {
            let is_eligible = self.keeps_eligible && self.isr.is_empty() && self.elr.contains(id);
            (self.isr.contains(id) || is_eligible) && is_online(self.image, self.before, *id)
        };
        let first = self.replicas.first().copied().filter(|_| self.election == Election::Preferred);
        let has_space = |id: &BrokerId| !self.image.is_replica_full(self.before, *id);
        let is_willing = |id: &BrokerId| !self.image.avoids_leadership(*id);
        let is_ideal = |id: &BrokerId| has_everything(id) && self.image.is_replica_fit(self.before, *id);
        let current = self.before.leader.filter(has_everything);
        let clean = self
            .successor
            .or(first)
            .filter(is_ideal)
            .or_else(|| current.filter(is_willing))
            .or_else(|| self.replicas.iter().copied().find(is_ideal))
            .or(current)
            .or_else(|| self.replicas.iter().copied().filter(has_everything).find(has_space))
            .or_else(|| self.replicas.iter().copied().find(has_everything));
        match (clean, self.election) {
            (None, Election::Unclean(chosen)) => (Some(chosen), true),
            _ => (clean, false),
        }
    }

    fn note_awaited(&self, record: &mut PartitionChangeRecord, leader: Option<BrokerId>) {
        let last_leader =
            self.trusted.leader.filter(|last| self.keeps_eligible && self.replicas.contains(last));
        let awaited = match self.trusted.awaited() {
            _ if leader.is_some() => Vec::new(),
            all @ Awaited::AllReplicas(_) => all.encode(),
            // The ISR may keep members that cannot lead yet. If those crash too, only this tells who led last.
            other => last_leader.map_or(other, Awaited::LastLeader).encode(),
        };
        if awaited != self.before.last_known_elr {
            record.last_known_elr = Some(numbers(&awaited));
        }
    }

    fn note_replicas(&self, record: &mut PartitionChangeRecord) {
        if self.replicas != self.before.replicas {
            record.replicas = Some(numbers(&self.replicas));
            record.directories = Some(self.replicas.iter().map(|id| self.directory(*id)).collect());
        }
        if self.adding != self.before.adding {
            record.adding_replicas = Some(numbers(&self.adding));
        }
        if self.removing != self.before.removing {
            record.removing_replicas = Some(numbers(&self.removing));
        }
    }

    /// Returns the directory of an existing replica, or the default for a new one.
    fn directory(&self, id: BrokerId) -> Uuid {
        self.before.directory(id).unwrap_or_else(|| default_directory(self.image, id))
    }
}

/// Returns whether the broker is active and the directory that holds its replica is online.
pub(crate) fn is_online(image: &MetadataImage, partition: &PartitionImage, id: BrokerId) -> bool {
    let directory = partition.directory(id).unwrap_or(Uuid::UNASSIGNED_DIR);
    image.broker(id).is_some_and(|broker| broker.is_active() && broker.has_online(directory))
}

/// Applies `change` to every partition that matches the predicate, and returns the records.
pub(crate) fn change_all(
    image: &MetadataImage,
    rules: &dyn ConfigRules,
    is_selected: impl Fn(&PartitionImage) -> bool,
    change: impl Fn(PartitionChange<'_>) -> PartitionChange<'_>,
) -> Vec<MetadataRecord> {
    let mut records = Vec::new();
    for topic in image.topics() {
        let mut topic_rules = None;
        for (index, partition) in (0..).zip(&topic.partitions).filter(|(_, partition)| is_selected(partition))
        {
            let topic_rules = *topic_rules.get_or_insert_with(|| rules.topic_rules(image, &topic.name));
            let started = PartitionChange::of(image, topic_rules, (topic.id, index), partition);
            records.extend(change(started).build());
        }
    }
    records
}

/// Returns a copy of the image with `records` applied, so that the same command can derive further changes.
pub(crate) fn image_with(image: &MetadataImage, records: &[MetadataRecord]) -> MetadataImage {
    let mut with = image.clone();
    let applied = with.apply(records, image.offset());
    assert!(applied.is_ok(), "the controller's own records must apply: {:?}", applied.err());
    with
}

/// Returns the log directory for a new replica: the broker's only one, or else unassigned.
pub(crate) fn default_directory(image: &MetadataImage, id: BrokerId) -> Uuid {
    match image.broker(id).map(|broker| broker.log_dirs.as_slice()) {
        Some([only]) => *only,
        _ => Uuid::UNASSIGNED_DIR,
    }
}

/// The value for "no leader" in records.
const NO_LEADER: i32 = -1;

fn numbers(ids: &[BrokerId]) -> Vec<i32> {
    ids.iter().map(|id| id.0).collect()
}

#[cfg(test)]
mod tests;
