//! The features that make the brokers refuse to delete a topic's records. Their requests have no dry run, so a plan looks for the causes.

use std::collections::{HashMap, HashSet};

use client::Cluster;
use client::admin::mirrors;
use client::admin::tables::{self, TableReport};
use model::ErrorCode;
use protocol::FeatureLevel;
use protocol::messages::api_versions::ApiVersionsRequest;

use crate::timing::briefly;
use crate::{Plan, Settings};

/// The topics in which coordinators keep their state.
pub(crate) const COORDINATOR_TOPICS: [&str; 3] =
    ["__consumer_offsets", "__transaction_state", "__share_group_state"];

#[derive(Debug, Default)]
pub(crate) struct Protections {
    pub(crate) is_ottla: bool,
    /// By topic, its tables.
    tables: HashMap<String, Vec<TableReport>>,
    /// The topics that only a mirror may write.
    pub(crate) mirrored: HashSet<String>,
}

impl Protections {
    pub(crate) async fn read(cluster: &Cluster) -> Self {
        let mut request = ApiVersionsRequest {
            client_software_name: "ottla".into(),
            client_software_version: env!("CARGO_PKG_VERSION").into(),
            ..ApiVersionsRequest::default()
        };
        FeatureLevel::ask(&mut request);
        let versions = briefly(cluster.send_any(&request)).await;
        let is_ottla = versions.is_ok_and(|it| FeatureLevel::of(&it) > FeatureLevel::default());
        let mut found = Self { is_ottla, ..Self::default() };
        if !is_ottla {
            return found;
        }
        // The brokers enforce both, also if they do not report them to this user.
        let (tables, mirrors) =
            tokio::join!(briefly(tables::describe(cluster, None)), briefly(mirrors::describe(cluster, None)));
        for table in tables.map_or_default(|overview| overview.tables) {
            found.tables.entry(table.topic.clone()).or_default().push(table);
        }
        let topics = mirrors.unwrap_or_default().into_iter().flat_map(|mirror| mirror.topics);
        found.mirrored =
            topics.filter(|it| !it.is_writable && it.state != "excluded").map(|it| it.name).collect();
        found
    }

    /// Refuses to delete the schema registry's state.
    pub(crate) fn check_schemas(&self, topic: &str, settings: &Settings, plan: &mut Plan) {
        let is_lifted =
            settings.text("ottla.registry.protect").is_some_and(|it| it.eq_ignore_ascii_case("false"));
        if self.is_ottla && topic == "_schemas" && !is_lifted && !settings.0.is_empty() {
            let message = "_schemas holds the schema registry's state; to delete from it anyway, first run \
                           `ottla config set topic:_schemas ottla.registry.protect=false`";
            plan.refuse(ErrorCode::PolicyViolation, message);
        }
    }

    /// Says what becomes of the topic's tables. `lacks` tells whether a table has yet to take records that are to be deleted.
    pub(crate) fn check_tables(
        &self,
        topic: &str,
        plan: &mut Plan,
        lacks: impl Fn(&TableReport) -> bool,
    ) -> Vec<String> {
        let mut sentences = Vec::new();
        for table in self.tables.get(topic).into_iter().flatten().filter(|table| table.state != "dropping") {
            let name = &table.name;
            if table.state == "stopped" && lacks(table) {
                let message = format!(
                    "the table of topic {topic} is stopped, and lacks records; see `ottla table describe {name}`, or give them up \
                     with `ottla table disable {name}`"
                );
                plan.refuse(ErrorCode::PolicyViolation, message);
            }
            let first =
                if table.state == "disabled" { "" } else { " first takes the records that it lacks, and" };
            sentences.push(format!(
                "Its table {name}{first} keeps its rows; `ottla table drop {name}` deletes them."
            ));
        }
        sentences
    }
}
