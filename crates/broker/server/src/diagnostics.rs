//! Serves the sections of the private Diagnostics API, on broker and controller listeners.
//!
//! Each section authorizes its caller, as the table of permissions lists. Those of `read_section` run on a blocking
//! thread, so they may read files.

mod applications;
mod charts;

use std::collections::BTreeSet;
use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use console::{Console, SessionAction};
use groups::Groups;
use metric_catalog::dialect::Dialect;
use model::{ApiError, ErrorCode};
use monitoring::{Monitoring, Scraper, Viewer};
use network::file_work;
use node::api::{Api, ApiId, Listeners};
use node::caller::{Caller, CallerAccess};
use node::context::denial;
use node::{Node, clock};
use protocol::diagnostics::{DiagnosticsRequest, DiagnosticsResponse, TIMESTAMPS_SECTION, VERSION};
use security::acl::{CLUSTER_NAME, Operation, ResourceType};
use share::Share;
use tokio::runtime::Handle;
use tokio::sync::Semaphore;

use crate::services::Services;

/// The name of the API in the audit log and in logged denials.
const API: &str = "Diagnostics";
const BODY_BYTES_MAX: usize = 64 << 20;
/// The partitions, members and events in a page of groups, which makes about a megabyte.
const PAGE_ENTRIES_MAX: usize = 2_000;
/// An error message repeats this many characters of an unknown section's name.
const SECTION_CHARS_MAX: usize = 64;

/// Limits the sections that are being built, and so their threads and memory.
static BUILDERS: Semaphore = Semaphore::const_new(2);
/// The same for the sections that read logs, or that a builder of another broker waits for. These must not wait for builders.
static READERS: Semaphore = Semaphore::const_new(2);

/// The section in which brokers ask about each other's console sessions. Its names are an action and a session id.
pub(crate) const SESSION_SECTION: &str = "console-session";

/// The sources of the sections.
#[derive(Debug)]
pub(crate) struct Diagnostics {
    node: Arc<Node>,
    monitoring: Arc<Monitoring>,
    groups: Arc<Groups>,
    share: Arc<Share>,
    console: Arc<OnceLock<Arc<Console>>>,
}

impl Diagnostics {
    pub(crate) fn api(node: &Arc<Node>, services: &Services, console: &Arc<OnceLock<Arc<Console>>>) -> Api {
        let sources = Arc::new(Self {
            node: Arc::clone(node),
            monitoring: Arc::clone(&services.monitoring),
            groups: Arc::clone(&services.groups),
            share: Arc::clone(&services.share),
            console: Arc::clone(console),
        });
        let api = Api::of(&sources, ApiId::Diagnostics, VERSION..=VERSION, |context, input| {
            context.answer_later(input, |context, request| {
                serve(Arc::clone(&context.service), request, Caller::of(&context))
            })
        });
        api.on(Listeners::All)
    }

    async fn jobs(&self, request: &DiagnosticsRequest, caller: &Caller) -> Result<Vec<u8>, ApiError> {
        let Some((group, topics)) = request.names.split_first() else {
            return Err(ApiError::new(ErrorCode::InvalidRequest, "names: expected a group, and then topics"));
        };
        let topics = {
            let access = CallerAccess::new(&self.node, caller, API);
            require(&access, Operation::Describe, (ResourceType::Group, group))?;
            let distinct: BTreeSet<&str> = topics.iter().map(|topic| topic.as_str()).collect();
            let visible = distinct
                .into_iter()
                .filter(|topic| access.allows_quietly(Operation::Describe, (ResourceType::Topic, topic)));
            visible.map(str::to_owned).collect()
        };
        let _permit = BUILDERS.acquire().await;
        charts::json(&self.share.jobs(group, topics).await)
    }

    /// Returns a sealed session of this broker's console, or nothing if it has ended.
    fn console_session(&self, request: &DiagnosticsRequest, caller: &Caller) -> Result<Vec<u8>, ApiError> {
        let access = CallerAccess::new(&self.node, caller, API);
        require(&access, Operation::ClusterAction, (ResourceType::Cluster, CLUSTER_NAME))?;
        // Without an authorizer, only the listener tells a broker from a client.
        if !self.node.is_inter_broker_listener(&caller.listener) {
            return Err(denial(ResourceType::Cluster));
        }
        let invalid =
            || ApiError::new(ErrorCode::InvalidRequest, "names: expected an action and a session id");
        let [action, id] = &*request.names else { return Err(invalid()) };
        let action = SessionAction::from_name(action).ok_or_else(invalid)?;
        Ok(self.console.get().and_then(|console| console.lend_session(id, action)).unwrap_or_default())
    }
}

/// Returns the body of the requested section.
fn read_section(
    sources: &Diagnostics,
    request: &DiagnosticsRequest,
    access: &CallerAccess<'_>,
    runtime: &Handle,
) -> Result<Vec<u8>, ApiError> {
    match request.section.as_str() {
        chart_history::SECTION => charts::traffic(&sources.node, &sources.monitoring, request, access),
        chart_history::LAG_SECTION => charts::lag(&sources.groups, request, access),
        diagnosis::clients::SECTION => charts::json(&applications::clients(&sources.node, request, access)),
        diagnosis::progress::SECTION => {
            charts::json(&applications::progress(&sources.groups, request, access, PAGE_ENTRIES_MAX))
        }
        section @ (groups::INSPECTION_SECTION | groups::LAST_ERRORS_SECTION) => {
            require(access, Operation::ClusterAction, (ResourceType::Cluster, CLUSTER_NAME))?;
            let read =
                if section == groups::INSPECTION_SECTION { groups::inspect } else { groups::last_errors };
            read(&sources.node, &request.names)
                .map_err(|error| ApiError::new(ErrorCode::InvalidRequest, format!("names: {error}")))
        }
        diagnosis::resources::SECTION => charts::json(&applications::resources(&sources.monitoring, access)),
        TIMESTAMPS_SECTION => applications::timestamps(&sources.node, request, access),
        // These name every topic, group and user, so they are for administrators only.
        "metrics" => {
            require(access, Operation::Alter, (ResourceType::Cluster, CLUSTER_NAME))?;
            // A new scraper leaves the rates that Prometheus sees undisturbed.
            let monitoring = Some(&*sources.monitoring);
            let metrics = Scraper::default().scrape(
                Dialect::Kafka,
                &Viewer::Unrestricted,
                monitoring,
                runtime,
                clock::read(),
            );
            check_size(metrics.text_bytes())?;
            Ok(metrics.into_text().into_bytes())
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

async fn serve(
    sources: Arc<Diagnostics>,
    request: DiagnosticsRequest,
    caller: Caller,
) -> DiagnosticsResponse {
    let body = if request.section.as_str() == SESSION_SECTION {
        sources.console_session(&request, &caller)
    } else if request.section.as_str() == diagnosis::jobs::SECTION {
        sources.jobs(&request, &caller).await
    } else {
        let runtime = Handle::current();
        let is_reader = matches!(
            request.section.as_str(),
            groups::INSPECTION_SECTION | groups::LAST_ERRORS_SECTION | TIMESTAMPS_SECTION
        );
        let permit = if is_reader { &READERS } else { &BUILDERS }.acquire().await;
        let read = file_work::run(move || {
            // The thread owns the permit, because it continues if the client disconnects.
            let _permit = permit;
            read_section(&sources, &request, &CallerAccess::new(&sources.node, &caller, API), &runtime)
        });
        read.await
    };
    match body.and_then(|body| check_size(body.len()).map(|()| body)) {
        Ok(body) => DiagnosticsResponse { body: Bytes::from(body), ..DiagnosticsResponse::default() },
        Err(error) => DiagnosticsResponse {
            error_code: error.code.code(),
            error_message: error.message.as_deref().map(Into::into),
            ..DiagnosticsResponse::default()
        },
    }
}

fn check_size(bytes: usize) -> Result<(), ApiError> {
    if bytes <= BODY_BYTES_MAX {
        return Ok(());
    }
    let message = format!("the section has {bytes} bytes, more than the limit of {BODY_BYTES_MAX}");
    Err(ApiError::new(ErrorCode::MessageTooLarge, message))
}
