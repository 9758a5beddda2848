//! Loads a table of the built-in catalog, whose storage may disagree with the cluster's state after a restore.
//!
//! ```text
//! the storage has later commits, or lacks files ─▶ stopped ── resume ──▶ every present file is kept for good, and the table continues from
//!     the snapshot that the state names, if it is complete; a later metadata file may be the only one that still lists it
//!     or else an earlier complete commit, whose offsets lead to the same rows
//!     or else the newest complete commit, at the offsets that the operator chooses
//! ```

use std::cmp::Reverse;
use std::collections::HashSet;

use metadata::TableState;
use node::clock;
use remote_store::RemoteError;
use table_format::{Attempt, Checkpoint, Position, TableMetadata};

use crate::fault::Fault;
use crate::history::{EARLIEST, LATEST, SNAPSHOT};
use crate::resources::FILE_BYTES_MAX;
use crate::round::Round;
use crate::table::{load_manifests, manifest_list};

/// The newest metadata files that are tried. A table keeps eleven.
const CANDIDATES_MAX: usize = 16;

/// Returns the URLs that are in a table's location, in the form that stays the same when it moves.
fn names(urls: &[String]) -> HashSet<&str> {
    urls.iter().filter_map(|url| Some(Attempt::of_file(url)?.1)).collect()
}

impl Round<'_> {
    /// Returns the table, and the URL of its metadata unless the table is new or recovered.
    pub(crate) async fn load_built_in(&mut self) -> Result<(TableMetadata, Option<String>), Fault> {
        let (name, file) = (&self.runner.name, self.state.metadata_file.clone());
        let (own, snapshot_id) = file.as_deref().and_then(Attempt::of_metadata_file).unwrap_or_default();
        let folders = self.store.folders_in(&format!("{}/metadata", self.state.location)).await?;
        let newest = folders.iter().filter_map(|name| Attempt::number_of_folder(name)).max().unwrap_or(0);
        let (last, is_resumed) = (own.max(self.state.kept_attempts), self.state.resume.is_some());
        let kept = TableState { kept_attempts: last.max(newest + 1), ..self.state.clone() };
        let is_restored = self.host.node.image().restored_brokers().contains_key(&self.host.node.node_id);
        if has_unknown_commits(&self.state, own, newest, is_restored) {
            if !is_resumed {
                return Err(Fault::Stop(format!(
                    "its storage has commits up to {newest}, and this cluster knows only {last}, as after a restored backup; if no other \
                     cluster writes there, `ottla table resume {name}` continues from commit {last}, and keeps the later files"
                )));
            }
            self.store_state(kept.clone()).await?;
        }
        let Some(url) = file else {
            return Ok((TableMetadata::new(&self.state.id, &self.state.location, clock::now().0)?, None));
        };
        if !is_resumed || own > self.state.kept_attempts {
            // A copy may have been made while the table changed, or may be unfinished.
            let may_be_torn = is_restored || self.is_moved;
            match self.read_metadata(&url).await? {
                Some(table) if !may_be_torn || self.is_complete(&table, &self.list().await?).await? => {
                    return Ok((table, Some(url)));
                }
                None if folders.is_empty() => return Err(RemoteError::Missing { object: url }.into()),
                _ if is_resumed => self.store_state(kept).await?,
                _ => {
                    return Err(Fault::Stop(format!(
                        "its storage lacks files of commit {own}; if they are still being copied, wait for that; then \
                         `ottla table resume {name}` continues from the last complete commit"
                    )));
                }
            }
        }
        Ok((Box::pin(self.recover(url, own, snapshot_id)).await?, None))
    }

    async fn list(&self) -> Result<Vec<String>, Fault> {
        Ok(self.store.list(self.state.location.trim_end_matches('/')).await?)
    }

    /// Returns `None` if the file is missing.
    async fn read_metadata(&self, url: &str) -> Result<Option<TableMetadata>, Fault> {
        let file = match self.store.read(url, FILE_BYTES_MAX).await {
            Err(RemoteError::Missing { .. }) => return Ok(None),
            file => file?,
        };
        let parse =
            move || TableMetadata::parse(serde_json::from_slice(&file).map_err(|error| error.to_string())?);
        let parsed = self.host.resources.compute(parse).await;
        Ok(Some(parsed.map_err(|error| format!("failed to read {url}: {error}"))?))
    }

    /// Returns whether `urls` has every file of the table's current snapshot.
    async fn is_complete(&self, table: &TableMetadata, urls: &[String]) -> Result<bool, Fault> {
        let names = names(urls);
        let has = |url: &str| Attempt::of_file(url).is_some_and(|(_, name)| names.contains(name));
        let Some(snapshot) = table.current_snapshot().filter(|it| has(&it.manifest_list)) else {
            return Ok(false);
        };
        let manifests = manifest_list(self.host, &self.store, snapshot).await?;
        let mut is_complete = manifests.iter().all(|manifest| has(&manifest.url));
        if is_complete {
            load_manifests(self.host, &self.store, manifests, |manifest| {
                is_complete &= manifest.files.iter().all(|file| has(&file.url));
            })
            .await?;
        }
        Ok(is_complete)
    }

    /// Finds a complete snapshot to continue from. `own_url`, `own` and `snapshot_id` describe the commit that the state names.
    async fn recover(&self, own_url: String, own: u64, snapshot_id: i64) -> Result<TableMetadata, Fault> {
        let (name, urls) = (&self.runner.name, self.list().await?);
        // Later ones are this cluster's own failed attempts.
        let candidates = urls.iter().filter_map(|url| Some((Attempt::of_metadata_file(url)?, url)));
        let mut candidates: Vec<_> =
            candidates.filter(|((number, _), _)| *number <= self.state.kept_attempts).collect();
        candidates.sort_unstable_by_key(|(commit, _)| Reverse(*commit));
        candidates.truncate(CANDIDATES_MAX);
        candidates.insert(0, ((own, snapshot_id), &own_url));
        let mut newest = None;
        for ((number, current_id), url) in candidates {
            let Some(table) = self.read_metadata(url).await? else { continue };
            if let Some(table) = table.at_snapshot(snapshot_id)
                && self.is_complete(&table, &urls).await?
            {
                return Ok(table);
            } else if let Some(table) = table.at_snapshot(current_id).filter(|_| newest.is_none())
                && self.is_complete(&table, &urls).await?
            {
                newest = Some((number, table));
            }
        }
        let (number, table) = newest.ok_or_else(|| {
            Fault::Stop(format!(
                "its storage has no complete commit; restore its files, or run `ottla table drop {name}`"
            ))
        })?;
        let mut checkpoint = table.checkpoint()?.unwrap_or_default();
        if number >= own {
            apply_choice(&mut checkpoint, &self.state, name, own, number)?;
        }
        Ok(table.with_checkpoint(&checkpoint))
    }
}

/// Returns whether the storage, whose last attempt is `newest`, may have commits that this cluster lacks. The state names commit `own`.
fn has_unknown_commits(state: &TableState, own: u64, newest: u64, is_restored: bool) -> bool {
    // One later number is usually that of a failed attempt. After a restore, it may be a commit of the original.
    newest > own.max(state.kept_attempts) + 1
        || state.resume.is_some() && is_restored && newest > own && own >= state.kept_attempts
}

/// Sets where a table continues if the backup's commit `own` has expired. `checkpoint` is that of the later commit `number`.
fn apply_choice(
    checkpoint: &mut Checkpoint,
    state: &TableState,
    name: &str,
    own: u64,
    number: u64,
) -> Result<(), Fault> {
    match state.resume.as_deref() {
        Some(SNAPSHOT) => {
            checkpoint.positions = state.offsets.iter().copied().map(Position::at).collect();
            checkpoint.topic_id.clone_from(&state.topic_id);
        }
        // Without a topic id, the table restarts as it does for a topic that was created again.
        Some(EARLIEST | LATEST) => checkpoint.topic_id.clear(),
        _ => {
            return Err(Fault::Stop(format!(
                "commit {own} of the restored backup has expired, and commit {number} has rows of records that the topic lacks; \
                 `ottla table resume {name} --from snapshot` keeps them and continues at the backup's offsets, so that the backup's \
                 last records may appear twice; `--from latest` adds only new records; for an exact copy, drop the table and enable it again"
            )));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::assert_stops;

    fn state(resume: Option<&str>, kept_attempts: u64) -> TableState {
        let (topic_id, resume) = ("A".to_owned(), resume.map(str::to_owned));
        TableState { topic_id, offsets: vec![50], resume, kept_attempts, ..TableState::default() }
    }

    #[test]
    fn one_later_attempt_counts_as_failed_except_after_a_restore() {
        let first_unknown = |state: TableState, is_restored| {
            (0..20).find(|newest| has_unknown_commits(&state, 5, *newest, is_restored))
        };
        assert_eq!(first_unknown(state(None, 0), false), Some(7));
        assert_eq!(first_unknown(state(Some(""), 0), false), Some(7));
        assert_eq!(first_unknown(state(Some(""), 0), true), Some(6));
        assert_eq!(first_unknown(state(None, 0), true), Some(7), "it has committed since the restore");
        assert_eq!(first_unknown(state(Some(""), 9), true), Some(11), "attempts up to 9 are kept already");
    }

    #[test]
    fn the_operator_chooses_the_offsets_if_the_commit_of_a_backup_has_expired() {
        let resumed = |choice| {
            let mut later = Checkpoint::default();
            (later.topic_id, later.positions) = ("B".to_owned(), vec![Position::at(90)]);
            apply_choice(&mut later, &state(Some(choice), 10), "orders", 5, 9).map(|()| later)
        };
        assert_stops(resumed(""), "commit 5 of the restored backup has expired, and commit 9");
        let at_backup = resumed(SNAPSHOT).unwrap();
        assert_eq!((&*at_backup.topic_id, &*at_backup.positions), ("A", &[Position::at(50)][..]));
        for choice in [EARLIEST, LATEST] {
            assert_eq!(resumed(choice).unwrap().topic_id, "");
        }
    }
}
