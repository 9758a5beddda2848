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
use config::{Config, redact_urls};
use logging::output::answer;
use protocol::header::end_frame;
use protocol::messages::api_versions::{ApiVersionsRequest, ApiVersionsResponse};
use protocol::{ApiKey, Decoder, Encoder, Message, RequestHeader, ResponseHeader};
use transport::web::{WebAddress, WebResponse};

use super::{ConfigArgs, EXIT_FAILED, report};

/// Maximum response size.
const RESPONSE_BYTES_MAX: u64 = 1 << 20;

// The client options are declared again because `--config` is the node's file here. The environment and the current profile
// are not read unless a client option is given: they must not turn a node's probe into one of another cluster.
#[derive(Args, Debug)]
pub(super) struct HealthArgs {
    /// Query /readyz on this HTTP listener [default: ottla.metrics.listener, or else the first Kafka listener]
    #[arg(long, value_name = "URL", conflicts_with_all = ["brokers", "properties", "command_config", "profile"])]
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

pub(super) fn run(args: HealthArgs) -> ExitCode {
    let timeout = args.timeout_ms.map_or(args.timeout, Duration::from_millis).max(Duration::from_millis(1));
    let checked = if !args.properties.is_empty() || args.command_config.is_some() || args.profile.is_some() {
        let HealthArgs { brokers, properties, command_config: config, profile, .. } = args;
        probe_as_client(&Connection { brokers, properties, config, profile, timeout })
    } else if let Some(brokers) = args.brokers {
        probe_any(&brokers, timeout)
    } else if let Some(url) = args.url {
        is_ready(&url, timeout)
    } else {
        match Config::load_values(&args.config.sources()) {
            Err(errors) => return report(&errors),
            Ok(config) => match config.metrics_listener() {
                Some((host, port)) if port != 0 => is_ready(&host_and_port(&host, port), timeout),
                _ => match config.broker_listeners().first() {
                    Some(listener) if listener.host.is_empty() => {
                        probe_kafka(&host_and_port("localhost", listener.port), timeout)
                    }
                    Some(listener) => probe_kafka(&listener.address(), timeout),
                    None => Err("no listener is configured".to_owned()),
                },
            },
        }
    };
    match checked {
        Ok(message) => {
            answer(&format!("{}\n", redact_urls(&message)));
            ExitCode::SUCCESS
        }
        Err(message) => {
            answer(&format!("not healthy: {}\n", redact_urls(&message)));
            ExitCode::from(EXIT_FAILED)
        }
    }
}

/// Requests `/readyz`, or the path in `url` if it has one.
fn is_ready(url: &str, timeout: Duration) -> Result<String, String> {
    let (scheme, rest) = url.split_once("://").unwrap_or(("http", url));
    if !["http", "https"].contains(&scheme) {
        return Err(format!("{url}: expected http:// or https://"));
    }
    let url = match rest.split_once('/') {
        Some((_, path)) if !path.is_empty() => format!("{scheme}://{rest}"),
        _ => format!("{scheme}://{}/readyz", rest.trim_end_matches('/')),
    };
    let address = WebAddress::parse(&url).ok_or_else(|| format!("{url}: invalid URL"))?;
    let response = probe(&address, timeout).map_err(|error| format!("{url}: {error}"))?;
    if response.is_ok() {
        return Ok(format!("healthy: {url}"));
    }
    let body = String::from_utf8_lossy(&response.body);
    Err(format!("{url}: {} {}", response.code(), body.trim().replace('\n', " ")))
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
fn probe_any(addresses: &str, timeout: Duration) -> Result<String, String> {
    let mut errors = Vec::new();
    for address in addresses.split(',').map(str::trim) {
        let host =
            if address.starts_with(':') && address.matches(':').count() == 1 { "localhost" } else { "" };
        match probe_kafka(&format!("{host}{address}"), timeout) {
            Ok(message) => return Ok(message),
            Err(error) => errors.push(error),
        }
    }
    Err(errors.join("; "))
}

/// Sends ApiVersions, which every listener answers before authentication.
fn probe_kafka(address: &str, timeout: Duration) -> Result<String, String> {
    let failed = |error: &dyn std::fmt::Display| format!("{address}: {error}");
    let answer = request_api_versions(address, timeout).map_err(|error| failed(&error))?;
    let mut input = Decoder::new(answer.into());
    let read = ResponseHeader::read(&mut input, 0).and_then(|_| ApiVersionsResponse::read(&mut input, 0));
    match read {
        Ok(response) if response.error_code == 0 => Ok(format!("healthy: {address} speaks Kafka")),
        // A TLS listener returns this error to plaintext clients.
        Ok(response) if response.error_code == model::ErrorCode::SecurityDisabled.code() => {
            Ok(format!("healthy: {address} speaks Kafka over TLS"))
        }
        Ok(response) => Err(failed(&model::ErrorCode::from_code(response.error_code))),
        Err(error) => Err(failed(&error)),
    }
}

/// Sends an ApiVersions request and returns the response frame without its size prefix.
fn request_api_versions(address: &str, timeout: Duration) -> io::Result<Vec<u8>> {
    let mut stream = connect(address, timeout)?;
    let mut out = Encoder::default();
    out.put(&[0; 4]);
    let header = RequestHeader {
        request_api_key: ApiKey::ApiVersions.code(),
        client_id: Some("ottla-health".into()),
        ..RequestHeader::default()
    };
    let encoded = header
        .write(&mut out, 1)
        .and_then(|()| ApiVersionsRequest::default().write(&mut out, 0))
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
