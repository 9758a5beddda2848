//! The configuration changes that a broker handles itself instead of forwarding them.
//!
//! Log levels are local to this process. Changes to another broker's settings, or ones that are invalid for
//! this broker, are rejected here.

use std::collections::HashSet;

use metadata::ConfigResourceKind;
use node::api::Forwarding;
use node::context::RequestContext;
use node::cordons;
use protocol::messages::alter_configs::AlterConfigsRequest;
use protocol::messages::incremental_alter_configs::IncrementalAlterConfigsRequest;
use protocol::{Decoder, Message as _};
use security::acl::Operation;

use super::{alter_configs, disabling_tables, enabling_tiering, incremental_alter_configs};

pub(super) const ALTER: Forwarding = Forwarding {
    is_local: is_local_alter,
    check_local: |context, input| {
        Box::pin(async move {
            disabling_tables::wait_before_forwarding(context, input.clone()).await;
            enabling_tiering::is_refused(context, input).await
        })
    },
    ..Forwarding::ALWAYS
};

pub(super) const INCREMENTAL_ALTER: Forwarding = Forwarding {
    is_local: is_local_incremental_alter,
    after: |context| Box::pin(cordons::recorded(&context.node)),
    ..ALTER
};

fn is_local_alter(context: &RequestContext, mut input: Decoder) -> bool {
    let Ok(request) = AlterConfigsRequest::read(&mut input, context.api_version) else { return false };
    let mut check = LocalCheck::new(context);
    request.resources.iter().any(|resource| {
        let is_refused = || alter_configs::is_refused(context, resource);
        check.is_local(resource.resource_type, &resource.resource_name, is_refused)
    })
}

fn is_local_incremental_alter(context: &RequestContext, mut input: Decoder) -> bool {
    let Ok(request) = IncrementalAlterConfigsRequest::read(&mut input, context.api_version) else {
        return false;
    };
    let mut check = LocalCheck::new(context);
    request.resources.iter().any(|resource| {
        let is_refused = || incremental_alter_configs::is_refused(context, resource);
        check.is_local(resource.resource_type, &resource.resource_name, is_refused)
    })
}

struct LocalCheck {
    own_id: String,
    /// Validation opens the files that the settings name, so it is skipped for a client that the controller
    /// will deny.
    is_authorized: bool,
    /// Whether this broker's settings (false) and the cluster-wide defaults (true) have been validated.
    /// Validation is expensive, and a repeated resource is refused wherever it is handled.
    validated: HashSet<bool>,
}

impl LocalCheck {
    fn new(context: &RequestContext) -> Self {
        Self {
            own_id: context.node.node_id.0.to_string(),
            is_authorized: context.may_on_cluster(Operation::AlterConfigs),
            validated: HashSet::new(),
        }
    }

    fn is_local(&mut self, kind: i8, name: &str, is_refused: impl FnOnce() -> bool) -> bool {
        if kind != ConfigResourceKind::Broker.id() {
            return kind == ConfigResourceKind::BrokerLogger.id();
        }
        (!name.is_empty() && name != self.own_id)
            || (self.is_authorized && self.validated.insert(name.is_empty()) && is_refused())
    }
}
