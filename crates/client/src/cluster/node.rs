//! One broker's connections and version negotiation.

use std::time::Duration;

use model::ErrorCode;
use protocol::balancing::{self, BALANCING_API_KEY};
use protocol::diagnostics::{self, DIAGNOSTICS_API_KEY};
use protocol::messages::api_versions::{ApiVersionsRequest, ApiVersionsResponse};
use protocol::mirroring::{self, MIRRORING_API_KEY};
use protocol::schema_registry::{self, SCHEMA_REGISTRY_API_KEY, Support};
use protocol::tables::{self, TABLES_API_KEY};
use tokio::sync::OnceCell;
use transport::peer::{PeerClient, PeerError, PeerOptions};

use super::CallOptions;
use super::erased_request::ErasedRequest;
use crate::ClientError;
use crate::ClientOptions;
use crate::metadata::cut_off_query;

/// ApiVersions versions to try, newest first. A broker that does not support the requested one responds in
/// version 0.
const API_VERSIONS_TRIED: [i16; 3] = [4, 3, 0];
const API_VERSIONS_KEY: i16 = 18;
/// The first version of ApiVersions with tagged fields.
const TAGGED_API_VERSIONS: i16 = 3;
/// Time limit for opening a connection, as in the Java client. TLS and SASL take several round trips, and a busy or distant broker needs seconds.
const SETUP_TIMEOUT: Duration = Duration::from_secs(10);

/// Selects a connection. A broker answers a connection's requests in order, so requests that may block use a
/// separate one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Lane {
    Quick,
    /// Fetches and group joins.
    Waiting,
}

#[derive(Debug)]
pub(super) struct Node {
    quick: PeerClient,
    waiting: PeerClient,
    versions: OnceCell<ApiVersionsResponse>,
    /// Set once the broker has said that it serves the schema registry. A refusal is not kept: an upgrade ends it.
    has_registry: OnceCell<()>,
    /// The same for the Diagnostics API.
    has_diagnostics: OnceCell<()>,
    /// The same for the Balancing API.
    has_balancing: OnceCell<()>,
    /// The same for the Mirroring API.
    has_mirroring: OnceCell<()>,
    /// The same for the Tables API.
    has_tables: OnceCell<()>,
}

impl Node {
    /// Does not connect yet.
    pub(super) fn new(options: &ClientOptions, host: &str, port: u16) -> Self {
        let options = PeerOptions {
            setup_timeout: SETUP_TIMEOUT.min(options.request_timeout),
            request_timeout: options.request_timeout,
            security: options.security.clone(),
            // Callers enforce their own limits, and would not retry a request that this one rejected.
            in_flight_max: usize::MAX,
            ..PeerOptions::new(host, port, &options.client_id)
        };
        Self {
            quick: PeerClient::new(options.clone()),
            waiting: PeerClient::new(options),
            versions: OnceCell::new(),
            has_registry: OnceCell::new(),
            has_diagnostics: OnceCell::new(),
            has_balancing: OnceCell::new(),
            has_mirroring: OnceCell::new(),
            has_tables: OnceCell::new(),
        }
    }

    pub(super) fn is_at(&self, host: &str, port: u16) -> bool {
        let options = self.quick.options();
        options.port == port && options.host.eq_ignore_ascii_case(host)
    }

    pub(super) fn address(&self) -> &str {
        self.quick.address()
    }

    pub(super) async fn versions(&self) -> Result<&ApiVersionsResponse, ClientError> {
        self.versions.get_or_try_init(|| self.ask_versions()).await
    }

    /// Sends ApiVersions with the tagged field that `ask` adds. Returns `None` if the broker is too old for tagged fields.
    async fn ask_for_support(
        &self,
        ask: fn(&mut ApiVersionsRequest),
    ) -> Result<Option<ApiVersionsResponse>, ClientError> {
        let api_versions =
            self.versions().await?.api_keys.iter().find(|known| known.api_key == API_VERSIONS_KEY);
        if api_versions.is_none_or(|known| known.max_version < TAGGED_API_VERSIONS) {
            return Ok(None);
        }
        let mut request = versions_request();
        ask(&mut request);
        let response = self.quick.send(TAGGED_API_VERSIONS, &request).await;
        response.map(Some).map_err(|error| ClientError::from_peer_error(error, self.address()))
    }

    /// Checks that the node serves a private API. Others close the connection when they receive it.
    async fn check_private_api(
        &self,
        api: &'static str,
        ask: fn(&mut ApiVersionsRequest),
        is_supported: fn(&ApiVersionsResponse) -> bool,
    ) -> Result<(), ClientError> {
        if self.ask_for_support(ask).await?.as_ref().is_some_and(is_supported) {
            return Ok(());
        }
        let address = self.address().to_owned();
        Err(ClientError::UnsupportedVersion { api, address, theirs: None })
    }

    /// Checks that the broker serves the schema registry's private API. Others close the connection when they receive it.
    async fn check_registry(&self) -> Result<(), ClientError> {
        let response = self.ask_for_support(schema_registry::ask_for_support).await?;
        let support = response.as_ref().map_or(Support::Absent, Support::of);
        let reason = match support {
            Support::Clients => return Ok(()),
            Support::BrokersOnly => "has its schema registry turned off (ottla.registry.listener=none)",
            _ => "has no built-in schema registry",
        };
        let (message, what) =
            (Some(format!("the broker at {} {reason}", self.address())), "schema registry".to_owned());
        Err(ClientError::Refused { code: ErrorCode::UnsupportedVersion, message, what })
    }

    async fn ask_versions(&self) -> Result<ApiVersionsResponse, ClientError> {
        let request = ApiVersionsRequest { unknown_tags: cut_off_query(), ..versions_request() };
        let mut failed = None;
        for version in API_VERSIONS_TRIED {
            match self.quick.send(version, &request).await {
                Ok(response) if response.error_code == 0 => return Ok(response),
                Ok(response) => {
                    let what = || format!("{}: ApiVersions", self.address());
                    failed = ClientError::check(response.error_code, None, what).err();
                }
                // The response may be in a different version than the request.
                Err(PeerError::Protocol(error)) => {
                    failed = Some(ClientError::Invalid(format!(
                        "{}: the response is not from a Kafka broker: {error}",
                        self.address()
                    )));
                }
                Err(error) => return Err(ClientError::from_peer_error(error, self.address())),
            }
        }
        Err(failed.unwrap_or_else(|| ClientError::Invalid(format!("{} sent no response", self.address()))))
    }

    /// Sends in the highest version that both sides support, that `call_options` allows, and that has every field that
    /// is set.
    pub(super) async fn send(
        &self,
        call_options: CallOptions,
        erased_request: &mut dyn ErasedRequest,
    ) -> Result<(), ClientError> {
        let api = erased_request.api();
        let versions = self.versions().await?;
        let theirs = versions.api_keys.iter().find(|known| known.api_key == api.key);
        let mut theirs = theirs.map(|api| (api.min_version, api.max_version));
        if api.key == SCHEMA_REGISTRY_API_KEY {
            self.has_registry.get_or_try_init(|| Box::pin(self.check_registry())).await?;
            theirs = Some((schema_registry::VERSION, schema_registry::VERSION));
        } else if api.key == DIAGNOSTICS_API_KEY {
            let (ask, is_supported) = (diagnostics::ask_for_support, diagnostics::is_supported);
            let check = || Box::pin(self.check_private_api(api.name, ask, is_supported));
            self.has_diagnostics.get_or_try_init(check).await?;
            theirs = Some((diagnostics::VERSION, diagnostics::VERSION));
        } else if api.key == BALANCING_API_KEY {
            let (ask, is_supported) = (balancing::ask_for_support, balancing::is_supported);
            let check = || Box::pin(self.check_private_api(api.name, ask, is_supported));
            self.has_balancing.get_or_try_init(check).await?;
            theirs = Some((balancing::VERSION, balancing::VERSION));
        } else if api.key == MIRRORING_API_KEY {
            let (ask, is_supported) = (mirroring::ask_for_support, mirroring::is_supported);
            let check = || Box::pin(self.check_private_api(api.name, ask, is_supported));
            self.has_mirroring.get_or_try_init(check).await?;
            theirs = Some((mirroring::VERSION, mirroring::VERSION));
        } else if api.key == TABLES_API_KEY {
            let check =
                || Box::pin(self.check_private_api(api.name, tables::ask_for_support, tables::is_supported));
            self.has_tables.get_or_try_init(check).await?;
            theirs = Some((tables::VERSION, tables::VERSION));
        }
        let (min, max) = theirs.unwrap_or((0, -1));
        let client = if call_options.lane == Lane::Quick { &self.quick } else { &self.waiting };
        for version in
            (min.max(api.version_min)..=max.min(api.version_max).min(call_options.version_max)).rev()
        {
            let encode =
                |correlation_id, client_id: &str| erased_request.encode(version, correlation_id, client_id);
            let frame = client.exchange(call_options.timeout, &encode).await;
            match frame.and_then(|frame| Ok(erased_request.answer(frame, version)?)) {
                Err(PeerError::Protocol(protocol::Error::NotInVersion { .. })) => {}
                answered => {
                    return answered.map_err(|error| ClientError::from_peer_error(error, self.address()));
                }
            }
        }
        Err(ClientError::UnsupportedVersion { api: api.name, address: self.address().to_owned(), theirs })
    }
}

fn versions_request() -> ApiVersionsRequest {
    ApiVersionsRequest {
        client_software_name: "ottla".into(),
        client_software_version: env!("CARGO_PKG_VERSION").into(),
        ..ApiVersionsRequest::default()
    }
}
