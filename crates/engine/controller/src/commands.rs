//! One file per command. Each is a pure function from the image and a request to records and a response.

pub(crate) mod allocate_producer_ids;
pub(crate) mod alter_client_quotas;
pub(crate) mod alter_configs;
pub(crate) mod alter_partition;
pub(crate) mod alter_scram_credentials;
pub(crate) mod assign_replicas_to_dirs;
pub(crate) mod balance_leaders;
mod broker_registration_change;
pub(crate) mod change_delegation_token;
pub(crate) mod change_node_state;
pub(crate) mod controlled_shutdown;
pub(crate) mod cordon_log_dirs;
pub(crate) mod create_acls;
pub(crate) mod create_delegation_token;
pub(crate) mod create_partitions;
pub(crate) mod create_topics;
pub(crate) mod delete_acls;
pub(crate) mod delete_topics;
pub(crate) mod edit_mirrors;
pub(crate) mod elect_leaders;
pub(crate) mod elect_uncleanly;
pub(crate) mod fence_brokers;
pub(crate) mod finish_decommission;
pub(crate) mod full_log_dirs;
mod hand_over;
pub(crate) mod log_dirs_offline;
pub(crate) mod move_replicas;
pub(crate) mod raise_internal_topics;
pub(crate) mod reassign_partitions;
pub(crate) mod register_broker;
pub(crate) mod restored_broker;
#[cfg(test)]
mod tests;
pub(crate) mod undelete_topic;
pub(crate) mod unfence_broker;
pub(crate) mod unregister_broker;
pub(crate) mod update_features;
