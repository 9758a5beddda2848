//! Recognizes the keys that affect security, including undeclared ones.

use super::authorizer::ALLOW_EVERYONE;

/// A key that contains one of these words is about security.
const SECURITY_WORDS: &[&str] = &[
    "acl",
    "acls",
    "audit",
    "auth",
    "authentication",
    "authorization",
    "authorizer",
    "callback",
    "cert",
    "certificate",
    "certs",
    "credentials",
    "delegation",
    "jaas",
    "kerberos",
    "keystore",
    "keytab",
    "krb5",
    "ldap",
    "mtls",
    "oauth",
    "oauthbearer",
    "password",
    "passwords",
    "principal",
    "reauth",
    "sasl",
    "scram",
    "security",
    "ssl",
    "tls",
    "truststore",
    "users",
];

/// Returns whether `key`, which need not be declared, is about security.
pub(super) fn is_security_key(key: &str) -> bool {
    key == ALLOW_EVERYONE
        || key.to_lowercase().split(['.', '_', '-']).any(|word| SECURITY_WORDS.contains(&word))
}
