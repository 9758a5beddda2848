//! Takes partitions away from their readers before they are copied again, after a change of roles or a truncation.
//!
//! For example, a log is truncated from 120 to 100, and a group has committed 115. It would skip the source's records from 100 to 114. So
//! its offset is lowered to 100, and its members are removed, because they have the old position in memory.
//!
//! The partition's step stays in the metadata until every coordinator has confirmed, and nothing is appended until then.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use coordinator::group::{GroupRequest, GroupResponse, Reclaim, ReclaimCause};
use futures_util::future::try_join_all;
use metadata::{MetadataImage, MirrorStep};
use model::{BrokerId, Offset};
use node::topics::CONSUMER_OFFSETS;
use share::StartOffsets;

use crate::calls::{self, LogEnd, NodeCall};
use crate::running::Running;

/// Partitions of `__consumer_offsets`, each with its leader epoch.
type Shards = BTreeSet<(i32, i32)>;

/// Returns the shards that `broker` leads, or all.
pub(crate) fn shards(image: &MetadataImage, broker: Option<BrokerId>) -> Shards {
    let all = image.topic(CONSUMER_OFFSETS).into_iter().flat_map(|topic| (0..).zip(&topic.partitions));
    all.filter(|(_, it)| broker.is_none() || it.leader == broker)
        .map(|(index, it)| (index, it.leader_epoch.0))
        .collect()
}

pub(crate) async fn everywhere(running: &Running, ends: Vec<LogEnd>) -> Result<(), String> {
    if ends.is_empty() {
        return Ok(());
    }
    let call = NodeCall::Reclaim(running.name.to_string(), ends.clone());
    let mut done = Shards::new();
    for shards in calls::to_all(running, &running.host.sync_peers, call, on_this_broker(running, &ends)).await
    {
        done.extend(shards.map_err(|error| format!("failed to lower the groups' offsets: {error}"))?);
    }
    match shards(&running.node().image(), None).difference(&done).next() {
        Some((index, _)) => {
            Err(format!("failed to lower the groups' offsets: {CONSUMER_OFFSETS}-{index} has no leader"))
        }
        None => Ok(()),
    }
}

/// Returns the shards that are done.
pub(crate) async fn on_this_broker(running: &Running, ends: &[LogEnd]) -> Result<Shards, String> {
    let (image, groups) = (running.node().image(), &running.host.groups);
    let (mut topics, mut truncated) = (BTreeMap::<_, BTreeMap<_, _>>::new(), StartOffsets::new());
    for LogEnd { topic: wanted, partition, offset } in ends {
        let is_current =
            |id| image.mirror_topic(id).is_some_and(|state| state.generation == wanted.generation);
        let topic = image.topic(&wanted.name).filter(|topic| is_current(topic.id));
        // A call that was delayed must not move a group that has gone on reading.
        match topic.and_then(|topic| Some((topic, image.mirror_step(topic.id, *partition)?))) {
            Some((topic, step @ (MirrorStep::Align { .. } | MirrorStep::Truncate { .. }))) => {
                topics.entry(Arc::clone(&topic.name)).or_default().insert(*partition, Offset(*offset));
                if matches!(step, MirrorStep::Truncate { .. }) {
                    truncated.entry(topic.id).or_default().insert(*partition, Offset(*offset));
                }
            }
            _ => return Err(format!("{}-{partition} is not being aligned", wanted.name)),
        }
    }
    let (request, truncated) =
        (&Reclaim { cause: ReclaimCause::Mirror, group_id: None, topics: Arc::new(topics) }, &truncated);
    let (own, mut asked) = (shards(&image, Some(running.node().node_id)), Vec::new());
    for (index, _) in own.iter().copied() {
        asked.push(async move {
            let submitted = groups.submit_to(index, GroupRequest::Reclaim(request.clone()));
            let share_groups = match submitted.outcome(groups.commit_timeout_ms()).await {
                Ok(GroupResponse::Reclaimed(share_groups)) => share_groups,
                Ok(other) => return Err(::groups::replies::unexpected(&other).to_string()),
                Err(code) => return Err(format!("{CONSUMER_OFFSETS}-{index}: {code}")),
            };
            for group in share_groups.iter().filter(|_| !truncated.is_empty()) {
                let rewound = running.host.share.rewind_start_offsets(group, truncated).await;
                rewound.map_err(|error| format!("share group {group}: {error}"))?;
            }
            Ok(())
        });
    }
    try_join_all(asked).await.map(|_| own)
}
