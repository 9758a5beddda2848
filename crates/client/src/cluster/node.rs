//! One broker's connections and version negotiation.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use model::ErrorCode;
use parking_lot::Mutex;
use protocol::header::{decode_response, encode_request};
use protocol::messages::api_versions::{ApiVersion, ApiVersionsRequest, ApiVersionsResponse};
use protocol::schema_registry::{SCHEMA_REGISTRY_API_KEY, Support};
use protocol::{FeatureLevel, Request};
use tokio::sync::OnceCell;
use transport::peer::{PeerClient, PeerError, PeerOptions};

use super::CallOptions;
use super::erased_request::{ErasedRequest, PendingRequest};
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
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Lane {
    Quick,
    /// Fetches and group joins.
    Waiting,
    /// One of the further connections on which a copy fetches backlogs.
    Backlog(usize),
}

#[derive(Debug)]
pub(super) struct Node {
    quick: PeerClient,
    waiting: PeerClient,
    backlog: Mutex<BTreeMap<usize, Arc<PeerClient>>>,
    versions: OnceCell<ApiVersionsResponse>,
    /// The private APIs that the broker has said that it serves. A refusal is not kept, because an upgrade ends it.
    private_apis: Mutex<BTreeSet<i16>>,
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
            backlog: Mutex::default(),
            versions: OnceCell::new(),
            private_apis: Mutex::default(),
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

    /// Checks that the node serves a private API, which it has from `level` on. Others close the connection when they receive it.
    async fn check_private_api(
        &self,
        (key, api): (i16, &'static str),
        level: FeatureLevel,
    ) -> Result<(), ClientError> {
        let has_tags = |known: &ApiVersion| {
            known.api_key == API_VERSIONS_KEY && known.max_version >= TAGGED_API_VERSIONS
        };
        let mut response = ApiVersionsResponse::default();
        if self.versions().await?.api_keys.iter().any(has_tags) {
            let mut request = versions_request();
            FeatureLevel::ask(&mut request);
            let sent = self.quick.send(TAGGED_API_VERSIONS, &request).await;
            response = sent.map_err(|error| ClientError::from_peer_error(error, self.address()))?;
        }
        if key == SCHEMA_REGISTRY_API_KEY {
            self.check_registry(Support::of(&response))?;
        } else if FeatureLevel::of(&response) < level {
            return Err(ClientError::UnsupportedVersion {
                api,
                address: self.address().to_owned(),
                theirs: None,
            });
        }
        self.private_apis.lock().insert(key);
        Ok(())
    }

    fn check_registry(&self, support: Support) -> Result<(), ClientError> {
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
        let mut theirs = self.versions_of(api.key).await?;
        if let Some(level) = FeatureLevel::of_api(api.key) {
            if !self.private_apis.lock().contains(&api.key) {
                Box::pin(self.check_private_api((api.key, api.name), level)).await?;
            }
            theirs = Some((api.version_min, api.version_max));
        }
        let (min, max) = theirs.unwrap_or((0, -1));
        let backlog;
        let client = match call_options.lane {
            Lane::Quick => &self.quick,
            Lane::Waiting => &self.waiting,
            Lane::Backlog(number) => {
                let new = || Arc::new(PeerClient::new(self.waiting.options().clone()));
                backlog = Arc::clone(self.backlog.lock().entry(number).or_insert_with(new));
                &*backlog
            }
        };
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

    /// See [`Cluster::send_in_order`](super::Cluster::send_in_order).
    pub(super) async fn send_in_order<Q: Request + 'static>(
        &self,
        request: &Q,
    ) -> Result<BoxFuture<'static, Result<Q::Response, ClientError>>, ClientError> {
        let (api, address) = (PendingRequest::new(request).api(), self.address().to_owned());
        let theirs = self.versions_of(api.key).await?;
        let Some((_, max)) = theirs.filter(|(min, max)| *min <= api.version_max && *max >= api.version_min)
        else {
            return Err(ClientError::UnsupportedVersion { api: api.name, address, theirs });
        };
        let version = max.min(api.version_max);
        let failed = move |error: PeerError| ClientError::from_peer_error(error, &address);
        let encode =
            |correlation_id, client_id: &str| encode_request(request, version, correlation_id, client_id);
        let frame = self.quick.send_in_order(&encode).await.map_err(&failed)?;
        Ok(Box::pin(async move {
            frame.await.and_then(|frame| Ok(decode_response::<Q>(frame, version)?)).map_err(failed)
        }))
    }

    /// Returns the lowest and the highest version that the broker has of an API.
    async fn versions_of(&self, key: i16) -> Result<Option<(i16, i16)>, ClientError> {
        let api = self.versions().await?.api_keys.iter().find(|known| known.api_key == key);
        Ok(api.map(|api| (api.min_version, api.max_version)))
    }
}

fn versions_request() -> ApiVersionsRequest {
    ApiVersionsRequest {
        client_software_name: "ottla".into(),
        client_software_version: env!("CARGO_PKG_VERSION").into(),
        ..ApiVersionsRequest::default()
    }
}
