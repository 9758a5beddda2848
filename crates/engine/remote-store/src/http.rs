//! The HTTP clients of object stores, their credential providers, and table catalogs.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use async_trait::async_trait;
use object_store::ClientOptions;
use object_store::client::{
    DnsFuture, DnsResolver, HttpClient, HttpConnector, HttpError, HttpRequest, HttpResponse, HttpService,
    ReqwestConnector,
};
use rand::seq::SliceRandom as _;
use transport::connect::resolve;
use transport::web::proxy_variable;

/// Builds clients that use the node's resolver, and send no request for this machine to a proxy.
#[derive(Clone, Copy, Debug)]
pub struct Connector;

impl HttpConnector for Connector {
    fn connect(&self, options: &ClientOptions) -> object_store::Result<HttpClient> {
        let options = options.clone().with_dns_resolver(Arc::new(Resolver));
        let client = ReqwestConnector::default().connect(&options)?;
        if proxy_variable().is_none() {
            return Ok(client);
        }
        // Only another proxy overrides that of the environment, so this client gets one that applies to no host.
        let options = options.with_proxy_url("http://unused.invalid").with_proxy_excludes("*,0.0.0.0/0,::/0");
        let direct = ReqwestConnector::default().connect(&options)?;
        Ok(HttpClient::new(ProxyBypass { proxied: client, direct }))
    }
}

#[derive(Debug)]
struct Resolver;

impl DnsResolver for Resolver {
    fn resolve(&self, host: &str) -> DnsFuture {
        let host = host.to_owned();
        Box::pin(async move {
            let mut addresses: Vec<_> = resolve(&host, 0).await?.iter().map(SocketAddr::ip).collect();
            // A store's throughput is limited for each of its servers.
            addresses.shuffle(&mut rand::rng());
            Ok(addresses)
        })
    }
}

#[derive(Debug)]
struct ProxyBypass {
    proxied: HttpClient,
    direct: HttpClient,
}

#[async_trait]
impl HttpService for ProxyBypass {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let client = if request.uri().host().is_some_and(is_local) { &self.direct } else { &self.proxied };
        client.execute(request).await
    }
}

/// Returns whether `host` is a loopback or link-local address, or a name for one. Clouds serve a machine's credentials there. A proxy
/// would fetch the credentials of its own machine, or see ours.
fn is_local(host: &str) -> bool {
    match host.trim_matches(['[', ']']).parse::<IpAddr>().map(|address| address.to_canonical()) {
        Ok(IpAddr::V4(address)) => address.is_loopback() || address.is_link_local(),
        Ok(IpAddr::V6(address)) => address.is_loopback() || address.is_unicast_link_local(),
        Err(_) => {
            ["localhost", "metadata.google.internal"].iter().any(|name| host.eq_ignore_ascii_case(name))
        }
    }
}

#[test]
fn only_this_machine_bypasses_the_proxy() {
    assert!(
        ["LOCALHOST", "127.0.0.2", "[::1]", "169.254.0.1", "metadata.google.internal"]
            .into_iter()
            .all(is_local)
    );
    assert!(!["localhost.example", "192.0.2.1", "[2001:db8::1]"].into_iter().any(is_local));
}
