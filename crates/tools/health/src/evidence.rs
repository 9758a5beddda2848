//! Reads the brokers' reports about their clients, groups and resources, and merges them.

mod groups;
mod jobs;

use std::cmp::Reverse;
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, HashMap, HashSet};
use std::net::IpAddr;
use std::time::Duration;

use client::{ClientError, Cluster, Target};
use diagnosis::clients::{self, Client, Reason, Traffic, Trouble};
use futures_util::future::join_all;
use model::BrokerId;
use protocol::diagnostics::DiagnosticsRequest;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use crate::snapshot::within;
pub(crate) use groups::describe;
pub use groups::{GroupReports, States, add_progress, event_row, urgency};
pub use jobs::Jobs;

/// The brokers to ask, and how long to wait for each.
#[derive(Clone, Copy, Debug)]
pub struct Brokers<'a> {
    pub cluster: &'a Cluster,
    pub ids: &'a [BrokerId],
    pub timeout: Duration,
}

/// One section of each broker. Apache Kafka, and a release without the section, are in neither list.
#[derive(Debug, Default)]
pub struct Reports<T> {
    pub of_brokers: Vec<(BrokerId, T)>,
    pub errors: Vec<(BrokerId, ClientError)>,
}

impl Brokers<'_> {
    /// Reads the recent clients, or those of one topic.
    pub async fn clients(self, topic: Option<&str>) -> Reports<Vec<Client>> {
        self.read(clients::SECTION, topic.as_slice()).await
    }

    pub(crate) async fn read<T: DeserializeOwned + Default>(
        self,
        section: &str,
        names: &[&str],
    ) -> Reports<T> {
        let names = names.iter().map(|name| (*name).into()).collect();
        let request = DiagnosticsRequest { section: section.into(), names, ..DiagnosticsRequest::default() };
        let mut requests = Vec::new();
        for id in self.ids {
            requests.push(self.read_one(*id, &request));
        }
        Reports::of(self.ids, join_all(requests).await)
    }

    /// Returns `None` if the broker does not have the section.
    async fn read_one<T: DeserializeOwned>(
        self,
        id: BrokerId,
        request: &DiagnosticsRequest,
    ) -> Result<Option<T>, ClientError> {
        let body = within(self.timeout, self.cluster.diagnostics(Target::Broker(id), request)).await?;
        let invalid =
            |error| ClientError::Invalid(format!("failed to parse the section {}: {error}", request.section));
        body.map(|body| serde_json::from_slice(&body)).transpose().map_err(invalid)
    }
}

impl<T: Default> Reports<T> {
    fn of(ids: &[BrokerId], results: Vec<Result<Option<T>, ClientError>>) -> Self {
        let mut reports = Self::default();
        for (id, result) in ids.iter().zip(results) {
            match result {
                Ok(report) => reports.of_brokers.extend(report.map(|report| (*id, report))),
                Err(error) => reports.errors.push((*id, error)),
            }
        }
        reports
    }
}

impl Reports<Vec<Client>> {
    /// Returns each client once, with its sums over the brokers. Those with the most ongoing troubles come first, then the busiest.
    #[must_use]
    pub fn merged(&self) -> Vec<Client> {
        let mut merged = BTreeMap::new();
        for client in self.of_brokers.iter().flat_map(|(_, clients)| clients) {
            match merged.entry(&client.identity) {
                Entry::Vacant(entry) => _ = entry.insert(client.clone()),
                Entry::Occupied(entry) => merge(entry.into_mut(), client),
            }
        }
        let mut clients: Vec<Client> = merged.into_values().collect();
        self.forget_renewed_certificates(&mut clients);
        clients.iter_mut().for_each(|client| client.troubles.sort_by_key(|it| (!it.is_ongoing(), it.reason)));
        clients.sort_by_cached_key(|client| {
            let troubles =
                client.troubles.iter().filter(|it| it.is_ongoing() && it.reason != Reason::TopicAutoCreated);
            Reverse((
                troubles.map(|it| it.count).sum::<u64>(),
                client.traffic.written + client.traffic.read,
                client.connections,
            ))
        });
        clients
    }

    /// A broker learns of a renewed certificate only if the client connects to it again. A later connection to a broker that reports no
    /// expiry shows the renewal too.
    fn forget_renewed_certificates(&self, merged: &mut [Client]) {
        let is_expiry = |trouble: &Trouble| trouble.reason == Reason::CertificateExpiring;
        let mut accepted_s_ago = HashMap::new();
        for (_, clients) in &self.of_brokers {
            let expiring: HashSet<_> = clients
                .iter()
                .filter(|it| it.troubles.iter().any(is_expiry))
                .map(certificate_holder)
                .collect();
            for client in clients.iter().filter(|it| !expiring.contains(&certificate_holder(it))) {
                let latest = accepted_s_ago.entry(certificate_holder(client)).or_insert(u32::MAX);
                *latest = client.connected_s_ago.unwrap_or(u32::MAX).min(*latest);
            }
        }
        for client in merged {
            let Some(&accepted_s_ago) = accepted_s_ago.get(&certificate_holder(client)) else { continue };
            // The brokers count whole seconds, each from its own start.
            client.troubles.retain(|it| !is_expiry(it) || accepted_s_ago > it.last_s_ago.saturating_add(1));
        }
    }
}

/// Returns the address and the user. A TLS handshake has no client id.
fn certificate_holder(client: &Client) -> (IpAddr, &str) {
    (client.identity.address, &client.identity.user)
}

fn merge(sum: &mut Client, other: &Client) {
    let add = |sum: &mut Traffic, other: Traffic| {
        *sum = Traffic { written: sum.written + other.written, read: sum.read + other.read }
    };
    if sum.software.is_empty() {
        sum.software.clone_from(&other.software);
    }
    if sum.transactional_id.is_empty() {
        sum.transactional_id.clone_from(&other.transactional_id);
    }
    sum.connections += other.connections;
    sum.connected_s_ago = sum.connected_s_ago.into_iter().chain(other.connected_s_ago).min();
    add(&mut sum.traffic, other.traffic);
    sum.new_producers.iter_mut().zip(other.new_producers).for_each(|(sum, count)| *sum += count);
    sum.throttled_ms_per_minute = sum.throttled_ms_per_minute.max(other.throttled_ms_per_minute);
    for topic in &other.topics {
        let Some(known) = sum.topics.iter_mut().find(|it| it.topic == topic.topic) else {
            sum.topics.push(topic.clone());
            continue;
        };
        add(&mut known.traffic, topic.traffic);
        known.has_written |= topic.has_written;
        known.read_s_ago = known.read_s_ago.into_iter().chain(topic.read_s_ago).min();
    }
    for trouble in &other.troubles {
        match sum.troubles.iter_mut().find(|it| it.key() == trouble.key()) {
            Some(known) => known.merge(trouble),
            None => sum.troubles.push(trouble.clone()),
        }
    }
}

/// Formats a client as a row of `ottla client list` and of the console.
#[must_use]
pub fn client_row(client: &Client) -> Value {
    let troubles = client.troubles.iter().map(|it| {
        let (resource_type, resource) = it.resource.parts();
        json!({
            "reason": it.reason.name(),
            "resource_type": resource_type,
            "resource": resource,
            "request": it.failure.as_ref().map(|failure| &failure.request),
            "error": it.failure.as_ref().map(|failure| &failure.error),
            "count": it.count,
            "detail": it.detail,
            "seconds_ago": it.last_s_ago,
            "is_ongoing": it.is_ongoing(),
        })
    });
    json!({
        "client": client.identity.client_id,
        "user": client.identity.user,
        "host": client.identity.address,
        "software": client.software,
        "connections": client.connections,
        "bytes_in_per_second": client.traffic.written.div_ceil(60),
        "bytes_out_per_second": client.traffic.read.div_ceil(60),
        "producers_per_minute": client.new_producers.iter().sum::<u64>(),
        "throttled_ms_per_minute": client.throttled_ms_per_minute,
        "writes": client.topics.iter().filter(|it| it.has_written).map(|it| &*it.topic).collect::<Value>(),
        "reads": client.topics.iter().filter(|it| it.read_s_ago.is_some()).map(|it| &*it.topic).collect::<Value>(),
        "troubles": troubles.collect::<Value>(),
    })
}
