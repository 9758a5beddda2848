//! Copies the committed offsets of groups.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use client::admin::Wait;
use client::admin::groups::{self, Committer, GroupOffset};
use client::{ClientError, Cluster};
use model::ErrorCode;
use protocol::messages::list_groups::ListedGroup;
use serde_json::json;
use tokio::time::Instant;

use super::Import;
use super::copy_positions::Ends;
use super::shares;
use crate::ui::{Failure, Outcome};
use crate::words::plural;

const BACKOFF: Duration = Duration::from_millis(200);
/// Groups whose offsets are read together. With few, the target's offsets are still current when they are compared and replaced.
const GROUPS_AT_ONCE: usize = 100;

/// The result of the latest copy of each group.
#[derive(Debug, Default)]
pub(super) struct Groups {
    copied: BTreeMap<String, Group>,
    failed: BTreeMap<String, Failure>,
}

#[derive(Debug)]
struct Group {
    partitions: usize,
    /// Whether the group still has members in the source cluster.
    has_members: bool,
}

impl Groups {
    /// Scans all groups in the source and commits their new offsets in the target.
    pub(super) async fn copy(&mut self, import: &Import<'_>, ends: &Ends) -> Result<(), Failure> {
        self.failed.clear();
        let (share_groups, others): (Vec<_>, Vec<_>) = list(&import.from)
            .await?
            .into_iter()
            .partition(|group| group.group_type.eq_ignore_ascii_case("share"));
        // In a real run, the target itself refuses the offsets of these groups.
        let in_target_now = if import.is_dry_run() { list(&import.to).await? } else { Vec::new() };
        let active: BTreeSet<&str> =
            in_target_now.iter().filter(|it| has_members(it)).map(|it| &*it.group_id).collect();
        for group in &share_groups {
            self.record(group, shares::copy(import, &group.group_id, ends).await);
        }
        for batch in others.chunks(GROUPS_AT_ONCE) {
            let names: Vec<&str> = batch.iter().map(|group| &*group.group_id).collect();
            let there = groups::offsets_of_all(&import.from, &names, Wait::ForFailover).await;
            let mut pending = Vec::new();
            for (group, there) in batch.iter().zip(there) {
                match there.map(|there| in_target(there, ends)) {
                    Ok(offsets) if offsets.is_empty() => {}
                    Ok(offsets) => pending.push((group, offsets)),
                    Err(error) => self.record(group, Err(error.into())),
                }
            }
            let names: Vec<&str> = pending.iter().map(|(group, _)| &*group.group_id).collect();
            let here = groups::offsets_of_all(&import.to, &names, Wait::ForFailover).await;
            for ((group, offsets), here) in pending.iter().zip(here) {
                let copied = match here {
                    Ok(here)
                        if active.contains(&*group.group_id)
                            && offsets.iter().any(|it| should_commit(&here, it)) =>
                    {
                        Err(non_empty(&group.group_id))
                    }
                    Ok(here) => commit_new(import, &group.group_id, offsets, &here).await,
                    Err(error) => Err(error.into()),
                };
                self.record(group, copied);
            }
        }
        Ok(())
    }

    fn record(&mut self, group: &ListedGroup, copied: Result<usize, Failure>) {
        let name = group.group_id.to_string();
        let has_members = has_members(group);
        match copied {
            Ok(0) => {}
            Ok(partitions) => {
                self.copied.insert(name, Group { partitions, has_members });
            }
            Err(failure) => {
                self.failed.insert(name, failure);
            }
        }
    }

    pub(super) fn report_copied(self, is_dry_run: bool, outcome: &mut Outcome) {
        for (name, Group { partitions, has_members }) in self.copied {
            let verb = if is_dry_run { "would have" } else { "has" };
            let still = if has_members { "; its members still consume from the old cluster" } else { "" };
            let line =
                format!("group {name} {verb} its offsets in {}{still}", plural(partitions, "partition"));
            let item = json!({
                "kind": "group",
                "name": name,
                "partitions": partitions,
                "has_members_there": has_members,
                "copied": !is_dry_run,
            });
            outcome.done(&line, item);
        }
        self.failed.into_values().for_each(|failure| outcome.fail(failure));
    }
}

fn has_members(group: &ListedGroup) -> bool {
    !matches!(&*group.group_state, "Empty" | "Dead" | "")
}

fn non_empty(group: &str) -> Failure {
    let message = format!("group {group} has members in the target cluster, and keeps its own offsets");
    Failure::new("NON_EMPTY_GROUP", message)
        .with_hint("stop its members in the target cluster until the import has ended")
}

/// Lists the groups. A broker that has just failed stays in the metadata until it is fenced, so this waits for that.
async fn list(cluster: &Cluster) -> Result<Vec<ListedGroup>, ClientError> {
    let deadline = Instant::now() + cluster.options().request_timeout;
    loop {
        match groups::list(cluster, &[]).await {
            Err(error) if error.is_of_network() && Instant::now() < deadline => {
                tokio::time::sleep(BACKOFF).await;
            }
            listed => return listed,
        }
    }
}

/// Returns those of a group's offsets in the source whose partitions are copied, limited to the records that the target has.
fn in_target(there: Vec<GroupOffset>, ends: &Ends) -> Vec<GroupOffset> {
    let offsets = there.into_iter().filter_map(|found| {
        let end = ends.get(&(found.topic.as_str().into(), found.partition))?;
        // The source's leader epochs do not apply in the target.
        Some(GroupOffset { offset: found.offset.min(*end), leader_epoch: -1, ..found })
    });
    offsets.collect()
}

/// Commits those of `offsets` that are newer than the target's. Returns the number of partitions.
async fn commit_new(
    import: &Import<'_>,
    name: &str,
    offsets: &[GroupOffset],
    here: &[GroupOffset],
) -> Result<usize, Failure> {
    let new: Vec<GroupOffset> =
        offsets.iter().filter(|wanted| should_commit(here, wanted)).cloned().collect();
    if !new.is_empty() && !import.is_dry_run() {
        let answers = groups::commit_all(&import.to, name, &Committer::outsider(), &new).await?;
        for (_, outcome) in answers {
            outcome.map_err(|error| match error.code() {
                Some(
                    ErrorCode::UnknownMemberId | ErrorCode::IllegalGeneration | ErrorCode::StaleMemberEpoch,
                ) => non_empty(name),
                _ => error.into(),
            })?;
        }
    }
    Ok(offsets.len())
}

/// Returns whether `wanted` should be committed. Consumers may have moved to the target before producers, so
/// a group that is further ahead there is not rewound.
fn should_commit(here: &[GroupOffset], wanted: &GroupOffset) -> bool {
    let known = groups::find_offset(here, &wanted.topic, wanted.partition);
    known.is_none_or(|known| {
        known.offset < wanted.offset || known.offset == wanted.offset && known.metadata != wanted.metadata
    })
}

#[test]
fn group_offsets_never_move_backwards() {
    let at = |offset| GroupOffset {
        topic: "t".to_owned(),
        partition: 0,
        offset,
        leader_epoch: -1,
        metadata: String::new(),
    };
    assert!(should_commit(&[], &at(0)) && should_commit(&[at(4)], &at(5)));
    assert!(!should_commit(&[at(5)], &at(5)) && !should_commit(&[at(6)], &at(5)));
    assert!(should_commit(&[at(5)], &GroupOffset { metadata: "m".to_owned(), ..at(5) }));
}
