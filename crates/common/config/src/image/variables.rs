//! The table of the images' variables that are not configuration keys, and their values.

use std::collections::BTreeMap;
use std::fmt;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use crate::error::{ConfigErrors, Problem};
use crate::jaas_file::JAAS_FILE_PROPERTY;
use crate::text::read_text;
use crate::{environment, keys};

/// The effect of an image variable on the configuration.
#[derive(Clone, Copy, Debug)]
pub(super) enum Effect {
    /// Names a file in `/etc/kafka/secrets`, whose path is the value of this key.
    SecretPath(&'static str),
    /// Names a file in `/etc/kafka/secrets`, whose content is the value of this key.
    SecretContent(&'static str),
    /// Sets this key.
    Alias(&'static str),
    /// Holds a shell command, whose output the entry point assigns to this variable.
    Command(&'static str),
    /// Configures TLS, in `tls.rs`.
    Tls,
    /// Defines users, in `users.rs`.
    Users,
    /// Is read by the container's entry point.
    EntryPoint,
    /// Configures the JVM. Only system properties matter; see `java_properties.rs`.
    Jvm,
    /// Has no effect on the broker in the original image either.
    Unused,
    /// Fails startup, with this remedy.
    Refused(&'static str),
}

/// All variables of the three images that do not name a key. `KAFKA_TLS_<LISTENER>_CLIENT_AUTH` is the only one
/// that is missing, because its name varies. Each can also be read from the file that `<NAME>_FILE` names.
pub(super) const VARIABLES: &[(&str, Effect)] = &[
    // apache/kafka and confluentinc/cp-kafka
    ("CLUSTER_ID", Effect::EntryPoint),
    ("KAFKA_SSL_KEYSTORE_FILENAME", Effect::SecretPath(keys::SSL_KEYSTORE_LOCATION.name())),
    ("KAFKA_SSL_KEYSTORE_CREDENTIALS", Effect::SecretContent(keys::SSL_KEYSTORE_PASSWORD.name())),
    ("KAFKA_SSL_KEY_CREDENTIALS", Effect::SecretContent(keys::SSL_KEY_PASSWORD.name())),
    ("KAFKA_SSL_TRUSTSTORE_FILENAME", Effect::SecretPath(keys::SSL_TRUSTSTORE_LOCATION.name())),
    ("KAFKA_SSL_TRUSTSTORE_CREDENTIALS", Effect::SecretContent(keys::SSL_TRUSTSTORE_PASSWORD.name())),
    ("KAFKA_LOG4J_ROOT_LOGLEVEL", Effect::EntryPoint),
    ("KAFKA_LOG4J_LOGGERS", Effect::EntryPoint),
    ("KAFKA_OPTS", Effect::Jvm),
    ("KAFKA_HEAP_OPTS", Effect::Jvm),
    ("KAFKA_JVM_PERFORMANCE_OPTS", Effect::Jvm),
    ("KAFKA_GC_LOG_OPTS", Effect::Jvm),
    ("KAFKA_JMX_OPTS", Effect::Jvm),
    ("KAFKA_JMX_HOSTNAME", Effect::Jvm),
    ("KAFKA_JMX_PORT", Effect::Jvm),
    ("KAFKA_LOG4J_OPTS", Effect::Unused),
    ("KAFKA_TOOLS_LOG4J_LOGLEVEL", Effect::Unused),
    ("KAFKA_VERSION", Effect::Unused),
    // bitnami/kafka
    ("KAFKA_CLUSTER_ID", Effect::EntryPoint),
    ("KAFKA_KRAFT_CLUSTER_ID", Effect::EntryPoint),
    ("KAFKA_INITIAL_CONTROLLERS", Effect::EntryPoint),
    ("KAFKA_SKIP_KRAFT_STORAGE_INIT", Effect::EntryPoint),
    ("KAFKA_MOUNTED_CONF_DIR", Effect::EntryPoint),
    ("KAFKA_NODE_ID_COMMAND", Effect::Command("KAFKA_NODE_ID")),
    ("KAFKA_BROKER_ID_COMMAND", Effect::Command("KAFKA_BROKER_ID")),
    ("KAFKA_CONTROLLER_QUORUM_VOTERS_COMMAND", Effect::Command("KAFKA_CONTROLLER_QUORUM_VOTERS")),
    ("KAFKA_TLS_TYPE", Effect::Tls),
    ("KAFKA_TLS_CLIENT_AUTH", Effect::Tls),
    ("KAFKA_TLS_TRUSTSTORE_FILE", Effect::Tls),
    ("KAFKA_CERTIFICATE_PASSWORD", Effect::Tls),
    ("KAFKA_CERTS_DIR", Effect::Tls),
    ("KAFKA_CLIENT_USERS", Effect::Users),
    ("KAFKA_CLIENT_PASSWORDS", Effect::Users),
    ("KAFKA_BROKER_USER", Effect::Users),
    ("KAFKA_BROKER_PASSWORD", Effect::Users),
    ("KAFKA_INTER_BROKER_USER", Effect::Users),
    ("KAFKA_INTER_BROKER_PASSWORD", Effect::Users),
    ("KAFKA_CONTROLLER_USER", Effect::Users),
    ("KAFKA_CONTROLLER_PASSWORD", Effect::Users),
    ("KAFKA_LOGS_DIRS", Effect::Alias(keys::LOG_DIRS.name())),
    ("KAFKA_SEGMENT_BYTES", Effect::Alias(keys::LOG_SEGMENT_BYTES.name())),
    ("KAFKA_MAX_MESSAGE_BYTES", Effect::Alias(keys::MESSAGE_MAX_BYTES.name())),
    ("KAFKA_EXTRA_FLAGS", Effect::Refused("replace each --override by a KAFKA_CFG_… variable")),
    // These three configure only the sample producer.properties and consumer.properties.
    ("KAFKA_CLIENT_LISTENER_NAME", Effect::Unused),
    ("KAFKA_CLIENT_LISTENER", Effect::Unused),
    ("KAFKA_CLIENT_SASL_MECHANISM", Effect::Unused),
    ("KAFKA_ENABLE_KRAFT", Effect::Unused),
    ("KAFKA_HOME", Effect::Unused),
    ("KAFKA_CACHE", Effect::Unused),
    // Ottla
    ("OTTLA_ADD_SCRAM", Effect::EntryPoint),
    ("KAFKA_BROKERS", Effect::Unused),
];

/// Bitnami's directory for mounted files, and the directory into which its script copies them.
const MOUNTED_CONF_DIR: &str = "/bitnami/kafka/config";
const CONF_DIR: &str = "/opt/bitnami/kafka/config";
/// `CONF_DIR` in older versions of the image.
const OLD_CONF_DIR: &str = "/opt/bitnami/kafka/conf";
const JAAS_FILE: &str = "kafka_jaas.conf";

/// Returns whether `name` is one of the images' own variables, as opposed to a configuration key.
fn is_image_variable(name: &str) -> bool {
    VARIABLES.iter().any(|(known, _)| *known == name) || client_auth_listener(name).is_some()
}

/// Returns the listener in `KAFKA_TLS_<LISTENER>_CLIENT_AUTH`.
pub(super) fn client_auth_listener(name: &str) -> Option<&str> {
    name.strip_prefix("KAFKA_TLS_")?.strip_suffix("_CLIENT_AUTH")
}

/// The environment, with each `<NAME>_FILE` replaced by `<NAME>` and the content of that file.
#[derive(Clone, Default)]
pub struct ImageVariables {
    values: Vec<(String, String)>,
    /// The names whose value is the content of a file.
    from_files: Vec<String>,
}

impl ImageVariables {
    /// # Errors
    /// A `<NAME>_FILE` is unreadable. Continuing could leave a password or a restriction unset.
    pub fn read(environment: &[(String, String)]) -> Result<Self, ConfigErrors> {
        let (mut variables, mut from_files, mut problems) = (Vec::new(), BTreeMap::new(), Vec::new());
        for (name, value) in environment {
            let name = without_cfg_prefix(name);
            match name.strip_suffix("_FILE").filter(|base| is_known(base) && !is_known(&name)) {
                Some(_) if value.is_empty() => {}
                Some(base) => match read_secret(&name, Path::new(value)) {
                    Ok(content) => drop(from_files.insert(base.to_owned(), content)),
                    Err(problem) => problems.push(problem),
                },
                None => variables.push((name, value.clone())),
            }
        }
        if !problems.is_empty() {
            return Err(ConfigErrors { problems, warnings: Vec::new() });
        }
        variables.retain(|(name, _)| !from_files.contains_key(name));
        variables.extend(from_files.clone());
        let mut variables = Self { values: variables, from_files: from_files.into_keys().collect() };
        if let Some(path) = variables.bitnami_jaas_file() {
            let options = variables.get("KAFKA_OPTS").unwrap_or_default();
            let options = format!("{options} -D{JAAS_FILE_PROPERTY}={}", path.display());
            variables.values.retain(|(name, _)| name != "KAFKA_OPTS");
            variables.values.push(("KAFKA_OPTS".to_owned(), options));
        }
        Ok(variables)
    }

    pub(crate) fn all(&self) -> &[(String, String)] {
        &self.values
    }

    pub(crate) fn is_from_file(&self, name: &str) -> bool {
        self.from_files.iter().any(|known| known == name)
    }

    /// Returns the variables that may name a configuration key: all but the images' own.
    pub(crate) fn others(&self) -> Vec<(String, String)> {
        self.values.iter().filter(|(name, _)| !is_image_variable(name)).cloned().collect()
    }

    /// Returns a non-empty variable by this name or its Bitnami equivalent, such as `KAFKA_CFG_LISTENERS` for
    /// `KAFKA_LISTENERS`.
    #[must_use]
    pub fn get(&self, name: &str) -> Option<&str> {
        let key = name.strip_prefix("KAFKA_");
        let is_match =
            |known: &str| known == name || key.is_some() && known.strip_prefix("KAFKA_CFG_") == key;
        let found = self.values.iter().find(|(known, value)| is_match(known) && !value.is_empty());
        found.map(|(_, value)| value.as_str())
    }

    /// Iterates over the variables that hold a shell command: name, command, and the variable for its output.
    pub fn commands(&self) -> impl Iterator<Item = (&'static str, &str, &'static str)> {
        VARIABLES.iter().filter_map(|&(name, effect)| match effect {
            Effect::Command(target) => Some((name, self.get(name)?, target)),
            _ => None,
        })
    }

    /// Iterates over the loggers and levels of `KAFKA_LOG4J_LOGGERS`.
    pub fn log_levels(&self) -> impl Iterator<Item = (&str, &str)> {
        let entries = self.get("KAFKA_LOG4J_LOGGERS").unwrap_or_default().split(',');
        entries.filter_map(|entry| entry.split_once('=')).map(|(logger, level)| (logger.trim(), level.trim()))
    }

    /// Returns the directories in which Bitnami's image finds mounted files, in order of precedence.
    #[must_use]
    pub fn bitnami_dirs(&self) -> [PathBuf; 2] {
        [self.get("KAFKA_MOUNTED_CONF_DIR").unwrap_or(MOUNTED_CONF_DIR).into(), CONF_DIR.into()]
    }

    /// Returns the JAAS file that Bitnami's image uses without being told to.
    pub(super) fn bitnami_jaas_file(&self) -> Option<PathBuf> {
        self.bitnami_dirs().into_iter().map(|dir| dir.join(JAAS_FILE)).find(|path| path.exists())
    }

    /// Returns whether Bitnami's image would generate the JAAS file at `path` from its user variables. It does so
    /// only if none is mounted. An unreadable directory or a broken link may stand for a mounted file.
    pub(super) fn is_generated_jaas_file(&self, path: &Path) -> bool {
        let is_absent =
            |file: &Path| file.symlink_metadata().is_err_and(|error| error.kind() == ErrorKind::NotFound);
        path.ends_with(JAAS_FILE)
            && path.parent().is_some_and(|dir| [CONF_DIR, OLD_CONF_DIR].map(Path::new).contains(&dir))
            && is_absent(path)
            && self.bitnami_dirs().iter().all(|dir| is_absent(&dir.join(JAAS_FILE)))
    }
}

impl fmt::Debug for ImageVariables {
    /// Omits the values, which may be passwords.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.values.iter().map(|(name, _)| name)).finish()
    }
}

/// Maps `KAFKA_CFG_CLUSTER_ID` to `KAFKA_CLUSTER_ID`. Variables that name a key keep their prefix.
fn without_cfg_prefix(name: &str) -> String {
    let plain = name.strip_prefix("KAFKA_CFG_").map(|rest| format!("KAFKA_{rest}"));
    plain.filter(|plain| is_image_variable(plain)).unwrap_or_else(|| name.to_owned())
}

fn is_known(name: &str) -> bool {
    is_image_variable(name) || name == "JAVA_TOOL_OPTIONS" || environment::names_a_key(name)
}

/// Reads the file that `variable` names, without trailing newlines, as a shell's `$(cat …)` does.
pub(super) fn read_secret(variable: &str, path: &Path) -> Result<String, Problem> {
    read_text(path).map(|text| text.trim_end_matches('\n').to_owned()).map_err(|error| {
        // The path is left out: a common mistake is to put the password itself into the variable.
        Problem::with_remedy(
            format!("failed to read the file that {variable} names: {error}"),
            "set the variable to the name of a mounted file that the container's user can read",
        )
    })
}
