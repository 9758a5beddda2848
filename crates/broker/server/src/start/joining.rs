//! The second half of startup: the node joins its cluster and is assembled.

use std::sync::{Arc, OnceLock};

use controller::{BrokerRegistration, restored_incarnation_id};
use model::{BrokerEpoch, BrokerId};
use network::compute::ComputePool;
use network::file_work;
use replication::ReplicaManager;
use storage::fs::serving::elsewhere;
use storage::log_manager::LogManager;
use tokio::sync::{Semaphore, watch};

use super::StartError;
use super::listening::Bound;
use super::opened::Opened;
use super::runtimes::cores;
use crate::broker::controller_channel::ControllerChannel;
use crate::broker::dead_letters::DeadLetters;
use crate::broker::end_offsets::EndOffsets;
use crate::broker::gone_brokers::GoneBrokers;
use crate::broker::log_cleaner::LogCleaning;
use crate::broker::log_life::known_log;
use crate::broker::registering::register;
use crate::broker::replica_mover::ReplicaMover;
use crate::broker::response_memory::ResponseMemory;
use crate::broker::share_group_states::Initializing;
use crate::broker::share_states::ShareStates;
use crate::broker::streams_topics::StreamsTopics;
use crate::broker::tiering::{self, Tiering};
use crate::broker::{Broker, Settings};
use crate::clock;
use crate::config::{BROKER, Config, keys};
use crate::dispatch::InProcess;
use crate::fetch_session::FetchSessionCache;

/// Registers the broker once there is an active controller, and assembles the node. A controller-only node
/// does not register.
pub(super) async fn join(opened: Opened, listeners: &[Bound]) -> Result<Arc<Broker>, StartError> {
    let Opened { config, log_manager, live, replicas, groups, transactions, controller, .. } = opened;
    let share_coordinator = opened.share_coordinator;
    let node_id = BrokerId(config.node_id());
    let channel =
        Arc::new(ControllerChannel::new(node_id, Arc::clone(&controller), live.peers.controllers.clone()));
    let broker_epoch = if config.has_role(BROKER) {
        let registration = registration(&config, listeners, &log_manager);
        register(&config, &controller, &channel, registration).await.map_err(StartError::Registration)?
    } else {
        BrokerEpoch(-1)
    };
    elsewhere(|| log_manager.clear_restored());
    controller.go_live();
    if config.has_role(BROKER) {
        opened.fetchers.start(broker_epoch);
        recover_in_background(&config, &replicas, &log_manager);
        groups.elect(&live.image());
        transactions.elect(&live.image());
        share_coordinator.elect(&live.image());
    }
    let slots = usize::try_from(config.get_int(keys::MAX_INCREMENTAL_FETCH_SESSION_CACHE_SLOTS)).unwrap_or(0);
    let shutdown = opened.shutdown;
    let log_cleaning = LogCleaning::new(&config, &live, &replicas, &log_manager, shutdown.clone());
    let share_states =
        ShareStates::new(&config, Arc::clone(&share_coordinator), Arc::clone(&live), Arc::clone(&channel));
    let dead_letters = DeadLetters::new(Arc::clone(&live), Arc::clone(&replicas), Arc::clone(&channel));
    let broker = Arc::new(Broker {
        node_id,
        broker_epoch,
        authorization: opened.authorization,
        settings: Settings::of(&config),
        end_offsets: EndOffsets::new(&live),
        config,
        live,
        log_manager,
        replicas,
        controller,
        controller_channel: channel,
        fetch_sessions: FetchSessionCache::new(slots, opened.connections.budget()),
        response_memory: ResponseMemory::new(opened.connections.budget()),
        connections: opened.connections,
        compute: ComputePool::new(cores()),
        groups,
        log_cleaning,
        transactions,
        share_coordinator,
        share_states: Arc::new(share_states),
        dead_letters: Arc::new(dead_letters),
        share_partitions: opened.share_partitions,
        streams_topics: StreamsTopics::default(),
        initializing: Initializing::default(),
        metrics: opened.metrics,
        lifecycle: opened.lifecycle,
        gone_brokers: GoneBrokers::default(),
        fetchers: opened.fetchers,
        producer_ids: opened.producer_ids,
        mover: ReplicaMover::default(),
        refilling: Semaphore::new(1),
        tiering: OnceLock::new(),
        shutdown,
        failure: watch::Sender::default(),
    });
    broker.controller_channel.attach(Box::new(InProcess(Arc::downgrade(&broker))));
    if broker.is_broker() {
        let missed = tiering::missed_by(&broker.config, &broker.image());
        missed.map_or_else(|| Tiering::start(&broker), Err).map_err(StartError::Failed)?;
    }
    Ok(broker)
}

fn registration(config: &Config, listeners: &[Bound], log_manager: &LogManager) -> BrokerRegistration {
    BrokerRegistration {
        id: BrokerId(config.node_id()),
        incarnation_id: if log_manager.is_restored() {
            restored_incarnation_id(random_id())
        } else {
            random_id()
        },
        endpoints: listeners.iter().map(|bound| bound.endpoint.clone()).collect(),
        features: metadata::supported_features(config.feature_levels()),
        rack: config.get_optional_str(keys::BROKER_RACK).map(Arc::from),
        log_dirs: log_manager.dirs().iter().filter(|dir| !dir.is_offline()).map(|dir| dir.id()).collect(),
        previous_epoch: log_manager.previous_broker_epoch().map(BrokerEpoch),
        // The broker shares the controller's metadata, so it need not catch up first.
        is_fenced: false,
    }
}

/// After an unclean shutdown, opens and thereby recovers every log that has files, before it is requested. A
/// request that arrives meanwhile waits only for its own log.
fn recover_in_background(config: &Config, replicas: &Arc<ReplicaManager>, log_manager: &Arc<LogManager>) {
    if log_manager.dirs().iter().all(|dir| dir.is_offline() || dir.was_clean()) {
        return;
    }
    let threads = usize::try_from(config.get_int(keys::NUM_RECOVERY_THREADS_PER_DATA_DIR)).unwrap_or(1);
    let (replicas, log_manager) = (Arc::clone(replicas), Arc::clone(log_manager));
    let recover = move || {
        let known = |id: &model::TopicPartition| known_log(&replicas, id);
        let reports = log_manager.recover(threads, &known, clock::now());
        let bytes_checked: u64 = reports.iter().map(|(_, report)| report.bytes_checked).sum();
        let bytes_cut: u64 = reports.iter().map(|(_, report)| report.bytes_cut).sum();
        if !reports.is_empty() {
            // A log that a request opens first is recovered there and not counted. `bytes_cut` includes preallocated space.
            tracing::info!(
                logs = reports.len(),
                bytes_checked,
                bytes_cut,
                "logs recovered in the background"
            );
        }
    };
    file_work::begin(recover);
}

fn random_id() -> model::Uuid {
    loop {
        if let Some(id) = model::Uuid::from_random(rand::random()) {
            return id;
        }
    }
}
