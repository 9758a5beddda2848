//! The usage page in joptsimple's layout: two columns within 80 characters.

use super::{Argument, HELP, Kind, Opt, VERSION, line};

const WIDTH: usize = 80;
const GAP: usize = 2;
const INDENT: &str = "  ";

/// Formats the usage page. Every line ends with a newline.
pub(crate) fn page(declared: &[Opt]) -> String {
    let mut options: Vec<&Opt> = declared.iter().chain(&[HELP, VERSION]).collect();
    options.sort_by_key(|option| option.name);
    let mut rows = vec![
        ("Option".to_owned(), "Description".to_owned()),
        ("------".to_owned(), "-----------".to_owned()),
    ];
    rows.extend(options.into_iter().map(|option| (left(option), right(option))));
    let (left, right) = widths(&rows);
    let mut lines = Vec::new();
    for (option, description) in &rows {
        let (options, descriptions) = (pieces(option, left), pieces(description, right));
        for index in 0..options.len().max(descriptions.len()) {
            let piece = |pieces: &[String]| pieces.get(index).cloned().unwrap_or_default();
            lines.push((piece(&options), piece(&descriptions)));
        }
    }
    let (left, right) = widths(&lines);
    lines.iter().map(|(option, text)| format!("{option:left$}{:GAP$}{text:right$}\n", "")).collect()
}

fn left(option: &Opt) -> String {
    let [open, close] = match option.argument {
        Argument::None => return format!("--{}", option.name),
        Argument::Optional => ['[', ']'],
        Argument::Required => ['<', '>'],
    };
    let kind = match option.kind {
        Kind::Text => "String",
        Kind::Integer => "Integer",
        Kind::Long => "Long",
        Kind::OneOf(_, pattern) => pattern,
    };
    let colon = if option.argument_name.is_empty() { "" } else { ": " };
    format!("--{} {open}{kind}{colon}{}{close}", option.name, option.argument_name)
}

fn right(option: &Opt) -> String {
    match option.default {
        Some(default) => format!("{} (default: {default})", option.help).trim().to_owned(),
        None => option.help.to_owned(),
    }
}

fn widths(rows: &[(String, String)]) -> (usize, usize) {
    let widest = |of: fn(&(String, String)) -> &String| rows.iter().map(|row| of(row).len()).max();
    let left = widest(|row| &row.0).unwrap_or(0).min((WIDTH - GAP) / 2);
    (left, widest(|row| &row.1).unwrap_or(0).min(WIDTH - GAP - left))
}

/// Wraps `text` at `width` characters and indents continuation lines.
fn pieces(text: &str, width: usize) -> Vec<String> {
    let mut pieces = Vec::new();
    for line in text.trim_matches(|character| character <= ' ').split('\n') {
        let mut piece = String::new();
        for word in line::words(line) {
            if piece.len() + word.len() > width {
                pieces.push(piece.trim_end().to_owned());
                INDENT.clone_into(&mut piece);
            }
            piece.push_str(word);
        }
        if !piece.is_empty() {
            pieces.push(piece);
        }
    }
    pieces
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Formats everything on an option's row except its prose: name, argument, default and listed values.
    fn signature(option: &Opt) -> String {
        let default = option.default.map_or_default(|value| format!(" (default: {value})"));
        let mut lines = vec![format!("{}{default}", left(option))];
        lines.extend(option.help.lines().filter(|line| line.starts_with('\t')).map(str::to_owned));
        lines.join("\n") + "\n"
    }

    /// `testdata/usage` holds the usage pages of Apache Kafka's tools, reduced to these signatures.
    #[test]
    fn options_match_apache_kafka() {
        for tool in crate::TOOLS.into_iter().filter(|tool| !tool.options.is_empty()) {
            let path = format!("{}/testdata/usage/{}.txt", env!("CARGO_MANIFEST_DIR"), tool.name);
            let mut options: Vec<&Opt> = tool.options.iter().chain(&[HELP, VERSION]).collect();
            options.sort_by_key(|option| option.name);
            let actual: String = options.into_iter().map(signature).collect();
            assert_eq!(actual, std::fs::read_to_string(path).unwrap(), "{}", tool.name);
        }
    }

    #[test]
    fn page_has_two_sorted_and_wrapped_columns() {
        let help = "The topic to read. This description is long enough to wrap.";
        let text = page(&[Opt::with_argument("topic", "name", help).or("a")]);
        let lines: Vec<&str> = text.lines().map(str::trim_end).collect();
        let expected = [
            "Option                  Description",
            "------                  -----------",
            "--help                  Print this help.",
            "--topic <String: name>  The topic to read. This description is long enough to",
            "                          wrap. (default: a)",
            "--version               Print the emulated Kafka version.",
        ];
        assert_eq!(lines, expected);
    }
}
