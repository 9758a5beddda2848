//! The dispatch table: the handler of each API on each kind of listener.

use std::sync::Arc;

use network::connection::Reply;
use node::api::{Api, ApiSpec};
use node::context::RequestContext;
use protocol::{ApiKey, Decoder};

use crate::changes::{self, Routed};
use crate::gate;
use crate::handlers::{self, ServedApis};

#[derive(Debug)]
pub(crate) struct ApiTable {
    apis: Vec<Api>,
    /// For each API key's code, the index in `apis` on broker listeners and on controller listeners.
    indexes: Vec<[Option<usize>; 2]>,
}

impl ApiTable {
    /// Builds the table from the services' APIs and those of the connection itself.
    ///
    /// # Panics
    /// Two services declare the same API for the same kind of listener.
    pub(crate) fn new(mut apis: Vec<Api>) -> Self {
        let served = Arc::new(ServedApis::default());
        apis.extend(handlers::apis(&served));
        served.set(&apis);
        let mut indexes = Vec::new();
        for (index, Api { spec, .. }) in apis.iter().enumerate() {
            let row = row(spec.key);
            indexes.resize(indexes.len().max(row + 1), [None; 2]);
            for on_controller in [false, true].into_iter().filter(|kind| spec.is_served(*kind)) {
                let earlier = indexes[row][usize::from(on_controller)].replace(index);
                assert!(earlier.is_none(), "{} is declared twice", spec.key.name());
            }
        }
        Self { apis, indexes }
    }

    /// Returns the API if a controller listener (`on_controller`) or a broker listener serves it.
    pub(crate) fn spec(&self, key: ApiKey, on_controller: bool) -> Option<&ApiSpec> {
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

    fn get(&self, key: ApiKey, on_controller: bool) -> Option<&Api> {
        self.apis.get(self.indexes.get(row(key))?[usize::from(on_controller)]?)
    }
}

fn row(key: ApiKey) -> usize {
    usize::from(key.code().unsigned_abs())
}
