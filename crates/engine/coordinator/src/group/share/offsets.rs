//! Initialises, alters and deletes share partition states, which hold a share group's offsets.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use model::{ApiError, ErrorCode, Millis, Offset, Uuid};

use super::draft::Draft;
use super::record::Change;
use crate::group::assignor::Partitions;
use crate::group::modern::Context;
use crate::group::request::{DeleteStates, InitializeStates, ShareStatesRequest, ShareStatesResponse};

impl Draft {
    pub(in crate::group) fn answer(
        &mut self,
        context: &Context<'_>,
        request: &ShareStatesRequest,
    ) -> ShareStatesResponse {
        match request {
            ShareStatesRequest::Initialized { initialized, failed } => {
                self.initialized(context, initialized, failed);
                ShareStatesResponse::Done
            }
            ShareStatesRequest::Alter(offsets) => {
                ShareStatesResponse::Initialize(self.alter(context, offsets))
            }
            ShareStatesRequest::Delete(topic_ids) => {
                ShareStatesResponse::Delete(self.delete_states(context, Some(topic_ids)))
            }
            ShareStatesRequest::Deleted(topic_ids) => {
                self.forget_states(&topic_ids.iter().copied().collect());
                ShareStatesResponse::Done
            }
            ShareStatesRequest::Attend(topics) => {
                ShareStatesResponse::Initialize(Ok(self.attend(context, topics)))
            }
            ShareStatesRequest::List => {
                let topics = self.group.states.initialized.iter();
                let partitions = topics.map(|(topic_id, of)| (*topic_id, of.partitions.clone()));
                ShareStatesResponse::Partitions(partitions.collect())
            }
        }
    }

    /// Begins initialising the partitions of `topics` that have no state, including those whose initialisation may have been lost.
    fn attend(&mut self, context: &Context<'_>, topics: &BTreeSet<Arc<str>>) -> InitializeStates {
        let missing = self.group.states.missing(topics.iter(), &context.cluster.image, true);
        // A new group needs its epoch records. A repeated initialisation keeps the epoch, which makes it harmless.
        if !missing.is_empty() && self.group.member_count() == 0 && self.group.states.initializing.is_empty()
        {
            self.next_empty_epoch(context);
        }
        self.begin_to_initialize(context, &missing)
            .unwrap_or_else(|| self.to_initialize(&missing, |_, _| None))
    }

    /// Records the outcome of a state initialisation.
    fn initialized(&mut self, context: &Context<'_>, initialized: &Partitions, failed: &Partitions) {
        let mut after = (*self.group.states).clone();
        after.end(initialized, failed, &context.cluster.image);
        if after != *self.group.states {
            self.put_states(|states| *states = after);
        }
    }

    /// Begins resetting the group's start offsets to `offsets`.
    ///
    /// # Errors
    /// NON_EMPTY_GROUP
    fn alter(
        &mut self,
        context: &Context<'_>,
        offsets: &BTreeMap<Uuid, BTreeMap<i32, Offset>>,
    ) -> Result<InitializeStates, ApiError> {
        self.check_empty()?;
        let topics = offsets.iter().filter(|(_, partitions)| !partitions.is_empty());
        let partitions: Partitions =
            topics.map(|(topic_id, partitions)| (*topic_id, partitions.keys().copied().collect())).collect();
        if !partitions.is_empty() {
            // The new state epoch fences earlier requests that are still on their way (KAFKA-20910).
            self.next_empty_epoch(context);
            self.put_states(|states| states.begin(&partitions, &context.cluster.image));
        }
        // A negative offset leaves the choice to the partition's leader.
        let start_offset = |topic_id, partition| {
            offsets.get(&topic_id)?.get(&partition).copied().filter(|offset| *offset >= Offset::ZERO)
        };
        Ok(self.to_initialize(&partitions, start_offset))
    }

    /// Begins deleting the group's states for these topics, or for all topics if `None`.
    ///
    /// # Errors
    /// NON_EMPTY_GROUP
    pub(in crate::group) fn delete_states(
        &mut self,
        context: &Context<'_>,
        topic_ids: Option<&[Uuid]>,
    ) -> Result<DeleteStates, ApiError> {
        self.check_empty()?;
        let states = Arc::clone(&self.group.states);
        let known = states.topic_ids();
        let (named, unknown): (BTreeSet<Uuid>, Vec<Uuid>) = match topic_ids {
            None => (known, Vec::new()),
            Some(topic_ids) => {
                let (named, unknown): (Vec<Uuid>, _) =
                    topic_ids.iter().copied().partition(|topic_id| known.contains(topic_id));
                (named.into_iter().collect(), unknown)
            }
        };
        let of_topic = |topic_id: &Uuid| (*topic_id, states.of_topic(*topic_id, &context.cluster.image));
        let partitions: Partitions =
            named.iter().map(of_topic).filter(|(_, partitions)| !partitions.is_empty()).collect();
        if !partitions.is_empty() {
            self.put_states(|states| states.begin_deletion(&named));
        }
        Ok(DeleteStates { group_id: Arc::clone(&self.group.group_id), partitions, unknown })
    }

    /// Removes topics whose states have been deleted.
    pub(in crate::group) fn forget_states(&mut self, topic_ids: &BTreeSet<Uuid>) {
        if !topic_ids.is_disjoint(&self.group.states.topic_ids()) {
            self.put_states(|states| states.forget(topic_ids));
        }
    }

    /// Bumps the epoch of a group without members, whose assignment is complete as it is.
    fn next_empty_epoch(&mut self, context: &Context<'_>) {
        self.next_epoch_without(context);
        self.put(&Change::TargetEpoch(Some((self.group.epoch.epoch, Millis(0)))));
    }

    fn check_empty(&self) -> Result<(), ApiError> {
        match self.group.member_count() {
            0 => Ok(()),
            _ => Err(ApiError::new(ErrorCode::NonEmptyGroup, "The group is not empty.")),
        }
    }
}
