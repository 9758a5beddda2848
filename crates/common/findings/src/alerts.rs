//! The checks as Prometheus alert rules.

use crate::checks;
use crate::finding::{Area, Check, Severity};

const HEADER: &str = "\
# Ottla's alert rules for Prometheus: list this file under rule_files. `action` is the remedy.
# Rules that use no ottla_ series also work for Apache Kafka behind jmx_exporter.
groups:
";

const GROUPS: [(&str, &[Area]); 4] = [
    ("ottla-cluster", &[Area::Controllers, Area::Brokers, Area::Partitions]),
    ("ottla-disks", &[Area::Disks]),
    ("ottla-clients", &[Area::Clients]),
    ("ottla-load", &[Area::Load]),
];

/// Returns a Prometheus rule file with one rule for each check that metrics can detect.
#[must_use]
pub fn alert_rules() -> String {
    let mut text = HEADER.to_owned();
    for (name, areas) in GROUPS {
        text.push_str(&format!("  - name: {name}\n    rules:\n"));
        text.extend(checks::ALL.iter().copied().filter(|check| areas.contains(&check.area)).filter_map(rule));
    }
    text
}

fn rule(check: &Check) -> Option<String> {
    let alert = check.alert.as_ref()?;
    // A JSON string is a valid YAML scalar.
    let quoted = |text: &str| serde_json::Value::from(text).to_string();
    let severity = if check.severity == Severity::Critical { "critical" } else { "warning" };
    let lines = [
        format!("- alert: {}", check.name),
        format!("  expr: {}", quoted(alert.expression)),
        format!("  for: {}", alert.pending),
        format!("  labels: {{severity: {severity}}}"),
        "  annotations:".to_owned(),
        format!("    summary: {}", quoted(alert.summary)),
        format!("    action: {}", quoted(check.remedy)),
    ];
    Some(lines.map(|line| format!("      {line}\n")).concat())
}

#[test]
fn every_check_with_an_expression_has_a_rule() {
    let with_alert = checks::ALL.iter().filter(|check| check.alert.is_some()).count();
    assert_eq!(alert_rules().matches("- alert: ").count(), with_alert);
}
