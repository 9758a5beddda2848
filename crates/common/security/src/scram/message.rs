//! The text messages of RFC 5802, in the form that Kafka accepts: no channel binding, names in UTF-8.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

/// `n,[a=authzid],n=user,r=nonce[,extensions]`
pub(super) struct ClientFirst<'a> {
    pub(super) authorization_id: String,
    pub(super) user: String,
    pub(super) nonce: &'a str,
    /// The message without its GS2 header. Both sides sign it.
    pub(super) bare: &'a str,
    /// Set by `tokenauth=true`: `user` is the id of a delegation token.
    pub(super) is_token: bool,
}

impl<'a> ClientFirst<'a> {
    pub(super) fn parse(message: &'a [u8]) -> Option<Self> {
        let message = std::str::from_utf8(message).ok()?;
        // `y` means that the client supports channel binding but assumes that the server does not.
        let rest = message.strip_prefix("n,").or_else(|| message.strip_prefix("y,"))?;
        let (authorization_id, bare) = rest.split_once(',')?;
        let authorization_id = match authorization_id {
            "" => String::new(),
            other => unescape(other.strip_prefix("a=")?)?,
        };
        let mut attributes = bare.split(',');
        let user = unescape(attributes.next()?.strip_prefix("n=")?)?;
        let nonce = attributes.next()?.strip_prefix("r=").filter(|nonce| is_nonce(nonce))?;
        let is_token = attributes.any(|extension| extension.eq_ignore_ascii_case("tokenauth=true"));
        Some(Self { authorization_id, user, nonce, bare, is_token })
    }
}

/// `r=nonce,s=salt,i=iterations[,extensions]`
pub(super) struct ServerFirst<'a> {
    pub(super) nonce: &'a str,
    pub(super) salt: Vec<u8>,
    pub(super) iterations: i32,
}

impl<'a> ServerFirst<'a> {
    pub(super) fn parse(message: &'a str) -> Option<Self> {
        let mut attributes = message.split(',');
        Some(Self {
            nonce: attributes.next()?.strip_prefix("r=").filter(|nonce| is_nonce(nonce))?,
            salt: decode(attributes.next()?.strip_prefix("s=")?)?,
            iterations: attributes.next()?.strip_prefix("i=")?.parse().ok()?,
        })
    }
}

/// `c=binding,r=nonce[,extensions],p=proof`
pub(super) struct ClientFinal<'a> {
    pub(super) nonce: &'a str,
    pub(super) proof: Vec<u8>,
    /// The message up to the proof. Both sides sign it.
    pub(super) without_proof: &'a str,
}

impl<'a> ClientFinal<'a> {
    pub(super) fn parse(message: &'a [u8]) -> Option<Self> {
        let (without_proof, proof) = std::str::from_utf8(message).ok()?.rsplit_once(",p=")?;
        let mut attributes = without_proof.split(',');
        decode(attributes.next()?.strip_prefix("c=")?)?;
        let nonce = attributes.next()?.strip_prefix("r=")?;
        Some(Self { nonce, proof: decode(proof)?, without_proof })
    }
}

pub(super) fn encode(bytes: &[u8]) -> String {
    STANDARD.encode(bytes)
}

pub(super) fn decode(text: &str) -> Option<Vec<u8>> {
    STANDARD.decode(text).ok()
}

/// Escapes the commas and equals signs in a name, which are delimiters in a message.
pub(super) fn escape(name: &str) -> String {
    name.replace('=', "=3D").replace(',', "=2C")
}

fn unescape(name: &str) -> Option<String> {
    let mut parts = name.split('=');
    let mut unescaped = parts.next()?.to_owned();
    for part in parts {
        let (sign, rest) = match part.strip_prefix("2C") {
            Some(rest) => (',', rest),
            None => ('=', part.strip_prefix("3D")?),
        };
        unescaped.push(sign);
        unescaped.push_str(rest);
    }
    Some(unescaped).filter(|name| !name.contains('\0'))
}

fn is_nonce(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_graphic() && byte != b',')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_with_reserved_characters_round_trip() {
        for name in ["alice", "a=b,c", "=2C", "CN=x,O=ü"] {
            assert_eq!(unescape(&escape(name)).as_deref(), Some(name));
        }
        assert!(unescape("a=b").is_none() && unescape("a=").is_none());
    }

    #[test]
    fn malformed_first_message_is_rejected() {
        let parse = |text: &str| ClientFirst::parse(text.as_bytes()).map(|first| first.user);
        assert_eq!(parse("n,,n=a,r=x").as_deref(), Some("a"));
        assert_eq!(parse("n,a=a,n=a,r=x,tokenauth=true").as_deref(), Some("a"));
        for text in [
            "",
            "n",
            "p=tls-unique,,n=a,r=x",
            "n,,n=a",
            "n,,n=a,r=",
            "n,,r=x,n=a",
            "n,b,n=a,r=x",
            "n,,m=1,n=a,r=x",
        ] {
            assert_eq!(parse(text), None, "{text}");
        }
    }
}
