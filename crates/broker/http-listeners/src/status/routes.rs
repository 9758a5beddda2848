//! The routes of the HTTP listener.

use std::convert::Infallible;
use std::fmt::Write;
use std::sync::Arc;

use axum::body::Body;
use axum::extract::{Request, State};
use axum::http::{HeaderMap, StatusCode, Uri, header};
use axum::middleware::{self, Next};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use axum::{Extension, Router};
use futures_util::stream;
use metric_catalog::dialect::Dialect;
use metric_catalog::families::Exposition;
use monitoring::Viewer;
use network::file_work;
use node::clock;
use supervisor::Task;
use tokio::runtime::Handle;
use tokio::sync::Semaphore;

use super::{HttpState, health};
use crate::accept::Peer;

const TEXT: &str = "text/plain; charset=utf-8";
const JSON: &str = "application/json";
/// Prometheus' text format.
const METRICS: &str = "text/plain; version=0.0.4; charset=utf-8";
const CLIENTS: &str = "/metrics/clients";

/// Limits concurrent collections, which continue on their threads even if the scraper disconnects.
static COLLECTIONS: Semaphore = Semaphore::const_new(4);

/// Metrics endpoints, one per naming scheme that dashboards expect.
const DIALECTS: &[(&str, Dialect, &str)] = &[
    ("/metrics", Dialect::Kafka, "broker metrics in Prometheus format"),
    ("/metrics/confluent", Dialect::Confluent, "the same, named for Confluent dashboards"),
    (
        "/metrics/strimzi-reporter",
        Dialect::StrimziReporter,
        "the same, named for Strimzi metrics reporter dashboards",
    ),
    ("/metrics/kminion", Dialect::Kminion, "the same, named for kminion dashboards"),
    ("/public_metrics", Dialect::Redpanda, "the same, named for Redpanda dashboards"),
];

/// Path and description of the other endpoints.
const ENDPOINTS: &[(&str, &str)] = &[
    (CLIENTS, "telemetry pushed by clients, if subscribed to"),
    ("/livez", "200 while the process is responsive"),
    ("/readyz", "200 when the broker is ready, otherwise 503 with the reasons"),
    ("/caught-up", "200 when the node is ready and its replicas are in sync"),
    ("/safe-to-stop", "200 when the partitions and the quorum can do without the node"),
];

pub(super) fn router(state: Arc<HttpState>) -> Router {
    let mut router = Router::new();
    for (path, dialect, _) in DIALECTS {
        router = router.route(path, get(|state, viewer| metrics(state, viewer, *dialect)));
    }
    router
        .route("/", get(index))
        .route(CLIENTS, get(clients))
        // This covers only the routes above. Health probes have no credentials.
        .route_layer(middleware::from_fn_with_state(Arc::clone(&state), guard))
        .route("/livez", get(livez))
        .route("/healthz", get(livez))
        .route("/readyz", get(readyz))
        .route("/caught-up", get(caught_up))
        .route("/safe-to-stop", get(safe_to_stop))
        .route_layer(middleware::from_fn_with_state(Arc::clone(&state), check_identity))
        .with_state(state)
}

fn parameters(uri: &Uri) -> form_urlencoded::Parse<'_> {
    form_urlencoded::parse(uri.query().unwrap_or_default().as_bytes())
}

/// Refuses a request whose `node_id` or `cluster_id` parameter names another node, which may have had this port.
async fn check_identity(State(state): State<Arc<HttpState>>, request: Request, next: Next) -> Response {
    let is_other = parameters(request.uri()).any(|(name, id)| match &*name {
        "node_id" => id.parse() != Ok(state.node_id),
        "cluster_id" => state.node().is_some_and(|node| **node.image().cluster_id() != *id),
        _ => false,
    });
    if is_other {
        return answer(
            StatusCode::MISDIRECTED_REQUEST,
            TEXT,
            "another node listens at this address\n".to_owned(),
        );
    }
    next.run(request).await
}

/// Refuses the request, or gives it the extension [`Viewer`].
async fn guard(
    State(state): State<Arc<HttpState>>,
    Extension(peer): Extension<Peer>,
    mut request: Request,
    next: Next,
) -> Response {
    match state.access.viewer(request.headers(), &peer).await {
        Ok(viewer) => {
            request.extensions_mut().insert(viewer);
            next.run(request).await
        }
        Err(denial) => state.access.response(denial),
    }
}

/// Returns whether a probe's response may name partitions and paths.
async fn shows_names(state: &HttpState, headers: &HeaderMap, peer: &Peer) -> bool {
    let Some(node) = state.node() else { return false };
    state.access.viewer(headers, peer).await.is_ok_and(|viewer| viewer.sees_everything(node))
}

async fn index() -> Response {
    let mut text = format!("ottla {}\n\n", env!("CARGO_PKG_VERSION"));
    let dialects = DIALECTS.iter().map(|(path, _, meaning)| (path, meaning));
    for (path, meaning) in dialects.chain(ENDPOINTS.iter().map(|(path, meaning)| (path, meaning))) {
        let _ = writeln!(text, "{path:<26} {meaning}");
    }
    answer(StatusCode::OK, TEXT, text)
}

async fn metrics(
    State(state): State<Arc<HttpState>>,
    Extension(viewer): Extension<Viewer>,
    dialect: Dialect,
) -> Response {
    let runtime = Handle::current();
    collected(state, move |state| {
        let monitoring = state.monitoring.get().map(Arc::as_ref);
        state.scraper.scrape(dialect, &viewer, monitoring, &runtime, clock::read())
    })
    .await
}

async fn clients(State(state): State<Arc<HttpState>>, Extension(viewer): Extension<Viewer>) -> Response {
    collected(state, move |state| {
        let monitoring = state.monitoring.get().map(Arc::as_ref);
        Exposition::from_text(&monitoring::clients(&viewer, monitoring, clock::monotonic()))
    })
    .await
}

/// Runs a slow collection on a blocking thread, and streams its text.
async fn collected(
    state: Arc<HttpState>,
    collect: impl FnOnce(&HttpState) -> Exposition + Send + 'static,
) -> Response {
    let (permit, shared) = (COLLECTIONS.acquire().await, Arc::clone(&state));
    match file_work::begin(Task::isolated("metrics-scrape"), move || (collect(&shared), permit)).await {
        // The permit also limits the scrapes that wait for memory.
        Ok((text, _permit)) => {
            let held = match state.scrape_memory.get() {
                Some(memory) => memory.hold(text.heap_bytes()).await,
                None => None,
            };
            let length = [(header::CONTENT_LENGTH, text.text_bytes())];
            let chunks = text.map(move |chunk| {
                let _held = &held;
                Ok::<_, Infallible>(chunk)
            });
            ([(header::CONTENT_TYPE, METRICS)], length, Body::from_stream(stream::iter(chunks)))
                .into_response()
        }
        Err(error) => {
            tracing::error!(%error, "failed to collect metrics");
            answer(StatusCode::INTERNAL_SERVER_ERROR, TEXT, error.to_string())
        }
    }
}

async fn livez() -> Response {
    answer(StatusCode::OK, TEXT, "ok\n".to_owned())
}

async fn readyz(
    State(state): State<Arc<HttpState>>,
    Extension(peer): Extension<Peer>,
    headers: HeaderMap,
) -> Response {
    let node = state.node();
    let shows_paths = shows_names(&state, &headers, &peer).await;
    outcome("ready", (health::reasons(node, shows_paths), health::warnings(node, shows_paths)))
}

async fn caught_up(
    State(state): State<Arc<HttpState>>,
    Extension(peer): Extension<Peer>,
    headers: HeaderMap,
    uri: Uri,
) -> Response {
    let shows_names = shows_names(&state, &headers, &peer).await;
    let mut unready = health::reasons(state.node(), shows_names);
    let needs_quorum = !parameters(&uri).any(|(name, value)| name == "quorum" && value == "optional");
    unready.retain(|reason| needs_quorum || reason != health::NO_CONTROLLER);
    let verdict = match state.shared_node().filter(|_| unready.is_empty()) {
        Some(node) if !needs_quorum => {
            state.restarts.caught_up_or_without_quorum(node).await.render(shows_names)
        }
        Some(node) => state.restarts.caught_up(node).await.render(shows_names),
        None => (unready, Vec::new()),
    };
    outcome("caught_up", verdict)
}

async fn safe_to_stop(
    State(state): State<Arc<HttpState>>,
    Extension(peer): Extension<Peer>,
    headers: HeaderMap,
) -> Response {
    let shows_names = shows_names(&state, &headers, &peer).await;
    let verdict = match state.shared_node() {
        Some(node) => state.restarts.safe_to_stop(node).await.render(shows_names),
        // A node that cannot finish starting must be able to restart.
        None => (Vec::new(), vec!["the node is starting, and serves no partitions yet".to_owned()]),
    };
    outcome("safe_to_stop", verdict)
}

/// Builds the response of a check, which passes if there are no reasons. `field` names the result in the body.
fn outcome(field: &str, (reasons, warnings): (Vec<String>, Vec<String>)) -> Response {
    let status = if reasons.is_empty() { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE };
    let mut body = serde_json::json!({ field: reasons.is_empty(), "reasons": reasons });
    if !warnings.is_empty() {
        body["warnings"] = warnings.into();
    }
    answer(status, JSON, body.to_string() + "\n")
}

fn answer(status: StatusCode, content_type: &'static str, body: String) -> Response {
    (status, [(header::CONTENT_TYPE, content_type)], body).into_response()
}
