//! The connections to a mirror's source, and the requests that several tasks make of it.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use client::admin::Wait;
use client::admin::mirrors::Connection;
use client::admin::offsets::{self, OffsetSpec, Wanted};
use client::copy::{Chunk, CopyReader, Key, Position, are_gaps, map_producer_ids};
use client::{ClientError, ClientOptions, Cluster, FetchedEpochs, Metadata, Topic, Topics};
use metadata::MirrorTopic;
use network::peer::PeerSecurity;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::Instant;

/// After this long without a response, the source counts as unreachable.
pub(crate) const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// How long one read waits for the source's remote storage.
const REMOTE_READ_TIME: Duration = Duration::from_secs(20);
/// A broker answers a connection's produce requests one after the other, so producers are spread over this many.
const FORWARDING_CLIENTS: usize = 8;
/// Batches that await their responses on one of those clients. Nothing else limits producers that use `acks=0`, or that reconnect.
const FORWARDED_BATCHES_MAX: usize = 1_024;

/// Each task has its own client, so that none waits behind another's request.
#[derive(Debug)]
pub(crate) struct Source {
    pub(crate) connection: Connection,
    /// Empty until it is known.
    pub(crate) cluster_id: String,
    pub(crate) fetching: Arc<Cluster>,
    pub(crate) groups: Cluster,
    pub(crate) admin: Cluster,
    probing: Arc<Cluster>,
    forwarding: [Arc<ForwardingClient>; FORWARDING_CLIENTS],
}

#[derive(Debug)]
pub(crate) struct ForwardingClient {
    pub(crate) cluster: Cluster,
    window: Arc<Semaphore>,
    /// The window of the client that this one has replaced, whose requests must not be overtaken.
    earlier_window: OnceLock<Arc<Semaphore>>,
}

impl ForwardingClient {
    /// Waits until a request with this many batches may be in flight.
    pub(crate) async fn reserve(&self, batches: usize) -> Option<OwnedSemaphorePermit> {
        if let Some(earlier) = self.earlier_window.get() {
            drop(earlier.acquire_many(FORWARDED_BATCHES_MAX as u32).await);
        }
        Arc::clone(&self.window).acquire_many_owned(batches.min(FORWARDED_BATCHES_MAX) as u32).await.ok()
    }
}

impl Source {
    /// Does not connect yet. If the settings are invalid, every request fails with the reason.
    pub(crate) fn new(mirror: &str, connection: Connection, cluster_id: &str) -> Self {
        let options = connection.options().unwrap_or_else(|error| ClientOptions {
            security: PeerSecurity { refusal: Some(error.to_string().into()), ..PeerSecurity::default() },
            ..ClientOptions::new(connection.bootstrap(), 0)
        });
        let options = ClientOptions {
            client_id: format!("ottla-mirror-{mirror}"),
            request_timeout: REQUEST_TIMEOUT,
            ..options
        };
        let client = || Cluster::new(options.clone());
        Self {
            cluster_id: cluster_id.to_owned(),
            fetching: Arc::new(client()),
            groups: client(),
            admin: client(),
            probing: Arc::new(client()),
            forwarding: std::array::from_fn(|_| {
                Arc::new(ForwardingClient {
                    cluster: client(),
                    window: Arc::new(Semaphore::new(FORWARDED_BATCHES_MAX)),
                    earlier_window: OnceLock::new(),
                })
            }),
            connection,
        }
    }

    /// Makes forwarded batches wait for those in flight on the connections that these replace.
    pub(crate) fn replacing(self, old: &Self) -> Self {
        for (new, old) in self.forwarding.iter().zip(&old.forwarding) {
            new.earlier_window.get_or_init(|| Arc::clone(&old.window));
        }
        self
    }

    /// Returns the client that forwards the batches of a producer's connection.
    pub(crate) fn forwarding(&self, connection: u64) -> &Arc<ForwardingClient> {
        &self.forwarding[(connection % FORWARDING_CLIENTS as u64) as usize]
    }

    /// Reads metadata through `client`, and checks that the address still leads to the source.
    pub(crate) async fn metadata(&self, client: &Cluster, topics: Topics<'_>) -> Result<Metadata, String> {
        let metadata = client.metadata(topics).await.map_err(|error| failed(&error))?;
        match metadata.cluster_id.as_deref().unwrap_or_default() {
            found if found == self.cluster_id => Ok(metadata),
            found => Err(format!(
                "{} leads to cluster {found}, and not to {}",
                self.connection.bootstrap(),
                self.cluster_id
            )),
        }
    }

    /// Returns the source's start and end offsets of a partition.
    pub(crate) async fn bounds(&self, state: &MirrorTopic, index: i32) -> Result<Range<i64>, String> {
        let name = &*state.source_name;
        let wanted = [OffsetSpec::Earliest, OffsetSpec::Latest].map(|spec| Wanted::new(name, index, spec));
        let listed = offsets::list_with(&self.probing, &wanted, Wait::ForFailover).await;
        let listed: Result<Vec<i64>, ClientError> =
            listed.into_iter().map(|found| found.map(|found| found.offset)).collect();
        // Afterwards, because offsets are listed by name.
        original(&self.metadata(&self.probing, Topics::Named(&[name])).await?, state)?;
        match listed.map_err(|error| failed(&error))?[..] {
            [start, end] => Ok(start..end),
            _ => Err("the source has listed no offsets".to_owned()),
        }
    }

    /// Returns one response's batches, from the batch that has `offset`. They have this cluster's producer ids.
    ///
    /// A source returns no batches while it downloads them from remote storage, so the fetch is then repeated.
    pub(crate) async fn read(
        &self,
        state: &MirrorTopic,
        index: i32,
        offset: i64,
        bytes_max: usize,
    ) -> Result<Chunk, String> {
        let mut reader =
            CopyReader::new(Arc::clone(&self.probing), Some(self.cluster_id.clone())).without_sessions();
        let key: Key = (state.source_name.as_str().into(), index);
        reader.start(&key, position(state, offset, false));
        let deadline = Instant::now() + REMOTE_READ_TIME;
        loop {
            let Some(fetched) = reader.next(bytes_max).await.pop() else { continue };
            let chunk = fetched.result.map_err(|error| failed(&error))?;
            let next = chunk.offsets.end;
            let is_stalled = chunk.batches.is_empty() && next < chunk.high_watermark;
            if !is_stalled || are_gaps(&self.probing, &[(key.clone(), next)]).await == [true] {
                return with_local_ids(state, chunk);
            }
            if Instant::now() >= deadline {
                return Err(failed(&format!("its remote storage has not returned offset {next}")));
            }
        }
    }
}

pub(crate) fn failed(error: &dyn std::fmt::Display) -> String {
    format!("failed to read the source: {error}")
}

/// Returns the position from which to read the source, without a known leader epoch.
pub(crate) fn position(state: &MirrorTopic, offset: i64, fills_gaps: bool) -> Position {
    let topic_id = state.source_id.parse().unwrap_or_default();
    Position { topic_id, offset, epochs: FetchedEpochs::default(), fills_gaps }
}

pub(crate) fn with_local_ids(state: &MirrorTopic, chunk: Chunk) -> Result<Chunk, String> {
    let batches = map_producer_ids(&chunk.batches, |id| Some(state.producer_ids.apply(id)))?;
    Ok(Chunk { batches, ..chunk })
}

/// Finds the topic that `state` mirrors.
pub(crate) fn original<'a>(metadata: &'a Metadata, state: &MirrorTopic) -> Result<&'a Topic, String> {
    let topic = metadata.topic(&state.source_name).filter(|topic| topic.id.to_string() == state.source_id);
    topic.ok_or_else(|| {
        format!("the source does not list topic {} with id {}", state.source_name, state.source_id)
    })
}

/// Lists the end offsets of all partitions of `topics`.
pub(crate) async fn ends<'a>(
    client: &Cluster,
    topics: impl Iterator<Item = &'a Topic>,
) -> BTreeMap<Key, Result<i64, ClientError>> {
    let mut wanted = Vec::new();
    for topic in topics {
        wanted
            .extend(topic.partitions.iter().map(|it| Wanted::new(&topic.name, it.index, OffsetSpec::Latest)));
    }
    let listed = offsets::list_with(client, &wanted, Wait::AtMost(REQUEST_TIMEOUT)).await;
    let keys = wanted.into_iter().map(|wanted| (wanted.topic.into(), wanted.partition));
    keys.zip(listed.into_iter().map(|found| found.map(|found| found.offset))).collect()
}

#[test]
fn forwarding_waits_for_room_and_for_replaced_connections() {
    use futures_util::FutureExt as _;
    let source = || Source::new("main", Connection::default(), "");
    let reserve = |source: &Source, batches| source.forwarding(0).reserve(batches).now_or_never();
    let old = source();
    let (in_flight, new) = (reserve(&old, 1), source().replacing(&old));
    assert!(reserve(&old, 1).is_some() && reserve(&old, usize::MAX).is_none() && reserve(&new, 1).is_none());
    drop(in_flight);
    assert!(reserve(&new, usize::MAX).is_some());
}
