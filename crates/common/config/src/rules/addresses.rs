//! Rules for the addresses that a node listens on, advertises and connects to.

use std::net::IpAddr;

use super::named;
use crate::error::Problem;
use crate::http_endpoint::accepts_relayed_callers;
use crate::{BROKER, CONTROLLER, Config, HttpEndpoint, Key, Listener, keys, listeners};

pub(super) fn check(config: &Config, problems: &mut Vec<Problem>) {
    check_listeners(config, problems);
    bootstrap_servers_are_addresses(config, problems);
    problems.extend(address_problem(config, keys::OTTLA_METRICS_LISTENER, "metrics"));
    problems.extend(address_problem(config, keys::OTTLA_CONSOLE_LISTENER, "console"));
    problems.extend(crate::MetricsAccess::new(config).err());
    problems.extend(console_problem(config));
    problems.extend(config.console_trusted_proxies().err());
    problems.extend(config.console_sign_on().err());
    problems.extend(HttpEndpoint::ALL.iter().filter_map(|endpoint| http_endpoint_problem(config, endpoint)));
}

fn bootstrap_servers_are_addresses(config: &Config, problems: &mut Vec<Problem>) {
    let key = keys::CONTROLLER_QUORUM_BOOTSTRAP_SERVERS;
    let is_address = |text: &str| listeners::split_address(text).is_some_and(|(host, _)| !host.is_empty());
    for server in config.get_list(key).iter().filter(|server| !is_address(server)) {
        problems.push(Problem::with_remedy(
            format!("{}: {server} is not host:port", named(config, key)),
            "write each controller as host:port, for example kafka-1:9093",
        ));
    }
}

/// Checks that the address of an HTTP listener is `host:port`, `none` or empty.
fn address_problem(config: &Config, key: &'static Key<String>, served: &str) -> Option<Problem> {
    let text = config.get_str(key);
    let is_valid = ["", "none"].contains(&text.trim()) || listeners::split_address(&text).is_some();
    (!is_valid).then(|| {
        Problem::with_remedy(
            format!("{} is not host:port", named(config, key)),
            format!("write it as localhost:PORT, or set it to none to serve no {served}"),
        )
    })
}

fn console_problem(config: &Config) -> Option<Problem> {
    let key = keys::OTTLA_CONSOLE_LISTENER;
    let (host, _) = config.console_listener()?;
    let names: Vec<String> = config.broker_listeners().into_iter().map(|listener| listener.name).collect();
    if !config.has_role(BROKER) || names.is_empty() {
        return None;
    }
    let Some(listener) = config.console_broker_listener() else {
        return Some(Problem::with_remedy(
            format!("{} is not a broker listener", named(config, keys::OTTLA_CONSOLE_BROKER_LISTENER_NAME)),
            format!("set it to one of {}", names.join(", ")),
        ));
    };
    // Without SASL, anyone who reaches the console has the permissions of an unauthenticated client.
    let is_local = crate::listeners::is_loopback(&host) || config.console_refuses_remote_browsers();
    let is_allowed = listener.protocol.has_sasl() || config.get_bool(keys::OTTLA_CONSOLE_ALLOW_REMOTE);
    (!is_local && !is_allowed).then(|| {
        Problem::with_remedy(
            format!(
                "{} would let anyone who can connect read and change the cluster, because authentication is not enabled",
                named(config, key)
            ),
            "set it to localhost:9645, or require authentication with a SASL_SSL or SASL_PLAINTEXT listener; on a \
             trusted network, set ottla.console.allow.remote=true, and perhaps ottla.console.read.only=true",
        )
    })
}

fn http_endpoint_problem(config: &Config, endpoint: &HttpEndpoint) -> Option<Problem> {
    let name = endpoint.title;
    let address = named(config, endpoint.address_key);
    let Some((_, port)) = endpoint.address(config) else {
        return address_problem(config, endpoint.address_key, name);
    };
    let names: Vec<String> = config.broker_listeners().into_iter().map(|listener| listener.name).collect();
    if !config.has_role(BROKER) || names.is_empty() {
        return None;
    }
    let Some(listener) = endpoint.security_listener(config) else {
        return Some(Problem::with_remedy(
            format!("{} is not a broker listener", named(config, endpoint.security_key)),
            format!("set it to one of {}", names.join(", ")),
        ));
    };
    if endpoint.is_client && !accepts_relayed_callers(config, &listener) {
        return Some(Problem::with_remedy(
            format!(
                "{address}: listener {listener} requires client certificates or Kerberos, which the {name} cannot \
                 pass on to the brokers"
            ),
            format!(
                "set it to none, or name a listener with passwords or tokens in {}",
                endpoint.security_key
            ),
        ));
    }
    endpoint.is_more_exposed_than(config, &listener).then(|| {
        Problem::with_remedy(
            format!(
                "{address} would let clients that cannot reach listener {listener} use the {name} \
                 without authentication"
            ),
            format!(
                "set it to {}, or require authentication with SASL or client certificates; see docs/security.md",
                listeners::host_and_port(&listener.host, port)
            ),
        )
    })
}

fn check_listeners(config: &Config, problems: &mut Vec<Problem>) {
    let all = match listeners::listeners(config) {
        Ok(all) => all,
        Err(reason) => {
            problems.push(Problem::general(format!("{}: {reason}", named(config, keys::LISTENERS))));
            return;
        }
    };
    let advertised = match listeners::advertised(config) {
        Ok(advertised) => advertised,
        Err(reason) => {
            problems
                .push(Problem::general(format!("{}: {reason}", named(config, keys::ADVERTISED_LISTENERS))));
            return;
        }
    };
    listeners_are_distinct(config, &all, problems);
    let controllers = config.get_list(keys::CONTROLLER_LISTENER_NAMES);
    let is_set = config.static_value(keys::CONTROLLER_LISTENER_NAMES).is_some();
    let missing = controllers.iter().find(|name| !all.iter().any(|listener| listener.name == **name));
    if let Some(name) = missing.filter(|_| is_set && config.has_role(CONTROLLER)) {
        problems.push(Problem::with_remedy(
            format!(
                "{}: {name} is not among {}",
                named(config, keys::CONTROLLER_LISTENER_NAMES),
                named(config, keys::LISTENERS)
            ),
            format!("add {name}://host:port to listeners"),
        ));
    }
    let of_the_broker: Vec<&Listener> = all.iter().filter(|l| !controllers.contains(&l.name)).collect();
    if config.has_role(BROKER) && of_the_broker.is_empty() {
        problems.push(Problem::with_remedy(
            format!("{} leaves no listener for the broker", named(config, keys::LISTENERS)),
            "add one whose name is not in controller.listener.names, such as PLAINTEXT://localhost:9092",
        ));
    }
    match advertised {
        Some(advertised) => check_advertised_listeners(config, &all, &advertised, problems),
        None => check_advertisable_address(config, &of_the_broker, problems),
    }
    inter_broker_listener_exists(config, &of_the_broker, problems);
    early_listeners_exist(config, &all, problems);
}

fn listeners_are_distinct(config: &Config, all: &[Listener], problems: &mut Vec<Problem>) {
    for (index, listener) in all.iter().enumerate() {
        let earlier = &all[..index];
        let same_name = earlier.iter().any(|other| other.name == listener.name);
        let same_port = listener.port != 0
            && earlier
                .iter()
                .any(|other| other.port == listener.port && addresses_may_overlap(other, listener));
        if same_name || same_port {
            let what = if same_name { "name" } else { "port" };
            problems.push(Problem::with_remedy(
                format!("{}: {listener} has the {what} of another listener", named(config, keys::LISTENERS)),
                format!("Each listener must have a different {what}"),
            ));
        }
    }
}

/// Returns whether two listeners' addresses may overlap. Kafka allows a shared port only for an IPv4 and an
/// IPv6 address; here any two distinct addresses may share one.
fn addresses_may_overlap(one: &Listener, other: &Listener) -> bool {
    let address = |listener: &Listener| listener.host.parse::<IpAddr>().ok();
    match (address(one), address(other)) {
        (Some(a), Some(b)) => {
            a.is_ipv4() == b.is_ipv4() && (a == b || a.is_unspecified() || b.is_unspecified())
        }
        (a, b) => {
            let is_every = |listener: &Listener, address: Option<IpAddr>| {
                listener.host.is_empty() || address.is_some_and(|address| address.is_unspecified())
            };
            one.host == other.host || is_every(one, a) || is_every(other, b)
        }
    }
}

fn check_advertised_listeners(
    config: &Config,
    all: &[Listener],
    advertised: &[Listener],
    problems: &mut Vec<Problem>,
) {
    let controllers = config.get_list(keys::CONTROLLER_LISTENER_NAMES);
    let key = keys::ADVERTISED_LISTENERS;
    if config.has_role(BROKER) && advertised.iter().all(|listener| controllers.contains(&listener.name)) {
        problems.push(Problem::with_remedy(
            format!("{} contains no broker listener", named(config, key)),
            "add the address that clients connect to",
        ));
    }
    for listener in advertised {
        if !config.has_role(BROKER) && !controllers.contains(&listener.name) {
            problems.push(Problem::with_remedy(
                format!("{} on a controller-only node: {listener}", named(config, key)),
                "advertise only controller listeners: clients do not connect to this node",
            ));
        } else if !all.iter().any(|other| other.name == listener.name) {
            problems.push(Problem::with_remedy(
                format!(
                    "{}: {} is not among {}",
                    named(config, key),
                    listener.name,
                    named(config, keys::LISTENERS)
                ),
                format!("add {}://host:port to listeners, or remove it here", listener.name),
            ));
        } else if listener.host == "0.0.0.0" || listener.host == "::" {
            problems.push(Problem::with_remedy(
                format!("{}: clients cannot connect to {}", named(config, key), listener.host),
                "advertise a host name or address at which clients can reach this node",
            ));
        }
    }
}

/// Without `advertised.listeners`, the listen addresses are advertised, so they must not be wildcards.
fn check_advertisable_address(config: &Config, brokers: &[&Listener], problems: &mut Vec<Problem>) {
    let everywhere = |listener: &&&Listener| listener.host == "0.0.0.0" || listener.host == "::";
    let Some(listener) = brokers.iter().find(everywhere).filter(|_| config.has_role(BROKER)) else { return };
    let (name, port) = (&listener.name, listener.port);
    problems.push(Problem::with_remedy(
        format!(
            "{}: {listener} listens on all interfaces, but no address is advertised to clients",
            named(config, keys::LISTENERS)
        ),
        format!(
            "add advertised.listeners = {name}://HOST:{port} with a host name that clients can reach, or write \
             {name}://:{port} to advertise this machine's host name"
        ),
    ));
}

fn inter_broker_listener_exists(config: &Config, brokers: &[&Listener], problems: &mut Vec<Problem>) {
    let (key, protocol) = (keys::INTER_BROKER_LISTENER_NAME, keys::SECURITY_INTER_BROKER_PROTOCOL);
    let Some(name) = config.get_optional_str(key) else {
        let wanted = config.get_str(protocol);
        let has_it = brokers.iter().any(|listener| listener.protocol.name() == wanted);
        if config.static_value(protocol).is_some() && config.has_role(BROKER) && !has_it {
            problems.push(Problem::with_remedy(
                format!("{}: no broker listener uses this protocol", named(config, protocol)),
                format!("add one to listeners, or name one in {key}"),
            ));
        }
        return;
    };
    if config.static_value(protocol).is_some() {
        problems.push(Problem::with_remedy(
            format!("{}, {}: Only one of them should be set", named(config, key), named(config, protocol)),
            format!("remove {protocol}: the listener's protocol comes from listener.security.protocol.map"),
        ));
    }
    if config.has_role(BROKER) && !brokers.iter().any(|listener| listener.name.eq_ignore_ascii_case(&name)) {
        problems.push(Problem::with_remedy(
            format!(
                "{} is not among the broker's listeners, {}",
                named(config, keys::INTER_BROKER_LISTENER_NAME),
                named(config, keys::LISTENERS)
            ),
            format!("add {name}://host:port to listeners"),
        ));
    } else if config.has_role(BROKER)
        && !config.advertised_listeners().iter().any(|listener| listener.name.eq_ignore_ascii_case(&name))
    {
        problems.push(Problem::with_remedy(
            format!("{} is not among {}", named(config, key), named(config, keys::ADVERTISED_LISTENERS)),
            format!("add {name}://host:port to advertised.listeners: other brokers connect to this address"),
        ));
    }
}

fn early_listeners_exist(config: &Config, all: &[Listener], problems: &mut Vec<Problem>) {
    let controllers = config.get_list(keys::CONTROLLER_LISTENER_NAMES);
    for name in config.get_list(keys::EARLY_START_LISTENERS) {
        let is_it = |other: &str| other.eq_ignore_ascii_case(&name);
        if !all.iter().any(|listener| is_it(&listener.name)) && !controllers.iter().any(|other| is_it(other))
        {
            problems.push(Problem::with_remedy(
                format!("{}: {name} is not among listeners", named(config, keys::EARLY_START_LISTENERS)),
                "remove it, or add the listener",
            ));
        }
    }
}
