//! Keeps a group from reading a mirrored topic in both clusters.
//!
//! The source has precedence. Members that subscribe to a mirrored topic wait until the group has none in the source, and its final offsets
//! are here. They are removed if the group turns up in the source again. A rolling redeployment thus moves a group without consuming a
//! record twice.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use coordinator::group::{GroupRequest, GroupSnapshot, Reclaim, ReclaimCause};
use futures_util::future::join_all;
use groups::{Admission, Handover, Subscription};
use metadata::{MetadataImage, MirrorPhase, MirrorStep, MirrorTopic, TopicImage};
use tokio::time::{Instant, timeout};

use crate::ownership::follows;
use crate::running::{Running, RunningMirrors};

/// Patterns are compiled while a request waits. A member with more is taken to read every topic.
const PATTERNS_MAX: usize = 8;
/// The longest delay of a join. A group that the source is not known to have must be able to run while the source is down.
const JOIN_DELAY_MAX: Duration = Duration::from_secs(2);

impl Handover for RunningMirrors {
    fn is_active(&self) -> bool {
        !self.is_empty()
    }

    fn admission(
        &self,
        group_id: &str,
        subscription: &Subscription,
        local: Option<&GroupSnapshot>,
    ) -> Admission {
        let mut lookups = Vec::new();
        for running in self.all() {
            match must_wait(&running, group_id, subscription, local) {
                Some(true) => return Admission::Refused,
                Some(false) => {}
                None => lookups.push(source_has(running, group_id.into())),
            }
        }
        if lookups.is_empty() {
            return Admission::Granted;
        }
        Admission::Unlisted(Box::pin(async { join_all(lookups).await.contains(&true) }))
    }
}

type Topics<'a> = Vec<(&'a TopicImage, &'a MirrorTopic)>;

/// Returns those of the named topics that the mirror keeps read-only.
fn read_only<'a, 'n>(
    image: &'a MetadataImage,
    mirror: &str,
    names: impl Iterator<Item = &'n str>,
) -> Topics<'a> {
    let found = names.filter_map(|name| Some((&**image.topic(name)?, &**image.read_only_topic(name)?)));
    found.filter(|(_, state)| state.mirror == mirror).collect()
}

/// Returns the mirror's read-only topics that a member is going to read. If it does not say, the group's offsets are the best guess.
fn topics_of<'a>(
    image: &'a MetadataImage,
    mirror: &'a str,
    Subscription { names, patterns }: &Subscription,
    local: Option<&GroupSnapshot>,
) -> Topics<'a> {
    let all = || image.topics_of_mirror(mirror).map(|(topic, _)| &*topic.name);
    let offsets = local.map_or_default(|group| &group.offsets[..]);
    match (names.len(), patterns.len()) {
        (0, 0) if !offsets.is_empty() => read_only(image, mirror, offsets.iter().map(|(topic, ..)| &**topic)),
        (0, 0) | (_, PATTERNS_MAX..) => read_only(image, mirror, all()),
        (_, 0) => read_only(image, mirror, names.iter().map(|name| &**name)),
        _ => {
            let regexes: Vec<_> = patterns.iter().filter_map(|it| topic_pattern::compile(it).ok()).collect();
            let matching = all().filter(|name| regexes.iter().any(|regex| regex.is_match(name)));
            read_only(image, mirror, names.iter().map(|name| &**name).chain(matching))
        }
    }
}

/// Returns whether a member that joins must wait, or `None` if that depends on whether its group is new in the source.
fn must_wait(
    running: &Running,
    group_id: &str,
    subscription: &Subscription,
    local: Option<&GroupSnapshot>,
) -> Option<bool> {
    let (definition, image) = (running.definition(), running.node().image());
    let topics = topics_of(&image, &running.name, subscription, local);
    let is_first_member = local.is_none_or(|group| group.members == 0);
    let is_consumer = !subscription.names.is_empty() || !subscription.patterns.is_empty();
    // The group's offsets may not have been lowered yet.
    let is_truncating = |(topic, state): &(&TopicImage, &MirrorTopic)| {
        state.is_first_copy
            && image.mirror_steps(topic.id).any(|(_, step)| matches!(step, MirrorStep::Truncate { .. }))
    };
    if is_consumer && topics.iter().any(is_truncating) {
        return Some(true);
    } else if !definition.settings.selects_group(group_id)
        || !is_consumer && !definition.settings.prefix.is_empty()
    {
        // With a prefix, a name says nothing about which application a group is.
        return Some(false);
    }
    // The other cluster may be admitting members already.
    if is_consumer
        && is_first_member
        && topics.iter().any(|(_, it)| matches!(it.phase, MirrorPhase::Fenced { .. }))
    {
        return Some(true);
    } else if !topics.iter().any(|(_, state)| follows(state)) {
        return Some(false);
    }
    let has_copied_offsets = |group: &GroupSnapshot| {
        let read = read_only(&image, &running.name, group.offsets.iter().map(|(topic, ..)| &**topic));
        read.len() > group.own_commits.len() || group.group_type == "share"
    };
    let mut state = running.groups.lock();
    match state.listed.as_ref().map(|listed| listed.get(group_id)) {
        Some(Some(true)) => {}
        _ if !is_first_member || state.handed_over.contains(group_id) => return Some(false),
        Some(Some(false)) => {}
        None if local.is_some_and(has_copied_offsets) => {}
        Some(None) | None => return None,
    }
    state.waiting.entry(group_id.into()).or_insert_with(Instant::now);
    running.round_wanted.notify_one();
    Some(true)
}

/// Returns whether the source has the group, from a listing that starts after this call. Without one in time, the previous one decides.
async fn source_has(running: Arc<Running>, group_id: Arc<str>) -> bool {
    let asked = Instant::now();
    let mut lookups = running.lookups.subscribe();
    running.lookup_wanted.notify_one();
    drop(timeout(JOIN_DELAY_MAX, lookups.wait_for(|lookup| lookup.started >= Some(asked))).await);
    let is_found = lookups.borrow().groups.contains(&group_id);
    if is_found {
        running.round_wanted.notify_one();
    }
    is_found
}

/// Takes the source's groups, each with whether it reads a mirrored topic there. Those that do lose their members here.
pub(crate) async fn note_listing(running: &Running, image: &MetadataImage, listed: BTreeMap<Arc<str>, bool>) {
    let active: Vec<Arc<str>> =
        listed.iter().filter(|(_, reads)| **reads).map(|(id, _)| Arc::clone(id)).collect();
    {
        let mut state = running.groups.lock();
        state.handed_over.retain(|id| listed.get(id) == Some(&false));
        state.waiting.retain(|id, _| listed.contains_key(id));
        state.listed = Some(listed);
    }
    let topics = image.topics_of_mirror(&running.name).filter(|(_, state)| follows(state));
    let topics = Arc::new(topics.map(|(topic, _)| (Arc::clone(&topic.name), BTreeMap::new())).collect());
    let groups = &running.host.groups;
    for id in active {
        if groups.snapshot_of(&id).is_ok_and(|local| local.is_some_and(|group| group.members > 0)) {
            let request = Reclaim {
                cause: ReclaimCause::Mirror,
                group_id: Some(Arc::clone(&id)),
                topics: Arc::clone(&topics),
            };
            // The next round repeats it if it fails.
            drop(
                groups.submit(&id, GroupRequest::Reclaim(request)).outcome(groups.commit_timeout_ms()).await,
            );
        }
    }
}
