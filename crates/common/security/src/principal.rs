//! The identity of a client.

use std::cmp::Ordering;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::str::FromStr;
use std::sync::{Arc, LazyLock};

/// An identity established by a listener and named in ACLs, such as `User:alice`. Only the type and name are
/// compared.
#[derive(Clone, Debug)]
pub struct Principal {
    /// The principal type. It is `User` for every principal built by Kafka's default rules.
    pub kind: Arc<str>,
    pub name: Arc<str>,
    /// Whether the client authenticated with a delegation token, in which case it may not obtain further
    /// tokens. Ignored in comparisons.
    pub token_authenticated: bool,
}

impl Principal {
    /// The principal type of users.
    pub const USER: &str = "User";

    #[must_use]
    pub fn user(name: &str) -> Self {
        Self::new(Self::USER, name)
    }

    #[must_use]
    pub fn new(kind: &str, name: &str) -> Self {
        Self { kind: Arc::from(kind), name: Arc::from(name), token_authenticated: false }
    }

    /// Returns the principal of unauthenticated clients, `User:ANONYMOUS`.
    #[must_use]
    pub fn anonymous() -> Arc<Self> {
        static ANONYMOUS: LazyLock<Arc<Principal>> = LazyLock::new(|| Arc::new(Principal::user("ANONYMOUS")));
        Arc::clone(&ANONYMOUS)
    }
}

impl PartialEq for Principal {
    fn eq(&self, other: &Self) -> bool {
        (&self.kind, &self.name) == (&other.kind, &other.name)
    }
}

impl Eq for Principal {}

impl Hash for Principal {
    fn hash<H: Hasher>(&self, state: &mut H) {
        (&self.kind, &self.name).hash(state);
    }
}

impl PartialOrd for Principal {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Principal {
    fn cmp(&self, other: &Self) -> Ordering {
        (&self.kind, &self.name).cmp(&(&other.kind, &other.name))
    }
}

/// The text has no colon to separate the type from the name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("no colon is present separating the principal type from the principal name")]
pub struct NoPrincipal;

/// Parses text such as `User:alice`. The name may itself contain colons.
impl FromStr for Principal {
    type Err = NoPrincipal;

    fn from_str(text: &str) -> Result<Self, NoPrincipal> {
        let (kind, name) = text.split_once(':').ok_or(NoPrincipal)?;
        Ok(Self::new(kind, name))
    }
}

impl fmt::Display for Principal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.kind, self.name)
    }
}
