//! Findings about the troubles of clients. The clients that share a trouble share a finding, which names those with the most occurrences.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use client::text::{plural, size, span};
use diagnosis::clients::{Client, Identity, Reason, Resource, Trouble};
use diagnosis::progress::ExpectedDelay;
use model::shell;

use super::error_remedies;
use super::facts::{Facts, counted, expiry};
use super::members::Members;
use crate::naming::{self, name};
use crate::{Check, Finding, Severity, checks};

/// Fewer failures are a slip, unless they are fatal.
const REPEATS_MIN: u64 = 3;
/// A deployment replaces each member once. A group has a rebalance storm if a member leaves this often without ten quiet minutes.
pub(super) const DEPARTURES_MIN: u64 = 5;
/// Departures and fencings within this many seconds may be one event that has hit many threads or requests.
const BURST_S: u32 = 20;
/// A client that fails less often than this may only be checking, as for a topic that it used before.
const RARE_S: u64 = 120;
/// A fatal error is reported for at least this long, even if its client is back.
const FATAL_S_MIN: u32 = 60;
/// A client that gives up may still open connections for this long, to commit and to leave its group.
const CLOSING_S: u32 = 5;
const THROTTLED_MS_PER_MINUTE_MAX: u64 = 30_000;
/// Limits the topics whose names are compared with all others.
const NEW_TOPICS_MAX: usize = 100;

struct Incident<'a> {
    sum: Trouble,
    /// With their counts, the highest first.
    clients: Vec<(&'a Client, u64)>,
}

pub(super) fn evaluate<'a>(facts: &'a Facts, members: &Members<'a>) -> Vec<Finding> {
    let mut incidents = BTreeMap::<_, Incident<'_>>::new();
    for (client, trouble) in
        facts.clients.iter().flat_map(|client| client.troubles.iter().map(move |it| (client, it)))
    {
        // Ottla's commands and console try what their user may not do, and show each error to that user.
        if is_ottla(client) {
            continue;
        }
        let cause = match trouble.reason {
            Reason::AuthenticationFailed
            | Reason::Denied
            | Reason::UnsupportedVersion
            | Reason::ConnectionRefused
            | Reason::Throttled
            | Reason::CertificateExpiring => Some((&client.identity.user, &trouble.detail)),
            _ => None,
        };
        // Without a resource, two clients with the same error need not have anything in common.
        let is_own = trouble.reason >= Reason::ConnectionRefused && trouble.resource == Resource::Cluster;
        let sender = is_own.then(|| client.identity.application());
        let incident = incidents.entry((trouble.key(), cause, sender)).and_modify(|it| it.sum.merge(trouble));
        incident
            .or_insert_with(|| Incident { sum: trouble.clone(), clients: Vec::new() })
            .clients
            .push((client, trouble.count));
    }
    let mut incidents: Vec<_> = incidents.into_values().collect();
    incidents.iter_mut().for_each(|incident| incident.clients.sort_by_key(|(_, count)| Reverse(*count)));
    incidents.sort_by_key(|incident| (Reverse(incident.sum.count), incident.sum.last_s_ago));
    let created =
        incidents.iter().filter(|it| it.sum.reason == Reason::TopicAutoCreated).take(NEW_TOPICS_MAX);
    incidents
        .iter()
        .filter_map(|it| it.report(facts, members))
        .chain(created.filter_map(|it| it.misspelled(facts)))
        .collect()
}

fn is_ottla(client: &Client) -> bool {
    client.software.starts_with("ottla ")
}

impl<'a> Incident<'a> {
    fn report(&self, facts: &Facts, members: &Members<'a>) -> Option<Finding> {
        let mut finding = self.evaluate(facts, self.is_current(members))?;
        let Trouble { reason, count, .. } = self.sum;
        let is_single = count < REPEATS_MIN || (reason == Reason::Fenced && self.is_sudden());
        if is_single && self.sum.may_be_replacement() {
            finding.remedy =
                format!("If a new instance has replaced it, nothing is wrong. {}", finding.remedy);
            finding.severity = Severity::Note;
        } else if is_single && reason == Reason::AuthenticationFailed {
            finding.severity = Severity::Note;
        }
        let may_hinder =
            !matches!(reason, Reason::LeftGroup | Reason::CertificateExpiring | Reason::ExpiredTimestamp);
        if may_hinder && (finding.severity != Severity::Note || self.sum.is_fatal) {
            finding.groups = self.groups(members);
        }
        Some(finding)
    }

    /// Returns whether the clients may have given up before they could repeat the error.
    fn is_sudden(&self) -> bool {
        self.sum.is_fatal && (self.sum.count < REPEATS_MIN || self.sum.duration_s() < BURST_S)
    }

    /// A client that has given up gets no further errors, so its trouble lasts until it is back.
    fn is_current(&self, members: &Members<'a>) -> bool {
        if !self.is_sudden() {
            return self.sum.is_ongoing();
        }
        let is_back = |it: &&Client| {
            it.traffic.written + it.traffic.read > 0
                || it
                    .connected_s_ago
                    .is_some_and(|s_ago| s_ago.saturating_add(CLOSING_S) < self.sum.last_s_ago)
                || (it.connections > 0 && self.sum.count >= REPEATS_MIN)
        };
        // It may be back as another user. Without an id, it cannot be recognized.
        let is_gone = |Identity { address, client_id, .. }: &'a Identity| {
            !client_id.is_empty() && !members.clients(client_id, &address.to_string()).iter().any(is_back)
        };
        self.sum.last_s_ago <= FATAL_S_MIN
            || self.clients.iter().any(|&(client, _)| is_gone(&client.identity))
    }

    /// Returns the group that the trouble is about, or else the groups of its clients.
    fn groups(&self, members: &Members<'a>) -> Vec<String> {
        if let Resource::Group(group) = &self.sum.resource {
            return vec![group.clone()];
        }
        let groups: BTreeSet<&str> =
            self.clients.iter().flat_map(|&(client, _)| members.groups(&client.identity)).collect();
        groups.into_iter().map(str::to_owned).collect()
    }

    fn evaluate(&self, facts: &Facts, is_current: bool) -> Option<Finding> {
        let Trouble { reason, count, largest, detail, .. } = &self.sum;
        let (resource, who, times) = (self.sum.resource.parts().1, self.who(), self.times());
        let refused =
            |message: String, remedy: &str| self.finding(checks::CLIENT_REFUSED, message).with_remedy(remedy);
        Some(match reason {
            Reason::CertificateExpiring => {
                let left_s = largest.cast_signed() - facts.time_s;
                self.finding(
                    checks::CERTIFICATE_EXPIRING,
                    format!("The certificate of client {who} {}", expiry(left_s)),
                )
                .with_remedy("Give the client a new certificate, and restart it.")
            }
            _ if !is_current => return None,
            Reason::BatchTooLarge | Reason::InvalidTimestamp | Reason::InvalidRecord => {
                self.refused_batches()
            }
            Reason::ExpiredTimestamp => {
                let is_seconds = largest.abs_diff(facts.time_s.unsigned_abs()) < 366 * 86_400;
                let unit = if is_seconds { ", which seems to be in seconds" } else { "" };
                let message = format!(
                    "Topic {resource} may delete the records of client {who} at once. Their timestamps are older than {detail}, such as {largest}{unit}"
                );
                self.finding(checks::TIMESTAMPS_EXPIRED, message).with("TOPIC", resource)
            }
            Reason::Throttled => {
                let (client, _) =
                    self.clients.iter().max_by_key(|(client, _)| client.throttled_ms_per_minute)?;
                let percent = Some(client.throttled_ms_per_minute)
                    .filter(|ms| *ms > THROTTLED_MS_PER_MINUTE_MAX)?
                    .min(60_000)
                    / 600;
                let message = format!(
                    "Client {} waits {percent} % of the time for its {detail} quota",
                    name(&client.identity)
                );
                self.finding(checks::CLIENT_THROTTLED, message)
            }
            _ if *count < REPEATS_MIN && !self.sum.is_fatal => return None,
            Reason::AuthenticationFailed => self
                .finding(
                    checks::AUTHENTICATION_FAILURES,
                    format!("Client {who} failed to authenticate {times}, on {detail}"),
                )
                .with_remedy("Correct the client's credentials or security settings."),
            Reason::Denied => self.denied(),
            Reason::UnsupportedVersion => refused(
                format!("Client {who} was disconnected {times}: {detail}"),
                "Upgrade the client's library.",
            ),
            Reason::JoinRefused => refused(
                format!("Group {resource} refused client {who} {times}: {detail}"),
                join_remedy(detail),
            ),
            Reason::ConnectionRefused => self.refused_connections(facts),
            Reason::Disconnected => refused(
                format!("Client {who} was disconnected {times}, last because {detail}"),
                "Correct the client, or raise the limit if one is named.",
            ),
            _ if self.sum.duration_s() < BURST_S && !self.sum.is_fatal => return None,
            Reason::RequestFailed | Reason::RetriableError => self.failed_requests(facts)?,
            Reason::Fenced => refused(
                format!("Transactional id {resource} has fenced client {who} {times}"),
                "Give each instance its own transactional.id. If there is only one, its transactions exceed transaction.timeout.ms.",
            ),
            Reason::LeftGroup => self.rebalance_storm(facts)?,
            Reason::RecordsSkipped | Reason::TopicAutoCreated | Reason::Other => return None,
        })
    }

    fn finding(&self, check: &Check, message: String) -> Finding {
        let subject = match &self.sum.resource {
            Resource::Cluster => format!("client {}", name(&self.clients[0].0.identity)),
            Resource::Topic(topic) => topic.clone(),
            Resource::Group(group) => format!("group {group}"),
            Resource::TransactionalId(id) => format!("transactional id {id}"),
        };
        check.finding(subject, message)
    }

    fn who(&self) -> String {
        let first = name(&self.clients[0].0.identity);
        match &self.clients[1..] {
            [] => first,
            [(second, _)] => format!("{first} and client {}", name(&second.identity)),
            others => format!("{first} and {}", plural(others.len(), "other")),
        }
    }

    fn times(&self) -> String {
        if self.sum.count == 1 {
            return format!("once, {} ago", span(self.sum.last_s_ago.into()));
        }
        format!(
            "{} in {}",
            counted(self.sum.count, "time", "times"),
            span(self.sum.first_s_ago.max(1).into())
        )
    }

    /// Reports an error that has no rule of its own.
    fn failed_requests(&self, facts: &Facts) -> Option<Finding> {
        let Trouble { resource, count, detail, .. } = &self.sum;
        let failure = self.sum.failure.as_ref()?;
        let is_missing_topic = failure.request == "Metadata" && failure.error == "UNKNOWN_TOPIC_OR_PARTITION";
        if is_missing_topic && facts.topics.contains(resource.parts().1) {
            return None;
        }
        let message = format!(
            "Client {} got {} from {}{} {}{}",
            self.who(),
            failure.error,
            failure.request,
            naming::about(resource),
            self.times(),
            naming::detail(&self.sum)
        );
        let mut finding = self.finding(checks::REQUESTS_FAIL, message);
        if failure.error == "UNKNOWN_SERVER_ERROR" {
            finding = finding.with_remedy(error_remedies::of_unknown_error(detail));
        } else if let Some(remedy) = error_remedies::remedy(failure) {
            finding = finding.with_remedy(remedy);
        }
        let is_rare = u64::from(self.sum.duration_s()) > RARE_S * (count - 1);
        if failure.request.contains("Describe") || (is_missing_topic && is_rare) {
            finding.remedy.push_str(" If the client only checks for it, nothing is wrong.");
            finding.severity = Severity::Note;
        }
        Some(finding)
    }

    /// A refused connection has no client id, so this names the clients that are connected from its address.
    fn refused_connections(&self, facts: &Facts) -> Finding {
        let address = self.clients[0].0.identity.address;
        let mut message = format!(
            "Brokers refused or delayed a connection from {address} {}: {}",
            self.times(),
            self.sum.detail
        );
        // At a limit of the whole broker, whoever has to wait is not the cause.
        if !self.sum.detail.starts_with("the address") {
            let remedy = "`ottla client list` shows who holds the connections. If they are all needed, raise the limit.";
            return self.finding(checks::CLIENT_REFUSED, message).with_remedy(remedy);
        }
        let neighbours = facts.clients.iter().filter(|it| it.identity.address == address && !is_ottla(it));
        if let Some(client) = neighbours.max_by_key(|it| it.connections).filter(|it| it.connections > 0) {
            let connections = counted(client.connections, "connection", "connections");
            message.push_str(&format!(
                ". Of its clients, {} has the most: {connections}",
                name(&client.identity)
            ));
        }
        self.finding(checks::CLIENT_REFUSED, message)
            .with_remedy("Make the clients at that address reuse their connections, or raise the limit.")
    }

    fn refused_batches(&self) -> Finding {
        let Trouble { reason, count, largest, detail, resource, .. } = &self.sum;
        let topic = resource.parts().1;
        let (cause, remedy) = match (reason, detail.split_once('=')) {
            (Reason::BatchTooLarge, Some((key, limit))) => (
                format!(
                    "The largest had {}, and {key} is {}",
                    size(*largest),
                    size(limit.parse().unwrap_or_default())
                ),
                format!(
                    "Send smaller records, or run `ottla config set topic:{topic} {key}={}`.",
                    largest.next_power_of_two()
                ),
            ),
            (Reason::InvalidTimestamp, _) => (
                detail.clone(),
                format!(
                    "Make the producer send current timestamps, in milliseconds, or run `ottla config set topic:{topic} message.timestamp.type=LogAppendTime`."
                ),
            ),
            _ => (detail.clone(), "Correct the producer, and send the refused records again.".to_owned()),
        };
        let message = format!(
            "Topic {topic} refused {} from client {}. {cause}",
            counted(*count, "batch", "batches"),
            self.who()
        );
        self.finding(checks::CLIENT_REFUSED, message).with_remedy(remedy)
    }

    fn denied(&self) -> Finding {
        let resource = self.sum.resource.parts().1;
        let target = naming::acl_resource(&self.sum.resource);
        let principal = shell::quote(&format!("User:{}", self.clients[0].0.identity.user));
        let grant = |operation: &str| {
            format!(
                "`ottla acl create --principal {principal} --operation {operation} --resource {}`",
                shell::quote(&target)
            )
        };
        let remedy = match self.sum.detail.split_once(" or ") {
            _ if self.sum.detail.is_empty() => {
                "An ACL denies it. If that is wrong, delete the one that `ottla acl list` shows.".to_owned()
            }
            // The client chose the name, and an ACL would take it for a pattern.
            _ if resource.contains('*') || principal.contains('*') => {
                "Correct the name that the client uses.".to_owned()
            }
            Some((write, read)) => {
                format!("To let it produce, run {}. To let it consume, grant {read} instead.", grant(write))
            }
            None => format!("To allow it, run {}.", grant(&self.sum.detail)),
        };
        self.finding(
            checks::CLIENT_REFUSED,
            format!("Client {} was denied access to {target} {}", self.who(), self.times()),
        )
        .with_remedy(remedy)
    }

    fn rebalance_storm(&self, facts: &Facts) -> Option<Finding> {
        let (id, (client, count)) = (self.sum.resource.parts().1, self.clients[0]);
        let members = &facts
            .groups
            .iter()
            .find(|group| group.id == id && group.expected_delay != ExpectedDelay::Muted)?
            .members;
        let address = client.identity.address.to_string();
        // Several members may share the client's id and host, and so may all that have not returned.
        let others = members
            .iter()
            .filter(|it| it.client_id != client.identity.client_id || it.address != address)
            .count();
        let size = self.sum.largest.max(members.len() as u64);
        let is_storm = |departures: u64, members: u64| departures >= DEPARTURES_MIN * members.max(1);
        let message = format!(
            "Group {id} keeps rebalancing: a member left {}. Client {} left {}, last because {}",
            self.times(),
            name(&client.identity),
            counted(count, "time", "times"),
            client
                .troubles
                .iter()
                .find(|it| it.reason == Reason::LeftGroup && it.resource == self.sum.resource)?
                .detail
        );
        (is_storm(count, size - others as u64) || is_storm(self.sum.count, size))
            .then(|| self.finding(checks::GROUP_REBALANCING, message).with("GROUP", id))
    }

    /// Finds an auto-created topic that lacks either writers or readers, and whose name is a slip away from that of a topic in use.
    fn misspelled(&self, facts: &Facts) -> Option<Finding> {
        let topic = facts.topics.get(self.sum.resource.parts().1)?;
        let usage = |topic: &String| {
            let uses =
                || facts.clients.iter().flat_map(|client| &client.topics).filter(|it| it.topic == *topic);
            let is_read = facts.read_topics.contains(topic) || uses().any(|it| it.read_s_ago.is_some());
            (uses().any(|it| it.has_written), is_read)
        };
        let intended =
            facts.topics.iter().filter(|other| is_slip(topic, other)).find(|other| match usage(topic) {
                (true, false) => usage(other).1,
                (false, true) => usage(other) == (true, true),
                _ => false,
            })?;
        let message = format!("Client {} auto-created topic {topic}, and may mean {intended}", self.who());
        Some(self.finding(checks::TOPIC_MISSPELLED, message))
    }
}

fn join_remedy(error: &str) -> &'static str {
    match error {
        "INCONSISTENT_GROUP_PROTOCOL" => {
            "Give it a partition.assignment.strategy that all other members have, or another group.id."
        }
        "UNSUPPORTED_ASSIGNOR" => {
            "Set its group.remote.assignor to one of the brokers' group.consumer.assignors."
        }
        "INVALID_SESSION_TIMEOUT" => {
            "Set its session.timeout.ms between the brokers' group.min.session.timeout.ms and group.max.session.timeout.ms."
        }
        "GROUP_MAX_SIZE_REACHED" => {
            "Run fewer consumers, or raise the brokers' group.max.size or group.consumer.max.size."
        }
        _ => "Give each instance its own group.instance.id.",
    }
}

/// Returns whether two names differ only in case and separators, or by one letter of a longer word. `orders-v2` and `orders-us` are deliberate.
fn is_slip(a: &str, b: &str) -> bool {
    if a == b || a.len().abs_diff(b.len()) > 1 {
        return false;
    }
    let [a, b] = [a, b].map(|name| name.split(['-', '_', '.']));
    if a.clone().count() != b.clone().count() {
        return false;
    }
    let is_word = |word: &str| word.len() >= 5 && word.bytes().all(|byte| byte.is_ascii_lowercase());
    let mut different = a.zip(b).filter(|(a, b)| !a.eq_ignore_ascii_case(b));
    different.next().is_none_or(|(a, b)| {
        different.next().is_none() && is_word(a) && is_word(b) && strsim::osa_distance(a, b) == 1
    })
}

#[test]
fn a_slip_differs_from_a_variant() {
    for (a, b) in [("ordres", "orders"), ("shop.order", "shop.orders"), ("Shop_orders", "shop-orders")] {
        assert!(is_slip(a, b), "{a}");
    }
    for (a, b) in
        [("orders-a", "orders-b"), ("orders2", "orders"), ("ordersA", "ordersB"), ("orders", "orders")]
    {
        assert!(!is_slip(a, b), "{a}");
    }
}
