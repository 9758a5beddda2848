//! Reports the panics of a node's tasks to the health checks.

use findings::{Finding, checks};
use node::Node;
use node::failures::RECENT;
use supervisor::Policy;

/// Returns a finding for each task that has panicked recently. It omits the panic's message, which may contain clients' data.
#[must_use]
pub fn panic_findings(node: &Node) -> Vec<Finding> {
    let recent = node.supervisor.panics().into_iter().filter(|panics| panics.last_at.elapsed() < RECENT);
    let findings = recent.map(|panics| {
        let check = match panics.policy {
            Policy::Critical | Policy::Restarted => checks::TASK_PANICKED,
            Policy::Isolated => checks::REQUEST_PANICKED,
        };
        let (id, task, age_s) = (node.node_id, panics.task, panics.last_at.elapsed().as_secs());
        let message = format!("Task {task} of node {id} panicked {age_s} s ago ({} in total)", panics.count);
        check.finding(format!("broker {id}"), message)
    });
    findings.collect()
}
