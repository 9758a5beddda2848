//! Formats a result page by page, so that its size is not limited by memory. Pure: no I/O.

use std::collections::HashMap;
use std::fmt::Write as _;

use query::{Query, Row, Table, Value, csv};
use serde_json::json;

use super::grid::{Grid, cell};
use crate::ui::{Failure, Output, escape, is_harmless, yaml};

const JSON_START: &str = r#"{"command":"sql","items":["#;

pub(super) struct Printer {
    output: Output,
    /// Whether the result has no end, so that JSON and YAML have no envelope.
    is_endless: bool,
    is_terminal: bool,
    has_begun: bool,
    /// The columns of the table's or the CSV's heading.
    columns: Vec<String>,
    grid: Grid,
    has_omitted_fields: bool,
}

impl Printer {
    pub(super) fn new(output: Output, is_endless: bool, is_terminal: bool) -> Self {
        let grid = Grid::new(output == Output::Table && is_terminal);
        Self {
            output,
            is_endless,
            is_terminal,
            has_begun: false,
            columns: Vec::new(),
            grid,
            has_omitted_fields: false,
        }
    }

    pub(super) fn has_begun(&self) -> bool {
        self.has_begun
    }

    pub(super) fn has_omitted_fields(&self) -> bool {
        self.has_omitted_fields
    }

    /// Returns the text between two results.
    pub(super) fn separator(&self) -> &'static str {
        match self.output {
            Output::Json => "",
            Output::Yaml => "---\n",
            Output::Table | Output::Wide | Output::Csv | Output::Name => "\n",
        }
    }

    /// Formats a page. Also returns a failure for the first field that CSV has no column for.
    pub(super) fn rows(&mut self, query: &Query, rows: Vec<Row>) -> (String, Option<Failure>) {
        let (mut out, mut omission) = (String::new(), None);
        match self.output {
            Output::Json | Output::Yaml => {
                for row in rows {
                    // Each object has the fields of its own record.
                    match query.has_star().then(|| query.table(vec![row.clone()])) {
                        Some(table) => self.object(&table.columns, &table.rows.concat(), &mut out),
                        None => self.object(query.columns(), &row.cells, &mut out),
                    }
                }
            }
            Output::Name => {
                for row in rows {
                    out.extend([&*row.cells.first().map_or_default(cell), "\n"]);
                }
            }
            Output::Table | Output::Wide => {
                let table = query.table(rows);
                let has_heading = !self.has_begun || self.new_column(&table).is_some();
                if has_heading {
                    out.push_str(if self.has_begun { "\n" } else { "" });
                    self.columns.clone_from(&table.columns);
                }
                self.grid.write(has_heading.then_some(&self.columns), &self.arrange(table), &mut out);
            }
            Output::Csv => omission = self.csv(query.table(rows), &mut out),
        }
        self.has_begun = true;
        (self.safe(out), omission)
    }

    /// Ends the result. The printer can then start another.
    pub(super) fn end(&mut self, query: &Query, failures: &[Failure]) -> String {
        let (errors, ok) = (failures.iter().map(Failure::json).collect::<Vec<_>>(), failures.is_empty());
        let text = match (self.output, self.has_begun) {
            (Output::Json | Output::Yaml, _) if self.is_endless => String::new(),
            (Output::Json, has_begun) => {
                let start = if has_begun { "" } else { JSON_START };
                self.safe(format!("{start}],\"errors\":{},\"ok\":{ok}}}\n", json!(errors)))
            }
            (Output::Yaml, true) => yaml::text(&json!({ "errors": errors, "ok": ok })),
            (Output::Yaml, false) => {
                yaml::text(&json!({ "command": "sql", "items": [], "errors": errors, "ok": ok }))
            }
            (_, false) if !query.has_star() => self.rows(query, Vec::new()).0,
            _ => String::new(),
        };
        self.has_begun = false;
        text
    }

    fn object(&mut self, names: &[String], cells: &[Value<'_>], out: &mut String) {
        let is_json = self.output == Output::Json;
        out.push_str(match (is_json, self.is_endless, std::mem::replace(&mut self.has_begun, true)) {
            (true, true, _) => "",
            (true, false, false) => JSON_START,
            (true, false, true) => ",",
            (false, false, false) => "\"command\": \"sql\"\n\"items\":\n  - ",
            (false, ..) => "  - ",
        });
        // YAML's flow style is JSON.
        out.push('{');
        for (index, (name, value)) in names.iter().zip(cells).enumerate() {
            out.push_str(if index > 0 { "," } else { "" });
            Value::Text(name.into()).write_json(out);
            out.push_str(if is_json { ":" } else { ": " });
            value.write_json(out);
        }
        out.push_str(if is_json && !self.is_endless { "}" } else { "}\n" });
    }

    fn csv(&mut self, table: Table, out: &mut String) -> Option<Failure> {
        if !self.has_begun {
            self.columns.clone_from(&table.columns);
            csv::write_line(&self.columns, out);
        }
        let omission = self.new_column(&table).filter(|_| !self.has_omitted_fields).map(|name| {
            let message =
                format!("the field {name:?} is omitted, because it first occurs after the CSV heading");
            Failure::new("FIELD_OMITTED", message).with_hint("name the columns in place of *, or use -o json")
        });
        self.has_omitted_fields |= omission.is_some();
        self.arrange(table).iter().for_each(|cells| csv::write_values(cells, out));
        omission
    }

    fn new_column<'a>(&self, table: &'a Table) -> Option<&'a String> {
        table.columns.iter().find(|name| !self.columns.contains(name))
    }

    /// Puts the cells in the order of the heading.
    fn arrange(&self, table: Table) -> Vec<Vec<Value<'static>>> {
        if table.columns == self.columns {
            return table.rows;
        }
        let indexes: HashMap<&String, usize> = table.columns.iter().zip(0..).collect();
        let sources: Vec<Option<usize>> =
            self.columns.iter().map(|name| indexes.get(name).copied()).collect();
        let arrange = |mut cells: Vec<Value<'static>>| {
            let take = |source: &Option<usize>| {
                source.map_or(Value::Null, |at| std::mem::replace(&mut cells[at], Value::Null))
            };
            sources.iter().map(take).collect()
        };
        table.rows.into_iter().map(arrange).collect()
    }

    /// Escapes what a terminal would interpret. Programs get the exact text.
    fn safe(&self, text: String) -> String {
        if !self.is_terminal {
            return text;
        }
        let mut safe = String::with_capacity(text.len());
        for c in text.chars() {
            match self.output {
                _ if c == '\n' || is_harmless(c) => safe.push(c),
                Output::Json | Output::Yaml => _ = write!(safe, "\\u{:04x}", u32::from(c)),
                _ => safe.push_str(&escape(c.encode_utf8(&mut [0; 4]))),
            }
        }
        safe
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the output for pages of values, and whether a field was omitted.
    fn print(output: Output, is_terminal: bool, pages: &[&[&'static str]]) -> (String, bool) {
        let query = Query::parse("select * from t", 0).unwrap();
        let (mut printer, mut out) = (Printer::new(output, false, is_terminal), String::new());
        for page in pages {
            let rows = page.iter().map(|json| Row { cells: vec![Value::Json((*json).into())], record: None });
            out += &printer.rows(&query, rows.collect()).0;
        }
        (out + &printer.end(&query, &[]), printer.has_omitted_fields())
    }

    #[test]
    fn a_field_that_appears_late_is_never_dropped_silently() {
        let pages: &[&[&str]] =
            &[&[r#"{"b": 1, "a": "=x"}"#], &[r#"{"a": "y"}"#], &[r#"{"c": [1, 2], "b": -22}"#]];
        let table = "b  a\n1  =x\n-  y\n\nc        b\n[1,2]  -22\n";
        assert_eq!(print(Output::Table, false, pages), (table.to_owned(), false));
        assert_eq!(print(Output::Csv, false, pages), ("b,a\n1,'=x\n,y\n-22,\n".to_owned(), true));
        let items = r#"[{"b":1,"a":"=x"},{"a":"y"},{"c":[1,2],"b":-22}]"#;
        let json = format!("{{\"command\":\"sql\",\"items\":{items},\"errors\":[],\"ok\":true}}\n");
        assert_eq!(print(Output::Json, false, pages).0, json);
        assert_eq!(print(Output::Json, false, &[]).0, json.replace(items, "[]"));
        let yaml = "\"command\": \"sql\"\n\"items\":\n  - {\"a\": \"y\"}\n\"errors\": []\n\"ok\": true\n";
        assert_eq!(print(Output::Yaml, false, &pages[1..2]).0, yaml);
    }

    #[test]
    fn control_characters_never_reach_a_terminal() {
        for output in [Output::Table, Output::Wide, Output::Csv, Output::Name, Output::Json, Output::Yaml] {
            let (text, _) = print(output, true, &[&["{\"\\u001b[2J\": \"\\u001b[2J\u{9b}\u{202e}\"}"]]);
            assert!(text.contains("[2J") && text.chars().all(|c| c == '\n' || is_harmless(c)), "{text:?}");
        }
    }
}
