//! Iceberg tables. Only the broker that writes a table reports it.

use super::{Kind, Metric, metrics};

metrics! {
    TABLES from super::mirrors::MIRRORS.len() + super::mirrors::FIRST;

    /// 1 for the table's state, as `ottla table list` shows it.
    TABLE_STATE = Gauge "ottla_table_state" ["table", "state"];
    /// Time since the table last had all committed records of its topic. It grows to `ottla.table.commit.ms` between commits.
    TABLE_LAG = Gauge "ottla_table_lag_seconds" ["table"];
    /// The part of the lag that exceeds `ottla.table.commit.ms`. 0 while the table is backfilling, rewriting, waiting or read-only.
    TABLE_OVERDUE = Gauge "ottla_table_overdue_seconds" ["table"];
    /// Rows in the table.
    TABLE_ROWS = Gauge "ottla_table_rows" ["table"];
    /// Data and delete files of the table's current snapshot.
    TABLE_FILES = Gauge "ottla_table_files" ["table"];
    /// Records that could not be converted since the table was created.
    TABLE_INVALID = Counter "ottla_table_invalid_records_total" ["table"];
    /// Offsets that were deleted from the topic before the table had them, since the table was created.
    TABLE_LOST = Counter "ottla_table_lost_offsets_total" ["table"];
    /// Time since this broker last found an invalid record or lost offsets for the table. Absent if it has found none.
    TABLE_INCIDENT_AGE = Gauge "ottla_table_last_incident_age_seconds" ["table"];
}
