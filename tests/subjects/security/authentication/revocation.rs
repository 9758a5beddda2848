//! Deleting a SCRAM user ends its connections and delegation tokens on every node.

use protocol::messages::sasl_authenticate::SaslAuthenticateRequest;
use security::scram::{ScramClient, ScramMechanism};
use serde_json::Value;
use testkit::RawClient;
use tests::cluster::Cluster;
use tests::tool::Tool;
use tests::wait::until;

use super::raw::{handshake, is_served};
use super::{PLAIN_MODULE, start};

const MECHANISM: ScramMechanism = ScramMechanism::Sha512;
const TOKENS: &str = "delegation.token.secret.key=a-secret";

/// Returns the broker's next token, or `None` if it refuses.
fn exchange(client: &mut RawClient, token: String) -> Option<Vec<u8>> {
    let request = SaslAuthenticateRequest { auth_bytes: token.into(), ..SaslAuthenticateRequest::default() };
    let response = client.answer(&request, 2);
    (response.error_code == 0).then(|| response.auth_bytes.to_vec())
}

/// Runs a SCRAM exchange up to the client's last message, and returns that.
fn proof(client: &mut RawClient, (scram, first): (ScramClient, String), password: &str) -> String {
    assert_eq!(handshake(client, MECHANISM.name(), 1), 0);
    scram.prove(&exchange(client, first).unwrap(), password).unwrap().0
}

fn with_password(mut client: RawClient, password: &str) -> Option<RawClient> {
    let last = proof(&mut client, ScramClient::begin(MECHANISM, "bob", "nonce"), password);
    exchange(&mut client, last).map(|_| client)
}

fn with_token(mut client: RawClient, token: &Value) -> Option<RawClient> {
    let begun = ScramClient::begin_with_token(MECHANISM, token["token"].as_str().unwrap(), "nonce");
    let last = proof(&mut client, begun, token["hmac"].as_str().unwrap());
    exchange(&mut client, last).map(|_| client)
}

fn logged_in(tool: Tool, mechanism: &str, user: &str, password: &str) -> Tool {
    let settings = [
        "security.protocol=SASL_PLAINTEXT".to_owned(),
        format!("sasl.mechanism={mechanism}"),
        format!("sasl.username={user}"),
        format!("sasl.password={password}"),
    ];
    tool.args(settings.iter().flat_map(|setting| ["-X", setting]))
}

fn as_admin(tool: Tool) -> Tool {
    logged_in(tool, "PLAIN", "admin", "admin-secret")
}

fn created_token(tool: Tool) -> Value {
    serde_json::from_str::<Value>(&tool.args(["-o", "json"]).stdout()).unwrap()["items"][0].take()
}

#[test]
fn deleted_user_loses_connections_and_tokens_on_every_node() {
    let users = format!(
        "listener.name.plaintext.plain.sasl.jaas.config={PLAIN_MODULE} required username=admin password=admin-secret \
         user_admin=admin-secret user_bob=bob-secret;"
    );
    let mut cluster = Cluster::start(
        3,
        &[
            "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
            "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512",
            "sasl.mechanism.inter.broker.protocol=PLAIN",
            &users,
            TOKENS,
        ],
    );
    for mechanism in ["SCRAM-SHA-256", "SCRAM-SHA-512"] {
        let create = cluster.ottla(&["user", "create", "bob", "--yes", "--mechanism", mechanism]);
        as_admin(create).stdin("first\n").succeeds();
    }
    let mut tokens = Vec::new();
    let mut revoked = Vec::new();
    // Two of the nodes forward the request for a token.
    for id in cluster.ids() {
        until("the password works", || with_password(cluster.connect(id), "first").is_some());
        let create = || cluster.ottla_via(id, &["token", "create"]);
        let of_scram = created_token(logged_in(create(), MECHANISM.name(), "bob", "first"));
        let of_plain = created_token(logged_in(create(), "PLAIN", "bob", "bob-secret"));
        until("the tokens work", || with_token(cluster.connect(id), &of_plain).is_some());
        if id != 3 {
            revoked.extend([
                with_password(cluster.connect(id), "first"),
                with_token(cluster.connect(id), &of_scram),
            ]);
        }
        tokens.push((of_scram, of_plain));
    }
    let mut by_plain = cluster.connect(1);
    assert_eq!(handshake(&mut by_plain, "PLAIN", 1), 0);
    exchange(&mut by_plain, "\0bob\0bob-secret".to_owned()).unwrap();
    let mut by_token_of_plain = with_token(cluster.connect(1), &tokens[0].1).unwrap();

    as_admin(cluster.ottla(&["user", "passwd", "bob"])).stdin("second\n").succeeds();
    for id in cluster.ids() {
        until("the new password works", || with_password(cluster.connect(id), "second").is_some());
    }
    assert!(revoked.iter_mut().all(|client| is_served(client.as_mut().unwrap())));

    cluster.stop(3);
    as_admin(cluster.ottla_via(1, &["user", "delete", "bob", "--yes"])).succeeds();
    for mut client in revoked.into_iter().flatten() {
        assert_eq!(client.receive().unwrap(), None, "an idle connection is closed");
    }
    assert!(is_served(&mut by_plain) && is_served(&mut by_token_of_plain));
    cluster.restart(3);
    for (of_scram, of_plain) in &tokens {
        assert!(with_token(cluster.connect(3), of_scram).is_none());
        assert!(with_token(cluster.connect(3), of_plain).is_some());
    }
}

#[test]
fn authentication_that_began_before_the_deletion_does_not_finish() {
    let broker = start(&[]);
    let create = || as_admin(broker.ottla(&["user", "create", "bob"]));
    create().stdin("first\n").succeeds();
    let mut client = broker.connect();
    proof(&mut client, ScramClient::begin(MECHANISM, "bob", "nonce"), "first");
    let delete = broker.ottla(&["user", "delete", "bob", "--yes"]);
    assert_eq!(logged_in(delete, MECHANISM.name(), "bob", "first").stdout(), "deleted bob\n", "by himself");
    create().stdin("second\n").succeeds();
    assert_eq!(client.receive().unwrap(), None);
}

#[test]
fn expiring_a_token_closes_its_connections() {
    let broker = start(&[TOKENS]);
    let [expired, kept] = [(); 2].map(|()| created_token(as_admin(broker.ottla(&["token", "create"]))));
    let [mut of_expired, mut of_kept] = [&expired, &kept].map(|it| with_token(broker.connect(), it).unwrap());
    as_admin(broker.ottla(&["token", "expire", "--yes"]))
        .args(["--".to_owned(), expired["token"].as_str().unwrap().to_owned()])
        .succeeds();
    assert!(!is_served(&mut of_expired) && is_served(&mut of_kept));
}
