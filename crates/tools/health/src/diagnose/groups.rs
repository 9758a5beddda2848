//! Findings about groups: one for each state and cause that a group has, about its worst partition with them.

use std::collections::{BTreeMap, BTreeSet};

use client::text::{plural, span};
use diagnosis::clients::{Reason, Resource};
use diagnosis::progress::{ExpectedDelay, FAR_BEHIND_MS, Group, Member, Partition, State};
use diagnosis::timeline::{Direction, Kind};
use model::shell;

use super::facts::{Facts, counted, span_ms};
use super::members::Members;
use super::stops::Stops;
use super::{standstill, transactions};
use crate::evidence::describe;
use crate::naming::{circumstances, name, named};
use crate::{Check, Finding, Severity, checks};

/// The group setting for a consumer that is slow on purpose.
const EXPECTED_DELAY: &str = "ottla.group.expected.delay.ms";
const DELAY_ADVICE: &str = "If a group's delay is intended, run `ottla config set group:GROUP ottla.group.expected.delay.ms=DELAY`; -1 mutes the group.";
/// This many rewinds in ten minutes are no single reset.
const REWINDS_MIN: usize = 3;
/// A partition is hot if it receives this many times the average of the topic's others.
const HOT_FACTOR: f64 = 3.0;

pub(super) fn evaluate<'a>(facts: &'a Facts, members: &Members<'a>) -> Vec<Finding> {
    let groups = || facts.groups.iter().filter(|group| group.expected_delay != ExpectedDelay::Muted);
    // A client's fetches say nothing about one group if it is in several groups that read the topic.
    let mut readers = BTreeMap::<_, Option<&str>>::new();
    for group in groups() {
        for client in group.members.iter().flat_map(|it| members.clients(&it.client_id, &it.address)) {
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
        groups().flat_map(|group| Rules { facts, members, group }.evaluate()).collect();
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

struct Rules<'a, 'b> {
    facts: &'a Facts,
    members: &'b Members<'a>,
    group: &'a Group,
}

impl<'a> Rules<'a, '_> {
    fn evaluate(&self) -> Vec<Finding> {
        let mut findings: Vec<_> = [self.lost(), self.long_rebalance(), self.past_end(), self.rewinds()]
            .into_iter()
            .flatten()
            .collect();
        let kind = |it: &Partition| (it.state, it.is_note, it.cause);
        let stops = Stops::new(self.group);
        for same in stops.partitions.chunk_by(|a, b| kind(a) == kind(b)) {
            let worst = &same[0];
            let finding = match worst.state {
                State::Stuck | State::Waiting => self.standstill(same, &stops),
                State::Uncommitted if worst.cause.is_some() => self.standstill(same, &stops),
                State::Unassigned if worst.cause.is_some() => self.unassigned(same),
                State::Blocked => {
                    findings.push(self.blocked(same));
                    continue;
                }
                State::Expiring => self.expiring(same),
                State::Stopped => self.stopped(same),
                State::Behind => self.behind(same),
                _ => continue,
            };
            findings.push(self.with_delay_setting(finding, worst));
        }
        findings
    }

    fn finding(&self, check: &Check, predicate: &str) -> Finding {
        check.finding(format!("group {}", self.group.id), format!("Group {} {predicate}", self.group.id))
    }

    /// Makes the finding a note if a harmless cause fits, and names the setting that declares a delay as intended.
    fn with_delay_setting(&self, mut finding: Finding, partition: &Partition) -> Finding {
        match self.group.expected_delay {
            ExpectedDelay::Ms(ms) if self.group.is_share => {
                finding.message.push_str(&format!(". The group's settings allow a delay of {}", span_ms(ms)));
            }
            ExpectedDelay::Ms(ms) => {
                finding.message.push_str(&format!(". The group's {EXPECTED_DELAY} allows {}", span_ms(ms)));
            }
            _ => finding.advice = Some(DELAY_ADVICE),
        }
        finding.remedy.truncate(finding.remedy.trim_end().len());
        if partition.is_note { finding.with_severity(Severity::Note) } else { finding }
    }

    fn owner(&self, partition: &Partition) -> Option<&'a Member> {
        self.group.members.get(partition.owner?)
    }

    /// Returns the subject of a sentence about the partition's consumer.
    fn consumer(&self, partition: &Partition) -> String {
        // A consumer that keeps restarting owns nothing most of the time.
        let departed = self
            .group
            .last_departure
            .as_ref()
            .filter(|(_, ms_ago)| partition.cause.is_some() && *ms_ago <= partition.waited_ms);
        match (self.owner(partition), departed) {
            (Some(owner), _) => format!("Client {}", named(&owner.client_id, &owner.address)),
            (None, Some((it, _))) => format!("Client {}", named(&it.process.client_id, &it.process.address)),
            (None, None) => "The group".to_owned(),
        }
    }

    fn rates(&self, partition: &Partition) -> String {
        let (reads, writes) =
            partition.owner_rates.unwrap_or((partition.reads_per_s, partition.writes_per_s));
        let digits = if reads.max(writes) < 1.0 { 2 } else { 1 };
        format!("{} reads {reads:.digits$} records/s, and {writes:.digits$} arrive", self.consumer(partition))
    }

    /// Returns a sentence about the group's last departure, if that was at most `within_ms` ago.
    fn departure(&self, within_ms: i64) -> String {
        let recent = self.group.last_departure.as_ref().filter(|(_, ms_ago)| *ms_ago <= within_ms);
        let sentence = recent.map(|(departure, ms_ago)| {
            let client = named(&departure.process.client_id, &departure.process.address);
            format!(". Client {client} left {} ago{}", span_ms(*ms_ago), circumstances(departure))
        });
        sentence.unwrap_or_default()
    }

    /// Returns a sentence about the members that own no partition, if there are any.
    fn idle_members(&self) -> String {
        let idle: Vec<_> = self.group.members.iter().filter(|it| it.partitions == 0).collect();
        let Some(first) = idle.first() else { return String::new() };
        let client = named(&first.client_id, &first.address);
        match idle.len() - 1 {
            0 => format!(". Client {client} is a member without partitions"),
            others => {
                format!(". Client {client} and {} are members without partitions", plural(others, "other"))
            }
        }
    }

    /// Returns whether the partition's owner cannot continue, because it is denied access to the topic or to the group.
    fn is_denied(&self, partition: &Partition) -> bool {
        let clients =
            self.owner(partition).into_iter().flat_map(|it| self.members.clients(&it.client_id, &it.address));
        let needed = [Resource::Topic(&*partition.topic), Resource::Group(&*self.group.id)];
        clients.flat_map(|client| &client.troubles).any(|it| {
            it.reason == Reason::Denied
                && it.is_fatal
                && it.is_ongoing()
                && needed.contains(&it.resource.map(|name| name))
        })
    }

    fn unassigned(&self, same: &[Partition]) -> Finding {
        let worst = &same[0];
        let predicate = format!(
            "has assigned {} to none of its members, so nobody reads {}. The oldest has waited {}{}{}",
            place(worst, same.len()),
            unread_records(same),
            span_ms(worst.behind_ms),
            self.idle_members(),
            deadline(worst)
        );
        let remedy = if worst.is_note {
            "A client may take ten minutes to notice new partitions. Restart a member to have them assigned now."
        } else {
            "Restart a member, so that the group assigns its partitions again. Some clients never notice new ones: kafka-go needs WatchPartitionChanges. If they stay unassigned, check the group's assignor."
        };
        self.finding(checks::GROUP_STALLED, &predicate).with_remedy(remedy)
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
            lost_records(lost.iter().copied()),
            place(worst, lost.len())
        );
        let finding = self.finding(checks::GROUP_LOST_RECORDS, &predicate);
        if lost.iter().all(|it| it.is_note) {
            let remedy = format!("It has no consumer, so it may be unused. Otherwise: {}", finding.remedy);
            return Some(self.with_delay_setting(finding.with_remedy(remedy), worst));
        }
        let is_losing = worst.state == State::Lost && worst.owner.is_some();
        Some(if is_losing { finding.with_severity(Severity::Degraded) } else { finding })
    }

    fn long_rebalance(&self) -> Option<Finding> {
        let awaited: Vec<_> = self.group.awaited().collect();
        let first = awaited.first()?;
        let others = if awaited.len() > 1 {
            format!(" and {}", plural(awaited.len() - 1, "other"))
        } else {
            String::new()
        };
        let predicate = format!(
            "has been rebalancing for {}. The rebalance waits for client {}{others}",
            span_ms(self.group.rebalancing_ms?),
            named(&first.client_id, &first.address)
        );
        let remedy = format!(
            "The client has not polled since then, so it hangs or takes long for its records. The coordinator waits for its max.poll.interval.ms, which is {}.",
            span_ms(first.poll_interval_ms)
        );
        Some(self.finding(checks::GROUP_REBALANCING, &predicate).with_remedy(remedy))
    }

    fn past_end(&self) -> Option<Finding> {
        let beyond: Vec<_> = self.group.partitions.iter().filter(|it| it.past_end.is_some()).collect();
        let first = beyond.first()?;
        let owner = self.owner(first).map_or_default(|_| format!(". {} owns it", self.consumer(first)));
        let predicate = format!(
            "has committed offset {} in {}, whose log ends at {}{owner}",
            first.past_end?,
            place(first, beyond.len()),
            first.end
        );
        Some(self.finding(checks::GROUP_OFFSETS_JUMP, &predicate).with("GROUP", &self.group.id))
    }

    fn rewinds(&self) -> Option<Finding> {
        let events = self.group.timeline.iter().flat_map(|timeline| &timeline.events);
        let recent = events.filter(|it| self.facts.time_s * 1_000 - it.time_ms <= FAR_BEHIND_MS);
        let rewinds: Vec<_> = recent
            .filter(|it| matches!(&it.kind, Kind::Jumped(jump) if jump.direction == Direction::Backwards))
            .collect();
        let last = rewinds.last().filter(|_| rewinds.len() >= REWINDS_MIN)?;
        let describe_group = shell::with_operand("ottla group describe", &self.group.id, "");
        let remedy = format!(
            "Either two consumers commit for the same partitions, commits arrive out of order, or it rewinds on purpose. `{describe_group}` shows its timeline."
        );
        let finding = self.finding(
            checks::GROUP_OFFSETS_JUMP,
            &format!("keeps committing earlier offsets. {}", describe(&last.kind)),
        );
        Some(finding.with_remedy(remedy).with_severity(Severity::Note))
    }

    fn standstill(&self, same: &[Partition], stops: &Stops<'_>) -> Finding {
        let worst = &same[0];
        let owned = same.iter().filter(|it| it.owner == worst.owner).count();
        let others = same
            .iter()
            .filter(|it| it.owner != worst.owner)
            .map(|it| it.owner)
            .collect::<BTreeSet<_>>()
            .len();
        let place = place(worst, owned);
        let mut predicate = match worst.state {
            State::Uncommitted => format!("has never committed in {place}"),
            State::Waiting => format!("waits at offset {} of {place}", worst.next),
            _ => format!("is stuck at offset {} of {place}", worst.next),
        };
        predicate.push_str(&format!(". {} {}", self.consumer(worst), standstill::observation(worst, owned)));
        let later = stops.later(worst);
        if later > 0 {
            predicate.push_str(&format!(
                ". This partition stopped first, and {} followed",
                plural(later, "other")
            ));
        }
        if others > 0 {
            predicate.push_str(&format!(". The same holds for {}", plural(others, "other member")));
        }
        if worst.state != State::Uncommitted {
            predicate.push_str(&format!(". The group has {} uncommitted there", unread_records(same)));
        }
        predicate.push_str(&self.departure(worst.waited_ms));
        if !worst.is_note {
            predicate.push_str(&deadline(worst));
        }
        let remedy = if self.is_denied(worst) {
            "Its client is denied access, so allow that first.".to_owned()
        } else {
            standstill::remedy(self.group, worst, owned == 1 && !stops.has_earlier(worst))
        };
        self.finding(checks::GROUP_STALLED, &predicate).with_remedy(remedy)
    }

    fn blocked(&self, same: &[Partition]) -> Finding {
        let worst = &same[0];
        let blocker = transactions::blocker(self.facts, self.group, worst);
        let predicate = format!(
            "has waited {} at {} for {}{}",
            span_ms(worst.waited_ms),
            place(worst, same.len()),
            blocker.description,
            deadline(worst)
        );
        let finding = self.finding(checks::TRANSACTION_HANGING, &predicate);
        let finding = self.with_delay_setting(
            finding.with_remedy(format!("The consumers are not at fault. {}", blocker.remedy)),
            worst,
        );
        let severity = finding.severity.min(blocker.severity);
        finding.with_severity(severity)
    }

    fn expiring(&self, same: &[Partition]) -> Finding {
        let worst = &same[0];
        let when = worst
            .expires_in_ms
            .filter(|ms| *ms > 0)
            .map_or_else(|| "soon".to_owned(), |ms| format!("in {}", span_ms(ms)));
        let predicate = format!("may lose records of {} to retention {when}", place(worst, same.len()));
        // Keeping records for a group that may never return would fill the disks.
        if worst.owner.is_none() && (worst.is_note || worst.reads_per_s == 0.0) {
            let predicate = format!("{predicate}, and has no members{}", self.departure(i64::MAX));
            let finding =
                self.finding(checks::GROUP_RECORDS_EXPIRING, &predicate).with_severity(Severity::Warning);
            return finding.with_remedy("Start its consumers, unless the group is unused.");
        }
        let finding =
            self.finding(checks::GROUP_RECORDS_EXPIRING, &format!("{predicate}. {}", self.rates(worst)));
        let Some((key, value)) = &worst.retention else { return finding };
        // Records may be far older than the retention, until their segment is deleted.
        let doubled =
            if key == "retention.ms" { worst.behind_ms.max(*value) } else { *value }.saturating_mul(2);
        let topic = &worst.topic;
        finding.with_remedy(format!(
            "Speed up the consumers. `ottla config set topic:{topic} {key}={doubled}` gains time, if the disks have room for twice the records."
        ))
    }

    fn stopped(&self, same: &[Partition]) -> Finding {
        let mut predicate = match same.iter().map(|it| it.behind_ms).max().unwrap_or(0) {
            0 => format!("is {} behind and has no members", unread_records(same)),
            ms => format!("is {} and {} behind and has no members", unread_records(same), span_ms(ms)),
        };
        predicate.push_str(&self.departure(i64::MAX));
        if let Some(ms) = self.group.committed_ms_ago.filter(|_| self.group.last_departure.is_none()) {
            predicate.push_str(&format!(". Its last commit was {} ago", span_ms(ms)));
        }
        if same.iter().any(|it| it.lost > 0) {
            predicate.push_str(&format!(". It has lost {} to retention", lost_records(same)));
        }
        let finding = self.finding(checks::GROUP_ABANDONED, &predicate);
        if !same[0].is_note {
            return finding;
        }
        finding.with_remedy("Either its consumers have stopped by mistake, or it is unused, runs rarely, or assigns its partitions itself and commits rarely.")
    }

    fn behind(&self, same: &[Partition]) -> Finding {
        let worst = &same[0];
        let siblings = self
            .group
            .partitions
            .iter()
            .filter(|it| it.topic == worst.topic && it.partition != worst.partition);
        let rates: Vec<f64> = siblings.map(|it| it.writes_per_s).collect();
        let others: f64 = rates.iter().sum();
        let predicate = format!(
            "is {} and {} behind on {}. {}{}",
            unread_records(same),
            span_ms(worst.behind_ms),
            place(worst, same.len()),
            self.rates(worst),
            self.idle_members()
        );
        let mut finding = self.finding(checks::GROUP_BEHIND, &predicate).with("GROUP", &self.group.id);
        if worst.is_note {
            finding.remedy =
                format!("Either it is at its limit, or it delays records on purpose. {}", finding.remedy);
        } else if worst.writes_per_s * rates.len() as f64 > HOT_FACTOR * others && !self.group.is_share {
            let percent = 100.0 * worst.writes_per_s / (others + worst.writes_per_s);
            finding
                .message
                .push_str(&format!(". This hot partition gets {percent:.0} % of the topic's records"));
            finding.remedy = "More consumers cannot help. Spread the producers' keys; the topic's charts in the console name the hot ones.".to_owned();
        }
        finding
    }
}

fn unread_records(partitions: &[Partition]) -> String {
    records(partitions.iter().map(|it| (it.records, it.is_upper_bound)))
}

fn lost_records<'a>(partitions: impl IntoIterator<Item = &'a Partition>) -> String {
    records(partitions.into_iter().map(|it| (it.lost, it.may_have_gaps)))
}

/// Sums numbers of records, each of which may be an upper bound.
fn records(counts: impl Iterator<Item = (i64, bool)>) -> String {
    let (sum, is_bound) = counts.fold((0, false), |(sum, any), (count, is_bound)| {
        (count.saturating_add(sum), any || (is_bound && count > 0))
    });
    format!("{}{}", if is_bound { "up to " } else { "" }, counted(sum.unsigned_abs(), "record", "records"))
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
    soon.map_or_default(|ms| format!(". Retention may delete unread records in {}", span_ms(ms)))
}
