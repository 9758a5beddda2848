//! Only the series that Cruise Control queries in Prometheus. The `monitoring` crate builds its records
//! from them.

use super::{MetricAlias, has_jmx_name};
use crate::catalog::{self, Metric};

pub(super) fn aliases(metric: &'static Metric) -> Vec<MetricAlias> {
    let is_wanted = has_jmx_name(metric) || metric.index == catalog::PROCESS_CPU.index;
    if is_wanted { vec![MetricAlias::of(metric)] } else { Vec::new() }
}
