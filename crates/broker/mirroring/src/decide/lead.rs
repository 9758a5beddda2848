//! Changes that the one broker makes which syncs a mirror's metadata.

use controller::{ConfigChange, ConfigOperation, MorePartitions};
use metadata::{ConfigResource, MetadataImage, MirrorKey, MirrorPhase, MirrorTopic, Promotion};
use model::{ApiError, BrokerId};
use node::topics::validate_topic_name;

use super::{Draft, refusal};
use crate::ownership::follows;
use crate::update::{LeadChange, NewTopic, TO_INHERITED, TopicRef};

/// Returns the broker that syncs the metadata of the mirror with this id.
pub(crate) fn lead_of(image: &MetadataImage, mirror_id: u64) -> Option<BrokerId> {
    let active = || image.brokers().filter(|broker| broker.is_active());
    active().nth(mirror_id.checked_rem(active().count() as u64)? as usize).map(|broker| broker.id)
}

impl Draft<'_> {
    pub(super) fn lead(&mut self, broker: i32, change: &LeadChange) -> Result<(), ApiError> {
        if lead_of(self.image, self.mirror.id) != Some(BrokerId(broker)) {
            return Err(refusal(format!("broker {broker} no longer syncs the mirror")));
        }
        match change {
            LeadChange::CreateTopics(_) | LeadChange::Adopted | LeadChange::Progress { .. }
                if self.mirror.is_ended => {}
            LeadChange::Adopt(adoptions) => self.adopt(adoptions),
            LeadChange::Adopted => self.mirror.has_adopted = true,
            LeadChange::Progress { recovery_point, source_ends } => {
                self.change_checkpoint(|it| it.advance(recovery_point.as_ref(), source_ends));
            }
            LeadChange::Conflicts(conflicts) => {
                self.change_checkpoint(|it| it.conflicts.clone_from(conflicts));
            }
            LeadChange::Omissions(lines) => self.change_checkpoint(|it| it.omissions.clone_from(lines)),
            LeadChange::CreateTopics(topics) => {
                // A switchover cannot take in a topic, because that is not fenced in the source.
                let running = self.promotions().find(|it| it.is_whole && !it.is_reverse);
                let phase = running.map(|it| MirrorPhase::Promoting(Promotion { is_draining: false, ..it }));
                topics.iter().try_for_each(|topic| self.create_topic(topic, phase.unwrap_or_default()))?;
            }
            LeadChange::Objects(changes) => self.change_objects(changes),
            LeadChange::AddPartitions(topics) => self.add_partitions(topics),
            LeadChange::Reverse(topics) => {
                // Only an operator makes a writable topic read-only.
                let image = self.image;
                topics
                    .iter()
                    .filter(|it| image.read_only_topic(&it.name).is_some())
                    .try_for_each(|topic| self.attach(topic))?;
            }
            LeadChange::Unfence(topics) => {
                for (wanted, promotion) in topics {
                    let fenced = self
                        .find(wanted)
                        .filter(|(_, state)| state.phase == MirrorPhase::Fenced { promotion: *promotion });
                    self.topics.extend(fenced.map(|(topic, _)| (topic.id, None)));
                }
            }
            LeadChange::CaughtUp(topics) => {
                for (topic, _) in self.find_all(topics) {
                    self.change(topic.id, |state| state.is_first_copy = false);
                }
            }
            LeadChange::Settings(topics) => {
                for (wanted, changes) in topics {
                    if self.find(wanted).is_some_and(|(_, state)| follows(state)) {
                        let changes = changes.iter().map(topic_config_change).collect();
                        self.edits.configs.push((ConfigResource::topic(&*wanted.name), changes));
                    }
                }
            }
            LeadChange::Drain { promotion, is_draining } => {
                self.change_promotion(*promotion, |state, promotion| {
                    state.phase =
                        MirrorPhase::Promoting(Promotion { is_draining: *is_draining, ..promotion });
                });
            }
            LeadChange::Stop { promotion: id } => {
                // A topic that has joined since the drain began has not been checked.
                if self.promotions().filter(|it| it.id == *id).all(|it| it.is_draining) {
                    self.change_promotion(*id, |state, _| {
                        state.phase = MirrorPhase::Stopping { is_planned: true }
                    });
                }
            }
        }
        Ok(())
    }

    fn add_partitions(&mut self, topics: &[(TopicRef, i32)]) {
        for (wanted, count) in topics {
            let found = self.find(wanted).filter(|(_, state)| state.is_copying() && follows(state));
            if found.is_some_and(|(topic, _)| topic.partition_count() < *count) {
                let more = MorePartitions { topic: wanted.name.clone(), count: *count, assignments: None };
                self.edits.new_partitions.push(more);
            }
        }
    }

    /// Iterates over the promotion of each topic that has one.
    fn promotions(&self) -> impl Iterator<Item = Promotion> {
        self.image.topics_of_mirror(self.name).filter_map(|(_, state)| match state.phase {
            MirrorPhase::Promoting(promotion) => Some(promotion),
            _ => None,
        })
    }

    fn create_topic(&mut self, new: &NewTopic, phase: MirrorPhase) -> Result<(), ApiError> {
        validate_topic_name(&new.name).map_err(refusal)?;
        if self.image.topic(&new.name).is_some() {
            return Ok(());
        }
        let topic = controller::NewTopic {
            partitions: new.partitions,
            replication_factor: new.replication_factor,
            configs: new.settings.iter().map(|(key, value)| (key.clone(), Some(value.clone()))).collect(),
            derived: new.derived.clone(),
            ..controller::NewTopic::with_defaults(new.name.as_str().into())
        };
        let state = MirrorTopic {
            mirror: self.name.to_owned(),
            producer_ids: self.image.mirror_value(MirrorKey::ProducerIds).unwrap_or_default(),
            generation: self.generation(),
            created_ms: Some(self.inputs.now.0),
            phase,
            is_first_copy: true,
            ..new.state.clone()
        };
        self.edits.new_topics.push((topic, state));
        Ok(())
    }
}

fn topic_config_change(change: &(String, Option<String>)) -> ConfigChange {
    match change.0.strip_prefix(TO_INHERITED) {
        Some(key) => ConfigChange { name: key.to_owned(), operation: ConfigOperation::Inherit, value: None },
        None => config_change(change),
    }
}

pub(super) fn config_change((name, value): &(String, Option<String>)) -> ConfigChange {
    let operation = if value.is_some() { ConfigOperation::Set } else { ConfigOperation::Reset };
    ConfigChange { name: name.clone(), operation, value: value.clone() }
}
