//! The built-in catalog: the read-only part of Iceberg's REST protocol, on every broker. A table has the ACLs of its topic.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use config::{HttpEndpoint, keys};
use futures_util::future::BoxFuture;
use metadata::TableState;
use node::caller::{Caller, CallerAccess};
use node::http::{Endpoint, EndpointSpec, Request, Response};
use node::newest_image::synchronize;
use parking_lot::Mutex;
use security::acl::{Operation, ResourceType};
use serde_json::{Value as Json, json};
use tokio::sync::{Notify, Semaphore};

use crate::api::API;
use crate::host::Host;
use crate::resources::FILE_BYTES_MAX;

const JSON: &str = "application/json";
static SPEC: EndpointSpec = EndpointSpec {
    name: HttpEndpoint::CATALOG.name,
    request_types: &[JSON],
    response_types: &[JSON],
    body_bytes_max: 1 << 20,
};
const ENDPOINTS: [&str; 6] = [
    "GET /v1/{prefix}/namespaces",
    "GET /v1/{prefix}/namespaces/{namespace}",
    "HEAD /v1/{prefix}/namespaces/{namespace}",
    "GET /v1/{prefix}/namespaces/{namespace}/tables",
    "GET /v1/{prefix}/namespaces/{namespace}/tables/{table}",
    "HEAD /v1/{prefix}/namespaces/{namespace}/tables/{table}",
];
/// Metadata files that are read at a time.
const LOADS_MAX: usize = 2;
/// After this long without a controller, the tables are served as this broker knows them.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(1);

#[derive(Debug)]
pub(crate) struct Catalog {
    host: Arc<Host>,
    is_demanded: Notify,
    pub(crate) url: Mutex<Result<String, String>>,
    loads: Semaphore,
}

impl Catalog {
    pub(crate) fn new(host: &Arc<Host>) -> Self {
        Self {
            host: Arc::clone(host),
            is_demanded: Notify::new(),
            url: Mutex::new(Err("it opens with the first table".to_owned())),
            loads: Semaphore::new(LOADS_MAX),
        }
    }

    pub(crate) fn demand(&self) {
        self.is_demanded.notify_one();
    }

    /// Returns the table if this catalog has it, and the caller may see it.
    fn visible(&self, name: &str, caller: &Caller) -> Option<TableState> {
        let state = self
            .host
            .node
            .image()
            .table(name)
            .filter(|it| !it.is_external && !it.is_dropping && it.metadata_file.is_some())?;
        let access = CallerAccess::new(&self.host.node, caller, API);
        access.allows_quietly(Operation::Describe, (ResourceType::Topic, &state.topic)).then_some(state)
    }

    /// Answers the calls that list.
    fn list(&self, path: &[&str], query: &str, caller: &Caller) -> Response {
        let image = self.host.node.image();
        let tables: Vec<(String, &str)> = image
            .table_names()
            .filter_map(|name| Some((self.visible(name, caller)?.namespace, name)))
            .collect();
        let mut namespaces: BTreeSet<String> =
            tables.iter().map(|(namespace, _)| namespace.clone()).collect();
        namespaces.insert(self.host.node.config.get_str(keys::OTTLA_TABLE_NAMESPACE));
        let has_parent = url::form_urlencoded::parse(query.as_bytes())
            .any(|(name, value)| name == "parent" && !value.is_empty());
        match path {
            [] => ok(
                &json!({ "namespaces": namespaces.iter().filter(|_| !has_parent).map(|name| [name]).collect::<Vec<_>>() }),
            ),
            [namespace, ..] if !namespaces.contains(*namespace) => {
                error(404, "NoSuchNamespaceException", "there is no such namespace")
            }
            [namespace] => ok(&json!({ "namespace": [namespace], "properties": {} })),
            [namespace, "tables"] => {
                let own = tables.iter().filter(|(known, _)| known == namespace);
                ok(
                    &json!({ "identifiers": own.map(|(_, name)| json!({ "namespace": [namespace], "name": name })).collect::<Vec<_>>() }),
                )
            }
            _ => error(404, "NotFoundException", "the catalog has only namespaces and tables"),
        }
    }

    async fn load(&self, namespace: &str, name: &str, caller: &Caller) -> Response {
        let _permit = self.loads.acquire().await;
        let Some(state) = self.visible(name, caller).filter(|state| state.namespace == namespace) else {
            return error(
                404,
                "NoSuchTableException",
                "there is no such table, or it has not committed yet; see `ottla table list`",
            );
        };
        if !CallerAccess::new(&self.host.node, caller, API)
            .allows(Operation::Read, (ResourceType::Topic, &state.topic))
        {
            return error(
                403,
                "ForbiddenException",
                &format!("loading the table needs Read on topic {}", state.topic),
            );
        }
        let url = state.metadata_file.unwrap_or_default();
        let read = async {
            self.host
                .store(state.local_broker)
                .await?
                .read(&url, FILE_BYTES_MAX)
                .await
                .map_err(|error| error.to_string())
        };
        match read.await {
            Ok(metadata) => {
                let head = format!(r#"{{"metadata-location":{},"config":{{}},"metadata":"#, json!(url));
                Response::new(200, [head.as_bytes(), &metadata, b"}"].concat().into())
            }
            Err(reason) => error(503, "ServiceUnavailableException", &reason),
        }
    }
}

impl Endpoint for Catalog {
    fn spec(&self) -> &'static EndpointSpec {
        &SPEC
    }

    fn respond(self: Arc<Self>, request: Request<'_>) -> BoxFuture<'_, Response> {
        let Request { method, target, principal, address, user_agent, listener, .. } = request;
        let caller = Caller { principal, address, client_id: user_agent, listener };
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        Box::pin(async move {
            let path: Vec<&str> = path.split('/').filter(|part| !part.is_empty()).take(8).collect();
            match &path[..] {
                // Java's client reports its scans, whatever the catalog offers.
                ["v1", .., "metrics"] if method == "POST" => Response::new(204, bytes::Bytes::new()),
                _ if method != "GET" => error(
                    406,
                    "UnsupportedOperationException",
                    "this catalog is read-only; use `ottla table`",
                ),
                ["v1", "config"] => ok(&json!({ "defaults": {}, "overrides": {}, "endpoints": ENDPOINTS })),
                ["v1", "namespaces", rest @ ..] => {
                    // The caller may just have flushed the table through another broker.
                    drop(Box::pin(synchronize(&self.host.node, CATCH_UP_TIMEOUT)).await);
                    match rest {
                        [namespace, "tables", table] => Box::pin(self.load(namespace, table, &caller)).await,
                        _ => self.list(rest, query, &caller),
                    }
                }
                _ => error(
                    404,
                    "NotFoundException",
                    "this is an Iceberg REST catalog; see `ottla table connect`",
                ),
            }
        })
    }

    fn error(&self, status: u16, message: &str) -> Response {
        error(status, if status == 401 { "NotAuthorizedException" } else { "BadRequestException" }, message)
    }

    fn demanded(&self) -> BoxFuture<'_, ()> {
        Box::pin(self.is_demanded.notified())
    }

    fn opened(&self, url: Result<String, String>) {
        *self.url.lock() = url;
    }
}

fn ok(body: &Json) -> Response {
    Response::new(200, body.to_string().into())
}

fn error(status: u16, kind: &str, message: &str) -> Response {
    Response { status, ..ok(&json!({ "error": { "message": message, "type": kind, "code": status } })) }
}
