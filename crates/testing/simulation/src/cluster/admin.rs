//! Administrative requests to the active controller.

use std::sync::Arc;

use controller::{ElectionType, FeatureUpdate, NewTopic, Reassignment, UpgradeType};
use metadata::ELIGIBLE_LEADER_REPLICAS_VERSION;
use model::{BrokerId, Uuid};

use super::clients::Stream;
use super::committers::CONSUMER_OFFSETS;
use super::coordinators::{SHARE_GROUP_STATE, TRANSACTION_STATE};
use super::transactors::{PARTITIONS, TRANSACTED};
use super::{Event, World};

const TOPICS_MAX: usize = 4;
/// Number of topics that are never deleted.
const FIXED: usize = 4;

impl World {
    pub(super) fn administrate(&mut self) {
        let wait = self.rng.between(300, 2_500);
        self.after(wait, Event::Admin);
        let Some(leader) = self.quorum.leader().map(|leader| leader.0 as usize) else { return };
        let Some(process) = &self.nodes[leader].process else { return };
        let controller = Arc::clone(&process.controller);
        self.set_clock_of(leader);
        let count = self.oracle.image().topic_count();
        match self.rng.below(10) {
            _ if self.faults_stopped => {}
            _ if count < FIXED => self.create_fixed(&controller),
            _ if count == FIXED => self.create_topic(&controller),
            0 | 1 if count < TOPICS_MAX + FIXED => self.create_topic(&controller),
            2 if count > FIXED + 1 => self.delete_topic(&controller),
            3..=6 => self.reassign(&controller),
            7 => {
                let keys = self.oracle.image().topics().map(|topic| (topic.name.to_string(), 0));
                let partitions: Vec<_> = keys.collect();
                self.runtime.block_on(controller.elect_leaders(ElectionType::Preferred, &partitions));
            }
            8 => self.runtime.block_on(controller.balance_leaders()),
            _ => {}
        }
        self.settle(leader);
    }

    fn create_fixed(&mut self, controller: &controller::Controller) {
        let topic = |name: &str| NewTopic {
            partitions: if name == SHARE_GROUP_STATE { 1 } else { PARTITIONS },
            replication_factor: 3,
            ..NewTopic::with_defaults(name.into())
        };
        let topics = [TRANSACTION_STATE, TRANSACTED, CONSUMER_OFFSETS, SHARE_GROUP_STATE].map(topic).into();
        drop(self.runtime.block_on(controller.create_topics(topics, false)));
        if self.settings.keeps_eligible {
            let update = FeatureUpdate {
                name: ELIGIBLE_LEADER_REPLICAS_VERSION.to_owned(),
                level: 1,
                upgrade_type: Some(UpgradeType::Upgrade),
            };
            drop(self.runtime.block_on(controller.update_features(&[update], false)));
        }
    }

    fn create_topic(&mut self, controller: &controller::Controller) {
        // Topic names are reused.
        let name = format!("t{}", self.rng.below(TOPICS_MAX));
        let partitions = 1 + self.rng.below(2_i32);
        let topic = NewTopic { partitions, replication_factor: 3, ..NewTopic::with_defaults(name.into()) };
        let created = self.runtime.block_on(controller.create_topics(vec![topic], false)).remove(0);
        let Ok(created) = created else { return };
        for index in 0..partitions {
            let producers = 1 + self.rng.below(2_usize);
            for _ in 0..producers {
                self.streams.push(Stream::new((created.id, index), self.streams.len() as i64));
            }
        }
    }

    fn delete_topic(&mut self, controller: &controller::Controller) {
        let topics = self
            .oracle
            .image()
            .topics()
            .filter(|topic| topic.name.starts_with("t") && &*topic.name != TRANSACTED);
        let ids: Vec<Uuid> = topics.map(|topic| topic.id).collect();
        let id = self.rng.pick(&ids).unwrap();
        drop(self.runtime.block_on(controller.delete_topics(vec![id])));
    }

    fn reassign(&mut self, controller: &controller::Controller) {
        let topics: Vec<_> = self.oracle.image().topics().cloned().collect();
        let topic = &topics[self.rng.below(topics.len())];
        let mut replicas: Vec<BrokerId> = self.nodes.iter().map(|node| node.id).collect();
        while replicas.len() > 3 {
            replicas.remove(self.rng.below(replicas.len()));
        }
        let turn = self.rng.below(3_usize);
        replicas.rotate_left(turn);
        let wanted = Reassignment {
            topic: topic.name.to_string(),
            partition: self.rng.below(topic.partitions.len()) as i32,
            replicas: (!self.rng.one_in(5)).then_some(replicas),
            throttle: None,
        };
        let moved =
            self.runtime.block_on(controller.reassign_partitions(std::slice::from_ref(&wanted), false));
        self.trace.note(self.now, format_args!("{wanted:?}: {moved:?}"));
    }
}
