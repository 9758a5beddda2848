//! Health findings about stored broker settings that are not in effect.

use config::{DynamicBrokerConfigs, UnreadKey};
use findings::{Finding, checks};
use node::Node;

/// Further keys of one resource are left out.
const KEYS_MAX: usize = 20;

pub(crate) fn findings(node: &Node, at_start: &DynamicBrokerConfigs) -> Vec<Finding> {
    let (id, image) = (node.node_id, node.image());
    let dynamic = image.dynamic_broker_configs(id);
    let mut findings = Vec::new();
    let awaiting = config::awaiting_restart(at_start, &dynamic);
    if !awaiting.is_empty() {
        let message = format!("Broker {id} still uses the old value of {}", awaiting.join(", "));
        findings.push(checks::RESTART_NEEDED.finding(format!("broker {id}"), message));
    }
    let is_first = image.brokers().filter(|it| !it.fenced).map(|it| it.id).min() == Some(id);
    let shared = is_first.then(|| ("brokers".to_owned(), &dynamic.cluster_default));
    for (resource, layer) in shared.into_iter().chain([(format!("broker:{id}"), &dynamic.broker)]) {
        let unread = layer.iter().filter_map(|(name, _)| Some((name, UnreadKey::of(name)?)));
        findings.extend(unread.take(KEYS_MAX).map(|(name, reason)| {
            let message = format!("{name} is set on {resource}, but {reason}");
            checks::SETTING_UNREAD.finding(name, message).with("RESOURCE", &resource).with("KEY", name)
        }));
    }
    findings
}
