//! Stores the copied offsets of one group.

use coordinator::group::{CommitOffsets, GroupRequest, GroupResponse, Membership, OffsetToCommit};
use metadata::MetadataImage;
use model::ErrorCode;
use share::StartOffsets;

use super::listing::Group;
use crate::running::Running;

/// A commit is one batch, and the source may have received a group's offsets in many.
const COMMIT_BYTES_MAX: usize = 256 << 10;
const RECORD_OVERHEAD: usize = 80;

pub(super) async fn commit(
    running: &Running,
    image: &MetadataImage,
    group: &Group,
    offsets: Vec<OffsetToCommit>,
) -> Result<(), String> {
    let failed = |error: &dyn std::fmt::Display| {
        format!("failed to commit the offsets of group {}: {error}", group.id)
    };
    if offsets.is_empty() {
        return Ok(());
    } else if group.is_share {
        let mut starts = StartOffsets::new();
        for offset in offsets {
            starts.entry(offset.topic_id).or_default().insert(offset.partition, offset.offset);
        }
        // After a failback, the group's own start offsets may lie in the records that were truncated.
        let is_own = running.groups.lock().handed_over.contains(&group.id);
        let may_rewind =
            |id| !is_own && image.mirror_topic(id).is_some_and(|state| state.created_ms.is_none());
        return running
            .host
            .share
            .copy_start_offsets(&group.id, starts, &may_rewind)
            .await
            .map_err(|error| failed(&error));
    }
    let member = Membership {
        group_id: (&*group.id).into(),
        member_id: "".into(),
        group_instance_id: None,
        generation_or_member_epoch: -1,
    };
    let bytes = |it: &OffsetToCommit| it.topic.len() + it.metadata.as_ref().map_or(0, |text| text.len());
    let largest = offsets.iter().map(bytes).max().unwrap_or(0) + group.id.len() + RECORD_OVERHEAD;
    let coordinator = &running.host.groups;
    for offsets in offsets.chunks((COMMIT_BYTES_MAX / largest).max(1)) {
        let (member, partitions) = (member.clone(), offsets.to_vec());
        let request = CommitOffsets { member, retention_ms: None, reports_unknown_group: false, partitions };
        let submitted = coordinator.submit(&group.id, GroupRequest::CopyOffsets(request));
        match submitted.outcome(coordinator.commit_timeout_ms()).await.map_err(|code| failed(&code))? {
            GroupResponse::CommitOffsets(codes) => {
                codes
                    .iter()
                    .find(|code| **code != ErrorCode::None)
                    .map_or(Ok(()), |code| Err(failed(code)))?;
            }
            other => return Err(failed(&::groups::replies::unexpected(&other))),
        }
    }
    Ok(())
}
