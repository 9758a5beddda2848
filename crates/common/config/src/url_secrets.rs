//! Hides the credentials inside URLs: user information, and signatures or tokens in the query.

const HIDDEN: &str = "[hidden]";
const SCHEME_END: &str = "://";
/// A query parameter is secret if its lower-case name contains one of these.
const SECRET_WORDS: [&str; 14] = [
    "assertion",
    "auth",
    "bearer",
    "code",
    "credential",
    "hmac",
    "jwt",
    "key",
    "pass",
    "pwd",
    "secret",
    "session",
    "sig",
    "token",
];

/// Returns `text` with the credentials of every URL in it replaced by `[hidden]`. The URLs need not be valid,
/// because error messages show invalid ones. If in doubt, it hides too much.
#[must_use]
pub fn redact_urls(text: &str) -> String {
    let Some((before, urls)) = text.split_once(SCHEME_END) else { return text.to_owned() };
    let urls: Vec<String> = hide_parameters(urls).split(SCHEME_END).map(hide_user).collect();
    format!("{before}{SCHEME_END}{}", urls.join(SCHEME_END))
}

/// Hides the user information at the start of `rest`, the text after a `://`.
fn hide_user(rest: &str) -> String {
    let url = rest.split(char::is_whitespace).next().unwrap_or_default();
    let authority = url.split(['/', '?', '#']).next().unwrap_or_default();
    // Passwords often contain an unescaped `/`, `?`, `#` or space, so the `@` may come after the authority.
    let end = match authority.rsplit_once(':') {
        _ if authority.contains('@') => url.rfind('@'),
        Some((_, port)) if port.starts_with(|first: char| first.is_ascii_digit()) => url.rfind('@'),
        Some(_) => url.rfind('@').or_else(|| rest.lines().next()?.find('@')),
        None => None,
    };
    end.map_or_else(|| rest.to_owned(), |end| format!("{HIDDEN}{}", &rest[end..]))
}

fn hide_parameters(text: &str) -> String {
    let mut shown = String::with_capacity(text.len());
    let mut rest = text;
    while let Some(start) = rest.find(['?', '&', ';', '#']) {
        shown.push_str(&rest[..=start]);
        rest = &rest[start + 1..];
        let name_len = rest.find(|c: char| "=?&;#".contains(c) || c.is_whitespace()).unwrap_or(rest.len());
        let (name, after) = rest.split_at(name_len);
        let Some(after) = after.strip_prefix('=') else { continue };
        let lower_case = name.to_ascii_lowercase();
        // The value may be a percent-encoded URL with user information.
        let has_user = || after.split(['?', '&', ';', '#', ' ']).next().is_some_and(|it| it.contains("%40"));
        if SECRET_WORDS.iter().any(|word| lower_case.contains(word)) || has_user() {
            shown.extend([name, "=", HIDDEN]);
            rest = after.trim_start_matches(|c: char| c != '&' && !c.is_whitespace());
        }
    }
    shown + rest
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Config, DynamicBrokerConfigs, describe_broker, describe_default_broker};

    #[test]
    fn credentials_are_hidden_and_the_rest_is_kept() {
        for (text, shown) in [
            ("https://me:hush@idp:8443/keys", "https://[hidden]@idp:8443/keys"),
            ("https://hush@idp", "https://[hidden]@idp"),
            ("s3://KEY:hu/s+h@bucket/prefix", "s3://[hidden]@bucket/prefix"),
            ("https://me:1h@u?s#h@idp/keys", "https://[hidden]@idp/keys"),
            ("url = http://me:hu sh@idp: invalid", "url = http://[hidden]@idp: invalid"),
            ("http://a:hush@one,http://b:hush@two", "http://[hidden]@one,http://[hidden]@two"),
            ("https://idp/k?sv=1&sig=hu%2Fsh=&p=é", "https://idp/k?sv=1&sig=[hidden]&p=é"),
            ("https://idp?X-Amz-Signature=hush failed", "https://idp?X-Amz-Signature=[hidden] failed"),
            ("https://idp/#access_token=hush", "https://idp/#access_token=[hidden]"),
            ("s3://b?endpoint=https://k:hush@s3&region=r", "s3://b?endpoint=https://[hidden]@s3&region=r"),
            ("s3://b?endpoint=https%3A%2F%2Fk%3Ahush%40s3", "s3://b?endpoint=[hidden]"),
        ] {
            assert_eq!(redact_urls(text), shown);
            assert_eq!(redact_urls(shown), shown);
        }
    }

    #[test]
    fn text_without_credentials_is_unchanged() {
        for text in [
            "1@a:9093,2@b:9093",
            "A://:9092,B://[::1]:9093 differs from 1@a:9093",
            "file:///run/a@b/keys.json",
            "s3://b/p?region=r&endpoint=http://s3:9000&allow_http=true&virtual_hosted_style=false&read_only=true",
            "://?&=",
        ] {
            assert_eq!(redact_urls(text), text);
        }
    }

    #[test]
    fn described_configs_hide_url_credentials() {
        const URL: &str = "https://me:hush@idp/keys?token=hush";
        let global = ("sasl.oauthbearer.jwks.endpoint.url", URL);
        let of_listener = ("listener.name.a.oauthbearer.sasl.oauthbearer.token.endpoint.url", URL);
        let config = Config::from_pairs(&[global, of_listener]).unwrap();
        let layer = || [global, of_listener].into_iter().collect();
        let dynamic = DynamicBrokerConfigs { broker: layer(), cluster_default: layer() };
        for rows in [describe_broker(&config, &dynamic), describe_default_broker(&dynamic)] {
            assert!(!format!("{rows:?}").contains("hush"));
            let shown = Some("https://[hidden]@idp/keys?token=[hidden]");
            assert_eq!(rows.iter().filter(|row| row.value.as_deref() == shown).count(), 2);
        }
    }

    #[test]
    fn configuration_errors_hide_url_credentials() {
        for setting in [
            ("ottla.remote.storage", "ftp://me:hush@bucket"),
            ("ottla.remote.storage", "\"s3://me:hush@bucket\""),
            ("num.partitions", "https://idp?token=hush"),
        ] {
            let errors = Config::from_pairs(&[("remote.log.storage.system.enable", "true"), setting]);
            let errors = errors.unwrap_err().to_string();
            assert!(errors.contains("[hidden]") && !errors.contains("hush"), "{errors}");
        }
    }
}
