//! Writes CSV (RFC 4180) that a spreadsheet does not run as formulas.

use crate::Value;

/// Appends one cell, quoted if necessary. Text that a spreadsheet would run as a formula gets a leading
/// apostrophe. Plain numbers such as `-1.5` do not.
pub fn write_cell(text: &str, out: &mut String) {
    let guard = if is_formula(text) { "'" } else { "" };
    // Some spreadsheets also split at semicolons and tabs, which would start a new cell.
    if text.contains([',', '"', '\n', '\r', ';', '\t']) {
        out.extend(["\"", guard, &text.replace('"', "\"\""), "\""]);
    } else {
        out.extend([guard, text]);
    }
}

/// Appends the cells and a line feed.
pub fn write_line<T: AsRef<str>>(cells: impl IntoIterator<Item = T>, out: &mut String) {
    for (index, cell) in cells.into_iter().enumerate() {
        if index > 0 {
            out.push(',');
        }
        write_cell(cell.as_ref(), out);
    }
    out.push('\n');
}

/// Appends a row of a query's result. Null is an empty cell.
pub fn write_values(values: &[Value<'_>], out: &mut String) {
    write_line(values.iter().map(|value| value.to_text().unwrap_or_default()), out);
}

fn is_formula(text: &str) -> bool {
    let is_number = |text: &str| {
        text.bytes().all(|byte| byte.is_ascii_digit() || b"+-.eE".contains(&byte))
            && text.parse::<f64>().is_ok()
    };
    let signs = ['=', '+', '-', '@', '＝', '＋', '－', '＠'];
    let is_active = text.starts_with(['\t', '\r', '\n']) || text.trim_start().starts_with(signs);
    is_active && text != "-" && !is_number(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn formulas_are_disarmed_and_numbers_are_not() {
        for (text, cell) in [
            ("plain", "plain"),
            ("-1.5e3", "-1.5e3"),
            ("+7", "+7"),
            ("-", "-"),
            ("=1+1", "'=1+1"),
            ("-1+1", "'-1+1"),
            ("-inf", "'-inf"),
            ("@SUM(A1)", "'@SUM(A1)"),
            ("  =A1", "'  =A1"),
            ("\t1", "\"'\t1\""),
            ("=F(\"a\",1)", "\"'=F(\"\"a\"\",1)\""),
            ("a;=1", "\"a;=1\""),
            ("a\nb", "\"a\nb\""),
        ] {
            let mut out = String::new();
            write_cell(text, &mut out);
            assert_eq!(out, cell);
        }
    }
}
