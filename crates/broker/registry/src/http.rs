//! The registry as an HTTP endpoint, which its `Service::endpoint` offers to `server`.

use std::sync::Arc;

use config::HttpEndpoint;
use futures_util::future::BoxFuture;
use node::http::{Endpoint, EndpointSpec, Request, Response};
use schema_store::{BODY_BYTES_MAX, Error};

use crate::{Caller, Registry};

const V1: &str = "application/vnd.schemaregistry.v1+json";
const UNVERSIONED: &str = "application/vnd.schemaregistry+json";
const JSON: &str = "application/json";

static SPEC: EndpointSpec = EndpointSpec {
    name: HttpEndpoint::REGISTRY.name,
    request_types: &[V1, UNVERSIONED, JSON, "application/octet-stream"],
    response_types: &[V1, UNVERSIONED, JSON],
    body_bytes_max: BODY_BYTES_MAX,
};

impl Endpoint for Registry {
    fn spec(&self) -> &'static EndpointSpec {
        &SPEC
    }

    fn respond(self: Arc<Self>, request: Request<'_>) -> BoxFuture<'_, Response> {
        let Request { method, target, body, principal, address, user_agent, listener, .. } = request;
        let caller = Caller { principal, address, client_id: user_agent, listener };
        Box::pin(async move {
            let response = self.call(method, target, body, caller).await;
            Response::new(response.status, response.body)
        })
    }

    fn error(&self, status: u16, message: &str) -> Response {
        let response = schema_store::Response::from(Error::new(status.into(), message));
        Response::new(response.status, response.body)
    }
}
