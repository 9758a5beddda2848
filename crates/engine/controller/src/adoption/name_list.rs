//! Formats a list of names, possibly thousands, for a message.

/// Maximum number of topics or partitions named. The rest are only counted.
const NAMED_MAX: usize = 5;

pub(crate) fn named<T: AsRef<str>>(all: &[T]) -> String {
    let first: Vec<&str> = all.iter().take(NAMED_MAX).map(AsRef::as_ref).collect();
    let more = all.len() - first.len();
    let more = if more == 0 { String::new() } else { format!(" and {more} more") };
    format!("{}{more}", first.join(", "))
}
