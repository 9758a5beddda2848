//! Logs rebalances and evictions, with the same messages and fields for every group type (`docs/logging.md`), and queues the events
//! of each group's timeline.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use model::Millis;

use super::rebalances::{Departure, GroupEventKind, Rebalances};
use crate::events::{TARGET, shorten};

/// The reason for a rebalance.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Reason {
    MemberJoined,
    /// A classic member joined again with unchanged protocols, which a leader does to assign anew.
    MemberRejoined,
    /// The subscription or other metadata that the assignment depends on.
    MemberChanged,
    StaticMemberReplaced,
    MemberLeft,
    Evicted(Eviction),
    TopicsChanged,
    /// Share groups only: the share coordinator has initialized more partitions.
    PartitionsInitialized,
    /// Streams groups only.
    ConfigurationChanged,
    AssignmentNotWritten,
    Downgraded,
    GroupTooLarge,
}

/// The reason for removing a member that did not ask to leave.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Eviction {
    SessionTimeout,
    /// The member did not rejoin or revoke its partitions in time.
    RebalanceTimeout,
    SyncTimeout,
    GroupFull,
    Administrator,
    Mirror,
    Restore,
}

impl Reason {
    fn text(self) -> &'static str {
        match self {
            Self::MemberJoined => "member joined",
            Self::MemberRejoined => "member rejoined",
            Self::MemberChanged => "member changed its subscription or metadata",
            Self::StaticMemberReplaced => "static member restarted",
            Self::MemberLeft => "member left",
            Self::Evicted(eviction) => eviction.text(),
            Self::TopicsChanged => "subscribed topics changed",
            Self::PartitionsInitialized => "share partitions initialized",
            Self::ConfigurationChanged => "topology or group configuration changed",
            Self::AssignmentNotWritten => "failed to write the assignment",
            Self::Downgraded => "group downgraded to the classic protocol",
            Self::GroupTooLarge => Eviction::GroupFull.text(),
        }
    }

    /// Attributes the rebalance to a member.
    pub(super) fn by(self, member_id: &str) -> Cause<'_> {
        Cause { member_id: Some(member_id), ..self.into() }
    }
}

impl Eviction {
    fn text(self) -> &'static str {
        match self {
            Self::SessionTimeout => "session timeout expired",
            Self::RebalanceTimeout => "rebalance timeout expired",
            Self::SyncTimeout => "no SyncGroup within the rebalance timeout",
            Self::GroupFull => "group exceeds group.max.size",
            Self::Administrator => "removed by an administrator",
            Self::Restore => "a restored log ends before what the group has read",
            Self::Mirror => "a mirror has truncated its topic, or the group runs in the mirror's source",
        }
    }
}

/// The trigger of a rebalance.
#[derive(Clone, Copy, Debug)]
pub(super) struct Cause<'a> {
    pub(super) reason: Reason,
    pub(super) member_id: Option<&'a str>,
    /// The client's own explanation in JoinGroup or LeaveGroup (KIP-800).
    pub(super) client_reason: Option<&'a str>,
}

impl From<Reason> for Cause<'_> {
    fn from(reason: Reason) -> Self {
        Self { reason, member_id: None, client_reason: None }
    }
}

/// Identifies the process behind a member.
#[derive(Debug)]
pub(super) struct Identity {
    pub(super) member_id: Arc<str>,
    pub(super) instance_id: Option<Arc<str>>,
    pub(super) client_id: Arc<str>,
    pub(super) client_host: Arc<str>,
}

/// The group that a line is about.
#[derive(Clone, Copy, Debug)]
pub(super) struct GroupLog<'a> {
    pub(super) group_id: &'a Arc<str>,
    pub(super) group_type: &'static str,
    pub(super) members: usize,
    pub(super) time: Millis,
    pub(super) rebalances: &'a Rebalances,
}

impl GroupLog<'_> {
    /// `epoch` is the group epoch or generation that the rebalance leads to.
    pub(super) fn rebalance_started(self, epoch: i32, cause: Cause<'_>) {
        tracing::info!(
            target: TARGET,
            group = shorten(self.group_id),
            group_type = self.group_type,
            epoch,
            members = self.members,
            reason = cause.reason.text(),
            member_id = cause.member_id.map(shorten),
            client_reason = cause.client_reason.filter(|reason| !reason.is_empty()).map(shorten),
            "group rebalance started"
        );
        // A share group's members continue while it is assigned anew.
        if !self.is_share() {
            let client_reason = own_words(cause.client_reason);
            self.note(GroupEventKind::RebalanceStarted { reason: cause.reason.text(), client_reason });
        }
    }

    pub(super) fn rebalance_ended(self) {
        self.note(GroupEventKind::RebalanceEnded { members: self.members });
    }

    pub(super) fn member_joins(self, client_id: &str, client_host: &Arc<str>) {
        self.note(GroupEventKind::Joined {
            client_id: shorten(client_id).into(),
            client_host: Arc::clone(client_host),
        });
    }

    /// Queues the departure, and logs it if it is an eviction.
    pub(super) fn member_departs(
        self,
        member: &Identity,
        eviction: Option<Eviction>,
        client_reason: Option<&str>,
    ) {
        self.note(GroupEventKind::Left(Departure {
            client_id: shorten(&member.client_id).into(),
            client_host: Arc::clone(&member.client_host),
            eviction: eviction.map(Eviction::text),
            has_timed_out: matches!(
                eviction,
                Some(Eviction::SessionTimeout | Eviction::RebalanceTimeout | Eviction::SyncTimeout)
            ),
            client_reason: own_words(client_reason),
            members: self.members,
            is_share: self.is_share(),
        }));
        let Some(eviction) = eviction else { return };
        tracing::info!(
            target: TARGET,
            group = shorten(self.group_id),
            group_type = self.group_type,
            reason = eviction.text(),
            member_id = shorten(&member.member_id),
            instance_id = member.instance_id.as_deref().map(shorten),
            client_id = shorten(&member.client_id),
            client_host = &*member.client_host,
            "group member evicted"
        );
    }

    fn is_share(self) -> bool {
        self.group_type == "share"
    }

    fn note(self, kind: GroupEventKind) {
        self.rebalances.note(self.group_id, self.time, kind);
    }
}

fn own_words(client_reason: Option<&str>) -> Option<Box<str>> {
    client_reason.filter(|reason| !reason.is_empty()).map(|reason| shorten(reason).into())
}

/// The effect of a consumer, share or streams group record, for logging.
#[derive(Debug)]
pub(super) enum Transition {
    Joined(Identity),
    Changed(Arc<str>),
    Removed(Identity),
    /// `fallback` is the reason if no member change precedes the new epoch.
    NewEpoch {
        epoch: i32,
        fallback: Reason,
    },
}

/// Logs the events of consumer, share and streams groups as their records are replayed, so a failed write logs nothing.
///
/// Relies on the order within a write: the member records that cause a new epoch precede the epoch's record.
#[derive(Debug, Default)]
pub(super) struct ReplayLog {
    /// The last member change since the previous epoch.
    cause: Option<(Reason, Arc<str>)>,
    /// Members whose removal is being written, by group id and member id.
    evictions: HashMap<(Arc<str>, Arc<str>), Eviction>,
    /// The members of a classic group that is being converted. Their new records are no joins.
    converted: HashSet<Arc<str>>,
    /// The groups with a rebalance that has not ended.
    rebalancing: HashSet<Arc<str>>,
}

impl ReplayLog {
    /// Forgets the previous request or timer run, whose records have all been replayed or have failed by now.
    pub(super) fn reset(&mut self) {
        *self = Self { rebalancing: std::mem::take(&mut self.rebalancing), ..Self::default() };
    }

    /// Notes why a member is about to be removed.
    pub(super) fn evicting(&mut self, group_id: &Arc<str>, member_id: &Arc<str>, eviction: Eviction) {
        self.evictions.entry((Arc::clone(group_id), Arc::clone(member_id))).or_insert(eviction);
    }

    pub(super) fn converting<'a>(&mut self, member_ids: impl Iterator<Item = &'a Arc<str>>) {
        self.converted.extend(member_ids.cloned());
    }

    pub(super) fn replayed(&mut self, group: GroupLog<'_>, transition: Transition) {
        match transition {
            Transition::Joined(member) => {
                if !self.converted.contains(&member.member_id) {
                    group.member_joins(&member.client_id, &member.client_host);
                }
                self.cause = Some((Reason::MemberJoined, member.member_id));
            }
            Transition::Changed(member_id) => self.cause = Some((Reason::MemberChanged, member_id)),
            Transition::Removed(member) => {
                let eviction =
                    self.evictions.remove(&(Arc::clone(group.group_id), Arc::clone(&member.member_id)));
                group.member_departs(&member, eviction, None);
                self.cause = Some((eviction.map_or(Reason::MemberLeft, Reason::Evicted), member.member_id));
            }
            Transition::NewEpoch { epoch, fallback } => {
                match self.cause.take() {
                    Some((reason, member_id)) => group.rebalance_started(epoch, reason.by(&member_id)),
                    // The group is only being created.
                    None if group.members == 0 => return,
                    None => group.rebalance_started(epoch, fallback.into()),
                }
                self.rebalancing.extend((!group.is_share()).then(|| Arc::clone(group.group_id)));
            }
        }
    }

    /// Ends the group's rebalance, if it has one and `state` returns that it has settled. Call it after a record has been applied.
    pub(super) fn applied(&mut self, group: GroupLog<'_>, state: impl FnOnce() -> &'static str) {
        if self.rebalancing.contains(group.group_id) && matches!(state(), "Stable" | "Empty") {
            self.rebalancing.remove(group.group_id);
            group.rebalance_ended();
        }
    }

    pub(super) fn forget(&mut self, group_id: &str) {
        self.rebalancing.remove(group_id);
    }
}
