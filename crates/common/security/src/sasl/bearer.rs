//! OAUTHBEARER (RFC 7628): the client sends one message with a token. If it is rejected, the server sends a
//! JSON error, which the client acknowledges with one byte.

use crate::refusal::{Refusal, Refused};

/// The error sent for an invalid token.
pub(super) const INVALID: &str = "{\"status\":\"invalid_token\"}";

/// Parses `n,[a=authzid],^Aauth=Bearer token^A[key=value^A]^A`. Returns the authorization id (empty if
/// absent) and the token.
pub(super) fn parse(message: &[u8]) -> Result<(&str, &str), Refused> {
    let malformed = || Refused::without_user(Refusal::Malformed);
    let text = std::str::from_utf8(message).map_err(|_| malformed())?;
    let (header, pairs) = text.split_once('\u{1}').ok_or_else(malformed)?;
    let wanted = header.strip_prefix("n,").and_then(|rest| rest.strip_suffix(',')).ok_or_else(malformed)?;
    let authorization =
        pairs.split('\u{1}').find_map(|pair| pair.strip_prefix("auth=")).ok_or_else(malformed)?;
    let (scheme, token) = authorization.split_once(' ').ok_or_else(malformed)?;
    if !scheme.eq_ignore_ascii_case("bearer") {
        return Err(malformed());
    }
    Ok((wanted.strip_prefix("a=").unwrap_or_default(), token.trim()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_has_a_token() {
        assert_eq!(parse(b"n,,\x01auth=Bearer a.b.c\x01\x01"), Ok(("", "a.b.c")));
        assert_eq!(parse(b"n,a=me,\x01x=y\x01auth=bearer a.b.c\x01\x01"), Ok(("me", "a.b.c")));
        for message in [&b""[..], b"n,,", b"n,,\x01\x01", b"n,,\x01auth=Basic x\x01\x01"] {
            assert!(parse(message).is_err());
        }
    }
}
