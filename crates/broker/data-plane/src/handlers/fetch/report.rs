//! Takes a follower's report of its durable ends, which arrives while its fetch waits and gets no response.
//!
//! A report amends that fetch, as if the follower had sent it with these durable ends. It is ignored once the session has a later fetch,
//! which states them itself.
//!
//! A report can also end the wait, so that the follower can change its partitions without losing the session.

use std::time::Duration;

use model::{BrokerEpoch, BrokerId, Millis, Offset, Uuid};
use network::connection::Reply;
use node::clock;
use protocol::messages::fetch::FetchRequest;
use protocol::tags;
use replication::{FetchIsolation, Watching};
use security::acl::{CLUSTER_NAME, ResourceType};
use storage::fs::serving::{lock, try_nonblocking};

use super::read::{Limits, Room, locate_one};
use super::replica;
use crate::Context;
use crate::fetch_session::{FetchKey, FetchParams, FetchSession};

pub(super) fn handle(context: &Context, request: &FetchRequest, entries: &[((Uuid, i32), Offset)]) -> Reply {
    let replica = replica(request);
    if replica.is_none() || !context.may(ResourceType::Cluster, CLUSTER_NAME) {
        return Reply::Close("only a broker with ClusterAction may report durable ends".to_owned());
    }
    let no_response = Reply::Nothing { muted_for: Duration::ZERO };
    let Some(session) = context.service.fetch_sessions.get(request.session_id) else { return no_response };
    let mut session = lock(&session);
    if !session.is_last_follower_fetch(request.session_epoch) {
        return no_response;
    }
    if request.unknown_tags.has(tags::END_WAIT) {
        session.is_wait_ended = true;
        session.watch.wake();
    }
    let now = clock::now();
    for &((topic_id, partition), durable_end) in entries {
        let key = FetchKey { topic_id, topic: Default::default(), partition };
        acknowledge(&mut session, replica, &key, now, |params| params.durable_end = durable_end);
    }
    no_response
}

/// Updates the follower's position in a partition of its session, and lets it count towards the high watermark.
pub(super) fn acknowledge(
    session: &mut FetchSession,
    replica: Option<(BrokerId, BrokerEpoch)>,
    key: &FetchKey,
    now: Millis,
    update: impl FnOnce(&mut FetchParams),
) {
    let Some(requested) = session.partitions.mark_key(key) else { return };
    update(&mut requested.params);
    let limits =
        Limits { max_bytes: 0, isolation: FetchIsolation::LogEnd, replica, may_follow: false, view: None };
    let partition = requested.watching.as_ref().map(Watching::partition).filter(|it| !it.is_busy());
    let found = partition.and_then(|partition| {
        try_nonblocking(|| {
            locate_one(partition, requested.params, requested.sent_end, Room::default(), limits, now)
        })
    });
    // The fetch's next check of the partition repeats this, and reports any error.
    if found.is_none() {
        session.watch.wake();
    }
}
