//! Kerberos principals, and the reasons why a ticket is refused.

mod java_pattern;
mod rules;

pub use rules::{KerberosRules, RuleError};

/// The class of the JAAS login module for GSSAPI.
pub const LOGIN_MODULE: &str = "com.sun.security.auth.module.Krb5LoginModule";

/// The reason why a GSSAPI exchange failed, with the likely fix.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, thiserror::Error)]
pub enum KerberosFault {
    #[error("the clocks differ too much; synchronize the client, the broker and the KDC")]
    ClockSkew,
    #[error("the ticket has expired; the client must obtain a new one, for example with kinit")]
    Expired,
    #[error(
        "the keytab has no key with the ticket's version (kvno) and encryption type; install the current \
         keytab, or have the client obtain a new ticket if its ticket is older"
    )]
    MissingKey,
    #[error("the keytab's key does not decrypt the ticket; export the keytab from the KDC again")]
    WrongKey,
    #[error(
        "the ticket is for another service or host name; the client's sasl.kerberos.service.name and the \
         host that it connects to must match this listener's principal"
    )]
    WrongPrincipal,
    #[error("the token has been used before; if this repeats, someone may be replaying captured traffic")]
    Replay,
    #[error(
        "this broker cannot read its key or write its replay cache; check the keytab and its permissions"
    )]
    Unavailable,
    #[error("no rule in sasl.kerberos.principal.to.local.rules maps the principal to a name without / or @")]
    NoRule,
    #[error("anonymous tickets are not accepted")]
    Anonymous,
    #[error("the client requires a SASL security layer; use SASL_SSL for encryption")]
    SecurityLayer,
    #[error("the GSSAPI token is invalid")]
    Invalid,
}
