//! Decides which files and manifests are merged, which snapshots expire, and which files are garbage.

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;

use crate::attempt::Attempt;
use crate::index::KeyIndex;
use crate::manifest::{Content, FileInfo, Manifest};
use crate::metadata::TableMetadata;
use crate::partition::Partition;
use crate::sink::{FILE_BYTES, row_groups_max};

/// The fewest and the most files that are merged at a time.
const MERGED_MIN: usize = 6;
const MERGED_MAX: usize = 200;
/// One compaction takes no further partition after this much.
const COMPACTION_FILES_MAX: usize = 2_000;
const COMPACTION_BYTES_MAX: u64 = 512 << 20;
/// Manifests are merged up to this size.
const MANIFEST_BYTES: u64 = 1 << 20;
/// A file is rewritten once this part of its rows is deleted.
const DELETED_DIVISOR: u64 = 3;
/// Limits for the history, which every commit of the built-in catalog writes again. A day of commits a minute apart fits.
const SNAPSHOTS_MAX: usize = 2_000;
const SUMMARY_BYTES_MAX: usize = 4 << 20;
/// Marks the summary of a snapshot that has its parent's files, and was committed only to expire others.
pub(crate) const EXPIRY: &str = "ottla.expiry";

/// Returns the smallest items if they are worth merging into one of at most `bytes_max`. No item may be larger than the others together, so
/// that each rewrite of a byte at least doubles its file.
fn tier<T>(mut items: Vec<T>, size: impl Fn(&T) -> u64, bytes_max: u64) -> Vec<T> {
    items.sort_by_key(&size);
    let (mut sum, mut count) = (0_u64, 0);
    for (position, bytes) in (1..=MERGED_MAX).zip(items.iter().map(size)) {
        if sum.saturating_add(bytes) > bytes_max {
            // These fill a file, however few they are.
            count = if position > 2 { position - 1 } else { 0 };
            break;
        } else if position >= MERGED_MIN && bytes <= sum {
            count = position;
        }
        sum += bytes;
    }
    items.truncate(count);
    items
}

/// Splits manifests into those that the next snapshot keeps, and groups that it merges. Each outdated one is in a group.
pub(crate) fn manifests_to_rewrite(
    manifests: &[Arc<Manifest>],
    is_outdated: impl Fn(&Manifest) -> bool,
    is_writable: impl Fn(i32) -> bool,
) -> (Vec<Arc<Manifest>>, Vec<Vec<Arc<Manifest>>>) {
    let live = || manifests.iter().filter(|manifest| !manifest.files.is_empty());
    let mut kinds: BTreeMap<(i32, bool), Vec<&Arc<Manifest>>> = BTreeMap::new();
    live().for_each(|manifest| {
        kinds.entry((manifest.spec_id, manifest.has_deletes)).or_default().push(manifest);
    });
    let mut groups: Vec<Vec<Arc<Manifest>>> = Vec::new();
    for ((spec_id, _), all) in kinds {
        let (mut chosen, mut others): (Vec<_>, Vec<_>) =
            all.into_iter().partition(|manifest| is_outdated(manifest));
        others.retain(|manifest| manifest.bytes < MANIFEST_BYTES / 2 && is_writable(spec_id));
        chosen.extend(tier(others, |manifest| manifest.bytes, MANIFEST_BYTES));
        let mut bytes = u64::MAX;
        for manifest in chosen {
            bytes = bytes.saturating_add(manifest.bytes);
            match groups.last_mut().filter(|_| bytes <= MANIFEST_BYTES) {
                Some(group) => group.push(Arc::clone(manifest)),
                None => {
                    bytes = manifest.bytes;
                    groups.push(vec![Arc::clone(manifest)]);
                }
            }
        }
    }
    let replaced: HashSet<&str> = groups.iter().flatten().map(|manifest| &*manifest.url).collect();
    (live().filter(|manifest| !replaced.contains(&*manifest.url)).cloned().collect(), groups)
}

/// Returns the files that should be replaced, by partition: data files to copy, and with an `index` all delete files there. Other engines'
/// data files are left alone, and so is a table with deletes that no index knows.
#[must_use]
pub fn files_to_compact(
    table: &TableMetadata,
    manifests: &[Arc<Manifest>],
    index: Option<&KeyIndex>,
) -> Vec<FileInfo> {
    let files = || manifests.iter().flat_map(|manifest| &manifest.files);
    let Ok(columns) = table.columns() else { return Vec::new() };
    if index.is_none() && files().any(|file| file.content != Content::Data) {
        return Vec::new();
    }
    let specs = table.specs().all;
    let writable: HashSet<i32> =
        specs.iter().filter(|spec| spec.transforms(&columns.schema).is_some()).map(|spec| spec.id).collect();
    let mut partitions: BTreeMap<&Partition, Vec<&FileInfo>> = BTreeMap::new();
    for file in files().filter(|file| writable.contains(&file.partition.spec_id)) {
        partitions.entry(&file.partition).or_default().push(file);
    }
    let row_group_bytes = FILE_BYTES.div_ceil(row_groups_max(columns.schema.leaves()) as u64);
    let mut choices: Vec<_> =
        partitions.into_values().map(|files| choose_in_partition(files, index, row_group_bytes)).collect();
    choices.sort_by_key(|files| std::cmp::Reverse(files.len()));
    let (mut chosen, mut bytes) = (Vec::new(), 0_u64);
    for files in choices {
        if chosen.len() < COMPACTION_FILES_MAX && bytes < COMPACTION_BYTES_MAX {
            bytes = files.iter().fold(bytes, |sum, file| sum.saturating_add(file.bytes));
            chosen.extend(files.into_iter().cloned());
        }
    }
    chosen
}

/// A file is also full by its number of row groups, so each counts as at least `row_group_bytes`. Otherwise the full files of a wide
/// table would be merged into as many again, without end.
fn choose_in_partition<'a>(
    files: Vec<&'a FileInfo>,
    index: Option<&KeyIndex>,
    row_group_bytes: u64,
) -> Vec<&'a FileInfo> {
    let size = |file: &&FileInfo| file.bytes.max(row_group_bytes.saturating_mul(file.row_groups as u64));
    let (data, deletes): (Vec<_>, Vec<_>) = files.into_iter().partition(|file| file.content == Content::Data);
    let own: Vec<&FileInfo> = data.into_iter().filter(|file| Attempt::of_file(&file.url).is_some()).collect();
    let is_sparse = |file: &&FileInfo| {
        index.is_some_and(|index| index.deleted_rows_in(&file.url) * DELETED_DIVISOR >= file.rows)
    };
    // A file of its own is rewritten only together with the deletes, so that not every commit is followed by a compaction.
    let sparse = own
        .iter()
        .copied()
        .filter(is_sparse)
        .max_by_key(|file| file.bytes)
        .filter(|_| deletes.len() >= MERGED_MIN);
    let mut chosen =
        tier(own.into_iter().filter(|file| size(file) < FILE_BYTES / 2).collect(), size, FILE_BYTES);
    chosen.extend(sparse.filter(|sparse| chosen.iter().all(|file| file.url != sparse.url)));
    // In the order of their commits, which keeps the bounds of each row group narrow.
    chosen.sort_by_key(|file| &file.url);
    if chosen.is_empty() && deletes.len() < MERGED_MIN { Vec::new() } else { [chosen, deletes].concat() }
}

/// Returns the files that must be replaced so that no file has a deleted row: the data files that do, and all delete files.
#[must_use]
pub fn files_to_purge(manifests: &[Arc<Manifest>], index: &KeyIndex) -> Vec<FileInfo> {
    let files = manifests.iter().flat_map(|manifest| &manifest.files);
    let is_replaced =
        |file: &&FileInfo| file.content != Content::Data || index.deleted_rows_in(&file.url) > 0;
    let mut files: Vec<FileInfo> = files.filter(is_replaced).cloned().collect();
    sort_for_copying(&mut files);
    files
}

/// Sorts files so that those of a partition are copied into one, in the order of their commits.
pub fn sort_for_copying(files: &mut [FileInfo]) {
    files.sort_by(|first, second| (&first.partition, &first.url).cmp(&(&second.partition, &second.url)));
}

/// Returns the snapshots that the next commit removes. A snapshot's age counts from its successor, because queries use it until then.
pub(crate) fn expired_snapshots(table: &TableMetadata, now_ms: i64, retention_ms: i64) -> Vec<i64> {
    let named: HashSet<i64> =
        table.refs.values().filter_map(|reference| reference["snapshot-id"].as_i64()).collect();
    let (mut replaced_ms, mut bytes, mut expired) = (now_ms, 0, Vec::new());
    for (newer, snapshot) in (1..).zip(table.ancestors().filter(|_| table.may_collect())) {
        bytes += snapshot.summary.values().map(String::len).sum::<usize>();
        let is_due = now_ms.saturating_sub(replaced_ms) > retention_ms
            || newer >= SNAPSHOTS_MAX
            || bytes > SUMMARY_BYTES_MAX;
        expired.extend((is_due && !named.contains(&snapshot.snapshot_id)).then_some(snapshot.snapshot_id));
        replaced_ms = snapshot.timestamp_ms;
    }
    expired
}

/// Returns whether a commit is worth making only to expire snapshots. Those with the current files do not count, or else each such commit
/// would call for another.
#[must_use]
pub fn is_expiry_due(table: &TableMetadata, now_ms: i64, retention_ms: i64) -> bool {
    let expired: HashSet<i64> = expired_snapshots(table, now_ms, retention_ms).into_iter().collect();
    let mut outdated = table.ancestors().skip_while(|snapshot| snapshot.summary.contains_key(EXPIRY)).skip(1);
    outdated.any(|snapshot| expired.contains(&snapshot.snapshot_id))
}

/// Finds the garbage among a table's files. The caller must [`keep`](Self::keep) every file that the metadata leads to.
#[derive(Debug)]
pub struct Sweep {
    /// By [`Attempt::of_file`].
    garbage: BTreeMap<String, String>,
    others: HashSet<String>,
}

impl Sweep {
    /// `urls` are all files below the table's location. Those of attempts up to `kept_attempts` are never garbage.
    #[must_use]
    pub fn new(table: &TableMetadata, urls: Vec<String>, kept_attempts: u64) -> Self {
        let committed =
            table.checkpoint().ok().flatten().filter(|_| table.may_collect()).map_or(0, |last| last.commit);
        let (mut garbage, mut others) = (BTreeMap::new(), HashSet::new());
        for url in urls {
            match Attempt::of_file(&url) {
                Some((number, key)) if number > kept_attempts && number <= committed => {
                    garbage.insert(key.to_owned(), url.clone());
                }
                // It may still commit.
                Some((number, _)) if number > kept_attempts => {}
                // An external catalog manages these.
                None if url.ends_with(".metadata.json") => {}
                _ => _ = others.insert(url),
            }
        }
        Self { garbage, others }
    }

    pub fn keep(&mut self, url: &str) {
        self.others.remove(url);
        Attempt::of_file(url).inspect(|(_, key)| drop(self.garbage.remove(*key)));
    }

    /// Returns the URLs of the garbage, and the number of other files that nothing refers to.
    #[must_use]
    pub fn finish(self) -> (Vec<String>, usize) {
        (self.garbage.into_values().collect(), self.others.len())
    }
}

#[test]
fn a_large_file_is_not_merged_with_each_small_one() {
    let chosen = |sizes: &[u64]| tier(sizes.to_vec(), |size| *size, 100);
    assert!(chosen(&[1, 1, 1, 1, 1, 40]).is_empty());
    assert_eq!(chosen(&[1, 1, 40, 1, 1, 1, 1]), [1; 6]);
    assert_eq!(chosen(&[30, 30, 30, 30]), [30; 3]);
}
