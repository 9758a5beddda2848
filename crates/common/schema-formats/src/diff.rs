//! Line-by-line differences between two schemas, for people to read.
//!
//! [`layout`] each schema, compare the results with [`lines`], and show all lines or only the [`hunks`]. Nothing
//! here parses a schema, so it also works for an adopted schema that we cannot parse.

use similar::{Algorithm, DiffOp, DiffTag};

use crate::source::Format;

/// A text whose layout would be larger is left as it is. Indentation grows with the square of the nesting depth.
const LAYOUT_BYTES_MAX: usize = 8 << 20;
/// Limit on the lines of both sides between the first and the last change. Beyond it, they are shown as one
/// replacement, which bounds the time of the search.
const COMPARED_LINES_MAX: usize = 20_000;

/// One line of a diff.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Line<'a> {
    pub change: Change,
    /// The line's number in the old text, from 1. For an added line, that of the next old line.
    pub old_number: usize,
    /// The line's number in the new text, from 1. For a removed line, that of the next new line.
    pub new_number: usize,
    /// The text without its line ending. It may contain control characters.
    pub text: &'a str,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Change {
    Same,
    Removed,
    Added,
}

impl Change {
    /// Returns the character that starts the line in a unified diff.
    #[must_use]
    pub fn marker(self) -> char {
        match self {
            Self::Same => ' ',
            Self::Removed => '-',
            Self::Added => '+',
        }
    }
}

/// Returns a schema's text with one member per line and a final line feed. Members keep their order, and numbers
/// their digits. Registries store Protobuf in this form already.
#[must_use]
pub fn layout(format: Format, text: &str) -> String {
    let indented = match format {
        Format::Avro | Format::Json => indent_json(text),
        Format::Protobuf => None,
    };
    indented.unwrap_or_else(|| text.trim_end().lines().flat_map(|line| [line.trim_end(), "\n"]).collect())
}

/// Returns `None` if the brackets or quotes are unbalanced, or the result is too large.
fn indent_json(text: &str) -> Option<String> {
    let mut out = String::new();
    let mut depth = 0_usize;
    let new_line = |out: &mut String, depth: usize| {
        out.push('\n');
        out.extend(std::iter::repeat_n("  ", depth));
    };
    let is_blank = |c: &char| c.is_ascii_whitespace();
    let mut rest = text.chars().peekable();
    while let Some(c) = rest.next() {
        match c {
            '"' => {
                out.push(c);
                copy_string(&mut rest, &mut out)?;
            }
            '{' | '[' => {
                out.push(c);
                while rest.next_if(is_blank).is_some() {}
                if let Some(end) = rest.next_if(|next| matches!(next, '}' | ']')) {
                    out.push(end);
                } else {
                    depth += 1;
                    new_line(&mut out, depth);
                }
            }
            '}' | ']' => {
                depth = depth.checked_sub(1)?;
                new_line(&mut out, depth);
                out.push(c);
            }
            ',' => {
                out.push(c);
                new_line(&mut out, depth);
            }
            ':' => out.push_str(": "),
            _ if is_blank(&c) => {}
            _ => out.push(c),
        }
        if out.len() > LAYOUT_BYTES_MAX {
            return None;
        }
    }
    out.push('\n');
    (depth == 0).then_some(out)
}

/// Copies the rest of a JSON string, including its closing quote.
fn copy_string(rest: &mut impl Iterator<Item = char>, out: &mut String) -> Option<()> {
    loop {
        let c = rest.next()?;
        out.push(c);
        match c {
            '"' => return Some(()),
            '\\' => out.push(rest.next()?),
            _ => {}
        }
    }
}

/// Compares two results of [`layout`] and returns all their lines. A line that only gained or lost a final comma,
/// because a member was added or removed after it, counts as unchanged.
#[must_use]
pub fn lines<'a>(old: &'a str, new: &'a str) -> Vec<Line<'a>> {
    let (old, new): (Vec<&str>, Vec<&str>) = (old.lines().collect(), new.lines().collect());
    let keys = |lines: &[&'a str]| -> Vec<&'a str> {
        lines.iter().map(|line| line.strip_suffix(',').unwrap_or(line)).collect()
    };
    let mut lines = Vec::new();
    let (mut old_at, mut new_at) = (0, 0);
    let mut push = |change: Change, count: usize| {
        for _ in 0..count {
            let text = if change == Change::Removed { old[old_at] } else { new[new_at] };
            lines.push(Line { change, old_number: old_at + 1, new_number: new_at + 1, text });
            old_at += usize::from(change != Change::Added);
            new_at += usize::from(change != Change::Removed);
        }
    };
    for operation in operations(&keys(&old), &keys(&new)) {
        let (tag, old_range, new_range) = operation.as_tag_tuple();
        if tag == DiffTag::Equal {
            push(Change::Same, new_range.len());
        } else {
            push(Change::Removed, old_range.len());
            push(Change::Added, new_range.len());
        }
    }
    lines
}

fn operations(old: &[&str], new: &[&str]) -> Vec<DiffOp> {
    let head = old.iter().zip(new).take_while(|(old, new)| old == new).count();
    let from_end = old[head..].iter().rev().zip(new[head..].iter().rev());
    let tail = from_end.take_while(|(old, new)| old == new).count();
    let (old_len, new_len) = (old.len() - head - tail, new.len() - head - tail);
    if old_len + new_len <= COMPARED_LINES_MAX {
        return similar::capture_diff_slices(Algorithm::Myers, old, new);
    }
    vec![
        DiffOp::Equal { old_index: 0, new_index: 0, len: head },
        DiffOp::Replace { old_index: head, old_len, new_index: head, new_len },
        DiffOp::Equal { old_index: head + old_len, new_index: head + new_len, len: tail },
    ]
}

/// Returns the runs of changed lines, each with up to `context` unchanged lines on both sides. The result is empty
/// if nothing changed.
#[must_use]
pub fn hunks<'a, 'b>(lines: &'b [Line<'a>], context: usize) -> Vec<&'b [Line<'a>]> {
    let mut ranges: Vec<std::ops::Range<usize>> = Vec::new();
    for (at, _) in lines.iter().enumerate().filter(|(_, line)| line.change != Change::Same) {
        let (start, end) = (at.saturating_sub(context), (at + 1).saturating_add(context).min(lines.len()));
        match ranges.last_mut() {
            Some(last) if start <= last.end => last.end = end,
            _ => ranges.push(start..end),
        }
    }
    ranges.into_iter().map(|range| &lines[range]).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn changed(old: &str, new: &str) -> Vec<String> {
        let lines = lines(old, new).into_iter().filter(|line| line.change != Change::Same);
        lines.map(|line| format!("{}{}", line.change.marker(), line.text.trim())).collect()
    }

    #[test]
    fn json_gets_one_member_per_line_and_keeps_its_spelling() {
        let text = r#"{"z" : 1.50,"a":[ ],"doc":"a, {b}: \"c\\","e":[1E+2,{}]}"#;
        let expected = "{\n  \"z\": 1.50,\n  \"a\": [],\n  \"doc\": \"a, {b}: \\\"c\\\\\",\n  \"e\": [\n    1E+2,\n    {}\n  ]\n}\n";
        assert_eq!(layout(Format::Json, text), expected);
        assert_eq!(layout(Format::Json, expected), expected);
        assert_eq!(layout(Format::Avro, "\"int\""), "\"int\"\n");
    }

    #[test]
    fn other_text_keeps_its_lines() {
        assert_eq!(layout(Format::Protobuf, "message A { \r\n}\r\n\r\n"), "message A {\n}\n");
        for broken in ["{\"a\":1", "}{", "[\"a]", &"[".repeat(100_000)] {
            assert_eq!(layout(Format::Avro, broken), format!("{broken}\n"));
        }
    }

    #[test]
    fn appended_member_does_not_change_the_line_before_it() {
        let [old, new] = [r#"{"a":1}"#, r#"{"a":1,"b":2}"#].map(|text| layout(Format::Json, text));
        assert_eq!(changed(&old, &new), ["+\"b\": 2"]);
        assert_eq!(changed(&new, &old), ["-\"b\": 2"]);
        assert!(hunks(&lines(&old, &old), 3).is_empty() && lines("", "").is_empty());
    }

    #[test]
    fn hunks_have_context_and_merge_when_they_touch() {
        let lines = lines("a\nb\nc\nd\ne\nf\ng\n", "A\nb\nc\nd\ne\ng\n");
        let spans = |context| -> Vec<_> {
            let hunks = hunks(&lines, context).into_iter();
            hunks.map(|hunk| (hunk[0].old_number, hunk[0].new_number, hunk.len())).collect()
        };
        assert_eq!(spans(1), [(1, 1, 3), (5, 5, 3)]);
        assert_eq!(spans(2), [(1, 1, 8)]);
        assert_eq!(spans(usize::MAX), [(1, 1, 8)]);
    }

    #[test]
    fn too_many_lines_are_shown_as_one_replacement() {
        let middle = "same\n".repeat(COMPARED_LINES_MAX / 2);
        let [old, new] = ["a", "b"].map(|edge| format!("head\n{edge}\n{middle}{edge}\ntail\n"));
        assert_eq!(changed(&old, &new).len(), COMPARED_LINES_MAX + 4);
        assert_eq!(changed(&format!("{old}{old}"), &format!("{old}x\n{old}")), ["+x"]);
    }
}
