//! The second half of startup: the node joins its cluster and is assembled.

use std::sync::Arc;

use config::{BROKER, Config, keys};
use controller::BrokerRegistration;
use membership::registration::register;
use model::{BrokerEpoch, BrokerId};
use network::compute::ComputePool;
use node::controller_channel::ControllerChannel;
use node::duties::Duties;
use node::end_offsets::EndOffsets;
use node::response_memory::ResponseMemory;
use node::{Node, Settings};
use storage::fs::serving::run_blocking;
use storage::log_manager::LogManager;
use supervisor::Supervisor;

use super::StartError;
use super::components::NodeComponents;
use super::listening::BoundSocket;
use super::runtimes::usable_cores;
use crate::broker::Broker;
use crate::dispatch::InProcess;
use crate::services::Services;

/// Registers the broker once there is an active controller, and assembles the node. A controller-only node
/// does not register, nor does a decommissioned broker.
pub(super) async fn join(
    components: NodeComponents,
    listeners: &[BoundSocket],
) -> Result<Arc<Broker>, StartError> {
    let NodeComponents { config, log_manager, live, replicas, controller, publisher, .. } = components;
    let node_id = BrokerId(config.node_id());
    let channel =
        Arc::new(ControllerChannel::new(node_id, Arc::clone(&controller), live.peers.controllers.clone()));
    let registration = config.has_role(BROKER).then(|| registration(&config, listeners, &log_manager));
    let broker_epoch = match &registration {
        Some(own) => register(&config, &controller, &channel, own).await.map_err(StartError::Registration)?,
        None => None,
    };
    // Until then, a restart must find the directories marked as copies again.
    controller.vote_regained().await;
    let retention_time = run_blocking(|| node::retention_time::RetentionTime::resume(&log_manager));
    run_blocking(|| log_manager.clear_restored());
    controller.go_live();
    log_manager.check_duplicates()?;
    let node = Arc::new(Node {
        node_id,
        registration,
        registered_epoch: broker_epoch.map_or(-1, |epoch| epoch.0).into(),
        settings: Settings::of(&config),
        compute: ComputePool::new(usable_cores(&config)),
        config,
        authorization: components.authorization,
        end_offsets: EndOffsets::new(&live, &replicas),
        retention_time,
        job_holds: Arc::default(),
        restored_logs: node::restored_logs::RestoredLogs::default(),
        tables: node::table_topics::TableService::default(),
        live,
        log_manager,
        replicas,
        reader: Arc::default(),
        controller,
        controller_channel: channel,
        response_memory: ResponseMemory::new(components.connections.budget()),
        connections: components.connections,
        metrics: components.metrics,
        duties: Duties::default(),
        failures: Arc::default(),
        shutdown: components.shutdown,
        supervisor: Supervisor::current(),
    });
    let services = Services::new(&node, &publisher.services).map_err(StartError::Failed)?;
    publisher.attach(&services.all, node.is_broker());
    let broker = Broker::new(node, services);
    broker.node.controller_channel.attach(Box::new(InProcess(Arc::downgrade(&broker))));
    Ok(broker)
}

fn registration(config: &Config, listeners: &[BoundSocket], log_manager: &LogManager) -> BrokerRegistration {
    // A dedicated controller probes the first endpoint, and other brokers accept this one on that listener.
    let inter_broker = config.inter_broker_listener_name();
    let mut endpoints: Vec<_> = listeners.iter().map(|bound| bound.endpoint.clone()).collect();
    endpoints.sort_by_key(|endpoint| !endpoint.listener_name.eq_ignore_ascii_case(&inter_broker));
    let is_copy =
        log_manager.dirs().iter().chain(log_manager.metadata_dir()).any(|it| it.has_copied_metadata());
    BrokerRegistration {
        id: BrokerId(config.node_id()),
        incarnation_id: if log_manager.is_restored() {
            metadata::restored_incarnation_id(model::Uuid::generate(rand::random))
        } else {
            model::Uuid::generate(rand::random)
        },
        endpoints,
        features: [
            metadata::supported_features(config.feature_levels()),
            vec![metadata::level_feature()],
            is_copy.then(metadata::copied_data_feature).into_iter().collect(),
        ]
        .concat(),
        rack: config.get_optional_str(keys::BROKER_RACK).map(Arc::from),
        log_dirs: log_manager.dirs().iter().filter(|dir| !dir.is_offline()).map(|dir| dir.id()).collect(),
        previous_epoch: log_manager.previous_broker_epoch().map(BrokerEpoch),
        // The broker shares the controller's metadata, so it need not catch up first.
        is_fenced: false,
        // The controller applies the dynamic settings to these values itself.
        topic_defaults: admin::config_rules::registered_settings(config),
        flush_messages: Some(
            config.get_dynamic_long(
                &config::DynamicBrokerConfigs::default(),
                keys::LOG_FLUSH_INTERVAL_MESSAGES,
            ),
        ),
    }
}
