//! Finds the dynamic broker settings that are never read, or that await a restart. Brokers store any key, as Kafka does.

use crate::describe::listener_key;
use crate::dynamic::DynamicBrokerConfigs;
use crate::key::Applies;
use crate::keys;

/// A reason for which no broker reads a key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum UnreadKey {
    /// It is a key of topics, groups or client metrics, perhaps with a broker key for its default.
    OfOtherResource {
        kind: &'static str,
        default: Option<&'static str>,
    },
    /// The listener's name must be in lower case.
    Capitals,
    Unknown,
}

impl UnreadKey {
    #[must_use]
    pub fn of(name: &str) -> Option<Self> {
        if keys::broker_key(name).is_some() {
            return None;
        }
        if listener_key(name).is_some() {
            return name.contains(char::is_uppercase).then_some(Self::Capitals);
        }
        let owners = [
            ("topic", keys::topic_key(name)),
            ("group", keys::group_key(name)),
            ("client-metrics", keys::client_metrics_key(name)),
        ];
        let owner = owners
            .into_iter()
            .find_map(|(kind, key)| Some(Self::OfOtherResource { kind, default: key?.broker_key }));
        Some(owner.unwrap_or(Self::Unknown))
    }
}

/// Formats the rest of a sentence whose subject is the key, such as "is not a key that ottla knows".
impl std::fmt::Display for UnreadKey {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::OfOtherResource { kind, default } => {
                write!(f, "is not a setting of brokers; set it on {kind}:NAME")?;
                default.map_or(Ok(()), |default| write!(f, ", or set {default} as the brokers' default"))
            }
            Self::Capitals => f.write_str("has no effect; write the listener's name in lower case"),
            Self::Unknown => f.write_str("is not a key that ottla knows"),
        }
    }
}

/// Returns the keys that are read only at startup, and whose value has changed since.
#[must_use]
pub fn awaiting_restart<'a>(
    at_start: &'a DynamicBrokerConfigs,
    current: &'a DynamicBrokerConfigs,
) -> Vec<&'a str> {
    let layers = [at_start, current].into_iter().flat_map(|it| [&it.broker, &it.cluster_default]);
    let mut names: Vec<&str> = layers.flat_map(|layer| layer.iter().map(|(name, _)| name)).collect();
    names.retain(|name| {
        let key = keys::broker_key(name).or_else(|| listener_key(name));
        let [old, new] =
            [at_start, current].map(|it| it.broker.get(name).or_else(|| it.cluster_default.get(name)));
        old != new
            && key.is_some_and(|key| key.applies == Applies::AfterRestart)
            && UnreadKey::of(name).is_none()
    });
    names.sort_unstable();
    names.dedup();
    names
}
