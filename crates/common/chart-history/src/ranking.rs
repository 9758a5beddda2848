//! Chooses which topics or groups get one of a fixed number of series.

/// A candidate replaces a holder only if it scores this many times as much, so that similar ones do not take turns.
const MARGIN: f32 = 2.0;

/// Returns the candidates that get a series, each with the holder that loses its own, if no series is free.
pub(crate) fn admit<K>(
    mut candidates: Vec<(K, f32)>,
    mut holders: Vec<(K, f32)>,
    series_max: usize,
) -> Vec<(K, Option<K>)> {
    candidates.sort_by(|a, b| b.1.total_cmp(&a.1));
    holders.sort_by(|a, b| a.1.total_cmp(&b.1));
    let (free, mut candidates) = (series_max.saturating_sub(holders.len()), candidates.into_iter());
    let mut admitted: Vec<_> = candidates.by_ref().take(free).map(|(key, _)| (key, None)).collect();
    let winners = candidates.zip(holders).take_while(|(candidate, holder)| candidate.1 > MARGIN * holder.1);
    admitted.extend(winners.map(|(candidate, holder)| (candidate.0, Some(holder.0))));
    admitted
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn free_series_go_to_the_best_and_a_holder_yields_only_to_a_much_better_one() {
        let candidates = vec![('c', 7.0), ('a', 100.0), ('b', 9.0)];
        assert_eq!(admit(candidates, vec![('y', 4.0), ('x', 3.0)], 3), [('a', None), ('b', Some('x'))]);
    }
}
