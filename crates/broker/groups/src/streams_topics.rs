//! Creates the internal topics of streams groups: repartition and changelog topics. A heartbeat reveals which
//! are missing and is answered while they are being created; later heartbeats report any errors. The
//! topics are created with the member's identity, so its ACLs, its mutation quota and the audit log apply.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Arc;

use controller::NewTopic;
use coordinator::group::InternalTopic;
use model::{ApiError, ErrorCode};
use node::clock;
use node::controller_channel::Requester;
use parking_lot::Mutex;
use supervisor::spawn_restarting;
use timebase::Monotonic;

use crate::Groups;

/// Limit on topics being created, and on remembered failures. Further topics wait for a later heartbeat.
const TOPICS_MAX: usize = 1_000;

#[derive(Debug, Default)]
pub(crate) struct StreamsTopics(Mutex<Topics>);

#[derive(Debug, Default)]
struct Topics {
    in_flight: HashSet<Arc<str>>,
    failed: HashMap<Arc<str>, Failure>,
}

/// A failed creation. The topic is not retried before `until`.
#[derive(Debug)]
struct Failure {
    message: String,
    until: Monotonic,
}

impl Topics {
    /// Returns the topics to create now, and the recent errors of the others.
    fn begin(
        &mut self,
        topics: Vec<InternalTopic>,
        now: Monotonic,
    ) -> (Vec<InternalTopic>, BTreeMap<Arc<str>, String>) {
        self.failed.retain(|_, failure| now < failure.until);
        let mut errors = BTreeMap::new();
        let mut new = Vec::new();
        for topic in topics {
            if let Some(failure) = self.failed.get(&topic.name) {
                errors.insert(topic.name, failure.message.clone());
            } else if self.in_flight.len() < TOPICS_MAX && self.in_flight.insert(Arc::clone(&topic.name)) {
                new.push(topic);
            }
        }
        (new, errors)
    }

    fn end(&mut self, name: &Arc<str>, result: Result<(), ApiError>, until: Monotonic) {
        self.in_flight.remove(name);
        let Err(ApiError { code, message }) = result else { return };
        if code != ErrorCode::TopicAlreadyExists && self.failed.len() < TOPICS_MAX {
            let message = message.unwrap_or_else(|| code.name().to_owned());
            self.failed.insert(Arc::clone(name), Failure { message, until });
        }
    }
}

impl Groups {
    /// Starts creating the topics that are not already being created. Returns the errors of the last
    /// `retry_ms`, by topic name.
    pub(crate) fn create_streams_topics(
        self: &Arc<Self>,
        requester: Requester,
        topics: Vec<InternalTopic>,
        retry_ms: i64,
    ) -> BTreeMap<Arc<str>, String> {
        let (new, errors) = self.streams_topics.0.lock().begin(topics, clock::monotonic());
        if !new.is_empty() {
            let this = Arc::clone(self);
            // Topics stay in flight until this task ends them, so it starts over after a panic.
            spawn_restarting(
                "streams-topics",
                (this, Arc::new(requester), new),
                move |(this, requester, new)| async move {
                    let names: Vec<Arc<str>> = new.iter().map(|topic| Arc::clone(&topic.name)).collect();
                    let mut created = Vec::with_capacity(names.len());
                    for request in split_into_requests(new) {
                        let topics: Vec<_> = request.into_iter().map(new_topic).collect();
                        created.extend(
                            this.node.controller_channel.create_topics_for(&requester, &topics).await,
                        );
                    }
                    let until = clock::monotonic().plus_ms(retry_ms);
                    let mut topics = this.streams_topics.0.lock();
                    names.iter().zip(created).for_each(|(name, result)| topics.end(name, result, until));
                },
            );
        }
        errors
    }
}

/// Splits the topics into requests that stay within the controller's partition limit.
fn split_into_requests(topics: Vec<InternalTopic>) -> Vec<Vec<InternalTopic>> {
    const PARTITIONS_MAX: i32 = 10_000;
    let (mut requests, mut partitions) = (vec![Vec::new()], 0_i32);
    for topic in topics {
        partitions = partitions.saturating_add(topic.partitions);
        if partitions > PARTITIONS_MAX {
            partitions = topic.partitions;
            requests.push(Vec::new());
        }
        if let Some(request) = requests.last_mut() {
            request.push(topic);
        }
    }
    requests
}

fn new_topic(topic: InternalTopic) -> NewTopic {
    let configs = topic.configs.iter().map(|(key, value)| (key.to_string(), Some(value.to_string())));
    NewTopic {
        partitions: topic.partitions,
        replication_factor: if topic.replication_factor == 0 { -1 } else { topic.replication_factor },
        configs: configs.collect(),
        ..NewTopic::with_defaults(topic.name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn topic(name: &str) -> InternalTopic {
        InternalTopic { name: name.into(), partitions: 1, replication_factor: 0, configs: Vec::new() }
    }

    #[test]
    fn topic_is_created_once_and_retried_only_after_a_backoff() {
        let mut topics = Topics::default();
        let all = || vec![topic("a"), topic("b")];
        let (new, errors) = topics.begin(all(), Monotonic(0));
        assert_eq!((new, errors.len()), (all(), 0));
        assert!(topics.begin(all(), Monotonic(1)).0.is_empty(), "both are being made");
        topics.end(&"a".into(), Err(ApiError::new(ErrorCode::InvalidConfig, "why")), Monotonic(10));
        topics.end(&"b".into(), Err(ErrorCode::TopicAlreadyExists.into()), Monotonic(10));
        let (new, errors) = topics.begin(all(), Monotonic(9));
        assert_eq!((new, errors), (vec![topic("b")], BTreeMap::from([("a".into(), "why".to_owned())])));
        assert_eq!(topics.begin(all(), Monotonic(10)).0, [topic("a")]);
    }
}
