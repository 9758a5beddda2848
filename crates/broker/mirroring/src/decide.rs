//! The state machine of mirrors and their topics: an image and an update give the edits that the controller commits. Pure.

mod lead;
mod objects;
mod steps;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use client::admin::mirrors::Connection;
use controller::MirrorEdits;
use metadata::{
    MetadataImage, Mirror, MirrorKey, MirrorPhase, MirrorStep, MirrorTopic, ProducerIdSwap, Promotion,
    TopicImage,
};
use model::{ApiError, ErrorCode, Millis, Uuid};
use node::topics::SCHEMAS;
use protocol::records::metadata::producer_ids_record::ProducerIdsRecord;

pub(crate) use lead::lead_of;

use crate::checkpoint::Checkpoint;
use crate::ownership::follows;
use crate::settings::{MirrorSettings, PREFIX, check_name};
use crate::update::{Change, Existing, TopicRef, Update};

const MIRRORS_MAX: usize = 50;
/// A stored value is a protocol string.
const VALUE_BYTES_MAX: usize = 32_000;
/// No cluster counts its producer ids up to here.
const PRODUCER_ID_BASE_MIN: i64 = 1 << 40;

/// The inputs that would make a decision impure.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Inputs {
    pub(crate) now: Millis,
    pub(crate) random: u64,
}

/// One mirror while an update changes it.
struct Draft<'a> {
    image: &'a MetadataImage,
    name: &'a str,
    mirror: Mirror,
    inputs: Inputs,
    /// The new states. `None` makes a topic an ordinary one.
    topics: BTreeMap<Uuid, Option<MirrorTopic>>,
    edits: MirrorEdits,
}

pub(crate) fn decide(
    image: &MetadataImage,
    update: &Update,
    inputs: Inputs,
) -> Result<MirrorEdits, ApiError> {
    let name = &*update.mirror;
    let mirror = match (image.mirror(name), &update.change) {
        (Some(mirror), _) if mirror.id == update.mirror_id => Mirror::clone(mirror),
        (None, Change::Create { definition, .. }) => Mirror { id: update.mirror_id, ..definition.clone() },
        (Some(_), Change::Create { .. }) => return Err(refusal(format!("Mirror {name} already exists."))),
        (_, Change::Delete) => return Ok(MirrorEdits::default()),
        _ => return Err(unknown(name)),
    };
    let mut draft =
        Draft { image, name, mirror, inputs, topics: BTreeMap::new(), edits: MirrorEdits::default() };
    match &update.change {
        Change::Create { definition, connection, topics } => draft.create(definition, connection, topics)?,
        Change::Set { settings, connection } => draft.set(settings, connection.as_ref())?,
        Change::Delete => return draft.delete(),
        Change::Pause { is_paused, topics } => draft.pause(*is_paused, topics.as_deref()),
        Change::Forward { is_on, topics } => draft.forward(*is_on, topics)?,
        Change::Promote { promotion, topics } => draft.promote(*promotion, topics)?,
        Change::CancelPromotion { id, reason } => draft.change_promotion(*id, |state, _| {
            (state.phase, state.promotion_error) =
                (MirrorPhase::Mirroring, Some(reason.chars().take(1_000).collect()));
        }),
        Change::Failover { topics } => draft.fail_over(topics)?,
        Change::Resync { partitions } => draft.resync(partitions)?,
        Change::Steps(reports) => draft.take_reports(reports),
        Change::Losses(losses) => draft.change_checkpoint(|it| it.add_losses(losses, inputs.now)),
        Change::Lead { broker, change } => draft.lead(*broker, change)?,
    }
    Ok(draft.finish())
}

pub(crate) fn unknown(name: &str) -> ApiError {
    ApiError::new(
        ErrorCode::ResourceNotFound,
        format!("There is no mirror {name}. `ottla mirror list` shows the mirrors."),
    )
}

pub(crate) fn refusal(message: String) -> ApiError {
    ApiError::new(ErrorCode::InvalidRequest, message)
}

impl<'a> Draft<'a> {
    /// Returns one of this mirror's topics as the image has it.
    fn find(&self, wanted: &TopicRef) -> Option<(&'a TopicImage, &'a MirrorTopic)> {
        let topic = self.image.topic(&wanted.name)?;
        let state = self.image.mirror_topic(topic.id)?;
        (state.mirror == self.name && state.generation == wanted.generation).then_some((topic, state))
    }

    fn find_all(&self, wanted: &[TopicRef]) -> Vec<(&'a TopicImage, &'a MirrorTopic)> {
        wanted.iter().filter_map(|wanted| self.find(wanted)).collect()
    }

    fn change(&mut self, id: Uuid, change: impl FnOnce(&mut MirrorTopic)) {
        let known = || self.image.mirror_topic(id).map(|state| MirrorTopic::clone(state));
        if let Some(state) = self.topics.entry(id).or_insert_with(known) {
            change(state);
        }
    }

    fn change_checkpoint(&mut self, change: impl FnOnce(&mut Checkpoint)) {
        let mut checkpoint = Checkpoint::of(self.image, self.name);
        change(&mut checkpoint);
        self.edits.records.push(MirrorKey::Checkpoint(self.name).set(&checkpoint));
    }

    /// Returns a positive number that no earlier command has used.
    fn generation(&self) -> i64 {
        self.image.offset().0 + 2
    }

    fn create(
        &mut self,
        definition: &Mirror,
        connection: &Connection,
        topics: &[Existing],
    ) -> Result<(), ApiError> {
        if self.image.mirror(self.name).is_none() {
            check_name(self.name)?;
            MirrorSettings::parse(&self.mirror.settings)?;
            if self.image.mirrors().count() >= MIRRORS_MAX {
                return Err(refusal(format!("A cluster can have {MIRRORS_MAX} mirrors.")));
            }
            self.store_connection(connection)?;
            self.separate_producer_ids();
            self.disown_leftovers();
        }
        self.mirror.is_failback |= definition.is_failback;
        // A pause concerned the topics of that time.
        self.mirror.is_paused &= !self.mirror.is_ended;
        topics.iter().try_for_each(|topic| self.attach(topic))
    }

    /// Keeps a new mirror from inheriting the topics of a deleted one of the same name, and its marks unless the source is the same.
    fn disown_leftovers(&mut self) {
        let (image, name, mut has_same_source) = (self.image, self.name, false);
        for (id, state) in image.mirror_topic_states().filter(|(_, state)| state.mirror == name) {
            has_same_source |= state.origins.last() == Some(&self.mirror.source_cluster_id);
            self.change(id, |state| state.mirror.clear());
        }
        if !has_same_source {
            self.remove_marks();
        }
    }

    fn remove_marks(&mut self) {
        let marks = self.image.copied_by_mirror(self.name).into_iter();
        self.edits
            .records
            .extend(marks.map(|(object, _)| MirrorKey::Copied { mirror: self.name, object }.remove()));
    }

    fn store_connection(&mut self, connection: &Connection) -> Result<(), ApiError> {
        if serde_json::to_string(connection).map_or(true, |text| text.len() > VALUE_BYTES_MAX) {
            let message = format!(
                "The connection settings exceed {VALUE_BYTES_MAX} bytes. Use a truststore with only the source's CA."
            );
            return Err(refusal(message));
        }
        self.edits.records.push(MirrorKey::Connection(self.name).set(connection));
        Ok(())
    }

    /// With the cluster's first mirror, moves its future producer ids to a random range. See [`ProducerIdSwap`].
    fn separate_producer_ids(&mut self) {
        if self.image.mirror_value::<ProducerIdSwap>(MirrorKey::ProducerIds).is_some() {
            return;
        }
        let count = self.image.next_producer_id();
        let base = count.max(PRODUCER_ID_BASE_MIN).saturating_add((self.inputs.random >> 12) as i64);
        let jump = ProducerIdsRecord {
            broker_id: -1,
            broker_epoch: -1,
            next_producer_id: base.saturating_add(count),
            ..Default::default()
        };
        self.edits.records.extend([MirrorKey::ProducerIds.set(&ProducerIdSwap { count, base }), jump.into()]);
    }

    /// Makes an existing topic read-only.
    fn attach(&mut self, existing: &Existing) -> Result<(), ApiError> {
        let name = &existing.name;
        let topic = self.image.topic(name).filter(|topic| topic.id.to_string() == existing.id);
        let topic = topic.ok_or_else(|| refusal(format!("Topic {name} was deleted or recreated.")))?;
        let is_aligning = existing.state.phase == MirrorPhase::Aligning;
        match self.image.read_only_topic(name) {
            None => {}
            Some(known) if known.mirror != self.name || known.source_id != existing.state.source_id => {
                return Err(known.refusal(name));
            }
            Some(known) if matches!(known.phase, MirrorPhase::Fenced { .. }) => {}
            Some(_) if is_aligning => return Ok(()),
            Some(known) => return Err(known.refusal(name)),
        }
        let state = MirrorTopic {
            mirror: self.name.to_owned(),
            generation: self.generation(),
            is_first_copy: true,
            ..existing.state.clone()
        };
        self.topics.insert(topic.id, Some(state));
        if !is_aligning {
            self.remove_steps(topic.id);
            return Ok(());
        }
        self.mirror.is_ended = false;
        let known = self.image.mirror_topic(topic.id).map_or(0, |known| known.source_generation);
        // A revert is a failback too if the source has been a copy in the meantime.
        self.mirror.is_failback |= existing.state.source_generation != 0;
        self.mirror.has_adopted &= known == existing.state.source_generation;
        for index in 0..topic.partition_count() {
            let step = MirrorStep::Align { failover: existing.stops.get(&index).copied(), is_original: true };
            self.edits.records.push(MirrorKey::Step(topic.id, index).set(&step));
        }
        Ok(())
    }

    fn remove_steps(&mut self, id: Uuid) {
        self.edits
            .records
            .extend(self.image.mirror_steps(id).map(|(index, _)| MirrorKey::Step(id, index).remove()));
    }

    fn set(
        &mut self,
        settings: &BTreeMap<String, String>,
        connection: Option<&Connection>,
    ) -> Result<(), ApiError> {
        let prefix = self.mirror.settings.get(PREFIX).cloned();
        let before = MirrorSettings::parse(&self.mirror.settings).unwrap_or_default();
        self.mirror.settings.extend(settings.clone());
        self.mirror.settings.retain(|_, value| !value.is_empty());
        if self.mirror.settings.get(PREFIX) != prefix.as_ref() {
            return Err(refusal("The prefix cannot be changed. Create another mirror.".to_owned()));
        }
        let after = MirrorSettings::parse(&self.mirror.settings)?;
        for (topic, state) in self.image.topics_of_mirror(self.name) {
            let is_selected = after.selects_topic(&state.source_name);
            if is_selected == before.selects_topic(&state.source_name) {
                continue;
            } else if state.is_stopped() {
                self.change(topic.id, |state| state.is_excluded = !is_selected);
                continue;
            } else if state.phase != MirrorPhase::Mirroring || state.is_forwarding {
                return Err(refusal(format!(
                    "Topic {} is forwarding or changing its role, so whether it is mirrored cannot be changed.",
                    topic.name
                )));
            }
            self.mirror.is_ended &= !is_selected;
            self.change(topic.id, |state| {
                (state.is_excluded, state.is_paused) = (!is_selected, !is_selected);
            });
        }
        connection.map_or(Ok(()), |connection| self.store_connection(connection))
    }

    /// Keeps the topics' states and the marks, with which the old source can fail back.
    fn delete(mut self) -> Result<MirrorEdits, ApiError> {
        let (image, name) = (self.image, self.name);
        if let Some((topic, _)) = image.topics_of_mirror(name).find(|(_, state)| !state.is_stopped()) {
            return Err(refusal(format!(
                "Topic {} is still mirrored. Run `ottla mirror promote {name}` or `ottla mirror failover {name}` first.",
                topic.name
            )));
        }
        for (id, state) in image.mirror_topic_states().filter(|(id, _)| image.topic_by_id(*id).is_none()) {
            if state.mirror == name || image.mirror(&state.mirror).is_none() {
                self.remove_steps(id);
                self.edits.records.push(MirrorKey::Topic(id).remove());
            }
        }
        if image.topics_of_mirror(name).next().is_none() {
            self.remove_marks();
        }
        let keys = [MirrorKey::Checkpoint(name), MirrorKey::Connection(name), MirrorKey::Mirror(name)];
        self.edits.records.extend(keys.map(MirrorKey::remove));
        Ok(self.edits)
    }

    fn pause(&mut self, is_paused: bool, topics: Option<&[TopicRef]>) {
        if let Some(topics) = topics {
            for (topic, _) in self.find_all(topics) {
                self.change(topic.id, |state| state.is_paused = is_paused || state.is_excluded);
            }
            return;
        }
        self.mirror.is_paused = is_paused;
        for (topic, _) in
            self.image.topics_of_mirror(self.name).filter(|(_, state)| state.is_paused && !is_paused)
        {
            self.change(topic.id, |state| state.is_paused = state.is_excluded);
        }
    }

    /// Checks that a topic is being copied.
    fn check_copying(&self, topic: &TopicImage, state: &MirrorTopic) -> Result<(), ApiError> {
        let obstacle = match state.phase {
            _ if state.is_excluded => {
                "is excluded by the mirror's settings. Include it again, fail it over, or delete it"
            }
            _ if state.is_paused || self.mirror.is_paused => "is paused. Resume it first",
            MirrorPhase::Fenced { .. } => "is moving to the source. Wait until it is mirrored back",
            MirrorPhase::Aligning => "is being compared with the source. Wait until it is mirrored",
            MirrorPhase::Stopping { .. } | MirrorPhase::Stopped { .. } => "is no longer mirrored",
            MirrorPhase::Mirroring | MirrorPhase::Promoting(_) => return Ok(()),
        };
        Err(refusal(format!("Topic {} {obstacle}.", topic.name)))
    }

    fn forward(&mut self, is_on: bool, topics: &[TopicRef]) -> Result<(), ApiError> {
        for (topic, state) in self.find_all(topics) {
            if is_on {
                self.check_copying(topic, state)?;
            }
            if is_on && state.is_first_copy {
                let message = format!(
                    "Topic {} is still in its first copy, so its producers would time out. Wait until it has caught up.",
                    topic.name
                );
                return Err(refusal(message));
            }
            self.change(topic.id, |state| state.is_forwarding = is_on);
        }
        Ok(())
    }

    /// Refuses to make the registry writable while records that refer to the source's schemas still arrive.
    fn check_schemas_last(&self, topics: &[(&TopicImage, &MirrorTopic)]) -> Result<(), ApiError> {
        if !topics.iter().any(|(topic, state)| &*topic.name == SCHEMAS && follows(state)) {
            return Ok(());
        }
        let named: BTreeSet<Uuid> = topics.iter().map(|(topic, _)| topic.id).collect();
        let mut others =
            self.image.topics_of_mirror(self.name).filter(|(topic, _)| !named.contains(&topic.id));
        let Some((other, _)) = others.find(|(_, state)| follows(state)) else { return Ok(()) };
        Err(refusal(format!(
            "{SCHEMAS} must come last, or together with the other topics, but topic {} is still mirrored.",
            other.name
        )))
    }

    fn promote(&mut self, promotion: Promotion, topics: &[TopicRef]) -> Result<(), ApiError> {
        let topics = self.find_all(topics);
        self.check_schemas_last(&topics)?;
        for (topic, state) in topics {
            match state.phase {
                MirrorPhase::Promoting(running) if running.id == promotion.id => continue,
                MirrorPhase::Stopping { is_planned: true }
                | MirrorPhase::Stopped { is_planned: true, .. } => continue,
                MirrorPhase::Promoting(_) => {
                    return Err(refusal(format!("Topic {} is already being promoted.", topic.name)));
                }
                _ => self.check_copying(topic, state)?,
            }
            self.change(topic.id, |state| {
                (state.phase, state.promotion_error) = (MirrorPhase::Promoting(promotion), None);
            });
        }
        Ok(())
    }

    /// Changes the topics of a running promotion.
    fn change_promotion(&mut self, id: i64, change: impl Fn(&mut MirrorTopic, Promotion)) {
        for (topic, state) in self.image.topics_of_mirror(self.name) {
            if let MirrorPhase::Promoting(promotion) = state.phase
                && promotion.id == id
            {
                self.change(topic.id, |state| change(state, promotion));
            }
        }
    }

    fn fail_over(&mut self, topics: &[TopicRef]) -> Result<(), ApiError> {
        let topics = self.find_all(topics);
        self.check_schemas_last(&topics)?;
        for (topic, state) in topics {
            match state.phase {
                MirrorPhase::Stopping { .. } | MirrorPhase::Stopped { .. } => {}
                MirrorPhase::Fenced { .. } => drop(self.topics.insert(topic.id, None)),
                _ => self.change(topic.id, |state| state.phase = MirrorPhase::Stopping { is_planned: false }),
            }
        }
        Ok(())
    }

    fn resync(&mut self, partitions: &[(TopicRef, i32)]) -> Result<(), ApiError> {
        for (wanted, index) in partitions {
            let Some((topic, state)) =
                self.find(wanted).filter(|(topic, _)| topic.partition(*index).is_some())
            else {
                continue;
            };
            self.check_copying(topic, state)?;
            if state.phase != MirrorPhase::Mirroring {
                return Err(refusal(format!(
                    "Topic {} is being promoted. Wait until that has timed out.",
                    topic.name
                )));
            }
            if matches!(self.image.mirror_step(topic.id, *index), None | Some(MirrorStep::Restarted { .. })) {
                let step = MirrorStep::Align { failover: None, is_original: false };
                self.edits.records.push(MirrorKey::Step(topic.id, *index).set(&step));
                self.change(topic.id, |state| state.is_first_copy = true);
            }
        }
        Ok(())
    }

    fn finish(mut self) -> MirrorEdits {
        let (image, name) = (self.image, self.name);
        let (mut has_stopped, mut is_any) = (false, false);
        for (id, state) in image.mirror_topic_states().filter(|(_, state)| state.mirror == name) {
            if image.topic_by_id(id).is_some() {
                let next = self.topics.get(&id).map_or(Some(&**state), Option::as_ref);
                has_stopped |= next.is_some_and(|next| {
                    next.phase != state.phase && matches!(next.phase, MirrorPhase::Stopping { .. })
                });
                is_any |= next.is_some_and(follows);
            } else if image.deleted_topic(id).is_none() {
                self.topics.insert(id, None);
            }
        }
        self.mirror.is_ended |= has_stopped && !is_any;
        for (id, state) in std::mem::take(&mut self.topics) {
            match state {
                Some(state) if image.mirror_topic(id).is_some_and(|known| **known == state) => {}
                Some(state) => self.edits.records.push(MirrorKey::Topic(id).set(&state)),
                None => {
                    self.remove_steps(id);
                    self.edits.records.push(MirrorKey::Topic(id).remove());
                }
            }
        }
        if image.mirror(name).is_none_or(|known| **known != self.mirror) {
            self.edits.records.push(MirrorKey::Mirror(name).set(&self.mirror));
        }
        self.edits
    }
}
