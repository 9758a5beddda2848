//! Writes state to the share coordinator, one write at a time and in order. Changes made during a write go
//! into the next one.

use std::sync::Arc;

use coordinator::share::{Edits, WriteState, combine};
use coordinator::share_partition::{DeadLetter, StateWrite};
use model::{ApiError, ErrorCode};
use node::clock;
use storage::fs::serving;
use tokio::sync::oneshot;

use super::{GroupPartition, Open, State};
use crate::dead_letters::Letters;

#[derive(Debug, Default)]
pub(super) struct Writes {
    /// Bounded by the in-flight records, because each write but the last covers records that are settling.
    next: Vec<Queued>,
    /// Whether a task is writing. It checks `next` again afterwards.
    is_writing: bool,
    /// The number of the last write with edits.
    sequence: u64,
}

#[derive(Debug)]
struct Queued {
    write: StateWrite,
    reply: Option<oneshot::Sender<Result<(), ApiError>>>,
}

impl Writes {
    pub(super) fn is_busy(&self) -> bool {
        self.is_writing
    }
}

impl GroupPartition {
    pub(super) fn persist(
        &self,
        open: &mut Open,
        write: StateWrite,
        reply: Option<oneshot::Sender<Result<(), ApiError>>>,
    ) {
        // Any write supersedes one that has only the progress.
        open.writes.next.pop_if(|last| last.write.is_progress());
        open.writes.next.push(Queued { write, reply });
        if !open.writes.is_writing
            && let Some(this) = self.this.upgrade()
        {
            open.writes.is_writing = true;
            self.spawn("share-state-write", async move { this.write_all().await });
        }
    }

    async fn write_all(self: Arc<Self>) {
        while let Some((queued, write)) = self.next_write() {
            let written = self.host.states.write(&self.key, &write).await.map_err(to_member_error);
            if let Err(error) = &written {
                let (group, partition) = (&*self.group.id, self.partition.id());
                tracing::warn!(group, %partition, %error, "failed to write share group state");
            }
            if let Some(edits) = &write.edits {
                self.host.survey.edited(&self.key, edits, self.group.settings().failed_hold_ms);
            }
            self.written(queued, &written);
            match written {
                Err(error) if is_fenced(error.code) => self.close(Some(error.code)),
                // A later write could move the start offset past failed jobs that were not stored.
                Err(_) if write.edits.is_some() => self.close(Some(ErrorCode::NotLeaderOrFollower)),
                _ => {}
            }
        }
    }

    fn next_write(&self) -> Option<(Vec<Queued>, WriteState)> {
        let mut state = serving::lock(&self.state);
        let State::Open(open) = &mut *state else { return None };
        let queued = std::mem::take(&mut open.writes.next);
        let Some(last) = queued.last() else {
            open.writes.is_writing = false;
            return None;
        };
        let batches = queued.iter().flat_map(|queued| &queued.write.batches).copied();
        let list: Vec<_> = queued.iter().flat_map(|queued| &queued.write.edits).cloned().collect();
        let edits = (!list.is_empty()).then(|| {
            open.writes.sequence += 1;
            Edits { load_id: self.load_id, sequence: open.writes.sequence, at: clock::now(), list }
        });
        let write = WriteState {
            state_epoch: open.state_epoch,
            leader_epoch: self.leader_epoch,
            start_offset: Some(last.write.start_offset),
            delivery_complete_count: last.write.delivery_complete_count,
            batches: match &queued[..] {
                [one] => one.write.batches.clone(),
                _ => combine(batches, last.write.start_offset),
            },
            edits,
        };
        Some((queued, write))
    }

    /// Applies the result of a write. Members receive it even if the partition has been closed meanwhile.
    fn written(&self, mut queued: Vec<Queued>, written: &Result<(), ApiError>) {
        let replies: Vec<_> = queued.iter_mut().filter_map(|queued| queued.reply.take()).collect();
        if let State::Open(open) = &mut *serving::lock(&self.state) {
            for Queued { write, .. } in queued {
                let effects = open.core.written(&write, written.is_ok());
                self.apply_effects(open, effects, None);
            }
        }
        for reply in replies {
            // The requester may have gone.
            drop(reply.send(written.clone()));
        }
    }

    /// Sends dead letters, then archives their records whether or not the letters were written.
    /// `is_listed` says whether the records are among the stored failed jobs.
    pub(super) async fn send_dead_letter(&self, dead_letter: DeadLetter, is_listed: bool) {
        let letters = Letters {
            group_id: &self.group.id,
            source: self.partition.id(),
            listed_in: is_listed.then_some(self.key.topic_id),
            dead_letter: &dead_letter,
        };
        let written_end = self.host.dead_letters.send(letters, &|| self.is_closed()).await;
        if let State::Open(open) = &mut *serving::lock(&self.state) {
            open.letters = open.letters.saturating_sub(1);
            let effects = open.core.dead_lettered(&dead_letter, written_end);
            self.apply_effects(open, effects, None);
        }
    }
}

/// Maps a share coordinator's error to the one that the member receives.
pub(crate) fn to_member_error(error: ApiError) -> ApiError {
    let code = match error.code {
        ErrorCode::NotCoordinator
        | ErrorCode::CoordinatorNotAvailable
        | ErrorCode::CoordinatorLoadInProgress
        | ErrorCode::NetworkException => ErrorCode::CoordinatorNotAvailable,
        ErrorCode::GroupIdNotFound | ErrorCode::UnknownTopicOrPartition => error.code,
        ErrorCode::FencedLeaderEpoch | ErrorCode::FencedStateEpoch => ErrorCode::NotLeaderOrFollower,
        _ => ErrorCode::UnknownServerError,
    };
    ApiError { code, ..error }
}

/// Returns whether the error means that the state has another owner or was deleted.
fn is_fenced(member_error: ErrorCode) -> bool {
    matches!(
        member_error,
        ErrorCode::NotLeaderOrFollower | ErrorCode::GroupIdNotFound | ErrorCode::UnknownTopicOrPartition
    )
}
