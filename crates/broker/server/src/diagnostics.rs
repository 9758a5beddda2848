//! Serves the sections of the private Diagnostics API, on broker and controller listeners.
//!
//! Each section authorizes its caller, as `DIAGNOSTICS_PERMISSIONS` lists. It runs on a blocking thread, so it may read files.

mod charts;

use std::sync::Arc;

use bytes::Bytes;
use metrics::dialect::Dialect;
use model::{ApiError, ErrorCode};
use monitoring::Scraper;
use network::file_work;
use node::caller::{Caller, CallerAccess};
use node::clock;
use node::context::denial;
use protocol::diagnostics::{DiagnosticsRequest, DiagnosticsResponse};
use security::acl::{CLUSTER_NAME, Operation, ResourceType};
use tokio::runtime::Handle;
use tokio::sync::Semaphore;

use crate::broker::Broker;

/// The name of the API in the audit log and in logged denials.
const API: &str = "Diagnostics";
const BODY_BYTES_MAX: usize = 64 << 20;
/// An error message repeats this many characters of an unknown section's name.
const SECTION_CHARS_MAX: usize = 64;

/// Limits the sections that are being built, and so their threads and memory.
static BUILDERS: Semaphore = Semaphore::const_new(2);

/// Returns the body of the requested section.
fn read_section(
    broker: &Broker,
    request: &DiagnosticsRequest,
    access: &CallerAccess<'_>,
    runtime: &Handle,
) -> Result<Vec<u8>, ApiError> {
    match request.section.as_str() {
        history::SECTION => charts::traffic(broker, request, access),
        history::LAG_SECTION => charts::lag(broker, request, access),
        // These name every topic, group and user, so they are for administrators only.
        "metrics" => {
            require(access, Operation::Alter, (ResourceType::Cluster, CLUSTER_NAME))?;
            // A new scraper leaves the rates that Prometheus sees undisturbed.
            let monitoring = Some(&*broker.services.monitoring);
            Ok(Scraper::default().scrape(Dialect::Kafka, monitoring, runtime, clock::read()).into_bytes())
        }
        "log" => {
            require(access, Operation::Alter, (ResourceType::Cluster, CLUSTER_NAME))?;
            let lines = logging::recent_lines();
            Ok(lines.split_inclusive('\n').map(config::redact_urls).collect::<String>().into_bytes())
        }
        unknown => {
            let name: String = unknown.chars().take(SECTION_CHARS_MAX).collect();
            Err(ApiError::new(ErrorCode::UnsupportedVersion, format!("this node has no section {name:?}")))
        }
    }
}

/// Checks a permission, logs a denial and audits the decision.
fn require(
    access: &CallerAccess<'_>,
    operation: Operation,
    resource: (ResourceType, &str),
) -> Result<(), ApiError> {
    if access.allows(operation, resource) { Ok(()) } else { Err(denial(resource.0)) }
}

pub(crate) async fn serve(
    broker: Arc<Broker>,
    request: DiagnosticsRequest,
    caller: Caller,
) -> DiagnosticsResponse {
    let runtime = Handle::current();
    let permit = BUILDERS.acquire().await;
    let read = file_work::run(move || {
        // The thread owns the permit, because it continues if the client disconnects.
        let _permit = permit;
        read_section(&broker, &request, &CallerAccess::new(&broker.node, &caller, API), &runtime)
    });
    match read.await.and_then(check_size) {
        Ok(body) => DiagnosticsResponse { body: Bytes::from(body), ..DiagnosticsResponse::default() },
        Err(error) => DiagnosticsResponse {
            error_code: error.code.code(),
            error_message: error.message.as_deref().map(Into::into),
            ..DiagnosticsResponse::default()
        },
    }
}

fn check_size(body: Vec<u8>) -> Result<Vec<u8>, ApiError> {
    if body.len() <= BODY_BYTES_MAX {
        return Ok(body);
    }
    let message = format!("the section has {} bytes, more than the limit of {BODY_BYTES_MAX}", body.len());
    Err(ApiError::new(ErrorCode::MessageTooLarge, message))
}
