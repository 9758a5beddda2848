//! Delegation tokens, from their creation by the tool to authentication by a client.

use tests::tool::Tool;

use super::{PLAIN_MODULE, SCRAM_MODULE, start};

#[test]
#[ignore = "tier 2: needs java"]
fn java_authenticates_with_a_delegation_token() {
    let broker = start(&["delegation.token.secret.key=a-secret"]);
    let bootstrap = broker.address().to_string();
    let dir = tempfile::tempdir().expect("a directory");
    let admin = dir.path().join("admin.properties");
    let login = format!(
        "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n\
         sasl.jaas.config={PLAIN_MODULE} required username=\"bob\" password=\"bob-secret\";\n"
    );
    std::fs::write(&admin, login).expect("a file");
    let tokens = |args: &[&str]| {
        let tool = Tool::kafka("kafka-delegation-tokens").args(["--bootstrap-server", &bootstrap]);
        tool.arg("--command-config").arg(&admin).args(args)
    };
    let created = tokens(&["--create", "--max-life-time-period", "-1"]).stdout();
    let row = created.lines().find(|line| line.contains("User:bob")).expect("a token");
    let mut columns = row.split_whitespace();
    let (id, hmac) = (columns.next().expect("an id"), columns.next().expect("an HMAC"));

    let login = |mechanism: &str, hmac: &str| {
        let module =
            format!("{SCRAM_MODULE} required username=\"{id}\" password=\"{hmac}\" tokenauth=\"true\";");
        Tool::java("Secured.java").arg("1").args([
            format!("bootstrap.servers={bootstrap}"),
            "security.protocol=SASL_PLAINTEXT".to_owned(),
            format!("sasl.mechanism={mechanism}"),
            format!("sasl.jaas.config={module}"),
        ])
    };
    let done = login("SCRAM-SHA-512", hmac).stdout();
    assert!(done.ends_with("round 0\n"), "{done}");
    tokens(&["--expire", "--expiry-time-period", "-1", "--hmac", hmac]).succeeds();
    let refused = login("SCRAM-SHA-256", hmac).fails();
    assert!(refused.stdout.contains("SaslAuthenticationException"), "{refused}");
}
