//! Reports a restored broker that waits for its cluster to be confirmed as the original.

use config::keys;
use findings::{Finding, checks};
use node::Node;

/// Returns `None` unless the wait holds up a feature that the broker uses.
pub(crate) fn finding(node: &Node) -> Option<Finding> {
    let (image, id) = (node.image(), node.node_id);
    image.restored_brokers().get(&id)?;
    let has_shared_table = image.table_names().filter_map(|name| image.table(name)).any(|it| it.is_shared());
    let features = [
        ("tiered storage", node.config.get_bool(keys::REMOTE_LOG_STORAGE_SYSTEM_ENABLE)),
        ("tables", has_shared_table),
        ("mirrors", image.has_mirrors()),
    ];
    let used: Vec<&str> =
        features.into_iter().filter_map(|(name, is_used)| is_used.then_some(name)).collect();
    let message = format!(
        "Broker {id} runs on restored or copied data, and is waiting to be confirmed before it writes outside its disks ({})",
        used.join(", ")
    );
    (!used.is_empty()).then(|| checks::RESTORE_UNCONFIRMED.finding(format!("broker {id}"), message))
}

/// Returns `None` unless the broker has records that retention will delete when the wait ends.
pub(crate) fn paused_retention(node: &Node) -> Option<Finding> {
    let hours = node.retention_pause_ms()?.unsigned_abs().div_ceil(3_600_000);
    let count = Some(node.retention_time.spared_logs()).filter(|count| *count > 0)?;
    let id = node.node_id;
    let message = format!(
        "Broker {id} runs on restored or copied data, with records that are past their retention (partitions: {count}). They are \
         deleted when the cluster is confirmed, or in {hours} h"
    );
    Some(checks::RESTORE_PAUSES_RETENTION.finding(format!("broker {id}"), message))
}
