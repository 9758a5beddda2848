use crate::{Config, Sources};

const PLAIN: &str = "org.apache.kafka.common.security.plain.PlainLoginModule required";
const AUTHORIZER: &str =
    "KAFKA_AUTHORIZER_CLASS_NAME=org.apache.kafka.metadata.authorizer.StandardAuthorizer";

/// Loads a node with these variables, one per line.
fn load_only(variables: &str, is_container: bool) -> Result<Config, String> {
    let pairs = variables.lines().filter_map(|variable| variable.trim().split_once('='));
    let environment = pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
    Config::load(&Sources { environment, is_container, ..Sources::default() })
        .map_err(|errors| errors.to_string())
}

/// Loads a node with a TLS listener `SASL_HOST` and more variables.
fn load(variables: &str, is_container: bool) -> Result<(), String> {
    let variables = format!(
        "KAFKA_LISTENERS=SASL_HOST://localhost:1
         KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=SASL_HOST:SSL
         KAFKA_SSL_KEYSTORE_LOCATION=/node.pem
         {variables}"
    );
    load_only(&variables, is_container).map(drop)
}

/// Loads a container whose listener `EXTERNAL` has the user `app` from a JAAS file, and whose listener `INTERNAL` is open.
fn load_sasl(mechanisms: &str, variables: &str) -> Result<Config, String> {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, format!("KafkaServer {{ {PLAIN} user_app=\"sesame\"; }};")).unwrap();
    let variables = format!(
        "KAFKA_LISTENERS=INTERNAL://localhost:1,EXTERNAL://localhost:2
         KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=INTERNAL:PLAINTEXT,EXTERNAL:SASL_PLAINTEXT
         KAFKA_SASL_ENABLED_MECHANISMS={mechanisms}
         KAFKA_OPTS=-Djava.security.auth.login.config={}
         {variables}",
        file.path().display()
    );
    load_only(&variables, true)
}

#[test]
fn ignored_restrictions_are_refused_with_the_fix() {
    let client_auth = "write KAFKA_LISTENER_NAME_SASL__HOST_SSL_CLIENT_AUTH";
    let everyone = format!(
        "{AUTHORIZER}\nKAFKA_ALLOW_EVERYONE_IF_NO_ACL_FOUND=true\nKAFKA_ALLOW_EVERYONE_IF_NO_ACLS_FOUND=false"
    );
    let truststore = "KAFKA_SSL_CLIENT_AUTH=required\nKAFKA_SSL_TRUSTSTORE_LOCATION=/all.pem\n\
                      KAFKA_LISTENER_NAME_SASL__HOST_SSL_TRUSTSTORE_FILENAME=few.pem";
    for (variable, expected) in [
        ("KAFKA_SSL_CLIENT_AUHT=required", "write KAFKA_SSL_CLIENT_AUTH"),
        ("KAFKA_CFG_AUTHORISER_CLASS_NAME=sesame", "write KAFKA_AUTHORIZER_CLASS_NAME"),
        ("KAFKA_LISTENER_NAME_SASL__HOST_AUTHORIZER_CLASS=sesame", "write KAFKA_AUTHORIZER_CLASS_NAME"),
        ("KAFKA_LISTENER_NAME_SASL__HOST_AUTHORIZER_CLASS_NAME=sesame", "write KAFKA_AUTHORIZER_CLASS_NAME"),
        (&everyone, "write KAFKA_ALLOW_EVERYONE_IF_NO_ACL_FOUND"),
        ("KAFKA_SSL_ENABLED_PROTOCOL=TLSv1.3", "write KAFKA_SSL_ENABLED_PROTOCOLS"),
        ("KAFKA_SSL_CIPHER_SUITE=TLS_AES_256_GCM_SHA384", "write KAFKA_SSL_CIPHER_SUITES"),
        (
            "KAFKA_LISTENER_SECURITY_PROTOCOL_MAPS=SASL_HOST:SASL_SSL",
            "write KAFKA_LISTENER_SECURITY_PROTOCOL_MAP",
        ),
        ("KAFKA_OTTLA_AUDITS=log", "write KAFKA_OTTLA_AUDIT"),
        ("KAFKA_LISTENER_NAME_SASL_HOST_SSL_CLIENT_AUTH=required", client_auth),
        ("KAFKA_LISTENER_NAME_SASL__HOTS_SSL_CLIENT_AUTH=required", client_auth),
        ("KAFKA_TLS_SASL_HOTS_CLIENT_AUTH=required", client_auth),
        ("KAFKA_LISTENER_NAME_SASL__HOST_SSL_CLIENT_AUTHENTICATION=required", client_auth),
        ("KAFKA_LISTENER_NAME_OTHER_SSL_CLIENT_AUTH=required", "names no listener"),
        (truststore, "write KAFKA_LISTENER_NAME_SASL__HOST_SSL_TRUSTSTORE_LOCATION"),
        ("KAFKA_LISTENER_NAME_SASL__HOST_PRINCIPAL_BUILDER_CLASS=a.B", "custom Java classes"),
        ("KAFKA_SASL_LOGIN_CALLBACK_HANDLER_CLASS=a.B", "custom Java classes"),
        ("KAFKA_SSL_PROVIDER=BCJSSE", "custom Java classes"),
        ("KAFKA_OPTS=-Dcom.sun.net.ssl.checkRevocation=true", "ottla.ssl.crl.location"),
        ("KAFKA_OPTS=-Djdk.tls.server.protocols=TLSv1.3", "ssl.enabled.protocols"),
        ("KAFKA_CFG_SSL_KEYSTORE_LOCATION=/sesame", "set ssl.keystore.location to different values"),
        ("kafka_ssl_client_auth=required", "write KAFKA_SSL_CLIENT_AUTH"),
    ] {
        for is_container in [true, false] {
            let error = load(variable, is_container).expect_err(variable);
            assert!(error.contains(expected) && !error.contains("sesame"), "{variable}: {error}");
        }
    }
}

#[test]
fn variables_of_an_application_are_refused_only_in_a_container() {
    for variable in [
        "KAFKA_SECURITY_PROTOCOL=SASL_SSL",
        "KAFKA_ENABLE_ACLS=true",
        "KAFKA_SASL_ENABLED=true",
        "KAFKA_MTLS_ENABLED=true",
        "KAFKA_AUTHORIZER_CLASS=kafka.security.authorizer.AclAuthorizer",
        "KAFKA_SSL_CLIENT_AUTHENTICATION=required",
    ] {
        assert!(load(variable, true).expect_err(variable).contains("would have no effect"), "{variable}");
        assert_eq!(load(variable, false), Ok(()));
    }
}

#[test]
fn variables_that_would_restrict_nothing_do_not_prevent_startup() {
    for variable in [
        "KAFKA_TLS_SERVICE_HOST=10.0.0.1",
        "KAFKA_SERVICE_PORT_SASL=9093",
        "KAFKA_TLS_PORT=tcp://10.0.0.1:9093",
        "KAFKA_TLS_PORT_9093_TCP_PROTO=tcp",
        "KAFKA_ZOOKEEPER_SSL_CLIENT_ENABLE=true",
        "KAFKA_CONFLUENT_METRICS_REPORTER_SASL_MECHANISM=PLAIN",
        "KAFKA_RSM_CONFIG_STORAGE_AWS_CREDENTIALS=a",
        "KAFKA_LISTENER_NAME_OTHER_MAX_CONNECTIONS=1",
        "KAFKA_LISTENER_NAME_SASL__HOST_SSL_CLIENT_AUTH=none",
        "KAFKA_CFG_SSL_KEYSTORE_LOCATION=/node.pem",
        "KAFKA_OTTLA_METRICS_SSL_LISTENER_NAME=METRICS\nKAFKA_LISTENER_NAME_METRICS_SSL_KEY_PASSWORD=a",
        "KAFKA_SSL_UNKNOWN=",
        "KAFKA_SASL_ENABLED=false\nKAFKA_SSL_ENABLED=true\nKAFKA_TLS_ENABLED=FALSE",
        "KAFKA_SSL_ENGINE_FACTORY_CLASS=org.apache.kafka.common.security.ssl.DefaultSslEngineFactory",
        "KAFKA_SECURITY_PROTOCOL=PLAINTEXT\nKAFKA_SASL_MECHANISM=PLAIN",
        "KAFKA_SECURITY_PROTOCOL=SSL",
        "KAFKA_LISTENER_NAME_OTHER_PLAIN_SASL_JAAS_CONFIG=a",
        "KAFKA_LISTENER_NAME_OTHER_SSL_KEY_PASSWORD=a",
        "KAFKA_OPTS=-Djdk.tls.server.protocols=TLSv1.2,TLSv1.3",
        "KAFKA_OPTS=-Djava.security.egd=file:/dev/urandom -Dcom.sun.net.ssl.checkRevocation=false",
        "KAFKA_SUPER_USER=User:admin",
        "KAFKA_ALLOW_EVERYONE_IF_NO_ACLS_FOUND=false",
        "KAFKA_SASL_USERNAME=admin\nKAFKA_SASL_PASSWORD=sesame\nKAFKA_ADMIN_PASSWORD=1",
        "KAFKA_SSL_CA_LOCATION=/ca.pem\nKAFKA_SSL_SKIP_VERIFY=true",
        "KAFKA_SSL_CLIENT_AUHT=none",
        "KAFKA_LISTENER_NAME_SASL_HOST_SSL_ENDPOINT_IDENTIFICATION_ALGORITHM=HTTPS",
        "KAFKA_SSL_CLIENT_AUHT=required\nKAFKA_SSL_CLIENT_AUTH=required\nKAFKA_SSL_TRUSTSTORE_LOCATION=/ca.pem",
        "KAFKA_SSL_ENABLED_PROTOCOL=TLSv1.2,TLSv1.3",
        "KAFKA_LISTENER_NAME_SASL_HOST_SSL_KEYSTORE_LOCATION=/node.pem",
        "KAFKA_LISTENER_NAME_SASL__HOST_SSL_KEYSTORE_FILENAME=a",
        "KAFKA_LISTENER_NAME_SASL__HOST_SSL_TRUSTSTORE_FILENAME=a",
        "KAFKA_LISTENER_NAME_SASL__HOST_SSL_TRUSTSTORE_FILENAME=ca.pem
         KAFKA_SSL_CLIENT_AUTH=required
         KAFKA_SSL_TRUSTSTORE_LOCATION=/secrets/ca.pem",
        "KAFKA_SSL_ENABLED_MECHANISMS=PLAIN,SSL",
        "KAFKA_LISTENER_NAME_SASL__HOST_SCRAM_SHA_512_SASL_JAAS_CONFIG=sesame",
    ] {
        assert_eq!(load(variable, true), Ok(()), "{variable}");
    }
}

#[test]
fn a_mechanism_is_refused_only_if_the_listener_accepts_others() {
    let variable = "KAFKA_LISTENER_NAME_EXTERNAL_SASL_MECHANISM=SCRAM-SHA-256";
    let config = load_sasl("SCRAM-SHA-256", variable).unwrap();
    assert!(
        config.warnings().iter().any(|line| line.contains("KAFKA_LISTENER_NAME_EXTERNAL_SASL_MECHANISM"))
    );
    let error = load_sasl("PLAIN,SCRAM-SHA-256", variable).unwrap_err();
    assert!(error.contains("write KAFKA_LISTENER_NAME_EXTERNAL_SASL_ENABLED_MECHANISMS"), "{error}");
    for variable in [
        "KAFKA_LISTENER_NAME_INTERNAL_SASL_MECHANISM=PLAIN",
        "KAFKA_SASL_MECHANISMS=PLAIN",
        "KAFKA_SASL_INTER_BROKER_PROTOCOL=PLAIN",
        "KAFKA_LISTENER_NAME_EXTERNAL_SECURITY_PROTOCOL=SASL_PLAINTEXT",
        "KAFKA_LISTENER_NAME_EXTERNAL_SSL_CLIENT_AUHT=required",
        "KAFKA_SASL_ENABLED=true",
    ] {
        assert_eq!(load_sasl("PLAIN,SCRAM-SHA-256", variable).map(drop), Ok(()), "{variable}");
    }
    assert!(load_sasl("PLAIN", "KAFKA_LISTENER_NAME_INTERNAL_SECURITY_PROTOCOL=SASL_PLAINTEXT").is_err());
}

#[test]
fn ignored_users_are_refused_only_if_the_listener_accepts_others() {
    for name in [
        "KAFKA_LISTENER_NAME_SASL_PLAINTEXT_PLAIN_SASL_JAAS_CONFIG",
        "KAFKA_LISTENER_NAME_EXTERNAL_JAAS_CONFIG",
    ] {
        let load = |users: &str| load_sasl("PLAIN", &format!("{name}={PLAIN} {users};")).map(drop);
        assert_eq!(load("user_app=\"sesame\" user_other=\"a\""), Ok(()), "{name}");
        let error = load("user_app=\"changed\"").unwrap_err();
        assert!(error.contains(name) && !error.contains("sesame") && !error.contains("changed"), "{error}");
    }
}

#[test]
fn keys_in_a_properties_file_are_checked_too() {
    let dir = tempfile::tempdir().unwrap();
    let load = |text: &str| {
        let file = dir.path().join("server.properties");
        std::fs::write(&file, text).unwrap();
        let environment = vec![("KAFKA_STORE_PASSWORD".to_owned(), "sesame".to_owned())];
        let sources = Sources { file: Some(file), environment, is_container: true, ..Sources::default() };
        Config::load(&sources).map(drop).map_err(|errors| errors.to_string())
    };
    let placeholder = "config.providers=env\n\
        config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider\n\
        ssl.key.password=${env:KAFKA_STORE_PASSWORD}\n";
    assert_eq!(load(placeholder), Ok(()), "a variable that the file refers to is not a setting");
    let error =
        load(&format!("{placeholder}listeners=SSL://a:1\nlistener.name.SSL.ssl.client.auth=required"))
            .unwrap_err();
    assert!(
        error.contains("server.properties:5") && error.contains("write listener.name.ssl.ssl.client.auth")
    );
}
