//! Commands for maintenance, decommission and self-balancing. The `self-balancing` crate plans the moves and calls these.

use std::collections::BTreeSet;

use model::{ApiError, BrokerId};

use super::Controller;
use crate::commands::change_node_state::{self, NodeChange};
use crate::commands::move_replicas::{self, PlannedMove};
use crate::commands::{finish_decommission, raise_internal_topics};
use crate::voters::Voter;

impl Controller {
    /// Starts or ends the maintenance or decommission of all of these nodes, or of none. It does not check that the replicas of a
    /// decommissioned broker fit elsewhere.
    ///
    /// # Errors
    /// BROKER_ID_NOT_REGISTERED, INVALID_REQUEST; or the records could not be committed.
    pub async fn change_nodes(
        &self,
        change: NodeChange,
        ids: &BTreeSet<BrokerId>,
        validate_only: bool,
    ) -> Result<(), ApiError> {
        let decided = self.handover_command(|image| {
            let now = (self.options.clock)();
            let mut decision =
                change_node_state::decide(image, self.rules(), &self.voters(), now, change, ids);
            if validate_only {
                decision.records.clear();
            }
            decision
        });
        decided.await?
    }

    /// Starts the moves that are still valid, and returns their number. `default_rate` is their throttle in bytes per second, unless a
    /// decommission has its own.
    ///
    /// # Errors
    /// The records could not be committed.
    pub async fn start_moves(&self, moves: &[PlannedMove], default_rate: i64) -> Result<usize, ApiError> {
        self.handover_command(|image| move_replicas::start(image, self.rules(), moves, default_rate)).await
    }

    /// Abandons the controller's own moves that cannot finish, such as those to a `lost` broker, including the growth of internal topics. Returns
    /// their number, and updates the throttles of the others.
    ///
    /// # Errors
    /// The records could not be committed.
    pub async fn supervise_moves(
        &self,
        lost: &BTreeSet<BrokerId>,
        default_rate: i64,
    ) -> Result<usize, ApiError> {
        let internal = &self.options.duties.internal_topics;
        let dropped = self.command(|image| {
            raise_internal_topics::drop_additions(image, self.rules(), internal, |id| lost.contains(&id))
        });
        let dropped = dropped.await?;
        let abandoned =
            self.command(|image| move_replicas::supervise(image, self.rules(), lost, default_rate));
        Ok(dropped + abandoned.await?)
    }

    /// Unregisters the decommissioning nodes that have no replicas left, and returns them. They may still be voters.
    ///
    /// # Errors
    /// The records could not be committed.
    pub async fn finish_decommissions(&self) -> Result<Vec<BrokerId>, ApiError> {
        let now = (self.options.clock)();
        self.command(|image| finish_decommission::decide(image, self.rules(), &self.voters(), now)).await
    }

    /// Returns the decommissioned nodes whose votes have yet to be removed.
    #[must_use]
    pub fn decommissioned_voters(&self) -> Vec<Voter> {
        let (image, mut voters) = (self.image(), self.voters());
        voters.retain(|voter| image.is_decommissioned(voter.id, &[voter.directory_id]));
        voters
    }
}
