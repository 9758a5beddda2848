//! `POST /queues/GROUP/acknowledge`: finishes jobs, or renews their locks.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use model::{BrokerId, ErrorCode};
use protocol::Str;
use protocol::receipts::Receipt;
use serde::{Deserialize, Serialize};
use tokio::time::{sleep, timeout_at};

use super::acknowledger::{Acknowledger, Outcome, RECEIPTS_MAX, check};
use super::dispatch::is_transient;
use super::receipt;
use crate::call::Call;
use crate::failure::Failure;
use crate::json::ITEMS_MAX;
use crate::message::Response;
use crate::resources::Reservation;

const RETRY_INTERVAL: Duration = Duration::from_millis(100);

const MALFORMED: &str = "this is not a receipt of this queue";
const OUTDATED: &str = "the lock has expired, or the job was finished or delivered again";
const NOT_RENEWED: &str =
    "the lock has expired, or the job was finished or delivered again, or the queue forbids renewals";
const DELETED: &str = "the job's topic was deleted";

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Body {
    accept: Vec<String>,
    release: Vec<String>,
    reject: Vec<String>,
    renew: Vec<String>,
}

#[derive(Default, Serialize)]
struct Results {
    failed: Vec<Failed>,
}

#[derive(Serialize)]
struct Failed {
    receipt: String,
    error: &'static str,
}

struct Entry {
    text: String,
    topic: String,
    receipt: Receipt,
    outcome: Outcome,
}

struct Acknowledging {
    acknowledger: Arc<Acknowledger>,
    group: Str,
    memory: Arc<Reservation>,
    results: Results,
    /// The entries for the next attempt, and the latest reason.
    remaining: Vec<Entry>,
    cause: Option<Failure>,
}

pub(super) async fn acknowledge(mut call: Call<'_>) -> Result<Response, Failure> {
    let Body { accept, release, reject, renew } = call.json()?;
    let lists = [
        (accept, Outcome::Accept),
        (release, Outcome::Release),
        (reject, Outcome::Reject),
        (renew, Outcome::Renew),
    ];
    if lists.iter().map(|(texts, _)| texts.len()).sum::<usize>() > ITEMS_MAX {
        return Err(Failure::invalid(format!("a request may have at most {ITEMS_MAX} receipts")));
    }
    let mut work = Acknowledging {
        acknowledger: Acknowledger::of(&call.client),
        group: call.parameter("group").into(),
        memory: Arc::new(std::mem::take(&mut call.memory)),
        results: Results::default(),
        remaining: Vec::new(),
        cause: None,
    };
    for (texts, outcome) in lists {
        for text in texts {
            match receipt::parse(&work.group, &text) {
                Some((topic, receipt)) => work.remaining.push(Entry { text, topic, receipt, outcome }),
                None => work.fail(text, MALFORMED),
            }
        }
    }
    timeout_at(call.deadline, work.run()).await.map_err(|_| {
        let cause = work.cause.as_ref().map_or("the leader does not respond", |cause| &cause.message);
        Failure::of_status(504, format!("the outcomes may not have been stored; send them again: {cause}"))
    })??;
    Ok(Response::ok(&work.results))
}

impl Acknowledging {
    async fn run(&mut self) -> Result<(), Failure> {
        loop {
            self.attempt().await?;
            if self.remaining.is_empty() {
                return Ok(());
            }
            let topics: BTreeSet<&str> = self.remaining.iter().map(|entry| &*entry.topic).collect();
            topics.into_iter().for_each(|topic| self.acknowledger.cluster.forget_topic(topic));
            sleep(RETRY_INTERVAL).await;
        }
    }

    async fn attempt(&mut self) -> Result<(), Failure> {
        let mut submitted = Vec::new();
        for (leader, mut entries) in self.route().await? {
            while !entries.is_empty() {
                let chunk: Vec<Entry> = entries.drain(..entries.len().min(RECEIPTS_MAX)).collect();
                let receipts = chunk.iter().map(|entry| (entry.receipt, entry.outcome)).collect();
                let codes =
                    self.acknowledger.submit((&self.group, leader), receipts, Arc::clone(&self.memory));
                submitted.push((chunk, codes));
            }
        }
        for (entries, codes) in submitted {
            match codes.await.unwrap_or_else(|_| Err(Failure::unavailable("the broker is stopping"))) {
                Ok(codes) => {
                    entries.into_iter().zip(codes).try_for_each(|(entry, code)| self.settle(entry, code))?;
                }
                Err(failure) => self.retry(entries, failure)?,
            }
        }
        Ok(())
    }

    /// Groups the remaining entries by their leaders. Those without one remain.
    async fn route(&mut self) -> Result<BTreeMap<BrokerId, Vec<Entry>>, Failure> {
        let mut entries = std::mem::take(&mut self.remaining);
        entries.sort_by(|a, b| a.topic.cmp(&b.topic));
        let mut by_leader: BTreeMap<BrokerId, Vec<Entry>> = BTreeMap::new();
        let mut entries = entries.into_iter().peekable();
        while let Some(name) = entries.peek().map(|entry| entry.topic.clone()) {
            let cluster = &self.acknowledger.cluster;
            let mut topic = cluster.topic(&name).await;
            let of_topic: Vec<Entry> =
                std::iter::from_fn(|| entries.next_if(|it| it.topic == name)).collect();
            // The cached metadata may be older than a job's topic or partition.
            if let Ok(known) = &topic
                && of_topic.iter().any(|it| {
                    it.receipt.topic_id != known.id || known.partition(it.receipt.partition).is_none()
                })
            {
                cluster.forget_topic(&name);
                topic = cluster.topic(&name).await;
            }
            let topic = match topic {
                Err(error) if error.code() != Some(ErrorCode::UnknownTopicOrPartition) => {
                    self.retry(of_topic, error.into())?;
                    continue;
                }
                found => found.ok(),
            };
            for entry in of_topic {
                let Some(topic) = topic.as_ref().filter(|topic| topic.id == entry.receipt.topic_id) else {
                    self.fail(entry.text, DELETED);
                    continue;
                };
                let index = entry.receipt.partition;
                match topic.partition(index).and_then(|partition| partition.leader) {
                    Some(leader) => by_leader.entry(leader).or_default().push(entry),
                    None => self.retry(
                        [entry],
                        Failure::unavailable(format!("partition {name}-{index} has no leader")),
                    )?,
                }
            }
        }
        Ok(by_leader)
    }

    fn settle(&mut self, entry: Entry, code: i16) -> Result<(), Failure> {
        if code == ErrorCode::InvalidRecordState.code() {
            self.fail(entry.text, if entry.outcome == Outcome::Renew { NOT_RENEWED } else { OUTDATED });
            return Ok(());
        }
        let checked = check(code, None, || format!("partition {}-{}", entry.topic, entry.receipt.partition));
        checked.or_else(|failure| self.retry([entry], failure))
    }

    fn fail(&mut self, receipt: String, error: &'static str) {
        self.results.failed.push(Failed { receipt, error });
    }

    /// Keeps the entries for the next attempt, or returns the failure if that cannot help.
    fn retry(&mut self, entries: impl IntoIterator<Item = Entry>, failure: Failure) -> Result<(), Failure> {
        if !is_transient(&failure) {
            return Err(failure);
        }
        self.remaining.extend(entries);
        self.cause = Some(failure);
        Ok(())
    }
}
