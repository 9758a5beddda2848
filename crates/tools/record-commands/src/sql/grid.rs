//! Aligns the rows of a result that arrives in pages.

use query::Value;

use crate::ui::escape;

/// Width beyond which a cell does not widen its column.
const WIDTH_MAX: usize = 80;

pub(super) struct Grid {
    /// Whether longer cells are cut at [`WIDTH_MAX`].
    cuts: bool,
    /// Each column's width, and whether it has numbers, which are aligned to the right.
    columns: Vec<(usize, bool)>,
}

impl Grid {
    pub(super) fn new(cuts: bool) -> Self {
        Self { cuts, columns: Vec::new() }
    }

    /// Appends rows. A heading starts a new table. Columns only grow within a table.
    pub(super) fn write(&mut self, heading: Option<&Vec<String>>, rows: &[Vec<Value<'_>>], out: &mut String) {
        if let Some(names) = heading {
            let is_numeric = |at: usize| rows.iter().all(|row| row[at].is_number() || row[at] == Value::Null);
            self.columns = (0..names.len()).map(|at| (0, is_numeric(at))).collect();
        }
        let heading = heading.map(|names| names.iter().map(|name| escape(name)).collect());
        let lines: Vec<Vec<String>> =
            heading.into_iter().chain(rows.iter().map(|row| row.iter().map(cell).collect())).collect();
        for line in &lines {
            for ((width, _), text) in self.columns.iter_mut().zip(line) {
                *width = text.chars().take(WIDTH_MAX).count().max(*width);
            }
        }
        for line in lines {
            let mut blanks = 0;
            for ((width, is_numeric), mut text) in self.columns.iter().zip(line) {
                if self.cuts && text.chars().nth(WIDTH_MAX).is_some() {
                    text = text.chars().take(WIDTH_MAX - 1).chain(['…']).collect();
                }
                let padding = width.saturating_sub(text.chars().count());
                let (before, after) = if *is_numeric { (padding, 0) } else { (0, padding) };
                out.extend(std::iter::repeat_n(' ', blanks + before));
                out.push_str(&text);
                blanks = after + 2;
            }
            out.push('\n');
        }
    }
}

/// Formats a value for people.
pub(super) fn cell(value: &Value<'_>) -> String {
    match value {
        // Fifteen digits hide the rounding error of a sum such as 0.1 + 0.2.
        Value::Float(number) => format!("{:?}", format!("{number:.14e}").parse().unwrap_or(*number)),
        Value::Json(_) => {
            let mut json = String::new();
            value.write_json(&mut json);
            escape(&json)
        }
        _ => match value.to_text() {
            None => "-".to_owned(),
            Some(text) if text.is_empty() => "\"\"".to_owned(),
            Some(text) => escape(&text),
        },
    }
}
