//! Decides cluster state.
//!
//! A command derives records from the current image. The metadata quorum (`raft`) commits them, and they are
//! replayed into the next image and published before the command returns.

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "tests may spawn without a supervisor"))]

mod adoption;
mod bootstrap;
mod commands;
mod config_operation;
mod config_rules;
mod configured_voters;
mod controller;
mod decision;
mod drains;
mod export;
mod fencing;
mod handovers;
mod join_marker;
mod kafka_entry;
mod limits;
mod log_survey;
mod measured;
mod node;
mod partition_change;
mod placement;
mod published;
mod quorum;
mod raft;
mod replica_evidence;
mod rewind;
mod tenant_rules;
#[cfg(test)]
mod test_rules;
mod topic_layers;
mod topic_rules;
mod voters;

pub use adoption::{Adopted, AdoptionError, FormerKafkaNode, Survey};
pub use bootstrap::write_first_records;
pub use commands::alter_client_quotas::{CLIENT_ID, IP, QuotaAlteration, USER};
pub use commands::alter_configs::{ConfigChange, ConfigOperation};
pub use commands::alter_partition::{IsrChange, IsrChanged};
pub use commands::alter_scram_credentials::ScramAlteration;
pub use commands::assign_replicas_to_dirs::DirectoryAssignment;
pub use commands::automatic_min_isr::for_elections as min_isr_for_elections;
pub use commands::change_delegation_token::TokenChange;
pub use commands::change_node_state::NodeChange;
pub use commands::create_delegation_token::{NewDelegationToken, TokenLifetimes};
pub use commands::create_partitions::MorePartitions;
pub use commands::create_topics::{CreatedTopic, NewTopic};
pub use commands::delete_acls::DeletedAcls;
pub use commands::edit_mirrors::MirrorEdits;
pub use commands::elect_leaders::ElectionType;
pub use commands::move_replicas::PlannedMove;
pub use commands::owner_scope::TenantOwner;
pub use commands::raise_internal_topics::{InternalTopic, without_leaving_additions};
pub use commands::reassign_partitions::{Reassignment, requested_throttle};
pub use commands::register_broker::BrokerRegistration;
pub use commands::update_features::{FeatureUpdate, UpgradeType};
pub use config_rules::ConfigRules;
pub use configured_voters::VoterMismatch;
pub use controller::{
    Controller, ControllerError, ControllerOptions, DutyOptions, FetchSnapshotError, FetchedMetadata,
    HeartbeatReply, NewestSnapshot, QuorumDescription, ReplicaProgress, SnapshotChunk, SnapshotFetch,
    UNDELETE_STEP_DELAY_MS,
};
pub use drains::PartitionId;
pub use export::{Compatibility, ExportError, MetadataExport};
pub use fencing::BrokerHeartbeat;
pub use join_marker::{JOIN_MARKER, write_join_marker};
pub use limits::ENTRIES_MAX;
pub use log_survey::{RemoteEnd, with_log_start, with_remote_end};
pub use measured::{ControllerStats, RecentDurations};
pub use placement::{accepts_replicas, automatic_replication_factor};
pub use published::ImagePublisher;
pub use quorum::{
    BoxFuture, NoTransport, QuorumConnection, QuorumOptions, QuorumOrigin, QuorumTransport, QuorumUnreachable,
};
pub use raft::{ConnectFailure, QuorumRecovery, SnapshotId, SnapshotOptions, write_first_voters};
pub use tenant_rules::TenantRules;
pub use topic_layers::TopicLayers;
pub use topic_rules::TopicRules;
pub use voters::{Voter, VoterListener, VoterRequest, next_voter_request};
