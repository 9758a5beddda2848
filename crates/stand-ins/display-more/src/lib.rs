//! Formats options, results, lists and sets for openraft's log lines; see README.md for why this crate exists.

use std::collections::BTreeSet;
use std::fmt::{self, Display, Formatter};

/// Number of items that a list shows by default.
const ITEMS_SHOWN: usize = 5;

/// Displays an [`Option`].
#[derive(Clone, Copy, Debug)]
pub struct DisplayOption<'a, T>(&'a Option<T>);

pub trait DisplayOptionExt<T> {
    /// Shows the value, or `None`.
    fn display(&self) -> DisplayOption<'_, T>;
}

impl<T: Display> DisplayOptionExt<T> for Option<T> {
    fn display(&self) -> DisplayOption<'_, T> {
        DisplayOption(self)
    }
}

impl<T: Display> Display for DisplayOption<'_, T> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self.0 {
            Some(value) => value.fmt(f),
            None => f.write_str("None"),
        }
    }
}

/// Displays a [`Result`].
#[derive(Clone, Copy, Debug)]
pub struct DisplayResult<'a, T, E>(&'a Result<T, E>);

pub trait DisplayResultExt<T, E> {
    /// Shows `Ok(…)` or `Err(…)`.
    fn display(&self) -> DisplayResult<'_, T, E>;
}

impl<T: Display, E: Display> DisplayResultExt<T, E> for Result<T, E> {
    fn display(&self) -> DisplayResult<'_, T, E> {
        DisplayResult(self)
    }
}

impl<T: Display, E: Display> Display for DisplayResult<'_, T, E> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self.0 {
            Ok(value) => write!(f, "Ok({value})"),
            Err(error) => write!(f, "Err({error})"),
        }
    }
}

/// Displays a slice or a set.
#[derive(Clone, Copy, Debug)]
pub struct DisplayItems<I> {
    items: I,
    shown: usize,
    brackets: (char, char),
}

pub trait DisplaySliceExt<T> {
    /// Shows the first items and the last: `[1,2,3,4,..,9]`.
    fn display(&self) -> DisplayItems<std::slice::Iter<'_, T>> {
        self.display_n(ITEMS_SHOWN)
    }
    /// Shows at most `shown` items.
    fn display_n(&self, shown: usize) -> DisplayItems<std::slice::Iter<'_, T>>;
}

impl<T: Display> DisplaySliceExt<T> for [T] {
    fn display_n(&self, shown: usize) -> DisplayItems<std::slice::Iter<'_, T>> {
        DisplayItems { items: self.iter(), shown, brackets: ('[', ']') }
    }
}

pub trait DisplayBTreeSetExt<T> {
    /// Shows the first items and the last: `{1,2,3,4,..,9}`.
    fn display(&self) -> DisplayItems<std::collections::btree_set::Iter<'_, T>> {
        self.display_n(ITEMS_SHOWN)
    }
    /// Shows at most `shown` items.
    fn display_n(&self, shown: usize) -> DisplayItems<std::collections::btree_set::Iter<'_, T>>;
}

impl<T: Display> DisplayBTreeSetExt<T> for BTreeSet<T> {
    fn display_n(&self, shown: usize) -> DisplayItems<std::collections::btree_set::Iter<'_, T>> {
        DisplayItems { items: self.iter(), shown, brackets: ('{', '}') }
    }
}

impl<'a, T: Display + 'a, I: ExactSizeIterator<Item = &'a T> + Clone> Display for DisplayItems<I> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let count = self.items.len();
        write!(f, "{}", self.brackets.0)?;
        for (index, item) in self.items.clone().enumerate() {
            let left_out = if count > self.shown { self.shown.saturating_sub(1)..count - 1 } else { 0..0 };
            if index > 0 && (!left_out.contains(&index) || left_out.start == index) {
                f.write_str(",")?;
            }
            if left_out.start == index && !left_out.is_empty() {
                f.write_str("..")?;
            } else if !left_out.contains(&index) {
                item.fmt(f)?;
            }
        }
        write!(f, "{}", self.brackets.1)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::{
        DisplayBTreeSetExt as _, DisplayOptionExt as _, DisplayResultExt as _, DisplaySliceExt as _,
    };

    #[test]
    fn long_lists_show_where_they_begin_and_end() {
        assert_eq!([1, 2, 3, 4, 5].as_slice().display().to_string(), "[1,2,3,4,5]");
        assert_eq!([1, 2, 3, 4, 5, 6, 7].as_slice().display().to_string(), "[1,2,3,4,..,7]");
        assert_eq!([1, 2, 3].as_slice().display_n(1).to_string(), "[..,3]");
        assert_eq!(BTreeSet::from([2, 1]).display().to_string(), "{1,2}");
        assert_eq!(BTreeSet::<u8>::new().display().to_string(), "{}");
    }

    #[test]
    fn options_and_results_say_what_they_are() {
        assert_eq!(
            (Some(1).display().to_string(), None::<u8>.display().to_string()),
            ("1".into(), "None".into())
        );
        assert_eq!(Err::<u8, _>("late").display().to_string(), "Err(late)");
        assert_eq!(Ok::<_, u8>(1).display().to_string(), "Ok(1)");
    }
}
