//! A cluster's address, credentials and registry stay together, whichever sources a command has.

use std::path::Path;

use tests::broker_process::binary;
use tests::tool::Tool;

use super::Fixture;

const PROVIDER: &str = "config.providers=env\nconfig.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider";

fn ottla(home: &Path, line: &str) -> Tool {
    let line = line.replace("HOME", home.to_str().unwrap());
    Tool::new(binary()).args(line.split(' ')).env("XDG_CONFIG_HOME", home.to_str().unwrap())
}

#[test]
fn current_profile_applies_only_to_its_own_brokers() {
    let dir = tempfile::tempdir().unwrap();
    let home = dir.path();
    let settings = "bootstrap.servers=a:1,b:1 sasl.password=secret schema.registry.url=http://127.0.0.1:1";
    ottla(home, &format!("profile create prod {settings}")).succeeds();
    ottla(home, "profile use prod").succeeds();
    std::fs::write(home.join("test"), "bootstrap.servers=test:1").unwrap();
    std::fs::write(home.join("extra"), "client.id=me").unwrap();
    for (options, (variable, value), applies) in [
        ("", ("OTTLA_BROKERS", ""), true),
        (" -b B:1", ("OTTLA_BROKERS", "test:1"), true),
        (" --config HOME/extra", ("OTTLA_BROKERS", ""), true),
        (" -p prod -b tunnel:1", ("OTTLA_BROKERS", ""), true),
        (" -b test:1", ("OTTLA_BROKERS", ""), false),
        (" -b a:1,test:1", ("OTTLA_BROKERS", ""), false),
        (" -b test:1", ("OTTLA_PROFILE", "prod"), false),
        (" -X brokers=test:1", ("OTTLA_PROFILE", "prod"), false),
        (" --config HOME/test", ("OTTLA_PROFILE", "prod"), false),
        (" --config HOME/extra", ("OTTLA_BROKERS", "test:1"), false),
        ("", ("KAFKA_BROKERS", "test:1"), false),
    ] {
        let shown = ottla(home, &format!("profile show{options}")).env(variable, value).stdout();
        let has = |key| shown.contains(key);
        assert_eq!(
            (has("sasl.password"), has("schema.registry")),
            (applies, applies),
            "{options} {variable}"
        );
    }
    let both = ottla(home, "profile show -p prod --config HOME/test").fails();
    assert!(both.stderr.contains("only one of them"), "{both}");
    let elsewhere = ottla(home, "schema list -p prod -b 127.0.0.1:1").fails();
    assert!(elsewhere.stderr.contains("belongs to other brokers"), "{elsewhere}");

    let tokens = home.join("ottla/profiles/prod.properties.tokens");
    std::fs::write(&tokens, "{}").unwrap();
    for (brokers, keeps_tokens) in [("b:1", true), ("test:1", false)] {
        ottla(home, &format!("profile create prod bootstrap.servers={brokers}")).succeeds();
        assert_eq!(tokens.exists(), keeps_tokens);
    }
}

#[test]
fn client_files_resolve_config_providers() {
    let fixture = Fixture::new(&[
        "listeners=SASL_PLAINTEXT://127.0.0.1:0",
        "sasl.enabled.mechanisms=PLAIN",
        "listener.name.sasl_plaintext.plain.sasl.jaas.config=\
         org.apache.kafka.common.security.plain.PlainLoginModule required user_admin=\"sesame\";",
    ]);
    let home = fixture.home.path();
    let address = fixture.address();
    let settings = format!(
        "{PROVIDER}\nbootstrap.servers={address}\nsecurity.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n\
         sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username=admin password=\"${{env:WORD}}\";"
    );
    std::fs::write(home.join("client"), settings).unwrap();
    for line in [
        "topic create a --config HOME/client",
        "profile create p --from HOME/client",
        "topic create b -p p",
        "topic copy a b -p p --to-config HOME/client",
    ] {
        ottla(home, line).env("WORD", "sesame").succeeds();
    }
    let script = home.join("kafka-topics.sh");
    std::os::unix::fs::symlink(binary(), &script).unwrap();
    let list = Tool::new(script).args(["--list", "--bootstrap-server", &address, "--command-config"]);
    assert_eq!(list.arg(home.join("client")).env("WORD", "sesame").stdout(), "a\nb\n");
    let saved = std::fs::read_to_string(home.join("ottla/profiles/p.properties")).unwrap();
    assert!(!saved.contains("sesame"), "{saved}");
    let unset = ottla(home, "topic list -p p").fails();
    assert!(unset.code == Some(2) && unset.stderr.contains("a variable that is not set"), "{unset}");
}
