//! The identity of a client.

use std::cmp::Ordering;
use std::collections::BTreeSet;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::str::FromStr;
use std::sync::{Arc, LazyLock};

use bytes::Bytes;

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
    /// Whether the client authenticated with a SCRAM password, so that its delegation tokens end with that user. `None` if the
    /// information comes from release 0.5. Ignored in comparisons.
    pub scram_authenticated: Option<bool>,
    /// The groups that the client's token lists, sorted. Ignored in comparisons, so equal principals can have different permissions.
    pub groups: Arc<[Principal]>,
}

impl Principal {
    /// The principal type of users.
    pub const USER: &str = "User";
    /// The principal type of an identity provider's groups.
    pub const GROUP: &str = "Group";
    /// The principal type of roles, whose members are users and groups.
    pub const ROLE: &str = "Role";

    #[must_use]
    pub fn user(name: &str) -> Self {
        Self::new(Self::USER, name)
    }

    #[must_use]
    pub fn new(kind: &str, name: &str) -> Self {
        Self {
            kind: Arc::from(kind),
            name: Arc::from(name),
            token_authenticated: false,
            scram_authenticated: Some(false),
            groups: Arc::default(),
        }
    }

    /// Returns this principal as a member of the groups with these names.
    #[must_use]
    pub fn with_groups(self, names: &[impl AsRef<str>]) -> Self {
        let kind: Arc<str> = Arc::from(Self::GROUP);
        let group = |name: &str| Self {
            kind: Arc::clone(&kind),
            name: name.into(),
            token_authenticated: false,
            scram_authenticated: Some(false),
            groups: Arc::default(),
        };
        let sorted: BTreeSet<&str> = names.iter().map(AsRef::as_ref).collect();
        Self { groups: sorted.into_iter().map(group).collect(), ..self }
    }

    #[must_use]
    pub fn is_member_of(&self, group: &Self) -> bool {
        *group.kind == *Self::GROUP && self.groups.binary_search_by(|own| own.name.cmp(&group.name)).is_ok()
    }

    /// Returns whether this is a group or a role.
    #[must_use]
    pub fn has_members(&self) -> bool {
        matches!(&*self.kind, Self::GROUP | Self::ROLE)
    }

    /// Returns whether this is `Group:*` or `Role:*`, which look like wildcards but are none.
    #[must_use]
    pub fn is_false_wildcard(&self) -> bool {
        self.has_members() && *self.name == *"*"
    }

    /// Returns the groups' names as a JSON array, for a request that is forwarded to another node. Returns `None` if there are none.
    #[must_use]
    pub fn encode_groups(&self) -> Option<Bytes> {
        let names: Vec<&str> = self.groups.iter().map(|group| &*group.name).collect();
        (!names.is_empty()).then(|| serde_json::Value::from(names).to_string().into())
    }

    /// Adds the groups that [`Self::encode_groups`] returned. Returns `None` if they are malformed.
    #[must_use]
    pub fn with_encoded_groups(self, encoded: Option<&[u8]>) -> Option<Self> {
        let Some(encoded) = encoded else { return Some(self) };
        Some(self.with_groups(&serde_json::from_slice::<Vec<String>>(encoded).ok()?))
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
