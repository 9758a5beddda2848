//! Hosts the HTTP API for records and jobs (`ottla.rest.listener`), which is an ordinary client of this broker.

use std::io;
use std::pin::Pin;
use std::sync::{Arc, OnceLock};

use client::ClientOptions;
use config::{Config, HttpEndpoint, Listener, Secret};
use connection_auth::user_and_password;
use console::AccessControl as _;
use futures_util::future::BoxFuture;
use http_listeners::bind::BoundListener;
use metric_catalog::families::Families;
use metric_catalog::{Collector, catalog};
use network::memory::{Account, Kind};
use network::peer::{BearerLogin, PeerLogin, PeerSecurity, TokenSource};
use network::tls::ClientTls;
use node::Node;
use node::http::{ANY_BUT_FORMS, Credentials, Endpoint, EndpointSpec, Request, Response};
use node::service::Service;
use rest::{Api, Bootstrap, Caller, Host, Login};
use security::Mechanism;
use storage::fs::serving::run_blocking;
use timebase::Now;

use crate::introduction::Tickets;
use crate::own_client::{self, BrokerAccess};

static SPEC: EndpointSpec = EndpointSpec {
    name: HttpEndpoint::REST.name,
    request_types: &[rest::JSON, "application/octet-stream", ANY_BUT_FORMS],
    response_types: rest::RESPONSE_TYPES,
    body_bytes_max: rest::BODY_BYTES_MAX,
};

#[derive(Debug)]
pub(crate) struct RestApi {
    host: Arc<BrokerHost>,
    /// Set by the first request.
    api: OnceLock<Api>,
}

#[derive(Debug)]
struct BrokerHost {
    node: Arc<Node>,
    access: BrokerAccess,
    account: Arc<Account>,
    listeners: OnceLock<Vec<BoundListener>>,
    /// Set once it has loaded.
    tls: OnceLock<Option<Arc<ClientTls>>>,
}

impl RestApi {
    pub(crate) fn new(node: &Arc<Node>, tickets: &Arc<Tickets>) -> Arc<Self> {
        let host = BrokerHost {
            node: Arc::clone(node),
            access: BrokerAccess::new(node, tickets),
            account: Account::new(node.connections.budget()),
            listeners: OnceLock::new(),
            tls: OnceLock::new(),
        };
        Arc::new(Self { host: Arc::new(host), api: OnceLock::new() })
    }

    /// Receives the addresses of the Kafka listeners, before the first request.
    pub(crate) fn attach(&self, listeners: &[BoundListener]) {
        self.host.listeners.get_or_init(|| listeners.to_vec());
    }

    fn api(&self) -> &Api {
        self.api.get_or_init(|| Api::new(Arc::clone(&self.host) as _))
    }
}

impl Service for RestApi {
    fn endpoint(self: Arc<Self>) -> Option<Arc<dyn Endpoint>> {
        Some(self)
    }

    fn collector(self: Arc<Self>) -> Option<Box<dyn Collector>> {
        Some(Box::new(RequestCollector(self)))
    }
}

impl Endpoint for RestApi {
    fn spec(&self) -> &'static EndpointSpec {
        &SPEC
    }

    fn respond(self: Arc<Self>, request: Request<'_>) -> BoxFuture<'_, Response> {
        let Request { method, target, body, content_type, accept, principal, credentials, address, .. } =
            request;
        let login =
            credentials.map(|Credentials { mechanism, text, expires }| Login { mechanism, text, expires });
        Box::pin(async move {
            let caller = Caller { principal: &principal, address, login };
            let request = rest::Request { caller, method, target, content_type, accept, body };
            converted(self.api().respond(request).await)
        })
    }

    fn error(&self, status: u16, message: &str) -> Response {
        converted(self.api().refusal(status, message))
    }
}

fn converted(rest::Response { status, media_type, headers, body }: rest::Response) -> Response {
    Response { status, body, media_type: Some(media_type), headers }
}

impl Host for BrokerHost {
    fn bootstrap(&self, caller: &Caller<'_>) -> Result<Bootstrap, String> {
        let listener = kafka_listener(&self.node.config).ok_or("there is no broker listener")?;
        let bound = self.listeners.get().into_iter().flatten().find(|bound| *bound.name == *listener.name);
        let bound = bound.ok_or_else(|| format!("listener {} is not open", listener.name))?;
        let tls = match self.tls.get() {
            Some(tls) => tls,
            None if !listener.protocol.has_tls() => &None,
            None => {
                let live = &self.node.live;
                let loaded = run_blocking(|| own_client::tls(&live.listeners_config(), &listener))?;
                self.tls.get_or_init(|| {
                    live.client_tls.lock().extend(loaded.clone());
                    loaded
                })
            }
        };
        let security = PeerSecurity {
            tls: tls.clone(),
            login: caller.login.map(peer_login).transpose()?.map(Arc::new),
            introducer: self.access.introducer(caller.principal, caller.address),
            refusal: None,
        };
        let (host, port) = own_client::bootstrap(bound, listener.protocol.has_tls());
        let options = ClientOptions { security, ..ClientOptions::new(&host, port) };
        Ok(Bootstrap { options, advertised: (bound.host.to_string(), bound.port) })
    }

    fn needs_addresses(&self) -> bool {
        self.access.needs_addresses()
    }

    /// A quarter of the handlers' share. With the API's caches and the console's half, that leaves room for their Kafka requests.
    fn memory_bytes_max(&self) -> usize {
        self.account.budget().share_bytes(Kind::Handlers) / 4
    }

    fn count_memory(&self, bytes: usize) -> Box<dyn Send + Sync> {
        Box::new(self.account.reservation(Kind::Handlers).with_allocated(bytes))
    }
}

/// Returns the listener through which the API reaches the brokers. Anonymous callers have the same permissions on all, and a plaintext
/// inter-broker listener needs no truststore.
fn kafka_listener(config: &Config) -> Option<Listener> {
    let of_callers = HttpEndpoint::REST.security_listener(config)?;
    let inter_broker = config.inter_broker_listener_name();
    let is_usable = |listener: &Listener| {
        listener.name.eq_ignore_ascii_case(&inter_broker)
            && !listener.protocol.has_tls()
            && !listener.protocol.has_sasl()
    };
    let plaintext = config.broker_listeners().into_iter().find(is_usable);
    plaintext.filter(|_| !of_callers.protocol.has_sasl()).or(Some(of_callers))
}

fn peer_login(Login { mechanism, text, .. }: Login<'_>) -> Result<PeerLogin, &'static str> {
    if mechanism == Mechanism::OAuthBearer {
        let tokens = Arc::new(CallersToken(Secret(text.to_owned())));
        return Ok(PeerLogin::Bearer(BearerLogin { tokens, extensions: Vec::new() }));
    }
    let (user, password) = user_and_password(text).ok_or("the credentials are malformed")?;
    Ok(PeerLogin::Password { mechanism, user, password: Secret(password) })
}

#[derive(Debug)]
struct CallersToken(Secret);

impl TokenSource for CallersToken {
    fn token(&self) -> Pin<Box<dyn Future<Output = io::Result<Secret>> + Send + '_>> {
        Box::pin(async { Ok(self.0.clone()) })
    }
}

#[derive(Debug)]
struct RequestCollector(Arc<RestApi>);

impl Collector for RequestCollector {
    fn collect(&mut self, _: Now, families: &mut Families) {
        for ((status, operation), count) in self.0.api.get().map_or_default(Api::counts) {
            families.set(catalog::REST_REQUESTS, &[operation, &status.to_string()], count);
        }
    }
}
