//! Formats rows of JSON objects as a table, CSV or a list of names.

use serde_json::Value;
use unicode_width::UnicodeWidthStr as _;

use super::escape;

/// A column heading and the item key whose values it shows.
#[derive(Clone, Copy, Debug)]
pub struct Column {
    head: &'static str,
    key: &'static str,
    is_wide: bool,
    /// Whether a table shows the value, a number of bytes, with a unit.
    is_size: bool,
}

impl Column {
    /// Makes this a column of sizes. Machine-readable output keeps the number of bytes.
    pub const fn of_bytes(self) -> Self {
        Self { is_size: true, ..self }
    }

    fn cell(&self, row: &Value) -> String {
        let value = row.get(self.key);
        value.and_then(Value::as_u64).filter(|_| self.is_size).map_or_else(|| cell(value), client::text::size)
    }
}

pub const fn col(head: &'static str, key: &'static str) -> Column {
    Column { head, key, is_wide: false, is_size: false }
}

/// Returns a column that is shown only with `-o wide` and in machine-readable output.
pub const fn wide(head: &'static str, key: &'static str) -> Column {
    Column { head, key, is_wide: true, is_size: false }
}

fn cell(value: Option<&Value>) -> String {
    match value {
        None | Some(Value::Null) => "-".to_owned(),
        Some(Value::String(text)) if text.is_empty() => "-".to_owned(),
        Some(Value::String(text)) => escape(text),
        Some(Value::Array(items)) if items.is_empty() => "-".to_owned(),
        Some(Value::Array(items)) => {
            let cells: Vec<String> = items.iter().map(|item| cell(Some(item))).collect();
            cells.join(",")
        }
        Some(Value::Number(number)) => match number.as_f64().filter(|_| number.is_f64()) {
            Some(number) if number.fract() == 0.0 => format!("{number:.0}"),
            Some(number) => format!("{number:.1}"),
            None => number.to_string(),
        },
        Some(other) => escape(&other.to_string()),
    }
}

/// Formats a table. Headings contain no spaces, so that `awk` can split them. Numbers are right-aligned.
pub fn table(columns: &[Column], rows: &[Value], is_wide: bool) -> String {
    let columns: Vec<&Column> = columns.iter().filter(|column| is_wide || !column.is_wide).collect();
    let mut lines: Vec<Vec<String>> = vec![columns.iter().map(|column| column.head.to_owned()).collect()];
    lines.extend(rows.iter().map(|row| columns.iter().map(|column| column.cell(row)).collect()));
    let width = |at: usize| lines.iter().map(|line| line[at].width()).max().unwrap_or(0);
    let widths: Vec<usize> = (0..columns.len()).map(width).collect();
    let is_number = |column: &&Column| {
        let mut cells = rows.iter().filter_map(|row| row.get(column.key)).filter(|cell| !cell.is_null());
        cells.all(Value::is_number)
    };
    let is_number: Vec<bool> = columns.iter().map(is_number).collect();
    let mut text = String::new();
    for line in &lines {
        let mut written = String::new();
        for (at, cell) in line.iter().enumerate() {
            let blanks = " ".repeat(widths[at] - cell.width());
            let (before, after) = if is_number[at] { (&*blanks, "") } else { ("", &*blanks) };
            written.push_str(&format!("{before}{cell}{after}  "));
        }
        text.push_str(written.trim_end());
        text.push('\n');
    }
    text
}

pub(super) fn csv(columns: &[Column], rows: &[Value]) -> String {
    let mut text = String::new();
    query::csv::write_line(columns.iter().map(|column| column.key), &mut text);
    for row in rows {
        let cells = columns.iter().map(|column| match row.get(column.key) {
            None | Some(Value::Null) => String::new(),
            value => cell(value),
        });
        query::csv::write_line(cells, &mut text);
    }
    text
}

/// Returns the values of the first column, one per line.
pub(super) fn names(columns: &[Column], rows: &[Value]) -> String {
    let key = columns.first().map_or("name", |column| column.key);
    rows.iter().filter_map(|row| row.get(key)).map(|name| format!("{}\n", cell(Some(name)))).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    const COLUMNS: &[Column] = &[col("TOPIC", "topic"), col("SIZE", "size"), wide("ISR", "isr")];

    #[test]
    fn names_stay_text_in_csv_and_wide_characters_align() {
        let rows = [json!({ "topic": "=1+1", "size": -5 }), json!({ "topic": "注文票", "size": 1 })];
        assert_eq!(csv(COLUMNS, &rows), "topic,size,isr\n'=1+1,-5,\n注文票,1,\n");
        assert_eq!(table(COLUMNS, &rows, false), "TOPIC   SIZE\n=1+1      -5\n注文票     1\n");
    }

    #[test]
    fn the_same_rows_are_a_table_csv_and_names() {
        let rows = [
            json!({ "topic": "a\u{1b}b", "size": 5, "isr": [1, 2] }),
            json!({ "topic": "long,name", "size": 1234, "isr": [] }),
        ];
        assert_eq!(table(COLUMNS, &rows, false), "TOPIC      SIZE\na\\u{1b}b      5\nlong,name  1234\n");
        assert_eq!(csv(COLUMNS, &rows), "topic,size,isr\na\\u{1b}b,5,\"1,2\"\n\"long,name\",1234,-\n");
        assert_eq!(names(COLUMNS, &rows), "a\\u{1b}b\nlong,name\n");
        assert!(table(COLUMNS, &rows, true).starts_with("TOPIC      SIZE  ISR\n"));
    }
}
