//! The server side of SCRAM authentication.
//!
//! ```text
//! client-first ──▶ ScramServer::begin ──▶ server-first
//! client-final ──▶ ScramServer::finish ──▶ server-final, or refused
//! ```
//!
//! An unknown user is challenged like any other, and rejected only at the end.

use std::sync::Arc;

use subtle::ConstantTimeEq as _;

use super::message::{ClientFinal, ClientFirst, encode};
use super::{Credential, ScramMechanism};
use crate::refusal::{Refusal, Refused};
use crate::token::TokenOwner;

/// The server's state after the client's first message.
#[derive(Debug)]
pub struct ScramServer {
    mechanism: ScramMechanism,
    /// The user name that the client claims.
    name: String,
    credential: Credential,
    /// The client's identity if its proof turns out to be valid, or the reason why authentication will fail
    /// regardless of the proof.
    user: Result<ScramUser, Refusal>,
    /// The client's nonce followed by the server's.
    nonce: String,
    client_nonce: String,
    /// The first message of each side. Both sides sign them.
    signed: String,
}

/// The identity that a SCRAM exchange authenticates.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ScramUser {
    Named(String),
    /// The owner of the delegation token that the client used.
    DelegationTokenOwner(TokenOwner),
}

/// The name under which a client authenticates with SCRAM.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ScramName {
    User(Arc<str>),
    /// The id of a delegation token.
    DelegationToken(Arc<str>),
}

impl ScramName {
    /// Returns the name that `message` claims, if it is a client's first message.
    #[must_use]
    pub fn claimed_by(message: &[u8]) -> Option<Self> {
        let ClientFirst { user, is_token, .. } = ClientFirst::parse(message)?;
        Some(if is_token { Self::DelegationToken(user.into()) } else { Self::User(user.into()) })
    }
}

impl ScramServer {
    /// Processes the client's first message and returns the challenge. `nonce` must be unpredictable and
    /// fresh for each exchange.
    ///
    /// `credential_of` looks up a user or, if its second argument is true, a delegation token by id. It must
    /// return a credential for the challenge even when it also returns a reason to reject.
    ///
    /// # Errors
    /// The message is malformed, or requests an unsupported feature or another user's identity.
    pub fn begin(
        mechanism: ScramMechanism,
        message: &[u8],
        nonce: &str,
        credential_of: impl FnOnce(&str, bool) -> (Credential, Result<ScramUser, Refusal>),
    ) -> Result<(Self, String), Refused> {
        let first = ClientFirst::parse(message).ok_or_else(|| Refused::without_user(Refusal::Malformed))?;
        if !first.authorization_id.is_empty() && first.authorization_id != first.user {
            return Err(Refused { user: Some(first.user), why: Refusal::AuthorizationIdMismatch });
        }
        let (credential, user) = credential_of(&first.user, first.is_token);
        let nonce = format!("{}{nonce}", first.nonce);
        let answer = format!("r={nonce},s={},i={}", encode(&credential.salt), credential.iterations);
        let signed = format!("{},{answer}", first.bare);
        let (name, client_nonce) = (first.user, first.nonce.to_owned());
        Ok((Self { mechanism, name, credential, user, nonce, client_nonce, signed }, answer))
    }

    /// Processes the client's final message. Returns the user and the response that proves to the client that
    /// this server has the user's credential.
    ///
    /// # Errors
    /// The password is wrong, or authentication fails for another reason.
    pub fn finish(self, message: &[u8]) -> Result<(ScramUser, String), Refused> {
        let refused = |why| Refused { user: Some(self.name.clone()), why };
        let last = ClientFinal::parse(message).ok_or_else(|| refused(Refusal::Malformed))?;
        // librdkafka before 2.6.1 prepends its own nonce a second time. Kafka 4 rejects that; we accept it
        // because the server's nonce is still included.
        let of_librdkafka = last.nonce.strip_prefix(&*self.client_nonce);
        if last.nonce != self.nonce && of_librdkafka != Some(&*self.nonce) {
            return Err(refused(Refusal::Nonce));
        }
        let signed = format!("{},{}", self.signed, last.without_proof);
        let keys = &self.credential.keys;
        let signature = self.mechanism.hmac(&keys.stored_key, signed.as_bytes());
        let client_key: Vec<u8> = signature.iter().zip(&last.proof).map(|(a, b)| a ^ b).collect();
        let is_right = last.proof.len() == signature.len()
            && bool::from(self.mechanism.hash(&client_key).ct_eq(&keys.stored_key));
        match self.user {
            Err(why) => Err(refused(why)),
            Ok(_) if !is_right => Err(refused(Refusal::WrongPassword)),
            Ok(user) => {
                let proof = self.mechanism.hmac(&keys.server_key, signed.as_bytes());
                Ok((user, format!("v={}", encode(&proof))))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scram::message::decode;

    const FIRST: &str = "n,,n=user,r=rOprNGfwEbeRWgbNEkqO";
    const NONCE: &str = "%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";
    const LAST: &str = "c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,\
                        p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=";

    fn credential() -> Credential {
        let mechanism = ScramMechanism::Sha256;
        let salt = decode("W22ZaJ0SNY7soEsUEjb6gQ==").unwrap();
        let keys = mechanism.keys(&mechanism.salt_password("pencil", &salt, 4096)).unwrap();
        Credential { salt: salt.into(), iterations: 4096, keys }
    }

    fn named() -> ScramUser {
        ScramUser::Named("user".to_owned())
    }

    fn begin(refusal: Option<Refusal>) -> ScramServer {
        let user = refusal.map_or_else(|| Ok(named()), Err);
        let credential_of = |_: &str, _| (credential(), user);
        let begun = ScramServer::begin(ScramMechanism::Sha256, FIRST.as_bytes(), NONCE, credential_of);
        let (server, answer) = begun.unwrap();
        assert_eq!(answer, format!("r=rOprNGfwEbeRWgbNEkqO{NONCE},s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096"));
        server
    }

    #[test]
    fn the_conversation_of_rfc_7677() {
        let (user, answer) = begin(None).finish(LAST.as_bytes()).unwrap();
        assert_eq!((user, &*answer), (named(), "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4="));
    }

    #[test]
    fn every_other_last_message_is_refused() {
        let why = |server: ScramServer, message: &str| server.finish(message.as_bytes()).unwrap_err().why;
        assert_eq!(why(begin(None), &LAST.replace("p=dH", "p=dI")), Refusal::WrongPassword);
        assert_eq!(why(begin(None), &LAST.replace("VQ=", "")), Refusal::Malformed);
        let short = LAST.split(",p=").next().unwrap().to_owned();
        assert_eq!(why(begin(None), &short), Refusal::Malformed, "no proof");
        assert_eq!(why(begin(None), &(short + ",p=")), Refusal::WrongPassword, "an empty one");
        assert_eq!(why(begin(Some(Refusal::UnknownUser)), LAST), Refusal::UnknownUser, "whatever the proof");
    }

    /// Without the nonce check, an eavesdropper could replay the final message of an exchange.
    #[test]
    fn cve_2024_56128_the_last_message_has_the_nonce_of_this_conversation() {
        for nonce in ["rOprNGfwEbeRWgbNEkqO", "rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k1", ""] {
            let (_, proof) = LAST.rsplit_once(",p=").unwrap();
            let refused = begin(None).finish(format!("c=biws,r={nonce},p={proof}").as_bytes()).unwrap_err();
            assert_eq!(refused.why, Refusal::Nonce, "{nonce}");
        }
    }

    #[test]
    fn librdkafka_before_2_6_1_gets_in() {
        let mechanism = ScramMechanism::Sha256;
        let salted = mechanism.salt_password("pencil", &credential().salt, 4096);
        let answer = |own: &str| {
            let server = begin(None);
            let last = format!("c=biws,r={own}{}", server.nonce);
            let signed = format!("{},{last}", server.signed);
            let signature = mechanism.hmac(&server.credential.keys.stored_key, signed.as_bytes());
            let key = mechanism.hmac(&salted, b"Client Key");
            let proof: Vec<u8> = key.iter().zip(&signature).map(|(a, b)| a ^ b).collect();
            let answer = server.finish(format!("{last},p={}", encode(&proof)).as_bytes());
            answer.map(|(user, _)| user).map_err(|refused| refused.why)
        };
        assert_eq!(answer("rOprNGfwEbeRWgbNEkqO"), Ok(named()));
        assert_eq!(answer("rOprNGfwEbeRWgbNEkqOx"), Err(Refusal::Nonce));
    }

    #[test]
    fn nobody_becomes_another_user() {
        let begin = |first: &str| {
            let credential_of = |_: &str, _| (credential(), Ok(named()));
            let begun = ScramServer::begin(ScramMechanism::Sha256, first.as_bytes(), NONCE, credential_of);
            begun.map(drop).map_err(|refused| refused.why)
        };
        assert_eq!(begin("n,a=admin,n=user,r=x"), Err(Refusal::AuthorizationIdMismatch));
        assert_eq!(begin("n,a=user,n=user,r=x"), Ok(()));
    }
}
