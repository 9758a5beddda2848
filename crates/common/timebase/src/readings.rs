//! Clock readings.

use model::Millis;

/// A reading of the monotonic clock, in milliseconds since an arbitrary origin. Never store it or send it to another node.
///
/// Unlike `Instant` it can be constructed from a number, which tests and the simulation rely on.
///
/// ```compile_fail
/// let is_due = timebase::Monotonic(5) <= model::Millis(7);
/// ```
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Monotonic(pub i64);

impl Monotonic {
    /// Returns the time `ms` milliseconds later.
    #[must_use]
    pub fn plus_ms(self, ms: impl Into<i64>) -> Self {
        Self(self.0.saturating_add(ms.into()))
    }

    /// Returns the milliseconds elapsed since `earlier`.
    #[must_use]
    pub fn ms_since(self, earlier: Self) -> i64 {
        self.0.saturating_sub(earlier.0)
    }
}

/// Both clocks, read at the same moment.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Now {
    /// For timestamps that are stored or sent.
    pub wall: Millis,
    /// For timeouts and intervals.
    pub monotonic: Monotonic,
}

impl Now {
    /// Returns the deadline of a timeout that starts now.
    #[must_use]
    pub fn deadline_in(self, timeout_ms: impl Into<i64>) -> Monotonic {
        self.monotonic.plus_ms(timeout_ms)
    }
}
