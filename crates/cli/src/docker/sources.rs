//! The configuration sources of a container: its defaults, a mounted file, and the variables.

use std::path::{Path, PathBuf};

use config::{ImageVariables, Sources, keys};

/// Where Apache Kafka's image reads a mounted configuration file. It takes precedence over Bitnami's paths.
const APACHE_CONFIG_FILE: &str = "/mnt/shared/config/server.properties";
const WILDCARD_HOSTS: [&str; 2] = ["0.0.0.0", "[::]"];

/// Returns the configuration sources of a container.
pub(super) fn sources(
    environment: Vec<(String, String)>,
    variables: &ImageVariables,
    exists: &dyn Fn(&Path) -> bool,
    data_dir: &str,
) -> Sources {
    let bitnami_files = variables.bitnami_dirs().map(|dir| dir.join("server.properties"));
    let file = [PathBuf::from(APACHE_CONFIG_FILE)].into_iter().chain(bitnami_files).find(|file| exists(file));
    let has = |name: &str| variables.get(name).is_some();
    let mut defaults = Vec::new();
    let mut default = |key: &str, value: &str| defaults.push((key.to_owned(), value.to_owned()));
    default(keys::LOG_DIR, data_dir);
    default(keys::OTTLA_METRICS_LISTENER, "0.0.0.0:9644");
    default(keys::OTTLA_CONSOLE_LISTENER, "0.0.0.0:9645");
    let is_configured =
        has("KAFKA_LISTENERS") || has("KAFKA_ADVERTISED_LISTENERS") || has("KAFKA_PROCESS_ROLES");
    if is_configured || file.is_some() {
        default(keys::LISTENERS, "PLAINTEXT://:9092");
    } else {
        // The settings of the file that `apache/kafka` falls back to.
        default(keys::LISTENERS, "PLAINTEXT://0.0.0.0:9092");
        default(keys::ADVERTISED_LISTENERS, "PLAINTEXT://localhost:9092");
    }
    let controllers = variables.get("KAFKA_CONTROLLER_LISTENER_NAMES").unwrap_or("CONTROLLER");
    let listeners = variables.get("KAFKA_LISTENERS").filter(|_| file.is_none());
    if let Some(advertised) = listeners.and_then(|listeners| without_wildcards(listeners, controllers)) {
        default(keys::ADVERTISED_LISTENERS, &advertised);
    }
    Sources { file, environment, defaults, is_container: true, ..Sources::default() }
}

/// Returns the broker's listeners with an empty host, which advertises the host name, in place of each wildcard address. Returns
/// `None` if there is no such address.
fn without_wildcards(listeners: &str, controllers: &str) -> Option<String> {
    let of_broker = listeners.split(',').filter_map(|listener| {
        let (name, address) = listener.trim().split_once("://")?;
        let (host, port) = address.rsplit_once(':')?;
        let is_controllers = controllers.split(',').any(|other| other.trim().eq_ignore_ascii_case(name));
        (!is_controllers).then_some((name, host, port))
    });
    let advertised = of_broker.clone().map(|(name, host, port)| {
        let host = if WILDCARD_HOSTS.contains(&host) { "" } else { host };
        format!("{name}://{host}:{port}")
    });
    let has_wildcard = of_broker.clone().any(|(_, host, _)| WILDCARD_HOSTS.contains(&host));
    has_wildcard.then(|| advertised.collect::<Vec<_>>().join(","))
}

#[cfg(test)]
mod tests {
    use config::Config;

    use super::super::data_dir::DEFAULT as DATA_DIR;
    use super::*;

    /// Returns the effective value of `key` in a container with these variables and files.
    fn value(variables: &[(&str, &str)], files: &[&str], key: &'static str) -> String {
        let environment: Vec<_> =
            variables.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
        let variables = ImageVariables::read(&environment).unwrap();
        let is_there = |path: &Path| files.iter().any(|file| path == Path::new(file));
        let mut sources = sources(environment, &variables, &is_there, DATA_DIR);
        // The file does not really exist.
        sources.file = None;
        Config::load(&sources).unwrap().value(key).to_string()
    }

    #[test]
    fn console_serves_remote_browsers_only_after_the_opt_in() {
        for (allowed, is_refused) in [("false", true), ("true", false)] {
            let environment = vec![("KAFKA_OTTLA_CONSOLE_ALLOW_REMOTE".to_owned(), allowed.to_owned())];
            let variables = ImageVariables::read(&environment).unwrap();
            let config = Config::load(&sources(environment, &variables, &|_| false, DATA_DIR)).unwrap();
            assert_eq!(config.console_listener(), Some(("0.0.0.0".to_owned(), 9645)));
            assert_eq!(config.console_refuses_remote_browsers(), is_refused);
        }
    }

    #[test]
    fn without_any_variable_the_host_can_reach_the_broker_through_a_published_port() {
        assert_eq!(value(&[], &[], keys::LISTENERS), "PLAINTEXT://0.0.0.0:9092");
        assert_eq!(value(&[], &[], keys::ADVERTISED_LISTENERS), "PLAINTEXT://localhost:9092");
        assert_eq!(value(&[], &[], keys::LOG_DIR), DATA_DIR);
        assert_eq!(value(&[], &[], keys::OTTLA_METRICS_LISTENER), "0.0.0.0:9644");
        assert_eq!(value(&[], &[], keys::OTTLA_REGISTRY_LISTENER), "0.0.0.0:8081");
    }

    #[test]
    fn variables_override_only_their_container_defaults() {
        let advertised = [("KAFKA_ADVERTISED_LISTENERS", "PLAINTEXT://kafka:29092")];
        assert_eq!(value(&advertised, &[], keys::LISTENERS), "PLAINTEXT://0.0.0.0:29092");
        let dirs = [("KAFKA_LOG_DIRS", "/data/a,/data/b")];
        assert_eq!(value(&dirs, &[], keys::LOG_DIRS), "/data/a,/data/b");
        assert_eq!(value(&dirs, &[], keys::LISTENERS), "PLAINTEXT://0.0.0.0:9092");
        assert_eq!(value(&[], &[APACHE_CONFIG_FILE], keys::ADVERTISED_LISTENERS), "", "the file says it");
    }

    #[test]
    fn without_advertised_listeners_the_host_name_is_advertised() {
        let advertised =
            |listeners| value(&[("KAFKA_LISTENERS", listeners)], &[], keys::ADVERTISED_LISTENERS);
        assert_eq!(
            advertised("PLAINTEXT://:29092,CONTROLLER://0.0.0.0:9093"),
            "",
            "it defaults to the listeners"
        );
        assert_eq!(advertised("PLAINTEXT://0.0.0.0:29092,CONTROLLER://:9093"), "PLAINTEXT://:29092");
        let roles = [("KAFKA_PROCESS_ROLES", "broker,controller")];
        assert_eq!(value(&roles, &[], keys::LISTENERS), "PLAINTEXT://:9092");
    }

    #[test]
    fn bitnami_variables_are_honoured() {
        let variables = [
            ("KAFKA_CFG_NODE_ID", "0"),
            ("KAFKA_CFG_PROCESS_ROLES", "controller,broker"),
            ("KAFKA_CFG_LISTENERS", "PLAINTEXT://:9092,CONTROLLER://:9093"),
            ("KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP", "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT"),
            ("KAFKA_CFG_CONTROLLER_LISTENER_NAMES", "CONTROLLER"),
        ];
        assert_eq!(value(&variables, &[], keys::ADVERTISED_LISTENERS), "");
        assert_eq!(
            value(&variables, &["/bitnami/kafka/config/server.properties"], keys::LISTENERS),
            "PLAINTEXT://:9092,CONTROLLER://:9093"
        );
    }

    #[test]
    fn the_variables_of_apache_kafkas_single_node_example_are_understood() {
        let variables = [
            ("KAFKA_NODE_ID", "1"),
            (
                "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP",
                "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT",
            ),
            ("KAFKA_ADVERTISED_LISTENERS", "PLAINTEXT_HOST://localhost:9092,PLAINTEXT://broker:19092"),
            ("KAFKA_PROCESS_ROLES", "broker,controller"),
            ("KAFKA_CONTROLLER_QUORUM_VOTERS", "1@broker:29093"),
            ("KAFKA_LISTENERS", "CONTROLLER://:29093,PLAINTEXT_HOST://:9092,PLAINTEXT://:19092"),
            ("KAFKA_INTER_BROKER_LISTENER_NAME", "PLAINTEXT"),
            ("KAFKA_CONTROLLER_LISTENER_NAMES", "CONTROLLER"),
            ("CLUSTER_ID", "4L6g3nShT-eMCtK--X86sw"),
            ("KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR", "1"),
            ("KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS", "0"),
            ("KAFKA_TRANSACTION_STATE_LOG_MIN_ISR", "1"),
            ("KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR", "1"),
            ("KAFKA_SHARE_COORDINATOR_STATE_TOPIC_REPLICATION_FACTOR", "1"),
            ("KAFKA_SHARE_COORDINATOR_STATE_TOPIC_MIN_ISR", "1"),
            ("KAFKA_LOG_DIRS", "/tmp/kraft-combined-logs"),
        ];
        assert_eq!(value(&variables, &[], keys::GROUP_INITIAL_REBALANCE_DELAY_MS), "0");
        assert_eq!(value(&variables, &[], keys::LOG_DIRS), "/tmp/kraft-combined-logs");
    }
}
