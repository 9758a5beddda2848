//! The text format of `recorded/NAME.txt`: the requests of one case file in order, each with Apache Kafka's
//! normalized responses. Columns are separated by tabs.
//!
//! ```text
//! $ DeleteTopics: a missing topic #5b1e…      API, case name and a digest of the request in all its versions
//! v1-6  .             throttle_time_ms=0      one struct of the response, and the versions that return it
//! v1-4  responses[0]  error_code=3  name="missing"
//! ```
//!
//! A long response that resembles the previous one of its API starts with `as before`. It then lists only the
//! lines that it drops, marked with `-`, and those that it adds.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

/// A normalized response: the value of each field, by path.
pub(super) type Fields = BTreeMap<String, String>;

/// One request of a case, and the response in each version that was sent.
#[derive(Debug, PartialEq)]
pub(super) struct Step {
    /// `API: case name #digest`.
    pub(super) request: String,
    pub(super) responses: BTreeMap<i16, Fields>,
}

const AS_BEFORE: &str = "as before";
/// Shorter responses are always written in full.
const ABRIDGED_LINES_MIN: usize = 12;

pub(super) fn format(steps: &[Step]) -> String {
    let mut text = String::new();
    let mut previous: BTreeMap<&str, BTreeSet<String>> = BTreeMap::new();
    for step in steps {
        let lines = lines(step);
        let all: BTreeSet<String> = lines.iter().cloned().collect();
        let before = previous.insert(api(&step.request), all.clone()).unwrap_or_default();
        writeln!(text, "\n$ {}", step.request).expect("writing to a string");
        let is_abridged =
            all.len() >= ABRIDGED_LINES_MIN && 2 * all.symmetric_difference(&before).count() < all.len();
        if is_abridged {
            writeln!(text, "{AS_BEFORE}").expect("writing to a string");
            text.extend(before.difference(&all).map(|line| format!("-{line}\n")));
        }
        let written = lines.iter().filter(|line| !is_abridged || !before.contains(*line));
        text.extend(written.map(|line| format!("{line}\n")));
    }
    text
}

/// Parses the output of [`format`].
///
/// # Panics
/// When the text is malformed.
pub(super) fn parse(text: &str) -> Vec<Step> {
    let mut previous: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    let mut steps = Vec::new();
    for block in text.split("\n$ ").skip(1) {
        let mut lines = block.lines();
        let request = lines.next().expect("a request");
        let before = previous.entry(api(request)).or_default();
        let mut all = BTreeSet::new();
        for line in lines {
            if line == AS_BEFORE {
                all.clone_from(before);
            } else if let Some(dropped) = line.strip_prefix('-') {
                assert!(all.remove(dropped), "the previous response has no line {dropped:?}");
            } else {
                all.insert(line);
            }
        }
        let mut responses = BTreeMap::new();
        all.iter().for_each(|line| parse_line(line, &mut responses));
        steps.push(Step { request: request.to_owned(), responses });
        *before = all;
    }
    steps
}

fn api(request: &str) -> &str {
    request.split_once(':').map_or(request, |(api, _)| api)
}

/// Returns a line for each struct in the responses, merging the versions in which the struct is equal.
fn lines(step: &Step) -> Vec<String> {
    let mut merged: BTreeMap<(&str, String), Vec<i16>> = BTreeMap::new();
    for (version, fields) in &step.responses {
        let mut structs: BTreeMap<&str, String> = BTreeMap::new();
        for (path, value) in fields {
            let (parent, name) = path.rsplit_once('.').unwrap_or((".", path));
            write!(structs.entry(parent).or_default(), "\t{name}={value}").expect("writing to a string");
        }
        for one in structs {
            merged.entry(one).or_default().push(*version);
        }
    }
    let mut merged: Vec<_> = merged.into_iter().collect();
    merged.sort_by_key(|((parent, _), versions)| (*parent, versions[0]));
    merged
        .iter()
        .map(|((parent, fields), versions)| format!("v{}\t{parent}{fields}", ranges(versions)))
        .collect()
}

fn parse_line(line: &str, responses: &mut BTreeMap<i16, Fields>) {
    let columns: Vec<&str> = line.split('\t').collect();
    let [versions, parent, fields @ ..] = &columns[..] else { panic!("malformed recording: {line:?}") };
    for range in versions.trim_start_matches('v').split(',') {
        let (first, last) = range.split_once('-').unwrap_or((range, range));
        for version in first.parse::<i16>().expect("a version")..=last.parse().expect("a version") {
            for field in fields {
                let (name, value) = field.split_once('=').expect("name=value");
                let path = if *parent == "." { name.to_owned() } else { format!("{parent}.{name}") };
                responses.entry(version).or_default().insert(path, value.to_owned());
            }
        }
    }
}

/// Formats versions as ranges, such as `3,5-7`.
pub(super) fn ranges(versions: &[i16]) -> String {
    let mut out: Vec<(i16, i16)> = Vec::new();
    for version in versions {
        match out.last_mut() {
            Some((_, last)) if *last + 1 == *version || last == version => *last = *version,
            _ => out.push((*version, *version)),
        }
    }
    let text = |(first, last)| if first == last { format!("{first}") } else { format!("{first}-{last}") };
    out.into_iter().map(text).collect::<Vec<_>>().join(",")
}

#[test]
fn a_transcript_is_parsed_as_it_was_formatted() {
    let step = |retention: &str| {
        let fields = |version: i16| {
            let mut fields: Fields =
                (0..20).map(|n| (format!("configs(a.{n}).value"), "\"x=y\"".into())).collect();
            fields.insert("configs(retention.ms).value".into(), retention.into());
            fields.insert("error_code".into(), (version % 2).to_string());
            (version, fields)
        };
        Step { request: format!("Api: {retention} #0"), responses: [1, 2, 3, 5].map(fields).into() }
    };
    let steps =
        [step("1"), step("2"), Step { request: "Other: waits #0".into(), responses: BTreeMap::new() }];
    let text = format(&steps);
    let abridged =
        "as before\n-v1-3,5\tconfigs(retention.ms)\tvalue=1\nv1-3,5\tconfigs(retention.ms)\tvalue=2\n\n";
    assert!(text.contains(abridged), "{text}");
    assert_eq!(parse(&text), steps);
}
