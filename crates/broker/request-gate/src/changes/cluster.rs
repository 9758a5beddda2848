//! Describes changes to configurations, features and the cluster's members.
//!
//! Configuration values are never shown, because any of them may contain a secret.

use metadata::ConfigResourceKind;
use node::context::RequestContext;
use protocol::Str;
use protocol::messages::alter_configs::{AlterConfigsRequest, AlterConfigsResponse};
use protocol::messages::incremental_alter_configs::{
    IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse,
};
use protocol::messages::{
    add_raft_voter::*, remove_raft_voter::*, unregister_broker::*, unregister_controller::*,
    update_features::*,
};
use security::acl::Operation;

use super::report::{Audited, Outcome, Outcomes, Report, Target, Text};

/// The operations of IncrementalAlterConfigs, by their code.
const CONFIG_OPERATIONS: [&str; 4] = ["set", "delete", "append to", "subtract from"];

/// Returns the permission that a configuration change needs, and the name of its resource.
fn config_resource(kind: i8, name: &Str) -> (Target, String) {
    let (operation, text) = (Operation::AlterConfigs, Text(name));
    let cluster = Target::cluster(operation);
    match ConfigResourceKind::from_id(kind) {
        Some(ConfigResourceKind::Topic) => (Target::topic(operation, name), format!("topic {text}")),
        Some(ConfigResourceKind::Group) => (Target::group(operation, name), format!("group {text}")),
        Some(ConfigResourceKind::Broker) if name.is_empty() => (cluster, "all brokers".to_owned()),
        Some(ConfigResourceKind::Broker) => (cluster, format!("broker {text}")),
        Some(ConfigResourceKind::BrokerLogger) => (cluster, format!("the loggers of node {text}")),
        Some(ConfigResourceKind::ClientMetrics) => (cluster, format!("client metrics subscription {text}")),
        None => (cluster, format!("resource {text} of type {kind}")),
    }
}

impl Audited for AlterConfigsRequest {
    fn is_change(&self, _: &RequestContext) -> bool {
        !self.validate_only
    }

    fn describe(&self, response: &AlterConfigsResponse, report: &mut Report<'_>) {
        let results = response.responses.iter();
        let outcomes = Outcomes::new(
            0,
            results.map(|result| ((result.resource_type, &result.resource_name), result.error_code)),
        );
        for resource in &self.resources {
            let outcome = outcomes.get(&(resource.resource_type, &resource.resource_name));
            let (target, name) = config_resource(resource.resource_type, &resource.resource_name);
            let keys = resource.configs.iter().map(|config| {
                format!("{} {}", if config.value.is_some() { "set" } else { "delete" }, Text(&config.name))
            });
            let keys = keys.chain(["delete all other keys".to_owned()]).map(|key| (outcome, key));
            report.add_list(&target, &format!("replace configuration of {name}"), keys);
        }
    }
}

impl Audited for IncrementalAlterConfigsRequest {
    fn is_change(&self, _: &RequestContext) -> bool {
        !self.validate_only
    }

    fn describe(&self, response: &IncrementalAlterConfigsResponse, report: &mut Report<'_>) {
        let results = response.responses.iter();
        let outcomes = Outcomes::new(
            0,
            results.map(|result| ((result.resource_type, &result.resource_name), result.error_code)),
        );
        for resource in &self.resources {
            let outcome = outcomes.get(&(resource.resource_type, &resource.resource_name));
            let (target, name) = config_resource(resource.resource_type, &resource.resource_name);
            let keys = resource.configs.iter().map(|config| {
                let verb = usize::try_from(config.config_operation)
                    .ok()
                    .and_then(|code| CONFIG_OPERATIONS.get(code));
                (outcome, format!("{} {}", verb.unwrap_or(&"alter"), Text(&config.name)))
            });
            report.add_list(&target, &format!("alter configuration of {name}"), keys);
        }
    }
}

impl Audited for UpdateFeaturesRequest {
    fn is_change(&self, _: &RequestContext) -> bool {
        !self.validate_only
    }

    fn describe(&self, response: &UpdateFeaturesResponse, report: &mut Report<'_>) {
        // The updates of a request are applied together or not at all.
        let outcome = Outcome::of(response.error_code);
        let updates = self.feature_updates.iter();
        let updates = updates
            .map(|update| (outcome, format!("{}={}", Text(&update.feature), update.max_version_level)));
        report.add_list(&Target::cluster(Operation::Alter), "update features", updates);
    }
}

fn alter_cluster(report: &mut Report<'_>, error_code: i16, description: std::fmt::Arguments<'_>) {
    report.add(Target::cluster(Operation::Alter), Outcome::of(error_code), description);
}

impl Audited for UnregisterBrokerRequest {
    fn describe(&self, response: &UnregisterBrokerResponse, report: &mut Report<'_>) {
        alter_cluster(report, response.error_code, format_args!("unregister broker {}", self.broker_id));
    }
}

impl Audited for UnregisterControllerRequest {
    fn describe(&self, response: &UnregisterControllerResponse, report: &mut Report<'_>) {
        alter_cluster(
            report,
            response.error_code,
            format_args!("unregister controller {}", self.controller_id),
        );
    }
}

impl Audited for AddRaftVoterRequest {
    fn describe(&self, response: &AddRaftVoterResponse, report: &mut Report<'_>) {
        let outcome = Outcome::of(response.error_code);
        let heading = format!("add voter {} with directory {}", self.voter_id, self.voter_directory_id);
        let listeners = self.listeners.iter();
        let listeners =
            listeners.map(|listener| (outcome, format!("{}:{}", Text(&listener.host), listener.port)));
        report.add_list(&Target::cluster(Operation::Alter), &heading, listeners);
    }
}

impl Audited for RemoveRaftVoterRequest {
    fn describe(&self, response: &RemoveRaftVoterResponse, report: &mut Report<'_>) {
        let (id, directory) = (self.voter_id, self.voter_directory_id);
        alter_cluster(
            report,
            response.error_code,
            format_args!("remove voter {id} with directory {directory}"),
        );
    }
}
