//! `controller.quorum.voters`: the controllers, as `id@host:port`.

use model::BrokerId;

use super::listeners::split_address;
use super::{CONTROLLER, Config, keys};

/// A controller and its address.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Voter {
    pub id: BrokerId,
    pub host: String,
    pub port: u16,
}

impl Voter {
    pub(super) fn parse(text: &str) -> Option<Self> {
        let (id, address) = text.trim().split_once('@')?;
        let (host, port) = split_address(address)?;
        let id = BrokerId(id.parse().ok()?);
        (!host.is_empty()).then_some(Self { id, host, port })
    }
}

impl Config {
    /// Returns `controller.quorum.voters`, sorted by ID.
    #[must_use]
    pub fn quorum_voters(&self) -> Vec<Voter> {
        let mut voters: Vec<Voter> = self
            .get_list(keys::CONTROLLER_QUORUM_VOTERS)
            .iter()
            .filter_map(|voter| Voter::parse(voter))
            .collect();
        voters.sort_by_key(|voter| voter.id);
        voters
    }

    /// Returns whether this node is one of several controllers in `controller.quorum.voters`.
    #[must_use]
    pub fn is_voter_of_several(&self) -> bool {
        self.has_role(CONTROLLER) && self.quorum_voters().len() > 1
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn voters_parse_as_id_and_address() {
        let voter = |id, host: &str, port| Some(Voter { id: BrokerId(id), host: host.to_owned(), port });
        assert_eq!(Voter::parse("3@kafka-3:9093"), voter(3, "kafka-3", 9093));
        assert_eq!(Voter::parse(" 1@[::1]:9093"), voter(1, "::1", 9093));
        for wrong in ["kafka:9093", "x@kafka:9093", "1@kafka", "1@:9093", "1@kafka:99999"] {
            assert_eq!(Voter::parse(wrong), None, "{wrong}");
        }
    }
}
