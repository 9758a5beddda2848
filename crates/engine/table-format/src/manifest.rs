//! Manifests, which list a snapshot's files, and the manifest list. The numbers are the field ids of Iceberg's specification.

mod schemas;
mod writer;

use std::sync::Arc;

use crate::avro::{self, Value};
use crate::bounds::Metrics;
use crate::partition::{Datum, Partition};
pub(crate) use writer::{ManifestWriter, write_list};

// A manifest's entry.
const STATUS: i64 = 0;
const SNAPSHOT_ID: i64 = 1;
const DATA_FILE: i64 = 2;
const SEQUENCE_NUMBER: i64 = 3;
const FILE_SEQUENCE_NUMBER: i64 = 4;
// Its file.
const FILE_PATH: i64 = 100;
const FILE_FORMAT: i64 = 101;
const PARTITION: i64 = 102;
const RECORD_COUNT: i64 = 103;
const FILE_SIZE: i64 = 104;
const SPLIT_OFFSETS: i64 = 132;
const FILE_CONTENT: i64 = 134;
/// The ids of a map, of its keys and of its values.
type MapIds = [i64; 3];
const COLUMN_SIZES: MapIds = [108, 117, 118];
const VALUE_COUNTS: MapIds = [109, 119, 120];
const NULL_COUNTS: MapIds = [110, 121, 122];
const NAN_COUNTS: MapIds = [137, 138, 139];
const LOWER_BOUNDS: MapIds = [125, 126, 127];
const UPPER_BOUNDS: MapIds = [128, 129, 130];
// An entry of the manifest list.
const MANIFEST_PATH: i64 = 500;
const MANIFEST_LENGTH: i64 = 501;
const SPEC_ID: i64 = 502;
const ADDED_SNAPSHOT_ID: i64 = 503;
const PARTITIONS: i64 = 507;
const MANIFEST_SEQUENCE_NUMBER: i64 = 515;
const MIN_SEQUENCE_NUMBER: i64 = 516;
const MANIFEST_CONTENT: i64 = 517;
/// By status.
const FILE_COUNTS: [i64; 3] = [505, 504, 506];
const ROW_COUNTS: [i64; 3] = [513, 512, 514];
// The summary of a partition field.
const CONTAINS_NULL: i64 = 509;
const LOWER_BOUND: i64 = 510;
const UPPER_BOUND: i64 = 511;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Status {
    Existing = 0,
    Added = 1,
    Deleted = 2,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Content {
    Data = 0,
    PositionDeletes = 1,
    EqualityDeletes = 2,
}

/// What is kept in memory about each file of a table.
#[derive(Clone, Debug)]
pub struct FileInfo {
    pub url: Arc<str>,
    pub content: Content,
    pub(crate) partition: Partition,
    pub rows: u64,
    pub bytes: u64,
    /// 1 if its manifest does not say.
    pub(crate) row_groups: usize,
}

impl FileInfo {
    fn of(file: &Value, spec_id: i32) -> Option<Self> {
        let Value::Record(fields) = file.field(PARTITION) else { return None };
        let datum = |(_, value): &(i64, Value)| match value {
            Value::Bool(value) => Some(Datum::Bool(*value)),
            Value::Long(number) => Some(Datum::Long(*number)),
            Value::Bytes(bytes) => Some(Datum::Text(String::from_utf8_lossy(bytes).into_owned())),
            _ => None,
        };
        let contents = [Content::Data, Content::PositionDeletes, Content::EqualityDeletes];
        Some(Self {
            url: file.str(FILE_PATH)?.into(),
            content: *contents.get(usize::try_from(file.long(FILE_CONTENT).unwrap_or(0)).ok()?)?,
            partition: Partition { spec_id, values: fields.iter().map(datum).collect() },
            rows: file.long(RECORD_COUNT)?.try_into().ok()?,
            bytes: file.long(FILE_SIZE)?.try_into().ok()?,
            row_groups: if let Value::List(offsets) = file.field(SPLIT_OFFSETS) { offsets.len() } else { 1 },
        })
    }
}

/// A new file, with its entry for a manifest apart from the partition.
#[derive(Clone, Debug)]
pub(crate) struct DataFile {
    pub(crate) info: FileInfo,
    record: Value,
}

impl DataFile {
    pub(crate) fn new(info: FileInfo, metrics: &[Metrics], row_group_offsets: &[usize]) -> Self {
        let map = |[id, key, value]: MapIds, of: &dyn Fn(&Metrics) -> Option<Value>| {
            let entry = |it: &Metrics| {
                Some(Value::Record(vec![(key, Value::Long(it.field_id.into())), (value, of(it)?)]))
            };
            (id, Value::List(metrics.iter().filter_map(entry).collect()))
        };
        let count = |count: usize| Value::Long(count as i64);
        let record = Value::Record(vec![
            (FILE_CONTENT, Value::Long(info.content as i64)),
            (FILE_PATH, Value::text(&info.url)),
            (FILE_FORMAT, Value::text("PARQUET")),
            (RECORD_COUNT, Value::Long(info.rows as i64)),
            (FILE_SIZE, Value::Long(info.bytes as i64)),
            (SPLIT_OFFSETS, Value::List(row_group_offsets.iter().copied().map(count).collect())),
            map(VALUE_COUNTS, &|it| Some(count(it.entries))),
            map(NULL_COUNTS, &|it| Some(count(it.nulls))),
            map(NAN_COUNTS, &|it| it.nans.map(count)),
            map(LOWER_BOUNDS, &|it| it.bounds()[0].take().map(Value::Bytes)),
            map(UPPER_BOUNDS, &|it| it.bounds()[1].take().map(Value::Bytes)),
        ]);
        Self { info, record }
    }
}

#[derive(Debug)]
pub struct Manifest {
    pub url: String,
    pub(crate) bytes: u64,
    pub(crate) spec_id: i32,
    pub(crate) has_deletes: bool,
    /// Its entry in the manifest list.
    record: Value,
    /// The files that it has not marked as deleted. Empty until [`Self::load`].
    pub files: Vec<FileInfo>,
}

impl Manifest {
    /// Parses a manifest list.
    pub fn list(url: &str, file: &[u8]) -> Result<Vec<Self>, String> {
        let mut manifests = Vec::new();
        avro::read_file(file, |record| Self::of(record).map(|manifest| manifests.push(manifest)))
            .ok_or_else(|| invalid(url))?;
        Ok(manifests)
    }

    fn of(record: Value) -> Option<Self> {
        Some(Self {
            url: record.str(MANIFEST_PATH)?.to_owned(),
            bytes: record.long(MANIFEST_LENGTH)?.try_into().ok()?,
            spec_id: record.long(SPEC_ID)?.try_into().ok()?,
            has_deletes: record.long(MANIFEST_CONTENT) == Some(1),
            record,
            files: Vec::new(),
        })
    }

    /// Reads the manifest's own file.
    pub fn load(mut self, file: &[u8]) -> Result<Self, String> {
        let mut files = Vec::new();
        self.visit_live(file, |_, info| {
            files.push(info);
            Some(())
        })?;
        self.files = files;
        Ok(self)
    }

    fn visit_live(
        &self,
        file: &[u8],
        mut visit: impl FnMut(Value, FileInfo) -> Option<()>,
    ) -> Result<(), String> {
        let mut count = 0;
        let read = avro::read_file(file, |entry| {
            if entry.long(STATUS)? == Status::Deleted as i64 {
                return Some(());
            }
            count += 1;
            let info = FileInfo::of(entry.field(DATA_FILE), self.spec_id)?;
            visit(entry, info)
        });
        // A file that was cut between two blocks would otherwise make the rest look like garbage.
        let listed =
            FILE_COUNTS[..2].iter().try_fold(0, |sum: i64, id| sum.checked_add(self.record.long(*id)?));
        read.filter(|()| listed.is_none_or(|listed| listed == count)).ok_or_else(|| invalid(&self.url))
    }
}

fn invalid(url: &str) -> String {
    format!("{url} is not a valid manifest or manifest list of format version 2")
}
