//! URL helpers: embedded credentials and percent-encoding.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use config::Secret;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};

/// Everything except the unreserved characters of RFC 3986.
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b'~');

/// Splits `USER:PASSWORD@` off a URL. Returns the remaining URL, which is the only part that may be
/// displayed, and the credentials. It does not parse the URL, because an invalid one is displayed too.
#[must_use]
pub fn without_user(url: &str) -> (String, Option<Secret>) {
    const SCHEME_END: &str = "://";
    let (scheme, rest) = url.split_at(url.find(SCHEME_END).map_or(0, |at| at + SCHEME_END.len()));
    let (authority, path) = rest.split_at(rest.find(['/', '?', '#']).unwrap_or(rest.len()));
    match authority.rsplit_once('@') {
        Some((user, host)) => (format!("{scheme}{host}{path}"), Some(Secret(decoded(user)))),
        None => (url.to_owned(), None),
    }
}

/// Encodes `USER:PASSWORD` as the value of a Basic `Authorization` header.
#[must_use]
pub fn basic(user: &str) -> Secret {
    Secret(format!("Basic {}", STANDARD.encode(user)))
}

/// Percent-encodes `text` for forms and URLs.
#[must_use]
pub fn encoded(text: &str) -> String {
    utf8_percent_encode(text, ESCAPED).to_string()
}

/// Decodes percent-encoding, such as `%40` for `@`. A percent sign without two hex digits is kept.
fn decoded(text: &str) -> String {
    percent_decode_str(text).decode_utf8_lossy().into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn form_values_are_percent_encoded() {
        assert_eq!(encoded("a b&c=é~"), "a%20b%26c%3D%C3%A9~");
        assert_eq!(decoded(&encoded("a b&c=é~")), "a b&c=é~");
    }

    #[test]
    fn userinfo_is_split_from_the_url() {
        for (url, rest, user) in [
            ("http://me:p%40ss%@a:8081/x", "http://a:8081/x", Some("me:p@ss%")),
            ("https://a@b@c", "https://c", Some("a@b")),
            ("me:hidden@a:8081", "a:8081", Some("me:hidden")),
            ("http://a/b@c", "http://a/b@c", None),
        ] {
            let (shown, found) = without_user(url);
            assert_eq!((&*shown, found.as_ref().map(|user| &*user.0)), (rest, user));
        }
        assert_eq!(basic("me:hidden").0, "Basic bWU6aGlkZGVu");
    }
}
