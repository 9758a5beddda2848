//! Selects topics by name or by pattern, and watches for new topics and partitions.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use client::{ClientError, Cluster, Topic, Topics};
use futures_util::FutureExt as _;
use model::Uuid;
use regex::Regex;
use tokio::task::JoinHandle;

use crate::ui::Failure;
use crate::words::parse_partitions;

/// The time between two checks is a millisecond for each partition in the response, within these limits.
const INTERVAL_MIN: Duration = Duration::from_secs(1);
const INTERVAL_MAX: Duration = Duration::from_secs(30);

/// The topic arguments of the command.
#[derive(Debug, Default)]
pub(super) struct Selection {
    /// The requested partitions of each named topic, or `None` for all.
    named: BTreeMap<String, Option<Vec<i32>>>,
    /// Each pattern as it was given, and compiled.
    patterns: Vec<(String, Regex)>,
}

/// The selected topics at one time.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Layout {
    /// The id and the selected partitions of each topic.
    pub(super) topics: BTreeMap<String, (Uuid, Vec<i32>)>,
    /// The named topics that cannot be used.
    pub(super) missing: BTreeMap<String, Failure>,
    /// Number of partitions in the metadata that was fetched.
    cost: u64,
}

impl Selection {
    /// Parses the arguments. No topic name has `^`, `*` or `?`, so these mark a pattern even without `is_regex`.
    pub(super) fn parse(arguments: &[String], is_regex: bool) -> Result<Self, String> {
        let mut selection = Self::default();
        for argument in arguments {
            let expression = if is_regex || argument.starts_with('^') {
                argument.clone()
            } else {
                let (name, partitions) = parse_partitions(argument)?;
                if !name.contains(['*', '?']) {
                    selection.add(name, partitions);
                    continue;
                }
                if partitions.is_some() {
                    return Err(format!(
                        "{argument:?}: partitions cannot be selected in a pattern; use --filter 'partition == 0'"
                    ));
                }
                format!("^{}$", regex::escape(&name).replace(r"\*", ".*").replace(r"\?", "."))
            };
            let compiled = Regex::new(&expression).map_err(|error| {
                let text = error.to_string();
                let reason = text.lines().last().unwrap_or_default().trim_start_matches("error: ");
                format!("{argument:?} is not a valid regular expression: {reason}")
            })?;
            selection.patterns.push((argument.clone(), compiled));
        }
        Ok(selection)
    }

    fn add(&mut self, name: String, partitions: Option<Vec<i32>>) {
        let known = self.named.entry(name).or_insert(Some(Vec::new()));
        *known = known.take().zip(partitions).map(|(mut all, more)| {
            all.extend(more);
            all.sort_unstable();
            all.dedup();
            all
        });
    }

    pub(super) fn has_partitions(&self) -> bool {
        self.named.values().any(Option::is_some)
    }

    pub(super) fn is_named(&self, topic: &str) -> bool {
        self.named.contains_key(topic)
    }

    /// Describes the patterns that match none of the topics.
    pub(super) fn unmatched(&self, layout: &Layout) -> Option<String> {
        let patterns =
            self.patterns.iter().filter(|(_, regex)| !layout.topics.keys().any(|name| regex.is_match(name)));
        let texts: Vec<&str> = patterns.map(|(text, _)| text.as_str()).collect();
        (!texts.is_empty()).then(|| format!("no topic matches {}", texts.join(" or ")))
    }

    /// Fetches the metadata. Patterns do not match internal topics.
    pub(super) async fn resolve(&self, cluster: &Cluster) -> Result<Layout, ClientError> {
        let mut layout = Layout::default();
        if !self.named.is_empty() {
            let names: Vec<&str> = self.named.keys().map(String::as_str).collect();
            for topic in cluster.metadata(Topics::Named(&names)).await?.topics {
                layout.cost += topic.partitions.len() as u64;
                match self.partitions_of(&topic) {
                    Ok(partitions) => {
                        layout.topics.insert(topic.name.to_string(), (topic.id, partitions));
                    }
                    Err(failure) => drop(layout.missing.insert(topic.name.to_string(), failure)),
                }
            }
        }
        if !self.patterns.is_empty() {
            for topic in cluster.metadata(Topics::All).await?.topics {
                layout.cost += topic.partitions.len() as u64;
                if !topic.is_internal && self.patterns.iter().any(|(_, regex)| regex.is_match(&topic.name)) {
                    let all = topic.partitions.iter().map(|partition| partition.index).collect();
                    layout.topics.insert(topic.name.to_string(), (topic.id, all));
                }
            }
        }
        Ok(layout)
    }

    fn partitions_of(&self, topic: &Topic) -> Result<Vec<i32>, Failure> {
        ClientError::check(topic.error.code(), None, || format!("topic {}", topic.name))?;
        command_support::partitions::select_partitions(
            topic,
            self.named.get(&*topic.name).and_then(Option::as_deref),
        )
    }
}

impl Layout {
    pub(super) fn partitions(&self) -> impl Iterator<Item = (&str, i32)> {
        self.topics
            .iter()
            .flat_map(|(name, (_, partitions))| partitions.iter().map(move |index| (&**name, *index)))
    }

    /// Returns the topics that a group subscribes to, including named ones that may be created later.
    pub(super) fn subscription(&self) -> Vec<String> {
        self.topics.keys().chain(self.missing.keys()).cloned().collect()
    }
}

/// Resolves a selection again and again, in the background.
pub(super) struct Watcher {
    cluster: Arc<Cluster>,
    selection: Arc<Selection>,
    task: JoinHandle<Layout>,
}

impl Watcher {
    pub(super) fn start(cluster: Arc<Cluster>, selection: Arc<Selection>, latest: &Layout) -> Self {
        let interval = Duration::from_millis(latest.cost).clamp(INTERVAL_MIN, INTERVAL_MAX);
        let shared = (Arc::clone(&cluster), Arc::clone(&selection));
        let task = tokio::spawn(async move {
            loop {
                tokio::time::sleep(interval).await;
                // The reader reports a cluster that cannot be reached.
                if let Ok(layout) = shared.1.resolve(&shared.0).await {
                    return layout;
                }
            }
        });
        Self { cluster, selection, task }
    }

    /// Returns the result of a check that has finished since the last call.
    pub(super) fn poll(&mut self) -> Option<Layout> {
        let layout = (&mut self.task).now_or_never()?.ok();
        let (cluster, selection) = (Arc::clone(&self.cluster), Arc::clone(&self.selection));
        *self = Self::start(cluster, selection, layout.as_ref().unwrap_or(&Layout::default()));
        layout
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(arguments: &[&str], is_regex: bool) -> Result<Selection, String> {
        Selection::parse(&arguments.iter().map(|text| (*text).to_owned()).collect::<Vec<_>>(), is_regex)
    }

    #[test]
    fn wildcards_match_whole_names_and_regular_expressions_any_part() {
        let names = ["orders", "orders-eu", "orders.us", "old-orders-eu"];
        let matched = |pattern, is_regex| {
            let selection = parse(&[pattern], is_regex).unwrap();
            names.into_iter().filter(|name| selection.patterns[0].1.is_match(name)).collect::<Vec<_>>()
        };
        assert_eq!(matched("orders-*", false), ["orders-eu"]);
        assert_eq!(matched("orders.??", false), ["orders.us"]);
        assert_eq!(matched("^orders.", false), ["orders-eu", "orders.us"]);
        assert_eq!(matched("s-(?:eu|us)", true), ["orders-eu", "old-orders-eu"]);
        assert!(parse(&["("], true).unwrap_err().contains("unclosed group"));
        assert!(parse(&["orders-*:0"], false).unwrap_err().contains("in a pattern"));
    }

    #[test]
    fn topic_that_is_named_twice_is_read_once() {
        let named = parse(&["a:2", "a:0-2", "b:1", "b", "b:3"], false).unwrap().named;
        assert_eq!(named, [("a".to_owned(), Some(vec![0, 1, 2])), ("b".to_owned(), None)].into());
    }
}
