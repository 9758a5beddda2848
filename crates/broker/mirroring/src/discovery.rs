//! Compares the source's topics with this cluster's, to find what a mirror must create, grow, take back or refuse.

use std::collections::BTreeMap;
use std::sync::Arc;

use client::copy::holds_cluster_state;
use client::{Metadata, Topic, Topics};
use metadata::{MetadataImage, MirrorPhase, MirrorTopic, StopPoint, TopicImage};
use model::ErrorCode;
use node::Node;
use node::topics::{is_audit_topic, is_internal, validate_topic_name};

use crate::ownership::{follows, has_stopped_later};
use crate::settings::MirrorSettings;
use crate::source::Source;
use crate::source_api::{self, Link};
use crate::update::{Existing, TopicRef};

#[derive(Default)]
pub(crate) struct Discovery {
    /// The source's topics that have no copy, with the copy's name and state.
    pub(crate) new: Vec<(Topic, String, MirrorTopic)>,
    pub(crate) grown: Vec<(TopicRef, i32)>,
    /// Writable topics that the source has taken over.
    pub(crate) failed_over: Vec<Existing>,
    /// Topics that this mirror has made writable, by name, as they would be copies again, or why they cannot be.
    pub(crate) revertible: BTreeMap<String, Result<Existing, String>>,
    /// Fenced topics whose copy was promoted.
    pub(crate) reversed: Vec<Existing>,
    /// Fenced topics whose promotion was abandoned.
    pub(crate) unfenced: Vec<(TopicRef, i64)>,
    /// Why selected topics cannot be mirrored.
    pub(crate) conflicts: Vec<String>,
}

/// The mirror for which topics are classified.
struct Subject<'a> {
    name: &'a str,
    source_cluster_id: &'a str,
    settings: &'a MirrorSettings,
    image: &'a MetadataImage,
    /// Whether the brokers write a topic of this name themselves.
    is_reserved: &'a dyn Fn(&str) -> bool,
}

type Known<'a> = BTreeMap<&'a str, (&'a Arc<TopicImage>, &'a Arc<MirrorTopic>)>;

/// Returns the mirror's topics by the ids of their sources.
fn known<'a>(image: &'a MetadataImage, mirror: &'a str) -> Known<'a> {
    // A deleted mirror leaves its name in the topics' states.
    let topics = image.topics_of_mirror(mirror).filter(|_| image.mirror(mirror).is_some());
    topics.map(|(topic, state)| (&*state.source_id, (topic, state))).collect()
}

pub(crate) async fn discover(
    node: &Node,
    name: &str,
    source: &Source,
    settings: &MirrorSettings,
) -> Result<Discovery, String> {
    // The image is read first. Otherwise it could have a fence whose promotion began after the source's response, and so looks abandoned.
    let image = node.image();
    let metadata = source.metadata(&source.admin, Topics::All).await?;
    let unsettled: Vec<String> = {
        let known = known(&image, name);
        let is_unsettled = |topic: &&Topic| match known.get(&*topic.id.to_string()) {
            Some((_, state)) => {
                matches!(state.phase, MirrorPhase::Fenced { .. } | MirrorPhase::Stopped { .. })
            }
            None => settings.selects_topic(&topic.name),
        };
        metadata.topics.iter().filter(is_unsettled).map(|topic| topic.name.to_string()).collect()
    };
    let links = if unsettled.is_empty() {
        BTreeMap::new()
    } else {
        source_api::links(&source.admin, unsettled).await?.links
    };
    let is_reserved = |name: &str| is_internal(name) || is_audit_topic(&node.config, name);
    Ok(Subject {
        name,
        source_cluster_id: &source.cluster_id,
        settings,
        image: &image,
        is_reserved: &is_reserved,
    }
    .classify(&metadata, &links))
}

impl Subject<'_> {
    fn classify(&self, metadata: &Metadata, links: &BTreeMap<String, Link>) -> Discovery {
        let (known, mut found) = (known(self.image, self.name), Discovery::default());
        for topic in metadata
            .topics
            .iter()
            .filter(|topic| !holds_cluster_state(topic) && topic.error == ErrorCode::None)
        {
            let id = topic.id.to_string();
            let link = links.get(&*topic.name).filter(|link| link.topic_id == id);
            let is_selected = self.settings.selects_topic(&topic.name);
            match known.get(&*id) {
                Some((local, state)) => self.classify_known(topic, local, state, link, &mut found),
                None if is_selected && topic.id.is_zero() => {
                    found.conflicts.push(format!(
                        "topic {} has no id: the source must run Kafka 2.8 or later",
                        topic.name
                    ));
                }
                None if is_selected => self.classify_new(topic, link, &mut found),
                None => {}
            }
        }
        found
    }

    fn classify_known(
        &self,
        topic: &Topic,
        local: &TopicImage,
        state: &MirrorTopic,
        link: Option<&Link>,
        found: &mut Discovery,
    ) {
        let (own, count) =
            (TopicRef::of(&local.name, state), topic.partitions.len().min(i32::MAX as usize) as i32);
        let returning =
            link.filter(|link| link.state.is_stopped()).and_then(|link| self.returning(topic, link));
        match (state.phase, returning) {
            (MirrorPhase::Fenced { .. }, Some(Ok(existing))) => found.reversed.push(existing),
            (MirrorPhase::Fenced { .. }, Some(Err(conflict))) => found.conflicts.push(conflict),
            (MirrorPhase::Fenced { promotion }, None) => match link.map(|link| link.state.phase) {
                Some(MirrorPhase::Mirroring) => found.unfenced.push((own, promotion)),
                Some(_) => {}
                None => found.conflicts.push(format!(
                    "topic {} stays read-only, because the source no longer says whether it was promoted; `ottla mirror failover {}` makes it writable",
                    local.name, self.name
                )),
            },
            (MirrorPhase::Stopped { .. }, Some(returning)) => {
                found.failed_over.extend(returning.clone());
                found.revertible.insert(own.name, returning);
            }
            (MirrorPhase::Stopped { .. }, None) => {
                let is_mirrored_back = link.is_some_and(|link| link.is_copy() && link.state.source_id == local.id.to_string());
                let reverted = if is_mirrored_back {
                    Err(format!("the source mirrors topic {} from here; to exchange the roles, run `ottla mirror promote --reverse` there", local.name))
                } else {
                    let state = MirrorTopic { source_generation: state.source_generation, ..aligning(topic, state) };
                    existing(local, topic, state, source_api::stops(self.image, local.id))
                };
                found.revertible.insert(own.name, reverted);
            }
            _ if state.is_copying() && follows(state) && count > local.partition_count() => found.grown.push((own, count)),
            _ => {}
        }
    }

    fn classify_new(&self, topic: &Topic, link: Option<&Link>, found: &mut Discovery) {
        let mut origins =
            link.filter(|link| link.is_copy()).map_or_default(|link| link.state.origins.clone());
        // Its records come from this cluster.
        if origins.iter().any(|origin| **origin == **self.image.cluster_id()) {
            return;
        }
        match link.filter(|link| link.state.is_stopped()).and_then(|link| self.returning(topic, link)) {
            Some(Ok(existing)) => return found.failed_over.push(existing),
            Some(Err(conflict)) => return found.conflicts.push(conflict),
            None => {}
        }
        let name = format!("{}{}", self.settings.prefix, topic.name);
        let local = self.image.topic(&name).map(|local| self.image.read_only_topic(&local.name));
        match local {
            _ if (self.is_reserved)(&name) => {}
            // The source's topic was recreated, which its partitions report.
            Some(Some(state)) if state.mirror == self.name => {}
            Some(_) => found.conflicts.push(format!(
                "topic {name} already exists in this cluster, and may have records that the source lacks: leave it out with {}, or save them and delete it",
                if name == node::topics::SCHEMAS { "the setting copy" } else { "topics.exclude" }
            )),
            None => match validate_topic_name(&name) {
                Err(reason) => found.conflicts.push(reason),
                Ok(()) => {
                    origins.push(self.source_cluster_id.to_owned());
                    let state = MirrorTopic {
                        source_name: topic.name.to_string(),
                        source_id: topic.id.to_string(),
                        origins,
                        ..MirrorTopic::default()
                    };
                    found.new.push((topic.clone(), name, state));
                }
            },
        }
    }

    /// Returns the topic of this cluster that the source had copied before it made `topic` writable.
    fn returning(&self, topic: &Topic, link: &Link) -> Option<Result<Existing, String>> {
        let local = self
            .image
            .topic_by_id(link.state.source_id.parse().ok()?)
            .filter(|_| *link.cluster_id == **self.image.cluster_id())?;
        let own = self.image.mirror_topic(local.id).filter(|own| own.source_id == link.topic_id);
        let stops = if own.is_some_and(|own| has_stopped_later(own, &link.state)) {
            source_api::stops(self.image, local.id)
        } else {
            link.stops.clone()
        };
        let state = MirrorTopic {
            origins: vec![self.source_cluster_id.to_owned()],
            source_generation: link.state.generation,
            // This keeps the source's `ProducerIdSwap`. Applying it a second time restores the producer ids that the local logs have.
            ..aligning(topic, &link.state)
        };
        Some(existing(local, topic, state, stops))
    }
}

/// Returns the state of a topic that becomes a copy of `original`, after a copy between the two with the state `earlier`.
fn aligning(original: &Topic, earlier: &MirrorTopic) -> MirrorTopic {
    MirrorTopic {
        source_name: original.name.to_string(),
        source_id: original.id.to_string(),
        origins: earlier.origins.clone(),
        producer_ids: earlier.producer_ids,
        phase: MirrorPhase::Aligning,
        ..MirrorTopic::default()
    }
}

fn existing(
    local: &TopicImage,
    original: &Topic,
    state: MirrorTopic,
    stops: BTreeMap<i32, StopPoint>,
) -> Result<Existing, String> {
    let (name, here, there) = (local.name.to_string(), local.partitions.len(), original.partitions.len());
    if here > there {
        return Err(format!(
            "topic {name} has {here} partitions here and {there} in the source: add the others there"
        ));
    }
    Ok(Existing { name, id: local.id.to_string(), state, stops })
}
