//! Names in a sentence, of which there may be thousands.

/// So many topics or partitions are named; of more it is said how many there are.
const NAMED_MAX: usize = 5;

pub(crate) fn named<T: AsRef<str>>(all: &[T]) -> String {
    let first: Vec<&str> = all.iter().take(NAMED_MAX).map(AsRef::as_ref).collect();
    let more = all.len() - first.len();
    let more = if more == 0 { String::new() } else { format!(" and {more} more") };
    format!("{}{more}", first.join(", "))
}
