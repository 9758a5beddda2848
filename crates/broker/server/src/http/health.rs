//! Readiness checks of the broker.

use crate::broker::Broker;

/// Returns the problems that need attention but do not stop the broker from serving.
pub(super) fn warnings(broker: Option<&Broker>) -> Vec<String> {
    let dirs = broker.map(|broker| broker.log_manager.dirs()).unwrap_or_default();
    let refusing = dirs.iter().filter(|dir| dir.refuses_records() && !dir.is_offline());
    refusing
        .map(|dir| {
            format!("log directory {} takes no records: its disk is full or read-only", dir.path().display())
        })
        .collect()
}

/// Returns the reasons why the broker is not ready, or nothing if it is.
pub(super) fn reasons(broker: Option<&Broker>) -> Vec<String> {
    let Some(broker) = broker else { return vec!["the broker is starting".to_owned()] };
    let mut reasons = Vec::new();
    if broker.shutdown.is_cancelled() {
        reasons.push("the broker is stopping".to_owned());
    }
    if broker.controller.leader().is_none() {
        reasons.push("no active controller is known".to_owned());
    }
    let is_fenced = || broker.image().broker(broker.node_id).is_none_or(|registered| registered.fenced);
    if broker.is_broker() && is_fenced() {
        reasons.push("the broker is fenced".to_owned());
    }
    for dir in broker.log_manager.dirs().iter().filter(|dir| dir.is_offline()) {
        reasons.push(format!("log directory {} is offline", dir.path().display()));
    }
    reasons
}
