//! Sends acknowledgements to leaders. Those that arrive while a request is in flight share the next one.

use std::collections::hash_map::Entry;
use std::collections::{HashMap, VecDeque};
use std::sync::{Arc, OnceLock};

use client::{ClientError, Cluster};
use model::{BrokerId, ErrorCode};
use parking_lot::Mutex;
use protocol::messages::share_acknowledge::ShareAcknowledgeRequest;
use protocol::receipts::Receipt;
use protocol::{Str, UnknownTags, tags};
use supervisor::Task;
use tokio::sync::oneshot;

use crate::caller::Client;
use crate::failure::{Failure, KAFKA_ERROR};
use crate::resources::Reservation;

/// Limit on the receipts of one request, so that it fits any broker's limit on a decoded request.
pub(super) const RECEIPTS_MAX: usize = 2_000;

/// Kafka's acknowledgement types, and one of Ottla's.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    /// The offset has no record.
    Gap = 0,
    Accept = 1,
    Release = 2,
    Reject = 3,
    Renew = 4,
    /// No caller has seen the job, so its delivery does not count.
    Cancel = 5,
}

/// The error code for each receipt of a submission.
pub(super) type Codes = Result<Vec<i16>, Failure>;

pub(super) struct Acknowledger {
    /// Acknowledgements wait for a durable write, so they have connections of their own.
    pub(super) cluster: Cluster,
    /// The unsent submissions for each group and leader. An entry exists while a task sends them.
    unsent: Mutex<HashMap<(Str, BrokerId), VecDeque<Submission>>>,
}

struct Submission {
    receipts: Vec<(Receipt, Outcome)>,
    reply: oneshot::Sender<Codes>,
    /// The request's memory. A submission is sent even if its caller disconnects, so this bounds their number.
    _memory: Arc<Reservation>,
}

#[derive(Default)]
struct Shared(OnceLock<Arc<Acknowledger>>);

impl Acknowledger {
    pub(super) fn of(client: &Client) -> Arc<Self> {
        let new = || Arc::new(Self { cluster: client.connect(), unsent: Mutex::default() });
        Arc::clone(client.extension::<Shared>().0.get_or_init(new))
    }

    /// Queues at most [`RECEIPTS_MAX`] receipts. An outcome whose code is `NONE` is durable.
    pub(super) fn submit(
        self: &Arc<Self>,
        (group, leader): (&Str, BrokerId),
        receipts: Vec<(Receipt, Outcome)>,
        memory: Arc<Reservation>,
    ) -> oneshot::Receiver<Codes> {
        let (reply, codes) = oneshot::channel();
        let submission = Submission { receipts, reply, _memory: memory };
        match self.unsent.lock().entry((group.clone(), leader)) {
            Entry::Occupied(entry) => entry.into_mut().push_back(submission),
            Entry::Vacant(entry) => {
                let key = entry.key().clone();
                entry.insert(VecDeque::from([submission]));
                Task::isolated("rest-acknowledge").spawn(Arc::clone(self).send_all(key));
            }
        }
        codes
    }

    /// Queues receipts whose result nobody needs: after a failure, their locks expire.
    pub(super) fn send_later(
        self: &Arc<Self>,
        group: &Str,
        leader: BrokerId,
        receipts: Vec<(Receipt, Outcome)>,
    ) {
        if !receipts.is_empty() {
            drop(self.submit((group, leader), receipts, Arc::default()));
        }
    }

    async fn send_all(self: Arc<Self>, key: (Str, BrokerId)) {
        while let Some(submissions) = self.take(&key) {
            let receipts = submissions.iter().flat_map(|submission| &submission.receipts);
            let receipts = receipts.map(|(receipt, outcome)| (*receipt, *outcome as u8)).collect();
            let mut codes = self.send(&key.0, key.1, receipts).await.map(Vec::into_iter);
            for Submission { receipts, reply, .. } in submissions {
                let own = codes.as_mut().map(|codes| codes.by_ref().take(receipts.len()).collect());
                drop(reply.send(own.map_err(|failure| failure.clone())));
            }
        }
    }

    /// Returns the submissions of the next request, or removes the entry if there are none.
    fn take(&self, key: &(Str, BrokerId)) -> Option<Vec<Submission>> {
        let mut unsent = self.unsent.lock();
        let queue = unsent.get_mut(key)?;
        let mut taken = Vec::new();
        let mut count = 0;
        while let Some(next) =
            queue.pop_front_if(|next| count == 0 || count + next.receipts.len() <= RECEIPTS_MAX)
        {
            count += next.receipts.len();
            taken.push(next);
        }
        if taken.is_empty() {
            unsent.remove(key);
            return None;
        }
        Some(taken)
    }

    async fn send(&self, group: &Str, leader: BrokerId, receipts: Vec<(Receipt, u8)>) -> Codes {
        let request = ShareAcknowledgeRequest {
            group_id: Some(group.clone()),
            unknown_tags: UnknownTags::of(tags::RECEIPTS, &receipts),
            ..ShareAcknowledgeRequest::default()
        };
        let response = self.cluster.send_to(leader, &request).await?;
        check(response.error_code, response.error_message.as_deref(), || format!("queue {group}"))?;
        let codes = response.unknown_tags.read(tags::RECEIPT_ERRORS).filter(|it| it.len() == receipts.len());
        codes.ok_or_else(|| Failure::new(500, KAFKA_ERROR, format!("broker {leader} does not take receipts")))
    }
}

/// Converts an error of a share request. Whether a topic exists is for the metadata to say, because a new leader may not know it yet.
pub(super) fn check(code: i16, message: Option<&str>, what: impl FnOnce() -> String) -> Result<(), Failure> {
    ClientError::check(code, message, what).map_err(|error| match error.code() {
        Some(
            ErrorCode::UnknownTopicOrPartition
            | ErrorCode::ShareSessionLimitReached
            | ErrorCode::FencedStateEpoch
            | ErrorCode::UnsupportedVersion,
        ) => Failure::unavailable(error.to_string()),
        _ => error.into(),
    })
}
