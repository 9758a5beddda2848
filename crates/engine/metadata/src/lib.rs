//! Cluster metadata: the records that describe changes, and the image that results from applying them.
//!
//! Pure: no I/O, no clock. A [`MetadataImage`] changes only through [`MetadataImage::apply`], whether on the
//! active controller, on any other broker or during a restart.

mod delta;
mod difference;
mod features;
mod image;
mod metadata_version;
mod record;
mod replay;

pub use config_resource::{ConfigImage, ConfigResource, ConfigResourceKind};
pub use delta::{MetadataDelta, TopicDelta};
pub use features::{
    FEATURES, Feature, FeatureLevels, KRAFT_VERSION, feature, initial_levels, supported_features,
};
pub use image::acl::record as acl_record;
pub use image::broker::{
    BrokerImage, Endpoint, FeatureRange, is_restored_incarnation, read_topic_defaults,
    restored_incarnation_id, write_topic_defaults,
};
pub use image::client_quota::{QuotaEntity, QuotaValues};
pub use image::cluster_defaults::{MinIsrMode, cluster_defaults_record};
pub use image::completeness::{Awaited, Completeness};
pub use image::delegation_token::DelegationToken;
pub use image::deleted_topic::{
    DeletedTopic, crash_in_deleted_topics, distrust_in_deleted_topics, forget_topics, remove_topic,
};
pub use image::feature_level::{has_level, level_feature};
pub use image::governance::{holds_governance, member_record, tenant_record};
pub use image::mirror::{
    Mirror, MirrorKey, MirrorPhase, MirrorStep, MirrorTopic, ProducerIdSwap, Promotion, StopPoint,
};
pub use image::move_terms::{MoveReason, MoveTerms};
pub use image::node_state::{NodeState, node_state_record};
pub use image::purged_topics::PurgedTopics;
pub use image::records::{topic_config_records, topic_records};
pub use image::restored_brokers::{copied_data_feature, restored_brokers_record};
pub use image::scram::ScramCredential;
pub use image::table::{ColumnFlaw, LOCAL_TABLES_DIR, TableState, TableTotals};
pub use image::topic::{LeaderRecoveryState, PartitionImage, TopicImage, effective_min_isr};
pub use image::{
    ELIGIBLE_LEADER_REPLICAS_VERSION, GROUP_VERSION, METADATA_VERSION, MetadataImage, PRODUCER_ID_BLOCK_SIZE,
    SHARE_VERSION, STREAMS_VERSION, TRANSACTION_VERSION,
};
pub use log_config::MinIsr;
pub use metadata_version::MetadataVersion;
pub use record::{MetadataRecord, RecordError};
pub use replay::ReplayError;
