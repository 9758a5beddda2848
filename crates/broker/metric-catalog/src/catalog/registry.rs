//! The schema registry. Absent until it is used.

use super::{Kind, Metric, metrics};

metrics! {
    REGISTRY from super::resources::RESOURCES.len() + super::resources::FIRST;

    /// Calls to the schema registry that this broker answered for its own clients, by HTTP status.
    REGISTRY_REQUESTS = Counter "ottla_registry_requests_total" ["operation", "status"];
    /// Subjects that have a live version. Every broker reports the whole registry.
    REGISTRY_SUBJECTS = Gauge "ottla_registry_subjects" [];
    /// Live versions of all subjects.
    REGISTRY_VERSIONS = Gauge "ottla_registry_versions" [];
    /// Schema ids in use, in all contexts.
    REGISTRY_SCHEMAS = Gauge "ottla_registry_schemas" [];
    /// Total size of the schemas' texts.
    REGISTRY_SCHEMA_BYTES = Gauge "ottla_registry_schema_bytes" [];
    /// Records of `_schemas` that were skipped as malformed.
    REGISTRY_MALFORMED = Gauge "ottla_registry_malformed_records" [];
    /// Offset up to which this broker has applied `_schemas`.
    REGISTRY_APPLIED_OFFSET = Gauge "ottla_registry_applied_offset" [];
    /// Seconds for which this broker has failed to read `_schemas` although it has a leader, or 0.
    REGISTRY_STALLED = Gauge "ottla_registry_stalled_seconds" [];
    /// Produced records that failed the topic's schema validation. In `enforce` mode their batches were rejected.
    SCHEMA_INVALID_RECORDS = Counter "ottla_schema_validation_invalid_records_total" ["topic", "mode", "reason"];
    /// Produced records that could not be validated while the registry was unavailable. In `enforce` mode their producers were told to retry.
    SCHEMA_UNCHECKED_RECORDS = Counter "ottla_schema_validation_unchecked_records_total" ["topic", "mode"];
}
