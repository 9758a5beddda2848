//! Builds a client from command-line options and runs a tool's async work.

mod resolve;

use std::fs::File;
use std::path::Path;
use std::pin::Pin;
use std::sync::Once;
use std::time::Duration;

use client::{ClientError, ClientOptions, Cluster, Properties};
use tokio::runtime::Builder;

use crate::admin::{Admin, TRY_MAX};
use crate::console::Console;
use crate::end::{Outcome, usage};
use crate::jvm_options;
use crate::text::join;
use crate::throwable::Throwable;

/// Java's time limit for one operation of the admin client, including the wait for a broker.
pub(crate) const API_TIMEOUT_KEY: &str = "default.api.timeout.ms";
const API_TIMEOUT: Duration = Duration::from_secs(60);

/// Reads a properties file. Returns empty properties if `file` is `None`.
pub(crate) fn properties(file: Option<&str>) -> Result<Properties, Throwable> {
    let Some(path) = file else { return Ok(Properties::default()) };
    File::open(path).map_err(|error| Throwable::of_file(path, &error))?;
    Properties::read(Path::new(path))
        .map_err(|error| Throwable::new("java.io.IOException", error.to_string()))
}

/// Resolves the placeholders in a client's settings. As in Java, they are ordinary text unless `config.providers` is set.
pub(crate) fn resolved(mut settings: Properties) -> Result<Properties, Throwable> {
    if settings.get("config.providers").is_some() {
        settings.resolve_placeholders().map_err(|error| config_exception(error.to_string()))?;
    }
    Ok(settings)
}

/// Checks that `text` is a comma-separated list of `HOST:PORT`. Otherwise returns a usage error.
pub(crate) fn check_bootstrap(text: &str) -> Outcome {
    if text.trim().is_empty() {
        return usage("Error while validating the bootstrap address\n");
    }
    let has_port = |address: &str| {
        let port = address.rsplit_once(':').map(|(_, port)| port);
        port.is_some_and(|port| !port.is_empty() && port.bytes().all(|byte| byte.is_ascii_digit()))
    };
    if text.split(',').all(has_port) {
        return Ok(());
    }
    usage("Please provide valid host:port like host1:9091,host2:9092\n")
}

/// Creates a client for `bootstrap`, and warns of the properties that neither it nor the caller has read. `class` names the
/// Java client in error messages.
pub(crate) fn cluster(
    mut properties: Properties,
    bootstrap: &str,
    class: &str,
    client_id: &str,
) -> Result<Cluster, Throwable> {
    properties.set("bootstrap.servers", bootstrap);
    if properties.get("client.id").is_none() {
        properties.set("client.id", client_id);
    }
    let options = jvm_options::apply(&mut properties, &jvm_options::of_process())
        .and_then(|()| ClientOptions::from_properties(&properties));
    let cluster = options.map_err(|error| config_exception(error.to_string())).and_then(|options| {
        let limit = Duration::from_millis(number(&properties, resolve::TIMEOUT_KEY, 0)?);
        let hosts: Vec<&str> = options.bootstrap.iter().map(|(host, _)| host.as_str()).collect();
        resolve::await_any(&hosts, limit, &resolve::has_address)?;
        let max_age = Duration::from_millis(number(&properties, "metadata.max.age.ms", 300_000)?);
        warn_of_unread("client", &properties, &mut Console::new());
        Ok(Cluster::new(options).with_metadata_max_age(max_age))
    });
    cluster.map_err(|cause| {
        Throwable::new("org.apache.kafka.common.KafkaException", format!("Failed to create new {class}"))
            .because(cause)
    })
}

/// Warns of properties that have no effect. Omits their values, which may be secrets.
pub(crate) fn warn_of_unread(kind: &str, properties: &Properties, console: &mut Console) {
    let keys = join(properties.unread(), ", ");
    if !keys.is_empty() {
        console.warn(&format!("ignoring {kind} properties that are unsupported or do not apply: {keys}"));
    }
}

pub(crate) fn config_exception(message: String) -> Throwable {
    Throwable::new("org.apache.kafka.common.config.ConfigException", message)
}

/// Returns a numeric setting, or `default` if it is not set.
pub(crate) fn number(settings: &Properties, key: &str, default: u64) -> Result<u64, Throwable> {
    let Some(text) = settings.get(key) else { return Ok(default) };
    text.trim()
        .parse()
        .map_err(|_| config_exception(format!("Invalid value {text} for configuration {key}: Not a number")))
}

/// Returns how long an operation waits for a broker. As in Java, a longer `request.timeout.ms` raises the default.
fn api_timeout(properties: &Properties) -> Result<Duration, Throwable> {
    Ok(match properties.get(API_TIMEOUT_KEY) {
        Some(_) => Duration::from_millis(number(properties, API_TIMEOUT_KEY, 0)?),
        None => Duration::from_millis(number(properties, "request.timeout.ms", 0)?).max(API_TIMEOUT),
    })
}

fn warn_once(error: &ClientError) {
    static WARNED: Once = Once::new();
    WARNED.call_once(|| Console::new().warn(&format!("{error}; waiting for the broker")));
}

/// Creates a tool's admin client, whose operations wait for a broker. Does not connect yet.
pub(crate) fn admin(properties: Properties, bootstrap: &str, client_id: &str) -> Result<Admin, Throwable> {
    let properties = resolved(properties)?;
    let limit = api_timeout(&properties)?;
    let cluster = cluster(properties, bootstrap, "KafkaAdminClient", client_id)?;
    Ok(Admin::new(cluster.waiting_for_brokers(limit, warn_once)).with_retry_timeout(limit.min(TRY_MAX)))
}

/// Runs `work` to completion on the current thread, which is enough because a tool does nothing else
/// meanwhile.
pub(crate) fn wait<T>(work: impl Future<Output = Outcome<T>>) -> Outcome<T> {
    block_on_runtime(&mut Builder::new_current_thread(), work)
}

/// Like [`wait`], but tasks that `work` spawns run on a second thread, so they continue while stdout is
/// blocked.
pub(crate) fn block_on_multi_thread<T>(work: impl Future<Output = Outcome<T>>) -> Outcome<T> {
    block_on_runtime(Builder::new_multi_thread().worker_threads(1), work)
}

fn block_on_runtime<T>(runtime: &mut Builder, work: impl Future<Output = Outcome<T>>) -> Outcome<T> {
    let runtime = runtime.enable_all().build();
    let runtime = runtime.map_err(|error| Throwable::new("java.io.IOException", error.to_string()))?;
    // Boxed, so that all tools share one instance of `block_on`.
    let work: Pin<Box<dyn Future<Output = Outcome<T>> + '_>> = Box::pin(work);
    let outcome = runtime.block_on(work);
    // Do not wait for the client's background tasks.
    runtime.shutdown_background();
    outcome
}

#[test]
fn wait_for_a_broker_follows_the_settings_of_java() {
    for (text, seconds) in [
        ("", 60),
        ("request.timeout.ms=1000", 60),
        ("request.timeout.ms=90000", 90),
        ("request.timeout.ms=1000\ndefault.api.timeout.ms=2000", 2),
    ] {
        assert_eq!(
            api_timeout(&Properties::parse(text).unwrap()),
            Ok(Duration::from_secs(seconds)),
            "{text}"
        );
    }
    assert!(api_timeout(&Properties::parse("default.api.timeout.ms=soon").unwrap()).is_err());
}
