//! Serves the fetches that a distant follower sends before it has the earlier responses, so that a new record always finds one waiting.
//!
//! Such a fetch has two effects, at different times:
//!
//! - **On arrival**, its positions are acknowledgements. Records that were only sent never move the high watermark.
//! - **In its turn**, it reads each partition from where the previous response ended.
//!
//! For example, records 10 to 14 are on their way when a fetch with offset 10 gets its turn. It waits for record 15, and the follower
//! still counts as having the log up to 10.
//!
//! A partition whose unacknowledged bytes reach the follower's limit is left out, because all others would queue behind it.
//!
//! Anything unusual ends the pipeline. The remaining fetches then get empty responses, and the next ordinary fetch reads from the
//! follower's own positions. The follower's side is in `replica_fetchers/pipeline.rs`.

use std::io;
use std::ops::ControlFlow;
use std::time::Duration;

use model::{ErrorCode, Offset, clamp};
use network::connection::Reply;
use network::response::Response;
use node::clock;
use protocol::messages::fetch::{FetchRequest, FetchResponse};
use security::acl::{CLUSTER_NAME, ResourceType};
use storage::LogSlice;
use storage::fs::serving::{lock, try_nonblocking};
use tokio::time::Instant;

use super::read::ReadOutcome;
use super::report::acknowledge;
use super::scan::PartitionResult;
use super::{Fetch, note_contact, partition_params, replica};
use crate::Context;
use crate::fetch_session::FetchContext;

pub(super) fn handle(mut context: Context, request: &FetchRequest) -> Reply {
    let session = match admit(&context, request) {
        Ok(session) => session,
        Err(error) => {
            return context.reply(&FetchResponse { error_code: error.code(), ..FetchResponse::default() });
        }
    };
    // Neither the frame nor the memory for decoding it is kept while the fetch is queued.
    context.request.client_id = context.client_id.as_str().into();
    if context.resources.is_offloaded() {
        context.resources.try_hold(0);
    }
    let fetch = Fetch::new(context, request, session);
    // A connection first polls a response when all earlier ones are ready.
    let response = Box::pin(fetch.take_turn(request.session_epoch, clamp::timeout(request.max_wait_ms)));
    Reply::Overlapping { response, muted_for: Duration::ZERO }
}

/// Records the follower's positions. The session's set of partitions stays as it is, because an earlier fetch may hold results for them.
fn admit(context: &Context, request: &FetchRequest) -> Result<FetchContext, ErrorCode> {
    let replica = replica(request).filter(|_| context.may(ResourceType::Cluster, CLUSTER_NAME));
    let (id, _) = replica.ok_or(ErrorCode::ClusterAuthorizationFailed)?;
    let now = clock::read();
    note_contact(context, id, request, now.monotonic);
    let session =
        context.service.fetch_sessions.get(request.session_id).ok_or(ErrorCode::FetchSessionIdNotFound)?;
    let mut locked = lock(&session);
    locked.admit_pipelined(request.session_epoch, now.monotonic)?;
    for (key, new) in partition_params(request) {
        acknowledge(&mut locked, replica, &key, now.wall, |params| *params = new);
    }
    if !request.topics.is_empty() {
        // The fetch that is waiting may have withheld records until this acknowledgement.
        locked.watch.wake();
    }
    drop(locked);
    Ok(FetchContext::pipelined(session, request.session_id))
}

impl Fetch {
    async fn take_turn(mut self, session_epoch: i32, wait: Duration) -> Option<Response> {
        let began = Instant::now();
        self.context.request.stamp.received = began;
        let has_ended = {
            let mut session = lock(&self.session.session);
            session.partitions.begin_request();
            session.is_wait_ended || !session.is_last_follower_fetch(session_epoch)
        };
        if has_ended {
            let empty = FetchResponse { session_id: self.session.session_id, ..FetchResponse::default() };
            return self.context.encode_and_charge(&empty, Vec::new(), &|_| Duration::ZERO);
        }
        self.scan();
        self.finish(began + wait).await
    }

    /// Returns whether pipelined fetches may follow this response. A replica that catches up or is throttled takes one response at a
    /// time. So does an oversized batch, which bounds the bytes in flight.
    pub(super) fn may_pipeline(&self) -> bool {
        self.takes_reports
            && !self.session.is_full
            && self.round.bytes <= self.limits.max_bytes
            && self.round.results().all(|result| result.found.is_in_sync())
    }
}

impl PartitionResult {
    /// Finds the offset at which the follower's log ends after these records. Returns `None` if that would block this thread.
    ///
    /// A read that stops before the log's end may report the start of the next batch instead. In a compacted log that lies beyond a gap,
    /// and the follower would discard a response that was read from there.
    pub(super) fn try_find_batches_end(&mut self) -> Option<()> {
        let stops_early =
            self.batches_end.is_none() && self.read().is_some_and(|it| it.available_bytes > self.bytes());
        let Some(read) = self.read().filter(|_| stops_early) else { return Some(()) };
        match try_nonblocking(|| read.scan(batches_end))? {
            Ok(end) => self.batches_end = end,
            Err(error) => self.found = ReadOutcome::failed(error.error_code()),
        }
        Some(())
    }
}

fn batches_end(slice: &LogSlice) -> io::Result<Option<Offset>> {
    let mut end = None;
    slice.visit_headers(|_, header| {
        end = Some(header.next_offset());
        ControlFlow::Continue(())
    })?;
    Ok(end)
}
