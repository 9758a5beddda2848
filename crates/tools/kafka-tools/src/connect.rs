//! Builds a client from command-line options and runs a tool's async work.

use std::fs::File;
use std::path::Path;
use std::pin::Pin;

use client::{ClientOptions, Cluster, Properties};
use tokio::runtime::Builder;

use crate::admin::Admin;
use crate::end::{Outcome, usage};
use crate::jvm_options;
use crate::throwable::Throwable;

/// Reads a properties file. Returns empty properties if `file` is `None`.
pub(crate) fn properties(file: Option<&str>) -> Result<Properties, Throwable> {
    let Some(path) = file else { return Ok(Properties::default()) };
    File::open(path).map_err(|error| Throwable::of_file(path, &error))?;
    Properties::read(Path::new(path))
        .map_err(|error| Throwable::new("java.io.IOException", error.to_string()))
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

/// Builds the options of a client for `bootstrap`. `class` names the Java client in error messages.
pub(crate) fn client_options(
    mut properties: Properties,
    bootstrap: &str,
    (class, client_id): (&str, &str),
) -> Result<ClientOptions, Throwable> {
    properties.set("bootstrap.servers", bootstrap);
    if properties.get("client.id").is_none() {
        properties.set("client.id", client_id);
    }
    let options = jvm_options::apply(&mut properties, &jvm_options::of_process())
        .and_then(|()| ClientOptions::from_properties(&properties));
    options.map_err(|error| {
        let message = format!("Failed to create new {class}");
        let cause = Throwable::new("org.apache.kafka.common.config.ConfigException", error.to_string());
        Throwable::new("org.apache.kafka.common.KafkaException", message).because(cause)
    })
}

/// Creates a tool's admin client. Does not connect yet.
pub(crate) fn admin(properties: Properties, bootstrap: &str, client_id: &str) -> Result<Admin, Throwable> {
    let options = client_options(properties, bootstrap, ("KafkaAdminClient", client_id))?;
    Ok(Admin::new(Cluster::new(options)))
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
