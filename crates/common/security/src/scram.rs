//! Stored SCRAM credentials (RFC 5802). A broker keeps neither the password nor anything sufficient to
//! authenticate as the user.
//!
//! ```text
//! StoredKey = H(HMAC(SaltedPassword, "Client Key"))
//! ServerKey = HMAC(SaltedPassword, "Server Key")
//! ```
//!
//! [`ScramServer`] and [`ScramClient`] implement the two sides of the exchange. [`TokenSecret`] derives the
//! passwords of delegation tokens.

mod client;
mod message;
mod server;
mod token;

pub use client::{ScramClient, ScramClientError};
pub use server::{ScramName, ScramServer, ScramUser};
pub use token::TokenSecret;

use bytes::Bytes;
use hmac::digest::core_api::BlockSizeUser;
use hmac::digest::{Key, KeyInit};
use hmac::{Mac, SimpleHmac};
use sha2::{Digest, Sha256, Sha512};

/// Minimum iteration count. Fewer would make brute-force attacks too cheap.
pub const ITERATIONS_MIN: i32 = 4096;
/// Maximum iteration count. More would let an authenticating peer tie up the broker's CPU.
pub const ITERATIONS_MAX: i32 = 16384;

/// The SCRAM hash function. The discriminant is Kafka's code on the wire and in records.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[repr(i8)]
pub enum ScramMechanism {
    Sha256 = 1,
    Sha512 = 2,
}

/// The keys derived from a salted password.
#[derive(Clone, PartialEq, Eq)]
pub struct ScramKeys {
    pub stored_key: Bytes,
    pub server_key: Bytes,
}

/// The stored form of a user's password.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Credential {
    pub salt: Bytes,
    pub iterations: i32,
    pub keys: ScramKeys,
}

impl Credential {
    /// Builds a fake credential with which to challenge an unknown user. It is stable for each user name and
    /// resembles one created by `kafka-configs.sh`, so it cannot be told from a real one without `secret`.
    #[must_use]
    pub fn fake(mechanism: ScramMechanism, secret: &[u8], user: &str, iterations: i32) -> Self {
        let bytes = mechanism.hmac(secret, format!("{}:{user}", mechanism.name()).as_bytes());
        let number = bytes.first_chunk().map_or(0, |first| u128::from_be_bytes(*first));
        let key = Bytes::from(mechanism.hmac(secret, &bytes));
        let keys = ScramKeys { stored_key: key.clone(), server_key: key };
        Self { salt: base_36(number).into(), iterations, keys }
    }
}

/// Formats a number in base 36, which is the form of the salts that Kafka's Java code generates.
fn base_36(mut number: u128) -> String {
    const DIGITS: &[u8; 36] = b"0123456789abcdefghijklmnopqrstuvwxyz";
    let mut text = Vec::new();
    while number > 0 {
        text.push(char::from(DIGITS[(number % 36) as usize]));
        number /= 36;
    }
    text.into_iter().rev().collect()
}

impl ScramMechanism {
    #[must_use]
    pub const fn from_id(id: i8) -> Option<Self> {
        match id {
            1 => Some(Self::Sha256),
            2 => Some(Self::Sha512),
            _ => None,
        }
    }

    #[must_use]
    pub const fn id(self) -> i8 {
        self as i8
    }

    /// Returns the SASL mechanism name.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Sha256 => "SCRAM-SHA-256",
            Self::Sha512 => "SCRAM-SHA-512",
        }
    }

    #[must_use]
    pub fn from_name(name: &str) -> Option<Self> {
        [Self::Sha256, Self::Sha512].into_iter().find(|mechanism| mechanism.name() == name)
    }

    /// Derives the keys from a salted password. Returns `None` if it is empty.
    #[must_use]
    pub fn keys(self, salted_password: &[u8]) -> Option<ScramKeys> {
        (!salted_password.is_empty()).then(|| self.keys_of(salted_password))
    }

    fn keys_of(self, salted_password: &[u8]) -> ScramKeys {
        let client_key = self.hmac(salted_password, b"Client Key");
        ScramKeys {
            stored_key: self.hash(&client_key).into(),
            server_key: self.hmac(salted_password, b"Server Key").into(),
        }
    }

    /// Computes the RFC's `Hi` function. The cost is linear in `iterations`: 4096 take one or two
    /// milliseconds.
    #[must_use]
    pub fn salt_password(self, password: &str, salt: &[u8], iterations: i32) -> Vec<u8> {
        match self {
            Self::Sha256 => salt_password::<Sha256>(password, salt, iterations),
            Self::Sha512 => salt_password::<Sha512>(password, salt, iterations),
        }
    }

    fn hash(self, bytes: &[u8]) -> Vec<u8> {
        match self {
            Self::Sha256 => Sha256::digest(bytes).to_vec(),
            Self::Sha512 => Sha512::digest(bytes).to_vec(),
        }
    }

    fn hmac(self, key: &[u8], bytes: &[u8]) -> Vec<u8> {
        match self {
            Self::Sha256 => hmac::<Sha256>(key, bytes),
            Self::Sha512 => hmac::<Sha512>(key, bytes),
        }
    }
}

/// Omits the keys, because they are enough to impersonate the server.
impl std::fmt::Debug for ScramKeys {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("ScramKeys").finish_non_exhaustive()
    }
}

fn hmac<H: Digest + BlockSizeUser>(key: &[u8], bytes: &[u8]) -> Vec<u8> {
    let mut mac = keyed::<H>(key);
    mac.update(bytes);
    mac.finalize().into_bytes().to_vec()
}

/// Creates an HMAC, first padding or hashing the key to one block as the HMAC definition requires.
fn keyed<H: Digest + BlockSizeUser>(key: &[u8]) -> SimpleHmac<H> {
    let mut block = Key::<SimpleHmac<H>>::default();
    if key.len() <= block.len() {
        block[..key.len()].copy_from_slice(key);
    } else {
        let digest = H::digest(key);
        block[..digest.len()].copy_from_slice(&digest);
    }
    <SimpleHmac<H> as KeyInit>::new(&block)
}

fn salt_password<H>(password: &str, salt: &[u8], iterations: i32) -> Vec<u8>
where
    H: Digest + BlockSizeUser + Clone,
{
    let keyed = keyed::<H>(password.as_bytes());
    let mut first = keyed.clone();
    first.update(salt);
    first.update(&1u32.to_be_bytes());
    let mut last = first.finalize().into_bytes();
    let mut salted = last.to_vec();
    for _ in 1..iterations {
        let mut next = keyed.clone();
        next.update(&last);
        last = next.finalize().into_bytes();
        salted.iter_mut().zip(&last).for_each(|(sum, byte)| *sum ^= byte);
    }
    salted
}

#[cfg(test)]
mod tests {
    use super::{Credential, ScramMechanism};

    /// The example of RFC 7677: user `user`, password `pencil`, 4096 iterations.
    #[test]
    fn keys_are_those_of_the_rfc() {
        let salted = hex("c4a49510323ab4f952cac1fa99441939e78ea74d6be81ddf7096e87513dc615d");
        let salt = hex("5b6d99689d12358eeca04b141236fa81");
        assert_eq!(ScramMechanism::Sha256.salt_password("pencil", &salt, 4096), salted);
        let keys = ScramMechanism::Sha256.keys(&salted).unwrap();
        assert_eq!(
            keys.stored_key,
            hex("586e5df283e6dceb5c3e791d8b8528ec191e664045ce971792e2e6b5bb13e2a6"),
            "stored key"
        );
        assert_eq!(
            keys.server_key,
            hex("c1f3cbc1c13a9d35a14c0990eed97629ea225863e566a4314ab99f3f00e5d9d5"),
            "server key"
        );
        assert_eq!(ScramMechanism::Sha512.keys(b"x").unwrap().stored_key.len(), 64);
        assert_eq!(ScramMechanism::Sha256.keys(b""), None);
    }

    #[test]
    fn unknown_users_get_stable_fake_salts() {
        let fake = |secret: &[u8], user| Credential::fake(ScramMechanism::Sha512, secret, user, 4096).salt;
        assert_eq!(fake(b"a", "bob"), fake(b"a", "bob"));
        assert!(fake(b"a", "bob") != fake(b"a", "eve") && fake(b"a", "bob") != fake(b"b", "bob"));
        assert!((20..=25).contains(&fake(b"a", "bob").len()));
    }

    fn hex(text: &str) -> Vec<u8> {
        hex::decode(text).unwrap()
    }
}
