//! Builds pages of reports about groups, on request.

use std::collections::HashSet;
use std::sync::Arc;

use diagnosis::progress::{Group, Page};
use diagnosis::timeline::Kind;

use super::Sampler;
use crate::Groups;

/// Partitions that are reported per group. The worst come first.
const PARTITIONS_MAX: usize = 20_000;
/// Events in the report of a group that was not asked for by name.
const LISTED_EVENTS_MAX: usize = 10;
/// Groups that one page examines, whether or not it includes them.
const EXAMINED_MAX: usize = 2_000;

pub struct PageRequest<'a> {
    /// The groups to report in full. Without any, the page lists groups by their rank.
    pub names: &'a [&'a str],
    /// The `next` of the previous page, or 0.
    pub start: usize,
    /// The page ends with the group that brings its partitions, members and events to this number.
    pub entries_max: usize,
    pub may_see_group: &'a dyn Fn(&str) -> bool,
    pub may_see_topic: &'a dyn Fn(&str) -> bool,
}

impl std::fmt::Debug for PageRequest<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("PageRequest").field("start", &self.start).finish_non_exhaustive()
    }
}

impl Groups {
    /// Returns a page of reports about this broker's groups. May block.
    #[must_use]
    pub fn progress(&self, request: &PageRequest<'_>) -> Page {
        // A new round would change the order under a tool that is turning the pages.
        if request.start == 0 {
            self.progress.refresh(self);
        }
        let round = Arc::clone(&self.progress.latest.lock());
        let is_listing = request.names.is_empty();
        let ids: &mut dyn Iterator<Item = &str> = match is_listing {
            true => &mut round.ranking.iter().skip(request.start).map(|(_, id)| &**id),
            false => &mut request.names.iter().skip(request.start).copied(),
        };
        let mut sampler = Sampler::new(self, &round.survey);
        let mut page = Page { unfollowed: round.unfollowed, ..Page::default() };
        if is_listing && request.start == 0 {
            page.read_topics = round
                .read_topics
                .iter()
                .filter(|it| (request.may_see_topic)(it))
                .map(|it| it.to_string())
                .collect();
        }
        let mut entries = 0;
        for (examined, id) in ids.enumerate() {
            if entries >= request.entries_max || examined == EXAMINED_MAX {
                page.next = Some((request.start + examined) as u64);
                break;
            }
            let Ok(Some(snapshot)) = self.coordinator.snapshot_of(id) else { continue };
            if !(request.may_see_group)(id) {
                continue;
            }
            let mut group = self.progress.report(&sampler.sample(&round.survey.complete(snapshot)));
            let events_max = if is_listing { LISTED_EVENTS_MAX } else { usize::MAX };
            let loaded_ms = self.coordinator.loaded_at(id).0;
            let timeline = self.progress.timelines.lock().timeline(id, loaded_ms, events_max);
            entries += 1 + id.len() / 256 + timeline.events.len();
            group.timeline = Some(timeline);
            restrict(&mut group, is_listing, request.may_see_topic);
            entries += group.partitions.len() + group.members.len() + group.topics.len();
            page.groups.push(group);
        }
        page
    }
}

/// Removes the topics that the caller may not see and, for a listing, the partitions of topics without a notable one.
fn restrict(group: &mut Group, is_listing: bool, may_see_topic: &dyn Fn(&str) -> bool) {
    let shown = group.partitions.iter().filter(|partition| !is_listing || partition.is_notable());
    let mut topics: HashSet<&str> = shown.map(|partition| &*partition.topic).collect();
    let count = topics.len();
    topics.retain(|topic| may_see_topic(topic));
    group.has_hidden_topics = topics.len() < count;
    let topics: HashSet<String> = topics.into_iter().map(str::to_owned).collect();
    group.partitions.retain(|partition| topics.contains(&partition.topic));
    group.partitions.truncate(PARTITIONS_MAX);
    group.partitions.shrink_to_fit();
    group.topics.retain(|topic| may_see_topic(topic));
    if let Some(timeline) = &mut group.timeline {
        timeline
            .events
            .retain(|event| !matches!(&event.kind, Kind::Jumped(jump) if !may_see_topic(&jump.topic)));
    }
}
