//! Users, ACLs and quotas: each command does what it says, and its dry run fails where it would.

use super::Fixture;

fn words(line: &str) -> Vec<&str> {
    line.split(' ').collect()
}

/// Starts a broker on which the commands are a super user, and whose second listener offers `mechanisms`.
fn start(mechanisms: &str) -> (Fixture, String) {
    let port = tests::ports::free_ports(2);
    let users = format!("127.0.0.1:{}", port + 1);
    let fixture = Fixture::new(&[
        &format!("listeners=PLAINTEXT://127.0.0.1:{port},SASL_PLAINTEXT://{users}"),
        &format!("sasl.enabled.mechanisms={mechanisms}"),
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users=User:ANONYMOUS",
    ]);
    (fixture, users)
}

/// Checks that a command and its dry run fail alike.
fn refuses(fixture: &Fixture, line: &str, reason: &str) {
    for more in ["--dry-run", "--yes"] {
        let refused = fixture.tool(&words(line)).arg(more).stdin("word\n").fails();
        assert!(refused.code == Some(1) && refused.stderr.contains(reason), "{line} {more}: {refused}");
    }
}

#[test]
fn new_password_replaces_every_credential() {
    let (fixture, users) = start("SCRAM-SHA-256,SCRAM-SHA-512");
    let run = |line: &str, password: &str| fixture.tool(&words(line)).stdin(password);
    let login = |bits: u32, password: &str| {
        format!("-b {users} -X sasl.mechanism=SCRAM-SHA-{bits} -X user=shop -X pass={password}")
    };
    let works =
        |bits, password| run(&format!("topic list {}", login(bits, password)), "").run().code == Some(0);
    refuses(&fixture, "user passwd shop", "does not exist");
    run("user create shop --mechanism SCRAM-SHA-256", "one").succeeds();
    assert_eq!(run("user passwd shop", "two").stdout(), "shop has a new password for SCRAM-SHA-256\n");
    assert!(!works(256, "one") && works(256, "two"));

    assert_eq!(run("user create shop", "three").fails().code, Some(2), "it asks");
    assert!(works(256, "two"));
    run("user create shop --mechanism SCRAM-SHA-512 --yes", "three").succeeds();
    assert!(!works(256, "two") && works(256, "three") && works(512, "three"));
    for verb in [
        "user create eve",
        "user passwd shop",
        "user delete shop",
        "quota set --user shop request_percentage=1",
    ] {
        refuses(&fixture, &format!("{verb} {}", login(512, "three")), "");
    }
    run("user delete shop --yes", "").succeeds();
    assert!(!works(256, "three") && !works(512, "three"));
    refuses(&fixture, "user delete shop", "does not exist");
}

#[test]
fn user_gets_a_mechanism_that_a_listener_offers() {
    let (fixture, _) = start("SCRAM-SHA-256");
    refuses(&fixture, "user create shop --mechanism SCRAM-SHA-512", "no listener offers");
    assert!(fixture.tool(&words("user create shop")).stdin("word").stdout().contains("SCRAM-SHA-256"));
}

#[test]
fn user_of_the_brokers_is_not_deleted() {
    let port = tests::ports::free_ports(2);
    let fixture = Fixture::new(&[
        &format!("listeners=PLAINTEXT://127.0.0.1:{port},SASL_PLAINTEXT://127.0.0.1:{}", port + 1),
        "inter.broker.listener.name=SASL_PLAINTEXT",
        "sasl.enabled.mechanisms=SCRAM-SHA-512",
        "sasl.mechanism.inter.broker.protocol=SCRAM-SHA-512",
        "listener.name.sasl_plaintext.scram-sha-512.sasl.jaas.config=\
         org.apache.kafka.common.security.scram.ScramLoginModule required username=node password=word;",
    ]);
    fixture.tool(&words("user create node")).stdin("word").succeeds();
    refuses(&fixture, "user delete node", "replication would stop");
}

#[test]
fn acl_changes_report_the_access_that_remains() {
    let (fixture, _) = start("SCRAM-SHA-512");
    let bob = "--principal User:bob --operation Read";
    fixture.stdout_of(&words(&format!("acl create {bob} --resource topic:ord* --resource topic:orders")));
    let delete = format!("acl delete {bob} --resource topic:orders");
    let remains = "User:bob may Read topic:orders, by the ACL that allows User:bob Read on topic:ord*";
    for more in ["--dry-run", "--yes"] {
        let deleted = fixture.tool(&words(&delete)).arg(more).run();
        assert!(deleted.code == Some(0) && deleted.stderr.contains(remains), "{deleted}");
    }
    refuses(&fixture, &delete, &format!("no ACL matches; {remains}"));
    let deleted = fixture.tool(&words("acl delete --principal User:bob --yes")).run();
    assert!(deleted.stderr.contains("now: User:bob may not Read topic:ord*."), "{deleted}");

    let both = format!("acl create {bob} --operation Write --resource topic:t --resource group:g -o name");
    assert_eq!(fixture.stdout_of(&words(&both)).lines().count(), 3, "a group has no Write");
}

#[test]
fn acls_and_quotas_that_match_nobody_are_refused() {
    let (fixture, _) = start("SCRAM-SHA-512");
    for line in [
        "acl create --deny --operation Read --principal User:bob --resource topic:*-prod",
        "acl create --deny --operation Read --principal User:bob --resource topic:**",
        "acl create --deny --operation Read --principal User:b* --resource topic:t",
        "acl create --deny --operation Read --principal user:bob --resource topic:t",
        "acl create --deny --operation Read --principal User:bob --resource topic:t --host localhost",
        "quota set --user b* producer_byte_rate=1",
        "quota set --user User:bob producer_byte_rate=1",
    ] {
        refuses(&fixture, line, "matches no");
    }
    assert_eq!(fixture.stdout_of(&words("acl list")) + &fixture.stdout_of(&words("quota list")), "");

    refuses(&fixture, "quota delete --user bob producer_byte_rate", "no quota");
    fixture.stdout_of(&words("quota set --user default producer_byte_rate=5"));
    fixture.stdout_of(&words("quota set --user bob producer_byte_rate=9"));
    assert_eq!(
        fixture.stdout_of(&words("quota delete --user bob producer_byte_rate")),
        "producer_byte_rate is 5, which is the quota of the default user\n"
    );
}
