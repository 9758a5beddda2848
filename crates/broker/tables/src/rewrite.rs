//! Rewrites a table, so that each field has one column of the right type.
//!
//! A round converts its records first. A field that outgrows its column gets a second one, or leaves its value in the extra column. The rewrite
//! then copies the committed files and the round's own, and the round commits only the copies. No reader sees the intermediate state.

use std::sync::Arc;
use std::time::Duration;

use config::table::TableSettings;
use metadata::{ColumnFlaw, TableState};
use protocol::FeatureLevel;
use table_format::{Change, Content, Copier, FileInfo, Flaw, KeyIndex, Remedy, Sink};
use tokio::time::Instant;

use crate::copying::Copying;
use crate::fault::Fault;
use crate::round::Round;
use crate::scan::{Part, Scan};
use crate::{disk, erasure};

/// The kind of the note about a failed rewrite. While it is set, only an operator's request starts another.
const FAILURE_NOTE: &str = "rewrite";
/// Limits for the flaws in a table's state.
const FLAWS_MAX: usize = 10;
const FLAW_CHARS_MAX: usize = 400;
/// How long a rewrite waits for further fields to widen, per whole MiB of the table. A producer's change often reaches several fields.
const DELAY_PER_MIB: Duration = Duration::from_secs(10);
const DELAY_MAX: Duration = Duration::from_secs(300);
/// Limit for the copies in one round. Another follows only if a new column has refused a value.
const COPIES_MAX: usize = 4;
/// The start of [`TableState::checked_types`] once the stored rows have been searched for misfits. Release 0.5 removes it with its first
/// commit, so the search is repeated after a rollback.
const SEARCHED: &str = "searched;";

/// A change of records, with the index after it if the table has one.
pub(crate) struct Converted {
    pub(crate) change: Change,
    pub(crate) index: Option<KeyIndex>,
    pub(crate) is_rewritten: bool,
}

impl Round<'_> {
    /// Returns the value of [`TableState::checked_types`] with which the columns need no further check.
    pub(crate) fn checked_types(&self, settings: &TableSettings) -> String {
        let mark = if self.is_upgraded() && !self.has_rewrite_failed() { SEARCHED } else { "" };
        format!("{mark}{}", settings.types.text)
    }

    /// Returns whether no broker of release 0.5 is left, which would split a repaired column again.
    fn is_upgraded(&self) -> bool {
        self.host.node.image().check_brokers_have(FeatureLevel::SAFE_DEFAULTS).is_ok()
    }

    fn has_rewrite_failed(&self) -> bool {
        self.runner.status.lock().notes.contains_key(FAILURE_NOTE)
    }

    /// Adds a rewrite to a change if one is due. Returns `None` if the rewrite should wait, and the change with it. The caller must hold a slot.
    pub(crate) async fn rewrite_if_due(
        &mut self,
        converted: Converted,
        settings: &TableSettings,
        is_behind: bool,
    ) -> Result<Option<Converted>, Fault> {
        let has_flaws_of_0_5 = !self.is_upgraded() && !self.state.column_flaws.is_empty();
        if self.state.is_rewrite_requested {
            self.runner.note(FAILURE_NOTE, None);
        } else if has_flaws_of_0_5 || self.has_rewrite_failed() {
            self.cache.rewrite_at = None;
            return Ok(Some(converted));
        }
        let outcome = Box::pin(self.try_rewrite(converted, settings, is_behind)).await;
        self.runner.status.lock().is_rewriting = matches!(outcome, Ok(None));
        // It would fail again, and must not keep the records out of the table.
        let Err(Fault::Stop(reason)) = outcome else { return outcome };
        let failure = format!("failed to rewrite the table: {reason}");
        self.runner.note(
            FAILURE_NOTE,
            Some(format!("{failure}; to try again, run `ottla table rewrite {}`", self.runner.name)),
        );
        self.store_state(TableState { is_rewrite_requested: false, ..self.state.clone() }).await?;
        Err(Fault::Retry(failure))
    }

    async fn try_rewrite(
        &mut self,
        mut converted: Converted,
        settings: &TableSettings,
        is_behind: bool,
    ) -> Result<Option<Converted>, Fault> {
        let table = self.table()?;
        let is_requested = self.state.is_rewrite_requested;
        let is_unchecked = self.state.checked_types.as_ref() != Some(&self.checked_types(settings));
        // A table that resumes may have returned to earlier rows.
        let is_search_due = self.is_upgraded() && (is_unchecked || self.state.resume.is_some());
        if is_requested || is_search_due && table.files().next().is_some() {
            converted = Box::pin(self.search_misfits(converted)).await?;
        }
        let has_deletes = table.files().chain(converted.change.files()).any(|it| it.content != Content::Data);
        for _ in 0..COPIES_MAX {
            let metadata = Arc::clone(&table.metadata);
            let types = settings.types.clone();
            let plan = move || (converted.change.rewrite_copier(&metadata, &types), converted);
            let mut copier;
            (copier, converted) = self.host.resources.compute(plan).await;
            if matches!(copier, Ok(None)) && is_requested && has_deletes && !converted.is_rewritten {
                copier = converted.change.plain_copier();
            }
            let Some(copier) = copier.map_err(Fault::Stop)? else { break };
            // A table that is behind has more records than a round takes, so waiting would show it nothing.
            let may_wait = !(is_requested || is_behind || is_unchecked || self.is_flushing);
            if may_wait && !converted.is_rewritten && self.postpone_rewrite() {
                return Ok(None);
            }
            self.runner.status.lock().is_rewriting = true;
            converted = Box::pin(self.rewrite(converted, copier)).await?;
        }
        self.cache.rewrite_at = None;
        Ok(Some(converted))
    }

    /// Begins the wait before a rewrite, and returns false if there is none or it has ended.
    fn postpone_rewrite(&mut self) -> bool {
        let mebibytes = u32::try_from(self.state.totals.bytes >> 20).unwrap_or(u32::MAX);
        let delay = DELAY_PER_MIB.saturating_mul(mebibytes).min(DELAY_MAX);
        let limit = erasure::delay_max(&self.host.node, &self.runner.topic);
        let delay = limit.map_or(delay, |limit| limit.min(delay));
        let now = Instant::now();
        now < *self.cache.rewrite_at.get_or_insert(now + delay)
    }

    /// Reads the extra column of all rows, because format 8, or an earlier type, may have left values there.
    async fn search_misfits(&mut self, mut converted: Converted) -> Result<Converted, Fault> {
        let Some(mut search) = converted.change.misfit_search() else { return Ok(converted) };
        let table = self.table()?;
        let files = table.files().chain(converted.change.files()).filter(|it| it.content == Content::Data);
        let mut scan =
            Scan::new(&self.store, files.cloned().collect(), self.host.resources.row_group_bytes());
        let mut index = converted.index.take().map(Box::new);
        while let Some(Part { file, group, span }) =
            scan.next(|file, group| search.range(file, group)).await?
        {
            let step =
                move || search.search(&file, (group, span), index.as_deref()).map(|()| (search, index));
            (search, index) = self.host.resources.compute(step).await.map_err(Fault::Stop)?;
        }
        converted.change.set_misfits(search);
        converted.index = index.map(|index| *index);
        Ok(converted)
    }

    async fn rewrite(
        &mut self,
        Converted { change, index, is_rewritten }: Converted,
        copier: Copier,
    ) -> Result<Converted, Fault> {
        let table = self.table()?;
        let committed: Vec<FileInfo> = table.files().cloned().collect();
        let uncopied = committed.iter().filter(|_| !is_rewritten);
        let mut files: Vec<FileInfo> = uncopied.chain(change.files()).cloned().collect();
        table_format::maintenance::sort_for_copying(&mut files);
        let is_upsert = index.is_some();
        let index = if is_upsert { index } else { Box::pin(self.index_of_deletes(&files)).await? };
        let uncommitted = self.unoffered.take();
        let sink = Sink::new(self.next_attempt(&table.metadata, change.checkpoint.commit - 1));
        let copied = Box::pin(self.copy_files(Box::new(Copying { copier, sink, index }), &files)).await;
        let copy_attempt = std::mem::replace(&mut self.unoffered, uncommitted);
        Box::pin(self.discard_attempt()).await;
        self.unoffered = copy_attempt;
        let Copying { copier, sink, index } = *copied?;
        tracing::info!(table = self.runner.name, files = files.len(), "copied a table's files for a rewrite");
        if !is_upsert {
            self.cache.index_memory = None;
        }
        let change = change.rewritten(sink, copier, &committed);
        Ok(Converted { change, index: index.filter(|_| is_upsert), is_rewritten: true })
    }

    /// Returns the rows that another engine has deleted from an append table, if there are any.
    async fn index_of_deletes(&mut self, files: &[FileInfo]) -> Result<Option<KeyIndex>, Fault> {
        let deletes: Vec<FileInfo> =
            files.iter().filter(|file| file.content != Content::Data).cloned().collect();
        if deletes.is_empty() {
            return Ok(None);
        }
        let index = KeyIndex::of_deletes(files, disk::new_scratch(&self.host.node)).map_err(Fault::Stop)?;
        self.fill_index(index, deletes).await.map(Some)
    }

    /// Describes the flaws that the table's columns have after a change.
    pub(crate) async fn column_flaws(
        &self,
        change: Change,
        settings: &TableSettings,
    ) -> Result<(Vec<ColumnFlaw>, Change), Fault> {
        let metadata = Arc::clone(&self.table()?.metadata);
        let types = settings.types.clone();
        let (flaws, change) =
            self.host.resources.compute(move || (change.flaws(&metadata, &types), change)).await;
        Ok((flaws.iter().take(FLAWS_MAX).map(|flaw| describe(flaw, &self.runner.name)).collect(), change))
    }
}

fn describe(Flaw { description, remedy }: &Flaw, table: &str) -> ColumnFlaw {
    let advice = match remedy {
        Remedy::Rewrite => &format!("run `ottla table rewrite {table}`"),
        Remedy::ChangeType => "they break its type in ottla.table.types, so widen or remove that",
        Remedy::ReadBoth => "no column holds both text and bytes exactly, so read both",
        Remedy::NewTable => {
            "a column that partitions, sorts or identifies the rows cannot be rewritten, so only a new table can have another type"
        }
    };
    ColumnFlaw { description: format!("{description:.FLAW_CHARS_MAX$}; {advice}"), is_misleading: true }
}
