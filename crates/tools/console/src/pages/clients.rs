//! The recent clients of the cluster, or of one topic.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use diagnosis::clients::Client;
use health::evidence::{Brokers, client_row};
use serde_json::{Value, json};

use crate::answer::{Failure, Page};
use crate::ask::BROKER_TIMEOUT;
use crate::compute;
use crate::missing::{self, Missing};
use crate::user::User;

/// The page lists this many clients: those with the most troubles, and then the busiest.
const CLIENTS_MAX: usize = 2_000;

pub(crate) async fn page(user: &User, topic: Option<&str>) -> Result<Page, Failure> {
    let (cluster, topic) = (Arc::clone(&user.cluster), topic.map(str::to_owned));
    let ids: Vec<_> =
        cluster.metadata(client::Topics::None).await?.brokers.iter().map(|broker| broker.id).collect();
    let read = async move {
        let brokers = Brokers { cluster: &cluster, ids: &ids, timeout: BROKER_TIMEOUT };
        let (reports, groups) = tokio::join!(brokers.clients(topic.as_deref()), brokers.groups(&[]));
        let mut groups_of_clients = HashMap::<_, BTreeSet<&str>>::new();
        for group in &groups.groups {
            for member in &group.members {
                groups_of_clients
                    .entry((&*member.client_id, &*member.address))
                    .or_default()
                    .insert(&group.id);
            }
        }
        let mut missing = Missing::default();
        for id in ids.iter().filter(|id| reports.of_brokers.iter().all(|(known, _)| known != *id)) {
            match reports.errors.iter().find(|(failed, _)| failed == id) {
                Some((_, error)) => missing.add(missing::name(*id), error),
                None => missing.add(missing::name(*id), "its release keeps no table of clients"),
            }
        }
        let mut clients = reports.merged();
        for client in clients.iter_mut().filter(|_| topic.is_some()) {
            client.traffic = client.topics.first().map_or_default(|it| it.traffic);
        }
        let row = |client: &Client| {
            let mut row = client_row(client);
            let address = client.identity.address.to_string();
            row["groups"] = groups_of_clients
                .get(&(&*client.identity.client_id, &*address))
                .into_iter()
                .flatten()
                .copied()
                .collect();
            row
        };
        let rows: Value = clients.iter().take(CLIENTS_MAX).map(row).collect();
        (json!({ "clients": rows, "total": clients.len() }), missing)
    };
    let (body, missing) = compute::drive(Box::pin(read)).await?;
    Ok(Page::new(body, user.ottla_command("client list -o wide"), missing))
}
