//! Start and end positions in a log.

use client::admin::offsets::{self, OffsetSpec, Wanted};
use client::{ClientError, Cluster, now_ms};

use super::parse_time;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Position {
    Start,
    End,
    /// A group's committed offset.
    Committed,
    /// This many records before the end.
    Last(i64),
    Offset(i64),
    Time(i64),
}

impl Position {
    /// Parses `start`, `end`, `committed`, `-100`, an offset, or a time.
    pub(crate) fn parse(text: &str) -> Result<Self, String> {
        let is_number = |digits: &str| !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit());
        match text.trim() {
            "start" | "earliest" | "beginning" => Ok(Self::Start),
            "end" | "latest" => Ok(Self::End),
            "committed" | "stored" => Ok(Self::Committed),
            digits if is_number(digits) => {
                digits.parse().map(Self::Offset).map_err(|_| format!("{digits} is not a valid offset"))
            }
            text => match text.strip_prefix('-').filter(|digits| is_number(digits)) {
                Some(digits) => digits.parse().map(Self::Last).map_err(|_| format!("{digits} is too large")),
                None => parse_time(text, now_ms()).map(Self::Time).map_err(|_| {
                    format!("{text:?} is not a position: expected start, end, committed, -100, 1234, 5m ago or 2026-07-01T12:00")
                }),
            },
        }
    }

    fn spec(self) -> OffsetSpec {
        match self {
            Self::End | Self::Last(_) => OffsetSpec::Latest,
            Self::Time(ms) => OffsetSpec::At(ms),
            Self::Start | Self::Offset(_) | Self::Committed => OffsetSpec::Earliest,
        }
    }
}

/// Resolves `position` to an offset in each partition, clamped to the log's range.
pub(crate) async fn starts_of(
    cluster: &Cluster,
    partitions: &[(String, i32)],
    position: Position,
    committed_only: bool,
) -> Result<Vec<i64>, ClientError> {
    let of =
        |spec| partitions.iter().map(|(topic, index)| Wanted::new(topic, *index, spec)).collect::<Vec<_>>();
    let found = offsets::starts(cluster, &of(position.spec()), committed_only).await?;
    let found: Vec<i64> = found.into_iter().map(|(_, offset)| offset).collect();
    match position {
        Position::Start | Position::End | Position::Time(_) | Position::Committed => Ok(found),
        Position::Last(count) => {
            let first = offsets::starts(cluster, &of(OffsetSpec::Earliest), committed_only).await?;
            Ok(found.iter().zip(first).map(|(end, (_, first))| (end - count).max(first)).collect())
        }
        Position::Offset(offset) => {
            let ends = offsets::starts(cluster, &of(OffsetSpec::Latest), committed_only).await?;
            Ok(found
                .iter()
                .zip(ends)
                .map(|(first, (_, end))| offset.clamp(*first, end.max(*first)))
                .collect())
        }
    }
}

/// Returns the end offset of each partition.
pub(crate) async fn end_of(
    cluster: &Cluster,
    partitions: &[(String, i32)],
    committed_only: bool,
) -> Result<Vec<i64>, ClientError> {
    starts_of(cluster, partitions, Position::End, committed_only).await
}

#[test]
fn positions_are_keywords_offsets_or_times() {
    for (text, position) in [
        ("start", Position::Start),
        ("latest", Position::End),
        ("-100", Position::Last(100)),
        ("1234", Position::Offset(1234)),
        ("@1234", Position::Time(1234)),
        ("1970-01-02", Position::Time(86_400_000)),
    ] {
        assert_eq!(Position::parse(text), Ok(position), "{text}");
    }
    assert!(matches!(Position::parse("5m ago"), Ok(Position::Time(_))));
    assert!(Position::parse("soon").unwrap_err().contains("expected start"));
}
