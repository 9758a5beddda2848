//! The JAAS file named by `-Djava.security.auth.login.config`. It applies where `sasl.jaas.config` is not set.

use std::path::{Path, PathBuf};

use security::LoginModule;
use security::jaas::{JaasFile, JaasSection, expand};

use super::error::Problem;
use super::java_properties::JavaProperties;
use super::listener_config::ListenerConfig;
use super::text::read_text;

/// The Java system property that names the file.
pub const JAAS_FILE_PROPERTY: &str = "java.security.auth.login.config";
const SERVER_SECTION: &str = "KafkaServer";
const CLIENT_SECTION: &str = "KafkaClient";

#[derive(Clone, Debug)]
pub(super) struct LoadedFile {
    path: PathBuf,
    file: JaasFile,
}

/// Reads the JAAS file. Returns `None` if none is named.
pub(super) fn load(properties: &JavaProperties) -> Option<Result<LoadedFile, Problem>> {
    let location = properties.get(JAAS_FILE_PROPERTY).filter(|location| !location.is_empty())?;
    Some(read(location, properties))
}

fn read(location: &str, properties: &JavaProperties) -> Result<LoadedFile, Problem> {
    let variable = properties.variable(JAAS_FILE_PROPERTY).unwrap_or_default();
    let origin = format!("-D{JAAS_FILE_PROPERTY} in {variable}");
    let property = |name: &str| properties.get(name).map(str::to_owned);
    // A leading `=` tells Java to read no other JAAS file.
    let location = expand(location.strip_prefix('=').unwrap_or(location), &property)
        .map_err(|error| Problem::general(format!("{origin}: {error}")))?;
    let path = match location.strip_prefix("file:") {
        Some(path) => Path::new(path.strip_prefix("//").unwrap_or(path)),
        None if location.contains("://") => {
            return Err(Problem::with_remedy(format!("{origin} is a URL"), "name a local file"));
        }
        None => Path::new(&location),
    };
    let text = read_text(path).map_err(|error| {
        Problem::with_remedy(
            format!("failed to read the JAAS file {}: {error}", path.display()),
            format!("make the file readable, or correct {origin}"),
        )
    })?;
    let file = JaasFile::parse(&text, &property)
        .map_err(|found| Problem::general(format!("{}:{}: {}", path.display(), found.line, found.error)))?;
    Ok(LoadedFile { path: path.to_owned(), file })
}

impl LoadedFile {
    /// Returns the first of the named sections that exists.
    ///
    /// # Errors
    /// The section has a custom login module. Ignoring it could admit users that it would have refused.
    fn section(&self, names: &[&str]) -> Result<Option<&JaasSection>, Problem> {
        let section = names.iter().find_map(|name| self.file.section(name));
        match section.and_then(JaasSection::custom_module) {
            None => Ok(section),
            Some((line, class)) => Err(Problem::with_remedy(
                format!("{}:{line}: {class}: custom Java classes cannot be loaded", self.path.display()),
                "use Kafka's PlainLoginModule, ScramLoginModule or OAuthBearerLoginModule, or Krb5LoginModule",
            )),
        }
    }
}

/// Returns the login module of a listener and SASL mechanism, from the section `<listener>.KafkaServer` or, if
/// there is none, from `KafkaServer`.
///
/// # Errors
/// The file is unreadable or invalid, or it has no module for PLAIN, which would then have no users.
pub(super) fn server_login_module(
    own: ListenerConfig<'_>,
    mechanism: &str,
) -> Result<Option<LoginModule>, Problem> {
    let Some(loaded) = &own.config().jaas_file else { return Ok(None) };
    let loaded = loaded.as_ref().map_err(Problem::clone)?;
    let (path, listener) = (loaded.path.display(), own.listener());
    let own_section = format!("{}.{SERVER_SECTION}", listener.to_lowercase());
    let section = loaded.section(&[&own_section, SERVER_SECTION])?;
    let module = section.and_then(|section| section.module(mechanism));
    if module.is_some() || mechanism != "PLAIN" {
        return Ok(module);
    }
    let cause = match section {
        Some(section) => format!("{path}:{}: this section has no PlainLoginModule", section.line()),
        None => format!("{path} has no section {own_section} or {SERVER_SECTION}"),
    };
    Err(Problem::with_remedy(
        format!("{cause}: PLAIN has no users on listener {listener}"),
        "add org.apache.kafka.common.security.plain.PlainLoginModule required user_NAME=\"PASSWORD\";",
    ))
}

/// Returns a client's login module for a SASL mechanism, from the section `KafkaClient`. Returns `None` if no
/// JAAS file is named.
///
/// # Errors
/// The file is unreadable or invalid, or has no such module.
pub fn client_login_module(
    properties: &JavaProperties,
    mechanism: &str,
) -> Result<Option<LoginModule>, Problem> {
    let Some(loaded) = load(properties).transpose()? else { return Ok(None) };
    let path = loaded.path.display();
    let remedy = "add it, or set sasl.jaas.config in the client's properties";
    let Some(section) = loaded.section(&[CLIENT_SECTION])? else {
        return Err(Problem::with_remedy(format!("{path} has no section {CLIENT_SECTION}"), remedy));
    };
    // Java's PLAIN client also takes its credentials from a SCRAM module.
    let of_scram = || section.module("SCRAM-SHA-256").filter(|_| mechanism == "PLAIN");
    section.module(mechanism).or_else(of_scram).map(Some).ok_or_else(|| {
        let cause = format!("{CLIENT_SECTION} has no login module for sasl.mechanism = {mechanism}");
        Problem::with_remedy(format!("{path}:{}: {cause}", section.line()), remedy)
    })
}

#[cfg(test)]
mod tests {
    use tempfile::NamedTempFile;

    use super::*;
    use crate::{Config, OutboundCredentials, SaslConfig, Sources, keys};

    const PLAIN: &str = "org.apache.kafka.common.security.plain.PlainLoginModule required";
    const SCRAM: &str = "org.apache.kafka.common.security.scram.ScramLoginModule required";

    /// Writes a JAAS file and returns the environment that names it.
    fn jaas(text: &str, prefix: &str) -> (NamedTempFile, Vec<(String, String)>) {
        let file = NamedTempFile::new().unwrap();
        std::fs::write(&file, text).unwrap();
        let options = format!("-Dpw=sesame -D{JAAS_FILE_PROPERTY}={prefix}{}", file.path().display());
        (file, vec![("KAFKA_OPTS".to_owned(), options)])
    }

    fn load_config(environment: Vec<(String, String)>, more: &[&str]) -> Result<Config, String> {
        let base = [
            "listeners=A://localhost:1,B://localhost:2,C://localhost:3",
            "listener.security.protocol.map=A:SASL_PLAINTEXT,B:SASL_PLAINTEXT,C:SASL_PLAINTEXT",
            "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512",
            "sasl.mechanism.inter.broker.protocol=SCRAM-SHA-512",
        ];
        let overrides = base.iter().chain(more).map(|pair| (*pair).to_owned()).collect();
        Config::load(&Sources { environment, overrides, ..Sources::default() })
            .map_err(|errors| errors.to_string())
    }

    #[test]
    fn listener_key_overrides_listener_section_overrides_server_section() {
        let text = format!(
            "KafkaServer {{ {SCRAM} username=node password=\"${{pw}}\"; {PLAIN} user_u=global user_only=x; }};\n\
             b.KafkaServer {{ {PLAIN} user_u=section; }};\nc.KafkaServer {{ {PLAIN} user_u=section; }};\n\
             Client {{ org.apache.zookeeper.server.auth.DigestLoginModule required; }};"
        );
        for prefix in ["", "=", "file:", "file://"] {
            let (_file, environment) = jaas(&text, prefix);
            let key = format!("listener.name.c.plain.sasl.jaas.config={PLAIN} user_u=key;");
            let config = load_config(environment, &[&key]).unwrap();
            for (listener, expected) in [("A", "global"), ("B", "section"), ("C", "key")] {
                let users = SaslConfig::new(&config, listener).unwrap().users;
                assert_eq!(users.password("u"), Some(expected));
                assert_eq!(users.password("only").is_some(), listener == "A");
            }
            let outbound =
                OutboundCredentials::new(&config, "A", keys::SASL_MECHANISM_INTER_BROKER_PROTOCOL).unwrap();
            let OutboundCredentials::Password { user, password, .. } = outbound else {
                panic!("{outbound:?}")
            };
            assert_eq!((&*user, &*password.0), ("node", "sesame"));
            assert!(config.advice().is_empty() && !format!("{config:?}").contains("sesame"));
        }
    }

    #[test]
    fn errors_name_the_file_and_line_but_no_password() {
        for (text, expected) in [
            (format!("KafkaServer {{\n{PLAIN}\nuser_a=my sesame;\n}};"), ":3: an option has no value"),
            (
                format!("KafkaServer {{\n{PLAIN};\ncom.example.Ldap required;\n}};"),
                ":3: com.example.Ldap: custom",
            ),
            (format!("\nKafkaServer {{ {SCRAM}; }};"), ":2: this section has no PlainLoginModule"),
            (format!("A.KafkaServer {{ {PLAIN}; }};"), " has no section a.KafkaServer or KafkaServer"),
        ] {
            let (file, environment) = jaas(&text, "");
            let error = load_config(environment, &[]).unwrap_err();
            let expected = format!("{}{expected}", file.path().display());
            assert!(error.contains(&expected) && !error.contains("sesame"), "{error}");
        }
    }

    #[test]
    fn missing_file_is_an_error_only_with_sasl() {
        let (_file, environment) = jaas("", "/missing");
        let error = load_config(environment.clone(), &[]).unwrap_err();
        assert!(
            error.contains("failed to read the JAAS file /missing") && error.contains("KAFKA_OPTS"),
            "{error}"
        );
        assert!(Config::load(&Sources { environment, ..Sources::default() }).is_ok());
    }

    #[test]
    fn clients_use_only_the_client_section() {
        let module = |text: &str, mechanism: &str| {
            let (_file, environment) = jaas(text, "");
            client_login_module(&JavaProperties::of_tool(&environment), mechanism)
                .map_err(|error| error.to_string())
        };
        let text = format!("KafkaClient {{ {SCRAM} username=me password=pw; }};");
        for mechanism in ["SCRAM-SHA-256", "PLAIN"] {
            assert_eq!(module(&text, mechanism).unwrap().unwrap().user_and_password(), Some(("me", "pw")));
        }
        assert!(module(&text, "OAUTHBEARER").unwrap_err().contains(":1: KafkaClient has no login module"));
        assert!(
            module(&text.replace("Client", "Server"), "PLAIN")
                .unwrap_err()
                .contains("no section KafkaClient")
        );
        assert_eq!(client_login_module(&JavaProperties::default(), "PLAIN"), Ok(None));
    }
}
