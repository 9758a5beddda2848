//! The variables that the start scripts of `apache/kafka`, `confluentinc/cp-kafka` and `bitnami/kafka` turn
//! into settings. Every command applies them, so that `ottla config check` and `ottla storage` see the same
//! configuration in a container as the node does.
//!
//! `variables` has the table of all of them. Most apply only to certain listeners, so they are evaluated after
//! the other sources. Unless noted, they set only keys that have no value yet.

mod tls;
mod users;
mod variables;

pub use users::{ScramUser, scram_users};
pub use variables::ImageVariables;
use variables::{Effect, VARIABLES};

use super::error::Problem;
use super::origin::{Origin, Setting};
use super::{Config, HttpEndpoint, keys};

/// Kafka's logger that records allowed requests from the level DEBUG.
const AUTHORIZER_LOGGER: &str = "kafka.authorizer.logger";

/// Prefixes of the JVM options that Ottla reads.
const APPLIED_OPTIONS: [&str; 3] = ["-Djava.security.", "-Djavax.net.ssl.", "-Dorg.apache.kafka."];

/// Adds the settings that the variables stand for.
pub(super) fn apply(config: &mut Config, variables: &ImageVariables, problems: &mut Vec<Problem>) {
    let mut target = Target { config, variables, problems };
    for &(name, effect) in VARIABLES {
        let Some(value) = variables.get(name) else { continue };
        match effect {
            Effect::Alias(key) => target.fill(key, value, name),
            Effect::Jvm if !APPLIED_OPTIONS.iter().any(|option| value.contains(option)) => {
                target.config.advice.push(format!("{name} is ignored: Ottla does not use a JVM"));
            }
            Effect::Refused(remedy) => target.refuse(format!("{name} is not supported"), remedy),
            _ => {}
        }
    }
    let is_verbose = |level: &str| ["DEBUG", "TRACE", "ALL"].contains(&&*level.to_uppercase());
    if variables.log_levels().any(|(logger, level)| logger == AUTHORIZER_LOGGER && is_verbose(level)) {
        target.fill(keys::OTTLA_AUDIT, "log", "KAFKA_LOG4J_LOGGERS");
    }
    tls::apply(&mut target);
    users::apply(&mut target);
}

/// Moves each HTTP endpoint that has no configured address to where a published port can reach it.
pub(super) fn place_http_endpoints(config: &mut Config, problems: &mut Vec<Problem>) {
    for endpoint in HttpEndpoint::ALL {
        let is_set = config.static_value(endpoint.address_key).is_some();
        if let Some(value) = endpoint.container_address(config).filter(|_| !is_set) {
            config.set(
                Setting { name: endpoint.address_key.to_string(), value, origin: Origin::Place },
                problems,
            );
        }
    }
}

/// The configuration that is being completed.
struct Target<'a> {
    config: &'a mut Config,
    variables: &'a ImageVariables,
    problems: &'a mut Vec<Problem>,
}

impl Target<'_> {
    fn is_set(&self, key: &str) -> bool {
        self.config.static_value(key).is_some() || self.config.extra(key).is_some()
    }

    fn set(&mut self, key: &str, value: &str, origin: Origin) {
        self.config.set(Setting { name: key.to_owned(), value: value.to_owned(), origin }, self.problems);
    }

    /// Sets `key` on behalf of `variable`, unless the key has a value.
    fn fill(&mut self, key: &str, value: &str, variable: &str) {
        if !self.is_set(key) {
            let is_default = self.variables.get(variable).is_none();
            self.set(
                key,
                value,
                if is_default { Origin::Place } else { Origin::Environment(variable.to_owned()) },
            );
        }
    }

    /// Like `fill`, for a variable that restricts access. Another value for `key` must not silently replace it.
    fn require(&mut self, key: &str, value: &str, variable: &str) {
        let current = self.config.static_value(key).map(ToString::to_string);
        let current = current.or_else(|| self.config.extra(key).map(ToString::to_string));
        match current {
            Some(current) if !current.eq_ignore_ascii_case(value) => {
                self.refuse(
                    format!("{variable} = {value} contradicts {key} = {current}"),
                    "remove one of them",
                );
            }
            _ => self.fill(key, value, variable),
        }
    }

    fn refuse(&mut self, what: String, remedy: impl Into<String>) {
        self.problems.push(Problem::with_remedy(what, remedy));
    }
}

/// Returns the names of this node's listeners, and of the controller listeners to which it connects.
fn listener_names(config: &Config) -> Vec<String> {
    let mut names: Vec<String> =
        config.broker_listeners().into_iter().map(|listener| listener.name).collect();
    names.extend(config.get_list(keys::CONTROLLER_LISTENER_NAMES));
    names
}

#[cfg(test)]
mod tests;
