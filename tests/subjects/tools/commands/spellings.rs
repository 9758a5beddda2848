//! Other tools' spellings, units, suggestions and profiles.

use std::fs;
use std::process::Command;

use tests::broker_process::binary;
use tests::tool::Tool;
use tests::wait;

use super::Fixture;

fn ottla(fixture: &Fixture, line: &str) -> Tool {
    fixture.tool(&line.split(' ').collect::<Vec<_>>())
}

/// Runs a command that must succeed, in the directory `dir` of the fixture's home.
fn run_in(fixture: &Fixture, dir: &str, line: &str) -> String {
    let mut command = Command::new(binary());
    command.args(line.split(' ')).current_dir(fixture.home.path().join(dir));
    let output = command.env_clear().env("HOME", fixture.home.path()).output().unwrap();
    assert!(output.status.success(), "{line}: {output:?}");
    String::from_utf8(output.stdout).unwrap()
}

#[test]
fn spellings_of_other_tools_work_and_ours_win() {
    let fixture = Fixture::new(&["log.retention.hours=2d"]);
    let (ottla, address) = (|line: &str| ottla(&fixture, line), fixture.address());
    let shows = |line: &str, text: &str| wait::until(text, || ottla(line).run().stdout.contains(text));
    assert!(ottla("topic create orders -p 3 --config retention.ms=7d").stdout().contains("3 partitions"));
    shows("config get topic:orders", "604800000");
    ottla("topic alter-config orders --set retention.bytes=1GiB").succeeds();
    shows("config --describe --entity-type topics --entity-name orders", "1073741824");
    shows("config get broker:1 log.retention.hours", " 48 ");
    assert!(ottla("topic add-partitions orders --num 2").stdout().contains("has 5 partitions"));
    assert!(ottla("quota set --user u producer_byte_rate=1MiB").stdout().contains("1048576"));

    ottla(&format!("-b {address} -P -t orders -p 1")).stdin("a\nb\nc\n").succeeds();
    let port = fixture.broker.address().port();
    assert_eq!(ottla(&format!("-C -b :{port} -t orders -p 1 -o -2 -e")).stdout(), "b\nc\n");
    ottla(&format!("health -b :{port} --timeout 1m")).succeeds();
    assert_eq!(ottla("topic consume orders -p 0").stdout(), "");
    assert_eq!(ottla("consume --topic orders --from-beginning --max-messages 1").stdout(), "a\n");

    // A profile named 3 and a file named a=b keep their meaning.
    ottla(&format!("profile create 3 -b {address}")).succeeds();
    assert!(ottla("topic create by-profile -p 3").stdout().contains("1 partition "));
    ottla("topic copy orders copy --to-profile 3").succeeds();
    fs::write(fixture.home.path().join("a=b"), format!("bootstrap.servers={address}")).unwrap();
    run_in(&fixture, ".", "topic create by-file --config a=b");

    for (line, expected) in [
        ("topic create t -c retention.sm=1", "did you mean retention.ms?"),
        ("config set topic:orders cleanup.polcy=delete", "did you mean cleanup.policy?"),
        ("config set group:g consumer.session.timeout=1", "did you mean consumer.session.timeout.ms?"),
        ("config set topic:orders retention.ms=1GiB", "not a duration"),
        ("quota set --user u producer_bytes_rate=1", "did you mean producer_byte_rate?"),
        ("cluster config get log.segment.bytes", "ottla config get broker:ID"),
        ("topic describe ordres", "did you mean orders?"),
        ("consume ordres", "did you mean orders?"),
        ("config set brokers retention.ms=1", "set it on topic:NAME, or set log.retention.ms"),
        ("config set brokers ottla.erase.last.tombstone=true", "is not a setting of brokers"),
        ("topic list -p 33", "did you mean 3?"),
        ("topic list --zookeeper z:2181", "use -b HOST:PORT"),
    ] {
        let failed = ottla(line).fails();
        assert!(failed.stderr.contains(expected), "{failed}");
    }
    // Another broker or client may act on these keys, so they are not refused.
    for (line, expected) in [
        ("config set brokers log.retention.mss=1", "did you mean log.retention.ms?"),
        ("config set brokers num.io.threads=16", "has no effect"),
        ("config set brokers num.recovery.threads.per.data.dir=3", "when the broker restarts"),
        ("topic list -X client.idd=a", "did you mean client.id?"),
    ] {
        let warned = ottla(line).run();
        assert!(warned.code == Some(0) && warned.stderr.contains(expected), "{warned}");
    }
}

#[test]
fn one_profile_serves_every_verb_from_any_directory() {
    let certificates = tempfile::tempdir().unwrap();
    let dir = certificates.path().to_str().unwrap();
    Tool::new(binary()).args(["tls", "dev-certs", dir]).succeeds();
    let fixture = Fixture::new(&[
        "listener.security.protocol.map=PLAINTEXT:SASL_SSL,CONTROLLER:PLAINTEXT",
        "sasl.enabled.mechanisms=PLAIN",
        "sasl.mechanism.inter.broker.protocol=PLAIN",
        "listener.name.plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \
         username=admin password=sesame user_admin=sesame;",
        "ssl.keystore.type=PEM",
        &format!("ssl.keystore.location={dir}/node.pem"),
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users=User:admin",
    ]);
    let settings =
        format!("brokers={} user=admin pass=sesame sasl.mechanism=PLAIN tls.ca=ca.pem", fixture.address());
    run_in(&fixture, dir, &format!("profile create prod {settings}"));
    run_in(&fixture, ".", "profile use prod");

    let check = "acl check --operation Read --resource topic:t --principal";
    assert_eq!(
        run_in(&fixture, ".", &format!("{check} User:admin")),
        "allowed: the principal is in super.users\n"
    );
    let denied = ottla(&fixture, &format!("{check} User:bob --timeout-ms 60000 -o json")).fails();
    assert!(denied.code == Some(1) && denied.stdout.contains(r#""allowed":false"#), "{denied}");
    assert!(run_in(&fixture, ".", "health -p prod").starts_with("healthy: "));
    assert!(
        ottla(&fixture, "health -p prod -X pass=wrong").fails().stdout.contains("rejected the credentials")
    );

    let shown = ottla(&fixture, "profile show -X client.id=me -o csv").stdout();
    for line in [
        &format!("bootstrap.servers,{},environment OTTLA_BROKERS", fixture.address()),
        "client.id,me,'-X",
        "sasl.password,(hidden),profile prod",
        "security.protocol,SASL_SSL,profile prod",
    ] {
        assert!(shown.lines().any(|found| found == line), "{line} is not in {shown}");
    }
}
