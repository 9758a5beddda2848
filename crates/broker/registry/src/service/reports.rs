//! The registry's metrics and health checks.

use std::sync::Arc;

use config::keys;
use findings::{Finding, checks};
use metric_catalog::families::Families;
use metric_catalog::{Collector, catalog};
use node::failures::RECENT;
use node::internal_topics::schemas_topic;
use node::topics::SCHEMAS;
use timebase::Now;

use super::Registry;
use crate::follower::STALL_MIN;

#[derive(Debug)]
pub(super) struct RegistryCollector(pub(super) Arc<Registry>);

impl Collector for RegistryCollector {
    fn collect(&mut self, _: Now, families: &mut Families) {
        let registry = &self.0;
        let requests = registry.requests.lock().clone();
        for ((operation, status), count) in requests {
            families.set(catalog::REGISTRY_REQUESTS, &[operation, &status.to_string()], count);
        }
        let view = registry.follower.view().filter(|view| !view.topic_id.is_zero());
        let stall = registry.follower.stall();
        if view.is_some() || stall.is_some() {
            let seconds = stall.map_or(0, |stall| stall.since.elapsed().as_secs());
            families.set(catalog::REGISTRY_STALLED, &[], seconds);
        }
        let Some(view) = view else { return };
        let counts = view.state.counts();
        for (metric, value) in [
            (catalog::REGISTRY_SUBJECTS, counts.subjects),
            (catalog::REGISTRY_VERSIONS, counts.versions),
            (catalog::REGISTRY_SCHEMAS, counts.schemas),
            (catalog::REGISTRY_SCHEMA_BYTES, counts.text_bytes),
            (catalog::REGISTRY_MALFORMED, counts.malformed_records),
        ] {
            families.set(metric, &[], value);
        }
        families.set(catalog::REGISTRY_APPLIED_OFFSET, &[], view.end.0);
    }
}

pub(super) fn findings(registry: &Registry) -> Vec<Finding> {
    let (id, mut findings) = (registry.node.node_id, Vec::new());
    if let Some(stall) = registry.follower.stall().filter(|stall| stall.since.elapsed() >= STALL_MIN) {
        let (seconds, cause) = (stall.since.elapsed().as_secs(), stall.cause);
        let message = format!("Broker {id} has failed to read topic {SCHEMAS} for {seconds} s: {cause}");
        findings.push(checks::SCHEMAS_UNREADABLE.finding(format!("broker {id}"), message));
    }
    // Every broker would report the rest alike.
    if !registry.is_leader() {
        return findings;
    }
    if let Some(state) = registry.snapshot()
        && let Some(first) = state.malformed().first()
    {
        let (count, offset, reason) = (state.counts().malformed_records, first.offset, &first.reason);
        let message =
            format!("Topic {SCHEMAS} has malformed records ({count}), such as at offset {offset}: {reason}");
        findings.push(checks::SCHEMAS_MALFORMED.finding(SCHEMAS, message));
    }
    if let Some(view) = registry.follower.view() {
        findings.extend(registry.surveyor.findings(view.topic_id));
    }
    if registry.node.replicas.topic(SCHEMAS).is_some_and(|topic| topic.config().cleanup_policy.delete) {
        let message =
            format!("Retention can delete schemas, because the cleanup.policy of topic {SCHEMAS} has delete");
        findings.push(checks::SCHEMAS_TOPIC.finding(SCHEMAS, message));
    } else if !schemas_topic::is_protected(&registry.node.image(), SCHEMAS) {
        findings.push(
            checks::SCHEMAS_TOPIC.finding(SCHEMAS, format!("Topic {SCHEMAS} is not protected from deletion")),
        );
    }
    if registry.writer.refused_at().is_some_and(|time| time.elapsed() < RECENT) {
        let group = registry.node.config.get_str(keys::OTTLA_REGISTRY_OTHER_GROUP_ID);
        let message = format!(
            "The schema registry refuses changes, because another registry server is in group {group}"
        );
        findings.push(checks::SCHEMAS_OTHER_WRITER.finding(SCHEMAS, message).with("GROUP", group));
    }
    findings
}
