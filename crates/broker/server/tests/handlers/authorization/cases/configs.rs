//! Configurations and quotas.

use protocol::messages::alter_configs::{AlterConfigsRequest, AlterConfigsResource, AlterableConfig};
use protocol::messages::describe_client_quotas::DescribeClientQuotasRequest;
use protocol::messages::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};
use protocol::messages::list_config_resources::ListConfigResourcesRequest;
use security::acl::Operation::{AlterConfigs, ClusterAction, DescribeConfigs};
use security::acl::ResourceType::{Cluster, Group, Topic};
use testkit::requests::{ConfigResource, set_configs};

use crate::authorization::case::Case;
use crate::authorization::fixture::set_quota;
use crate::authorization::secured::Listener::{Broker, Controller};

const BROKER_LOGGER: i8 = 8;

pub(super) fn all() -> Vec<Case<'static>> {
    let mut cases = Vec::new();
    for (guard, kind, name, key, value) in [
        (Topic, ConfigResource::Topic, "written", "max.message.bytes", "100000"),
        (Group, ConfigResource::Group, "configured", "share.auto.offset.reset", "earliest"),
        (Cluster, ConfigResource::Broker, "1", "message.max.bytes", "100000"),
        (Cluster, ConfigResource::ClientMetrics, "subscription", "interval.ms", "100000"),
    ] {
        let resource_type = kind as i8;
        cases.extend([
            Case::new(&[(AlterConfigs, guard)], move |_| set_configs(kind, name, &[(key, value)])),
            Case::new(&[(AlterConfigs, guard)], move |_| {
                let configs = vec![new!(AlterableConfig { name: key.into(), value: Some(value.into()) })];
                let resource =
                    new!(AlterConfigsResource { resource_type, resource_name: name.into(), configs });
                new!(AlterConfigsRequest { resources: vec![resource] })
            }),
            Case::new(&[(DescribeConfigs, guard)], move |_| describe(resource_type, name)),
        ]);
    }
    // Log levels are shared by all tests in the process, so this changes none.
    let alter_loggers = |_| {
        let mut request = set_configs(ConfigResource::Broker, "1", &[]);
        request.resources[0].resource_type = BROKER_LOGGER;
        request
    };
    cases.extend([
        Case::new(&[(DescribeConfigs, Cluster)], |_| describe(BROKER_LOGGER, "1")),
        Case::new(&[(AlterConfigs, Cluster)], alter_loggers).on(Broker),
        Case::new(&[(ClusterAction, Cluster)], alter_loggers).on(Controller),
        Case::new(&[(DescribeConfigs, Cluster)], |_| ListConfigResourcesRequest::default()),
        Case::new(&[(DescribeConfigs, Cluster)], |_| DescribeClientQuotasRequest::default()),
        Case::new(&[(AlterConfigs, Cluster)], |_| set_quota("other", "producer_byte_rate", 1e6)),
    ]);
    cases
}

fn describe(resource_type: i8, name: &str) -> DescribeConfigsRequest {
    let resource = new!(DescribeConfigsResource { resource_type, resource_name: name.into() });
    new!(DescribeConfigsRequest { resources: vec![resource] })
}
