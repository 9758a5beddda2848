//! Mirrors between clusters that authenticate and authorize.

use tests::broker_process::{BrokerProcess, binary};
use tests::certificates::Certificates;
use tests::tool::Tool;
use tests::wait::until;

use super::{Side, start};

const PASSWORD: &str = "secret-of-the-mirror";

#[test]
fn credentials_stay_secret_and_only_copied_acls_are_deleted() {
    let certificates = Certificates::new();
    let keystore = format!("ssl.keystore.location={}", certificates.issue("broker", "/CN=broker"));
    let users = format!(
        "listener.name.sasl_ssl.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \
         user_admin=\"admin\" user_mirror=\"{PASSWORD}\";"
    );
    let settings = [
        "listeners=SASL_SSL://127.0.0.1:0",
        "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512",
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users=User:admin",
        &keystore,
        &users,
    ];
    let ((_source, east), (target, west)) = (start(&settings), start(&settings));
    let login = |mechanism: &str, user: &str, password: &str| {
        let (file, trusted) = (certificates.path(user), certificates.ca_cert());
        let lines = format!(
            "security.protocol=SASL_SSL\nssl.ca.location={trusted}\nsasl.mechanism={mechanism}\nsasl.username={user}\nsasl.password={password}\n"
        );
        std::fs::write(&file, lines).unwrap();
        file.display().to_string()
    };
    let (admin, mirror) = (login("PLAIN", "admin", "admin"), login("PLAIN", "mirror", PASSWORD));
    let as_admin = |line: &str| format!("{line} --config {admin}");
    let allow = |side: &Side, user: &str, operation: &str, resource: &str| {
        side.says(&as_admin(&format!(
            "acl create --principal User:{user} --operation {operation} --resource {resource}"
        )));
    };
    east.says(&as_admin("topic create t -n 1"));
    east.says(&as_admin("produce t --value a"));
    east.tool(&as_admin("user create alice")).stdin("word\n").succeeds();
    east.says(&as_admin("quota set --user alice producer_byte_rate=123456"));
    allow(&east, "alice", "Read", "topic:t");
    allow(&west, "bob", "Read", "topic:t");

    let create = format!("mirror create m --from {} --from-config {mirror} copy=acls,quotas,users", east.0);
    west.refuses(&as_admin(&create), "The mirror needs");
    for (operation, resource) in
        [("All", "cluster"), ("Read", "topic:*"), ("DescribeConfigs", "topic:*"), ("Describe", "group:*")]
    {
        allow(&east, "mirror", operation, resource);
    }
    for line in [&*create, "mirror list"] {
        west.refuses(&format!("{line} --config {mirror}"), "CLUSTER_AUTHORIZATION_FAILED");
    }
    west.says(&as_admin(&create));
    west.await_output(&format!("consume t --config {}", login("SCRAM-SHA-512", "alice", "word")), "a\n");
    west.await_part(&as_admin("quota list -o json"), "123456");

    east.says(&as_admin("acl delete --principal User:alice --yes"));
    // A changed definition is synced at once.
    west.says(&as_admin("mirror set m sync.ms=200"));
    until("the copied ACL is deleted", || !west.says(&as_admin("acl list")).contains("alice"));
    assert!(west.says(&as_admin("acl list")).contains("bob"));

    let shown =
        ["mirror describe m -o json", "config get broker:1 --all -o json", "config get brokers -o json"];
    let shown = shown.map(|line| west.says(&as_admin(line))).concat() + &target.broker.log().concat();
    assert!(!shown.contains(PASSWORD));
}

#[test]
fn a_client_certificate_outlives_its_file() {
    let certificates = Certificates::new();
    let keystore = format!("ssl.keystore.location={}", certificates.issue("broker", "/CN=broker"));
    let truststore = format!("ssl.truststore.location={}", certificates.ca_cert());
    let (_source, east) =
        start(&["listeners=SSL://127.0.0.1:0", "ssl.client.auth=required", &keystore, &truststore]);
    let (target, west) = start(&[]);
    let properties = |name: &str, identity: &str| {
        let file = certificates.path(name);
        std::fs::write(&file, format!("security.protocol=SSL\n{truststore}\n{identity}")).unwrap();
        file.display().to_string()
    };
    let identity = certificates.issue("mirror", "/CN=mirror");
    let (admin, anonymous) = (properties("admin", &keystore), properties("anonymous", ""));
    let mirror = properties("mirror", &format!("ssl.keystore.location={identity}"));
    east.says(&format!("topic create t -n 1 --config {admin}"));
    west.refuses(&format!("mirror create m --from {} --from-config {anonymous}", east.0), "certificate");
    west.refuses(
        &format!("mirror create m --from {} --from-config {mirror}", east.0),
        "could read the mirrored",
    );
    west.mirror(&east, &format!("--from-config {mirror} --yes"));

    std::fs::remove_file(identity).unwrap();
    let _target = target.broker.kill_and_restart();
    east.says(&format!("produce t --value a --config {admin}"));
    west.await_output("consume t", "a\n");
    assert!(!west.says("mirror describe m -o json").contains("PRIVATE KEY"));

    west.await_state("t", "mirroring");
    west.refuses("mirror forward m", "could write to the source");
    west.says("mirror forward m --yes");
    west.await_part("doctor", "any client can write to the source");
}

/// A listener that needs a password, and has no ACLs.
const LOGIN: [&str; 3] = [
    "listeners=SASL_PLAINTEXT://127.0.0.1:0",
    "sasl.enabled.mechanisms=PLAIN",
    "listener.name.sasl_plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \
     user_operator=\"secret-of-the-operator\" user_mirror=\"secret-of-the-mirror\";",
];

/// Writes the client settings of a user of [`LOGIN`], and returns their path.
fn login(dir: &tempfile::TempDir, user: &str) -> String {
    let path = dir.path().join(user);
    let lines = format!(
        "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.username={user}\nsasl.password=secret-of-the-{user}\n"
    );
    std::fs::write(&path, lines).unwrap();
    path.display().to_string()
}

#[test]
fn a_source_that_needs_a_password_is_not_mirrored_into_an_open_cluster() {
    let dir = tempfile::tempdir().unwrap();
    let (_source, east) = start(&LOGIN);
    let mirror = login(&dir, "mirror");
    east.says(&format!("topic create t -n 1 --config {mirror}"));
    let create = format!("mirror create m --from {} --from-config {mirror}", east.0);
    for open in [&[][..], &AUTHORIZED, &[AUTHORIZED[0], "allow.everyone.if.no.acl.found=true"]] {
        let (_target, west) = start(open);
        for more in ["", " --dry-run", " copy=none"] {
            west.refuses(&format!("{create}{more}"), "could read the mirrored records");
        }
        assert_eq!(west.says("mirror list -o name"), "");
    }
    // Anonymous clients can connect, but read nothing.
    let (_target, west) = start(&[AUTHORIZED[0], "allow.everyone.if.no.acl.found=true"]);
    west.says("acl create --deny --principal User:ANONYMOUS --operation Read --resource topic:*");
    west.says(&format!("{create} --dry-run"));
}

#[test]
fn a_switchover_neither_stores_the_operators_password_nor_exposes_the_new_source() {
    let dir = tempfile::tempdir().unwrap();
    let (operator, mirror) = (login(&dir, "operator"), login(&dir, "mirror"));
    let (source, east) = start(&[]);
    let (_target, west) = start(&LOGIN);
    east.says("topic create t -n 1");
    west.mirror(&east, &format!("--config {operator}"));
    west.await_part(&format!("mirror describe m --config {operator}"), "mirroring");

    let promote = format!("mirror promote m --reverse --config {operator}");
    for more in ["", " --dry-run", " --yes"] {
        west.refuses(&format!("{promote}{more}"), "would store your own credentials");
    }
    let promote = format!("{promote} --reverse-config {mirror} --reverse-from {}", west.0);
    west.refuses(&promote, "could read the mirrored records");
    east.write("t", "still writable\n");
    west.says(&format!("{promote} --yes"));
    east.await_state("t", "mirroring");
    let stores =
        |text| Tool::new("grep").args(["-rq", text]).arg(source.broker.data_dir()).run().code == Some(0);
    assert!(stores(PASSWORD) && !stores("secret-of-the-operator"));
}

const AUTHORIZED: [&str; 2] = [
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users=User:ANONYMOUS",
];

impl Side {
    fn allow(&self, user: &str, resource: &str) {
        self.says(&format!("acl create --principal User:{user} --operation Read --resource {resource}"));
    }

    fn revoke(&self, user: &str) {
        self.says(&format!("acl delete --principal User:{user} --yes"));
    }

    /// Returns whether the user has an ACL, once the mirror has synced.
    fn allows(&self, user: &str) -> bool {
        drop(self.tool("mirror promote m --dry-run").run());
        self.says("acl list").contains(user)
    }
}

#[test]
fn revoked_access_does_not_return_with_a_change_of_roles() {
    let ((_source, east), (_target, west)) = (start(&AUTHORIZED), start(&AUTHORIZED));
    east.says("topic create t -n 1");
    for user in ["alice", "bob", "carol"] {
        east.allow(user, "topic:t");
    }
    east.tool("user create alice").stdin("word\n").succeeds();
    west.mirror(&east, "copy=acls,users");
    west.await_state("t", "mirroring");
    west.says("mirror promote m --reverse");
    east.await_state("t", "mirroring");
    west.revoke("alice");
    west.says("user delete alice --yes");
    assert!(!east.allows("alice") && east.allows("bob"));
    assert_eq!(east.says("user list -o name"), "");

    // This revocation never reaches the other cluster.
    east.says("mirror failover m --yes");
    west.revoke("bob");
    west.mirror(&east, "copy=acls,users --failback --yes");
    west.await_state("t", "mirroring");
    assert!(!west.allows("bob") && west.allows("carol"));
    assert!(
        west.tool("mirror verify m").fails().stdout.contains("User:bob on t was changed or deleted here")
    );
    east.revoke("bob");
    assert!(!west.allows("bob"));
    west.says("mirror verify m");
}

#[test]
fn copied_acls_open_only_mirrored_topics_until_those_are_promoted() {
    let ((_source, east), (_target, west)) = (start(&AUTHORIZED), start(&AUTHORIZED));
    east.says("topic create a b -n 1");
    east.allow("everywhere", "topic:*");
    east.allow("elsewhere", "topic:own");
    east.allow("revoked", "topic:a");
    west.mirror(&east, "topics=a,b");
    west.await_state("b", "mirroring");
    assert!(west.allows("everywhere") && !west.allows("elsewhere"));
    let listed: serde_json::Value = serde_json::from_str(&west.says("acl list -o json")).unwrap();
    assert!(
        listed["items"]
            .as_array()
            .unwrap()
            .iter()
            .all(|it| it["resource"] == "topic:a" || it["resource"] == "topic:b"),
        "{listed}"
    );

    west.says("mirror failover m a --yes");
    west.revoke("revoked");
    assert!(!west.allows("revoked"));
    west.says("mirror verify m");
}

#[test]
fn roles_and_tenants_follow_the_topics_and_never_block_a_mirror() {
    let ((_source, east), (_target, west)) = (start(&AUTHORIZED), start(&AUTHORIZED));
    east.says("topic create pay.a -n 2");
    east.says("role add team User:alice User:bob");
    east.says("tenant create payments --prefix pay. --owner Role:team --rule partitions=1 --rule retention.ms=1h..30d");
    east.says("tenant create shop --prefix shop. --owner User:carol");
    east.says("tenant set default --rule replicas=1");
    west.says("tenant set default --rule partitions.total=0");
    east.write("pay.a", "mirrored\n");
    west.mirror(&east, "topics=pay.*");
    west.await_state("pay.a", "mirroring");
    west.await_output("tenant list -o name", "default\npayments\n");
    west.says("acl check --principal User:alice --operation Write --resource topic:pay.b");
    assert!(west.says("tenant describe payments").contains("Role:team"));
    assert!(west.says("tenant describe default").contains("partitions.total=0"));
    west.refuses("topic create pay.b -n 2", "tenant payments allows partitions of 1, not 2");

    // The failback saves the unmirrored record in a topic with unlimited retention.
    west.await_output("consume pay.a", "mirrored\n");
    west.says("mirror failover m --yes");
    east.write("pay.a", "unmirrored\n");
    west.says("role remove team User:bob");
    east.mirror(&west, "topics=pay.* --failback --yes");
    east.await_state("pay.a", "mirroring");
    east.await_output("consume pay.a.unmirrored", "unmirrored\n");
    until("the removal is copied", || !east.says("role list").contains("bob"));
    assert_eq!(east.says("tenant list -o name"), "default\npayments\nshop\n");
}

#[test]
fn a_partial_mirror_keeps_the_rules_of_a_tenant_and_reports_what_it_leaves_out() {
    let ((mut source, east), (target, west)) = (start(&AUTHORIZED), start(&AUTHORIZED));
    east.says("tenant create payments --prefix pay. --owner User:alice --rule deletable=false");
    east.says("tenant create shop --prefix shop. --owner User:carol");
    east.says("topic create pay.a -n 1");
    let warns = |line: &str| {
        let finished = west.finishes(line);
        for part in ["without their owners", "): payments\n", "mirrored: shop\n", "topics: topic:pay.*\n"] {
            assert!(finished.stderr.contains(part), "{finished}");
        }
    };
    let create = format!("mirror create m --from {} topics.exclude=.*-repartition", east.0);
    warns(&format!("{create} --dry-run"));
    warns(&create);
    west.await_part("tenant list", "payments");
    assert!(!west.says("tenant describe payments").contains("alice"));
    warns("mirror verify m");
    assert!(!west.tool("doctor").run().stdout.contains("owners"));

    source.broker.stop();
    let _target = target.broker.kill_and_restart();
    west.await_part("mirror describe m", "without their owners");
    warns("mirror failover m --yes");
    west.refuses("topic delete pay.a --yes", "tenant payments");
}

#[test]
fn copying_neither_merges_roles_nor_loses_a_deny() {
    let (_source, east) = start(&[AUTHORIZED[0], AUTHORIZED[1], "ottla.oauth.groups.claim=groups"]);
    let (_target, west) = start(&AUTHORIZED);
    for (side, user, topic) in [(&east, "alice", "t"), (&west, "bob", "own")] {
        side.says(&format!("topic create {topic} -n 1"));
        side.says(&format!("role add admins User:{user}"));
        side.says(&format!("acl create --principal Role:admins --operation Write --resource topic:{topic}"));
    }
    east.allow("carol", "topic:t");
    east.says("acl create --deny --principal Group:guests --operation Read --resource topic:t");
    west.refuses(&format!("import --from {} --only acls", east.0), "role admins differs");

    let created = west.finishes(&format!("mirror create m --from {} sync.ms=200", east.0)).stderr;
    west.await_part("acl list", "Group:guests");
    let verified = west.tool("mirror verify m").fails().stdout;
    for said in [created, verified, west.finishes("mirror failover m --dry-run").stderr] {
        for part in ["User:alice in role admins", "Role:admins on t", "User:carol on t"] {
            assert_eq!(said.matches(part).count(), 1, "{said}");
        }
    }
    let may = |user: &str, operation: &str, topic: &str| {
        let check =
            format!("acl check --principal User:{user} --operation {operation} --resource topic:{topic}");
        west.tool(&check).run().code == Some(0)
    };
    assert!(!may("alice", "Write", "own") && !may("bob", "Write", "t") && !may("carol", "Read", "t"));
    west.refuses("mirror promote m --dry-run", "are not copied");

    west.says("role delete admins --yes");
    east.says("acl delete --principal Group:guests --yes");
    assert!(west.allows("carol") && may("alice", "Write", "t"));
    west.says("mirror verify m");
}

#[test]
fn an_import_that_would_lose_a_deny_copies_no_acl() {
    let with_groups = [AUTHORIZED[0], AUTHORIZED[1], "ottla.oauth.groups.claim=groups"];
    let (_source, east) = start(&with_groups);
    let (_target, west) = start(&AUTHORIZED);
    let import = format!("import --from {} --only acls", east.0);
    east.allow("*", "topic:t");
    east.says("role add outsiders Group:guests");
    for denied in ["Group:guests", "Role:outsiders"] {
        east.says(&format!("acl create --deny --principal {denied} --operation Read --resource topic:t"));
        for more in ["", " --dry-run"] {
            west.refuses(&format!("{import}{more}"), "would have no effect");
        }
        assert_eq!(west.says("acl list -o name") + &west.says("role list -o name"), "");
        if denied.starts_with("Group:") {
            east.says(&format!("acl delete --principal {denied} --yes"));
        }
    }
    let (_target, north) = start(&with_groups);
    north.says(&import);
    let copied = north.says("acl list -o name");
    assert!(copied.contains("Role:outsiders") && copied.contains("User:*"), "{copied}");

    // An older metadata.version has no ranges of hosts.
    east.says("acl delete --principal Role:outsiders --yes");
    east.says("acl create --deny --principal User:* --host 10.0.0.0/8 --operation Read --resource topic:t");
    let dir = tempfile::tempdir().unwrap();
    let format = Tool::new(binary()).args(["storage", "format", "--release-version", "4.3", "--data-dir"]);
    format.arg(dir.path()).succeeds();
    let older = BrokerProcess::start_on(dir.path(), &AUTHORIZED);
    let south = Side(older.address().to_string());
    south.refuses(&import, "the target refuses a deny");
    assert_eq!(south.says("acl list -o name"), "");
}
