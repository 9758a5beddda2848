//! The client side of SCRAM, with which this node authenticates to another.

use std::sync::{Mutex, PoisonError};

use subtle::ConstantTimeEq as _;

use super::message::{ServerFirst, decode, encode, escape};
use super::{ITERATIONS_MAX, ITERATIONS_MIN, ScramMechanism};

/// `n,,` in base64: no channel binding.
const NO_BINDING: &str = "biws";

/// A node opens many connections with one credential after a failover, just when its coordinators need the CPU to load.
static LAST_SALTED: Mutex<LastSalted> = Mutex::new(LastSalted { inputs: Vec::new(), salted: Vec::new() });

/// The salted password of the latest exchange, which RFC 5802 allows a client to reuse.
#[derive(Default)]
struct LastSalted {
    /// A hash of the password, the salt and the number of iterations.
    inputs: Vec<u8>,
    salted: Vec<u8>,
}

impl LastSalted {
    fn get(&mut self, mechanism: ScramMechanism, password: &str, salt: &[u8], iterations: i32) -> Vec<u8> {
        let inputs = mechanism.hmac(password.as_bytes(), &[&iterations.to_be_bytes()[..], salt].concat());
        if !bool::from(inputs.ct_eq(&self.inputs)) {
            *self = Self { inputs, salted: mechanism.salt_password(password, salt, iterations) };
        }
        self.salted.clone()
    }
}

/// The client's state after its first message.
#[derive(Debug)]
pub struct ScramClient {
    mechanism: ScramMechanism,
    nonce: String,
    bare: String,
}

/// A protocol or verification failure caused by the server.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ScramClientError {
    #[error("the server's response is not a valid SCRAM message")]
    Malformed,
    #[error("the server's nonce does not start with the client's nonce")]
    Nonce,
    #[error("the server requires {0} iterations, which is not between {ITERATIONS_MIN} and {ITERATIONS_MAX}")]
    Iterations(i32),
    #[error("the server's signature is wrong, so it does not have this user's credential")]
    ServerSignature,
}

/// The signature that the server must send in its final message to prove its identity.
#[derive(Debug)]
pub struct Expected(Vec<u8>);

impl ScramClient {
    /// Starts an exchange and returns the first message. `nonce` must be fresh for each exchange.
    #[must_use]
    pub fn begin(mechanism: ScramMechanism, user: &str, nonce: &str) -> (Self, String) {
        Self::begin_as(mechanism, format!("n={},r={nonce}", escape(user)), nonce)
    }

    /// Like [`Self::begin`], for a delegation token: the token id is the user name, and the base64 HMAC is
    /// the password.
    #[must_use]
    pub fn begin_with_token(mechanism: ScramMechanism, id: &str, nonce: &str) -> (Self, String) {
        Self::begin_as(mechanism, format!("n={},r={nonce},tokenauth=true", escape(id)), nonce)
    }

    fn begin_as(mechanism: ScramMechanism, bare: String, nonce: &str) -> (Self, String) {
        let message = format!("n,,{bare}");
        (Self { mechanism, nonce: nonce.to_owned(), bare }, message)
    }

    /// Processes the server's first message and returns the client's final one. Takes one or two milliseconds
    /// per 4096 iterations, unless the previous exchange had the same credential.
    ///
    /// # Errors
    /// The message is malformed, or its nonce or iteration count is unacceptable.
    pub fn prove(self, answer: &[u8], password: &str) -> Result<(String, Expected), ScramClientError> {
        let answer = std::str::from_utf8(answer).map_err(|_| ScramClientError::Malformed)?;
        let first = ServerFirst::parse(answer).ok_or(ScramClientError::Malformed)?;
        if !first.nonce.starts_with(&self.nonce) || first.nonce.len() == self.nonce.len() {
            return Err(ScramClientError::Nonce);
        }
        if !(ITERATIONS_MIN..=ITERATIONS_MAX).contains(&first.iterations) {
            return Err(ScramClientError::Iterations(first.iterations));
        }
        let mechanism = self.mechanism;
        let salted = LAST_SALTED.lock().unwrap_or_else(PoisonError::into_inner).get(
            mechanism,
            password,
            &first.salt,
            first.iterations,
        );
        let client_key = mechanism.hmac(&salted, b"Client Key");
        let without_proof = format!("c={NO_BINDING},r={}", first.nonce);
        let signed = format!("{},{answer},{without_proof}", self.bare);
        let signature = mechanism.hmac(&mechanism.hash(&client_key), signed.as_bytes());
        let proof: Vec<u8> = client_key.iter().zip(&signature).map(|(a, b)| a ^ b).collect();
        let server_key = mechanism.hmac(&salted, b"Server Key");
        let expected = Expected(mechanism.hmac(&server_key, signed.as_bytes()));
        Ok((format!("{without_proof},p={}", encode(&proof)), expected))
    }
}

impl Expected {
    /// Verifies that the server's final message proves knowledge of the user's keys.
    ///
    /// # Errors
    /// The message is malformed or the signature is wrong.
    pub fn check(&self, answer: &[u8]) -> Result<(), ScramClientError> {
        let text = std::str::from_utf8(answer).ok().and_then(|text| text.strip_prefix("v="));
        let signature = text.and_then(|text| decode(text.split(',').next().unwrap_or_default()));
        let signature = signature.ok_or(ScramClientError::Malformed)?;
        if bool::from(signature.ct_eq(&self.0)) { Ok(()) } else { Err(ScramClientError::ServerSignature) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_conversation_of_rfc_7677() {
        let (client, first) = ScramClient::begin(ScramMechanism::Sha256, "user", "rOprNGfwEbeRWgbNEkqO");
        assert_eq!(first, "n,,n=user,r=rOprNGfwEbeRWgbNEkqO");
        let answer =
            b"r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096";
        let (last, expected) = client.prove(answer, "pencil").unwrap();
        assert!(last.ends_with(",p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ="), "{last}");
        assert_eq!(expected.check(b"v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4="), Ok(()));
        assert_eq!(expected.check(b"v=AAAA"), Err(ScramClientError::ServerSignature));
        assert_eq!(expected.check(b"e=other-error"), Err(ScramClientError::Malformed));
    }

    #[test]
    fn a_salted_password_is_reused_only_for_the_same_inputs() {
        use ScramMechanism::{Sha256, Sha512};
        let mut last = LastSalted::default();
        for (mechanism, password, salt, iterations) in [
            (Sha256, "a", b"s", 1),
            (Sha512, "a", b"s", 1),
            (Sha512, "b", b"s", 1),
            (Sha512, "b", b"t", 1),
            (Sha512, "b", b"t", 2),
        ] {
            let expected = mechanism.salt_password(password, salt, iterations);
            assert_eq!(last.get(mechanism, password, salt, iterations), expected);
            last.salted = b"reused".to_vec();
            assert_eq!(last.get(mechanism, password, salt, iterations), b"reused");
        }
    }

    #[test]
    fn client_rejects_an_invalid_server() {
        let prove = |answer: &str| {
            let (client, _) = ScramClient::begin(ScramMechanism::Sha512, "user", "abc");
            client.prove(answer.as_bytes(), "pencil").map(drop)
        };
        assert_eq!(prove("r=abcd,s=AAAA,i=4096"), Ok(()));
        assert_eq!(prove("r=abc,s=AAAA,i=4096"), Err(ScramClientError::Nonce));
        assert_eq!(prove("r=xabc,s=AAAA,i=4096"), Err(ScramClientError::Nonce));
        assert_eq!(prove("r=abcd,s=AAAA,i=2147483647"), Err(ScramClientError::Iterations(i32::MAX)));
        assert_eq!(prove("r=abcd,s=AAAA,i=1"), Err(ScramClientError::Iterations(1)));
        assert_eq!(prove(""), Err(ScramClientError::Malformed));
    }
}
