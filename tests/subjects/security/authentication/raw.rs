//! Raw SASL exchanges that current clients do not produce.

use std::time::Duration;

use bytes::Bytes;
use protocol::messages::api_versions::ApiVersionsRequest;
use protocol::messages::metadata::MetadataRequest;
use protocol::messages::sasl_authenticate::SaslAuthenticateRequest;
use protocol::messages::sasl_handshake::SaslHandshakeRequest;
use testkit::{Outcome, RawClient};
use tests::tool::Tool;
use tests::wait::until;

use super::start;

/// Slightly more than the limit on unauthenticated connections.
pub(super) const SILENT: usize = 1100;

pub(super) fn handshake(client: &mut RawClient, mechanism: &str, version: i16) -> i16 {
    let request = SaslHandshakeRequest { mechanism: mechanism.into(), ..SaslHandshakeRequest::default() };
    client.answer(&request, version).error_code
}

/// Authenticates with PLAIN and returns the error code and message.
fn token(client: &mut RawClient, token: &'static [u8]) -> (i16, String) {
    let request = SaslAuthenticateRequest {
        auth_bytes: Bytes::from_static(token),
        ..SaslAuthenticateRequest::default()
    };
    let answer = client.answer(&request, 2);
    (answer.error_code, answer.error_message.map_or_default(|text| text.to_string()))
}

pub(super) fn is_served(client: &mut RawClient) -> bool {
    let request = MetadataRequest { topics: Some(Vec::new()), ..MetadataRequest::default() };
    matches!(client.ask(&request, 9), Outcome::Answer(_))
}

#[test]
fn requests_are_not_served_before_authentication() {
    let broker = start(&[]);
    assert!(!is_served(&mut broker.connect()));
    let mut client = broker.connect();
    client.answer(&ApiVersionsRequest::default(), 0);
    assert_eq!(handshake(&mut client, "PLAIN", 1), 0);
    assert!(!is_served(&mut client), "in the middle of a login");

    let mut client = broker.connect();
    client.send(&(17i32 << 10).to_be_bytes()).expect("sent");
    assert!(client.receive().is_ok_and(|frame| frame.is_none()), "a long frame is not waited for");

    let mut client = broker.connect();
    assert_eq!(handshake(&mut client, "GSSAPI", 1), 33);
    assert!(!is_served(&mut client));

    let mut client = broker.connect();
    assert_eq!(handshake(&mut client, "PLAIN", 1), 0);
    assert_eq!(token(&mut client, b"admin\0bob\0bob-secret").0, 58);
    assert!(!is_served(&mut client));
}

#[test]
fn old_clients_send_unframed_sasl_tokens() {
    let broker = start(&[]);
    let mut client = broker.connect();
    assert_eq!(handshake(&mut client, "PLAIN", 0), 0);
    client.send(b"\0\0\0\x0f\0bob\0bob-secret").expect("sent");
    assert_eq!(client.receive().expect("an answer"), Some(Bytes::new()));
    assert!(is_served(&mut client));

    let mut client = broker.connect();
    assert_eq!(handshake(&mut client, "PLAIN", 0), 0);
    client.send(b"\0\0\0\x04\0b\0x").expect("sent");
    assert_eq!(client.receive().expect("an end"), None);
}

#[test]
fn reauthentication_cannot_change_the_principal() {
    let broker = start(&[]);
    let mut client = broker.connect();
    assert_eq!(handshake(&mut client, "PLAIN", 1), 0);
    assert_eq!(token(&mut client, b"\0bob\0bob-secret").0, 0);
    assert_eq!(handshake(&mut client, "PLAIN", 1), 0);
    assert_eq!(token(&mut client, b"\0bob\0bob-secret").0, 0);
    assert!(is_served(&mut client));
    // After a stall of a second the next re-authentication is legal, and starts the next second.
    until("a second re-authentication within a second is refused", || {
        match handshake(&mut client, "PLAIN", 1) {
            0 => {
                assert_eq!(token(&mut client, b"\0bob\0bob-secret").0, 0);
                false
            }
            error_code => error_code == 34,
        }
    });
    std::thread::sleep(Duration::from_millis(1100));
    assert_eq!(handshake(&mut client, "PLAIN", 1), 0);
    let (code, error_text) = token(&mut client, b"\0admin\0admin-secret");
    assert_eq!(
        (code, &*error_text),
        (58, "Cannot change principals during re-authentication from User.bob: User.admin")
    );
    assert!(!is_served(&mut client));
}

#[test]
fn session_expires_without_reauthentication() {
    let broker = start(&["connections.max.reauth.ms=300"]);
    let mut client = broker.connect();
    assert_eq!(handshake(&mut client, "PLAIN", 1), 0);
    assert_eq!(token(&mut client, b"\0bob\0bob-secret").0, 0);
    std::thread::sleep(Duration::from_millis(400));
    assert!(!is_served(&mut client));
}

#[test]
fn the_command_in_the_log_quotes_the_user_name() {
    const USER: &str = "x'; echo $HOME\t`echo y` #";
    let broker = start(&[]);
    let mut client = broker.connect();
    assert_eq!(handshake(&mut client, "SCRAM-SHA-256", 1), 0);
    let mut send = |message: String| {
        let request =
            SaslAuthenticateRequest { auth_bytes: message.into(), ..SaslAuthenticateRequest::default() };
        String::from_utf8(client.answer(&request, 2).auth_bytes.to_vec()).unwrap()
    };
    let challenge = send(format!("n,,n={USER},r=nonce"));
    send(format!("c=biws,{},p={}=", challenge.split(',').next().unwrap(), "A".repeat(43)));
    let logged = || broker.log().into_iter().find(|line| line.contains("kafka-configs.sh"));
    until("the failure is logged", || logged().is_some());
    let line: serde_json::Value = serde_json::from_str(&logged().unwrap()).unwrap();
    let (_, command) = line["message"].as_str().unwrap().split_once("--entity-name").unwrap();
    let (word, _) = command.split_once("--add-config").unwrap();
    assert_eq!(Tool::new("sh").args(["-c", &format!("printf '<%s>' {word}")]).stdout(), format!("<{USER}>"));
}

#[test]
fn idle_unauthenticated_connections_do_not_block_clients() {
    let broker = start(&[]);
    let mut silent: Vec<RawClient> = (0..SILENT).map(|_| broker.connect()).collect();
    let mut client = broker.connect();
    assert_eq!(handshake(&mut client, "PLAIN", 1), 0);
    assert_eq!(token(&mut client, b"\0bob\0bob-secret").0, 0);
    assert!(is_served(&mut client));
    assert!(silent[0].receive().is_ok_and(|frame| frame.is_none()), "the first has made room");
}
