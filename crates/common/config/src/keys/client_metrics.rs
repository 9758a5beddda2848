//! A client metrics subscription (`--entity-type client-metrics`).

use super::ConfigKey;
use crate::key::{int, list};

config_keys! {
    CLIENT_METRICS for ClientMetrics

    /// Name prefixes of the metrics that clients push; * for all, empty for none.
    METRICS = "metrics", list().default("").per_entity().medium();
    /// How often clients push metrics.
    INTERVAL_MS = "interval.ms", int().default("300000").per_entity().medium();
    /// Comma-separated conditions that select the clients, such as client_id=app.*.
    MATCH = "match", list().default("").per_entity().medium();
}
