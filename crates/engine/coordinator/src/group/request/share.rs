//! Messages about share partition states between the shard and the server, which calls the share
//! coordinators.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use model::{ApiError, Offset, Uuid};
use protocol::messages::share_group_heartbeat::ShareGroupHeartbeatResponse;

use crate::group::assignor::Partitions;

/// The result of a share group heartbeat.
#[derive(Clone, Debug, PartialEq)]
pub struct ShareHeartbeat {
    pub response: ShareGroupHeartbeatResponse,
    /// States to initialise after the response has been sent.
    pub initialize: Option<Box<InitializeStates>>,
}

/// States that the group needs initialised. The outcome is reported with [`ShareStatesRequest::Initialized`].
#[derive(Clone, Debug, PartialEq)]
pub struct InitializeStates {
    pub group_id: Arc<str>,
    pub state_epoch: i32,
    pub partitions: Vec<StateToInitialize>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StateToInitialize {
    pub topic_id: Uuid,
    pub partition: i32,
    /// `None` leaves the start offset to the partition's leader.
    pub start_offset: Option<Offset>,
}

/// States to delete. Completion is reported with [`ShareStatesRequest::Deleted`].
#[derive(Clone, Debug, PartialEq)]
pub struct DeleteStates {
    pub group_id: Arc<str>,
    pub partitions: Partitions,
    /// Requested topics for which the group has no state.
    pub unknown: Vec<Uuid>,
}

#[derive(Clone, Debug, PartialEq)]
pub enum ShareStatesRequest {
    /// The outcome of [`InitializeStates`].
    Initialized { initialized: Partitions, failed: Partitions },
    /// AlterShareGroupOffsets: sets the start offsets of an empty group. The partitions must exist.
    Alter(BTreeMap<Uuid, BTreeMap<i32, Offset>>),
    /// DeleteShareGroupOffsets: deletes an empty group's state for these topics.
    Delete(Vec<Uuid>),
    /// The outcome of [`DeleteStates`]: the topics that have no state left.
    Deleted(Vec<Uuid>),
    /// Workers that are not members take jobs of these topics. Creates the group, and asks for the states that it lacks.
    Attend(BTreeSet<Arc<str>>),
    /// Lists the partitions that have a state.
    List,
}

#[derive(Clone, Debug, PartialEq)]
pub enum ShareStatesResponse {
    /// Response to Initialized and Deleted.
    Done,
    Initialize(Result<InitializeStates, ApiError>),
    Delete(Result<DeleteStates, ApiError>),
    /// Response to List. Empty if the group does not exist.
    Partitions(Partitions),
}
