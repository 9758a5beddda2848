//! The Avro schemas with which manifests and manifest lists are written.

use serde_json::{Value as Json, json};

use super::*;
use crate::partition::{Spec, Transform};
use crate::schema::Primitive;

fn required(id: i64, name: &str, of: impl Into<Json>) -> Json {
    json!({ "name": name, "type": of.into(), "field-id": id })
}

fn optional(id: i64, name: &str, of: impl Into<Json>) -> Json {
    json!({ "name": name, "type": ["null", of.into()], "default": null, "field-id": id })
}

fn record(name: &str, fields: &[Json]) -> Json {
    json!({ "type": "record", "name": name, "fields": fields })
}

fn array(element_id: i64, items: impl Into<Json>) -> Json {
    json!({ "type": "array", "items": items.into(), "element-id": element_id })
}

fn map([id, key, value]: MapIds, name: &str, of: &str) -> Json {
    let entry =
        record(&format!("k{key}_v{value}"), &[required(key, "key", "int"), required(value, "value", of)]);
    optional(id, name, json!({ "type": "array", "items": entry, "logicalType": "map" }))
}

fn partition(spec: &Spec, transforms: &[Transform]) -> Json {
    let timestamp =
        |is_utc: bool| json!({ "type": "long", "logicalType": "timestamp-micros", "adjust-to-utc": is_utc });
    let fields = spec.fields.iter().zip(transforms).map(|(field, transform)| {
        let of = match transform.result {
            Primitive::Date => json!({ "type": "int", "logicalType": "date" }),
            Primitive::Timestamp => timestamp(false),
            Primitive::Timestamptz => timestamp(true),
            plain => plain.to_string().into(),
        };
        let is_valid = |name: &str| {
            name.bytes().all(|it| it.is_ascii_alphanumeric() || it == b'_')
                && !name.starts_with(char::is_numeric)
        };
        let name =
            if is_valid(&field.name) { field.name.clone() } else { format!("field_{}", field.field_id) };
        optional(field.field_id.into(), &name, of)
    });
    record("r102", &fields.collect::<Vec<_>>())
}

pub(super) fn manifest(spec: &Spec, transforms: &[Transform]) -> Json {
    let file = [
        required(FILE_CONTENT, "content", "int"),
        required(FILE_PATH, "file_path", "string"),
        required(FILE_FORMAT, "file_format", "string"),
        required(PARTITION, "partition", partition(spec, transforms)),
        required(RECORD_COUNT, "record_count", "long"),
        required(FILE_SIZE, "file_size_in_bytes", "long"),
        map(COLUMN_SIZES, "column_sizes", "long"),
        map(VALUE_COUNTS, "value_counts", "long"),
        map(NULL_COUNTS, "null_value_counts", "long"),
        map(NAN_COUNTS, "nan_value_counts", "long"),
        map(LOWER_BOUNDS, "lower_bounds", "bytes"),
        map(UPPER_BOUNDS, "upper_bounds", "bytes"),
        optional(131, "key_metadata", "bytes"),
        optional(SPLIT_OFFSETS, "split_offsets", array(133, "long")),
        // Only the files of other engines have the rest, and key metadata.
        optional(135, "equality_ids", array(136, "int")),
        optional(140, "sort_order_id", "int"),
        optional(143, "referenced_data_file", "string"),
    ];
    let entry = [
        required(STATUS, "status", "int"),
        optional(SNAPSHOT_ID, "snapshot_id", "long"),
        optional(SEQUENCE_NUMBER, "sequence_number", "long"),
        optional(FILE_SEQUENCE_NUMBER, "file_sequence_number", "long"),
        required(DATA_FILE, "data_file", record("r2", &file)),
    ];
    record("manifest_entry", &entry)
}

pub(super) fn list() -> Json {
    let summary = [
        required(CONTAINS_NULL, "contains_null", "boolean"),
        optional(518, "contains_nan", "boolean"),
        optional(LOWER_BOUND, "lower_bound", "bytes"),
        optional(UPPER_BOUND, "upper_bound", "bytes"),
    ];
    let counts = |ids: [i64; 3], unit: &str, of: &str| {
        [(Status::Added, "added"), (Status::Existing, "existing"), (Status::Deleted, "deleted")]
            .map(|(status, name)| required(ids[status as usize], &format!("{name}_{unit}_count"), of))
    };
    let head = [
        required(MANIFEST_PATH, "manifest_path", "string"),
        required(MANIFEST_LENGTH, "manifest_length", "long"),
        required(SPEC_ID, "partition_spec_id", "int"),
        required(MANIFEST_CONTENT, "content", "int"),
        required(MANIFEST_SEQUENCE_NUMBER, "sequence_number", "long"),
        required(MIN_SEQUENCE_NUMBER, "min_sequence_number", "long"),
        required(ADDED_SNAPSHOT_ID, "added_snapshot_id", "long"),
    ];
    let tail = [
        optional(PARTITIONS, "partitions", array(508, record("r508", &summary))),
        optional(519, "key_metadata", "bytes"),
    ];
    record(
        "manifest_file",
        &[&head[..], &counts(FILE_COUNTS, "files", "int"), &counts(ROW_COUNTS, "rows", "long"), &tail]
            .concat(),
    )
}
