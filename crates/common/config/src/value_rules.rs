//! Cross-key rules that match Kafka's `validateValues`. They apply both at startup and to dynamic changes, so
//! a combination that fails startup cannot be set later either.

use super::dynamic::{DynamicBrokerConfigs, broker_synonyms, is_valid_time, raw_broker_value};
use super::value::parse_list;
use super::{Config, Value, keys};

/// A violated rule.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Violation {
    /// The keys involved, so that the message can name their values and origins.
    pub(super) keys: Vec<&'static str>,
    /// The message with which Kafka rejects such a change.
    pub(super) violation_text: String,
    pub(super) remedy: String,
}

/// Returns all rules that are violated when the dynamic settings are applied over the static ones.
pub(super) fn broken(config: &Config, dynamic: &DynamicBrokerConfigs) -> Vec<Violation> {
    let mut check = Check { config, dynamic, broken: Vec::new() };
    check.check_log_times();
    check.check_cleaner_buffer();
    check.check_connection_limits();
    check.check_connection_settings();
    check.check_group_bounds();
    check.broken
}

/// Kafka adds this prefix to its broker's messages, but not to its coordinators'.
const REQUIREMENT: &str = "requirement failed: ";
const CLEANER_BUFFER_BYTES_MIN: i64 = 1024 * 1024;

struct Check<'a> {
    config: &'a Config,
    dynamic: &'a DynamicBrokerConfigs,
    broken: Vec<Violation>,
}

impl Check<'_> {
    fn value(&self, name: &str) -> Value {
        keys::broker_key(name).map_or(Value::Null, |key| raw_broker_value(self.config, self.dynamic, key))
    }

    fn number(&self, name: &str) -> i64 {
        match self.value(name) {
            Value::Number(number) => number,
            _ => 0,
        }
    }

    fn refuse(&mut self, keys: &[&'static str], violation_text: String, remedy: impl Into<String>) {
        self.broken.push(Violation { keys: keys.to_vec(), violation_text, remedy: remedy.into() });
    }

    fn check_log_times(&mut self) {
        for (family, violation_text, remedy) in [
            (
                keys::LOG_ROLL_MS.name(),
                "log.roll.ms must be greater than or equal to 1",
                "use a positive value; a week is 604800000",
            ),
            (
                keys::LOG_ROLL_JITTER_MS.name(),
                "log.roll.jitter.ms must be greater than or equal to 0",
                "use 0 for no jitter",
            ),
            (
                keys::LOG_RETENTION_MS.name(),
                "log.retention.ms must be unlimited (-1) or, greater than or equal to 1",
                "0 would delete every record at once: use -1 to keep them all, or remove it for a week",
            ),
        ] {
            // The first synonym that is set applies.
            let deciding = broker_synonyms(family).into_iter().find_map(|name| match self.value(name) {
                Value::Number(time) => Some((name, time)),
                _ => None,
            });
            if let Some((name, time)) = deciding
                && !is_valid_time(name, time)
            {
                self.refuse(&[name], format!("{REQUIREMENT}{violation_text}"), remedy);
            }
        }
    }

    fn check_cleaner_buffer(&mut self) {
        let (size, threads) = (keys::LOG_CLEANER_DEDUPE_BUFFER_SIZE, keys::LOG_CLEANER_THREADS);
        let count = self.number(threads);
        if count < 1 {
            self.refuse(
                &[threads],
                format!("{REQUIREMENT}{threads} must be at least 1"),
                "use log.cleaner.enable = false at startup to disable compaction",
            );
        } else if self.number(size) / count <= CLEANER_BUFFER_BYTES_MIN {
            self.refuse(
                &[size, threads],
                format!("{REQUIREMENT}{size} must be at least 1MB per cleaner thread."),
                format!("make {size} larger than {CLEANER_BUFFER_BYTES_MIN} for each thread"),
            );
        }
    }

    fn check_connection_limits(&mut self) {
        let (limit, key) = (keys::MAX_CONNECTIONS_PER_IP, keys::MAX_CONNECTIONS_PER_IP_OVERRIDES);
        let text = self.value(key).to_string();
        let overrides: Vec<&str> = text.split(',').map(str::trim).filter(|item| !item.is_empty()).collect();
        if self.number(limit) == 0 && overrides.is_empty() {
            self.refuse(
                &[limit],
                format!("{REQUIREMENT}{limit} can be set to zero only if {key} property is set."),
                format!("no client could connect: list the allowed hosts in {key}, as host:count"),
            );
        }
        for item in overrides {
            let unreadable = |why: String| format!("Error parsing configuration property '{key}': {why}");
            let violation_text = match item.rsplit_once(':') {
                // The message of the exception that Java throws here.
                None => unreadable(format!("Range [0, -1) out of bounds for length {}", item.len())),
                Some((_, count)) if count.trim().parse::<i32>().is_err() => {
                    unreadable(format!("For input string: \"{count}\""))
                }
                Some((host, _)) if !is_host(host.trim()) => {
                    format!("{key} contains invalid addresses : {host}")
                }
                Some(_) => continue,
            };
            self.refuse(
                &[key],
                violation_text,
                "write host:count, separated by commas, for example 10.0.0.7:100",
            );
        }
    }

    fn check_connection_settings(&mut self) {
        let (delay, idle) = (keys::CONNECTION_FAILED_AUTHENTICATION_DELAY_MS, keys::CONNECTIONS_MAX_IDLE_MS);
        let (delay_ms, idle_ms) = (self.number(delay), self.number(idle));
        if idle_ms >= 0 && delay_ms >= idle_ms {
            let violation_text = format!(
                "{REQUIREMENT}{delay}={delay_ms} should always be less than {idle}={idle_ms} to prevent failed \
                 authentication responses from timing out"
            );
            self.refuse(&[idle, delay], violation_text, format!("make {idle} larger; -1 is no limit"));
        }
        let (queued, request) = (keys::QUEUED_MAX_REQUEST_BYTES, keys::SOCKET_REQUEST_MAX_BYTES);
        if (1..self.number(request)).contains(&self.number(queued)) {
            let violation_text = format!("{REQUIREMENT}{queued} must be larger or equal to {request}");
            self.refuse(&[queued, request], violation_text, format!("make {queued} larger; -1 is no limit"));
        }
        let budget = keys::OTTLA_MEMORY_BUDGET_BYTES;
        if (0..16 << 20).contains(&self.number(budget)) {
            let violation_text = format!("{budget} must be at least 16777216 (16 MiB)");
            self.refuse(
                &[budget],
                violation_text,
                "give the value in bytes, or -1 for a quarter of the available memory",
            );
        }
    }

    fn check_group_bounds(&mut self) {
        for &(value, min, max) in BOUNDED {
            let (number, most) = (self.number(value), self.number(max));
            let (key, relation, other) = match min.map(|min| (min, self.number(min))) {
                Some((min, least)) if most < least => (max, "greater", min),
                Some((min, least)) if number < least => (value, "greater", min),
                _ if number > most => (value, "less", max),
                _ => continue,
            };
            let violation_text = format!("{key} must be {relation} than or equal to {other}");
            self.refuse(&[key, other], violation_text, format!("change {key} or {other}"));
        }
        for (heartbeat, session) in HEARTBEATS {
            if self.number(heartbeat) >= self.number(session) {
                let violation_text = format!("{heartbeat} must be less than {session}");
                self.refuse(
                    &[heartbeat, session],
                    violation_text,
                    format!("make {heartbeat} smaller: a third of {session}"),
                );
            }
        }
        let protocols = keys::GROUP_COORDINATOR_REBALANCE_PROTOCOLS;
        if !parse_list(&self.value(protocols).to_string()).iter().any(|protocol| protocol == "classic") {
            let violation_text = "Disabling the 'classic' protocol is not supported.".to_owned();
            self.refuse(&[protocols], violation_text, "add classic");
        }
    }
}

/// Equivalent to Kafka's `Utils.validHostPattern`.
fn is_host(text: &str) -> bool {
    text.chars().all(|c| c.is_ascii_alphanumeric() || "-%._:".contains(c))
}

/// A broker-wide group setting, and the keys that hold its minimum and maximum.
type Bounded = (&'static str, Option<&'static str>, &'static str);

const BOUNDED: &[Bounded] = &[
    (
        keys::GROUP_CONSUMER_HEARTBEAT_INTERVAL_MS.name(),
        Some(keys::GROUP_CONSUMER_MIN_HEARTBEAT_INTERVAL_MS.name()),
        keys::GROUP_CONSUMER_MAX_HEARTBEAT_INTERVAL_MS.name(),
    ),
    (
        keys::GROUP_CONSUMER_SESSION_TIMEOUT_MS.name(),
        Some(keys::GROUP_CONSUMER_MIN_SESSION_TIMEOUT_MS.name()),
        keys::GROUP_CONSUMER_MAX_SESSION_TIMEOUT_MS.name(),
    ),
    (
        keys::GROUP_CONSUMER_ASSIGNMENT_INTERVAL_MS.name(),
        Some(keys::GROUP_CONSUMER_MIN_ASSIGNMENT_INTERVAL_MS.name()),
        keys::GROUP_CONSUMER_MAX_ASSIGNMENT_INTERVAL_MS.name(),
    ),
    (
        keys::GROUP_SHARE_HEARTBEAT_INTERVAL_MS.name(),
        Some(keys::GROUP_SHARE_MIN_HEARTBEAT_INTERVAL_MS.name()),
        keys::GROUP_SHARE_MAX_HEARTBEAT_INTERVAL_MS.name(),
    ),
    (
        keys::GROUP_SHARE_SESSION_TIMEOUT_MS.name(),
        Some(keys::GROUP_SHARE_MIN_SESSION_TIMEOUT_MS.name()),
        keys::GROUP_SHARE_MAX_SESSION_TIMEOUT_MS.name(),
    ),
    (
        keys::GROUP_SHARE_ASSIGNMENT_INTERVAL_MS.name(),
        Some(keys::GROUP_SHARE_MIN_ASSIGNMENT_INTERVAL_MS.name()),
        keys::GROUP_SHARE_MAX_ASSIGNMENT_INTERVAL_MS.name(),
    ),
    (
        keys::GROUP_SHARE_DELIVERY_COUNT_LIMIT.name(),
        Some(keys::GROUP_SHARE_MIN_DELIVERY_COUNT_LIMIT.name()),
        keys::GROUP_SHARE_MAX_DELIVERY_COUNT_LIMIT.name(),
    ),
    (
        keys::GROUP_SHARE_RECORD_LOCK_DURATION_MS.name(),
        Some(keys::GROUP_SHARE_MIN_RECORD_LOCK_DURATION_MS.name()),
        keys::GROUP_SHARE_MAX_RECORD_LOCK_DURATION_MS.name(),
    ),
    (
        keys::GROUP_SHARE_PARTITION_MAX_RECORD_LOCKS.name(),
        Some(keys::GROUP_SHARE_MIN_PARTITION_MAX_RECORD_LOCKS.name()),
        keys::GROUP_SHARE_MAX_PARTITION_MAX_RECORD_LOCKS.name(),
    ),
    (keys::GROUP_SHARE_MAX_SIZE.name(), None, keys::GROUP_SHARE_MAX_SHARE_SESSIONS.name()),
    (
        keys::GROUP_STREAMS_HEARTBEAT_INTERVAL_MS.name(),
        Some(keys::GROUP_STREAMS_MIN_HEARTBEAT_INTERVAL_MS.name()),
        keys::GROUP_STREAMS_MAX_HEARTBEAT_INTERVAL_MS.name(),
    ),
    (
        keys::GROUP_STREAMS_SESSION_TIMEOUT_MS.name(),
        Some(keys::GROUP_STREAMS_MIN_SESSION_TIMEOUT_MS.name()),
        keys::GROUP_STREAMS_MAX_SESSION_TIMEOUT_MS.name(),
    ),
    (
        keys::GROUP_STREAMS_ASSIGNMENT_INTERVAL_MS.name(),
        Some(keys::GROUP_STREAMS_MIN_ASSIGNMENT_INTERVAL_MS.name()),
        keys::GROUP_STREAMS_MAX_ASSIGNMENT_INTERVAL_MS.name(),
    ),
    (keys::GROUP_STREAMS_NUM_STANDBY_REPLICAS.name(), None, keys::GROUP_STREAMS_MAX_STANDBY_REPLICAS.name()),
];

const HEARTBEATS: [(&str, &str); 3] = [
    (keys::GROUP_CONSUMER_HEARTBEAT_INTERVAL_MS.name(), keys::GROUP_CONSUMER_SESSION_TIMEOUT_MS.name()),
    (keys::GROUP_SHARE_HEARTBEAT_INTERVAL_MS.name(), keys::GROUP_SHARE_SESSION_TIMEOUT_MS.name()),
    (keys::GROUP_STREAMS_HEARTBEAT_INTERVAL_MS.name(), keys::GROUP_STREAMS_SESSION_TIMEOUT_MS.name()),
];
