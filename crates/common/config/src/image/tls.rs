//! Keystores and truststores: Apache's and Confluent's `/etc/kafka/secrets`, and Bitnami's `certs` directory.

use std::path::{Path, PathBuf};

use super::variables::{Effect, VARIABLES, client_auth_listener, read_secret};
use super::{Target, listener_names};
use crate::origin::Origin;
use crate::text::read_pem;
use crate::{ListenerConfig, keys};

const SECRETS_DIR: &str = "/etc/kafka/secrets";
const TLS_TYPE: &str = "KAFKA_TLS_TYPE";
const CLIENT_AUTH: &str = "KAFKA_TLS_CLIENT_AUTH";
const TRUSTSTORE_FILE: &str = "KAFKA_TLS_TRUSTSTORE_FILE";
const PASSWORD: &str = "KAFKA_CERTIFICATE_PASSWORD";

pub(super) fn apply(target: &mut Target<'_>) {
    let listeners = listener_names(target.config);
    listener_client_auth(target, &listeners);
    // Nodes often share their variables, although only those with TLS have the files mounted.
    if listeners.iter().any(|listener| target.config.protocol_of(listener).has_tls()) {
        secrets_dir(target);
        bitnami_certs_dir(target);
    }
}

/// Applies `KAFKA_TLS_<LISTENER>_CLIENT_AUTH`. The key of a misspelt listener is refused later.
fn listener_client_auth(target: &mut Target<'_>, listeners: &[String]) {
    let variables = target.variables;
    for (variable, value) in variables.all().iter().filter(|(_, value)| !value.is_empty()) {
        let Some(name) = client_auth_listener(variable) else { continue };
        let listener = listeners.iter().find(|listener| listener.replace('-', "_") == name);
        let own = ListenerConfig::new(target.config, listener.map_or(name, String::as_str));
        target.require(&own.name_of(keys::SSL_CLIENT_AUTH), value, variable);
    }
}

/// Applies the `…_FILENAME` and `…_CREDENTIALS` variables.
fn secrets_dir(target: &mut Target<'_>) {
    let variables = target.variables;
    // Under these conditions the original scripts overwrite the keys.
    let overwrites_keystore =
        variables.get("KAFKA_ADVERTISED_LISTENERS").is_some_and(|all| all.contains("SSL://"));
    let overwrites_truststore =
        overwrites_keystore && variables.get("KAFKA_SSL_CLIENT_AUTH").is_some_and(|auth| auth != "none");
    for &(variable, effect) in VARIABLES {
        let (Effect::SecretPath(key) | Effect::SecretContent(key)) = effect else { continue };
        let overwrites = if key.contains("truststore") { overwrites_truststore } else { overwrites_keystore };
        let Some(name) = variables.get(variable).filter(|_| overwrites || !target.is_set(key)) else {
            continue;
        };
        let path = secret_path(name);
        let value = match effect {
            Effect::SecretContent(_) => read_secret(variable, &path),
            _ => Ok(path.display().to_string()),
        };
        match value {
            Ok(value) => target.set(key, &value, Origin::Environment(variable.to_owned())),
            Err(problem) => target.problems.push(problem),
        }
    }
}

/// Resolves a file name in the secrets directory. An absolute path that does not exist there is used as it is.
fn secret_path(name: &str) -> PathBuf {
    let inside = Path::new(SECRETS_DIR).join(name.trim_start_matches('/'));
    if name.starts_with('/') && !inside.exists() { name.into() } else { inside }
}

fn bitnami_certs_dir(target: &mut Target<'_>) {
    let variables = target.variables;
    let extension = match variables.get(TLS_TYPE) {
        None | Some("JKS") => "jks",
        Some("PEM") => "pem",
        Some(other) => return target.refuse(format!("{TLS_TYPE} = {other} is not valid"), "use JKS or PEM"),
    };
    let conf_dirs = variables.bitnami_dirs();
    let mut dirs: Vec<PathBuf> = variables.get("KAFKA_CERTS_DIR").map(PathBuf::from).into_iter().collect();
    dirs.extend(conf_dirs.iter().map(|dir| dir.join("certs")));
    let find = |name: &str| dirs.iter().map(|dir| dir.join(name)).find(|path| path.exists());

    let keystore_name = format!("kafka.keystore.{extension}");
    let keystore = find(&keystore_name);
    let keystore_keys = [keys::SSL_KEYSTORE_LOCATION.name(), keys::SSL_KEYSTORE_KEY.name()];
    let has_keystore = keystore_keys.iter().any(|key| target.is_set(key));
    let has_listener_keystore =
        target.config.extra_settings().any(|name| keystore_keys.iter().any(|key| name.ends_with(key)));
    match &keystore {
        _ if has_keystore => {}
        Some(chain) if extension == "pem" => {
            let key = find("kafka.keystore.key").unwrap_or_else(|| chain.with_extension("key"));
            fill_from_file(target, keys::SSL_KEYSTORE_KEY, &key);
            fill_from_file(target, keys::SSL_KEYSTORE_CERTIFICATE_CHAIN, chain);
        }
        Some(path) => target.fill(keys::SSL_KEYSTORE_LOCATION, &path.to_string_lossy(), TLS_TYPE),
        None if variables.get(TLS_TYPE).is_some() && !has_listener_keystore => target.refuse(
            format!("{TLS_TYPE} is set, but {keystore_name} was not found"),
            format!("mount it in {}", dirs[0].display()),
        ),
        None => {}
    }
    let truststore = variables.get(TRUSTSTORE_FILE).map(PathBuf::from);
    if let Some(path) = truststore.or_else(|| find(&format!("kafka.truststore.{extension}"))) {
        target.fill(keys::SSL_TRUSTSTORE_LOCATION, &path.to_string_lossy(), TRUSTSTORE_FILE);
    }
    if let Some(password) = variables.get(PASSWORD) {
        target.fill(keys::SSL_KEY_PASSWORD, password, PASSWORD);
        if extension == "jks" {
            target.fill(keys::SSL_KEYSTORE_PASSWORD, password, PASSWORD);
            target.fill(keys::SSL_TRUSTSTORE_PASSWORD, password, PASSWORD);
        }
    }
    // Unlike Kafka, Bitnami's image requires client certificates by default, unless it is given a whole
    // configuration file.
    let is_required = keystore.is_some() && !conf_dirs[0].join("server.properties").exists();
    match variables.get(CLIENT_AUTH) {
        Some(client_auth) => target.require(keys::SSL_CLIENT_AUTH, client_auth, CLIENT_AUTH),
        None if is_required => target.fill(keys::SSL_CLIENT_AUTH, "required", CLIENT_AUTH),
        None => {}
    }
}

fn fill_from_file(target: &mut Target<'_>, key: &str, path: &Path) {
    match read_pem(path) {
        Ok(text) => target.fill(key, &text, TLS_TYPE),
        Err(error) => target.refuse(
            format!("failed to read {}: {error}", path.display()),
            format!("{TLS_TYPE} = PEM needs kafka.keystore.key and kafka.keystore.pem, readable by the container's user"),
        ),
    }
}
