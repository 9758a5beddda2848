//! `ottla docker`: the container image's entry point. Replaces `/etc/kafka/docker/run` of the `apache/kafka`
//! image and needs no shell.
//!
//! - `NAME=VALUE` arguments are environment variables.
//! - These override the defaults, in order: the container defaults below,
//!   `/mnt/shared/config/server.properties` if it is mounted, and `KAFKA_…` variables. They are merged: a
//!   variable overrides only its own key in a mounted file.
//! - Compose files for Bitnami's image work too, with `KAFKA_CFG_…` variables and volumes under `/bitnami`.
//! - `CLUSTER_ID` sets the cluster ID. Without it, a standalone node generates one, and the nodes of a quorum
//!   use the default of Apache Kafka's image so that they agree.
//! - `OTTLA_ADD_SCRAM` lists the initial users of a new cluster.

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use config::{BROKER, CONTROLLER, Config, Sources, keys};
use logging::output::complain;

use super::storage::format::format;
use super::storage::format_options::FormatOptions;
use super::{EXIT_FAILED, EXIT_USAGE, report, serve};

/// The default cluster ID of Apache Kafka's image.
const IMAGE_CLUSTER_ID: &str = "5L6g3nShT-eMCtK--X86sw";
/// The variable with the initial users, one per line in the syntax of `ottla storage format --add-scram`.
const INITIAL_USERS: &str = "OTTLA_ADD_SCRAM";
/// Configuration file paths of the Apache Kafka and Bitnami images. The first that exists is used.
const MOUNTED_FILES: [&str; 3] = [
    "/mnt/shared/config/server.properties",
    "/bitnami/kafka/config/server.properties",
    "/opt/bitnami/kafka/config/server.properties",
];
const DATA_DIR: &str = "/var/lib/kafka/data";
/// The default data directory of Apache Kafka's image, where Compose files mount a volume.
const APACHE_DATA_DIR: &str = "/tmp/kraft-combined-logs";
/// The data directory of Bitnami's image. It always exists in our image, so that a volume initialized from it
/// is owned by the image's user.
const BITNAMI_DATA_DIR: &str = "/bitnami/kafka/data";

/// Returns whether the program was invoked under the name of the image's script.
pub(super) fn is_called_as_script(program: &Path) -> bool {
    let mut names = program.components().rev().map(|part| part.as_os_str());
    names.next().is_some_and(|name| name == "run") && names.next().is_some_and(|name| name == "docker")
}

pub(super) fn run(arguments: &[String]) -> ExitCode {
    let mut environment = super::environment();
    for argument in arguments {
        let Some((name, value)) = argument.split_once('=').filter(|(name, _)| !name.is_empty()) else {
            complain(&format!(
                "error: {argument}: arguments are environment variables, written as NAME=VALUE"
            ));
            return ExitCode::from(EXIT_USAGE);
        };
        environment.retain(|(known, _)| known != name);
        environment.push((name.to_owned(), value.to_owned()));
    }
    let sources = sources(environment, &|path| path.exists(), &is_in_volume);
    let config = match Config::load(&sources) {
        Ok(config) => config,
        Err(errors) => return report(&errors),
    };
    let get = |name: &str| value_of(&sources.environment, name);
    if !config.has_role(BROKER) && get("KAFKA_ADVERTISED_LISTENERS").is_some() {
        complain("error: KAFKA_ADVERTISED_LISTENERS is not supported on a KRaft controller.");
        return ExitCode::from(EXIT_USAGE);
    }
    logging::init_logging();
    if let Some(level) = get("KAFKA_LOG4J_ROOT_LOGLEVEL") {
        logging::set_log_level("root", Some(&level.to_uppercase()));
    }
    let cluster_id = get("CLUSTER_ID").or(get("KAFKA_CLUSTER_ID")).or(get("KAFKA_KRAFT_CLUSTER_ID"));
    if let Err(error) = format_directories(&config, cluster_id, get(INITIAL_USERS).unwrap_or_default()) {
        complain(&format!("error: {error}"));
        return ExitCode::from(EXIT_FAILED);
    }
    serve::run_with(config)
}

/// Returns a non-empty variable by this name or its Bitnami equivalent, such as `KAFKA_CFG_LISTENERS` for
/// `KAFKA_LISTENERS`.
fn value_of<'a>(environment: &'a [(String, String)], name: &str) -> Option<&'a str> {
    let key = name.strip_prefix("KAFKA_");
    let is_match = |known: &str| known == name || key.is_some() && known.strip_prefix("KAFKA_CFG_") == key;
    let found = environment.iter().find(|(known, value)| is_match(known) && !value.is_empty());
    found.map(|(_, value)| value.as_str())
}

/// Returns whether a file system other than the container's root is mounted at or above `path`.
fn is_in_volume(path: &Path) -> bool {
    platform::file_system::mount_points()
        .iter()
        .any(|mount| mount != Path::new("/") && path.starts_with(mount))
}

/// Returns the configuration sources of a container.
fn sources(
    environment: Vec<(String, String)>,
    exists: &dyn Fn(&Path) -> bool,
    is_in_volume: &dyn Fn(&Path) -> bool,
) -> Sources {
    let file = MOUNTED_FILES.into_iter().map(PathBuf::from).find(|file| exists(file));
    let has = |name: &str| value_of(&environment, name).is_some();
    let mut defaults = Vec::new();
    let mut default = |key: &str, value: &str| defaults.push((key.to_owned(), value.to_owned()));
    let data_dir = if exists(Path::new(APACHE_DATA_DIR)) {
        APACHE_DATA_DIR
    } else if is_in_volume(Path::new(BITNAMI_DATA_DIR)) {
        BITNAMI_DATA_DIR
    } else {
        DATA_DIR
    };
    default(keys::LOG_DIR, data_dir);
    default(keys::OTTLA_METRICS_LISTENER, "0.0.0.0:9644");
    let is_configured =
        has("KAFKA_LISTENERS") || has("KAFKA_ADVERTISED_LISTENERS") || has("KAFKA_PROCESS_ROLES");
    if !is_configured && file.is_none() {
        default(keys::LISTENERS, "PLAINTEXT://0.0.0.0:9092");
        default(keys::ADVERTISED_LISTENERS, "PLAINTEXT://localhost:9092");
    }
    let is_elsewhere = |servers: &str| !servers.split(',').all(is_this_container);
    let has_others = ["KAFKA_CONTROLLER_QUORUM_VOTERS", "KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS"]
        .into_iter()
        .any(|name| value_of(&environment, name).is_some_and(is_elsewhere));
    if !has("KAFKA_ADVERTISED_LISTENERS") && !has_others && file.is_none() {
        let controllers = value_of(&environment, "KAFKA_CONTROLLER_LISTENER_NAMES").unwrap_or("CONTROLLER");
        let listeners = value_of(&environment, "KAFKA_LISTENERS").unwrap_or_default();
        let advertised = through_published_ports(listeners, controllers);
        if !advertised.is_empty() {
            default(keys::ADVERTISED_LISTENERS, &advertised);
        }
    }
    Sources { file, environment, defaults, ..Sources::default() }
}

/// Whether `ID@HOST:PORT` or `HOST:PORT` can only be the container itself.
fn is_this_container(server: &str) -> bool {
    let address = server.rsplit('@').next().unwrap_or(server).trim();
    let host = address.rsplit_once(':').map_or(address, |(host, _)| host);
    ["localhost", "127.0.0.1", "[::1]"].contains(&host)
}

/// Returns the advertised listeners that let the host reach a standalone container, whose own host name does
/// not resolve outside it.
fn through_published_ports(listeners: &str, controllers: &str) -> String {
    let advertised = listeners.split(',').filter_map(|listener| {
        let (name, address) = listener.trim().split_once("://")?;
        let (host, port) = address.rsplit_once(':')?;
        let is_controllers = controllers.split(',').any(|other| other.trim().eq_ignore_ascii_case(name));
        let host = if ["", "0.0.0.0", "[::]"].contains(&host) { "localhost" } else { host };
        (!is_controllers).then(|| format!("{name}://{host}:{port}"))
    });
    advertised.collect::<Vec<_>>().join(",")
}

/// Formats the empty directories if the cluster ID is known.
fn format_directories(config: &Config, cluster_id: Option<&str>, initial_users: &str) -> Result<(), String> {
    let is_alone = config.has_role(BROKER)
        && config.has_role(CONTROLLER)
        && config.get_list(keys::CONTROLLER_QUORUM_VOTERS).len() <= 1
        && config.get_list(keys::CONTROLLER_QUORUM_BOOTSTRAP_SERVERS).is_empty();
    let scram: Vec<String> =
        initial_users.lines().map(str::trim).filter(|user| !user.is_empty()).map(str::to_owned).collect();
    if cluster_id.is_none() && is_alone && scram.is_empty() {
        return Ok(());
    }
    let of_the_image = Some(IMAGE_CLUSTER_ID).filter(|_| !is_alone);
    let format_options = FormatOptions {
        cluster_id: cluster_id.or(of_the_image).map(str::to_owned),
        ignore_formatted: true,
        infer_origin: true,
        scram,
        ..FormatOptions::default()
    };
    for line in format(config, &format_options)? {
        tracing::info!("{line}");
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the effective value of `key` in a container with these variables and files.
    fn value(variables: &[(&str, &str)], files: &[&str], key: &'static str) -> String {
        let variables = variables.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
        let is_there = |path: &Path| files.iter().any(|file| path == Path::new(file));
        let mut sources = sources(variables.collect(), &is_there, &is_there);
        // The file does not really exist.
        sources.file = None;
        Config::load(&sources).unwrap().value(key).to_string()
    }

    #[test]
    fn without_any_variable_the_host_can_reach_the_broker_through_a_published_port() {
        assert_eq!(value(&[], &[], keys::LISTENERS), "PLAINTEXT://0.0.0.0:9092");
        assert_eq!(value(&[], &[], keys::ADVERTISED_LISTENERS), "PLAINTEXT://localhost:9092");
        assert_eq!(value(&[], &[], keys::LOG_DIR), DATA_DIR);
        assert_eq!(value(&[], &[APACHE_DATA_DIR], keys::LOG_DIR), APACHE_DATA_DIR);
        assert_eq!(value(&[], &[], keys::OTTLA_METRICS_LISTENER), "0.0.0.0:9644");
    }

    #[test]
    fn variables_override_only_their_container_defaults() {
        let advertised = [("KAFKA_ADVERTISED_LISTENERS", "PLAINTEXT://kafka:29092")];
        assert_eq!(value(&advertised, &[], keys::LISTENERS), "PLAINTEXT://0.0.0.0:29092");
        let dirs = [("KAFKA_LOG_DIRS", "/data/a,/data/b")];
        assert_eq!(value(&dirs, &[], keys::LOG_DIRS), "/data/a,/data/b");
        assert_eq!(value(&dirs, &[], keys::LISTENERS), "PLAINTEXT://0.0.0.0:9092");
        assert_eq!(value(&[], &[MOUNTED_FILES[0]], keys::ADVERTISED_LISTENERS), "", "the file says it");
        let listeners = ("KAFKA_LISTENERS", "PLAINTEXT://:29092,CONTROLLER://:9093");
        assert_eq!(value(&[listeners], &[], keys::ADVERTISED_LISTENERS), "PLAINTEXT://localhost:29092");
        let of_many = [listeners, ("KAFKA_CONTROLLER_QUORUM_VOTERS", "1@a:9093,2@b:9093")];
        assert_eq!(value(&of_many, &[], keys::ADVERTISED_LISTENERS), "", "the others know it by its name");
    }

    #[test]
    fn bitnami_variables_are_honoured() {
        let mut variables = vec![
            ("KAFKA_CFG_NODE_ID", "0"),
            ("KAFKA_CFG_PROCESS_ROLES", "controller,broker"),
            ("KAFKA_CFG_LISTENERS", "PLAINTEXT://:9092,CONTROLLER://:9093"),
            ("KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP", "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT"),
            ("KAFKA_CFG_CONTROLLER_LISTENER_NAMES", "CONTROLLER"),
        ];
        assert_eq!(value(&variables, &[], keys::ADVERTISED_LISTENERS), "PLAINTEXT://localhost:9092");
        assert_eq!(value(&variables, &[], keys::LOG_DIR), DATA_DIR);
        assert_eq!(value(&variables, &[BITNAMI_DATA_DIR], keys::LOG_DIR), BITNAMI_DATA_DIR);
        variables.push(("KAFKA_CFG_CONTROLLER_QUORUM_VOTERS", "0@kafka:9093"));
        assert_eq!(value(&variables, &[], keys::ADVERTISED_LISTENERS), "", "the others know it by its name");
        assert_eq!(
            value(&variables, &[MOUNTED_FILES[1]], keys::LISTENERS),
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

    #[test]
    fn script_name_selects_container_mode() {
        for (program, expected) in [
            ("/etc/kafka/docker/run", true),
            ("/etc/confluent/docker/run", true),
            ("docker/run", true),
            ("run", false),
            ("/usr/local/bin/ottla", false),
        ] {
            assert_eq!(is_called_as_script(Path::new(program)), expected, "{program}");
        }
    }
}
