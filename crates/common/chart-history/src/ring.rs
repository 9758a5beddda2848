//! A bounded series of values by time slot.

use std::collections::VecDeque;

use model::clamp;

/// The newest values, in time order. Slots without a value take no memory.
#[derive(Debug)]
pub(crate) struct Ring<T> {
    step_ms: i64,
    len_max: usize,
    /// Each value with its slot's number, counted from the epoch.
    entries: VecDeque<(u32, T)>,
}

impl<T: Default> Ring<T> {
    /// Creates a ring that covers `span_ms` before its newest slot, even if every slot has a value.
    pub(crate) fn new(step_ms: i64, span_ms: i64) -> Self {
        let len_max = clamp::limit(span_ms / step_ms) + 1;
        Self { step_ms, len_max, entries: VecDeque::new() }
    }

    /// Returns the value of the slot that contains `time_ms`. Drops later slots, which exist if the clock was set back.
    pub(crate) fn at(&mut self, time_ms: i64) -> &mut T {
        let slot = self.slot(time_ms);
        while self.entries.back().is_some_and(|(newest, _)| *newest > slot) {
            self.entries.pop_back();
        }
        if self.entries.back().is_none_or(|(newest, _)| *newest < slot) {
            let len = self.entries.len();
            if len == self.len_max {
                self.entries.pop_front();
            } else if len == self.entries.capacity() {
                self.entries.reserve_exact(len.max(4).min(self.len_max - len));
            }
            self.entries.push_back((slot, T::default()));
        }
        let newest = self.entries.len() - 1;
        &mut self.entries[newest].1
    }

    /// Returns the newest value whose slot starts at or before `time_ms`, with that start.
    pub(crate) fn latest_at(&self, time_ms: i64) -> Option<(i64, &T)> {
        let wanted = self.slot(time_ms);
        let index = self.entries.partition_point(|(slot, _)| *slot <= wanted).checked_sub(1)?;
        self.entries.get(index).map(|(slot, value)| (i64::from(*slot) * self.step_ms, value))
    }

    /// Returns the values, oldest first, with the start of their slots.
    pub(crate) fn iter(&self) -> impl DoubleEndedIterator<Item = (i64, &T)> {
        self.entries.iter().map(|(slot, value)| (i64::from(*slot) * self.step_ms, value))
    }

    pub(crate) fn remove_newest(&mut self) {
        self.entries.pop_back();
    }

    fn slot(&self, time_ms: i64) -> u32 {
        u32::try_from(time_ms.max(0) / self.step_ms).unwrap_or(u32::MAX)
    }

    #[cfg(test)]
    pub(crate) fn heap_bytes(&self) -> usize {
        self.entries.capacity() * size_of::<(u32, T)>()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ring_keeps_the_newest_slots_and_follows_a_clock_that_is_set_back() {
        let mut ring = Ring::<u32>::new(10, 20);
        for time_ms in [0, 10, 20, 25, 50] {
            *ring.at(time_ms) += 1;
        }
        assert_eq!(ring.iter().collect::<Vec<_>>(), [(10, &1), (20, &2), (50, &1)]);
        assert_eq!((ring.latest_at(49), ring.latest_at(9)), (Some((20, &2)), None));
        *ring.at(15) += 1;
        assert_eq!(ring.iter().collect::<Vec<_>>(), [(10, &2)]);
    }
}
