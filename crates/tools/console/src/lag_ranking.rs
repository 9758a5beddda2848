//! The groups that are furthest behind. The overview polls this, so it measures a bounded number of groups and reads a
//! bounded number of records.

use std::cmp::Reverse;
use std::collections::HashMap;

use chart_history::LagReport;
use model::BrokerId;
use serde::Serialize;

use crate::lag::{Group, Listed, measured, unread};
use crate::lag_timestamps::GroupAge;
use crate::missing::Missing;
use crate::recorded::lag_history;
use crate::topology::Topology;
use crate::user::User;

const GROUPS_MAX: usize = 100;
/// Limit on the partitions whose first unread record is fetched, over all groups.
const LOOKUPS_MAX: usize = 500;
/// The threshold of the health check `KafkaGroupFarBehind`.
pub(crate) const FAR_BEHIND_MINUTES: i64 = 10;

#[derive(Debug)]
pub(crate) struct Ranking {
    /// The number of groups that the user may see.
    pub(crate) groups: usize,
    /// The number of groups whose lag is known.
    pub(crate) measured: usize,
    /// The measured groups with lag, oldest unread record first.
    pub(crate) lagging: Vec<LaggingGroup>,
}

#[derive(Debug, Serialize)]
pub(crate) struct LaggingGroup {
    pub(crate) id: String,
    pub(crate) state: String,
    #[serde(skip)]
    pub(crate) coordinator: BrokerId,
    lag: i64,
    behind_ms: Option<i64>,
    /// Whether `behind_ms` lacks a partition with lag, which makes it a lower bound.
    is_age_partial: bool,
    pub(crate) is_far_behind: bool,
    /// Whether its history shows that nothing is wrong, however old its next record is.
    pub(crate) is_healthy: bool,
}

#[cfg(test)]
impl LaggingGroup {
    pub(crate) fn example(id: &str, state: &str, is_far_behind: bool) -> Self {
        Self {
            id: id.to_owned(),
            state: state.to_owned(),
            coordinator: BrokerId(1),
            lag: 1,
            behind_ms: None,
            is_age_partial: false,
            is_far_behind,
            is_healthy: false,
        }
    }
}

impl Ranking {
    pub(crate) async fn measure(
        user: &User,
        topology: &Topology,
        mut listed: Vec<Listed>,
        missing: &mut Missing,
    ) -> Self {
        let count = listed.len();
        if count > GROUPS_MAX {
            keep_furthest_behind(&mut listed, &lag_history(user, &topology.brokers, None, missing).await);
        }
        user.clear_stale_timestamps();
        let mut groups = measured(user, topology, listed, missing).await;
        let known = groups.iter().filter(|group| group.lag().is_some()).count();
        for group in &mut groups {
            group.positions.retain(|position| position.lag() > Some(0));
        }
        groups.retain(|group| !group.positions.is_empty());
        let ages = ages(user, &groups, missing).await;
        let row = |group: Group| LaggingGroup::new(ages.get(&group.id).copied().unwrap_or_default(), group);
        let mut lagging: Vec<_> = groups.into_iter().map(row).collect();
        lagging.sort_by_key(|group| Reverse((group.behind_ms, group.lag)));
        Self { groups: count, measured: known, lagging }
    }

    /// Returns whether a group could be further behind than the ranking shows.
    pub(crate) fn is_partial(&self) -> bool {
        self.measured < self.groups || self.lagging.iter().any(|group| group.is_age_partial)
    }
}

impl LaggingGroup {
    fn new(GroupAge { behind_ms, is_partial, .. }: GroupAge, group: Group) -> Self {
        Self {
            lag: group.lag().unwrap_or_default(),
            behind_ms,
            is_age_partial: is_partial,
            is_far_behind: behind_ms >= Some(FAR_BEHIND_MINUTES * 60_000),
            is_healthy: false,
            id: group.id,
            state: group.state,
            coordinator: group.coordinator,
        }
    }
}

/// Returns each group's age by its id, and reads those that are not cached.
async fn ages(user: &User, groups: &[Group], missing: &mut Missing) -> HashMap<String, GroupAge> {
    let mut ages = user.lag_timestamps.group_ages(user.now());
    let (stale, mut samples): (Vec<&Group>, Vec<Group>) =
        groups.iter().zip(sample(groups)).filter(|(group, _)| !ages.contains_key(&group.id)).unzip();
    if stale.is_empty() {
        return ages;
    }
    unread::date(user, &mut samples, missing).await;
    for (group, sample) in stale.into_iter().zip(samples) {
        let age = age(group, &sample, user.now());
        // The next refresh repeats a lookup that failed.
        if sample.positions.iter().all(|position| position.unread_since.is_some()) {
            user.lag_timestamps.remember_group_age(&group.id, age);
        }
        ages.insert(sample.id, age);
    }
    ages
}

fn age(group: &Group, sample: &Group, now: i64) -> GroupAge {
    let known = || sample.positions.iter().filter_map(|position| position.behind_ms(now));
    GroupAge { read_ms: now, behind_ms: known().max(), is_partial: known().count() < group.positions.len() }
}

/// Keeps the groups whose coordinators recently recorded the most lag, in time and then in records.
fn keep_furthest_behind(listed: &mut Vec<Listed>, history: &LagReport) {
    listed.sort_by_cached_key(|group| {
        let newest = history.curves.get(&group.id).and_then(|curve| curve.0.last());
        Reverse(newest.map_or((0, 0), |point| (point.2.unwrap_or(0), point.1)))
    });
    // Abandoned groups are the furthest behind, but must leave room for those with members.
    let (mut empty, active): (Vec<_>, Vec<_>) = listed.drain(..).partition(|group| group.state == "Empty");
    empty.truncate(GROUPS_MAX - active.len().min(GROUPS_MAX / 2));
    listed.extend(empty.into_iter().chain(active).take(GROUPS_MAX));
}

/// Returns the groups with at most [`LOOKUPS_MAX`] positions in all. Each keeps those with the most lag.
fn sample(groups: &[Group]) -> Vec<Group> {
    let mut samples = groups.to_vec();
    // Small groups go first, and leave the rest of their share to the large ones.
    let mut by_size: Vec<&mut Group> = samples.iter_mut().collect();
    by_size.sort_by_key(|group| group.positions.len());
    let mut left = LOOKUPS_MAX;
    for (index, group) in by_size.into_iter().enumerate() {
        group.positions.sort_by_key(|position| Reverse(position.lag()));
        group.positions.truncate(left / (groups.len() - index));
        left -= group.positions.len();
    }
    samples
}

#[cfg(test)]
mod tests {
    use chart_history::{LagCurve, LagPoint};
    use model::BrokerId;

    use super::*;
    use crate::lag::Position;

    #[test]
    fn the_history_selects_the_groups_to_measure() {
        let group = |id: i32| Listed {
            id: id.to_string(),
            kind: String::new(),
            state: if id == 4_999 { "Stable" } else { "Empty" }.to_owned(),
            coordinator: BrokerId(1),
        };
        let mut listed: Vec<Listed> = (0..5_000).map(group).collect();
        let curves = [("4000", 900, Some(5)), ("4001", 1, Some(7_200)), ("4002", 3, None)]
            .map(|(id, records, seconds)| (id.to_owned(), LagCurve(vec![LagPoint(0, records, seconds)])));
        keep_furthest_behind(&mut listed, &LagReport { since_ms: None, curves: curves.into() });
        assert_eq!((listed.len(), &*listed[GROUPS_MAX - 1].id), (GROUPS_MAX, "4999"));
        assert_eq!([&listed[0].id, &listed[1].id, &listed[2].id], ["4001", "4000", "4002"]);
    }

    #[test]
    fn a_large_group_is_sampled_for_its_age_but_not_for_its_lag() {
        let position = |end| Position { end: Some(end), unread_since: Some(0), ..Position::default() };
        let groups = [1_000, 3]
            .map(|count| Group { positions: (1..=count).map(position).collect(), ..Group::default() });
        let samples = sample(&groups);
        assert_eq!((samples[0].positions.len(), samples[0].positions[0].end), (LOOKUPS_MAX - 3, Some(1_000)));
        let [large, small] = [0, 1]
            .map(|index| LaggingGroup::new(age(&groups[index], &samples[index], 9), groups[index].clone()));
        assert_eq!((large.lag, large.is_age_partial, small.is_age_partial), (500_500, true, false));
    }
}
