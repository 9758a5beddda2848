//! Start and end positions in a log.

use std::collections::HashMap;
use std::sync::Arc;

use client::admin::offsets::OffsetSpec;
use client::{ClientError, Cluster, RangeReader, ReaderOptions, Seek, now_ms};

use super::parse_time;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Position {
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
    pub fn parse(text: &str) -> Result<Self, String> {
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

    /// Returns the position for a reader, clamped to the log's range.
    pub fn seek(self) -> Seek {
        match self {
            Self::Start | Self::Committed => Seek::START,
            Self::End => Seek::END,
            Self::Last(count) => Seek::BeforeEnd(count),
            Self::Offset(offset) => Seek::Clamped(offset),
            Self::Time(ms) => Seek::At(OffsetSpec::At(ms)),
        }
    }
}

/// Resolves `position` to an offset in each partition, for a command that needs all of them. It fails if one
/// stays offline for the request timeout.
pub async fn starts_of(
    cluster: &Arc<Cluster>,
    partitions: &[(String, i32)],
    position: Position,
    committed_only: bool,
) -> Result<Vec<i64>, ClientError> {
    let mut reader =
        RangeReader::new(Arc::clone(cluster), ReaderOptions { committed_only, ..ReaderOptions::default() });
    partitions.iter().for_each(|(topic, index)| reader.add(topic, *index, position.seek(), None));
    reader.locate().await;
    if let Some(unavailable) = reader.unavailable().next() {
        return Err(unavailable.into());
    }
    let found: HashMap<_, _> =
        reader.ranges().map(|(topic, index, range)| ((topic, index), range.start)).collect();
    let start = |(topic, index): &(String, i32)| {
        let start = found.get(&(topic.as_str(), *index)).copied();
        start.ok_or_else(|| ClientError::Invalid(format!("no response for {topic}-{index}")))
    };
    partitions.iter().map(start).collect()
}

/// Returns the end offset of each partition.
pub async fn end_of(
    cluster: &Arc<Cluster>,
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
