//! OAUTHBEARER (RFC 7628): the client sends one message with a token. If it is rejected, the server sends a
//! JSON error, which the client acknowledges with one byte.

use crate::refusal::{Refusal, Refused};

/// The error sent for an invalid token.
pub(super) const INVALID: &str = "{\"status\":\"invalid_token\"}";

/// Returns the token of a client's first message, if the message is well-formed.
#[must_use]
pub fn bearer_token(message: &[u8]) -> Option<&str> {
    parse(message).ok().map(|(_, token)| token)
}

/// Parses `n,[a=authzid],^Aauth=Bearer token^A[key=value^A]^A`. Returns the authorization id (empty if
/// absent) and the token. SASL extensions are ignored, as by Kafka's built-in validator.
pub(super) fn parse(message: &[u8]) -> Result<(String, &str), Refused> {
    let malformed = || Refused::without_user(Refusal::Malformed);
    let text = std::str::from_utf8(message).map_err(|_| malformed())?;
    let (header, pairs) = text.split_once('\u{1}').ok_or_else(malformed)?;
    let wanted = header.strip_prefix("n,").and_then(|rest| rest.strip_suffix(',')).ok_or_else(malformed)?;
    let wanted = if wanted.is_empty() { wanted } else { wanted.strip_prefix("a=").ok_or_else(malformed)? };
    let authorization =
        pairs.split('\u{1}').find_map(|pair| pair.strip_prefix("auth=")).ok_or_else(malformed)?;
    let (scheme, token) = authorization.split_once(' ').ok_or_else(malformed)?;
    if !scheme.eq_ignore_ascii_case("bearer") {
        return Err(malformed());
    }
    // RFC 5801 escapes these two characters, which a distinguished name contains.
    Ok((wanted.replace("=2C", ",").replace("=3D", "="), token.trim()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_has_a_token() {
        for (message, wanted) in [
            (&b"n,,\x01auth=Bearer a.b.c\x01\x01"[..], ""),
            (b"n,a=me,\x01x=y\x01auth=bearer  a.b.c\x01pool=auth=z\x01\x01", "me"),
            (b"n,a=CN=3Da=2CO=3D2C,\x01auth=Bearer a.b.c\x01\x01", "CN=a,O=2C"),
        ] {
            assert_eq!(parse(message), Ok((wanted.to_owned(), "a.b.c")));
        }
        let no_id = b"n,me,\x01auth=Bearer a.b.c\x01\x01";
        for message in [&b""[..], b"n,,", b"n,,\x01\x01", b"n,,\x01auth=Basic x\x01\x01", no_id] {
            assert!(parse(message).is_err());
        }
    }
}
