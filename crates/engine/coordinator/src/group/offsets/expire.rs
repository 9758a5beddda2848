//! Expiry of committed offsets (`offsets.retention.minutes`).
//!
//! | group | expires | counted from |
//! |---|---|---|
//! | simple | everything | the commit |
//! | Empty | everything | when it became empty, or the commit if that is later or an old record lacks the time |
//! | Stable, protocol type `consumer` | topics that no member is subscribed to | the commit |
//! | server-side assignment | topics that no member is subscribed to | the commit |
//! | otherwise | nothing | |
//!
//! A commit that specified a retention time is kept for that long, but expires only when the table allows it.
//! The offsets of a mirror topic are kept while it is mirrored, and for the retention time after that.
//! The caller may keep further offsets, which are then [dormant](crate::group::dormant).

use std::collections::HashSet;
use std::sync::Arc;

use metadata::{MetadataImage, MirrorPhase};
use model::Millis;

use super::{CommittedOffset, Offsets};
use crate::group::classic::{ClassicGroup, State};
use crate::group::modern::ModernGroup;
use crate::group::records;
use crate::shard::CoordinatorRecord;

/// The current time, the retention time in milliseconds, and the metadata.
pub(in crate::group) type Due<'a> = (Millis, i64, &'a MetadataImage);

/// An offset whose retention time has passed.
pub(in crate::group) struct Lapsed<'a> {
    pub(in crate::group) topic: &'a Arc<str>,
    pub(in crate::group) partition: i32,
    pub(in crate::group) offset: &'a CommittedOffset,
    /// The time from which its retention counts.
    pub(in crate::group) since: Millis,
}

/// Returns whether to keep an offset although its retention time has passed.
pub(in crate::group) type Keeps<'a> = &'a mut dyn FnMut(Lapsed<'_>) -> bool;

/// Adds tombstones for the expired offsets, and for the group itself if nothing else remains.
pub(in crate::group) fn expire_group(
    offsets: &Offsets,
    group: &ClassicGroup,
    due: Due<'_>,
    keeps: Keeps<'_>,
    tombstones: &mut Vec<CoordinatorRecord>,
) {
    if offsets.of_group(&group.group_id).is_some() && Rule::of(group).is_none() {
        return;
    }
    let rule = Rule::of(group).unwrap_or_default();
    let is_anything_left = expire_offsets(offsets, &group.group_id, &rule, due, keeps, tombstones);
    if group.state == State::Empty && !is_anything_left && group.pending_members.is_empty() {
        tombstones.push(records::group_tombstone(&group.group_id));
    }
}

/// Like [`expire_group`], for a group with server-side assignment.
pub(in crate::group) fn expire_modern_group(
    offsets: &Offsets,
    (group_id, group): (&str, &dyn ModernGroup),
    due: Due<'_>,
    keeps: Keeps<'_>,
    tombstones: &mut Vec<CoordinatorRecord>,
) {
    let subscribed = group.topics().iter().map(|topic| Box::from(&**topic)).collect();
    let rule = Rule { empty_since: None, subscribed: Some(subscribed) };
    let is_anything_left = expire_offsets(offsets, group_id, &rule, due, keeps, tombstones);
    if group.member_count() == 0 && !is_anything_left && group.expires() {
        tombstones.append(&mut group.tombstones());
    }
}

/// Adds tombstones for the expired offsets. Returns whether any offsets remain.
fn expire_offsets(
    offsets: &Offsets,
    group_id: &str,
    rule: &Rule,
    (now, retention_ms, image): Due<'_>,
    keeps: Keeps<'_>,
    tombstones: &mut Vec<CoordinatorRecord>,
) -> bool {
    let mut is_anything_left = offsets.open_transactions.contains_key(group_id);
    if let Some(of_group) = offsets.of_group(group_id) {
        for (topic, partition, offset) in of_group.sorted() {
            let since = rule.since(offset.commit_timestamp);
            let is_due = match offset.expire_timestamp {
                Some(expire_timestamp) => now >= expire_timestamp,
                None => now.0 - since.0 >= retention_ms,
            };
            let is_due = is_due
                && image.mirror_topic(offset.topic_id).is_none_or(|state| {
                    matches!(state.phase, MirrorPhase::Stopped { since_ms, .. } if now.0.saturating_sub(since_ms) >= retention_ms)
                });
            let has_lapsed =
                is_due && !rule.is_subscribed(topic) && !offsets.is_pending(group_id, topic, partition);
            if has_lapsed && !keeps(Lapsed { topic, partition, offset, since }) {
                tombstones.push(records::offset_tombstone(group_id, topic, partition));
            } else {
                is_anything_left = true;
            }
        }
    }
    is_anything_left
}

#[derive(Default)]
struct Rule {
    empty_since: Option<Millis>,
    subscribed: Option<HashSet<Box<str>>>,
}

impl Rule {
    /// Returns the expiry rule of a group, or `None` if none of its offsets can expire.
    fn of(group: &ClassicGroup) -> Option<Self> {
        match group.state {
            _ if group.protocol_type.is_none() => Some(Self { empty_since: None, subscribed: None }),
            State::Empty => Some(Self { empty_since: group.state_timestamp, subscribed: None }),
            State::Stable => {
                group.subscribed_topics().map(|topics| Self { empty_since: None, subscribed: Some(topics) })
            }
            State::PreparingRebalance { .. } | State::CompletingRebalance => None,
        }
    }

    fn since(&self, commit_timestamp: Millis) -> Millis {
        self.empty_since.map_or(commit_timestamp, |empty_since| empty_since.max(commit_timestamp))
    }

    fn is_subscribed(&self, topic: &str) -> bool {
        self.subscribed.as_ref().is_some_and(|topics| topics.contains(topic))
    }
}
