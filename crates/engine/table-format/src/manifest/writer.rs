//! Writes manifests and manifest lists.

use std::collections::HashSet;

use super::*;
use crate::avro::FileWriter;
use crate::metadata::Snapshot;
use crate::partition::{Spec, Transform};
use crate::schema::{Primitive, Schema};

const FAILED: &str = "failed to encode a manifest";

/// The values of a partition field in one manifest.
#[derive(Clone, Default)]
struct Summary {
    has_null: bool,
    bounds: Option<[Datum; 2]>,
}

/// Writes a manifest for one snapshot.
pub(crate) struct ManifestWriter<'a> {
    file: FileWriter,
    spec: &'a Spec,
    transforms: Vec<Transform>,
    snapshot: &'a Snapshot,
    has_deletes: bool,
    /// Files and rows, by status.
    counts: [(i64, i64); 3],
    min_sequence_number: i64,
    summaries: Vec<Summary>,
    files: Vec<FileInfo>,
}

impl<'a> ManifestWriter<'a> {
    pub(crate) fn new(
        schema: &Schema,
        spec: &'a Spec,
        has_deletes: bool,
        snapshot: &'a Snapshot,
    ) -> Result<Self, String> {
        let transforms = spec
            .transforms(schema)
            .ok_or_else(|| format!("Ottla cannot write to partition spec {}", spec.id))?;
        let header = [
            ("schema", serde_json::json!(schema).to_string()),
            ("schema-id", schema.id.to_string()),
            ("partition-spec", serde_json::json!(spec.fields).to_string()),
            ("partition-spec-id", spec.id.to_string()),
            ("format-version", "2".to_owned()),
            ("content", if has_deletes { "deletes" } else { "data" }.to_owned()),
        ];
        Ok(Self {
            file: FileWriter::new(&schemas::manifest(spec, &transforms), &header).ok_or(FAILED)?,
            summaries: vec![Summary::default(); transforms.len()],
            min_sequence_number: snapshot.sequence_number,
            spec,
            transforms,
            snapshot,
            has_deletes,
            counts: Default::default(),
            files: Vec::new(),
        })
    }

    pub(crate) fn add(&mut self, file: &DataFile) -> Result<(), String> {
        let value = |datum: &Option<Datum>| match datum {
            None => Value::Null,
            Some(Datum::Bool(value)) => Value::Bool(*value),
            Some(Datum::Long(number)) => Value::Long(*number),
            Some(Datum::Text(text)) => Value::text(text),
        };
        let partition = self
            .spec
            .fields
            .iter()
            .map(|field| field.field_id.into())
            .zip(file.info.partition.values.iter().map(value));
        let mut record = file.record.clone();
        record.set(PARTITION, Value::Record(partition.collect()));
        // Its sequence numbers are inherited from the manifest.
        let entry =
            Value::Record(vec![(SNAPSHOT_ID, Value::Long(self.snapshot.snapshot_id)), (DATA_FILE, record)]);
        self.push(entry, Status::Added, file.info.clone()).ok_or_else(|| FAILED.to_owned())
    }

    /// Copies the entries of an earlier manifest, and marks those in `removed` as deleted. `moved` has the table's former location and its new one.
    pub(crate) fn copy(
        &mut self,
        manifest: &Manifest,
        file: &[u8],
        removed: &HashSet<Arc<str>>,
        moved: Option<(&str, &str)>,
    ) -> Result<(), String> {
        let inherited = [
            (SNAPSHOT_ID, ADDED_SNAPSHOT_ID),
            (SEQUENCE_NUMBER, MANIFEST_SEQUENCE_NUMBER),
            (FILE_SEQUENCE_NUMBER, MANIFEST_SEQUENCE_NUMBER),
        ];
        manifest.visit_live(file, |mut entry, mut info| {
            for (id, from) in inherited {
                entry.set(id, Value::Long(entry.long(id).or_else(|| manifest.record.long(from))?));
            }
            let is_removed = removed.contains(&info.url);
            if let Some((from, to)) = moved {
                let mut record = entry.field(DATA_FILE).clone();
                info.url = crate::attempt::moved(&info.url, from, to).into();
                record.set(FILE_PATH, Value::text(&info.url));
                entry.set(DATA_FILE, record);
            }
            if is_removed {
                entry.set(SNAPSHOT_ID, Value::Long(self.snapshot.snapshot_id));
                return self.push(entry, Status::Deleted, info);
            }
            self.min_sequence_number = self.min_sequence_number.min(entry.long(SEQUENCE_NUMBER)?);
            self.push(entry, Status::Existing, info)
        })
    }

    fn push(&mut self, mut entry: Value, status: Status, info: FileInfo) -> Option<()> {
        entry.set(STATUS, Value::Long(status as i64));
        self.file.push(&entry)?;
        let (files, rows) = &mut self.counts[status as usize];
        (*files, *rows) = (*files + 1, rows.saturating_add_unsigned(info.rows));
        for (summary, value) in self.summaries.iter_mut().zip(&info.partition.values) {
            summary.has_null |= value.is_none();
            if let Some(value) = value {
                let [lower, upper] = summary.bounds.take().unwrap_or_else(|| [value.clone(), value.clone()]);
                summary.bounds = Some([lower.min(value.clone()), upper.max(value.clone())]);
            }
        }
        self.files.extend((status != Status::Deleted).then_some(info));
        Some(())
    }

    pub(crate) fn finish(self, url: String) -> Result<(Manifest, Vec<u8>), String> {
        let file = self.file.finish().ok_or(FAILED)?;
        let summaries = self.summaries.iter().zip(&self.transforms).map(|(summary, transform)| {
            let bounds =
                summary.bounds.iter().flatten().map(|datum| Value::Bytes(bound(datum, transform.result)));
            let has_null = (CONTAINS_NULL, Value::Bool(summary.has_null));
            Value::Record([LOWER_BOUND, UPPER_BOUND].into_iter().zip(bounds).chain([has_null]).collect())
        });
        let numbers = [
            (MANIFEST_LENGTH, file.len() as i64),
            (SPEC_ID, self.spec.id.into()),
            (MANIFEST_CONTENT, self.has_deletes.into()),
            (MANIFEST_SEQUENCE_NUMBER, self.snapshot.sequence_number),
            (MIN_SEQUENCE_NUMBER, self.min_sequence_number),
            (ADDED_SNAPSHOT_ID, self.snapshot.snapshot_id),
        ];
        let counts = (0..3).flat_map(|status| {
            [(FILE_COUNTS[status], self.counts[status].0), (ROW_COUNTS[status], self.counts[status].1)]
        });
        let numbers = numbers.into_iter().chain(counts).map(|(id, number)| (id, Value::Long(number)));
        let record = Value::Record(
            numbers
                .chain([(MANIFEST_PATH, Value::text(&url)), (PARTITIONS, Value::List(summaries.collect()))])
                .collect(),
        );
        let (bytes, spec_id, has_deletes) = (file.len() as u64, self.spec.id, self.has_deletes);
        Ok((Manifest { url, bytes, spec_id, has_deletes, record, files: self.files }, file))
    }
}

fn bound(datum: &Datum, of: Primitive) -> Vec<u8> {
    match datum {
        Datum::Bool(value) => vec![(*value).into()],
        Datum::Long(number) if matches!(of, Primitive::Int | Primitive::Date) => {
            (*number as i32).to_le_bytes().into()
        }
        Datum::Long(number) => number.to_le_bytes().into(),
        Datum::Text(text) => text.clone().into(),
    }
}

pub(crate) fn write_list(snapshot: &Snapshot, manifests: &[Arc<Manifest>]) -> Result<Vec<u8>, String> {
    let header = [
        ("snapshot-id", snapshot.snapshot_id.to_string()),
        (
            "parent-snapshot-id",
            snapshot.parent_snapshot_id.map_or_else(|| "null".to_owned(), |id| id.to_string()),
        ),
        ("sequence-number", snapshot.sequence_number.to_string()),
        ("format-version", "2".to_owned()),
    ];
    let write = || {
        let mut file = FileWriter::new(&schemas::list(), &header)?;
        manifests.iter().try_for_each(|manifest| file.push(&manifest.record))?;
        file.finish()
    };
    write().ok_or_else(|| FAILED.to_owned())
}
