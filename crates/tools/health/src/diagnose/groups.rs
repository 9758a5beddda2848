//! Findings about groups: one for each problem state that a group has, about its worst partition in that state.

use std::collections::{BTreeMap, HashMap};

use client::text::{plural, span};
use diagnosis::clients::{Client, Reason};
use diagnosis::progress::{ABANDONED_MS, FAR_BEHIND_MS, Group, Member, PATIENCE_MS, Partition, State};
use model::shell;

use super::facts::{Facts, counted, name, named, span_ms};
use crate::{Check, Finding, Severity, checks};

/// A partition is hot if it receives this many times the average of the topic's others.
const HOT_FACTOR: f64 = 3.0;

/// By client id and address. Members are not known by their user.
type Clients<'a> = HashMap<(&'a str, String), Vec<&'a Client>>;

pub(super) fn evaluate(facts: &Facts) -> Vec<Finding> {
    let mut clients = Clients::new();
    for client in &facts.clients {
        clients
            .entry((&client.identity.client_id, client.identity.address.to_string()))
            .or_default()
            .push(client);
    }
    // A client's fetches say nothing about one group if it is in several groups that read the topic.
    let mut readers = BTreeMap::<_, Option<&str>>::new();
    for group in &facts.groups {
        for client in
            group.members.iter().filter_map(|it| clients.get(&(&*it.client_id, it.address.clone()))).flatten()
        {
            let skipped = client
                .troubles
                .iter()
                .filter(|it| it.reason == Reason::RecordsSkipped)
                .map(|it| it.resource.parts().1);
            for topic in skipped.filter(|topic| group.topics.iter().any(|it| it == topic)) {
                readers
                    .entry((&client.identity, topic))
                    .or_insert(Some(&group.id))
                    .take_if(|id| **id != group.id);
            }
        }
    }
    let mut findings: Vec<Finding> =
        facts.groups.iter().flat_map(|group| Rules { facts, clients: &clients, group }.evaluate()).collect();
    // A loss between two of the coordinator's samples shows only in the fetch that met it.
    for client in &facts.clients {
        for trouble in client.troubles.iter().filter(|it| it.reason == Reason::RecordsSkipped) {
            let topic = trouble.resource.parts().1;
            let Some(group) = readers.get(&(&client.identity, topic)) else { continue };
            let subject = group.map_or_else(|| topic.to_owned(), |group| format!("group {group}"));
            if !findings.iter().any(|it| it.subject == subject && it.check == checks::GROUP_LOST_RECORDS.name)
            {
                let message = format!(
                    "{} lost at least {} of {topic} to retention. {} ago, client {} {}",
                    group.map_or_else(|| "A group".to_owned(), |group| format!("Group {group}")),
                    counted(trouble.largest, "record", "records"),
                    span(trouble.last_s_ago.into()),
                    name(&client.identity),
                    trouble.detail
                );
                findings.push(checks::GROUP_LOST_RECORDS.finding(subject, message));
            }
        }
    }
    findings
}

struct Rules<'a> {
    facts: &'a Facts,
    clients: &'a Clients<'a>,
    group: &'a Group,
}

impl<'a> Rules<'a> {
    fn evaluate(&self) -> Vec<Finding> {
        let mut findings = Vec::from_iter(self.lost());
        for same in self.group.partitions.chunk_by(|a, b| a.state == b.state) {
            let (worst, place) = (&same[0], place(&same[0], same.len()));
            findings.extend(match worst.state {
                State::Stuck => Some(self.stuck(worst, &place)),
                State::Blocked => Some(self.blocked(worst, &place)),
                State::Expiring => Some(self.expiring(worst, &place)),
                State::Stopped => Some(self.stopped(same)),
                State::Behind => Some(self.behind(worst, &place)),
                State::Uncommitted => same.iter().find_map(|partition| self.never_started(partition)),
                _ => None,
            });
        }
        findings
    }

    fn finding(&self, check: &Check, predicate: &str) -> Finding {
        check.finding(format!("group {}", self.group.id), format!("Group {} {predicate}", self.group.id))
    }

    fn owner(&self, partition: &Partition) -> Option<&'a Member> {
        self.group.members.get(partition.owner?)
    }

    /// Returns the subject of a sentence about the partition's consumer.
    fn consumer(&self, partition: &Partition) -> String {
        self.owner(partition).map_or_else(
            || "The group".to_owned(),
            |it| format!("Client {}", named(&it.client_id, &it.address)),
        )
    }

    fn rates(&self, partition: &Partition) -> String {
        format!(
            "{} reads {:.1} records/s, and {:.1} arrive",
            self.consumer(partition),
            partition.reads_per_s,
            partition.writes_per_s
        )
    }

    fn lost(&self) -> Option<Finding> {
        let lost: Vec<_> =
            self.group.partitions.iter().filter(|it| it.lost > 0 && it.state != State::Stopped).collect();
        let worst = lost.first()?;
        // A jump over deleted offsets would count as reading.
        let consumer = match self.owner(worst) {
            Some(_) if worst.state == State::Lost => format!(". {}", self.rates(worst)),
            Some(_) => format!(". {} has skipped them", self.consumer(worst)),
            None => String::new(),
        };
        let predicate = format!(
            "lost {} of {} to retention{consumer}",
            records(lost.iter().map(|it| it.lost).sum()),
            place(worst, lost.len())
        );
        let finding = self.finding(checks::GROUP_LOST_RECORDS, &predicate);
        let is_losing = worst.state == State::Lost && worst.owner.is_some();
        Some(Finding { severity: if is_losing { Severity::Degraded } else { finding.severity }, ..finding })
    }

    fn stuck(&self, partition: &Partition, place: &str) -> Finding {
        let predicate = format!(
            "is stuck at offset {} of {place}. {} has not advanced for {}, with {} waiting{}",
            partition.next,
            self.consumer(partition),
            span_ms(partition.waited_ms),
            records(partition.records),
            deadline(partition)
        );
        self.finding(checks::GROUP_STALLED, &predicate).with_remedy(self.show_and_skip(partition))
    }

    fn show_and_skip(&self, Partition { topic, partition, next, .. }: &Partition) -> String {
        let place = format!("{topic}:{partition}");
        let show = shell::with_operand("ottla consume", &place, &format!(" --from {next} --count 1"));
        if self.group.is_share {
            let describe = shell::with_operand("ottla share describe", &self.group.id, "");
            return format!("`{show}` shows the record, and `{describe}` the workers.");
        }
        let options = format!(" {} --to {}", shell::option("--topic", &place), next + 1);
        let skip = shell::with_operand("ottla group seek", &self.group.id, &options);
        format!(
            "`{show}` shows the record. If the consumer fails on it, stop the group's consumers, and skip it with `{skip}`."
        )
    }

    /// Tells a consumer that fails before its first commit from one that never commits on purpose, which keeps fetching.
    fn never_started(&self, partition: &Partition) -> Option<Finding> {
        let owner = self.owner(partition)?;
        let clients = self.clients.get(&(&*owner.client_id, owner.address.clone()))?;
        let uses = clients.iter().flat_map(|client| &client.topics).filter(|it| it.topic == partition.topic);
        let (idle_ms, has_unfetched) =
            uses.filter_map(|it| Some((i64::from(it.advanced_s_ago?) * 1_000, it.has_unfetched))).min()?;
        let has_grown_since = partition.grown_ms_ago.is_some_and(|ago| idle_ms - ago > PATIENCE_MS / 2);
        let is_stuck = idle_ms.min(partition.waited_ms) > PATIENCE_MS
            && partition.behind_ms >= FAR_BEHIND_MS
            && (has_unfetched || has_grown_since)
            && !partition.has_open_transaction;
        is_stuck.then(|| {
            let predicate = format!(
                "has never committed in {}, which has {} from offset {}. {} has fetched nothing new for {}",
                place(partition, 1),
                records(partition.records),
                partition.next,
                self.consumer(partition),
                span_ms(idle_ms)
            );
            self.finding(checks::GROUP_STALLED, &predicate).with_remedy(self.show_and_skip(partition))
        })
    }

    fn blocked(&self, partition: &Partition, place: &str) -> Finding {
        let (transaction, command) =
            match self.facts.transactions.get(&(partition.topic.clone(), partition.partition)) {
                Some((_, Some(id))) => {
                    (format!("transaction {id}"), shell::with_operand("ottla txn terminate", id, ""))
                }
                Some((producer, None)) => (
                    format!("a transaction of producer {producer}"),
                    // The producer may have a healthy transaction in the topic's other partitions.
                    shell::with_operand(
                        "ottla txn abort",
                        &format!("{}:{}", partition.topic, partition.partition),
                        &format!(" --producer {producer}"),
                    ),
                ),
                None => ("an open transaction".to_owned(), "ottla txn terminate TRANSACTIONAL-ID".to_owned()),
            };
        let predicate = format!(
            "has waited {} at {place} for {transaction}{}",
            span_ms(partition.waited_ms),
            deadline(partition)
        );
        let remedy =
            format!("The consumers are not at fault. If the producer will not finish, run `{command}`.");
        self.finding(checks::TRANSACTION_HANGING, &predicate).with_remedy(remedy)
    }

    fn expiring(&self, partition: &Partition, place: &str) -> Finding {
        let when = partition
            .expires_in_ms
            .filter(|ms| *ms > 0)
            .map_or_else(|| "soon".to_owned(), |ms| format!("in {}", span_ms(ms)));
        let predicate = format!("may lose records of {place} to retention {when}. {}", self.rates(partition));
        let finding =
            self.finding(checks::GROUP_RECORDS_EXPIRING, &predicate).with("TOPIC", &partition.topic);
        // A group without members may be unused.
        Finding {
            severity: if partition.owner.is_some() { finding.severity } else { Severity::Warning },
            ..finding
        }
    }

    fn stopped(&self, partitions: &[Partition]) -> Finding {
        let behind = span_ms(partitions.iter().map(|it| it.behind_ms).max().unwrap_or(0));
        let mut predicate = format!(
            "is {} and {behind} behind and has no members",
            records(partitions.iter().map(|it| it.records).sum())
        );
        if let lost @ 1.. = partitions.iter().map(|it| it.lost).sum() {
            predicate.push_str(&format!(". It has lost {} to retention", records(lost)));
        }
        let finding = self.finding(checks::GROUP_ABANDONED, &predicate);
        // A consumer that assigns its partitions itself is no member, and may commit rarely.
        if self.group.committed_ms_ago >= Some(ABANDONED_MS) {
            finding.with("GROUP", &self.group.id)
        } else {
            finding.without_last_resort()
        }
    }

    fn behind(&self, partition: &Partition, place: &str) -> Finding {
        let siblings = self
            .group
            .partitions
            .iter()
            .filter(|it| it.topic == partition.topic && it.partition != partition.partition);
        let rates: Vec<f64> = siblings.map(|it| it.writes_per_s).collect();
        let others: f64 = rates.iter().sum();
        let predicate = format!(
            "is {} and {} behind on {place}. {}",
            records(partition.records),
            span_ms(partition.behind_ms),
            self.rates(partition)
        );
        let mut finding = self.finding(checks::GROUP_BEHIND, &predicate).with("GROUP", &self.group.id);
        if partition.writes_per_s * rates.len() as f64 > HOT_FACTOR * others && !self.group.is_share {
            let percent = 100.0 * partition.writes_per_s / (others + partition.writes_per_s);
            finding
                .message
                .push_str(&format!(". This hot partition gets {percent:.0} % of the topic's records"));
            finding.remedy = "More consumers cannot help. Spread the producers' keys; the topic's charts in the console name the hot ones.".to_owned();
        } else if self.group.is_share
            || self
                .owner(partition)
                .is_some_and(|owner| owner.partitions > 1 && self.group.members.len() <= rates.len())
        {
            finding.remedy = format!("Add consumers. {}", finding.remedy.replacen("Find", "Or find", 1));
        }
        finding
    }
}

fn records(number: i64) -> String {
    counted(number.unsigned_abs(), "record", "records")
}

/// Names the first of `count` partitions.
fn place(Partition { topic, partition, .. }: &Partition, count: usize) -> String {
    match count {
        1 => format!("{topic}-{partition}"),
        _ => format!("{topic}-{partition} (and {})", plural(count - 1, "other partition")),
    }
}

/// Returns a sentence about retention, if that begins to delete unread records within a day.
fn deadline(partition: &Partition) -> String {
    let soon = partition.expires_in_ms.filter(|ms| *ms < 86_400_000);
    soon.map(|ms| format!(". Retention may delete unread records in {}", span_ms(ms))).unwrap_or_default()
}
