//! `ottla health`: one line and an exit code, for container health checks. No shell and no curl is needed.

use std::io::{self, Read, Write};
use std::net::{TcpStream, ToSocketAddrs};
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use clap::Args;
use client::{Cluster, Topics};
use commands::{Connection, parse_span};
use config::listeners::host_and_port;
use config::{Config, Origin, keys, redact_urls};
use logging::output::answer;
use protocol::header::end_frame;
use protocol::messages::api_versions::{ApiVersionsRequest, ApiVersionsResponse};
use protocol::{ApiKey, Decoder, Encoder, Message, RequestHeader, ResponseHeader};
use storage::fs::RealFs;
use storage::meta_properties::{META_PROPERTIES, MetaProperties};
use tokio::time::Instant;
use transport::web::{WebAddress, WebResponse};

use super::{ConfigArgs, EXIT_FAILED, report};

/// Maximum response size.
const RESPONSE_BYTES_MAX: u64 = 1 << 20;
/// The first version of ApiVersions that names the expected node (KIP-1242).
const IDENTIFYING_VERSION: i16 = 5;
/// Pause between two attempts of `--wait`.
const RETRY_INTERVAL: Duration = Duration::from_millis(200);
/// The options that select the Kafka protocol instead of the HTTP listener.
const CLIENT_OPTIONS: [&str; 4] = ["brokers", "properties", "command_config", "profile"];

// The client options are declared again because `--config` is the node's file here. The environment and the current profile
// are not read unless a client option is given: they must not turn a node's probe into one of another cluster.
#[derive(Args, Debug)]
pub(super) struct HealthArgs {
    /// Check that the node is ready, its replicas are in sync, and it votes if it is a voter; run it after a restart
    #[arg(long, conflicts_with_all = CLIENT_OPTIONS)]
    caught_up: bool,
    /// Check that no partition would fall below min.insync.replicas and the quorum keeps its majority; run it before a restart
    #[arg(long, conflicts_with = "caught_up", conflicts_with_all = CLIENT_OPTIONS)]
    safe_to_stop: bool,
    /// Repeat the check until it passes, for at most this long
    #[arg(long, value_name = "TIME", value_parser = parse_span)]
    wait: Option<Duration>,
    /// Query this HTTP listener [default: ottla.metrics.listener, or else the first Kafka listener]
    #[arg(long, value_name = "URL", conflicts_with_all = CLIENT_OPTIONS)]
    url: Option<String>,
    /// Query these Kafka listeners instead, until one responds
    #[arg(short, long, visible_aliases = ["bootstrap", "bootstrap-server"], value_name = "HOST:PORT,…")]
    brokers: Option<String>,
    /// Connect as a client, with TLS and SASL, using this setting; repeatable
    #[arg(short = 'X', value_name = "KEY=VALUE")]
    properties: Vec<String>,
    /// Connect as a client, using this client.properties file
    #[arg(long, value_name = "FILE")]
    command_config: Option<PathBuf>,
    /// Connect as a client, using this connection profile
    #[arg(short, long, value_name = "NAME")]
    profile: Option<String>,
    /// How long to wait for each step
    #[arg(long, value_name = "TIME", default_value = "5s", value_parser = parse_span)]
    timeout: Duration,
    /// The same in milliseconds
    #[arg(long, value_name = "MS", conflicts_with = "timeout")]
    timeout_ms: Option<u64>,
    #[command(flatten)]
    config: ConfigArgs,
}

/// The question that the command answers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Check {
    Ready,
    CaughtUp,
    SafeToStop,
}

impl Check {
    fn route(self) -> &'static str {
        match self {
            Self::Ready => "readyz",
            Self::CaughtUp => "caught-up",
            Self::SafeToStop => "safe-to-stop",
        }
    }

    /// Returns whether `body` is a node's positive answer. Another server may answer any path with 200.
    fn is_confirmed_by(self, body: &str) -> bool {
        let field = match self {
            Self::Ready => return true,
            Self::CaughtUp => "caught_up",
            Self::SafeToStop => "safe_to_stop",
        };
        serde_json::from_str::<serde_json::Value>(body).is_ok_and(|body| body[field] == true)
    }

    fn result(self) -> &'static str {
        match self {
            Self::Ready => "healthy",
            Self::CaughtUp => "caught up",
            Self::SafeToStop => "safe to stop",
        }
    }
}

/// Where and how the command asks.
enum Target {
    Client(Connection),
    /// Kafka listeners, separated by commas.
    Kafka(String, Identity),
    Http(String, WebAddress),
}

/// The node that must answer, as far as that is known. Another node may have taken its port.
#[derive(Default)]
struct Identity {
    node_id: Option<i32>,
    cluster_id: Option<String>,
}

impl Identity {
    /// Reads the ids from the node's data directory. If that is not possible, only a configured `node.id` is known.
    fn of(config: &Config) -> Self {
        let path = config.metadata_log_dir().join(META_PROPERTIES);
        match MetaProperties::load(&RealFs::default(), &path) {
            Ok(Some(stored)) => Self { node_id: Some(stored.node_id.0), cluster_id: Some(stored.cluster_id) },
            _ if matches!(config.origin(keys::NODE_ID), Origin::Default | Origin::Place) => Self::default(),
            _ => Self { node_id: Some(config.node_id()), cluster_id: None },
        }
    }

    /// Returns the query of a URL, with its `?`. A cluster id that would need escaping is left out.
    fn query(&self) -> String {
        let is_plain =
            |id: &&String| id.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte));
        let cluster = self.cluster_id.as_ref().filter(is_plain).map(|id| format!("&cluster_id={id}"));
        self.node_id.map_or_else(String::new, |id| format!("?node_id={id}{}", cluster.unwrap_or_default()))
    }
}

/// Why a check did not pass.
enum Failure {
    /// It may pass later.
    Transient(String),
    Final(String),
}

pub(super) fn run(args: HealthArgs) -> ExitCode {
    let timeout = args.timeout_ms.map_or(args.timeout, Duration::from_millis).max(Duration::from_millis(1));
    let (wait, started) = (args.wait.unwrap_or_default(), Instant::now());
    let check = match (args.caught_up, args.safe_to_stop) {
        (true, _) => Check::CaughtUp,
        (_, true) => Check::SafeToStop,
        _ => Check::Ready,
    };
    let target = if !args.properties.is_empty() || args.command_config.is_some() || args.profile.is_some() {
        let HealthArgs { brokers, properties, command_config: config, profile, .. } = args;
        Ok(Target::Client(Connection { brokers, properties, config, profile, timeout }))
    } else if let Some(brokers) = args.brokers {
        Ok(Target::Kafka(brokers, Identity::default()))
    } else if let Some(url) = args.url {
        http_target(&url, check, &Identity::default())
    } else {
        // The defaults say nothing about the node, which may have got its settings on the command line.
        let names_node = args.config.config.is_some() || args.config.data_dir.is_some();
        match Config::load_values(&args.config.sources()) {
            Err(errors) => return report(&errors),
            Ok(config) if names_node => configured_target(&config, check, Identity::of(&config)),
            Ok(config) => configured_target(&config, check, Identity::default()),
        }
    };
    let checked = target.and_then(|target| {
        loop {
            match ask(&target, check, timeout) {
                Ok(message) => return Ok(message),
                Err(Failure::Transient(_)) if started.elapsed() < wait => std::thread::sleep(RETRY_INTERVAL),
                Err(Failure::Transient(message) | Failure::Final(message)) => return Err(message),
            }
        }
    });
    // The exit code reports the result of the check, even if writing to stdout fails.
    match checked {
        Ok(message) => {
            let _ = answer(&format!("{}\n", redact_urls(&message)));
            ExitCode::SUCCESS
        }
        Err(message) => {
            let _ = answer(&format!("not {}: {}\n", check.result(), redact_urls(&message)));
            ExitCode::from(EXIT_FAILED)
        }
    }
}

fn configured_target(config: &Config, check: Check, identity: Identity) -> Result<Target, String> {
    match config.metrics_listener() {
        Some((host, port)) if port != 0 => http_target(&host_and_port(&host, port), check, &identity),
        _ if check != Check::Ready => {
            Err("this check needs the HTTP listener; give ottla.metrics.listener a fixed port, or pass --url"
                .to_owned())
        }
        _ => match config.broker_listeners().first() {
            Some(listener) if listener.host.is_empty() => {
                Ok(Target::Kafka(host_and_port("localhost", listener.port), identity))
            }
            Some(listener) => Ok(Target::Kafka(listener.address(), identity)),
            None => Err("no listener is configured".to_owned()),
        },
    }
}

/// Appends the check's route to `url`. The plain check uses the path in `url` instead, if it has one.
fn http_target(url: &str, check: Check, identity: &Identity) -> Result<Target, String> {
    let (scheme, rest) = url.split_once("://").unwrap_or(("http", url));
    if !["http", "https"].contains(&scheme) {
        return Err(format!("{url}: expected http:// or https://"));
    }
    let url = match rest.split_once('/') {
        Some((_, "")) | None => format!("{scheme}://{}/{}", rest.trim_end_matches('/'), check.route()),
        Some((_, path)) if check == Check::Ready || path == check.route() => format!("{scheme}://{rest}"),
        Some(_) => {
            return Err(format!("{url}: --{} selects the path; remove it from the URL", check.route()));
        }
    };
    let address = WebAddress::parse(&format!("{url}{}", identity.query()))
        .ok_or_else(|| format!("{url}: invalid URL"))?;
    Ok(Target::Http(url, address))
}

fn ask(target: &Target, check: Check, timeout: Duration) -> Result<String, Failure> {
    match target {
        Target::Client(connection) => probe_as_client(connection).map_err(Failure::Transient),
        Target::Kafka(addresses, identity) => {
            probe_any(addresses, identity, timeout).map_err(Failure::Transient)
        }
        Target::Http(url, address) => probe_http(url, address, check, timeout),
    }
}

fn probe_http(url: &str, address: &WebAddress, check: Check, timeout: Duration) -> Result<String, Failure> {
    let response = probe(address, timeout).map_err(|error| {
        let message = format!("{url}: {error}");
        // Nobody starts a node in order to stop it, so there is nothing to wait for.
        let is_final = check == Check::SafeToStop && error.kind() != io::ErrorKind::TimedOut;
        if is_final { Failure::Final(message) } else { Failure::Transient(message) }
    })?;
    let body = String::from_utf8_lossy(&response.body).trim().replace('\n', " ");
    match response.code() {
        "200" if !check.is_confirmed_by(&body) => Err(Failure::Final(format!(
            "{url}: the response is not the result of this check; use the address of ottla.metrics.listener"
        ))),
        "200" if check != Check::Ready && body.contains("\"warnings\"") => {
            Ok(format!("{}: {url}: {body}", check.result()))
        }
        "200" => Ok(format!("{}: {url}", check.result())),
        "421" if check == Check::SafeToStop => Err(Failure::Final(format!("{url}: {body}"))),
        code => Err(Failure::Transient(format!("{url}: {code} {body}"))),
    }
}

fn probe(address: &WebAddress, timeout: Duration) -> io::Result<WebResponse> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let response = runtime.block_on(address.probe(timeout));
    // Dropping the runtime would wait for a name lookup that has timed out.
    runtime.shutdown_background();
    response
}

/// Authenticates and requests metadata.
fn probe_as_client(connection: &Connection) -> Result<String, String> {
    let cluster = Cluster::new(connection.options(false).map_err(|failure| failure.message().to_owned())?);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime = runtime.map_err(|error| error.to_string())?;
    let metadata = runtime.block_on(cluster.metadata(Topics::None));
    runtime.shutdown_background();
    let count = metadata.map_err(|error| error.to_string())?.brokers.len();
    Ok(format!("healthy: connected to a cluster of {}", client::text::plural(count, "broker")))
}

/// Probes each address of a list until one is healthy.
fn probe_any(addresses: &str, identity: &Identity, timeout: Duration) -> Result<String, String> {
    let mut errors = Vec::new();
    for address in addresses.split(',').map(str::trim) {
        let host =
            if address.starts_with(':') && address.matches(':').count() == 1 { "localhost" } else { "" };
        match probe_kafka(&format!("{host}{address}"), identity, timeout) {
            Ok(message) => return Ok(message),
            Err(error) => errors.push(error),
        }
    }
    Err(errors.join("; "))
}

/// Sends ApiVersions, which every listener answers before authentication.
fn probe_kafka(address: &str, identity: &Identity, timeout: Duration) -> Result<String, String> {
    let failed = |error: &dyn std::fmt::Display| format!("{address}: {error}");
    let send = |request: &ApiVersionsRequest, version| {
        let answer =
            request_api_versions(address, request, version, timeout).map_err(|error| failed(&error))?;
        let mut input = Decoder::new(answer.into());
        Ok::<_, String>(
            ResponseHeader::read(&mut input, 0).and_then(|_| ApiVersionsResponse::read(&mut input, version)),
        )
    };
    match send(&ApiVersionsRequest::default(), 0)? {
        Ok(response) if response.error_code == 0 => {
            if let Identity { node_id: Some(node_id), cluster_id: Some(cluster_id) } = identity {
                let request = ApiVersionsRequest {
                    client_software_name: "ottla".into(),
                    client_software_version: env!("CARGO_PKG_VERSION").into(),
                    cluster_id: Some(cluster_id.as_str().into()),
                    node_id: *node_id,
                    ..ApiVersionsRequest::default()
                };
                let is_refused =
                    |it: ApiVersionsResponse| it.error_code == model::ErrorCode::RebootstrapRequired.code();
                if send(&request, IDENTIFYING_VERSION)?.is_ok_and(is_refused) {
                    return Err(failed(&"another node listens at this address"));
                }
            }
            Ok(format!("healthy: {address} speaks Kafka"))
        }
        // A TLS listener returns this error to plaintext clients.
        Ok(response) if response.error_code == model::ErrorCode::SecurityDisabled.code() => {
            Ok(format!("healthy: {address} speaks Kafka over TLS"))
        }
        Ok(response) => Err(failed(&model::ErrorCode::from_code(response.error_code))),
        Err(error) => Err(failed(&error)),
    }
}

/// Sends an ApiVersions request and returns the response frame without its size prefix.
fn request_api_versions(
    address: &str,
    request: &ApiVersionsRequest,
    version: i16,
    timeout: Duration,
) -> io::Result<Vec<u8>> {
    let mut stream = connect(address, timeout)?;
    let mut out = Encoder::default();
    out.put(&[0; 4]);
    let header = RequestHeader {
        request_api_key: ApiKey::ApiVersions.code(),
        request_api_version: version,
        client_id: Some("ottla-health".into()),
        ..RequestHeader::default()
    };
    let encoded = header
        .write(&mut out, ApiKey::ApiVersions.request_header_version(version))
        .and_then(|()| request.write(&mut out, version))
        .and_then(|()| end_frame(&mut out));
    encoded.map_err(io::Error::other)?;
    stream.write_all(&out.into_bytes())?;
    let mut size = [0; 4];
    stream.read_exact(&mut size)?;
    let mut answer = Vec::new();
    stream.take(u64::from(u32::from_be_bytes(size)).min(RESPONSE_BYTES_MAX)).read_to_end(&mut answer)?;
    Ok(answer)
}

/// Tries each address that the name resolves to.
fn connect(address: &str, timeout: Duration) -> io::Result<TcpStream> {
    let mut failed = io::Error::from(io::ErrorKind::AddrNotAvailable);
    for address in address.to_socket_addrs()? {
        match TcpStream::connect_timeout(&address, timeout) {
            Ok(stream) => {
                stream.set_read_timeout(Some(timeout))?;
                stream.set_write_timeout(Some(timeout))?;
                return Ok(stream);
            }
            Err(error) => failed = error,
        }
    }
    Err(failed)
}

#[test]
fn only_a_result_of_the_requested_check_passes_it() {
    assert!(Check::SafeToStop.is_confirmed_by(r#"{"reasons":[],"safe_to_stop":true}"#));
    for body in ["<html></html>", "", "[]", r#"{"caught_up":true}"#, r#"{"safe_to_stop":false}"#] {
        assert!(!Check::SafeToStop.is_confirmed_by(body), "{body}");
    }
}
