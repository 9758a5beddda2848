//! Only the series that Cruise Control queries in Prometheus. `metrics/cruise_control.rs` builds its records
//! from them.

use super::super::catalog::{self, Metric};
use super::{Spelling, is_of_jmx};

pub(super) fn spellings(metric: &'static Metric) -> Vec<Spelling> {
    let is_wanted = is_of_jmx(metric) || metric.index == catalog::PROCESS_CPU.index;
    if is_wanted { vec![Spelling::of(metric)] } else { Vec::new() }
}
