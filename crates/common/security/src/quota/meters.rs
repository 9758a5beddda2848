//! Usage meters per quota entity, with eviction of idle ones.

use std::collections::HashMap;

use timebase::Monotonic;

use super::samples::{Samples, Windows};

/// A meter is dropped after being idle for this long.
const IDLE_EXPIRY_MS: i64 = 3_600_000;
/// Maximum number of meters. Clients choose the names, so beyond this the least recently used are evicted.
const METERS_MAX: usize = 10_000;
/// Number of meters evicted at once, to amortize the full scan that eviction needs.
const EVICTION_BATCH: usize = METERS_MAX / 8;
/// Windows over which throttle times are averaged; the same as Kafka's default.
const THROTTLE_TIMES: Windows = Windows { count: 2, len_ms: 30_000 };

/// A quota entity: the key shared by clients whose usage is measured together.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Measured {
    user: Box<str>,
    client_id: Box<str>,
}

#[derive(Debug)]
struct Meter<M> {
    used: Monotonic,
    measure: M,
    throttle_times: Samples,
}

/// One measurement `M` per quota entity.
#[derive(Debug)]
pub struct Meters<M>(HashMap<Measured, Meter<M>>);

impl<M> Default for Meters<M> {
    fn default() -> Self {
        Self(HashMap::new())
    }
}

impl<M: Default> Meters<M> {
    /// Returns the measurement for a key from [`super::Limits::measured`], creating it if necessary.
    pub fn of(&mut self, measured: (&str, &str), now: Monotonic) -> &mut M {
        &mut self.meter(measured, now).measure
    }

    /// Records a throttle time for the entity.
    pub fn throttled(&mut self, measured: (&str, &str), throttle_ms: i64, now: Monotonic) {
        self.meter(measured, now).throttle_times.record(THROTTLE_TIMES, throttle_ms as f64, now);
    }

    /// Iterates over user, client id, measurement and the mean throttle time of the last minute in
    /// milliseconds (0 if there was none).
    pub fn all(&mut self, now: Monotonic) -> impl Iterator<Item = (&str, &str, &mut M, f64)> {
        self.forget_unused(now);
        self.0.iter_mut().map(move |(measured, meter)| {
            let throttle_time = meter.throttle_times.mean(THROTTLE_TIMES, now).unwrap_or(0.0);
            (&*measured.user, &*measured.client_id, &mut meter.measure, throttle_time)
        })
    }

    fn meter(&mut self, (user, client_id): (&str, &str), now: Monotonic) -> &mut Meter<M> {
        let measured = Measured { user: user.into(), client_id: client_id.into() };
        if self.0.len() >= METERS_MAX && !self.0.contains_key(&measured) {
            self.make_room(now);
        }
        let new = || Meter { used: now, measure: M::default(), throttle_times: Samples::default() };
        let meter = self.0.entry(measured).or_insert_with(new);
        meter.used = now;
        meter
    }

    fn forget_unused(&mut self, now: Monotonic) {
        self.0.retain(|_, meter| now.0 - meter.used.0 < IDLE_EXPIRY_MS);
    }

    fn make_room(&mut self, now: Monotonic) {
        self.forget_unused(now);
        let mut used: Vec<i64> = self.0.values().map(|meter| meter.used.0).collect();
        let Some(excess) = (used.len() + EVICTION_BATCH).checked_sub(METERS_MAX + 1) else { return };
        let (_, last, _) = used.select_nth_unstable(excess);
        let (last, mut left) = (*last, excess + 1);
        self.0.retain(|_, meter| {
            let goes = left > 0 && meter.used.0 <= last;
            left -= usize::from(goes);
            !goes
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn idle_meter_expires_after_an_hour() {
        let mut meters = Meters::<u32>::default();
        *meters.of(("ann", ""), Monotonic(0)) = 7;
        meters.throttled(("bob", "x"), 40, Monotonic(5000));
        meters.throttled(("bob", "x"), 20, Monotonic(6000));
        let all = |meters: &mut Meters<u32>, now| {
            let mut all: Vec<_> = meters
                .all(Monotonic(now))
                .map(|(user, client_id, measure, time)| (format!("{user} {client_id}"), *measure, time))
                .collect();
            all.sort_by(|a, b| a.0.cmp(&b.0));
            all
        };
        assert_eq!(all(&mut meters, 7000), [("ann ".to_owned(), 7, 0.0), ("bob x".to_owned(), 0, 30.0)]);
        assert_eq!(all(&mut meters, 3_600_000), [("bob x".to_owned(), 0, 0.0)]);
    }

    #[test]
    fn clients_with_ever_new_names_are_not_all_remembered() {
        let mut meters = Meters::<usize>::default();
        for number in 0..3 * METERS_MAX {
            let now = Monotonic(i64::try_from(number / 100).unwrap());
            *meters.of(("", &format!("client-{number}")), now) = number;
            *meters.of(("ann", ""), now) += 1;
            assert!(meters.0.len() <= METERS_MAX);
        }
        assert_eq!(*meters.of(("ann", ""), Monotonic(1000)), 3 * METERS_MAX);
        assert_eq!(
            *meters.of(("", &format!("client-{}", 3 * METERS_MAX - 1)), Monotonic(1000)),
            3 * METERS_MAX - 1
        );
    }
}
