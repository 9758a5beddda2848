//! Findings about the brokers' resources, with the clients that use them up.

use std::collections::{BTreeMap, BTreeSet};

use client::text::{count, size, span};
use diagnosis::clients::{Client, Identity};
use diagnosis::resources::{ConnectionUse, Resources};
use model::BrokerId;

use super::facts::{Facts, expiry};
use crate::naming::name;
use crate::{Finding, checks};

/// No application needs this many connections from one host to one broker.
const CONNECTIONS_MAX: u64 = 1_000;
/// An application that creates this many producers in each of three intervals is not just starting.
const NEW_PRODUCERS_MAX: u64 = 10;
const SLOW_FLUSH_US: u64 = 50_000;
const SLOW_FACTOR: u64 = 10;

pub(super) fn evaluate(facts: &Facts) -> Vec<Finding> {
    let mut findings = Vec::new();
    for (id, resources) in &facts.resources {
        let clients = facts
            .clients_of_brokers
            .iter()
            .find(|(broker, _)| broker == id)
            .map_or(&[][..], |(_, clients)| clients);
        findings.extend(connection_leak(*id, &resources.connections, clients));
        findings.extend(slow_disk(facts, *id, resources));
        findings.extend(
            resources.filling_dirs.iter().map(|(dir, seconds)| filling_disk(facts, *id, dir, *seconds)),
        );
        for (index, (listener, end_s)) in resources.certificates.iter().enumerate() {
            let start_s = resources.certificate_starts.get(index).copied().unwrap_or(0);
            if !findings::expires_soon(&(start_s..*end_s), facts.time_s) {
                continue;
            }
            let message = format!(
                "The certificate of broker {id} {}, on listener {listener}",
                expiry(end_s - facts.time_s)
            );
            findings.push(checks::CERTIFICATE_EXPIRING.finding(format!("broker {id}"), message));
        }
    }
    for topic in facts.resources.iter().flat_map(|(_, it)| &it.throttled_topics).collect::<BTreeSet<_>>() {
        let message = format!(
            "Topic {topic} has a replication throttle, but no move. A replica that falls behind may never catch up"
        );
        findings.push(checks::THROTTLE_FORGOTTEN.finding(topic, message).with("TOPIC", topic));
    }
    findings.extend(applications(&facts.clients).filter_map(|(name, instances)| {
        let created =
            [0, 1, 2].map(|interval| instances.iter().map(|it| it.new_producers[interval]).sum::<u64>());
        created.iter().all(|count| *count >= NEW_PRODUCERS_MAX).then(|| {
            let message = format!("Client {name} creates {} producers a minute", count(created.iter().sum()));
            checks::PRODUCERS_LEAK.finding(format!("client {name}"), message)
        })
    }));
    findings
}

/// Returns each [application](Identity::application)'s name and instances.
fn applications(clients: &[Client]) -> impl Iterator<Item = (String, Vec<&Client>)> {
    let mut applications = BTreeMap::<_, Vec<_>>::new();
    for client in clients {
        applications.entry(client.identity.application()).or_default().push(client);
    }
    applications.into_iter().map(|((address, user, prefix), instances)| match &*instances {
        [only] => (name(&only.identity), instances),
        _ => (name(&Identity::new(address, &format!("{prefix}*"), user)), instances),
    })
}

fn connection_leak(id: BrokerId, usage: &ConnectionUse, clients: &[Client]) -> Option<Finding> {
    let holders = applications(clients)
        .map(|(name, instances)| (instances.iter().map(|it| it.connections).sum::<u64>(), name));
    let (held, name) = holders.max().filter(|(held, _)| usage.is_high() || *held >= CONNECTIONS_MAX)?;
    let mut finding = checks::CONNECTIONS_LEAK.finding(
        format!("broker {id}"),
        format!("Client {name} holds {} connections to broker {id}", count(held)),
    );
    if usage.is_high() {
        finding.message.push_str(&format!(
            ", which uses {} of its {}",
            count(usage.used),
            count(usage.limit)
        ));
        finding.remedy = match held * 4 >= usage.used {
            true => format!("{} If it needs them all, {}.", finding.remedy, usage.remedy),
            false => format!("No client stands out, so {}.", usage.remedy),
        };
    }
    Some(finding)
}

fn slow_disk(facts: &Facts, id: BrokerId, resources: &Resources) -> Option<Finding> {
    let own = resources.flush_us.filter(|us| *us >= SLOW_FLUSH_US)?;
    let mut peers: Vec<u64> =
        facts.resources.iter().filter(|(other, _)| *other != id).filter_map(|(_, it)| it.flush_us).collect();
    peers.sort_unstable();
    let typical = peers.get(peers.len() / 2).filter(|us| own / SLOW_FACTOR >= **us)?;
    let message = format!(
        "A disk of broker {id} is slow: a flush takes {} ms, and {} ms on the other brokers",
        own / 1_000,
        typical.div_ceil(1_000)
    );
    Some(checks::DISK_SLOW.finding(format!("broker {id}"), message))
}

fn filling_disk(facts: &Facts, id: BrokerId, dir: &str, seconds: u64) -> Finding {
    let message = format!("Log directory {dir} of broker {id} will be full in {}", span(seconds));
    let mut finding = checks::DISK_SPACE_LOW.finding(format!("broker {id}"), message);
    let uses = facts.clients.iter().flat_map(|client| client.topics.iter().map(move |topic| (client, topic)));
    // The remedy deletes records, so it must name a topic that takes space on this broker.
    let uses =
        uses.filter(|(_, it)| facts.brokers_of_topics.get(&it.topic).is_some_and(|ids| ids.contains(&id)));
    let Some((client, topic)) =
        uses.filter(|(_, it)| it.traffic.written > 0).max_by_key(|(_, it)| it.traffic.written)
    else {
        return finding;
    };
    let rate = size(topic.traffic.written / 60);
    finding.message.push_str(&format!(
        ". Client {} writes the most: {rate}/s to {}",
        name(&client.identity),
        topic.topic
    ));
    finding.with("TOPIC", &topic.topic)
}
