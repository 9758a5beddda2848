//! Rewrites a table, so that each field has one column of the right type.
//!
//! A round converts its records first, and a field that outgrows its column gets a second one. The rewrite then copies the committed files
//! and the round's own, and the round commits only the copies. No reader sees the second column.

use std::sync::Arc;

use config::table::TableSettings;
use metadata::{ColumnFlaw, TableState};
use table_format::maintenance::AUTOMATIC_REWRITE_BYTES_MAX;
use table_format::{Attempt, Change, Content, Copier, FileInfo, Flaw, KeyIndex, Remedy, Sink};

use crate::copying::Copying;
use crate::disk;
use crate::fault::Fault;
use crate::round::Round;

/// The kind of the note about a failed rewrite. While it is set, only an operator's request starts another.
const FAILURE_NOTE: &str = "rewrite";
/// Limits for the flaws in a table's state.
const FLAWS_MAX: usize = 10;
const FLAW_CHARS_MAX: usize = 400;

/// A change of records, with the index after it if the table has one.
pub(crate) struct Converted {
    pub(crate) change: Change,
    pub(crate) index: Option<KeyIndex>,
    pub(crate) is_rewritten: bool,
}

impl Round<'_> {
    /// Adds a rewrite to a change if one is due. The caller must hold a slot.
    pub(crate) async fn rewrite_if_due(
        &mut self,
        mut converted: Converted,
        settings: &TableSettings,
    ) -> Result<Converted, Fault> {
        let table = self.table()?;
        if self.state.is_rewrite_requested {
            self.runner.note(FAILURE_NOTE, None);
            converted.change.allow_replacing_columns();
        } else if !converted.change.has_replaceable_columns()
            || self.runner.status.lock().notes.contains_key(FAILURE_NOTE)
            || !may_rewrite_unasked(table.files().chain(converted.change.files()))
        {
            return Ok(converted);
        }
        let types = settings.types.clone();
        let plan = move || (converted.change.rewrite_copier(&table.metadata, &types), converted);
        let outcome = match self.host.resources.compute(plan).await {
            (Ok(None), converted) => Ok(converted),
            (Ok(Some(copier)), converted) => Box::pin(self.rewrite(converted, copier)).await,
            (Err(reason), _) => Err(Fault::Stop(reason)),
        };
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

    async fn rewrite(
        &mut self,
        Converted { change, index, .. }: Converted,
        copier: Copier,
    ) -> Result<Converted, Fault> {
        let table = self.table()?;
        let committed: Vec<FileInfo> = table.files().cloned().collect();
        let mut files: Vec<FileInfo> = committed.iter().chain(change.files()).cloned().collect();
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
        copier
            .describe_misfits()
            .into_iter()
            .for_each(|text| self.runner.note("rewrite misfits", Some(text)));
        tracing::info!(
            table = self.runner.name,
            files = files.len(),
            "copied a table's files to replace columns"
        );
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

    /// Describes the flaws that the table's columns have after a change, the misleading ones first.
    pub(crate) async fn column_flaws(
        &self,
        change: Change,
        settings: &TableSettings,
    ) -> Result<(Vec<ColumnFlaw>, Change), Fault> {
        let metadata = Arc::clone(&self.table()?.metadata);
        let types = settings.types.clone();
        let (flaws, change) =
            self.host.resources.compute(move || (change.flaws(&metadata, &types), change)).await;
        let mut flaws: Vec<ColumnFlaw> = flaws.iter().map(|flaw| describe(flaw, &self.runner.name)).collect();
        flaws.sort_by_key(|flaw| !flaw.is_misleading);
        flaws.truncate(FLAWS_MAX);
        Ok((flaws, change))
    }
}

/// Returns whether a table is small, and has no rows that another engine has written.
fn may_rewrite_unasked<'a>(files: impl Iterator<Item = &'a FileInfo>) -> bool {
    let size = |file: &FileInfo| if Attempt::of_file(&file.url).is_some() { file.bytes } else { u64::MAX };
    files.map(size).fold(0, u64::saturating_add) <= AUTOMATIC_REWRITE_BYTES_MAX
}

fn describe(Flaw { description, remedy }: &Flaw, table: &str) -> ColumnFlaw {
    let advice = match remedy {
        Remedy::Rewrite => format!("run `ottla table rewrite {table}`"),
        Remedy::ChooseNumberType => format!(
            "a double would round some of its integers, so choose a type in ottla.table.types, and run `ottla table rewrite {table}`"
        ),
        Remedy::ChooseType => "for one column, choose its type in ottla.table.types".to_owned(),
        Remedy::NewTable => {
            "the table is partitioned or sorted by it, so only a new table can have another type".to_owned()
        }
    };
    ColumnFlaw {
        description: format!("{description:.FLAW_CHARS_MAX$}; {advice}"),
        is_misleading: *remedy != Remedy::ChooseType,
    }
}
