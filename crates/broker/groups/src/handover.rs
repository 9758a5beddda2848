//! Holds back the members of a mirrored group until the group has left the source cluster.

use std::fmt::Debug;

use coordinator::group::{GroupRequest, GroupSnapshot, ShareStatesRequest, subscribed_topics};
use futures_util::future::BoxFuture;
use protocol::Str;

/// The member epoch with which a member joins.
const JOIN_EPOCH: i32 = 0;

/// Decides when a group may have members in this cluster. Mirroring implements it.
pub trait Handover: Debug + Send + Sync {
    /// Returns whether there is any mirror.
    fn is_active(&self) -> bool;
    /// Decides on a member that joins. `local` is the group as this coordinator knows it.
    fn admission(
        &self,
        group_id: &str,
        subscription: &Subscription,
        local: Option<&GroupSnapshot>,
    ) -> Admission;
}

/// Whether a member may join.
#[expect(missing_debug_implementations, reason = "a future has none")]
pub enum Admission {
    Granted,
    /// The member gets a retriable error.
    Refused,
    /// No source is known to have the group, but it may have just started in one. The future asks them, and returns whether one has it.
    Unlisted(BoxFuture<'static, bool>),
}

/// The topics that a joining member asks for. It is empty if the member is no consumer, or does not know them yet.
#[derive(Debug, Default)]
pub struct Subscription {
    pub names: Vec<Str>,
    pub patterns: Vec<Str>,
}

impl Subscription {
    /// Returns `None` unless the request is a join.
    pub(crate) fn of_join(request: &GroupRequest) -> Option<Self> {
        let named = |names: Option<Vec<Str>>| Self { names: names.unwrap_or_default(), patterns: Vec::new() };
        Some(match request {
            GroupRequest::JoinGroup { request, .. } => {
                let protocol = request.protocols.first().filter(|_| &*request.protocol_type == "consumer");
                named(protocol.and_then(|protocol| subscribed_topics(protocol.metadata.clone())))
            }
            GroupRequest::ConsumerGroupHeartbeat { request, .. } if request.member_epoch == JOIN_EPOCH => {
                Self {
                    patterns: request
                        .subscribed_topic_regex
                        .iter()
                        .filter(|it| !it.is_empty())
                        .cloned()
                        .collect(),
                    ..named(request.subscribed_topic_names.clone())
                }
            }
            GroupRequest::StreamsGroupHeartbeat { request, .. } if request.member_epoch == JOIN_EPOCH => {
                let mut all = Self::default();
                for part in request.topology.iter().flat_map(|topology| &topology.subtopologies) {
                    all.names.extend(part.source_topics.iter().cloned());
                    all.patterns.extend(part.source_topic_regex.iter().cloned());
                }
                all
            }
            GroupRequest::ShareGroupHeartbeat { request, .. } if request.member_epoch == JOIN_EPOCH => {
                named(request.subscribed_topic_names.clone())
            }
            GroupRequest::ShareStates { request: ShareStatesRequest::Attend(topics), .. } => {
                named(Some(topics.iter().map(|name| Str::from(&**name)).collect()))
            }
            _ => return None,
        })
    }
}
