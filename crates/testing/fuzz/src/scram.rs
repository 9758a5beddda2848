//! SCRAM messages in both directions, and SASL/PLAIN.
//!
//! Input: two lines, the client's first message and its final message without the proof. The target computes
//! the proof with an independent implementation. The first line is also tried as every other kind of message.

use aws_lc_rs::{digest, hmac};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use security::sasl::{Exchange, Step};
use security::scram::{ITERATIONS_MAX, ITERATIONS_MIN, ScramClient, ScramMechanism, ScramServer};
use security::{Mechanism, Refusal};

use crate::credentials::{DELEGATION_TOKEN_ID, PASSWORD, SALTED_PASSWORD, Store, USER};

const SERVER_NONCE: &str = "srv";
const MECHANISM: ScramMechanism = ScramMechanism::Sha256;

pub fn run(input: &[u8]) {
    let mut lines = input.splitn(2, |byte| *byte == b'\n');
    let (first, last) = (lines.next().unwrap_or_default(), lines.next().unwrap_or_default());
    assert_eq!(authenticate(first, |_| last.to_vec()), None, "authenticated without a proof");
    check_plain(first);
    let (Ok(first), Ok(last)) = (str::from_utf8(first), str::from_utf8(last)) else { return };
    check_signed(first, last);
    check_user_name(first);
    check_server_first(first);
}

/// Runs an exchange and returns the last step if it succeeds. `respond` answers the challenge.
fn authenticate(first: &[u8], respond: impl FnOnce(&str) -> Vec<u8>) -> Option<Step> {
    let mut exchange = Exchange::new(Mechanism::Scram(MECHANISM));
    let step = exchange.step(first, SERVER_NONCE, &Store).ok()?;
    let Step::Challenge(challenge) = step else { panic!("authenticated without a challenge") };
    exchange.step(&respond(&challenge), SERVER_NONCE, &Store).ok()
}

/// Checks that a correct proof authenticates only a known user who has echoed the server's nonce.
fn check_signed(first: &str, last: &str) {
    let bare = first.splitn(3, ',').nth(2).unwrap_or_default();
    let mut signed = String::new();
    let step = authenticate(first.as_bytes(), |challenge| {
        signed = format!("{bare},{challenge},{last}");
        let client_key = mac(SALTED_PASSWORD, b"Client Key");
        let signature = mac(digest::digest(&digest::SHA256, &client_key).as_ref(), signed.as_bytes());
        let proof: Vec<u8> = client_key.iter().zip(signature).map(|(a, b)| a ^ b).collect();
        format!("{last},p={}", STANDARD.encode(proof)).into_bytes()
    });
    let Some(Step::Done { user, answer, by_delegation_token, .. }) = step else { return };
    assert_eq!(user, USER);
    let name = if by_delegation_token { DELEGATION_TOKEN_ID } else { "a=2Cb=3Dc" };
    assert!(bare.starts_with(&format!("n={name},")));
    assert!(last.split(',').nth(1).unwrap().ends_with(SERVER_NONCE));
    let signature = mac(&mac(SALTED_PASSWORD, b"Server Key"), signed.as_bytes());
    assert_eq!(answer, format!("v={}", STANDARD.encode(signature)));
}

/// Checks that the server reads the user name that our client wrote, and that it cannot inject attributes.
fn check_user_name(name: &str) {
    let (_, message) = ScramClient::begin(MECHANISM, name, "nonce");
    let begun = ScramServer::begin(MECHANISM, message.as_bytes(), SERVER_NONCE, |read, is_token| {
        assert_eq!((read, is_token), (name, false));
        (
            security::scram::Credential::fake(MECHANISM, b"secret", read, ITERATIONS_MIN),
            Err(Refusal::UnknownUser),
        )
    });
    assert_eq!(begun.is_err(), name.contains('\0'));
}

/// Checks that our client rejects a challenge without an acceptable iteration count. Other challenges are
/// skipped, because deriving a key takes as long as a thousand other inputs.
fn check_server_first(message: &str) {
    let counts = message.split(',').filter_map(|attribute| attribute.strip_prefix("i=")?.parse::<i32>().ok());
    if counts.into_iter().all(|count| !(ITERATIONS_MIN..=ITERATIONS_MAX).contains(&count)) {
        let (client, _) = ScramClient::begin(MECHANISM, USER, "cli");
        assert!(client.prove(message.as_bytes(), PASSWORD).is_err());
    }
}

fn check_plain(message: &[u8]) {
    let is_accepted = Exchange::new(Mechanism::Plain).step(message, SERVER_NONCE, &Store).is_ok();
    let is_correct = ["", USER].iter().any(|id| format!("{id}\0{USER}\0{PASSWORD}").as_bytes() == message);
    assert_eq!(is_accepted, is_correct);
}

fn mac(key: &[u8], bytes: &[u8]) -> Vec<u8> {
    hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key), bytes).as_ref().to_vec()
}
