//! Nodes that an operator has taken out of normal service.
//!
//! ```text
//! in service ──▶ maintenance ──▶ in service
//!            ──▶ decommissioning ──▶ decommissioned ──▶ in service (cancelled, or the id returns with a new disk)
//! ```
//!
//! The states are configs of a broker resource whose name is not a node id, so no client can read or change them as configs. Unlike
//! a tagged field, a config outlives the broker's registration.

use model::{BrokerId, Millis, Uuid};
use protocol::records::metadata::config_record::ConfigRecord;

use super::MetadataImage;
use crate::MetadataRecord;
use config_resource::{ConfigResource, ConfigResourceKind};

const RESOURCE_NAME: &str = "ottla.node.states";

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NodeState {
    /// The broker leads a partition only if no other replica can.
    Maintenance { since: Millis },
    /// The broker leads only if no other replica can, and gets no new replicas. The controller moves its replicas away.
    Decommissioning {
        since: Millis,
        replicas_at_start: usize,
        /// Rate limit of the moves. `None` follows `ottla.balance.throttle.bytes.per.second`.
        bytes_per_second: Option<i64>,
    },
    /// A process with one of these directories may neither register nor vote.
    Decommissioned { since: Millis, directories: Vec<Uuid> },
}

impl NodeState {
    /// Returns the resource whose configs hold all states.
    #[must_use]
    pub fn resource() -> ConfigResource {
        ConfigResource::new(ConfigResourceKind::Broker, RESOURCE_NAME)
    }

    /// Returns the state's name and values, separated by spaces.
    fn to_text(&self) -> String {
        match self {
            Self::Maintenance { since } => format!("maintenance {}", since.0),
            Self::Decommissioning { since, replicas_at_start, bytes_per_second } => {
                format!("decommissioning {} {replicas_at_start} {}", since.0, bytes_per_second.unwrap_or(-1))
            }
            Self::Decommissioned { since, directories } => {
                let start = format!("decommissioned {}", since.0);
                directories.iter().fold(start, |text, directory| format!("{text} {directory}"))
            }
        }
    }

    /// Returns `None` for a state that a later release has added.
    fn parse(text: &str) -> Option<Self> {
        let mut words = text.split(' ');
        let (name, since) = (words.next()?, Millis(words.next()?.parse().ok()?));
        match name {
            "maintenance" => Some(Self::Maintenance { since }),
            "decommissioning" => Some(Self::Decommissioning {
                since,
                replicas_at_start: words.next()?.parse().ok()?,
                bytes_per_second: words.next()?.parse().ok().filter(|rate| *rate > 0),
            }),
            "decommissioned" => {
                let directories = words.filter_map(|word| word.parse().ok()).collect();
                Some(Self::Decommissioned { since, directories })
            }
            _ => None,
        }
    }
}

/// Builds the record that sets a node's state. `None` returns it to normal service.
#[must_use]
pub fn node_state_record(id: BrokerId, state: Option<&NodeState>) -> MetadataRecord {
    let record = ConfigRecord {
        resource_type: ConfigResourceKind::Broker.id(),
        resource_name: RESOURCE_NAME.into(),
        name: id.to_string().into(),
        value: state.map(|state| state.to_text().into()),
        ..ConfigRecord::default()
    };
    record.into()
}

/// Returns whether the resource holds the nodes' states.
pub(crate) fn holds_node_states(resource: &ConfigResource) -> bool {
    resource.kind == ConfigResourceKind::Broker && &*resource.name == RESOURCE_NAME
}

impl MetadataImage {
    /// Returns a node's state, or `None` if it is in normal service.
    #[must_use]
    pub fn node_state(&self, id: BrokerId) -> Option<&NodeState> {
        self.node_states.get(&id)
    }

    /// Iterates in id order over the nodes that are not in normal service.
    pub fn node_states(&self) -> impl Iterator<Item = (BrokerId, &NodeState)> {
        self.node_states.iter().map(|(id, state)| (*id, state))
    }

    #[must_use]
    pub fn is_in_maintenance(&self, id: BrokerId) -> bool {
        matches!(self.node_state(id), Some(NodeState::Maintenance { .. }))
    }

    #[must_use]
    pub fn is_decommissioning(&self, id: BrokerId) -> bool {
        matches!(self.node_state(id), Some(NodeState::Decommissioning { .. }))
    }

    /// Returns whether the node must have no replicas, because it is being removed or has been.
    #[must_use]
    pub fn is_leaving(&self, id: BrokerId) -> bool {
        match self.node_state(id) {
            Some(NodeState::Decommissioning { .. }) => true,
            // Metadata from before format 5 can have a removed broker registered again.
            Some(NodeState::Decommissioned { .. }) => self.broker(id).is_none(),
            Some(NodeState::Maintenance { .. }) | None => false,
        }
    }

    /// Returns whether the broker leads a partition only if no other replica can.
    #[must_use]
    pub fn avoids_leadership(&self, id: BrokerId) -> bool {
        self.is_in_maintenance(id) || self.is_decommissioning(id)
    }

    /// Returns whether a process with this id and these directories was removed from the cluster. The same id with only new
    /// directories is a new node.
    #[must_use]
    pub fn is_decommissioned(&self, id: BrokerId, own: &[Uuid]) -> bool {
        let Some(NodeState::Decommissioned { directories, .. }) = self.node_state(id) else { return false };
        self.is_leaving(id) && own.iter().any(|directory| directories.contains(directory))
    }

    /// Updates the parsed states after a config record.
    pub(crate) fn index_node_state(&mut self, record: &ConfigRecord) {
        if record.resource_type != ConfigResourceKind::Broker.id() || &*record.resource_name != RESOURCE_NAME
        {
            return;
        }
        let Ok(id) = record.name.parse().map(BrokerId) else { return };
        match record.value.as_deref().and_then(NodeState::parse) {
            Some(state) => self.node_states.insert_mut(id, state),
            None => _ = self.node_states.remove_mut(&id),
        }
    }
}

#[cfg(test)]
mod tests {
    use model::Offset;

    use super::*;

    #[test]
    fn states_survive_a_snapshot_and_leave_nothing_when_removed() {
        let since = Millis(5);
        let states = [
            NodeState::Maintenance { since },
            NodeState::Decommissioning { since, replicas_at_start: 7, bytes_per_second: None },
            NodeState::Decommissioning { since, replicas_at_start: 0, bytes_per_second: Some(i64::MAX) },
            NodeState::Decommissioned { since, directories: vec![Uuid([1; 16]), Uuid([2; 16])] },
        ];
        let ids = || (0..4).map(BrokerId);
        let records: Vec<_> =
            ids().zip(&states).map(|(id, state)| node_state_record(id, Some(state))).collect();
        let (mut image, mut restored) = (MetadataImage::default(), MetadataImage::default());
        image.apply(&records, Offset(1)).unwrap();
        restored.apply(&image.records().collect::<Vec<_>>(), Offset(1)).unwrap();
        assert!(restored.node_states().eq(ids().zip(&states)));
        assert!(restored.is_decommissioned(BrokerId(3), &[Uuid([9; 16]), Uuid([2; 16])]));
        assert!(!restored.is_decommissioned(BrokerId(3), &[Uuid([9; 16])]));

        image.apply(&ids().map(|id| node_state_record(id, None)).collect::<Vec<_>>(), Offset(2)).unwrap();
        assert_eq!((image.node_states().count(), image.records().count()), (0, 0));
    }
}
