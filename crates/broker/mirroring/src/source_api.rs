//! A mirror's private requests to a source that is an Ottla cluster, and their handlers.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use client::admin::mirrors::{self, Connection};
use client::{Cluster, Target};
use metadata::{MetadataImage, MirrorPhase, MirrorStep, MirrorTopic, StopPoint};
use model::{ApiError, ErrorCode, Uuid};
use network::file_work;
use node::newest_image::newest_image;
use node::{Node, clock};
use protocol::mirroring::operation;
use serde::{Deserialize, Serialize};
use storage::log::Writers;

use crate::objects::{self, Content, KINDS, Objects};
use crate::source;
use crate::update::Adoption;

#[derive(Serialize, Deserialize)]
pub(crate) enum SourceQuery {
    /// Asks which of these topics are mirror topics.
    Links(Vec<String>),
    /// Asks a broker for the final end offsets of the fenced partitions that it leads.
    FencedEnds { promotion: i64 },
    /// Asks for the objects that the source has copied from the cluster with this id.
    Adoptions(String),
}

#[derive(Default, Serialize, Deserialize)]
pub(crate) struct SourceState {
    /// Ids of the clusters from which the source copies.
    pub(crate) mirrors_from: Vec<String>,
    pub(crate) links: BTreeMap<String, Link>,
    /// Topic, partition and end offset.
    pub(crate) ends: Vec<(String, i32, i64)>,
    #[serde(default)]
    pub(crate) adoptions: Vec<Adoption>,
    /// Whether the source is known to read no groups from tokens.
    #[serde(default)]
    pub(crate) ignores_groups: bool,
}

/// A topic of the source that is, or was, a copy itself.
#[derive(Serialize, Deserialize)]
pub(crate) struct Link {
    pub(crate) topic_id: String,
    /// The cluster that it was copied from.
    pub(crate) cluster_id: String,
    pub(crate) state: MirrorTopic,
    pub(crate) stops: BTreeMap<i32, StopPoint>,
}

impl Link {
    /// Returns whether the source's topic follows its own source, and may therefore be truncated.
    pub(crate) fn is_copy(&self) -> bool {
        !self.state.is_stopped() && !matches!(self.state.phase, MirrorPhase::Fenced { .. })
    }
}

/// Asks the source to make topics read-only, and to mirror them back once they are promoted.
#[derive(Serialize, Deserialize)]
pub(crate) struct Fence {
    pub(crate) mirror: String,
    pub(crate) settings: BTreeMap<String, String>,
    /// The sender's cluster, and how to connect to it.
    pub(crate) cluster_id: String,
    pub(crate) connection: Connection,
    /// See [`mirrors::Change::allows_exposure`].
    #[serde(default)]
    pub(crate) allows_exposure: bool,
    pub(crate) promotion: i64,
    /// Name, id in the source, and id of the copy.
    pub(crate) topics: Vec<(String, String, String)>,
}

/// Apache Kafka has no mirror topics.
pub(crate) async fn links(client: &Cluster, topics: Vec<String>) -> Result<SourceState, String> {
    match mirrors::call(client, Target::Any, operation::ASK_SOURCE, &SourceQuery::Links(topics)).await {
        Err(client::ClientError::UnsupportedVersion { .. }) => Ok(SourceState::default()),
        answered => answered.map_err(|error| source::failed(&error)),
    }
}

/// Returns `None` if the source cluster does not know the query.
pub(crate) async fn adoptions(client: &Cluster, cluster_id: String) -> Result<Option<Vec<Adoption>>, String> {
    let query = SourceQuery::Adoptions(cluster_id);
    match mirrors::call::<SourceState>(client, Target::Any, operation::ASK_SOURCE, &query).await {
        Err(error) if error.code() == Some(ErrorCode::InvalidRequest) => Ok(None),
        answered => answered.map(|state| Some(state.adoptions)).map_err(|error| source::failed(&error)),
    }
}

/// Responds from the newest metadata, because the asking cluster makes topics writable or read-only on the strength of it.
pub(crate) async fn answer(node: &Arc<Node>, query: SourceQuery) -> Result<SourceState, ApiError> {
    let (image, node) = (newest_image(node).await?, Arc::clone(node));
    file_work::run(move || {
        let active = image.mirrors().filter(|(_, mirror)| !mirror.is_ended);
        let mut state = SourceState {
            mirrors_from: active.map(|(_, it)| it.source_cluster_id.clone()).collect(),
            ignores_groups: !node.config.reads_groups(),
            ..SourceState::default()
        };
        match query {
            SourceQuery::Links(names) => {
                let names: BTreeSet<String> = names.into_iter().collect();
                state.links = names
                    .into_iter()
                    .filter_map(|name| link(&image, &name).map(|link| (name, link)))
                    .collect();
            }
            SourceQuery::Adoptions(cluster_id) => state.adoptions = copied_from(&image, &cluster_id),
            SourceQuery::FencedEnds { promotion } => {
                let fenced = image
                    .mirror_topic_states()
                    .filter(|(_, it)| it.phase == MirrorPhase::Fenced { promotion });
                for topic in fenced.filter_map(|(id, _)| image.topic_by_id(id)) {
                    for (index, led) in
                        (0..).zip(&topic.partitions).filter(|(_, it)| it.leader == Some(node.node_id))
                    {
                        let partition =
                            node.replicas.topic_by_id(topic.id).and_then(|topic| topic.partition(index));
                        let partition = partition.ok_or(ErrorCode::UnknownTopicOrPartition)?;
                        let settled =
                            partition.settled_offsets(Writers::Coordinators, led.leader_epoch, clock::now());
                        state.ends.extend(
                            settled
                                .ok()
                                .flatten()
                                .map(|it| (topic.name.to_string(), index, it.log_end_offset.0)),
                        );
                    }
                }
            }
        }
        Ok(state)
    })
    .await
}

/// Returns the id of the cluster that the topic was last a copy of. Its mirror may have been deleted.
fn source_of<'a>(image: &'a MetadataImage, state: &'a MirrorTopic) -> Option<&'a String> {
    image.mirror(&state.mirror).map(|mirror| &mirror.source_cluster_id).or(state.origins.last())
}

fn copied_from(image: &MetadataImage, cluster_id: &str) -> Vec<Adoption> {
    let states = image.mirror_topic_states().map(|(_, state)| state);
    let mirrors: BTreeSet<&str> = states
        .filter(|it| source_of(image, it).is_some_and(|id| id == cluster_id))
        .map(|it| &*it.mirror)
        .collect();
    let local: Objects = KINDS.into_iter().flat_map(|kind| objects::local(image, kind)).collect();
    let marks = mirrors.into_iter().flat_map(|mirror| objects::marks(image, mirror));
    marks
        .map(|(object, mark)| Adoption {
            copied: mark.digest,
            current: local.get(&object).map(Content::digest),
            object,
        })
        .collect()
}

/// Returns where the copy of each partition of a stopped topic ended.
pub(crate) fn stops(image: &MetadataImage, id: Uuid) -> BTreeMap<i32, StopPoint> {
    let stop = |(index, step)| if let MirrorStep::Stopped(stop) = step { Some((index, stop)) } else { None };
    image.mirror_steps(id).filter_map(stop).collect()
}

fn link(image: &MetadataImage, name: &str) -> Option<Link> {
    let id = image.topic(name)?.id;
    let state = image.mirror_topic(id)?;
    Some(Link {
        topic_id: id.to_string(),
        cluster_id: source_of(image, state)?.clone(),
        state: MirrorTopic::clone(state),
        stops: stops(image, id),
    })
}
