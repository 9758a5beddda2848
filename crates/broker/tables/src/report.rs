//! Describes tables, from the metadata, their topics' offsets and their owners' status.

use std::collections::{BTreeMap, BTreeSet};

use client::admin::tables::{Access, Overview, TableReport};
use config::keys;
use futures_util::future::join_all;
use metadata::MetadataImage;
use model::{BrokerId, clamp};
use node::{clock, table_topics};

use crate::directory::Entry;
use crate::host::NodeCall;
use crate::runner::Status;
use crate::sweep::cleanup_time;
use crate::{Tables, erasure, source};

pub(crate) fn waiting_reason(table: &str) -> String {
    format!(
        "this cluster runs on a restored backup or a copy, whose original may still write the table; if it does not, run \
         `ottla cluster confirm-original`, or `ottla table resume {table}` for this table alone"
    )
}

/// Describes a table without its lag. `status` is `None` if its owner has not reported it.
pub(crate) fn summary(entry: &Entry, status: Option<&Status>) -> TableReport {
    let state = entry.state.clone().unwrap_or_default();
    let rival = entry
        .rival
        .as_ref()
        .map(|rival| format!("topic {rival} has the table of this name; choose another ottla.table.name"));
    let (stop, error) = (rival.or(state.stop), status.and_then(|status| status.error.clone()));
    let is_waiting = entry.is_waiting && !status.is_some_and(|status| status.is_read_only);
    let name = match () {
        () if state.is_dropping => "dropping",
        () if !entry.is_enabled && entry.rival.is_none() => "disabled",
        () if is_waiting => "waiting",
        () if stop.is_some() => "stopped",
        () if state.resume.is_some() => "resuming",
        () if state.is_rewrite_requested || status.is_some_and(|status| status.is_rewriting) => "rewriting",
        () if error.is_some() => "retrying",
        () if status.is_some_and(|status| status.is_read_only) => "read-only",
        () if status.is_none() || state.offsets.is_empty() => "starting",
        () if state.is_behind => "backfilling",
        () => "running",
    };
    let flaws = state.column_flaws.into_iter().map(|flaw| flaw.description);
    TableReport {
        name: entry.name.clone(),
        namespace: state.namespace,
        topic: entry.topic.to_string(),
        mode: state.mode,
        state: name.to_owned(),
        rows: state.totals.rows,
        files: state.totals.files,
        bytes: state.totals.bytes,
        invalid_records: state.totals.invalid_records,
        lost_offsets: state.totals.lost_offsets,
        lag_ms: entry
            .state
            .as_ref()
            .map(|_| (clock::now().0 - status.map_or(0, |it| it.complete_ms).max(state.complete_ms)).max(0)),
        offsets: state.offsets,
        location: state.location,
        metadata_file: state.metadata_file,
        is_external: state.is_external,
        owner: entry.owner.map(|id| id.0),
        error: is_waiting.then(|| waiting_reason(&entry.name)).or(stop).or(error),
        notes: flaws.chain(status.into_iter().flat_map(|status| status.notes.values().cloned())).collect(),
        ..TableReport::default()
    }
}

impl Tables {
    pub(crate) async fn describe(&self, entries: Vec<Entry>) -> Overview {
        let (node, image) = (&self.host.node, self.host.node.image());
        let owners: BTreeSet<BrokerId> = entries.iter().filter_map(|entry| entry.owner).collect();
        let statuses = join_all(owners.into_iter().map(|owner| self.statuses_of(owner)));
        let ends = join_all(entries.iter().map(|entry| self.ends_of(&image, entry)));
        let (statuses, ends) = tokio::join!(statuses, ends);
        let statuses: BTreeMap<BrokerId, BTreeMap<String, Status>> = statuses.into_iter().collect();
        let mut tables = Vec::new();
        for (entry, end_offsets) in entries.iter().zip(ends) {
            let status = entry
                .owner
                .and_then(|owner| statuses.get(&owner)?.get(&entry.name))
                .filter(|_| entry.rival.is_none());
            let mut report = summary(entry, status);
            if let Some(settings) =
                table_topics::settings(&node.config, &image, &entry.topic).filter(|_| entry.state.is_none())
            {
                (report.mode, report.namespace) =
                    (settings.mode().to_owned(), node.config.get_str(keys::OTTLA_TABLE_NAMESPACE));
            }
            let settings = erasure::settings(node, &image, &entry.topic).filter(|_| entry.is_enabled);
            report.cleanup_ms = settings.map(|settings| clamp::millis_i64(cleanup_time(&settings)));
            let offsets = report.offsets.iter().chain(std::iter::repeat(&0));
            let lags = end_offsets
                .iter()
                .zip(offsets)
                .map(|(end, offset)| Some((end.as_ref()? - offset.max(&0)).max(0)));
            report.lag_records = lags.sum::<Option<i64>>().filter(|_| !end_offsets.is_empty());
            report.lag_ms = report.lag_records.and_then(|lag| if lag == 0 { Some(0) } else { report.lag_ms });
            tables.push(TableReport { end_offsets, ..report });
        }
        let access = if tables.is_empty() { Access::default() } else { self.access().await };
        Overview { tables, access }
    }

    async fn statuses_of(&self, owner: BrokerId) -> (BrokerId, BTreeMap<String, Status>) {
        let is_own = owner == self.host.node.node_id;
        (
            owner,
            if is_own {
                self.directory.statuses()
            } else {
                Box::pin(self.host.call(owner, &NodeCall::Status)).await.unwrap_or_default()
            },
        )
    }

    /// Returns no offsets if the table's topic no longer exists.
    async fn ends_of(&self, image: &MetadataImage, entry: &Entry) -> Vec<Option<i64>> {
        let topic = image
            .topic(&entry.topic)
            .filter(|topic| entry.state.as_ref().is_none_or(|state| state.topic_id == topic.id.to_string()));
        let Some(topic) = topic else { return Vec::new() };
        Box::pin(source::ends(&self.host.node, topic)).await.into_iter().map(Result::ok).collect()
    }

    async fn access(&self) -> Access {
        let url = self.catalog.url.lock().clone();
        let s3 = Box::pin(self.host.store(None)).await.ok().and_then(|store| store.s3().cloned());
        let (s3_endpoint, s3_region) = s3.map_or_default(|s3| (s3.endpoint, s3.region));
        Access {
            error: url.clone().err(),
            url: url.ok(),
            external_url: self
                .host
                .setting(keys::OTTLA_TABLE_CATALOG_URI)
                .map(|url| config::redact_urls(&url)),
            warehouse: self.host.setting(keys::OTTLA_TABLE_CATALOG_WAREHOUSE),
            s3_endpoint,
            s3_region,
        }
    }
}

#[cfg(test)]
mod tests {
    use metadata::TableState;

    use super::*;

    fn entry(edit: impl FnOnce(&mut TableState)) -> Entry {
        let mut state = TableState { offsets: vec![5], ..TableState::default() };
        edit(&mut state);
        let (name, topic) = ("orders".to_owned(), "orders".into());
        Entry {
            name,
            topic,
            state: Some(state),
            is_enabled: true,
            rival: None,
            owner: None,
            is_waiting: false,
        }
    }

    #[test]
    fn a_table_reports_its_most_urgent_state_with_the_matching_error() {
        let healthy = Status::default();
        let failing = Status { error: Some("outage".to_owned()), ..Status::default() };
        let read_only = Status { is_read_only: true, ..Status::default() };
        let stopped = || entry(|it| it.stop = Some("invalid".to_owned()));
        let refused = Entry { rival: Some("other".into()), is_enabled: false, state: None, ..entry(|_| {}) };
        for (entry, status, state, error) in [
            (entry(|_| {}), Some(&healthy), "running", None),
            (entry(|_| {}), None, "starting", None),
            (entry(|it| it.offsets.clear()), Some(&healthy), "starting", None),
            (entry(|it| it.is_behind = true), Some(&healthy), "backfilling", None),
            (entry(|it| it.is_behind = true), Some(&failing), "retrying", Some("outage")),
            (entry(|it| it.resume = Some(String::new())), Some(&failing), "resuming", Some("outage")),
            (stopped(), Some(&failing), "stopped", Some("invalid")),
            (refused, None, "stopped", Some("topic other has the table")),
            (Entry { is_waiting: true, ..stopped() }, Some(&healthy), "waiting", Some("confirm-original")),
            (Entry { is_waiting: true, ..entry(|_| {}) }, Some(&read_only), "read-only", None),
            (Entry { is_enabled: false, ..entry(|_| {}) }, None, "disabled", None),
            (Entry { is_enabled: false, ..entry(|it| it.is_dropping = true) }, None, "dropping", None),
        ] {
            let report = summary(&entry, status);
            assert_eq!((&*report.state, report.error.is_some()), (state, error.is_some()), "{entry:?}");
            assert!(report.error.unwrap_or_default().contains(error.unwrap_or_default()), "{entry:?}");
        }
    }
}
