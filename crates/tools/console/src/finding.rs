//! Formats the doctor's findings for the pages.

use health::{Area, Finding, Severity};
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
        "is_failure": finding.is_failure(),
        "subject": finding.subject,
        "what": finding.message,
        "remedy": finding.remedy,
        "page": page,
    })
}
