//! Positions in a log, and their look-up at one leader.

use std::collections::HashMap;
use std::ops::Range;

use model::{BrokerId, ErrorCode};
use protocol::messages::list_offsets::ListOffsetsRequest;

use super::{FetchedEpochs, Key, NO_EPOCH};
use crate::admin::offsets::{self, OffsetSpec};
use crate::{ClientError, Cluster};

/// A position in a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Seek {
    /// This offset, without a look-up.
    Exact(i64),
    /// This offset, or the nearer end of the log if it is outside.
    Clamped(i64),
    /// This many offsets before the end, or the start of the log.
    BeforeEnd(i64),
    /// The offset that ListOffsets finds, or the end of the log if it finds none.
    At(OffsetSpec),
}

impl Seek {
    pub const START: Self = Self::At(OffsetSpec::Earliest);
    pub const END: Self = Self::At(OffsetSpec::Latest);

    /// Returns what must be looked up besides the log's bounds.
    fn search(self) -> Option<OffsetSpec> {
        match self {
            Self::At(spec) if self != Self::START && self != Self::END => Some(spec),
            _ => None,
        }
    }

    /// Returns the offset, given the log's bounds and the result of [`Self::search`].
    fn resolve(self, log: &Range<i64>, found: Option<i64>) -> i64 {
        let end = log.end.max(log.start);
        match self {
            Self::Exact(offset) => offset,
            Self::Clamped(offset) => offset.clamp(log.start, end),
            Self::BeforeEnd(count) => end.saturating_sub(count).clamp(log.start, end),
            Self::At(OffsetSpec::Earliest) => log.start,
            Self::At(_) => found.filter(|offset| *offset >= 0).unwrap_or(end),
        }
    }
}

/// The result of each partition's look-up.
pub(super) type Found<T> = Vec<(Key, Result<T, ClientError>)>;

/// The offsets to read, and what is known about the epoch at their start.
#[derive(Clone, Debug)]
pub(super) struct Located {
    pub(super) range: Range<i64>,
    pub(super) epochs: FetchedEpochs,
}

/// Sends look-ups to one broker, without retries.
pub(super) struct Lookup<'a> {
    pub(super) cluster: &'a Cluster,
    pub(super) broker: BrokerId,
    pub(super) committed_only: bool,
}

impl Lookup<'_> {
    /// Resolves the start and end of each partition.
    pub(super) async fn ranges(&self, wanted: &[(Key, [Seek; 2])]) -> Result<Found<Located>, ClientError> {
        let all = |spec| wanted.iter().map(|(key, _)| (key, spec)).collect::<Vec<_>>();
        let searches = |side: usize| {
            wanted.iter().filter_map(|(key, seeks)| Some((key, seeks[side].search()?))).collect::<Vec<_>>()
        };
        let firsts = self.list(all(OffsetSpec::Earliest)).await?;
        // The end comes before the searches, so that a search that finds nothing cannot skip a new record.
        let ends = self.list(all(OffsetSpec::Latest)).await?;
        let found = [self.list(searches(0)).await?, self.list(searches(1)).await?];
        let range = |key: &Key, seeks: &[Seek; 2]| -> Result<Located, ClientError> {
            let log = firsts.get(key)?..ends.get(key)?;
            let resolve = |side: usize| -> Result<i64, ClientError> {
                let found = seeks[side].search().map(|_| found[side].get(key)).transpose()?;
                Ok(seeks[side].resolve(&log, found))
            };
            let range = resolve(0)?..resolve(1)?;
            let epoch = if range.start == log.end { ends.epoch(key) } else { NO_EPOCH };
            Ok(Located { epochs: FetchedEpochs::since(epoch, range.start), range })
        };
        Ok(wanted.iter().map(|(key, seeks)| (key.clone(), range(key, seeks))).collect())
    }

    /// Returns the first offset of each partition that is not only in tiered storage.
    pub(super) async fn local_starts(&self, keys: &[Key]) -> Result<Found<i64>, ClientError> {
        let found = self.list(keys.iter().map(|key| (key, OffsetSpec::EarliestLocal)).collect()).await?;
        let start = |key| match found.get(key) {
            // The broker is too old for tiered storage.
            Err(error) if error.code() == Some(ErrorCode::UnsupportedVersion) => Ok(0),
            start => start,
        };
        Ok(keys.iter().map(|key| (key.clone(), start(key))).collect())
    }

    async fn list(&self, wanted: Vec<(&Key, OffsetSpec)>) -> Result<Listed, ClientError> {
        let mut listed = HashMap::new();
        if wanted.is_empty() {
            return Ok(Listed(listed));
        }
        let request = ListOffsetsRequest {
            isolation_level: i8::from(self.committed_only),
            timeout_ms: 30_000,
            ..offsets::request(wanted.iter().map(|((topic, index), spec)| (&**topic, *index, spec.code())))
        };
        for topic in self.cluster.send_to(self.broker, &request).await?.topics {
            let name: std::sync::Arc<str> = (&*topic.name).into();
            for found in topic.partitions {
                listed.insert(
                    (name.clone(), found.partition_index),
                    (found.error_code, found.offset, found.leader_epoch),
                );
            }
        }
        Ok(Listed(listed))
    }
}

/// The error code, offset and leader epoch of each partition in a ListOffsets response.
struct Listed(HashMap<Key, (i16, i64, i32)>);

impl Listed {
    fn get(&self, key: &Key) -> Result<i64, ClientError> {
        let (code, offset) =
            self.0.get(key).map_or((ErrorCode::UnknownServerError.code(), -1), |it| (it.0, it.1));
        ClientError::check(code, None, || "an offset look-up".to_owned()).map(|()| offset)
    }

    fn epoch(&self, key: &Key) -> i32 {
        self.0.get(key).map_or(NO_EPOCH, |(.., epoch)| *epoch)
    }
}

#[test]
fn positions_stay_within_the_log_unless_exact() {
    let time = Seek::At(OffsetSpec::At(5));
    for (seek, found, offset) in [
        (Seek::START, None, 10),
        (Seek::END, None, 20),
        (Seek::Exact(99), None, 99),
        (Seek::Clamped(99), None, 20),
        (Seek::Clamped(0), None, 10),
        (Seek::BeforeEnd(3), None, 17),
        (Seek::BeforeEnd(i64::MAX), None, 10),
        (time, Some(12), 12),
        (time, Some(-1), 20),
    ] {
        assert_eq!(seek.resolve(&(10..20), found), offset, "{seek:?}");
    }
}
