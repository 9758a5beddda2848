//! Plans replica moves that balance the brokers or drain one of them. Pure.
//!
//! Brokers are balanced by replica count, not by size, and as little data as possible is moved. A move never
//! reduces the number of racks that a partition is in, unless a drain has no other broker to use.

use std::collections::BTreeMap;

/// A partition and its replicas, the preferred leader first.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Assignment {
    pub(crate) topic: String,
    pub(crate) index: i32,
    pub(crate) replicas: Vec<i32>,
}

/// The live brokers, with their racks.
pub(crate) type Brokers = BTreeMap<i32, Option<String>>;

impl Assignment {
    /// Returns how many of the replicas other than `from` are in the rack of `broker`.
    fn neighbours(&self, brokers: &Brokers, from: i32, broker: i32) -> usize {
        let rack = |id: &i32| brokers.get(id)?.as_deref();
        let others = self.replicas.iter().filter(|id| **id != from);
        rack(&broker).map_or(0, |wanted| others.filter(|id| rack(id) == Some(wanted)).count())
    }
}

/// Returns the new assignments that move all replicas off `broker`, and the partitions that no other broker
/// can take.
pub(crate) fn drain(
    all: &[Assignment],
    brokers: &Brokers,
    broker: i32,
) -> (Vec<Assignment>, Vec<Assignment>) {
    let mut counts = count(all, brokers, |placed| &placed.replicas);
    counts.remove(&broker);
    let (mut moved, mut stuck) = (Vec::new(), Vec::new());
    for placed in all.iter().filter(|placed| placed.replicas.contains(&broker)) {
        let free = counts.iter().filter(|(id, _)| !placed.replicas.contains(id));
        let Some(target) = free
            .min_by_key(|(id, count)| (placed.neighbours(brokers, broker, **id), **count, **id))
            .map(|(id, _)| *id)
        else {
            stuck.push(placed.clone());
            continue;
        };
        *counts.entry(target).or_default() += 1;
        let replicas = placed.replicas.iter().map(|id| if *id == broker { target } else { *id }).collect();
        moved.push(Assignment { replicas, ..placed.clone() });
    }
    (moved, stuck)
}

/// Returns the new assignments that bring the brokers' replica and leader counts within one of each other,
/// where possible.
pub(crate) fn balance(all: &[Assignment], brokers: &Brokers) -> Vec<Assignment> {
    let mut placed = all.to_vec();
    let replica_fits = |placed: &Assignment, from: i32, to: i32| {
        !placed.replicas.contains(&to)
            && placed.neighbours(brokers, from, to) <= placed.neighbours(brokers, from, from)
    };
    let move_replica = |placed: &mut Assignment, from: i32, to: i32| {
        placed.replicas.iter_mut().filter(|id| **id == from).for_each(|id| *id = to);
    };
    even_out(&mut placed, brokers, |placed| &placed.replicas, &replica_fits, move_replica);
    let leader_fits = |placed: &Assignment, _: i32, to: i32| placed.replicas.contains(&to);
    let move_leader = |placed: &mut Assignment, _: i32, to: i32| {
        if let Some(second) = placed.replicas.iter().position(|id| *id == to) {
            placed.replicas.swap(0, second);
        }
    };
    even_out(
        &mut placed,
        brokers,
        |placed| placed.replicas.get(..1).unwrap_or_default(),
        &leader_fits,
        move_leader,
    );
    placed.into_iter().zip(all).filter(|(after, before)| after != *before).map(|(after, _)| after).collect()
}

fn count(all: &[Assignment], brokers: &Brokers, of: fn(&Assignment) -> &[i32]) -> BTreeMap<i32, usize> {
    let mut counts: BTreeMap<i32, usize> = brokers.keys().map(|id| (*id, 0)).collect();
    for id in all.iter().flat_map(of) {
        if let Some(count) = counts.get_mut(id) {
            *count += 1;
        }
    }
    counts
}

/// Moves what `of` selects from loaded brokers to less loaded ones, for as long as a partition `fits`. Every move narrows the gap
/// between two brokers, so this ends.
///
/// In one pass, each pair of brokers considers a partition once. A move can make a partition fit that did not, so passes are repeated.
fn even_out(
    all: &mut [Assignment],
    brokers: &Brokers,
    of: fn(&Assignment) -> &[i32],
    fits: &dyn Fn(&Assignment, i32, i32) -> bool,
    apply: fn(&mut Assignment, i32, i32),
) {
    let mut counts = count(all, brokers, of);
    let mut has_moved = true;
    while std::mem::take(&mut has_moved) {
        let mut held: BTreeMap<i32, Vec<usize>> = BTreeMap::new();
        for (at, placed) in all.iter().enumerate() {
            of(placed).iter().for_each(|id| held.entry(*id).or_default().push(at));
        }
        let mut candidates: BTreeMap<(i32, i32), std::slice::Iter<'_, usize>> = BTreeMap::new();
        while let Some((at, from, to)) = next_move(&counts, |from, to| {
            let of_broker = held.get(&from)?;
            let left = candidates.entry((from, to)).or_insert_with(|| of_broker.iter());
            left.find(|at| of(&all[**at]).contains(&from) && fits(&all[**at], from, to)).copied()
        }) {
            apply(&mut all[at], from, to);
            counts.entry(from).and_modify(|count| *count -= 1);
            counts.entry(to).and_modify(|count| *count += 1);
            has_moved = true;
        }
    }
}

/// Finds a move from the most loaded broker to the least loaded one for which `candidate` returns a partition.
fn next_move(
    counts: &BTreeMap<i32, usize>,
    mut candidate: impl FnMut(i32, i32) -> Option<usize>,
) -> Option<(usize, i32, i32)> {
    let mut by_count: Vec<(i32, usize)> = counts.iter().map(|(id, count)| (*id, *count)).collect();
    by_count.sort_by_key(|(_, count)| *count);
    for (from, most) in by_count.iter().rev() {
        for (to, _) in by_count.iter().take_while(|(_, fewest)| most.saturating_sub(*fewest) > 1) {
            if let Some(at) = candidate(*from, *to) {
                return Some((at, *from, *to));
            }
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    fn placed(replicas: &[&[i32]]) -> Vec<Assignment> {
        let one = |(index, replicas): (i32, &&[i32])| Assignment {
            topic: "t".to_owned(),
            index,
            replicas: replicas.to_vec(),
        };
        (0..).zip(replicas).map(one).collect()
    }

    fn rackless(ids: &[i32]) -> Brokers {
        ids.iter().map(|id| (*id, None)).collect()
    }

    fn after(all: &[Assignment], moved: &[Assignment]) -> Vec<Assignment> {
        let find = |old: &Assignment| moved.iter().find(|new| new.index == old.index).unwrap_or(old).clone();
        all.iter().map(find).collect()
    }

    fn spread(all: &[Assignment], brokers: &[i32], of: fn(&Assignment) -> &[i32]) -> Vec<usize> {
        count(all, &rackless(brokers), of).into_values().collect()
    }

    #[test]
    fn balance_fills_a_new_broker_with_minimal_moves() {
        let all = placed(&[&[1, 2], &[1, 2], &[1, 2], &[1, 2], &[1, 2], &[1, 2]]);
        let moved = balance(&all, &rackless(&[1, 2, 3]));
        let after = after(&all, &moved);
        assert_eq!(spread(&after, &[1, 2, 3], |placed| &placed.replicas), [4, 4, 4]);
        assert_eq!(spread(&after, &[1, 2, 3], |placed| &placed.replicas[..1]), [2, 2, 2]);
        let kept = |(new, old): &(&Assignment, &Assignment)| {
            new.replicas.iter().filter(|id| old.replicas.contains(id)).count()
        };
        let kept: usize = after.iter().zip(&all).map(|pair| kept(&pair)).sum();
        assert_eq!(kept, 8, "four replicas move");
        assert_eq!(balance(&after, &rackless(&[1, 2, 3])), []);
    }

    #[test]
    fn balance_considers_each_partition_once() {
        let mut all = placed(&[&[1][..]].repeat(3_000));
        let checks = std::cell::Cell::new(0);
        // Only the later half can move, so a search that starts anew for each move passes the first half every time.
        let fits = |placed: &Assignment, _: i32, _: i32| {
            checks.set(checks.get() + 1);
            placed.index >= 1_500
        };
        even_out(
            &mut all,
            &rackless(&[1, 2]),
            |placed| &placed.replicas,
            &fits,
            |placed, _, to| placed.replicas = vec![to],
        );
        assert_eq!(spread(&all, &[1, 2], |placed| &placed.replicas), [1_500, 1_500]);
        assert_eq!(checks.get(), 3_000);
    }

    #[test]
    fn drain_prefers_the_least_loaded_brokers() {
        let all = placed(&[&[3, 1], &[2, 3], &[1, 2], &[3, 2, 1]]);
        let (moved, stuck) = drain(&all, &rackless(&[1, 2, 3, 4]), 3);
        assert_eq!(stuck, []);
        assert_eq!(
            moved.iter().map(|placed| placed.replicas.clone()).collect::<Vec<_>>(),
            [vec![4, 1], vec![2, 4], vec![4, 2, 1]]
        );
        let (moved, stuck) = drain(&all, &rackless(&[1, 2, 3]), 3);
        assert_eq!((moved.len(), stuck.len()), (2, 1));
    }

    #[test]
    fn no_move_puts_two_replicas_into_one_rack() {
        let rack = |id: &i32| id % 3;
        let brokers: Brokers = (1..=7).map(|id| (id, Some(rack(&id).to_string()))).collect();
        let all = placed(&[&[1, 2, 3][..], &[2, 3, 4], &[1, 5, 3]].repeat(6));
        let (drained, stuck) = drain(&all, &brokers, 1);
        assert_eq!((drained.len(), stuck.len()), (12, 0));
        let balanced = balance(&all, &brokers);
        for moved in drained.iter().chain(&balanced) {
            let racks: std::collections::BTreeSet<i32> = moved.replicas.iter().map(rack).collect();
            assert_eq!(racks.len(), 3, "{moved:?}");
        }
        let ids: Vec<i32> = (1..=7).collect();
        assert_eq!(spread(&after(&all, &balanced), &ids, |placed| &placed.replicas), [6, 9, 9, 6, 9, 9, 6]);
    }

    #[test]
    fn planning_terminates_when_balance_is_impossible() {
        let all = placed(&[&[1, 2, 3], &[1, 2, 3], &[1, 2, 3]]);
        let after = after(&all, &balance(&all, &rackless(&[1, 2, 3])));
        assert_eq!(spread(&after, &[1, 2, 3], |placed| &placed.replicas[..1]), [1, 1, 1]);
        assert_eq!(balance(&placed(&[&[1]]), &rackless(&[1, 2])), []);
        assert_eq!(balance(&[], &rackless(&[])), []);
    }
}
