//! Formats the doctor's problems as text and as JSON.

use std::collections::BTreeSet;

use health::{Finding, Problem};
use serde_json::{Value, json};

use crate::ui::escape;

/// As wide as the column of severities.
const INDENT: &str = "          ";

/// Formats the causes of each problem with their consequences indented beneath them, and then the general advice.
pub(super) fn lines(problems: &[Problem]) -> String {
    let mut text = String::new();
    for run in problems.chunk_by(|a, b| a.consequences.is_empty() && b.consequences.is_empty()) {
        text.push_str(&entries("", run.iter().flat_map(|problem| &problem.causes)));
        for problem in run.iter().filter(|problem| !problem.consequences.is_empty()) {
            text.push_str(&format!("{INDENT}{}:\n", problem.heading()));
            text.push_str(&entries(INDENT, problem.consequences.iter()));
        }
    }
    let advice: BTreeSet<&str> =
        problems.iter().flat_map(Problem::findings).filter_map(|it| it.advice).collect();
    text.extend(advice.into_iter().map(|advice| format!("{advice}\n")));
    text
}

/// Formats findings. Neighbours with the same remedy have it once, after the last of them.
fn entries<'a>(indent: &str, findings: impl Iterator<Item = &'a Finding>) -> String {
    let mut text = String::new();
    let mut findings = findings.peekable();
    while let Some(finding) = findings.next() {
        text.push_str(&format!("{indent}{:8}  {}\n", finding.severity.name(), escape(&finding.message)));
        if findings.peek().is_none_or(|next| next.remedy != finding.remedy) {
            text.push_str(&format!("{indent}{INDENT}{}\n", escape(&finding.remedy)));
        }
    }
    text
}

/// Returns an item for each finding, in the order of [`lines`]. Each has its remedy, but only the first with some advice has that.
pub(super) fn items(problems: &[Problem]) -> Vec<Value> {
    let mut given = BTreeSet::new();
    let mut item = |finding: &Finding, caused_by: &[&str]| {
        json!({
            "check": finding.check,
            "severity": finding.severity.name(),
            "subject": finding.subject,
            "finding": finding.message,
            "remedy": finding.remedy,
            "advice": finding.advice.filter(|advice| given.insert(*advice)),
            "caused_by": caused_by,
        })
    };
    let mut items = Vec::new();
    for problem in problems {
        let causes: Vec<&str> = problem.causes.iter().map(|cause| &*cause.subject).collect();
        items.extend(problem.causes.iter().map(|finding| item(finding, &[])));
        items.extend(problem.consequences.iter().map(|finding| item(finding, &causes)));
    }
    items
}

#[cfg(test)]
mod tests {
    use health::checks;

    use super::*;

    #[test]
    fn findings_are_nested_and_what_they_share_is_printed_once() {
        let group = |check: &health::Check, id: &str, remedy: &str| Finding {
            advice: Some("Advice."),
            ..check.finding(format!("group {id}"), format!("Group {id}")).with_remedy(remedy)
        };
        let denial = checks::CLIENT_REFUSED.finding("orders", "Denied").with_remedy("Allow it.");
        let problems = health::by_client(vec![
            group(checks::GROUP_STALLED, "a", "Wait."),
            group(checks::GROUP_ABANDONED, "b", "Start it."),
            group(checks::GROUP_BEHIND, "c", "Speed it up."),
            group(checks::GROUP_ABANDONED, "d", "Start it."),
            Finding { groups: vec!["a".to_owned()], ..denial },
        ]);
        let expected = [
            "warning   Denied",
            "          Allow it.",
            "          In the same group:",
            "          degraded  Group a",
            "                    Wait.",
            "warning   Group b",
            "warning   Group d",
            "          Start it.",
            "warning   Group c",
            "          Speed it up.",
            "Advice.",
        ];
        assert_eq!(lines(&problems).lines().collect::<Vec<_>>(), expected);
        let items = items(&problems);
        assert_eq!(
            json!([items[1]["severity"], items[1]["caused_by"], items[2]["remedy"]]),
            json!(["degraded", ["orders"], "Start it."])
        );
        assert_eq!(items.iter().filter(|it| it["advice"] == "Advice.").count(), 1);
    }
}
