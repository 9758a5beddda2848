use std::path::Path;

use security::scram::ScramMechanism;
use tempfile::TempDir;

use super::*;
use crate::{ClientAuth, OutboundCredentials, SaslConfig, Secret, Sources, Store, TlsConfig};

/// Mounted files, and variables in which `DIR` stands for their directory.
struct Container {
    dir: TempDir,
    variables: Vec<(String, String)>,
}

impl Container {
    fn new(variables: &[&str], files: &[(&str, &str)]) -> Self {
        let dir = tempfile::tempdir().unwrap();
        std::fs::create_dir(dir.path().join("certs")).unwrap();
        for (name, content) in files {
            std::fs::write(dir.path().join(name), content).unwrap();
        }
        let mut container = Self { dir, variables: Vec::new() };
        container.variables = container.environment(variables);
        container
    }

    fn environment(&self, more: &[&str]) -> Vec<(String, String)> {
        let mut all = self.variables.clone();
        for (name, value) in more.iter().filter_map(|variable| variable.split_once('=')) {
            all.retain(|(known, _)| known != name);
            let value = value
                .strip_prefix("DIR")
                .map_or(value.to_owned(), |rest| format!("{}{rest}", self.dir.path().display()));
            all.push((name.to_owned(), value));
        }
        all
    }

    fn load(&self, more: &[&str]) -> Result<Config, String> {
        let sources =
            Sources { environment: self.environment(more), is_container: true, ..Sources::default() };
        let config = Config::load(&sources).map_err(|errors| errors.to_string())?;
        assert_eq!(config.warnings(), [""; 0]);
        Ok(config)
    }

    fn tls(&self, more: &[&str], listener: &str) -> TlsConfig {
        TlsConfig::of_server(&self.load(more).unwrap(), listener).unwrap()
    }

    fn store(&self, name: &str, password: &str) -> Store {
        let password = (!password.is_empty()).then(|| Secret(password.to_owned()));
        Store::File { path: self.dir.path().join(name), password }
    }

    fn assert_refused(&self, more: &[&str], expected: &str) {
        let error = self.load(more).expect_err(expected);
        assert!(error.contains(expected) && !error.contains("sesame"), "{more:?}: {error}");
    }
}

#[test]
fn no_image_variable_hides_a_key() {
    for (name, _) in VARIABLES {
        assert!(!crate::environment::names_a_key(name), "{name}");
    }
}

#[test]
fn filenames_and_credentials_configure_the_stores() {
    let container = Container::new(
        &[
            "KAFKA_ADVERTISED_LISTENERS=SSL://localhost:1",
            "KAFKA_SSL_KEYSTORE_FILENAME=node.jks",
            "KAFKA_SSL_KEYSTORE_LOCATION=/overwritten",
            "KAFKA_SSL_KEYSTORE_CREDENTIALS=DIR/store",
            "KAFKA_SSL_KEY_CREDENTIALS=DIR/key",
            "KAFKA_SSL_TRUSTSTORE_FILENAME=DIR/trust.jks",
            "KAFKA_SSL_TRUSTSTORE_CREDENTIALS=DIR/trust",
            "KAFKA_SSL_CLIENT_AUTH=required",
        ],
        &[("store", "one\n"), ("key", "two\r\n\n"), ("trust", "${env:three}")],
    );
    let tls = container.tls(&[], "SSL");
    let path = Path::new("/etc/kafka/secrets/node.jks").to_owned();
    assert_eq!(tls.keystore, Some(Store::File { path, password: Some(Secret("one".to_owned())) }));
    assert_eq!(tls.key_password, Some(Secret("two".to_owned())));
    assert_eq!(tls.truststore, Some(container.store("trust.jks", "${env:three}")));
    let mistake = "KAFKA_SSL_KEY_CREDENTIALS=sesame";
    container.assert_refused(&[mistake], "failed to read the file that KAFKA_SSL_KEY_CREDENTIALS names");
    assert!(container.load(&[mistake, "KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://localhost:1"]).is_ok());
}

#[test]
fn jvm_truststore_is_the_fallback() {
    let container = Container::new(
        &[
            "KAFKA_LISTENERS=SSL://localhost:1",
            "KAFKA_SSL_KEYSTORE_LOCATION=/node.pem",
            "KAFKA_OPTS=-Djavax.net.ssl.trustStore=/jvm.jks -Djavax.net.ssl.trustStorePassword=pw",
        ],
        &[],
    );
    assert_eq!(container.tls(&[], "SSL").truststore, Some(container.store("/jvm.jks", "pw")));
    let own = container.tls(&["KAFKA_SSL_TRUSTSTORE_LOCATION=/own.jks"], "SSL");
    assert_eq!(own.truststore, Some(container.store("/own.jks", "")));
    let listeners = container.tls(&["KAFKA_LISTENER_NAME_SSL_SSL_TRUSTSTORE_LOCATION=/own.jks"], "SSL");
    assert_eq!(listeners.truststore, own.truststore, "the JVM's password is not for this file");
}

#[test]
fn bitnami_certificates_require_client_certificates_by_default() {
    let container = Container::new(
        &[
            "KAFKA_MOUNTED_CONF_DIR=DIR",
            "KAFKA_CFG_LISTENERS=A://localhost:1,B-2://localhost:2",
            "KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP=A:SSL,B-2:SSL",
            "KAFKA_TLS_B_2_CLIENT_AUTH=requested",
            "KAFKA_CERTIFICATE_PASSWORD=overwritten",
            "KAFKA_CERTIFICATE_PASSWORD_FILE=DIR/password",
        ],
        &[
            ("password", "pw\n"),
            ("certs/kafka.keystore.jks", ""),
            ("certs/kafka.truststore.jks", ""),
            ("certs/kafka.keystore.key", "KEY"),
            ("certs/kafka.keystore.pem", "CHAIN"),
        ],
    );
    let tls = container.tls(&[], "A");
    assert_eq!(tls.keystore, Some(container.store("certs/kafka.keystore.jks", "pw")));
    assert_eq!(tls.truststore, Some(container.store("certs/kafka.truststore.jks", "pw")));
    assert_eq!(tls.client_auth, ClientAuth::Required);
    assert_eq!(container.tls(&[], "B-2").client_auth, ClientAuth::Requested);
    assert_eq!(container.tls(&["KAFKA_TLS_CLIENT_AUTH=none"], "A").client_auth, ClientAuth::None);
    assert_eq!(container.tls(&["KAFKA_CFG_SSL_CLIENT_AUTH=none"], "A").client_auth, ClientAuth::None);

    let pem = container.tls(&["KAFKA_TLS_TYPE=PEM", "KAFKA_TLS_TRUSTSTORE_FILE=DIR/ca.pem"], "A");
    assert_eq!(pem.keystore, Some(Store::Inline(Secret("KEY\nCHAIN".to_owned()))));
    assert_eq!(pem.truststore, Some(container.store("ca.pem", "")));

    container.assert_refused(&["KAFKA_TLS_TYPE=PEM"], "no trusted CA");
    container.assert_refused(&["KAFKA_TLS_TYPE=DER"], "use JKS or PEM");
    container.assert_refused(&["KAFKA_TLS_CLIENT_AUTH=yes"], "KAFKA_TLS_CLIENT_AUTH");
    container
        .assert_refused(&["KAFKA_TLS_CLIENT_AUTH=required", "KAFKA_CFG_SSL_CLIENT_AUTH=none"], "contradicts");
    container
        .assert_refused(&["KAFKA_TLS_TYPE=JKS", "KAFKA_MOUNTED_CONF_DIR=/none"], "mount it in /none/certs");
    container
        .assert_refused(&["KAFKA_CERTIFICATE_PASSWORD_FILE=sesame"], "KAFKA_CERTIFICATE_PASSWORD_FILE names");
}

const BITNAMI_SASL: [&str; 12] = [
    "KAFKA_MOUNTED_CONF_DIR=DIR",
    "KAFKA_CFG_LISTENERS=SASL_PLAINTEXT://localhost:1,INTERNAL://localhost:2,CONTROLLER://localhost:3",
    "KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP=SASL_PLAINTEXT:SASL_PLAINTEXT,INTERNAL:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
    "KAFKA_CFG_CONTROLLER_LISTENER_NAMES=CONTROLLER",
    "KAFKA_CFG_INTER_BROKER_LISTENER_NAME=INTERNAL",
    "KAFKA_CFG_SASL_MECHANISM_INTER_BROKER_PROTOCOL=SCRAM-SHA-512",
    "KAFKA_CFG_SASL_MECHANISM_CONTROLLER_PROTOCOL=PLAIN",
    "KAFKA_CLIENT_USERS=alice;bob@example.com",
    "KAFKA_CLIENT_PASSWORDS=sesame,b\"\\",
    "KAFKA_INTER_BROKER_USER=broker",
    "KAFKA_INTER_BROKER_PASSWORD=x, y",
    "KAFKA_CONTROLLER_PASSWORD=c",
];

#[test]
fn bitnami_users_exist_only_on_their_listeners() {
    let container = Container::new(&BITNAMI_SASL, &[]);
    let config = container.load(&[]).unwrap();
    for (listener, mechanisms, expected) in [
        ("SASL_PLAINTEXT", 3, [Some("b\"\\"), None, None]),
        ("INTERNAL", 3, [Some("b\"\\"), Some("x, y"), None]),
        ("CONTROLLER", 1, [None, None, Some("c")]),
    ] {
        let sasl = SaslConfig::new(&config, listener).unwrap();
        assert_eq!(
            ["bob@example.com", "broker", "controller_user"].map(|user| sasl.users.password(user)),
            expected
        );
        assert_eq!((sasl.mechanisms.len(), sasl.users.password("user")), (mechanisms, None));
    }
    let outbound =
        OutboundCredentials::new(&config, "INTERNAL", keys::SASL_MECHANISM_INTER_BROKER_PROTOCOL).unwrap();
    let OutboundCredentials::Password { user, password, .. } = outbound else { panic!("{outbound:?}") };
    assert_eq!((&*user, &*password.0), ("broker", "x, y"));
    let scram = scram_users(&config, &ImageVariables::read(&container.variables).unwrap());
    let names =
        |mechanism| scram.iter().filter(move |user| user.mechanism == mechanism).map(|user| &*user.name);
    assert!(names(ScramMechanism::Sha256).eq(["alice", "bob@example.com"]));
    assert!(names(ScramMechanism::Sha512).eq(["alice", "bob@example.com", "broker"]));

    let key = "KAFKA_CFG_LISTENER_NAME_SASL_PLAINTEXT_PLAIN_SASL_JAAS_CONFIG=\
               org.apache.kafka.common.security.plain.PlainLoginModule required user_alice=own;";
    let sasl = SaslConfig::new(&container.load(&[key]).unwrap(), "SASL_PLAINTEXT").unwrap();
    assert_eq!(sasl.users.password("alice"), Some("own"));
}

#[test]
fn bitnami_users_never_get_a_default_password() {
    let container = Container::new(&BITNAMI_SASL, &[]);
    container.assert_refused(
        &["KAFKA_CLIENT_PASSWORDS=sesame"],
        "has 2 entries, but KAFKA_CLIENT_PASSWORDS has 1",
    );
    container.assert_refused(&["KAFKA_INTER_BROKER_PASSWORD="], "set KAFKA_INTER_BROKER_PASSWORD");
    container.assert_refused(&["KAFKA_CONTROLLER_PASSWORD="], "PLAIN has no users");
    let open = "KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP=SASL_PLAINTEXT:PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT";
    assert!(container.load(&[open]).unwrap().advice()[0].contains("no listener requires authentication"));
}

#[test]
fn bitnami_jaas_file_replaces_the_user_variables() {
    let jaas =
        "KafkaServer { org.apache.kafka.common.security.plain.PlainLoginModule required user_file=f; };";
    let container = Container::new(&BITNAMI_SASL, &[("kafka_jaas.conf", jaas)]);
    let users = SaslConfig::new(&container.load(&[]).unwrap(), "INTERNAL").unwrap().users;
    assert_eq!((users.password("file"), users.password("alice")), (Some("f"), None));
}

#[test]
fn bitnami_users_replace_only_the_generated_jaas_file() {
    let option =
        |path: &str| format!("KAFKA_OPTS=-Djava.security.auth.login.config=/opt/bitnami/kafka/{path}");
    let container = Container::new(&BITNAMI_SASL, &[]);
    for path in ["config/kafka_jaas.conf", "conf/kafka_jaas.conf"] {
        let config = container.load(&[&option(path)]).unwrap();
        let users = SaslConfig::new(&config, "SASL_PLAINTEXT").unwrap().users;
        assert_eq!((users.password("alice"), users.password("user")), (Some("sesame"), None));
    }
    let (generated, unreadable) = (option("config/kafka_jaas.conf"), "failed to read the JAAS file");
    container.assert_refused(&[&option("config/server_jaas.conf")], unreadable);
    container.assert_refused(&[&generated, "KAFKA_CONTROLLER_PASSWORD="], "PLAIN has no users");
    std::os::unix::fs::symlink("missing", container.dir.path().join("kafka_jaas.conf")).unwrap();
    container.assert_refused(&[&generated], unreadable);
}

#[test]
fn zookeeper_authorizers_enforce_acls_with_a_warning() {
    let container = Container::new(&[], &[]);
    let variable = |class: &str| format!("KAFKA_AUTHORIZER_CLASS_NAME={class}");
    for class in ["kafka.security.authorizer.AclAuthorizer", "kafka.security.auth.SimpleAclAuthorizer"] {
        let config = container.load(&[&variable(class)]).unwrap();
        assert!(!config.authorizer().unwrap().unwrap().allows_everyone_without_acl());
        assert!(config.advice().iter().any(|line| line.contains("ACLs in ZooKeeper are not read")));
    }
    for class in
        ["com.example.AclAuthorizer", "io.confluent.kafka.security.authorizer.ConfluentServerAuthorizer"]
    {
        container.assert_refused(&[&variable(class)], "custom Java classes");
    }
}

#[test]
fn other_variables_are_applied_or_refused() {
    let container = Container::new(&[], &[("secret", "ses\\ame\n")]);
    for (variable, key, expected) in [
        ("KAFKA_MAX_MESSAGE_BYTES=7", "message.max.bytes", "7"),
        ("KAFKA_LOG4J_LOGGERS=a=WARN, kafka.authorizer.logger=debug", "ottla.audit", "log"),
        ("KAFKA_LOG4J_LOGGERS=kafka.authorizer.logger=INFO", "ottla.audit", "off"),
        ("KAFKA_SSL_KEY_PASSWORD_FILE=DIR/secret", "ssl.key.password", "ses\\ame"),
        ("KAFKA_SASL_OAUTHBEARER_ASSERTION_FILE=/a", "sasl.oauthbearer.assertion.file", "/a"),
        ("KAFKA_SSL_TRUSTSTORE_CERTIFICATES=a\\nb", "ssl.truststore.certificates", "a\nb"),
    ] {
        assert_eq!(container.load(&[variable]).unwrap().value(key).to_string(), expected, "{variable}");
    }
    container.assert_refused(&["KAFKA_EXTRA_FLAGS=--override=ssl.key.password=sesame"], "KAFKA_CFG_");
}
