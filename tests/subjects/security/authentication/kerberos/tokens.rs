//! Exchanges with a peer that has no key: it can only corrupt or repeat what it has seen.

use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};

use bytes::Bytes;
use protocol::header::{encode_response_of, read_request_of};
use protocol::messages::sasl_authenticate::{SaslAuthenticateRequest, SaslAuthenticateResponse};
use protocol::messages::sasl_handshake::{SaslHandshakeRequest, SaslHandshakeResponse};
use testkit::{Outcome, RawClient};
use tests::kdc::Kdc;

use super::super::raw::{handshake, is_served};
use super::{SERVICE, assert_fails_with, await_log, ottla_as, start};

const FAILED: Option<i16> = Some(58);

fn read_frame(stream: &mut TcpStream) -> Bytes {
    let mut size = [0; 4];
    stream.read_exact(&mut size).expect("a size");
    let mut frame = vec![0; u32::from_be_bytes(size) as usize];
    stream.read_exact(&mut frame).expect("a frame");
    frame.into()
}

/// Returns a valid first token, which our client sends to a server that then fails to prove its identity.
fn first_token(kdc: &Kdc) -> Vec<u8> {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
    let brokers = format!("localhost:{}", listener.local_addr().expect("an address").port());
    let server = std::thread::spawn(move || {
        let (mut stream, _) = listener.accept().expect("a client");
        read_frame(&mut stream);
        let accepted = encode_response_of::<SaslHandshakeRequest>(&SaslHandshakeResponse::default(), 1, 1);
        stream.write_all(&accepted.expect("a response")).expect("sent");
        let request = read_request_of::<SaslAuthenticateRequest>(read_frame(&mut stream)).expect("a token");
        let no_proof =
            encode_response_of::<SaslAuthenticateRequest>(&SaslAuthenticateResponse::default(), 2, 2);
        stream.write_all(&no_proof.expect("a response")).expect("sent");
        request.auth_bytes.to_vec()
    });
    let client = ottla_as(kdc, "alice", &brokers, &["topic", "list"]);
    assert_fails_with(client, "failed to verify the peer's Kerberos identity");
    server.join().expect("a token")
}

/// Returns the error code and the challenge, or `None` if the connection closes.
fn exchange(client: &mut RawClient, token: &[u8]) -> Option<(i16, Bytes)> {
    let request =
        SaslAuthenticateRequest { auth_bytes: token.to_vec().into(), ..SaslAuthenticateRequest::default() };
    match client.ask(&request, 2) {
        Outcome::Answer(response) => Some((response.error_code, response.auth_bytes)),
        _ => None,
    }
}

fn code(client: &mut RawClient, token: &[u8]) -> Option<i16> {
    exchange(client, token).map(|(code, _)| code)
}

#[test]
#[ignore = "tier 2: needs kerberos"]
fn corrupt_and_repeated_tokens_do_not_authenticate() {
    let kdc = Kdc::start(&[SERVICE, "alice"]);
    let broker = start(&kdc, &[], &["connection.failed.authentication.delay.ms=0"]);
    let connect = || {
        let mut client = broker.connect();
        assert_eq!(handshake(&mut client, "GSSAPI", 1), 0);
        client
    };
    let token = first_token(&kdc);
    let mut corrupt = token.clone();
    *corrupt.last_mut().expect("a byte") ^= 1;
    for invalid in [&[][..], b"\0alice\0secret", &token[..token.len() / 2], &corrupt, &vec![0x60; 70_000]] {
        let mut client = connect();
        assert_eq!(code(&mut client, invalid), FAILED);
        assert!(!is_served(&mut client));
    }

    // The ticket alone is not enough, and the server's own offer is no valid response to it.
    let mut client = connect();
    assert_eq!(code(&mut client, &token), Some(0));
    let (_, offer) = exchange(&mut client, b"").expect("an offer");
    assert_eq!(code(&mut client, &offer), FAILED);
    assert!(!is_served(&mut client));

    // As in Kafka, there is no error response, so that a legitimate client retries.
    assert_eq!(code(&mut connect(), &token), None);
    await_log(&broker, "the token has been used before");
}
