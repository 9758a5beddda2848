//! Health checks of share groups.

use findings::{Finding, checks};
use node::service::RECENT;

use crate::Share;

pub(crate) fn dead_letter_findings(service: &Share) -> Vec<Finding> {
    let mut findings = Vec::new();
    for status in service.dead_letters.status() {
        let (group, subject) = (&status.group_id, format!("group {}", status.group_id));
        if let Some(problem) = &status.problem {
            let message = format!("Share group {group} cannot write dead letters: {problem}");
            findings.push(checks::DEAD_LETTER_TOPIC.finding(&subject, message));
        }
        if status.since_last_drop.is_some_and(|age| age < RECENT) {
            let (dropped, node) = (status.dropped, service.node.node_id);
            let message =
                format!("Share group {group} has dropped dead letters on broker {node} ({dropped})");
            findings.push(checks::DEAD_LETTERS_DROPPED.finding(&subject, message));
        }
    }
    findings
}
