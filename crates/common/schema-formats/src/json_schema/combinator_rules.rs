//! Compatibility of `allOf`, `anyOf`, `oneOf`, lists of types, and `not`.

use std::collections::{HashMap, VecDeque};

use super::comparer::Comparer;
use super::shape::{Facet, View};

impl<'a> Comparer<'a> {
    /// Compares two subschemas of which at least one has several parts.
    pub(super) fn compare_combinators(&mut self, reader: View<'a>, writer: View<'a>) {
        let (r, w) = (reader.facet, writer.facet);
        let is_plain = |facet: Facet| !facet.is_union() && !facet.is_intersection();
        if w.is_intersection() && !r.is_union() {
            self.pair_parts(reader, writer, false);
        } else if r.is_union() && (r != Facet::OneOf || w == Facet::OneOf || is_plain(w)) {
            self.pair_parts(reader, writer, true);
        } else {
            self.refuse(
                "COMBINED_TYPE_CHANGED",
                reader,
                format_args!("the reader has {reader} where the writer has {writer}"),
                format_args!("keep the writer's form, or use an anyOf with a branch for each of its parts"),
            );
        }
    }

    /// Gives each branch of the writer (if `is_union`), or else each part of the reader, its own compatible partner.
    fn pair_parts(&mut self, reader: View<'a>, writer: View<'a>, is_union: bool) {
        let (readers, writers) = (self.simplified_parts(reader), self.simplified_parts(writer));
        let (seekers, partners) = if is_union { (&writers, &readers) } else { (&readers, &writers) };
        let pair = |seeker: usize, partner: usize| {
            if is_union { (readers[partner], writers[seeker]) } else { (readers[seeker], writers[partner]) }
        };
        let mut matching = Matching { seeker_of: vec![None; partners.len()], next: 0 };
        let mut unmatched = Vec::new();
        for seeker in 0..seekers.len() {
            let mut fits = |seeker, partner| {
                let (reader, writer) = pair(seeker, partner);
                self.charge(1).then(|| self.probe(reader, writer))
            };
            if !matching.add(seeker, &mut fits) {
                unmatched.push(seeker);
                if self.is_probing() || !self.charge(partners.len()) {
                    break;
                }
            }
        }
        for seeker in unmatched {
            self.refuse_unmatched(seekers[seeker], is_union);
            // A free partner of the same kind is probably the changed version. Its differences explain the refusal.
            let is_similar =
                |&it: &usize| matching.seeker_of[it].is_none() && partners[it].facet == seekers[seeker].facet;
            let mut candidates = (seeker..partners.len()).take(1).chain(0..partners.len());
            if let Some(partner) = candidates.find(is_similar) {
                let (reader, writer) = pair(seeker, partner);
                self.require(reader, writer);
            }
        }
        if !self.is_probing() {
            // The matched pairs may have warnings.
            for (partner, seeker) in matching.seeker_of.iter().enumerate() {
                if let Some((reader, writer)) = seeker.map(|seeker| pair(seeker, partner)) {
                    self.require(reader, writer);
                }
            }
        }
    }

    /// Returns a combinator's parts. Any other subschema is its own only part.
    fn simplified_parts(&mut self, view: View<'a>) -> Vec<View<'a>> {
        let parts = view.parts();
        self.charge(parts.len());
        if parts.is_empty() {
            vec![view]
        } else {
            parts.into_iter().map(|part| self.simplify(part)).collect()
        }
    }

    fn refuse_unmatched(&mut self, part: View<'a>, is_union: bool) {
        if is_union {
            self.refuse(
                "SUM_TYPE_NARROWED",
                part,
                format_args!(
                    "the reader has no branch of its own that reads this part of the writer ({part})"
                ),
                format_args!("keep a compatible branch in the reader for each of the writer's"),
            );
        } else {
            self.refuse(
                "PRODUCT_TYPE_EXTENDED",
                part,
                format_args!(
                    "the writer has no compatible counterpart to this constraint of the reader ({part})"
                ),
                format_args!("remove or loosen the reader's constraint"),
            );
        }
    }

    pub(super) fn compare_negations(&mut self, reader: View<'a>, writer: View<'a>) {
        let negated = |view: View<'a>| Some(view.at(view.node().applicators.as_ref()?.not?));
        let (Some(refused), Some(never_written)) = (negated(reader), negated(writer)) else { return };
        if !self.probe(never_written, refused) {
            self.refuse(
                "NOT_TYPE_EXTENDED",
                refused,
                format_args!("the reader's `not` excludes values that the writer's does not"),
                format_args!("exclude no more in the reader than in the writer"),
            );
        }
    }
}

/// A maximum bipartite matching, built with augmenting paths.
struct Matching {
    /// For each partner, the seeker that has it.
    seeker_of: Vec<Option<usize>>,
    /// The partner to try first. Branches usually keep their order, and then each needs one probe.
    next: usize,
}

impl Matching {
    /// Finds a partner for one more seeker, moving others if necessary. `fits` returns `None` to end the search.
    fn add(&mut self, seeker: usize, fits: &mut dyn FnMut(usize, usize) -> Option<bool>) -> bool {
        let count = self.seeker_of.len();
        // For each partner reached: the seeker that wants it, and the partner which that seeker would release.
        let mut wanted_by: HashMap<usize, (usize, Option<usize>)> = HashMap::new();
        let mut queue = VecDeque::from([(seeker, None)]);
        while let Some((seeker, released)) = queue.pop_front() {
            for partner in (self.next..count).chain(0..self.next) {
                let Some(is_fit) = fits(seeker, partner) else { return false };
                if !is_fit || wanted_by.contains_key(&partner) {
                    continue;
                }
                wanted_by.insert(partner, (seeker, released));
                if let Some(holder) = self.seeker_of[partner] {
                    queue.push_back((holder, Some(partner)));
                    continue;
                }
                self.next = partner + 1;
                let mut free = Some(partner);
                while let Some(partner) = free {
                    let (seeker, released) = wanted_by[&partner];
                    (self.seeker_of[partner], free) = (Some(seeker), released);
                }
                return true;
            }
        }
        false
    }
}
