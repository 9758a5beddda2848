//! A table in memory, through its whole life. `tests/subjects/tables` reads real tables with other engines.

mod changes;
mod columns;
mod conversions;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use config::table::{Decoding, FieldTypes, OnInvalid, TableSettings};
use model::Record;
use schema_formats::Schema;
use schema_formats::framing::SchemaId;
use schema_formats::shape::{Member, Shape};

use crate::maintenance::{Sweep, files_to_compact, is_expiry_due};
use crate::*;

const MINUTE_MS: i64 = 60_000;
const RETENTION_MS: i64 = 20 * MINUTE_MS;

struct NoSchemas;

impl Schemas for NoSchemas {
    fn get(&self, _: SchemaId) -> Result<Arc<Schema>, String> {
        Err("no schema".to_owned())
    }

    fn latest(&self, _: &str) -> Option<SchemaId> {
        None
    }
}

fn scratch() -> NewScratch {
    Arc::new(|| Ok(Box::new(std::io::Cursor::new(Vec::new()))))
}

struct Lake {
    is_upsert: bool,
    value: Decoding,
    types: FieldTypes,
    row_group_bytes: usize,
    table: Arc<TableMetadata>,
    manifests: Vec<Arc<Manifest>>,
    files: BTreeMap<String, Bytes>,
    /// Gives offsets and random numbers.
    counter: i64,
    now_ms: i64,
}

impl Lake {
    fn new(is_upsert: bool) -> Self {
        let table = Arc::new(TableMetadata::new("id", "file:///t", 0).unwrap());
        Self {
            is_upsert,
            value: Decoding::String,
            types: FieldTypes::default(),
            row_group_bytes: usize::MAX,
            table,
            manifests: Vec::new(),
            files: BTreeMap::new(),
            counter: 0,
            now_ms: 0,
        }
    }

    fn next(&mut self) -> i64 {
        self.counter += 1;
        self.counter
    }

    fn converter(&self) -> Converter {
        Converter::new(&self.table, "t", self.settings(), Box::new(NoSchemas)).unwrap()
    }

    fn settings(&self) -> TableSettings {
        TableSettings {
            name: "t".to_owned(),
            is_upsert: self.is_upsert,
            key: Decoding::Bytes,
            value: self.value,
            partitioning: Vec::new(),
            types: self.types.clone(),
            unwraps_debezium: false,
            commit_interval: std::time::Duration::ZERO,
            starts_at_end: false,
            on_invalid: OnInvalid::Stop,
            snapshot_retention_ms: RETENTION_MS,
            hold_ms: 0,
        }
    }

    fn checkpoint(&self) -> Checkpoint {
        let first = Checkpoint { positions: vec![Position::NONE], ..Checkpoint::default() };
        self.table.checkpoint().unwrap().unwrap_or(first)
    }

    fn sink(&mut self) -> Sink {
        Sink::new(Attempt::new("file:///t", self.checkpoint().commit + 1, self.next() as u64))
    }

    fn upload(&mut self, sink: &mut Sink) {
        sink.close().unwrap();
        for piece in sink.take_pieces() {
            let file = self.files.entry(piece.url.to_string()).or_default();
            *file = [&file[..], &piece.bytes].concat().into();
        }
    }

    fn live_files(&self) -> Vec<FileInfo> {
        self.manifests.iter().flat_map(|manifest| manifest.files.clone()).collect()
    }

    fn open(&self, info: &FileInfo) -> (ParquetFile, Span) {
        let bytes = self.files[&*info.url].clone();
        let footer = ParquetFile::footer_range(info, &bytes).unwrap();
        let file = ParquetFile::new(info.clone(), &bytes[footer.start as usize..footer.end as usize]);
        (file.unwrap(), Span { start: 0, bytes })
    }

    /// Rebuilds the index from the files, as after a takeover.
    fn index(&self) -> Option<KeyIndex> {
        let mut files = self.is_upsert.then(|| self.live_files())?;
        files.sort_by_key(|file| file.content == Content::Data);
        let mut index = KeyIndex::new(&self.table, &self.converter(), &files, scratch()).unwrap();
        for (file, span) in files.iter().map(|info| self.open(info)) {
            (0..file.row_groups()).for_each(|group| file.index(group, span.clone(), &mut index).unwrap());
        }
        Some(index)
    }

    /// Uploads the data files of records, which are keys with or without a value.
    fn convert(&mut self, records: &[(u8, bool)]) -> Change {
        let records = records.iter().map(|(key, has_value)| (*key, has_value.then_some("v"), (0, 0)));
        self.convert_all(&records.collect::<Vec<_>>())
    }

    /// Each record has a key, a value, and its partition and timestamp.
    fn convert_all(&mut self, records: &[(u8, Option<&str>, (i32, i64))]) -> Change {
        let (mut converter, mut sink, mut index) = (self.converter(), self.sink(), self.index());
        for (number, (key, value, (partition, timestamp_ms))) in (1..).zip(records.iter().copied()) {
            let (key, value) = (Some(&[key][..]), value.map(str::as_bytes));
            let record =
                Record { offset_delta: 0, timestamp_delta: 0, key, value, headers: Default::default() };
            converter.push(Origin { partition, offset: self.next(), timestamp_ms }, &record).unwrap();
            if number == records.len() || converter.is_full(self.row_group_bytes) {
                converter
                    .take_batches()
                    .into_iter()
                    .for_each(|it| sink.write_batch(it, index.as_mut()).unwrap());
            }
        }
        index.iter_mut().for_each(|index| sink.write_deletes(index, usize::MAX).unwrap());
        self.upload(&mut sink);
        Change::of_records(sink, converter, self.checkpoint())
    }

    fn compact(&mut self) {
        let mut index = self.index();
        let replaced = files_to_compact(&self.table, &self.manifests, index.as_ref());
        if replaced.is_empty() {
            return;
        }
        let sink = self.copy(&replaced, &mut Copier::new(&self.table).unwrap(), index.as_mut());
        self.commit(Change::of_compaction(sink, &replaced, self.checkpoint()));
    }

    fn copy(&mut self, replaced: &[FileInfo], copier: &mut Copier, mut index: Option<&mut KeyIndex>) -> Sink {
        let mut sink = self.sink();
        for (file, span) in replaced.iter().filter(|it| it.content == Content::Data).map(|it| self.open(it)) {
            for group in 0..file.row_groups() {
                file.copy(
                    (group, span.clone()),
                    copier,
                    &mut sink,
                    self.row_group_bytes,
                    index.as_deref_mut(),
                )
                .unwrap();
            }
        }
        sink.flush_collected(index.as_deref_mut()).unwrap();
        if let Some(index) = index {
            index.replace_files(replaced);
            sink.write_deletes(index, usize::MAX).unwrap();
        }
        self.upload(&mut sink);
        sink
    }

    fn commit(&mut self, change: Change) {
        let random = 2 * self.next() as u64;
        let mut draft =
            Draft::new(Arc::clone(&self.table), &self.manifests, Arc::new(change), self.now_ms, random)
                .unwrap();
        while let Some(group) = draft.next_rewrite() {
            let group: Vec<_> =
                group.iter().map(|it| (Arc::clone(it), self.files[&it.url].clone())).collect();
            self.files.extend([draft.rewrite(&group).unwrap()]);
        }
        let prepared = draft.finish(RETENTION_MS).unwrap();
        self.files.extend(prepared.files);
        self.table = Arc::new(self.table.apply(&prepared.commit, None));
        self.manifests = self.load(self.table.current_snapshot().unwrap());
    }

    fn append(&mut self, records: &[(u8, bool)]) {
        self.now_ms += MINUTE_MS;
        let change = self.convert(records);
        self.commit(change);
    }

    fn load(&self, snapshot: &Snapshot) -> Vec<Arc<Manifest>> {
        let list = Manifest::list("list", &self.files[&snapshot.manifest_list]).unwrap();
        let load = |manifest: Manifest| {
            let file = &self.files[&manifest.url];
            Arc::new(manifest.load(file).unwrap())
        };
        list.into_iter().map(load).collect()
    }

    /// Returns the number of files that it leaves alone.
    fn sweep(&mut self) -> usize {
        let mut sweep = Sweep::new(&self.table, self.files.keys().cloned().collect(), 0);
        for snapshot in &self.table.snapshots {
            sweep.keep(&snapshot.manifest_list);
            for manifest in self.load(snapshot) {
                sweep.keep(&manifest.url);
                manifest.files.iter().for_each(|file| sweep.keep(&file.url));
            }
        }
        let (garbage, others) = sweep.finish();
        garbage.iter().for_each(|url| drop(self.files.remove(url)));
        others
    }

    fn stored_rows(&self) -> u64 {
        self.live_files().iter().filter(|file| file.content == Content::Data).map(|file| file.rows).sum()
    }
}

fn live_keys(index: &mut KeyIndex) -> BTreeSet<u8> {
    let hash = |key: u8| twox_hash::XxHash3_128::oneshot(&[key]).to_be_bytes();
    (0..=u8::MAX).filter(|key| index.locate(&hash(*key)).unwrap().is_some()).collect()
}

#[test]
fn files_and_snapshots_stay_bounded() {
    let mut lake = Lake::new(false);
    for commit in 1..=240 {
        lake.append(&[(0, true)]);
        lake.compact();
        if commit % 40 == 0 {
            lake.sweep();
            assert_eq!(lake.stored_rows(), commit);
            let counts = [lake.live_files().len(), lake.manifests.len(), lake.table.snapshots.len()];
            assert!(counts.iter().all(|count| *count < 30) && lake.files.len() < 120, "{counts:?}");
        }
    }
}

#[test]
fn an_upsert_table_has_one_row_for_each_live_key() {
    let (mut lake, mut live, mut random) = (Lake::new(true), BTreeSet::new(), 1_u32);
    for _ in 0..40 {
        let mut record = || {
            random = random.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
            ((random >> 28) as u8, random >> 20 & 3 != 0)
        };
        let records: Vec<_> = (0..8).map(|_| record()).collect();
        for (key, has_value) in &records {
            _ = if *has_value { live.insert(*key) } else { live.remove(key) };
        }
        lake.append(&records);
        lake.compact();
        let mut index = lake.index().unwrap();
        assert_eq!(
            (live_keys(&mut index), (lake.stored_rows() - index.deleted_rows()) as usize),
            (live.clone(), live.len())
        );
    }
    assert!(lake.stored_rows() < 80 && lake.live_files().len() < 16);
}

#[test]
fn the_files_of_an_attempt_are_garbage_only_once_another_has_taken_its_number() {
    let mut lake = Lake::new(false);
    lake.append(&[(0, true)]);
    lake.files.insert("file:///t/data/foreign.parquet".to_owned(), Bytes::new());
    let before = lake.files.clone();
    drop(lake.convert(&[(1, true)]));
    let doubtful = lake.files.keys().find(|url| !before.contains_key(*url)).unwrap().clone();
    assert_eq!((lake.sweep(), lake.files.contains_key(&doubtful)), (1, true));
    lake.append(&[(1, true)]);
    assert_eq!((lake.sweep(), lake.files.contains_key(&doubtful)), (1, false));
    assert!(before.keys().all(|url| lake.files.contains_key(url)));
}

#[test]
fn a_rollback_is_noticed_and_a_change_does_not_apply_after_another() {
    let mut lake = Lake::new(false);
    lake.append(&[(0, true)]);
    let (first, late) = (Arc::clone(&lake.table), lake.convert(&[(1, true)]));
    lake.append(&[(1, true)]);
    assert!(late.still_applies(&first, &first) && !late.still_applies(&first, &lake.table));

    let mut json = serde_json::to_value(&*lake.table).unwrap();
    json["current-snapshot-id"] = first.current_snapshot().unwrap().snapshot_id.into();
    let rolled_back = TableMetadata::parse(json).unwrap();
    assert!(rolled_back.is_rolled_back(&lake.checkpoint()) && !lake.table.is_rolled_back(&lake.checkpoint()));
    assert_eq!(
        (rolled_back.checkpoint_to_keep(), lake.table.checkpoint_to_keep()),
        (Ok(None), Ok(Some(lake.checkpoint())))
    );
    assert_eq!(rolled_back.checkpoint_of_snapshot(), first.checkpoint().unwrap());
}

#[test]
fn an_idle_table_commits_until_only_its_current_rows_are_readable() {
    let (mut lake, mut commits) = (Lake::new(true), Vec::new());
    [(0, true), (1, true), (0, false)].into_iter().for_each(|record| lake.append(&[record]));
    for minute in 4..100 {
        lake.now_ms = minute * MINUTE_MS;
        if is_expiry_due(&lake.table, lake.now_ms, RETENTION_MS) {
            let change = Change::of_compaction(lake.sink(), &[], lake.checkpoint());
            lake.commit(change);
            commits.push(minute);
        }
    }
    lake.sweep();
    assert_eq!((commits, lake.table.snapshots[0].sequence_number), (vec![23, 24], 3));
    assert_eq!(live_keys(&mut lake.index().unwrap()), [1].into());
}

#[test]
fn an_external_catalog_deletes_old_metadata_unless_the_table_says_otherwise() {
    let keys = ["write.metadata.delete-after-commit.enabled", "write.metadata.previous-versions-max"];
    let mut lake = Lake::new(false);
    let change = Arc::new(lake.convert(&[(0, true)]));
    let commit = Draft::new(Arc::clone(&lake.table), &[], change, 0, 2).unwrap().finish(0).unwrap().commit;
    for (key, value, expected) in [
        ("owner", "ada", [Some("true"), Some("10")]),
        (keys[1], "50", [Some("true"), None]),
        (keys[0], "false", [None, None]),
        ("gc.enabled", "false", [None, None]),
    ] {
        let mut table = TableMetadata::clone(&lake.table);
        table.properties.insert(key.to_owned(), value.to_owned());
        let request = table.commit_request(&commit);
        let set = request["updates"]
            .as_array()
            .unwrap()
            .iter()
            .find(|it| it["action"] == "set-properties")
            .unwrap();
        assert_eq!(keys.map(|key| set["updates"][key].as_str()), expected, "{key}");
    }
}

#[test]
fn a_cut_manifest_is_an_error() {
    let mut lake = Lake::new(false);
    lake.append(&[(0, true)]);
    let list = &lake.files[&lake.table.snapshots[0].manifest_list];
    let file = &lake.files[&lake.manifests[0].url];
    for length in (0..file.len()).rev().take(600) {
        assert!(Manifest::list("list", list).unwrap().remove(0).load(&file[..length]).is_err(), "{length}");
    }
}

#[test]
fn the_columns_are_the_same_whichever_schema_comes_first() {
    let shape = |members: &[(&str, Shape)]| {
        Shape::Struct(members.iter().map(|(name, of)| Member::new(name, of.clone())).collect())
    };
    let decimal = |precision| Shape::Decimal { precision, scale: 2 };
    let old = shape(&[("a", Shape::Int), ("b", Shape::Double), ("c", decimal(5)), ("gone", Shape::Date)]);
    let new = shape(&[("a", Shape::Long), ("b", Shape::Float), ("c", decimal(20)), ("added", Shape::Uuid)]);
    let union = |shapes: [&Shape; 2]| {
        let mut columns = Lake::new(false).table.columns().unwrap();
        shapes.into_iter().for_each(|shape| drop(columns.bind_value(shape)));
        columns.schema.fields.iter().map(|it| format!("{} {}", it.name, it.kind)).collect::<BTreeSet<_>>()
    };
    let columns = union([&old, &new]);
    assert_eq!(columns, union([&new, &old]));
    assert!(columns.len() == 7 && columns.contains("a long") && columns.contains("b double"), "{columns:?}");
}

#[test]
fn between_partitions_the_highest_timestamp_wins_in_whichever_order_they_are_read() {
    let (row, old, new) = (Some("v"), (1, 10), (0, 20));
    // Key 3 has equal timestamps, and key 4 a falling one in a single partition.
    let first = [(0, row, old), (1, None, new), (2, row, new), (3, row, (1, 20)), (4, row, new)];
    let second = [(0, None, new), (1, row, old), (2, None, old), (3, None, new), (4, None, (0, 5))];
    for row_group_bytes in [1, usize::MAX] {
        let mut lake = Lake { row_group_bytes, ..Lake::new(true) };
        let change = lake.convert_all(&[first, second].concat());
        lake.commit(change);
        assert_eq!(live_keys(&mut lake.index().unwrap()), [2, 3].into());
        // The rows' timestamps are read from the files.
        let change = lake.convert_all(&[(2, None, old), (3, None, (0, 21))]);
        lake.commit(change);
        assert_eq!(live_keys(&mut lake.index().unwrap()), [2].into());
    }
}

#[test]
fn every_compaction_of_a_wide_table_leaves_fewer_files() {
    let mut lake = Lake { value: Decoding::Json, row_group_bytes: 1, ..Lake::new(false) };
    let fields: Vec<String> = (0..990).map(|number| format!(r#""c{number}":1"#)).collect();
    let value = format!("{{{}}}", fields.join(","));
    // Each row is a row group, and 21 of them fill a file.
    for rows in [6 * 21, 1, 1, 1, 1, 1, 1] {
        let change = lake.convert_all(&vec![(0, Some(&*value), (0, 0)); rows]);
        lake.commit(change);
        let before = (lake.table.snapshots.len(), lake.live_files().len());
        lake.compact();
        assert!(lake.table.snapshots.len() == before.0 || lake.live_files().len() < before.1);
    }
    assert_eq!((lake.live_files().len(), lake.stored_rows()), (7, 132));
}

#[test]
fn no_column_has_the_name_of_a_partition_field() {
    let mut json = serde_json::to_value(&*Lake::new(false).table).unwrap();
    let field = serde_json::json!({ "source-id": 2, "field-id": 1000, "name": "n_bucket_2", "transform": "bucket[2]" });
    json["partition-specs"][0]["fields"] = vec![field].into();
    let mut columns = TableMetadata::parse(json).unwrap().columns().unwrap();
    let mut earlier = evolution::Columns { partition_names: Vec::new(), ..columns.clone() };
    for columns in [&mut columns, &mut earlier] {
        columns.bind_value(&Shape::Struct(vec![Member::new("n_bucket_2", Shape::Int)]));
    }
    earlier.partition_names.clone_from(&columns.partition_names);
    earlier.rename_partition_namesakes();
    assert_eq!((&*columns.schema.fields[0].name, &earlier), ("n_bucket_2_2", &columns));
}
