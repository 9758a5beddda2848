//! The positions in a list that have not been ruled out.

use std::ops::Range;

const WORD_BITS: usize = u64::BITS as usize;

/// A bit set. A search removes what it rejects, so all searches together reject each position once.
pub(super) struct Candidates(Vec<u64>);

impl Candidates {
    pub(super) fn all(len: usize) -> Self {
        Self(vec![u64::MAX; len.div_ceil(WORD_BITS)])
    }

    /// Returns the first position in `range` that `fits`.
    pub(super) fn first(&mut self, mut range: Range<usize>, fits: impl Fn(usize) -> bool) -> Option<usize> {
        while !range.is_empty() {
            let at = range.start;
            match self.0[at / WORD_BITS] >> (at % WORD_BITS) {
                0 => range.start = (at + 1).next_multiple_of(WORD_BITS),
                rest if rest & 1 == 0 => range.start += rest.trailing_zeros() as usize,
                _ if fits(at) => return Some(at),
                _ => self.remove(at),
            }
        }
        None
    }

    /// Returns the last position in `range` that `fits`.
    pub(super) fn last(&mut self, mut range: Range<usize>, fits: impl Fn(usize) -> bool) -> Option<usize> {
        while !range.is_empty() {
            let at = range.end - 1;
            match self.0[at / WORD_BITS] << (WORD_BITS - 1 - at % WORD_BITS) {
                0 => range.end = at - at % WORD_BITS,
                rest if rest.leading_zeros() > 0 => range.end -= rest.leading_zeros() as usize,
                _ if fits(at) => return Some(at),
                _ => self.remove(at),
            }
        }
        None
    }

    fn remove(&mut self, at: usize) {
        self.0[at / WORD_BITS] &= !(1 << (at % WORD_BITS));
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;

    #[test]
    fn searches_agree_with_a_linear_scan_and_reject_each_position_once() {
        let is_fit = |at: &usize| [0, 63, 64, 200, 299].contains(at);
        let rejections = Cell::new(0);
        let fits = |at| {
            rejections.set(rejections.get() + usize::from(!is_fit(&at)));
            is_fit(&at)
        };
        let mut candidates = Candidates::all(300);
        for range in (0..300).rev().flat_map(|start| (start..=300).map(move |end| start..end)) {
            assert_eq!(candidates.last(range.clone(), fits), range.clone().rfind(is_fit));
            assert_eq!(candidates.first(range.clone(), fits), range.clone().find(is_fit));
        }
        assert_eq!(rejections.get(), 295);
    }
}
