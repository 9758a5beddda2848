//! Only the series that Cruise Control queries in Prometheus. The `monitoring` crate builds its records
//! from them.

use super::{Spelling, is_of_jmx};
use crate::catalog::{self, Metric};

pub(super) fn spellings(metric: &'static Metric) -> Vec<Spelling> {
    let is_wanted = is_of_jmx(metric) || metric.index == catalog::PROCESS_CPU.index;
    if is_wanted { vec![Spelling::of(metric)] } else { Vec::new() }
}
