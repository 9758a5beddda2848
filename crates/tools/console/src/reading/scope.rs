//! The partitions and offsets that a request covers.

use axum::http::StatusCode;
use model::BrokerId;
use query::Bounds;

use crate::answer::Failure;
use crate::command::Command;
use crate::missing::Missing;
use crate::offsets::{EARLIEST, LATEST, PartitionKey, find};
use crate::parameters::Parameters;
use crate::topology::Topology;
use crate::user::User;

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Scope {
    start: Start,
    partition: Option<i32>,
}

/// The position at which reading starts.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Start {
    Newest,
    Oldest,
    Offset(i64),
    Time(i64),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Direction {
    /// Newest first.
    Backward,
    /// Oldest first.
    Forward,
}

/// The offsets `low..high` to read in one partition.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Range {
    pub(crate) partition: i32,
    pub(crate) leader: BrokerId,
    pub(crate) low: i64,
    pub(crate) high: i64,
}

impl Scope {
    /// Parses `partition` and `from`, which is `newest`, `oldest`, `offset` or `time`. The last two need a
    /// parameter of the same name.
    pub(crate) fn of(query: &Parameters) -> Result<Self, Failure> {
        let number = |name| {
            let absent = || Failure::bad(format!("from={name} requires the parameter {name}"));
            query.number::<i64>(name)?.map(|number| number.max(0)).ok_or_else(absent)
        };
        let start = match query.get("from").unwrap_or("newest") {
            "newest" => Start::Newest,
            "oldest" => Start::Oldest,
            "offset" => Start::Offset(number("offset")?),
            "time" => Start::Time(number("time")?),
            other => {
                return Err(Failure::bad(format!("from={other}: expected newest, oldest, offset or time")));
            }
        };
        Ok(Self { start, partition: query.number("partition")? })
    }

    /// Returns the scope that begins at one record.
    pub(crate) fn at(partition: i32, offset: i64) -> Self {
        Self { start: Start::Offset(offset), partition: Some(partition) }
    }

    /// Checks that the partition exists, and returns the number of partitions.
    pub(crate) fn check(self, topology: &Topology, topic: &str) -> Result<usize, Failure> {
        let count = topology.topics.get(topic).map_or(0, |topic| topic.partitions.len());
        match self.partition {
            Some(partition) if !usize::try_from(partition).is_ok_and(|index| index < count) => {
                Err(Failure::new(StatusCode::NOT_FOUND, format!("{topic} has no partition {partition}")))
            }
            _ => Ok(count),
        }
    }

    pub(crate) fn partition(self) -> Option<i32> {
        self.partition
    }

    pub(crate) fn direction(self) -> Direction {
        if self.start == Start::Newest { Direction::Backward } else { Direction::Forward }
    }

    pub(crate) fn bounds(self) -> Bounds {
        let mut bounds =
            Bounds { partitions: self.partition.map(|index| [index].into()), ..Bounds::default() };
        match self.start {
            Start::Newest | Start::Oldest => {}
            Start::Offset(offset) => bounds.offsets.start = offset,
            Start::Time(time) => bounds.times.start = time,
        }
        bounds
    }

    /// Completes an `ottla consume` command so that it reads this scope.
    pub(crate) fn command(self, consume: Command, topic: &str) -> String {
        let command = match self.start {
            Start::Newest | Start::Oldest => consume,
            Start::Offset(offset) => consume.with(&format!("--from {offset}")),
            Start::Time(time) => consume.with(&format!("--from @{time}")),
        };
        let partition = self.partition.map_or_default(|index| format!(":{index}"));
        command.argument(&format!("{topic}{partition}")).into()
    }
}

/// Returns the offsets within `bounds` of each available partition, and the number of offsets that these partitions
/// have in all.
pub(crate) async fn ranges(
    user: &User,
    topology: &Topology,
    topic: &str,
    bounds: &Bounds,
    missing: &mut Missing,
) -> (Vec<Range>, i64) {
    let partitions = topology.topics.get(topic).into_iter().flat_map(|topic| topic.partitions.keys());
    let mut keys: Vec<PartitionKey> = partitions
        .filter(|index| bounds.has_partition(**index))
        .map(|index| (topic.to_owned(), *index))
        .collect();
    let starts = find(user, topology, keys.clone(), EARLIEST, missing).await;
    keys.retain(|key| starts.contains_key(key));
    let ends = find(user, topology, keys.clone(), LATEST, missing).await;
    let firsts = match bounds.times.start {
        time if time > 0 => find(user, topology, keys.clone(), time, missing).await,
        _ => starts.clone(),
    };
    let ranges = keys.iter().filter_map(|key| {
        let (low, high) = within(*firsts.get(key)?, *ends.get(key)?, &bounds.offsets);
        Some(Range { partition: key.1, leader: topology.leader(topic, key.1)?, low, high })
    });
    (ranges.collect(), ends.iter().map(|(key, end)| end - starts.get(key).unwrap_or(end)).sum())
}

/// Narrows `first..end` to `wanted`. `first` is −1 if no record is recent enough.
fn within(first: i64, end: i64, wanted: &std::ops::Range<i64>) -> (i64, i64) {
    let low = if first < 0 { end } else { first.max(wanted.start).min(end) };
    (low, end.min(wanted.end).max(low))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn range_stays_within_the_log() {
        assert_eq!(within(10, 50, &(0..i64::MAX)), (10, 50));
        assert_eq!(within(10, 50, &(3..30)), (10, 30));
        assert_eq!(within(10, 50, &(30..i64::MAX)), (30, 50));
        assert_eq!(within(10, 50, &(99..i64::MAX)), (50, 50));
        assert_eq!(within(10, 50, &(0..5)), (10, 10));
        assert_eq!(within(-1, 50, &(0..i64::MAX)), (50, 50));
    }
}
