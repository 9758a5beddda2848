//! The active controller. It runs one command at a time, which turns the current image into records and then
//! into the next image.
//!
//! Methods that drive the Raft node return a [`BoxFuture`]. The body of an `async fn` is compiled in every
//! crate that awaits it, which here would include most of openraft.

use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use metadata::{
    ConfigResource, ELIGIBLE_LEADER_REPLICAS_VERSION, FeatureLevels, METADATA_VERSION, MetadataImage,
    MetadataRecord,
};
use model::{ApiError, BrokerEpoch, BrokerId, ErrorCode, LeaderEpoch, Millis, Uuid};
use parking_lot::Mutex;
use storage::fs::Fs;
use supervisor::Task;
use timebase::{ClockSteps, Monotonic, Now};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::Instant;

use crate::ImagePublisher;
use crate::bootstrap::first_records;
use crate::commands::alter_configs::{self, ConfigChange, Nodes};
use crate::commands::create_delegation_token::TokenLifetimes;
use crate::commands::create_partitions::{self, MorePartitions};
use crate::commands::create_topics::{self, CreatedTopic, NewTopic};
use crate::commands::{allocate_producer_ids, delete_topics, undelete_topic};
use crate::config_rules::ConfigRules;
use crate::decision::Decision;
use crate::fencing::Sessions;
use crate::limits::{self, CommandSize};
use crate::log_survey::LogSurvey;
use crate::measured::ControllerStats;
use crate::node::Node;
use crate::partition_change::image_with;
use crate::published::Published;
use crate::quorum::{BoxFuture, QuorumOptions};
use crate::raft::{NodeOptions, RaftError, RaftNode, SnapshotOptions, voter_directory};
use crate::rewind::skip_producer_ids;
use crate::tenant_rules::TenantRules;

/// A forward step of the wall clock shortens the time in which a deleted topic can be undeleted only after it has lasted this long,
/// as for log retention.
pub const UNDELETE_STEP_DELAY_MS: i64 = 60 * 60 * 1000;

pub struct ControllerOptions {
    pub node_id: BrokerId,
    pub cluster_id: String,
    pub directory_id: Uuid,
    /// Whether the metadata log directory is a copy, such as a restored backup. See [`Controller::vote_regained`].
    pub is_copy: bool,
    /// An earlier run has left partitions on this node, so it must not found a new cluster by itself.
    pub has_partitions: bool,
    pub quorum: QuorumOptions,
    pub metadata_log_dir: PathBuf,
    pub fs: Arc<dyn Fs>,
    /// The wall clock, for timestamps.
    pub clock: fn() -> Millis,
    /// The monotonic clock, for sessions.
    pub monotonic_clock: fn() -> Monotonic,
    /// Keeps a step of the wall clock from purging deleted topics and delegation tokens early.
    pub clock_steps: Arc<ClockSteps>,
    pub random: fn() -> u128,
    pub num_partitions: i32,
    /// `None` if `default.replication.factor` is not set.
    pub default_replication_factor: Option<i16>,
    pub config_rules: Arc<dyn ConfigRules>,
    pub duties: DutyOptions,
    pub token_lifetimes: TokenLifetimes,
    pub snapshots: SnapshotOptions,
    /// `unstable.feature.versions.enable`
    pub feature_levels: FeatureLevels,
}

impl fmt::Debug for ControllerOptions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ControllerOptions").field("node_id", &self.node_id).finish_non_exhaustive()
    }
}

/// The metadata log cannot be used.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct ControllerError(String);

/// The controller of this process.
pub struct Controller {
    node: Node,
    published: Arc<Published>,
    options: ControllerOptions,
    /// The initial records of a new cluster.
    first_records: Vec<MetadataRecord>,
    /// Serialises commands, so that no other command runs between a decision and the commit of its records.
    command_lock: Arc<Semaphore>,
    /// Ordinary commands queue here first, so that an urgent one waits for at most one of them.
    ordinary_queue: Semaphore,
    /// The broker sessions, with the term of this node's leadership that they belong to.
    sessions: Mutex<Option<(LeaderEpoch, Sessions)>>,
    observers: Observers,
    /// Whether this process has allocated a block of producer ids.
    has_issued_ids: AtomicBool,
    early_topics: Mutex<early_topics::EarlyTopics>,
    pub measured: ControllerStats,
    log_survey: Mutex<LogSurvey>,
    started_at: Monotonic,
}

/// One command's exclusive access to the metadata, from its decision to its commit.
struct Turn {
    permit: OwnedSemaphorePermit,
    began: Instant,
    term: LeaderEpoch,
    /// The image that the command decides against.
    image: Arc<MetadataImage>,
}

impl fmt::Debug for Controller {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Controller").field("node", &self.node).finish_non_exhaustive()
    }
}

impl Controller {
    /// Starts the controller. A single-node quorum is active on return: everything ever committed is in the
    /// image and has been passed to `publisher`. A member of a larger quorum starts contacting the others,
    /// and publishes only after [`Self::go_live`].
    ///
    /// # Errors
    /// The metadata log cannot be read or written, or no leader could be elected.
    pub fn start(
        options: ControllerOptions,
        publisher: Arc<dyn ImagePublisher>,
    ) -> BoxFuture<'static, Result<Arc<Self>, ControllerError>> {
        Box::pin(Self::open(options, publisher))
    }

    async fn open(
        options: ControllerOptions,
        publisher: Arc<dyn ImagePublisher>,
    ) -> Result<Arc<Self>, ControllerError> {
        let failed = |error: &dyn fmt::Display| ControllerError(error.to_string());
        let voting_id =
            voter_directory(&*options.fs, &options.metadata_log_dir).map_err(|error| failed(&error))?;
        let directory_id = voting_id.unwrap_or(options.directory_id);
        let options = ControllerOptions { directory_id, ..options };
        let published = Arc::new(Published::new(MetadataImage::new(&*options.cluster_id), publisher));
        let node = NodeOptions {
            node_id: options.node_id,
            directory_id: options.directory_id,
            is_copy: options.is_copy,
            has_partitions: options.has_partitions,
            cluster_id: Arc::from(&*options.cluster_id),
            quorum: options.quorum.clone(),
            dir: options.metadata_log_dir.clone(),
            fs: Arc::clone(&options.fs),
            clock: options.clock,
            random: options.random,
            snapshots: options.snapshots,
            feature_levels: options.feature_levels,
        };
        let first_records = first_records(&*options.fs, &options.metadata_log_dir, options.feature_levels)
            .map_err(|error| failed(&error))?;
        let node = RaftNode::start(node, Arc::clone(&published)).await.map_err(|error| failed(&error))?;
        // A node that was restored from an inconsistent copy has taken a new directory id.
        let options = ControllerOptions { directory_id: node.as_voter().directory_id, ..options };
        let controller = Arc::new(Self {
            node: Node::Voter(Arc::new(node)),
            published,
            started_at: (options.monotonic_clock)(),
            options,
            first_records,
            command_lock: Arc::new(Semaphore::new(1)),
            ordinary_queue: Semaphore::new(1),
            sessions: Mutex::new(None),
            observers: Observers::default(),
            has_issued_ids: AtomicBool::new(false),
            early_topics: Mutex::default(),
            measured: ControllerStats::default(),
            log_survey: Mutex::default(),
        });
        if controller.is_alone() {
            controller.go_live();
        }
        Ok(controller)
    }

    /// Returns the wall-clock time without the forward steps of the last `retention_ms`.
    fn expiry_time(&self, retention_ms: i64) -> Millis {
        let now = Now { monotonic: (self.options.monotonic_clock)(), wall: (self.options.clock)() };
        self.options.clock_steps.expiry_time(now, retention_ms)
    }

    fn rules(&self) -> &dyn ConfigRules {
        &*self.options.config_rules
    }

    #[must_use]
    pub fn image(&self) -> Arc<MetadataImage> {
        self.published.image()
    }

    /// Returns the fatal error that has stopped this process's controller, if any.
    #[must_use]
    pub fn failure(&self) -> Option<String> {
        self.node.failure()
    }

    /// Whether this node is the active controller.
    #[must_use]
    pub fn is_active(&self) -> bool {
        self.node.term().is_ok()
    }

    /// Returns the features and defaults of a new cluster. They are committed with its first records, which
    /// register the first broker.
    fn bootstrap(&self, image: &MetadataImage) -> Vec<MetadataRecord> {
        if image.feature_level(METADATA_VERSION) > 0 {
            return Vec::new();
        }
        let mut records = self.first_records.clone();
        records.push(metadata::cluster_defaults_record());
        if !self.options.duties.is_min_isr_set {
            records.push(metadata::MinIsrMode::Automatic.record());
        }
        if image_with(image, &records).feature_level(ELIGIBLE_LEADER_REPLICAS_VERSION) > 0 {
            records.extend(alter_configs::one_min_insync_replicas(image, self.rules()));
        }
        records
    }

    /// Runs `decide` against the latest image and commits its records. If the caller is cancelled, the
    /// command still holds its turn until the commit; otherwise the next command would be decided without
    /// these records.
    async fn command<T>(&self, decide: impl FnOnce(&MetadataImage) -> Decision<T>) -> Result<T, ApiError> {
        let asked = Instant::now();
        let _admitted = self.ordinary_queue.acquire().await;
        self.run_command(asked, decide).await
    }

    /// Like [`Self::command`], but runs ahead of queued client commands. For commands from brokers and the
    /// controller itself.
    async fn urgent_command<T>(
        &self,
        decide: impl FnOnce(&MetadataImage) -> Decision<T>,
    ) -> Result<T, ApiError> {
        self.run_command(Instant::now(), decide).await
    }

    async fn run_command<T>(
        &self,
        asked: Instant,
        decide: impl FnOnce(&MetadataImage) -> Decision<T>,
    ) -> Result<T, ApiError> {
        let turn = self.take_turn(asked).await?;
        let Decision { records, answer } = decide(&turn.image);
        self.commit(turn, records).await?;
        Ok(answer)
    }

    /// Waits until no other command is running.
    fn take_turn(&self, asked: Instant) -> BoxFuture<'_, Result<Turn, ApiError>> {
        Box::pin(async move {
            let permit = async {
                let permit = Arc::clone(&self.command_lock).acquire_owned().await;
                permit.map_err(|_| ApiError::from(ErrorCode::NotController))
            };
            let permit = self.node.while_in_contact(permit).await?;
            let began = Instant::now();
            self.measured.waits.add(began - asked);
            let term = self.node.term().map_err(to_api_error)?;
            Ok(Turn { permit, began, term, image: self.published.image() })
        })
    }

    /// Commits the records that were decided during `turn`, and ends the turn.
    fn commit(&self, turn: Turn, records: Vec<MetadataRecord>) -> BoxFuture<'_, Result<(), ApiError>> {
        Box::pin(async move {
            let Turn { permit, began, term, image } = turn;
            if records.is_empty() {
                self.measured.works.add(began.elapsed());
                return Ok(());
            }
            let decided = Instant::now();
            let records: Arc<[MetadataRecord]> = self.bootstrap(&image).into_iter().chain(records).collect();
            let (node, appending) = (self.node.clone(), Arc::clone(&records));
            let appended = Task::critical("metadata-commit").spawn(async move {
                let appended = node.append(&appending, term).await;
                drop(permit);
                appended
            });
            let ended = |_| {
                ApiError::new(
                    ErrorCode::UnknownServerError,
                    "The controller stopped while handling the request.",
                )
            };
            self.node
                .while_in_contact(async { appended.await.map_err(ended)?.map_err(to_api_error) })
                .await?;
            self.measured.commits.add(decided.elapsed());
            self.measured.works.add(began.elapsed());
            self.measured.count_elections(&image, &records);
            Ok(())
        })
    }

    /// Runs a command whose size a client chooses, within the limits of [`crate::limits`].
    async fn client_command<T>(
        &self,
        size: CommandSize,
        decide: impl FnOnce(&MetadataImage) -> Decision<T>,
    ) -> Result<T, ApiError> {
        size.check()?;
        let decided = self.command(|image| {
            let Decision { records, answer } = decide(image);
            match limits::check_records(&records) {
                Ok(()) => Decision { records, answer: Ok(answer) },
                Err(error) => Decision { records: Vec::new(), answer: Err(error) },
            }
        });
        decided.await?
    }

    /// Creates topics, or only validates the request. The results are in the order of `topics`.
    pub async fn create_topics(
        &self,
        topics: Vec<NewTopic>,
        validate_only: bool,
    ) -> Vec<Result<CreatedTopic, ApiError>> {
        let defaults = create_topics::Defaults {
            num_partitions: self.options.num_partitions,
            replication_factor: self.options.default_replication_factor,
        };
        let size = CommandSize::nested(&topics, |topic| topic.configs.len() + topic.assignments.len());
        let decided = self.client_command(size, |image| {
            let mut decision = create_topics::decide(
                image,
                &topics,
                defaults,
                &*self.options.config_rules,
                self.options.random,
            );
            if validate_only {
                decision.records.clear();
            }
            decision
        });
        let created = decided.await.unwrap_or_else(|error| vec![Err(error); topics.len()]);
        if !validate_only {
            self.note_early_topics(&topics, &created);
        }
        created
    }

    /// Deletes topics by id. The results are in the order of `topics`.
    pub async fn delete_topics(&self, topics: Vec<Uuid>) -> Vec<Result<(), ApiError>> {
        let now = (self.options.clock)();
        let decided = self.client_command(CommandSize::flat(&topics), |image| {
            delete_topics::decide(image, self.rules(), now, &topics)
        });
        decided.await.unwrap_or_else(|error| vec![Err(error); topics.len()])
    }

    /// Undeletes a deleted topic, or only validates the request. Its partitions have no leader yet on return,
    /// because the brokers must first find its files.
    ///
    /// # Errors
    /// The topic was not deleted, was deleted too long ago, or its name is in use.
    pub async fn undelete_topic(&self, id: Uuid, validate_only: bool) -> Result<CreatedTopic, ApiError> {
        let now = self.expiry_time(UNDELETE_STEP_DELAY_MS);
        let decided = self.command(|image| {
            let mut decision =
                undelete_topic::decide_within_total(&TenantRules::new(image, self.rules()), now, id);
            if validate_only {
                decision.records.clear();
            }
            decision
        });
        decided.await?
    }

    /// Adds partitions to topics, or only validates the request. The results are in the order of `topics`.
    pub async fn create_partitions(
        &self,
        topics: Vec<MorePartitions>,
        validate_only: bool,
    ) -> Vec<Result<(), ApiError>> {
        let size = CommandSize::nested(&topics, |topic| topic.assignments.as_ref().map_or(0, Vec::len));
        let decided = self.client_command(size, |image| {
            let mut decision = create_partitions::decide(image, self.rules(), &topics, self.options.random);
            if validate_only {
                decision.records.clear();
            }
            decision
        });
        decided.await.unwrap_or_else(|error| vec![Err(error); topics.len()])
    }

    /// Changes individual settings (KIP-339). The results are in the order of `resources`.
    pub async fn incremental_alter_configs(
        &self,
        resources: Vec<(ConfigResource, Vec<ConfigChange>)>,
        validate_only: bool,
    ) -> Vec<Result<(), ApiError>> {
        self.alter_configs_by(resources, validate_only, alter_configs::incremental).await
    }

    /// Replaces all settings of each resource. The results are in the order of `resources`.
    pub async fn alter_configs(
        &self,
        resources: Vec<(ConfigResource, Vec<ConfigChange>)>,
        validate_only: bool,
    ) -> Vec<Result<(), ApiError>> {
        self.alter_configs_by(resources, validate_only, alter_configs::replace).await
    }

    /// Checks whether this node's own configuration allows the changes, without applying them.
    ///
    /// # Errors
    /// The error that [`Self::incremental_alter_configs`] would return on this node.
    pub fn validate_config_changes(
        &self,
        resource: &ConfigResource,
        changes: &[ConfigChange],
    ) -> Result<(), ApiError> {
        let (image, controllers) = (self.image(), self.controllers());
        let nodes = Nodes { image: &image, controllers: &controllers };
        alter_configs::incremental(&nodes, resource, changes, self.rules()).map(drop)
    }

    /// The same check for [`Self::alter_configs`].
    ///
    /// # Errors
    /// The error that `alter_configs` would return on this node.
    pub fn validate_config_replacement(
        &self,
        resource: &ConfigResource,
        settings: &[ConfigChange],
    ) -> Result<(), ApiError> {
        let (image, controllers) = (self.image(), self.controllers());
        let nodes = Nodes { image: &image, controllers: &controllers };
        alter_configs::replace(&nodes, resource, settings, self.rules()).map(drop)
    }

    fn controllers(&self) -> Vec<BrokerId> {
        self.voters().iter().map(|voter| voter.id).collect()
    }

    async fn alter_configs_by(
        &self,
        resources: Vec<(ConfigResource, Vec<ConfigChange>)>,
        validate_only: bool,
        alter: alter_configs::Alter,
    ) -> Vec<Result<(), ApiError>> {
        let controllers = self.controllers();
        let size = CommandSize::nested(&resources, |(_, changes)| changes.len());
        let decided = self.client_command(size, |image| {
            let nodes = Nodes { image, controllers: &controllers };
            let mut records = Vec::new();
            let mut answer = Vec::with_capacity(resources.len());
            let tenants = TenantRules::new(image, self.rules());
            for (resource, changes) in &resources {
                let altered = alter(&nodes, resource, changes, &*self.options.config_rules);
                let altered =
                    altered.and_then(|altered| tenants.check_settings(resource, &altered).map(|()| altered));
                answer.push(altered.map(|altered| records.extend(altered)));
            }
            records.extend(alter_configs::eligible_after(image, self.rules(), &records));
            if validate_only {
                records.clear();
            }
            Decision { records, answer }
        });
        decided.await.unwrap_or_else(|error| vec![Err(error); resources.len()])
    }

    /// Allocates an exclusive block of producer ids and returns the first.
    ///
    /// # Errors
    /// STALE_BROKER_EPOCH, BROKER_ID_NOT_REGISTERED; or the record could not be committed.
    pub async fn allocate_producer_ids(
        &self,
        broker_id: BrokerId,
        broker_epoch: BrokerEpoch,
    ) -> Result<i64, ApiError> {
        // A controller can be restored while its brokers keep running, and then none registers with copied data.
        let may_be_rewound = self.options.is_copy && !self.has_issued_ids.load(Ordering::Relaxed);
        let decide = |image: &MetadataImage| {
            let skip = may_be_rewound.then(|| skip_producer_ids(image, (self.options.random)()));
            allocate_producer_ids::decide(
                image,
                broker_id,
                broker_epoch,
                skip.map_or(0, |it| it.next_producer_id),
            )
        };
        let first = self.urgent_command(decide).await??;
        self.has_issued_ids.store(true, Ordering::Relaxed);
        Ok(first)
    }

    /// Stops the quorum node and closes the metadata log. Another controller, if there is one, takes over
    /// immediately.
    pub fn shutdown(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            self.resign().await;
            let Some(node) = self.node.voter() else { return };
            if let Err(error) = node.shutdown().await {
                tracing::warn!(%error, "failed to stop the controller cleanly");
            }
        })
    }
}

fn to_api_error(error: RaftError) -> ApiError {
    match error {
        RaftError::NotController => ErrorCode::NotController.into(),
        other => {
            tracing::error!(error = %other, "failed to commit metadata");
            ApiError::new(ErrorCode::UnknownServerError, other.to_string())
        }
    }
}

mod acls;
mod admin;
mod balancing;
mod brokers;
mod delegation_tokens;
mod draining;
mod duties;
mod early_topics;
mod elections;
mod governance;
mod log_dirs;
mod mirrors;
mod observing;
mod quorum;
mod snapshots;
mod tables;
#[cfg(test)]
pub(crate) mod tests;
mod voters;

pub use brokers::HeartbeatReply;
pub use duties::DutyOptions;
pub use observing::FetchedMetadata;
use observing::Observers;
pub use quorum::{QuorumDescription, ReplicaProgress};
pub use snapshots::{FetchSnapshotError, NewestSnapshot, SnapshotChunk, SnapshotFetch};
