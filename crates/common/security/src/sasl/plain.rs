//! PLAIN (RFC 4616): one message with user and password.

use sha2::{Digest as _, Sha256};
use subtle::ConstantTimeEq as _;

use super::Credentials;
use crate::refusal::{Refusal, Refused};

/// Verifies a message of the form `[authzid] NUL user NUL password` and returns the user name.
pub(super) fn authenticate(message: &[u8], credentials: &impl Credentials) -> Result<String, Refused> {
    let text = std::str::from_utf8(message).map_err(|_| Refused::without_user(Refusal::Malformed))?;
    let parts: Vec<&str> = text.splitn(4, '\0').collect();
    let &[authorization_id, user, password] = parts.as_slice() else {
        return Err(Refused::without_user(Refusal::Malformed));
    };
    let refuse = |why| Err(Refused { user: Some(user.to_owned()), why });
    if user.is_empty() {
        return refuse(Refusal::NoUser);
    }
    if password.is_empty() {
        return refuse(Refusal::NoPassword);
    }
    let known = credentials.plain(user);
    // Compare fixed-length hashes, so that timing reveals neither the password nor whether the user exists.
    let (given, wanted) = (Sha256::digest(password), Sha256::digest(known.unwrap_or_default()));
    let is_right = bool::from(given.ct_eq(&wanted));
    match known {
        None => refuse(Refusal::UnknownUser),
        Some(_) if !is_right => refuse(Refusal::WrongPassword),
        Some(_) if !authorization_id.is_empty() && authorization_id != user => {
            refuse(Refusal::AuthorizationIdMismatch)
        }
        Some(_) => Ok(user.to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scram::{Credential, ScramMechanism};
    use crate::token::{TokenFault, TokenOwner};

    struct Alice;

    impl Credentials for Alice {
        fn plain(&self, user: &str) -> Option<&str> {
            (user == "alice").then_some("secret")
        }

        fn scram(&self, _: &str, _: ScramMechanism) -> (Credential, Option<Refusal>) {
            unreachable!("not asked for")
        }

        fn delegation_token(&self, _: &str, _: ScramMechanism) -> (Credential, Result<TokenOwner, Refusal>) {
            unreachable!("not asked for")
        }

        fn token(&self, _: &str) -> Result<TokenOwner, TokenFault> {
            unreachable!("not asked for")
        }
    }

    #[test]
    fn password_is_required_and_impersonation_is_rejected() {
        let login = |message: &str| authenticate(message.as_bytes(), &Alice).map_err(|refused| refused.why);
        assert_eq!(login("\0alice\0secret").as_deref(), Ok("alice"));
        assert_eq!(login("alice\0alice\0secret").as_deref(), Ok("alice"));
        for (message, why) in [
            ("admin\0alice\0secret", Refusal::AuthorizationIdMismatch),
            ("\0alice\0wrong", Refusal::WrongPassword),
            ("\0alice\0secret\0", Refusal::Malformed),
            ("\0bob\0secret", Refusal::UnknownUser),
            ("\0\0secret", Refusal::NoUser),
            ("\0alice\0", Refusal::NoPassword),
            ("alice", Refusal::Malformed),
            ("", Refusal::Malformed),
        ] {
            assert_eq!(login(message), Err(why), "{message:?}");
        }
        assert!(authenticate(b"\0\xff\0x", &Alice).is_err());
    }
}
