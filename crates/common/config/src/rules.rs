//! Cross-key rules. Each rule is a function that reports the keys involved, their origins and a remedy.

use std::net::IpAddr;

use super::error::Problem;
use super::value::parse_list;
use super::value_rules::{self, Violation};
use super::{
    BROKER, CONTROLLER, Config, CordonedLogDirs, DynamicBrokerConfigs, HttpEndpoint, Listener, SaslConfig,
    TlsConfig, Value, Voter, keys, listeners, sasl,
};

/// The supported values of `replica.selector.class`.
pub(super) const RACK_AWARE_SELECTOR: &str = "org.apache.kafka.common.replica.RackAwareReplicaSelector";
const LEADER_SELECTOR: &str = "org.apache.kafka.common.replica.LeaderSelector";

/// Returns a problem for each rule that `config` violates.
pub(super) fn check(config: &Config) -> Vec<Problem> {
    let mut problems = Vec::new();
    node_id_matches_broker_id(config, &mut problems);
    roles_are_known(config, &mut problems);
    node_is_a_voter(config, &mut problems);
    check_listeners(config, &mut problems);
    bootstrap_servers_are_addresses(config, &mut problems);
    metrics_listener_is_an_address(config, &mut problems);
    problems.extend(super::MetricsAccess::new(config).err());
    problems.extend(console_problem(config));
    problems.extend(config.console_trusted_proxies().err());
    problems.extend(HttpEndpoint::ALL.iter().filter_map(|endpoint| http_endpoint_problem(config, endpoint)));
    check_fetch_wait(config, &mut problems);
    let nothing_dynamic = DynamicBrokerConfigs::default();
    problems.extend(
        value_rules::broken(config, &nothing_dynamic)
            .iter()
            .map(|broken| violation_to_problem(config, broken)),
    );
    if let Err(violation_text) = CordonedLogDirs::of(config, &nothing_dynamic).check(config) {
        problems.push(Problem::general(format!(
            "{}: {}",
            named(config, keys::CORDONED_LOG_DIRS),
            plain(&violation_text)
        )));
    }
    check_security_and_placement(config, &mut problems);
    check_remote_metadata_topic(config, &mut problems);
    check_custom_classes(config, &mut problems);
    problems
}

/// Returns notes on settings that are valid but may be surprising.
pub(super) fn advice(config: &Config) -> Vec<String> {
    let mut advice = Vec::new();
    let (heartbeat, session) = (keys::BROKER_HEARTBEAT_INTERVAL_MS, keys::BROKER_SESSION_TIMEOUT_MS);
    if config.get_long(heartbeat) >= config.get_long(session) {
        advice.push(format!(
            "{} is not below {}: brokers would be fenced between heartbeats; make {heartbeat} at most half of \
             {session}",
            named(config, heartbeat),
            named(config, session)
        ));
    }
    let (min, max) = (keys::LOG_CLEANER_MIN_COMPACTION_LAG_MS, keys::LOG_CLEANER_MAX_COMPACTION_LAG_MS);
    if config.get_long(min) > config.get_long(max) {
        advice.push(format!("{} exceeds {}", named(config, min), named(config, max)));
    }
    for key in GUARDS_WITHOUT_EFFECT {
        let (value, default) = (config.value(key), keys::broker_key(key).map(Value::default_of));
        if Some(&value) != default.as_ref() && !value.to_string().is_empty() {
            advice.push(format!("{} has no effect here", named(config, key)));
        }
    }
    // These controllers may have formed a quorum once, yet fail to do so again after all of them have
    // stopped.
    if config.has_role(CONTROLLER) && config.get_list(keys::CONTROLLER_QUORUM_BOOTSTRAP_SERVERS).len() > 1 {
        let problem = sasl::between_controllers(config).err();
        advice.extend(problem.map(|problem| problem.to_string().replace("\n    ", "; ")));
    }
    let opened = |listener: &Listener| {
        config.has_role(if config.is_controller_listener(&listener.name) { CONTROLLER } else { BROKER })
    };
    for listener in config.listeners().iter().filter(|listener| !opened(listener)) {
        let roles = named(config, keys::PROCESS_ROLES);
        advice.push(format!("{listener} is not opened: it belongs to the other role, and {roles}"));
    }
    advice
}

/// Keys that have no effect here, although an operator who sets one relies on it for a limit or for
/// monitoring.
const GUARDS_WITHOUT_EFFECT: [&str; 4] = [
    keys::CLIENT_QUOTA_CALLBACK_CLASS.name(),
    keys::METRIC_REPORTERS.name(),
    keys::KAFKA_METRICS_REPORTERS.name(),
    keys::LOG_DIR_FAILURE_TIMEOUT_MS.name(),
];

fn violation_to_problem(config: &Config, broken: &Violation) -> Problem {
    let keys: Vec<String> = broken.keys.iter().map(|key| named(config, key)).collect();
    Problem::with_remedy(format!("{}: {}", keys.join(", "), plain(&broken.violation_text)), &*broken.remedy)
}

/// Strips the library prefix from one of Kafka's messages.
fn plain(violation_text: &str) -> &str {
    violation_text.strip_prefix("requirement failed: ").unwrap_or(violation_text)
}

/// Formats `key = value (origin)` for a problem message.
fn named(config: &Config, key: &'static str) -> String {
    format!("{key} = {} ({})", crate::redact_urls(&config.value(key).to_string()), config.origin(key))
}

fn node_id_matches_broker_id(config: &Config, problems: &mut Vec<Problem>) {
    let both = config.static_value(keys::NODE_ID).is_some() && config.get_int(keys::BROKER_ID) >= 0;
    if both && config.get_int(keys::BROKER_ID) != config.get_int(keys::NODE_ID) {
        problems.push(Problem::with_remedy(
            format!("{} differs from {}", named(config, keys::BROKER_ID), named(config, keys::NODE_ID)),
            "remove broker.id: it is the old name of node.id",
        ));
    }
}

fn roles_are_known(config: &Config, problems: &mut Vec<Problem>) {
    if config.get_list(keys::PROCESS_ROLES).is_empty() {
        problems.push(Problem::with_remedy(
            format!("{} names no role", named(config, keys::PROCESS_ROLES)),
            "use broker, controller, or broker,controller",
        ));
    }
}

/// A controller must be among the voters, and a broker-only node must not.
fn node_is_a_voter(config: &Config, problems: &mut Vec<Problem>) {
    let voters = config.get_list(keys::CONTROLLER_QUORUM_VOTERS);
    let mut ids = Vec::new();
    for voter in &voters {
        match Voter::parse(voter) {
            Some(voter) => ids.push(voter.id.0),
            None => problems.push(Problem::with_remedy(
                format!("{}: {voter} is not id@host:port", named(config, keys::CONTROLLER_QUORUM_VOTERS)),
                "write each voter as id@host:port, for example 1@kafka-1:9093",
            )),
        }
    }
    let is_controller = config.has_role(CONTROLLER);
    if voters.is_empty() {
        if !is_controller && config.get_list(keys::CONTROLLER_QUORUM_BOOTSTRAP_SERVERS).is_empty() {
            problems.push(Problem::with_remedy(
                format!("{} needs a controller, but none is configured", named(config, keys::PROCESS_ROLES)),
                "set controller.quorum.bootstrap.servers or controller.quorum.voters, or add the role controller",
            ));
        }
    } else if is_controller && !ids.contains(&config.node_id()) {
        problems.push(Problem::with_remedy(
            format!(
                "{} does not contain this node, node.id = {}",
                named(config, keys::CONTROLLER_QUORUM_VOTERS),
                config.node_id()
            ),
            format!("add {}@host:port to the voters, or remove the role controller", config.node_id()),
        ));
    } else if !is_controller && ids.contains(&config.node_id()) {
        problems.push(Problem::with_remedy(
            format!(
                "{} contains this node, node.id = {}, which is not a controller",
                named(config, keys::CONTROLLER_QUORUM_VOTERS),
                config.node_id()
            ),
            "add the role controller, or give this node an id that is not among the voters",
        ));
    }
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

fn metrics_listener_is_an_address(config: &Config, problems: &mut Vec<Problem>) {
    if !config.get_str(keys::OTTLA_METRICS_LISTENER).trim().is_empty() && config.metrics_listener().is_none()
    {
        problems.push(Problem::with_remedy(
            format!("{} is not host:port", named(config, keys::OTTLA_METRICS_LISTENER)),
            "write it as localhost:9644 or 0.0.0.0:9644, or leave it empty to serve no metrics",
        ));
    }
}

fn console_problem(config: &Config) -> Option<Problem> {
    let key = keys::OTTLA_CONSOLE_LISTENER;
    let Some((host, _)) = config.console_listener() else {
        let remedy = "write it as localhost:9645, or set it to none to serve no console";
        let is_disabled = ["", "none"].contains(&config.get_str(key).trim());
        return (!is_disabled)
            .then(|| Problem::with_remedy(format!("{} is not host:port", named(config, key)), remedy));
    };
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
    let is_local = super::exposure::is_loopback(&host) || config.console_refuses_remote_browsers();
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
    let (name, address) = (endpoint.name, named(config, endpoint.address_key));
    let Some((_, port)) = endpoint.address(config) else {
        let is_disabled = ["", "none"].contains(&config.get_str(endpoint.address_key).trim());
        let remedy = format!("write it as localhost:PORT, or set it to none to serve no {name}");
        return (!is_disabled).then(|| Problem::with_remedy(format!("{address} is not host:port"), remedy));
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
    endpoint.is_more_exposed_than(config, &listener).then(|| {
        Problem::with_remedy(
            format!(
                "{address} would let clients that cannot reach listener {listener} read and change the {name} \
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

fn check_fetch_wait(config: &Config, problems: &mut Vec<Problem>) {
    let wait = keys::REPLICA_FETCH_WAIT_MAX_MS;
    let (socket, lag) = (keys::REPLICA_SOCKET_TIMEOUT_MS, keys::REPLICA_LAG_TIME_MAX_MS);
    for (limit, limit_ms) in [(socket.name(), config.get_long(socket)), (lag.name(), config.get_long(lag))] {
        if config.get_long(wait) > limit_ms {
            problems.push(Problem::with_remedy(
                format!("{} exceeds {}", named(config, wait), named(config, limit)),
                format!("make {wait} smaller, or idle followers will drop out of the ISR"),
            ));
        }
    }
}

/// Settings that affect authentication, authorization or data placement must not be accepted without taking
/// effect.
fn check_security_and_placement(config: &Config, problems: &mut Vec<Problem>) {
    for listener in config.listeners() {
        if listener.protocol.has_tls() {
            problems.extend(TlsConfig::of_server(config, &listener.name).err());
        }
        if listener.protocol.has_sasl() {
            problems.extend(SaslConfig::new(config, &listener.name).err());
        }
    }
    if config.is_voter_of_several() {
        problems.extend(sasl::between_controllers(config).err());
    }
    problems.extend(config.authorizer().err());
    let selector = config.get_optional_str(keys::REPLICA_SELECTOR_CLASS).unwrap_or_default();
    if ![RACK_AWARE_SELECTOR, LEADER_SELECTOR, ""].contains(&&*selector) {
        problems.push(Problem::with_remedy(
            format!("{}: custom Java classes cannot be loaded", named(config, keys::REPLICA_SELECTOR_CLASS)),
            format!("use {RACK_AWARE_SELECTOR}, or remove it so that consumers read from leaders"),
        ));
    }
    check_remote_storage_location(config, problems);
    let servers = config.get_list(keys::CONTROLLER_QUORUM_BOOTSTRAP_SERVERS);
    let finds_others = !servers.is_empty() && config.get_list(keys::CONTROLLER_QUORUM_VOTERS).is_empty();
    if finds_others && config.has_role(CONTROLLER) && config.controller_listeners().is_empty() {
        problems.push(Problem::with_remedy(
            format!(
                "{}: the other controllers cannot reach this one, because it has no controller listener",
                named(config, keys::CONTROLLER_QUORUM_BOOTSTRAP_SERVERS)
            ),
            "add CONTROLLER://host:port to listeners, and set controller.listener.names = CONTROLLER",
        ));
    } else if config.has_role(CONTROLLER)
        && !config.has_role(BROKER)
        && config.controller_listeners().is_empty()
    {
        problems.push(Problem::with_remedy(
            format!(
                "{}: a controller without a controller listener cannot connect to other nodes",
                named(config, keys::PROCESS_ROLES)
            ),
            "add CONTROLLER://host:port to listeners, and set controller.listener.names = CONTROLLER",
        ));
    }
}

/// These settings belong to a plugin in Kafka, so they are not declared keys. A mistake must not fall back to the
/// default, because the topic's partition count can never change.
fn check_remote_metadata_topic(config: &Config, problems: &mut Vec<Problem>) {
    if !config.get_bool(keys::REMOTE_LOG_STORAGE_SYSTEM_ENABLE) {
        return;
    }
    let short_max = i32::from(i16::MAX);
    for (name, max) in
        [("num.partitions", i32::MAX), ("replication.factor", short_max), ("min.isr", short_max)]
    {
        let key = format!("rlmm.config.remote.log.metadata.topic.{name}");
        let Some((text, origin)) = config.extra.get(&key) else { continue };
        if !text.trim().parse::<i32>().is_ok_and(|number| (1..=max).contains(&number)) {
            problems.push(Problem::with_remedy(
                format!("{key} = {text} ({origin}) is not a number from 1 to {max}"),
                "correct it, or remove it to use the default",
            ));
        }
    }
}

/// There are no remote storage plugins: a single key names the location.
fn check_remote_storage_location(config: &Config, problems: &mut Vec<Problem>) {
    let (system, location_key) = (keys::REMOTE_LOG_STORAGE_SYSTEM_ENABLE, keys::OTTLA_REMOTE_STORAGE);
    if !config.get_bool(system) {
        return;
    }
    let remedy = format!(
        "set {location_key} = s3://BUCKET/PREFIX, or file:///DIRECTORY for a directory shared by all brokers"
    );
    match config.get_optional_str(location_key) {
        None => problems.push(Problem::with_remedy(
            format!("{}: no remote storage location is configured", named(config, system)),
            remedy,
        )),
        Some(url) if !url.starts_with("s3://") && !url.starts_with("file:///") => {
            problems.push(Problem::with_remedy(
                format!("{} is not a valid remote storage location", named(config, location_key)),
                remedy,
            ));
        }
        Some(_) => {}
    }
}

/// Names of Kafka's bundled assignors, which are built in here under the same names.
const ASSIGNORS: [&str; 8] = [
    "uniform",
    "range",
    "simple",
    "sticky",
    "org.apache.kafka.coordinator.group.assignor.UniformAssignor",
    "org.apache.kafka.coordinator.group.assignor.RangeAssignor",
    "org.apache.kafka.coordinator.group.assignor.SimpleAssignor",
    "org.apache.kafka.coordinator.group.streams.assignor.StickyTaskAssignor",
];

/// Rejects custom policy, principal builder and assignor classes, because operators who configure one rely on
/// it.
fn check_custom_classes(config: &Config, problems: &mut Vec<Problem>) {
    let is_default = |key: &str| {
        keys::broker_key(key).is_some_and(|declared| config.value(key) == Value::default_of(declared))
    };
    let is_built_in = |assignor: &String| ASSIGNORS.contains(&assignor.as_str());
    for (key, without) in [
        (keys::CREATE_TOPIC_POLICY_CLASS_NAME.name(), "topics are then created without a policy check"),
        (
            keys::ALTER_CONFIG_POLICY_CLASS_NAME.name(),
            "config changes are then applied without a policy check",
        ),
        (keys::PRINCIPAL_BUILDER_CLASS.name(), "principals then get Kafka's default names"),
        (keys::GROUP_CONSUMER_ASSIGNORS.name(), "the built-in assignors are uniform and range"),
        (keys::GROUP_SHARE_ASSIGNORS.name(), "the built-in assignor is simple"),
        (keys::GROUP_STREAMS_ASSIGNORS.name(), "the built-in assignor is sticky"),
    ] {
        let names = parse_list(&config.value(key).to_string());
        if !is_default(key) && !names.is_empty() && !names.iter().all(is_built_in) {
            problems.push(Problem::with_remedy(
                format!("{}: custom Java classes cannot be loaded", named(config, key)),
                format!("remove it if you do not depend on it: {without}"),
            ));
        }
    }
}
