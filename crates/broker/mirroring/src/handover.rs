//! Makes the members of a mirrored group wait until the group has none in the source, and its final offsets are here. A rolling
//! redeployment then moves the group without consuming a record twice.

use coordinator::group::GroupSnapshot;
use groups::Handover;
use metadata::{MirrorPhase, MirrorTopic};
use tokio::time::Instant;

use crate::running::{Running, RunningMirrors};

impl Handover for RunningMirrors {
    fn is_active(&self) -> bool {
        !self.is_empty()
    }

    fn must_wait(&self, group_id: &str, local: Option<&GroupSnapshot>) -> bool {
        self.all().iter().any(|running| must_wait(running, group_id, local))
    }
}

fn must_wait(running: &Running, group_id: &str, local: Option<&GroupSnapshot>) -> bool {
    let (definition, image) = (running.definition(), running.node().image());
    if definition.mirror.is_ended || !definition.settings.selects_group(group_id) {
        return false;
    }
    let is_mirrored = |state: &MirrorTopic| {
        state.mirror == *running.name && (state.is_copying() || state.phase == MirrorPhase::Aligning)
    };
    let offsets = local.map(|group| &group.offsets[..]).unwrap_or_default();
    let has_copies = offsets
        .iter()
        .any(|(topic, ..)| image.read_only_topic(topic).is_some_and(|state| is_mirrored(state)));
    if !offsets.is_empty() && !has_copies {
        return false;
    }
    let mut state = running.groups.lock();
    // A group that the source is not known to have must be able to run while the source is down.
    let is_in_source = state.listed.as_ref().map_or(has_copies, |listed| listed.contains_key(group_id));
    if !is_in_source || state.handed_over.contains(group_id) {
        return false;
    }
    state.waiting.entry(group_id.into()).or_insert_with(Instant::now);
    running.round_wanted.notify_one();
    true
}
