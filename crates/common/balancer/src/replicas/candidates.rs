//! The positions in a list that have not been ruled out.

use std::ops::Range;

const WORD_BITS: usize = u64::BITS as usize;

/// A bit set. A search removes what it rejects, so all searches together reject each position once.
#[derive(Clone)]
pub(super) struct Candidates {
    words: Vec<u64>,
    /// A bit for each word that is not zero. The best sizes are used up first, so searches cross long gaps.
    occupied: Vec<u64>,
}

impl Candidates {
    /// Returns the positions of the `items` that `is_candidate` accepts.
    pub(super) fn among<T>(items: &[T], is_candidate: impl Fn(&T) -> bool) -> Self {
        let words = bits(items, is_candidate);
        Self { occupied: bits(&words, |word| *word != 0), words }
    }

    /// Returns the first position in `range` that `fits`.
    pub(super) fn first(&mut self, mut range: Range<usize>, fits: impl Fn(usize) -> bool) -> Option<usize> {
        while range.start < range.end {
            let at = range.start;
            match self.words[at / WORD_BITS] >> (at % WORD_BITS) {
                0 => range.start = first_bit(&self.occupied, at / WORD_BITS + 1)? * WORD_BITS,
                rest if rest & 1 == 0 => range.start += rest.trailing_zeros() as usize,
                _ if fits(at) => return Some(at),
                _ => self.remove(at),
            }
        }
        None
    }

    /// Returns the last position in `range` that `fits`.
    pub(super) fn last(&mut self, mut range: Range<usize>, fits: impl Fn(usize) -> bool) -> Option<usize> {
        while range.start < range.end {
            let at = range.end - 1;
            match self.words[at / WORD_BITS] << (WORD_BITS - 1 - at % WORD_BITS) {
                0 => {
                    range.end = (last_bit(&self.occupied, (at / WORD_BITS).checked_sub(1)?)? + 1) * WORD_BITS;
                }
                rest if rest.leading_zeros() > 0 => range.end -= rest.leading_zeros() as usize,
                _ if fits(at) => return Some(at),
                _ => self.remove(at),
            }
        }
        None
    }

    fn remove(&mut self, at: usize) {
        let word = at / WORD_BITS;
        self.words[word] &= !(1 << (at % WORD_BITS));
        if self.words[word] == 0 {
            self.occupied[word / WORD_BITS] &= !(1 << (word % WORD_BITS));
        }
    }
}

fn bits<T>(items: &[T], is_set: impl Fn(&T) -> bool) -> Vec<u64> {
    let word = |items: &[T]| items.iter().rev().fold(0, |word, it| (word << 1) | u64::from(is_set(it)));
    items.chunks(WORD_BITS).map(word).collect()
}

/// Returns the first set bit at or after `at`.
fn first_bit(words: &[u64], mut at: usize) -> Option<usize> {
    loop {
        match *words.get(at / WORD_BITS)? >> (at % WORD_BITS) {
            0 => at += WORD_BITS - at % WORD_BITS,
            rest => return Some(at + rest.trailing_zeros() as usize),
        }
    }
}

/// Returns the last set bit at or before `at`.
fn last_bit(words: &[u64], mut at: usize) -> Option<usize> {
    loop {
        match words[at / WORD_BITS] << (WORD_BITS - 1 - at % WORD_BITS) {
            0 => at = at.checked_sub(at % WORD_BITS + 1)?,
            rest => return Some(at - rest.leading_zeros() as usize),
        }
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
        let mut candidates = Candidates::among(&Vec::from_iter(0..300), |at| !(100..110).contains(at));
        for range in (0..300).rev().flat_map(|start| (start..=300).map(move |end| start..end)) {
            assert_eq!(candidates.last(range.clone(), fits), range.clone().rfind(is_fit));
            assert_eq!(candidates.first(range.clone(), fits), range.into_iter().find(is_fit));
        }
        assert_eq!(rejections.get(), 285);
    }

    #[test]
    fn searches_cross_long_gaps() {
        let fit = [5, 4095, 4096, 13_000];
        let mut candidates =
            Candidates::among(&Vec::from_iter(0..20_000), |at| at % 5 == 0 || fit.contains(at));
        for at in (0..20_000).step_by(61) {
            let fits = |at| fit.contains(&at);
            assert_eq!(candidates.first(at..20_000, fits), fit.into_iter().find(|it| *it >= at));
            assert_eq!(candidates.last(0..at, fits), fit.into_iter().rfind(|it| *it < at));
        }
    }
}
