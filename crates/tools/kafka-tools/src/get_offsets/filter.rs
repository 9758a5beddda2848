//! Selects partitions by topic pattern and index.

use regex::Regex;

use super::terse_exception;
use crate::admin::Partition;
use crate::text::topic_pattern;
use crate::throwable::Throwable;

/// A list of rules, of which at least one must match.
#[derive(Debug)]
pub(super) struct Filter {
    rules: Vec<(Regex, Indexes)>,
}

#[derive(Debug)]
enum Indexes {
    /// These partitions, or all if the list is empty.
    These(Vec<i32>),
    /// A range with an exclusive end.
    Range(i32, i32),
}

impl Filter {
    /// Builds a filter from `--topic` and `--partitions`. A missing value matches everything.
    pub(super) fn new(topic: Option<&str>, partitions: &str) -> Result<Self, Throwable> {
        let indexes = partitions.split(',').filter(|_| !partitions.is_empty()).map(str::parse);
        let indexes = indexes.collect::<Result<_, _>>().map_err(|_| {
            terse_exception(format!(
                "--partitions expects a comma separated list of numeric partition ids, but received: {partitions}"
            ))
        })?;
        Ok(Self { rules: vec![(topic_pattern(topic.unwrap_or(".*"))?, Indexes::These(indexes))] })
    }

    /// Parses comma-separated `PATTERN[:PARTITION]` rules, where a partition is `1`, `1-3`, `1-` or `-3`.
    pub(super) fn of_rules(text: &str) -> Result<Self, Throwable> {
        Ok(Self { rules: text.split(',').map(rule).collect::<Result<_, _>>()? })
    }

    pub(super) fn has_topic(&self, topic: &str) -> bool {
        self.rules.iter().any(|(pattern, _)| pattern.is_match(topic))
    }

    pub(super) fn has(&self, partition: &Partition) -> bool {
        self.rules.iter().any(|(pattern, indexes)| {
            let is_meant = match indexes {
                Indexes::These(indexes) => indexes.is_empty() || indexes.contains(&partition.index),
                Indexes::Range(from, to) => (*from..*to).contains(&partition.index),
            };
            is_meant && pattern.is_match(&partition.topic)
        })
    }
}

fn rule(text: &str) -> Result<(Regex, Indexes), Throwable> {
    let refuse = || terse_exception(format!("Invalid rule specification: {text}")).in_runtime();
    let (topic, indexes) = text.split_once(':').unwrap_or((text, ""));
    let bound = |bound: &str, default: i32| match bound {
        "" => Ok(default),
        _ if bound.bytes().all(|byte| byte.is_ascii_digit()) => {
            bound.parse().map_err(|_| Throwable::number_format(bound))
        }
        _ => Err(refuse()),
    };
    let indexes = match indexes.split_once('-') {
        Some((from, to)) => Indexes::Range(bound(from, 0)?, bound(to, i32::MAX)?),
        None if indexes.is_empty() => Indexes::These(Vec::new()),
        None => Indexes::These(vec![bound(indexes, 0)?]),
    };
    Ok((topic_pattern(if topic.is_empty() { ".*" } else { topic })?, indexes))
}

#[test]
fn rules_have_a_pattern_and_partitions() {
    let filter = Filter::of_rules("a.*:1,b:0-2,c:3-,:9,d").unwrap();
    let has = |topic, index| filter.has(&Partition::new(topic, index));
    assert!(
        has("ab", 1)
            && !has("ab", 0)
            && has("b", 1)
            && !has("b", 2)
            && has("c", 7)
            && has("x", 9)
            && has("d", 5)
    );
    assert!(Filter::of_rules("a:b").is_err() && Filter::of_rules("a:1:2").is_err());
}
