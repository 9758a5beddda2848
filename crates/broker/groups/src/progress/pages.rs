//! Builds pages of reports about groups, on request.

use std::collections::HashSet;
use std::sync::Arc;

use diagnosis::clients::Resource;
use diagnosis::progress::{Group, Page};
use diagnosis::timeline::{Departure, Kind};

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
    pub may_see: &'a dyn Fn(Resource<&str>) -> bool,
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
                .filter(|it| (request.may_see)(Resource::Topic(it)))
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
            if !(request.may_see)(Resource::Group(id)) {
                continue;
            }
            let snapshot = round.survey.complete(snapshot);
            let mut group = self.progress.report(&sampler.sample(&snapshot));
            let events_max = if is_listing { LISTED_EVENTS_MAX } else { usize::MAX };
            let loaded_ms = self.coordinator.loaded_at(id).0;
            let mut timeline = self.progress.timelines.lock().timeline(id, loaded_ms, events_max);
            if !is_listing {
                // The subscriptions include deleted topics, which the report lacks.
                let subscribed = snapshot.subscribed.iter().flatten().map(|topic| &**topic);
                let topics: HashSet<&str> =
                    subscribed.chain(group.topics.iter().map(String::as_str)).collect();
                self.progress
                    .topic_events
                    .lock()
                    .changes
                    .merge_into(&mut timeline, &|topic| topics.contains(topic));
            }
            entries += 1 + id.len() / 256 + timeline.events.len();
            group.timeline = Some(timeline);
            restrict(&mut group, is_listing, request.may_see);
            entries += group.partitions.len() + group.members.len() + group.topics.len();
            page.groups.push(group);
        }
        page
    }
}

/// Removes the resources that the caller may not see and, for a listing, the partitions of topics without a notable one.
fn restrict(group: &mut Group, is_listing: bool, may_see: &dyn Fn(Resource<&str>) -> bool) {
    let may_see_topic = |topic: &str| may_see(Resource::Topic(topic));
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
    let hide_error = |departure: &mut Departure| {
        departure.last_error.take_if(|error| !may_see(error.resource.map(|name| name)));
    };
    if let Some((departure, _)) = &mut group.last_departure {
        hide_error(departure);
    }
    if let Some(timeline) = &mut group.timeline {
        timeline.events.retain_mut(|event| match &mut event.kind {
            Kind::Jumped(jump) => may_see_topic(&jump.topic),
            Kind::TopicChanged(change) => may_see_topic(&change.topic),
            Kind::Left(departure) => {
                hide_error(departure);
                true
            }
            Kind::Joined(_) | Kind::Rebalanced(_) | Kind::Other => true,
        });
    }
}

#[cfg(test)]
mod tests {
    use diagnosis::clients::{ClientTable, Identity, Occurrence, Reason};
    use diagnosis::timeline::{Change, Event, Timeline, TopicChange};

    use super::*;

    #[test]
    fn a_hidden_topic_appears_in_no_event() {
        let table = ClientTable::default();
        let denial = Occurrence::new(Reason::Denied, Resource::Topic("secret"), &"Read");
        table.note(&Identity::new([10, 0, 0, 1].into(), "a", ""), "", denial);
        let last_error = table.report().remove(0).troubles.pop().map(Box::new);
        let departure = Departure { last_error, ..Departure::default() };
        let change = TopicChange {
            topic: "secret".to_owned(),
            change: Change::Deleted,
            partitions: 1,
            settings: String::new(),
        };
        let events = [Kind::Left(departure.clone()), Kind::TopicChanged(change)]
            .map(|kind| Event { time_ms: 0, kind });
        let group = Group {
            last_departure: Some((departure, 0)),
            timeline: Some(Timeline { since_ms: 0, events: events.into() }),
            ..Group::default()
        };
        let mentions = |is_visible: bool| {
            let mut group = group.clone();
            restrict(&mut group, false, &|_| is_visible);
            serde_json::to_string(&group).unwrap().matches("secret").count()
        };
        assert_eq!([true, false].map(mentions), [3, 0]);
    }
}
