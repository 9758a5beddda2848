//! Decides which replica sizes are worth moving between two brokers.
//!
//! A broker's load is the pair (bytes, count), divided by its capacity. A replica of size `s` is the pair (`s`, 1),
//! and compares brokers by `s * bytes + count`: a large replica seeks an emptier disk, and an empty one a broker
//! with fewer replicas. The replica moves if that difference
//!
//! - exceeds half the tolerance, and
//! - is not merely reversed by the move.
//!
//! The second condition makes each move lower the sum of `(bytes² + count²) / capacity` over all brokers. So bytes
//! and counts cannot undo each other's moves forever, as separate goals could.

use crate::cluster::BrokerLoad;

/// The most that a move may change a difference, as a multiple of it. At 2, the brokers would only swap roles.
const CHANGE_MAX: f64 = 1.5;

#[derive(Clone, Copy)]
pub(super) struct Rule {
    /// The difference that is left alone, as a fraction of the source's load.
    tolerance: f64,
    /// The fraction by which every condition must be exceeded.
    margin: f64,
}

/// The sizes that are worth moving from one broker to another.
pub(super) struct Sizes {
    pub(super) min: f64,
    pub(super) max: f64,
    /// The size that closes the gaps in bytes and in count at the same rate.
    pub(super) ideal: f64,
    /// The size that closes the gap in bytes at once.
    pub(super) levelling: f64,
}

impl Rule {
    /// Returns the rule for balancing that has started.
    pub(super) fn to_continue(tolerance_percent: u8) -> Self {
        Self { tolerance: f64::from(tolerance_percent.min(100)) / 200.0, margin: 0.0 }
    }

    /// Returns the rule that starts balancing. Where `to_continue` finds no move, this finds none either until
    /// the loads have changed by the margin.
    pub(super) fn to_start(tolerance_percent: u8) -> Self {
        let rule = Self::to_continue(tolerance_percent);
        Self { margin: rule.tolerance, ..rule }
    }

    /// Returns a measure of how much `from` exceeds `to` beyond the tolerance, or 0.
    pub(super) fn excess(self, from: &BrokerLoad, to: &BrokerLoad) -> f64 {
        let (bytes, count) = gap(from, to, self.margin + self.tolerance);
        bytes.max(0.0).powi(2) + count.max(0.0).powi(2)
    }

    pub(super) fn sizes(self, from: &BrokerLoad, to: &BrokerLoad) -> Option<Sizes> {
        // Solves `(s² + 1) * scales <= CHANGE_MAX * (s * bytes + count)`.
        let scales = from.scale + to.scale;
        let (bytes, count) = gap(from, to, self.margin);
        let centre = CHANGE_MAX * bytes / scales / 2.0;
        let radius_squared = centre * centre + CHANGE_MAX * count / scales - 1.0;
        if radius_squared < 0.0 {
            return None;
        }
        let mut min = f64::max(centre - radius_squared.sqrt(), 0.0);
        let mut max = f64::min(centre + radius_squared.sqrt(), to.room(self.margin));
        // Solves `s * bytes + count > 0` for the gap beyond the tolerance.
        match gap(from, to, self.margin + self.tolerance) {
            (bytes, count) if bytes <= 0.0 && count <= 0.0 => return None,
            (bytes, count) if count < 0.0 => min = min.max(-count / bytes),
            (bytes, count) if bytes < 0.0 => max = max.min(count / -bytes),
            _ => {}
        }
        let (bytes, count) = gap(from, to, 0.0);
        let ideal = if count > 0.0 { bytes / count } else { max };
        (min <= max).then(|| Sizes { min, max, ideal: ideal.clamp(min, max), levelling: bytes / scales })
    }
}

/// Returns the differences in bytes and in count, after reducing the load of `from` by the fraction `discount`.
pub(super) fn gap(from: &BrokerLoad, to: &BrokerLoad, discount: f64) -> (f64, f64) {
    let (from, to) = (from.load(), to.load());
    (from.0 * (1.0 - discount) - to.0, from.1 * (1.0 - discount) - to.1)
}
