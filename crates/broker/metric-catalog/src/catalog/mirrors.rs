//! Mirrors. Absent unless the cluster has one.

use super::{Kind, Metric, metrics};

metrics! {
    MIRRORS from super::registry::REGISTRY.len() + super::registry::FIRST;

    /// Offsets that the source has beyond the copies that this broker leads. Absent while one of those lags is unknown.
    MIRROR_LAG = Gauge "ottla_mirror_lag_records" ["mirror"];
    /// Mirrored partitions that this broker leads, by state: `copying`, `paused`, `retrying` or `failed`.
    MIRROR_PARTITIONS = Gauge "ottla_mirror_partitions" ["mirror", "state"];
    /// Age of the recovery point of the groups that this broker coordinates. Without one, the time for which it has been missing.
    MIRROR_RECOVERY_POINT_AGE = Gauge "ottla_mirror_recovery_point_age_seconds" ["mirror"];
    /// Problems that `ottla mirror describe` lists for the mirror as a whole, such as a topic that cannot be created.
    MIRROR_PROBLEMS = Gauge "ottla_mirror_problems" ["mirror"];
    /// Bytes that this broker has copied from the source.
    MIRROR_BYTES = Counter "ottla_mirror_copied_bytes_total" ["mirror"];
}
