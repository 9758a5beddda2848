//! Checks the field names of a filter or statement against the records, because a topic has no list of columns.

use std::sync::OnceLock;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicUsize};

use values::json;

use super::Budget;
use super::paths::{self, Path, Paths, Step};

/// Number of records in which a similar name is sought for a missing field.
const SAMPLES_MAX: usize = 32;
/// Length beyond which names are not compared, which takes quadratic time.
const NAME_BYTES_MAX: usize = 100;

/// What the records of a search have shown about each path. A search may read several partitions at once.
#[derive(Debug)]
pub(crate) struct Names(Vec<Name>);

#[derive(Debug, Default)]
struct Name {
    is_found: AtomicBool,
    /// Number of records that could have had the field, and did not.
    misses: AtomicUsize,
    similar: OnceLock<String>,
}

impl Names {
    pub(crate) fn new(paths: &Paths) -> Self {
        Self(paths.0.iter().map(|_| Name::default()).collect())
    }

    /// Notes whether the JSON text that `source` returns has the path with this index.
    pub(super) fn note<'j>(
        &self,
        index: usize,
        is_found: bool,
        steps: &[Step],
        source: impl FnOnce() -> Option<&'j str>,
    ) {
        let name = &self.0[index];
        if is_found {
            name.is_found.store(true, Relaxed);
        } else if name.misses.fetch_add(1, Relaxed) < SAMPLES_MAX
            && name.similar.get().is_none()
            && let Some(similar) = source().and_then(|json| similar(json, steps))
        {
            name.similar.get_or_init(|| similar);
        }
    }

    pub(crate) fn is_found(&self, index: usize) -> bool {
        self.0[index].is_found.load(Relaxed)
    }

    /// Returns the paths that records have lacked and none has had, each with its index and a similar name.
    pub(crate) fn unknown<'a>(
        &'a self,
        paths: &'a Paths,
    ) -> impl Iterator<Item = (usize, &'a Path, Option<&'a str>)> {
        let is_unknown = |(_, (path, name)): &(usize, (&Path, &Name))| {
            // An array may be shorter than the index.
            !name.is_found.load(Relaxed)
                && name.misses.load(Relaxed) > 0
                && matches!(path.steps.last(), Some(Step::Field(_)))
        };
        let unknown = paths.0.iter().zip(&self.0).enumerate().filter(is_unknown);
        unknown.map(|(index, (path, name))| (index, path, name.similar.get().map(String::as_str)))
    }
}

/// Returns the name that is nearest to the first one of the steps that the JSON text lacks.
fn similar(mut json: &str, steps: &[Step]) -> Option<String> {
    for step in steps {
        if let Some(inner) = paths::find_text(json, std::slice::from_ref(step), &Budget::unlimited()) {
            json = inner;
            continue;
        }
        let Step::Field(wanted) = step else { return None };
        let wanted = Some(wanted.to_lowercase()).filter(|it| it.len() <= NAME_BYTES_MAX)?;
        let mut distance_end = wanted.len() / 3 + 1;
        let mut nearest = None;
        json::for_each_field(json, |name, _| {
            if name.len().abs_diff(wanted.len()) < distance_end {
                let distance = strsim::osa_distance(&wanted, &name.to_lowercase());
                if distance < distance_end {
                    distance_end = distance;
                    nearest = Some(name.to_owned());
                }
            }
        });
        return nearest;
    }
    None
}
