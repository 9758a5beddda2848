//! Cross-key rules. Each rule is a function that reports the keys involved, their origins and a remedy.

mod addresses;

use super::error::Problem;
use super::stored::UnreadKey;
use super::value::parse_list;
use super::value_rules::{self, Violation};
use super::{
    BROKER, CONTROLLER, Config, CordonedLogDirs, DynamicBrokerConfigs, Listener, SaslConfig, TlsConfig,
    Value, Voter, cruise_control, keys, sasl,
};

/// The supported values of `replica.selector.class`.
pub(super) const RACK_AWARE_SELECTOR: &str = "org.apache.kafka.common.replica.RackAwareReplicaSelector";
const LEADER_SELECTOR: &str = "org.apache.kafka.common.replica.LeaderSelector";
/// The only metrics reporter bundled with Kafka.
pub(super) const JMX_REPORTER: &str = "org.apache.kafka.common.metrics.JmxReporter";

/// Returns a problem for each rule that `config` violates.
pub(super) fn check(config: &Config) -> Vec<Problem> {
    let mut problems = Vec::new();
    node_id_matches_broker_id(config, &mut problems);
    roles_are_known(config, &mut problems);
    node_is_a_voter(config, &mut problems);
    addresses::check(config, &mut problems);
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
    cruise_control::check(config, &mut problems);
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
    if config.get_long(&min.to_static()) > config.get_long(&max.to_static()) {
        advice.push(format!("{} exceeds {}", named(config, min), named(config, max)));
    }
    for key in GUARDS_WITHOUT_EFFECT {
        let (value, default) = (config.value(key), keys::broker_key(key).map(Value::default_of));
        if Some(&value) != default.as_ref() && !value.to_string().is_empty() {
            advice.push(format!("{} has no effect here", named(config, key)));
        }
    }
    let reporters = parse_list(&config.value(keys::METRIC_REPORTERS.name()).to_string());
    for class in reporters.iter().filter(|it| *it != JMX_REPORTER && !cruise_control::is_reporter(it)) {
        advice.push(format!("{}: {class} has no effect here", named(config, keys::METRIC_REPORTERS)));
    }
    let misspelt = config.extra_settings().filter(|name| UnreadKey::of(name) == Some(UnreadKey::Capitals));
    advice.extend(misspelt.map(|name| format!("{name} {}", UnreadKey::Capitals)));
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
const GUARDS_WITHOUT_EFFECT: [&str; 3] = [
    keys::CLIENT_QUOTA_CALLBACK_CLASS.name(),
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
        Some(url)
            if !["s3://", "az://", "gs://", "file:///"].iter().any(|scheme| url.starts_with(scheme)) =>
        {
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
        (
            keys::CREATE_TOPIC_POLICY_CLASS_NAME.name(),
            "topics are then created without a policy check, until you set rules with `ottla tenant set default`",
        ),
        (
            keys::ALTER_CONFIG_POLICY_CLASS_NAME.name(),
            "config changes are then applied without a policy check, until you set rules with `ottla tenant set default`",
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
