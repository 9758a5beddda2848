//! Copies the committed offsets of groups.

use std::collections::BTreeMap;
use std::time::Duration;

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
        for listed in list(&import.from).await? {
            let name = listed.group_id.to_string();
            let has_members = !matches!(&*listed.group_state, "Empty" | "Dead" | "");
            let copied = if listed.group_type.eq_ignore_ascii_case("share") {
                shares::copy(import, &name, ends).await
            } else {
                copy_offsets(import, &name, ends).await
            };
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
        Ok(())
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

/// Lists the groups. A broker that has just failed stays in the metadata until it is fenced, so this waits for that.
async fn list(cluster: &Cluster) -> Result<Vec<ListedGroup>, ClientError> {
    let deadline = Instant::now() + cluster.options().request_timeout;
    loop {
        match groups::list(cluster, &[]).await {
            Err(error) if error.is_of_network() && Instant::now() < deadline => {
                tokio::time::sleep(BACKOFF).await
            }
            listed => return listed,
        }
    }
}

/// Copies one group's offsets and returns the number of partitions.
async fn copy_offsets(import: &Import<'_>, name: &str, ends: &Ends) -> Result<usize, Failure> {
    let there = groups::offsets(&import.from, name).await?;
    let offsets = there.into_iter().filter_map(|found| {
        let end = ends.get(&(found.topic.as_str().into(), found.partition))?;
        // The source's leader epochs do not apply in the target.
        Some(GroupOffset { offset: found.offset.min(*end), leader_epoch: -1, ..found })
    });
    let offsets: Vec<GroupOffset> = offsets.collect();
    if offsets.is_empty() {
        return Ok(0);
    }
    let here = groups::offsets(&import.to, name).await?;
    let new: Vec<GroupOffset> =
        offsets.iter().filter(|wanted| should_commit(&here, wanted)).cloned().collect();
    if !new.is_empty() && !import.is_dry_run() {
        let answers = groups::commit_all(&import.to, name, &Committer::outsider(), &new).await?;
        for (_, outcome) in answers {
            outcome.map_err(|error| match error.code() {
                Some(
                    ErrorCode::UnknownMemberId | ErrorCode::IllegalGeneration | ErrorCode::StaleMemberEpoch,
                ) => {
                    let message =
                        format!("group {name} has members in the target cluster, and keeps its own offsets");
                    Failure::new("NON_EMPTY_GROUP", message)
                        .with_hint("stop its members in the target cluster until the import has ended")
                }
                _ => error.into(),
            })?;
        }
    }
    Ok(offsets.len())
}

/// Returns whether `wanted` should be committed. Consumers may have moved to the target before producers, so
/// a group that is further ahead there is not rewound.
fn should_commit(here: &[GroupOffset], wanted: &GroupOffset) -> bool {
    let known = here.iter().find(|known| known.topic == wanted.topic && known.partition == wanted.partition);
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
