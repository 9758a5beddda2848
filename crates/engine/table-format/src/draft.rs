//! Builds a snapshot from the current one and a change of files.

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;

use bytes::Bytes;
use config::table::FieldTypes;

use crate::attempt::{Attempt, METADATA};
use crate::checkpoint::Checkpoint;
use crate::convert::Converter;
use crate::evolution::Columns;
use crate::maintenance::{EXPIRY, expired_snapshots, manifests_to_rewrite};
use crate::manifest::{Content, DataFile, FileInfo, Manifest, ManifestWriter, write_list};
use crate::metadata::{Commit, REWRITE_SCHEMA, Snapshot, TableMetadata};
use crate::misfit_search::MisfitSearch;
use crate::partition::Specs;
use crate::retyping::{Flaw, Remedy, Retyping};
use crate::rewrite::Copier;
use crate::sink::Sink;

/// What one commit does to a table.
#[derive(Debug)]
pub struct Change {
    attempt: Attempt,
    added: Vec<DataFile>,
    removed: HashSet<Arc<str>>,
    /// The columns, the specs and the default spec that the added files need. `None` for a compaction.
    layout: Option<(Columns, Specs, i32)>,
    /// It replaces columns, and therefore all files.
    is_rewrite: bool,
    /// The former location of the table, if its files have been moved from there.
    pub moved_from: Option<String>,
    pub checkpoint: Checkpoint,
    /// Describes the offsets that were deleted before the table had them.
    pub gaps: Vec<String>,
}

impl Change {
    /// Adds the complete files of `sink`, which has the rows of `converter`.
    #[must_use]
    pub fn of_records(sink: Sink, converter: Converter, checkpoint: Checkpoint) -> Self {
        Self {
            layout: Some((converter.sources.columns, converter.specs, converter.spec.id)),
            ..Self::of_compaction(sink, &[], checkpoint)
        }
    }

    /// Replaces files by the complete ones of `sink`.
    #[must_use]
    pub fn of_compaction(sink: Sink, replaced: &[FileInfo], checkpoint: Checkpoint) -> Self {
        let (attempt, added) = sink.into_files();
        let checkpoint = Checkpoint { commit: attempt.number, ..checkpoint };
        let removed = replaced.iter().map(|file| Arc::clone(&file.url)).collect();
        Self {
            attempt,
            added,
            removed,
            layout: None,
            is_rewrite: false,
            moved_from: None,
            checkpoint,
            gaps: Vec::new(),
        }
    }

    /// Iterates over the files that it adds.
    pub fn files(&self) -> impl Iterator<Item = &FileInfo> {
        self.added.iter().map(|file| &file.info)
    }

    fn retyping(&self, table: &TableMetadata, types: &FieldTypes) -> Option<Retyping> {
        let (columns, specs, _) = self.layout.as_ref()?;
        let mut pinned_ids = table.ordering_ids(&columns.schema);
        pinned_ids.extend(specs.all.iter().flat_map(|spec| &spec.fields).map(|field| field.source_id));
        Some(Retyping::plan(columns, types, &pinned_ids))
    }

    /// Returns the flaws that the table's columns have after a change of records.
    #[must_use]
    pub fn flaws(&self, table: &TableMetadata, types: &FieldTypes) -> Vec<Flaw> {
        self.retyping(table, types).map_or_default(|retyping| retyping.flaws)
    }

    /// Begins a search for the values that stored rows have in the extra column. Returns `None` if the table has no such column.
    #[must_use]
    pub fn misfit_search(&self) -> Option<MisfitSearch> {
        MisfitSearch::new(&self.layout.as_ref()?.0)
    }

    /// Replaces what it knows of the values in the extra column by the result of a search through all files.
    pub fn set_misfits(&mut self, search: MisfitSearch) {
        if let Some((columns, ..)) = &mut self.layout {
            columns.misfits = search.found;
        }
    }

    /// Returns the copier for a rewrite that keeps the columns.
    pub fn plain_copier(&self) -> Result<Option<Copier>, String> {
        self.layout.as_ref().map(|(columns, ..)| Copier::of_columns(columns)).transpose()
    }

    /// Returns the copier for the rewrite that remedies its flaws, if there is one.
    pub fn rewrite_copier(
        &self,
        table: &TableMetadata,
        types: &FieldTypes,
    ) -> Result<Option<Copier>, String> {
        let is_due = |retyping: &Retyping| retyping.flaws.iter().any(|flaw| flaw.remedy == Remedy::Rewrite);
        let Some((retyping, (before, specs, _))) =
            self.retyping(table, types).filter(is_due).zip(self.layout.as_ref())
        else {
            return Ok(None);
        };
        if specs.all.iter().any(|spec| spec.transforms(&before.schema).is_none()) {
            return Err(
                "another engine has partitioned the table in a way that Ottla cannot write".to_owned()
            );
        }
        Copier::of_rewrite(before, retyping.columns, types).map(Some)
    }

    /// Replaces its own files and the `committed` ones by those of `sink`, into which `copier` has copied them all.
    #[must_use]
    pub fn rewritten(self, sink: Sink, copier: Copier, committed: &[FileInfo]) -> Self {
        let is_rewrite = self.is_rewrite || copier.rewrite.is_some();
        let layout = self.layout.map(|(columns, specs, id)| {
            (copier.rewrite.map_or(columns, |rewrite| rewrite.columns), specs, id)
        });
        Self { layout, is_rewrite, gaps: self.gaps, ..Self::of_compaction(sink, committed, self.checkpoint) }
    }

    #[must_use]
    pub fn attempt(&self) -> &Attempt {
        &self.attempt
    }

    /// Returns whether the change, which was made for `before`, can be committed to `after` instead: it only appends, and another engine's
    /// commits have left the checkpoint and the layout alone.
    #[must_use]
    pub fn still_applies(&self, before: &TableMetadata, after: &TableMetadata) -> bool {
        let Ok(last) = after.checkpoint() else { return false };
        self.operation() == "append"
            && last.as_ref().is_none_or(|last| !after.is_rolled_back(last))
            && (before.checkpoint(), before.columns(), before.specs().all)
                == (Ok(last), after.columns(), after.specs().all)
    }

    /// Returns whether it changes nothing, so that its commit only expires snapshots.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.layout.is_none() && self.moved_from.is_none() && self.added.is_empty() && self.removed.is_empty()
    }

    fn operation(&self) -> &'static str {
        match () {
            () if self.layout.is_none() => "replace",
            () if !self.removed.is_empty() => "overwrite",
            () if self.added.iter().any(|file| file.info.content != Content::Data) => "overwrite",
            () => "append",
        }
    }
}

/// A snapshot whose manifests are being written. The caller passes each group of [`Self::next_rewrite`] to [`Self::rewrite`].
#[derive(Debug)]
pub struct Draft {
    table: Arc<TableMetadata>,
    change: Arc<Change>,
    columns: Columns,
    is_schema_new: bool,
    specs: Specs,
    snapshot: Snapshot,
    manifests: Vec<Arc<Manifest>>,
    rewrites: Vec<Vec<Arc<Manifest>>>,
}

/// A commit whose files must be uploaded first.
#[derive(Debug)]
pub struct Prepared {
    pub files: Vec<(String, Bytes)>,
    pub commit: Commit,
    /// Those of the new snapshot.
    pub manifests: Vec<Arc<Manifest>>,
}

/// The properties that all files of one manifest share.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct ManifestKind {
    spec_id: i32,
    has_deletes: bool,
}

impl Draft {
    /// `manifests` are those of the current snapshot.
    pub fn new(
        table: Arc<TableMetadata>,
        manifests: &[Arc<Manifest>],
        change: Arc<Change>,
        now_ms: i64,
        random: u64,
    ) -> Result<Self, String> {
        let current = table.columns()?;
        let (mut columns, specs) = match &change.layout {
            Some((columns, specs, _)) => (columns.clone(), specs.clone()),
            None => (current.clone(), table.specs()),
        };
        if columns.schema != current.schema {
            // Catalogs reuse the id of an equal schema, which a table can return to after a rollback.
            let equal = table.schemas.iter().find(|known| known.fields == columns.schema.fields);
            let next_id = table.schemas.iter().map(|schema| schema.id + 1).max().unwrap_or(0);
            columns.schema.id = equal.map_or(next_id, |known| known.id);
        }
        let is_schema_new = columns.schema.id != table.current_schema_id;
        let snapshot_id = (random >> 1).cast_signed().max(1);
        let snapshot = Snapshot {
            snapshot_id,
            parent_snapshot_id: table.current_snapshot().map(|snapshot| snapshot.snapshot_id),
            sequence_number: table.last_sequence_number + 1,
            // Engines refuse a history whose times go backwards.
            timestamp_ms: now_ms.max(table.last_updated_ms),
            manifest_list: change.attempt.url(METADATA, &format!("snap-{snapshot_id}.avro")),
            summary: BTreeMap::new(),
            schema_id: Some(columns.schema.id),
        };
        let is_writable =
            |id| specs.all.iter().any(|spec| spec.id == id && spec.transforms(&columns.schema).is_some());
        let is_outdated = |manifest: &Manifest| {
            change.moved_from.is_some()
                || manifest.files.iter().any(|file| change.removed.contains(&file.url))
        };
        let (manifests, rewrites) = manifests_to_rewrite(manifests, is_outdated, is_writable);
        Ok(Self { table, change, columns, is_schema_new, specs, snapshot, manifests, rewrites })
    }

    /// Returns manifests that are replaced by one.
    pub fn next_rewrite(&mut self) -> Option<Vec<Arc<Manifest>>> {
        self.rewrites.pop()
    }

    /// Merges manifests, given their files. Returns the new file.
    pub fn rewrite(&mut self, group: &[(Arc<Manifest>, Bytes)]) -> Result<(String, Bytes), String> {
        let (first, _) = group.first().ok_or("there is no manifest to rewrite")?;
        let change = Arc::clone(&self.change);
        let moved = change.moved_from.as_deref().map(|from| (from, &*change.attempt.location));
        self.write_manifest(
            ManifestKind { spec_id: first.spec_id, has_deletes: first.has_deletes },
            |writer| {
                group
                    .iter()
                    .try_for_each(|(manifest, file)| writer.copy(manifest, file, &change.removed, moved))
            },
        )
    }

    fn write_manifest(
        &mut self,
        ManifestKind { spec_id, has_deletes }: ManifestKind,
        fill: impl FnOnce(&mut ManifestWriter<'_>) -> Result<(), String>,
    ) -> Result<(String, Bytes), String> {
        let spec = self
            .specs
            .all
            .iter()
            .find(|spec| spec.id == spec_id)
            .ok_or_else(|| format!("the table has no partition spec {spec_id}"))?;
        let mut writer = ManifestWriter::new(&self.columns.schema, spec, has_deletes, &self.snapshot)?;
        fill(&mut writer)?;
        let url = self
            .change
            .attempt
            .url(METADATA, &format!("{}-m{}.avro", self.snapshot.snapshot_id, self.manifests.len()));
        let (manifest, file) = writer.finish(url.clone())?;
        self.manifests.push(Arc::new(manifest));
        Ok((url, file.into()))
    }

    /// Writes the manifests of the added files and the manifest list, and expires the snapshots that were replaced over `retention_ms` ago.
    pub fn finish(mut self, retention_ms: i64) -> Result<Prepared, String> {
        let (change, mut files) = (Arc::clone(&self.change), Vec::new());
        let mut added: BTreeMap<ManifestKind, Vec<&DataFile>> = BTreeMap::new();
        for file in &change.added {
            let kind = ManifestKind {
                spec_id: file.info.partition.spec_id,
                has_deletes: file.info.content != Content::Data,
            };
            added.entry(kind).or_default().push(file);
        }
        for (kind, added) in added {
            files.push(
                self.write_manifest(kind, |writer| added.into_iter().try_for_each(|file| writer.add(file)))?,
            );
        }
        files
            .push((self.snapshot.manifest_list.clone(), write_list(&self.snapshot, &self.manifests)?.into()));

        let mut properties =
            Checkpoint { sequence_number: self.snapshot.sequence_number, ..change.checkpoint.clone() }
                .properties();
        self.snapshot.summary = self.counts().chain(properties.clone()).collect();
        self.snapshot.summary.insert("operation".to_owned(), change.operation().to_owned());
        self.snapshot
            .summary
            .extend((!change.gaps.is_empty()).then(|| ("ottla.gaps".to_owned(), change.gaps.join("; "))));
        self.snapshot.summary.extend(change.is_empty().then(|| (EXPIRY.to_owned(), "true".to_owned())));
        properties.extend(self.table.properties_for(&self.columns));
        properties.extend(
            change.is_rewrite.then(|| (REWRITE_SCHEMA.to_owned(), self.columns.schema.id.to_string())),
        );
        // The earlier snapshots of a moved table lead to its former location.
        let retention_ms = if change.moved_from.is_some() { -1 } else { retention_ms };
        let commit = Commit {
            schema: self.is_schema_new.then_some((self.columns.schema, self.columns.last_id)),
            default_spec_id: change.layout.as_ref().map_or(self.table.default_spec_id, |(.., id)| *id),
            expired: expired_snapshots(&self.table, self.snapshot.timestamp_ms, retention_ms),
            specs: self.specs,
            snapshot: self.snapshot,
            properties,
        };
        Ok(Prepared { files, commit, manifests: self.manifests })
    }

    /// Returns the usual counts of a snapshot's summary.
    fn counts(&self) -> impl Iterator<Item = (String, String)> + use<> {
        let mut counts: BTreeMap<String, u64> = BTreeMap::new();
        let all = self.manifests.iter().flat_map(|manifest| &manifest.files).map(|file| ("total", file));
        let names =
            ["data-files", "delete-files", "records", "position-deletes", "equality-deletes", "files-size"];
        let mut sums: BTreeMap<&str, [u64; 6]> = [("total", [0; 6]), ("added", [0; 6])].into();
        for (scope, file) in all.chain(self.change.added.iter().map(|file| ("added", &file.info))) {
            let sums = sums.entry(scope).or_default();
            for (at, amount) in [
                (usize::from(file.content != Content::Data), 1),
                (2 + file.content as usize, file.rows),
                (5, file.bytes),
            ] {
                sums[at] = sums[at].saturating_add(amount);
            }
        }
        for (scope, sums) in sums {
            let named = names.iter().zip(sums).filter(|(_, sum)| *sum > 0 || scope == "total");
            counts.extend(named.map(|(name, sum)| (format!("{scope}-{name}"), sum)));
        }
        counts.into_iter().map(|(name, sum)| (name, sum.to_string()))
    }
}

impl Prepared {
    /// Returns the metadata after the commit, with the URL and content of its file. `file` is the URL of `table`, if it is stored.
    pub fn apply(
        &self,
        table: &TableMetadata,
        file: Option<&str>,
        attempt: &Attempt,
    ) -> Result<(TableMetadata, String, Bytes), String> {
        let next = table.apply(&self.commit, file);
        let json = serde_json::to_vec(&next).map_err(|error| error.to_string())?;
        let url = attempt.url(
            METADATA,
            &format!("{:05}-{}.metadata.json", attempt.number, self.commit.snapshot.snapshot_id),
        );
        Ok((next, url, json.into()))
    }
}
