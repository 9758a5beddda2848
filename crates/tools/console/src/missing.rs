//! What a page lacks because a broker or a request failed.

use std::fmt::Display;

use model::BrokerId;
use serde_json::{Value, json};

/// Maximum number of gaps that are listed individually.
const GAPS_MAX: usize = 20;

/// The data that a page could not get, with the reasons.
#[derive(Debug, Default)]
pub(crate) struct Missing {
    gaps: Vec<(String, String)>,
    more: usize,
    ignores_denials: bool,
}

impl Missing {
    /// Creates the list for a page that is useful without the details that its user may not see, such as topics without their sizes.
    pub(crate) fn ignoring_denials() -> Self {
        Self { ignores_denials: true, ..Self::default() }
    }

    /// Records a gap, unless it `is_denied` and the page [ignores denials](Self::ignoring_denials).
    pub(crate) fn add_detail(&mut self, what: &str, is_denied: bool, why: impl Display) {
        if !(is_denied && self.ignores_denials) {
            self.add(what, why);
        }
    }

    /// Records a gap. Only the first reason for each `what` is kept.
    pub(crate) fn add(&mut self, what: impl Into<String>, why: impl Display) {
        let what = what.into();
        if self.has(&what) {
            return;
        }
        if self.gaps.len() == GAPS_MAX {
            self.more += 1;
        } else {
            // A failure names its subject too.
            let why = why.to_string();
            let why = why.strip_prefix(&format!("{what}: ")).unwrap_or(&why).to_owned();
            self.gaps.push((what, why));
        }
    }

    pub(crate) fn has_broker(&self, broker: BrokerId) -> bool {
        self.has(&name(broker))
    }

    fn has(&self, what: &str) -> bool {
        self.gaps.iter().any(|(known, _)| known == what)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.gaps.is_empty()
    }

    pub(crate) fn to_json(&self) -> Value {
        self.entries().collect()
    }

    pub(crate) fn entries(&self) -> impl Iterator<Item = Value> {
        let gap = |(what, why): &(String, String)| json!({ "what": what, "why": why });
        let more = (self.more > 0).then(|| json!({ "what": format!("{} more", self.more), "why": "" }));
        self.gaps.iter().map(gap).chain(more)
    }
}

pub(crate) fn name(broker: BrokerId) -> String {
    format!("broker {}", broker.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_data_is_deduplicated_and_capped() {
        let mut missing = Missing::default();
        for _ in 0..2 {
            missing.add("broker 2", "broker 2: gone");
        }
        assert_eq!(missing.to_json(), json!([{ "what": "broker 2", "why": "gone" }]));
        for partition in 0..30 {
            missing.add(format!("orders-{partition}"), "no leader");
        }
        let reported = missing.to_json();
        assert_eq!(reported.as_array().unwrap().len(), GAPS_MAX + 1);
        assert_eq!(reported[GAPS_MAX]["what"], "11 more");
    }
}
