//! The positions of share groups in their partitions, from which their lag is measured.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use coordinator::group::{GroupRequest, GroupResponse, ShareStatesRequest, ShareStatesResponse};
use coordinator::share::StateSummary;
use futures_util::future::BoxFuture;
use groups::{Positions, SharePositions, replies};
use model::{ErrorCode, Offset, Uuid};
use protocol::Str;

use crate::Share;

/// Returns the offset that the group would have reached if it had finished its records in order, which makes it
/// comparable to a committed offset. Returns `None` before the group's first fetch.
pub(crate) fn position(summary: &StateSummary) -> Option<Offset> {
    let finished = i64::from(summary.delivery_complete_count.max(0));
    summary.start_offset.map(|start| Offset(start.0.saturating_add(finished)))
}

impl Share {
    /// Returns the partitions for which the group has state.
    pub(crate) async fn initialized_partitions(
        &self,
        group_id: &Str,
    ) -> Result<BTreeMap<Uuid, BTreeSet<i32>>, ErrorCode> {
        let request =
            GroupRequest::ShareStates { group_id: group_id.clone(), request: ShareStatesRequest::List };
        let submitted = self.groups.submit(group_id, request);
        match submitted.outcome(self.groups.commit_timeout_ms()).await? {
            GroupResponse::ShareStates(ShareStatesResponse::Partitions(partitions)) => Ok(partitions),
            other => Err(replies::unexpected(&other)),
        }
    }
}

impl SharePositions for Share {
    fn positions<'a>(&'a self, group_id: &'a str) -> BoxFuture<'a, Option<Positions>> {
        Box::pin(async move {
            let partitions = self.initialized_partitions(&Str::from(group_id)).await.ok()?;
            let summaries = self.share_state_summaries(group_id, &partitions).await;
            let (image, mut positions) = (self.node.image(), Vec::new());
            for ((topic_id, partition), summary) in summaries {
                let Some(topic) = image.topic_by_id(topic_id) else { continue };
                let offset = position(&summary.ok()?);
                positions.extend(offset.map(|offset| (Arc::clone(&topic.name), partition, offset)));
            }
            positions.sort();
            Some(positions)
        })
    }
}
