//! The dispatch table: the handler of each API on each kind of listener.

#[cfg(test)]
mod manual;

use std::sync::Arc;

use monitoring::ClientTelemetry;
use network::connection::Reply;
use node::api::{Api, ApiId, ApiSpec};
use node::context::RequestContext;
use protocol::Decoder;
use request_gate::changes::{self, Routed};
use request_gate::gate;

use crate::handlers::{self, ServedApis};

#[derive(Debug)]
pub(crate) struct ApiTable {
    apis: Vec<Api>,
    /// For each [`ApiId::index`], the index in `apis` on broker listeners and on controller listeners.
    indexes: Vec<[Option<usize>; 2]>,
}

impl ApiTable {
    /// Builds the table from the services' APIs and those of the connection itself.
    ///
    /// # Panics
    /// Two services declare the same API for the same kind of listener.
    pub(crate) fn new(mut apis: Vec<Api>, telemetry: &Arc<ClientTelemetry>) -> Self {
        let served = ServedApis::new(telemetry);
        apis.extend(handlers::apis(&served));
        served.set(&apis);
        let mut indexes = Vec::new();
        for (index, Api { spec, .. }) in apis.iter().enumerate() {
            let row = usize::from(spec.key.index());
            indexes.resize(indexes.len().max(row + 1), [None; 2]);
            for on_controller in [false, true].into_iter().filter(|kind| spec.is_served(*kind)) {
                let earlier = indexes[row][usize::from(on_controller)].replace(index);
                assert!(earlier.is_none(), "{} is declared twice", spec.key.name());
            }
        }
        Self { apis, indexes }
    }

    /// Returns the API if a controller listener (`on_controller`) or a broker listener serves it.
    pub(crate) fn spec(&self, key: ApiId, on_controller: bool) -> Option<&ApiSpec> {
        self.get(key, on_controller).map(|api| &api.spec)
    }

    /// Authorizes a request whose version is supported, and runs its stage 1 on this node.
    ///
    /// # Errors
    /// The request cannot be decoded.
    pub(crate) fn route(
        self: &Arc<Self>,
        context: RequestContext,
        input: Decoder,
    ) -> protocol::wire::Result<Reply> {
        match changes::of(&context, &input)? {
            None => {
                let (Routed::Denied(reply) | Routed::Handled(reply)) =
                    self.authorize_and_handle(context, input)?;
                Ok(reply)
            }
            Some(change) => {
                let apis = Arc::clone(self);
                change.audit(context, move |context| apis.authorize_and_handle(context, input))
            }
        }
    }

    fn authorize_and_handle(
        &self,
        context: RequestContext,
        input: Decoder,
    ) -> protocol::wire::Result<Routed> {
        if let Some(refused) = gate::refuse(&context, &input)? {
            return Ok(Routed::Denied(refused));
        }
        match self.get(context.api_key, context.on_controller) {
            Some(api) => (api.handler)(context, input).map(Routed::Handled),
            None => Ok(Routed::Handled(Reply::Close(format!("{} is not served", context.api_key.name())))),
        }
    }

    fn get(&self, key: ApiId, on_controller: bool) -> Option<&Api> {
        self.apis.get(self.indexes.get(usize::from(key.index()))?[usize::from(on_controller)]?)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use node::authorization::{OnDenial, permissions};
    use protocol::ApiKey;
    use security::acl::{Operation, ResourceType};

    use super::*;
    use crate::start::test_node::is_served;

    /// APIs whose handlers make the check, because only they know whether the permission is needed.
    const IN_HANDLERS: [ApiKey; 3] =
        [ApiKey::Produce, ApiKey::FindCoordinator, ApiKey::CreateDelegationToken];

    #[test]
    fn every_request_level_permission_is_checked() {
        let is_refused = |api: &ApiKey| {
            permissions(*api).iter().any(|permission| permission.on_denial == OnDenial::Refused)
        };
        let served = ApiKey::ALL.iter().copied().filter(|api| is_served(*api));
        let needed: BTreeSet<ApiKey> = served.filter(is_refused).collect();
        let requested: BTreeSet<ApiKey> = gate::APIS.iter().copied().chain(IN_HANDLERS).collect();
        let forgotten: Vec<_> = needed.difference(&requested).collect();
        assert!(forgotten.is_empty(), "add {forgotten:?} to `gate!` in the access crate");
        assert!(gate::APIS.iter().all(is_refused), "a gated API has no request-level permission");
    }

    #[test]
    fn cve_2026_41115_consumer_group_describe_requires_describe() {
        for api in [ApiKey::ConsumerGroupDescribe, ApiKey::DescribeGroups, ApiKey::ShareGroupDescribe] {
            let operation = node::authorization::operation_on(api, ResourceType::Group);
            assert_eq!(operation, Some(Operation::Describe), "{}", api.name());
        }
    }
}
