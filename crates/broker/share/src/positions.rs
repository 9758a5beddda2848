//! The positions of share groups in their partitions, from which their lag is measured.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use coordinator::group::{GroupRequest, GroupResponse, ShareStatesRequest, ShareStatesResponse};
use coordinator::share::StateSummary;
use futures_util::stream::{self, BoxStream};
use futures_util::{FutureExt as _, StreamExt as _};
use groups::{SharePosition, SharePositions, replies};
use model::{ErrorCode, Offset, Uuid};
use protocol::Str;

use crate::Share;
use crate::share_group_states::{CONCURRENCY_MAX, each, key};

/// Returns the offset that the group would have reached if it had finished its records in order, which makes it
/// comparable to a committed offset. Returns `None` before the group's first fetch.
pub(crate) fn position(summary: &StateSummary) -> Option<Offset> {
    let finished = i64::from(summary.delivery_complete_count.max(0));
    let redriven = summary.progress.map_or(0, |progress| progress.redriven);
    summary
        .start_offset
        .map(|start| Offset(start.0.saturating_add(finished).saturating_sub_unsigned(redriven).max(0)))
}

/// Returns the offset of the oldest unfinished job, or `None` before the group's first fetch.
pub(crate) fn first_unfinished(summary: &StateSummary) -> Option<Offset> {
    summary.start_offset.map(|start| summary.progress.map_or(start, |progress| progress.first_unfinished))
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

    /// Returns `None` if the topic is deleted, or the group has not fetched from the partition.
    async fn share_position(
        &self,
        group_id: Arc<str>,
        (topic_id, partition): (Uuid, i32),
    ) -> Option<Result<SharePosition, ErrorCode>> {
        let topic = Arc::clone(&self.node.image().topic_by_id(topic_id)?.name);
        let summary = match self.states.read_summary_once(&key(&group_id, topic_id, partition)).await {
            Ok(summary) => summary,
            Err(error) => return Some(Err(error.code)),
        };
        Some(Ok(SharePosition {
            topic,
            partition,
            start: first_unfinished(&summary)?,
            offset: position(&summary)?,
        }))
    }
}

impl SharePositions for Share {
    fn positions<'a>(&'a self, group_id: &'a str) -> BoxStream<'a, Result<SharePosition, ErrorCode>> {
        let positions = async move {
            let partitions = match self.initialized_partitions(&Str::from(group_id)).await {
                Ok(partitions) => each(&partitions),
                Err(error) => return stream::iter([Err(error)]).boxed(),
            };
            let group_id: Arc<str> = group_id.into();
            let reads =
                stream::iter(partitions).map(move |id| self.share_position(Arc::clone(&group_id), id));
            reads.buffer_unordered(CONCURRENCY_MAX).filter_map(std::future::ready).boxed()
        };
        positions.flatten_stream().boxed()
    }
}
