//! What all tables of a broker share: the store, the external catalog, and the calls to other nodes.

use std::os::unix::fs::DirBuilderExt as _;
use std::sync::Arc;
use std::time::Duration;

use config::keys;
use metadata::{LOCAL_TABLES_DIR, MetadataImage, TableState};
use model::{ApiError, BrokerId, Offset};
use network::file_work;
use network::peer::PeerPool;
use node::Node;
use node::json_calls::{self, encode};
use protocol::JsonRequest as _;
use protocol::tables::{TablesRequest, operation};
use registry::Registry;
use remote_store::FileStore;
use schema_formats::Schema;
use schema_formats::framing::SchemaId;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use table_format::Schemas;
use tokio::sync::OnceCell;

use crate::resources::Resources;
use crate::rest::RestCatalog;

const APPLY_TIMEOUT: Duration = Duration::from_secs(15);
const FETCH_TIMEOUT: Duration = Duration::from_secs(10);
const CALL_TIMEOUT: Duration = Duration::from_secs(2);

#[derive(Serialize, Deserialize)]
pub(crate) enum NodeCall {
    /// To the active controller: replace a table's state, if it has this id and version. The response is a metadata offset.
    Swap { table: String, base: Option<(String, u64)>, state: Option<Box<TableState>> },
    /// To a broker: the status of the tables that it owns.
    Status,
    /// To a table's owner: begin a round now.
    Wake(String),
}

#[derive(Debug)]
pub(crate) struct Host {
    pub(crate) node: Arc<Node>,
    registry: Arc<Registry>,
    pub(crate) resources: Resources,
    pub(crate) leaders: PeerPool,
    owners: PeerPool,
    configured_store: OnceCell<Arc<FileStore>>,
    local_store: OnceCell<Arc<FileStore>>,
    external: OnceCell<RestCatalog>,
}

impl Host {
    pub(crate) fn new(node: &Arc<Node>, registry: &Arc<Registry>) -> Self {
        let client_id = format!("broker-{}-tables", node.node_id);
        Self {
            node: Arc::clone(node),
            registry: Arc::clone(registry),
            resources: Resources::new(node),
            leaders: node.live.broker_pool(&client_id, FETCH_TIMEOUT),
            owners: node.live.broker_pool(&client_id, CALL_TIMEOUT),
            configured_store: OnceCell::new(),
            local_store: OnceCell::new(),
            external: OnceCell::new(),
        }
    }

    pub(crate) fn setting(&self, key: &config::Key<Option<String>>) -> Option<String> {
        self.node.config.get_optional_str(key).filter(|value| !value.is_empty())
    }

    /// Returns the broker in whose log directory a new table would be, or `None` if it would be in `ottla.table.storage`.
    pub(crate) fn local_broker(&self) -> Result<Option<i32>, String> {
        let (node, key) = (&self.node, keys::OTTLA_TABLE_STORAGE);
        let is_alone = node.image().brokers().count() == 1
            && node.controller.voters().iter().all(|voter| voter.id == node.node_id);
        match self.setting(key) {
            Some(_) => Ok(None),
            None if is_alone => Ok(Some(node.node_id.0)),
            None => Err(format!(
                "a cluster needs storage that all its brokers share: set {key} on each, to s3://BUCKET/PREFIX"
            )),
        }
    }

    /// Opens the store of a table with this [`TableState::local_broker`].
    pub(crate) async fn store(&self, local_broker: Option<i32>) -> Result<Arc<FileStore>, String> {
        let key = keys::OTTLA_TABLE_STORAGE;
        let opened = match local_broker {
            Some(broker) if broker != self.node.node_id.0 => {
                return Err(format!("the table's files are on the disk of broker {broker}"));
            }
            Some(_) => {
                let dir =
                    self.node.config.log_dirs().first().map_or_default(|dir| dir.join(LOCAL_TABLES_DIR));
                let open = move || {
                    let created = std::fs::DirBuilder::new()
                        .recursive(true)
                        .mode(0o770)
                        .create(&dir)
                        .and_then(|()| std::fs::File::open(dir.join(".."))?.sync_all());
                    let dir = created
                        .and_then(|()| dir.canonicalize())
                        .map_err(|error| format!("{}: {error}", dir.display()))?;
                    FileStore::in_directory(dir).map(Arc::new)
                };
                self.local_store.get_or_try_init(|| file_work::run(open)).await
            }
            None => {
                let url = self
                    .setting(key)
                    .ok_or_else(|| format!("broker {} lacks the setting {key}", self.node.node_id))?;
                let open =
                    move || FileStore::open(&url).map(Arc::new).map_err(|error| format!("{key}: {error}"));
                self.configured_store.get_or_try_init(|| file_work::run(open)).await
            }
        };
        opened.cloned()
    }

    pub(crate) async fn external(&self) -> Result<&RestCatalog, String> {
        let config = Arc::clone(&self.node.config);
        self.external.get_or_try_init(|| file_work::run(move || RestCatalog::new(&config))).await
    }

    /// Returns the registry with everything that was registered before this call, or an empty one if it is not `needed`.
    pub(crate) async fn schemas(&self, needed: bool) -> Result<Box<dyn Schemas>, String> {
        if !needed {
            return Ok(Box::new(RegistrySnapshot(Arc::default())));
        }
        let state = self.registry.catch_up().await.ok().and_then(|()| self.registry.snapshot());
        Ok(Box::new(RegistrySnapshot(
            state.ok_or("the schema registry is unavailable; check the topic _schemas")?,
        )))
    }

    /// Replaces a table's state if it is still `base`, and waits until this broker has applied that. Returns the stored state.
    pub(crate) async fn swap(
        &self,
        table: &str,
        base: Option<&TableState>,
        mut state: Option<TableState>,
    ) -> Result<Option<TableState>, ApiError> {
        state.iter_mut().for_each(|state| state.version = base.map_or(0, |base| base.version) + 1);
        let base = base.map(|base| (base.id.clone(), base.version));
        let request =
            request(&NodeCall::Swap { table: table.to_owned(), base, state: state.clone().map(Box::new) })?;
        let offset = json_calls::to_controller(&self.node, &request).await?;
        drop(tokio::time::timeout(APPLY_TIMEOUT, self.node.controller.applied(Offset(offset))).await);
        Ok(state)
    }

    pub(crate) async fn call<T: DeserializeOwned>(
        &self,
        broker: BrokerId,
        call: &NodeCall,
    ) -> Result<T, ApiError> {
        json_calls::to_broker(&self.owners, &self.node.image(), broker, &request(call)?).await
    }
}

/// Returns whether a broker must leave a table alone, because it may belong to the cluster that this one was copied from. This is the rule of
/// [`node::Node::may_change_shared_state`], except that `ottla table resume` confirms a single table.
pub(crate) fn is_waiting(image: &MetadataImage, broker: BrokerId, state: &TableState) -> bool {
    state.is_shared() && image.restored_brokers().get(&broker).is_some_and(|since| state.resumed_at < since.0)
}

fn request(call: &NodeCall) -> Result<TablesRequest, ApiError> {
    Ok(TablesRequest::new(operation::NODE, encode(call)?))
}

struct RegistrySnapshot(Arc<schema_store::State>);

impl Schemas for RegistrySnapshot {
    fn get(&self, id: SchemaId) -> Result<Arc<Schema>, String> {
        let version = self.0.schema(id).ok_or_else(|| format!("the registry has no schema {id}"))?;
        version
            .cached()
            .unwrap_or_else(|| self.0.parse_for_payloads(version))
            .map_err(|error| format!("schema {id} is unusable: {error}"))
    }

    fn latest(&self, subject: &str) -> Option<SchemaId> {
        self.0.latest(subject).map(|version| SchemaId::Number(version.id()))
    }
}
