//! Formats the doctor's findings for the pages.

use health::{Area, Finding, Problem, Severity};
use serde_json::{Value, json};

pub(crate) fn level(severity: Severity) -> &'static str {
    match severity {
        Severity::Critical => "bad",
        Severity::Degraded | Severity::Warning => "warning",
        Severity::Note => "note",
    }
}

pub(crate) fn to_json(finding: &Finding) -> Value {
    let page = match finding.area {
        Area::Controllers => "/quorum",
        Area::Brokers | Area::Load => "/brokers",
        Area::Partitions => "/topics",
        Area::Disks => "/log-dirs",
        Area::Clients if finding.subject.starts_with("group") => "/groups",
        Area::Clients => "/clients",
    };
    json!({
        "check": finding.check,
        "level": level(finding.severity),
        "severity": finding.severity.name(),
        "subject": finding.subject,
        "what": finding.message,
        "remedy": finding.remedy,
        "advice": finding.advice,
        "page": page,
    })
}

/// `format` is [`to_json`], or adds to its result.
pub(crate) fn problem_to_json(problem: &Problem, format: &dyn Fn(&Finding) -> Value) -> Value {
    json!({
        "level": level(problem.severity()),
        "severity": problem.severity().name(),
        "causes": problem.causes.iter().map(format).collect::<Value>(),
        "heading": problem.heading(),
        "consequences": problem.consequences.iter().map(format).collect::<Value>(),
    })
}
