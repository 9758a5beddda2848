//! The APIs that belong to the connection and to dispatch rather than to a feature.
#![allow(clippy::needless_pass_by_value, reason = "every handler has the shape that dispatch calls")]

mod api_versions;
mod envelope;
mod sasl_authenticate;
mod sasl_handshake;

use std::sync::{Arc, OnceLock};

use monitoring::ClientTelemetry;
use node::api::{Api, ApiId, ApiSpec, Listeners};
use node::context::ServiceContext;
use protocol::ApiKey;

type Context = ServiceContext<ServedApis>;

/// Every API that the node serves, in the order of their keys. It is filled once all have been declared.
#[derive(Debug)]
pub(crate) struct ServedApis {
    specs: OnceLock<Vec<ApiSpec>>,
    /// Decides which clients are offered the telemetry APIs.
    telemetry: Arc<ClientTelemetry>,
}

impl ServedApis {
    pub(crate) fn new(telemetry: &Arc<ClientTelemetry>) -> Arc<Self> {
        Arc::new(Self { specs: OnceLock::new(), telemetry: Arc::clone(telemetry) })
    }

    pub(crate) fn set(&self, apis: &[Api]) {
        let mut specs: Vec<ApiSpec> = apis.iter().map(|api| api.spec.clone()).collect();
        specs.sort_by_key(|spec| spec.key.index());
        assert!(self.specs.set(specs).is_ok(), "the list is filled once");
    }

    fn iter(&self) -> impl Iterator<Item = &ApiSpec> {
        self.specs.get().into_iter().flatten()
    }

    fn is_forwarded(&self, key: ApiId) -> bool {
        self.iter().any(|spec| spec.key == key && spec.forwarding.is_some())
    }
}

pub(crate) fn apis(served: &Arc<ServedApis>) -> Vec<Api> {
    vec![
        Api::of(served, ApiKey::ApiVersions, api_versions::VERSIONS, |context, input| {
            Ok(api_versions::handle(&context, input))
        })
        .on(Listeners::All),
        Api::new(ApiKey::SaslHandshake, sasl_handshake::VERSIONS, |context, input| {
            context.answer(input, sasl_handshake::handle)
        })
        .on(Listeners::All),
        Api::new(ApiKey::SaslAuthenticate, sasl_authenticate::VERSIONS, |context, input| {
            context.answer(input, sasl_authenticate::handle)
        })
        .on(Listeners::All),
        Api::of(served, ApiKey::Envelope, envelope::VERSIONS, envelope::handle).on(Listeners::Controller),
    ]
}
