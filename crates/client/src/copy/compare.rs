//! Compares a stretch of a log with its copy. Pure.
//!
//! Each cluster compacts by itself, so either may lack records that the other has, and rewrite the batches of the rest.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::ops::Range;

use bytes::Bytes;
use model::{BatchHeader, Batches};

use super::batches::visit_records;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Comparison {
    /// Whether any record is in both.
    pub has_common: bool,
    /// The first offset at which both have a record, and the two differ.
    pub difference: Option<i64>,
    /// The first offset at which only one has a record.
    pub one_sided: Option<i64>,
}

/// Compares the records at `offsets`. Batches with the same offset and checksum are not decoded.
///
/// # Errors
/// Describes a batch that cannot be decoded.
pub fn compare(copy: &Bytes, original: &Bytes, offsets: &Range<i64>) -> Result<Comparison, String> {
    let marks = |batches: &[u8]| -> BTreeSet<Mark> {
        within(batches, offsets).map(|(header, _)| mark(&header)).collect()
    };
    let identical: BTreeSet<Mark> = marks(copy).intersection(&marks(original)).copied().collect();
    let (here, there) = (digests(copy, offsets, &identical)?, digests(original, offsets, &identical)?);
    let mut comparison = Comparison { has_common: !identical.is_empty(), ..Comparison::default() };
    for offset in here.keys().chain(there.keys()).collect::<BTreeSet<_>>() {
        match (here.get(offset), there.get(offset)) {
            (Some(here), Some(there)) if here == there => comparison.has_common = true,
            (Some(_), Some(_)) => _ = comparison.difference.get_or_insert(*offset),
            _ => _ = comparison.one_sided.get_or_insert(*offset),
        }
    }
    Ok(comparison)
}

/// A batch's base offset and checksum, which covers neither that offset nor the leader epoch.
type Mark = (i64, u32);

fn mark(header: &BatchHeader) -> Mark {
    (header.base_offset.0, header.crc)
}

/// Iterates over the batches that have records and overlap `offsets`.
fn within<'a>(
    batches: &'a [u8],
    offsets: &Range<i64>,
) -> impl Iterator<Item = (BatchHeader, &'a [u8])> + use<'a> {
    let Range { start, end } = *offsets;
    let batches = Batches::new(batches).map_while(Result::ok);
    batches
        .filter(move |(it, _)| it.records_count > 0 && it.next_offset().0 > start && it.base_offset.0 < end)
}

/// Returns a hash of each record that is not in one of the `skipped` batches.
fn digests(
    batches: &Bytes,
    offsets: &Range<i64>,
    skipped: &BTreeSet<Mark>,
) -> Result<BTreeMap<i64, u64>, String> {
    let mut digests = BTreeMap::new();
    for (header, batch) in within(batches, offsets).filter(|(header, _)| !skipped.contains(&mark(header))) {
        visit_records(&header, batch, |offset, timestamp, record| {
            let mut hasher = DefaultHasher::new();
            let kind = (header.attributes.is_control(), header.attributes.is_transactional());
            (kind, timestamp, record.key, record.value).hash(&mut hasher);
            record.headers.for_each(|header| header.hash(&mut hasher));
            digests.extend(offsets.contains(&offset).then(|| (offset, hasher.finish())));
        })?;
    }
    Ok(digests)
}

#[test]
fn records_are_compared_across_batch_boundaries_and_codecs() {
    use model::{BatchBuilder, Compression, Offset};

    let batch = |offset, codec, values: &[&str]| {
        let mut builder = BatchBuilder::new().with_base_offset(Offset(offset)).with_compression(codec, None);
        for value in values {
            builder.push(5, None, Some(value.as_bytes()), &[]);
        }
        builder.build()
    };
    let copy = batch(4, Compression::None, &["a", "b", "c"]);
    let outcome = |original: Bytes, offsets| {
        let Comparison { has_common, difference, one_sided } = compare(&copy, &original, &offsets).unwrap();
        (has_common, difference, one_sided)
    };
    assert_eq!(outcome(copy.clone(), 0..9), (true, None, None));
    assert_eq!(outcome(batch(5, Compression::Gzip, &["b", "c"]), 0..9), (true, None, Some(4)));
    assert_eq!(outcome(batch(4, Compression::None, &["a", "x", "y"]), 0..9), (true, Some(5), None));
    assert_eq!(outcome(batch(4, Compression::None, &["a", "x"]), 0..5), (true, None, None));
    assert_eq!(outcome(super::placeholder(4, 7).unwrap(), 0..9), (false, None, Some(4)));
}
