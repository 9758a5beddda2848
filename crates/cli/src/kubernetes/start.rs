//! `ottla kubernetes start`: completes the configuration for this pod, founds the cluster if there is none, and runs the node.

use std::path::PathBuf;
use std::process::ExitCode;

use clap::Args;
use config::{Config, Sources};

use super::api::Api;
use super::founding::{self, Decision};
use super::pod::{self, Pod};
use super::volume;
use super::waiter::Waiter;
use crate::storage::format::directories;
use crate::{environment, report, serve};

const BACKLOG: i32 = 16;

#[derive(Args, Debug)]
pub(crate) struct StartArgs {
    /// The configuration that all pods of the StatefulSet share
    #[arg(long, value_name = "FILE")]
    config: PathBuf,
    /// A file with the host names of all pods of the cluster, one per line
    #[arg(long, value_name = "FILE")]
    hosts: PathBuf,
    /// The name of this pod
    #[arg(long)]
    pod: String,
    /// The DNS domain of the pods
    #[arg(long)]
    domain: String,
    /// The node id of pod 0
    #[arg(long)]
    first_id: i32,
    /// The port on which the pods tell each other whether they have data
    #[arg(long)]
    founding_port: u16,
    #[arg(long)]
    namespace: String,
    /// The name of this pod's Kubernetes node
    #[arg(long)]
    node: String,
    /// Take broker.rack from this label of the node
    #[arg(long)]
    rack_label: Option<String>,
    /// Advertise the address of this Service; {id} is the node id
    #[arg(long)]
    external_service: Option<String>,
    /// Advertise this host instead of the load balancer's; {id} is the node id
    #[arg(long, requires = "external_service")]
    external_host: Option<String>,
    /// Advertise the node's address of the first of these types instead
    #[arg(long, value_delimiter = ',', requires = "external_service", conflicts_with = "external_host")]
    node_address_types: Vec<String>,
}

pub(super) fn run(args: &StartArgs) -> Result<ExitCode, String> {
    let mut sources =
        Sources { file: Some(args.config.clone()), environment: environment(), ..Sources::default() };
    let shared = match Config::load_values(&sources) {
        Ok(shared) => shared,
        Err(errors) => return Ok(report(&errors)),
    };
    let (mut pod, mut waiter) = (Pod::new(&args.pod, &args.domain, args.first_id)?, Waiter::new()?);
    let port = args.founding_port;
    waiter
        .runtime()
        .block_on(network::listener::open("", port, BACKLOG))
        .and_then(|listener| founding::serve(listener, pod.host.clone(), directories(&shared)))
        .map_err(|error| format!("failed to listen on port {port}: {error}"))?;
    look_up_placement(args, &mut pod, &mut waiter)?;
    sources.overrides = pod.overrides(&shared)?;
    let config = match Config::load(&sources) {
        Ok(config) => config,
        Err(errors) => return Ok(report(&errors)),
    };
    if pod::controller_hosts(&config).first() == Some(&pod.host) {
        volume::prepare(found_or_join(args, &pod, &config, &mut waiter)?, &config, &sources)?;
    }
    waiter.finish();
    Ok(serve::run_with(config))
}

/// Sets the pod's rack and external address. Without those, the pod needs no access to the API server.
fn look_up_placement(args: &StartArgs, pod: &mut Pod, waiter: &mut Waiter) -> Result<(), String> {
    if args.rack_label.is_none() && args.external_service.is_none() {
        return Ok(());
    }
    let (api, node_path) = (Api::in_pod()?, format!("/api/v1/nodes/{}", args.node));
    if let Some(label) = &args.rack_label {
        let rack = async || pod::label_of(&api.get(&node_path).await?, label);
        pod.rack = Some(waiter.wait_for("the rack", rack)?);
    }
    if let Some(service) = &args.external_service {
        let id = pod.node_id.to_string();
        let path = format!("/api/v1/namespaces/{}/services/{}", args.namespace, service.replace("{id}", &id));
        let address = async || {
            let host = match args.node_address_types.as_slice() {
                [] => args.external_host.as_ref().map(|host| host.replace("{id}", &id)),
                types => Some(pod::address_of(&api.get(&node_path).await?, types)?),
            };
            pod::external_address(&api.get(&path).await?, host)
        };
        pod.external = Some(waiter.wait_for("the external address", address)?);
    }
    Ok(())
}

/// Decides for the first controller. All other pods list that controller as a bootstrap server, and so only ever join.
fn found_or_join(
    args: &StartArgs,
    pod: &Pod,
    config: &Config,
    waiter: &mut Waiter,
) -> Result<Decision, String> {
    if !founding::is_empty(&directories(config)) {
        return Ok(Decision::Join);
    }
    let ask_others = async || {
        // Read each time, because the list may be corrected while this pod waits.
        let hosts = std::fs::read_to_string(&args.hosts);
        let hosts = hosts.map_err(|error| format!("{}: {error}", args.hosts.display()))?;
        let in_dns = tokio::net::lookup_host((format!("{}.", args.domain), args.founding_port)).await;
        let in_dns = in_dns.map(Iterator::collect);
        founding::decide(founding::peers(&hosts, in_dns, &pod.host, args.founding_port), &args.domain).await
    };
    waiter.wait_for("the other pods to say whether a cluster exists", ask_others)
}
