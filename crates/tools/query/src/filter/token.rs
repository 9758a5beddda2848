//! Splits an expression into tokens.

#[derive(Clone, Debug, PartialEq)]
pub(super) enum Token {
    Name(String),
    Text(String),
    /// A JSON number, as it was written.
    Number(String),
    /// Operators, brackets and dots.
    Symbol(&'static str),
}

/// Longer operators come first, so that they match before their prefixes.
const SYMBOLS: [&str; 14] = ["==", "!=", "<=", ">=", "&&", "||", "<", ">", "!", "(", ")", "[", "]", "."];

pub(super) fn tokens(text: &str) -> Result<Vec<Token>, String> {
    let mut tokens = Vec::new();
    let mut rest = text.trim_start();
    while let Some(first) = rest.chars().next() {
        let length = if let Some(sign) = SYMBOLS.iter().find(|sign| rest.starts_with(**sign)) {
            tokens.push(Token::Symbol(sign));
            sign.len()
        } else if first == '"' || first == '\'' {
            let (text, length) = quoted(rest, first)?;
            tokens.push(Token::Text(text));
            length
        } else if first.is_ascii_digit() || first == '-' {
            let after_index = tokens.last() == Some(&Token::Symbol("["));
            let belongs =
                |c: char| c.is_ascii_digit() || (!after_index && matches!(c, '.' | 'e' | 'E' | '-' | '+'));
            let end = rest.find(|c| !belongs(c)).unwrap_or(rest.len());
            values::json::checked(&rest[..end])
                .ok_or_else(|| format!("{:?} is not a number", &rest[..end]))?;
            tokens.push(Token::Number(rest[..end].to_owned()));
            end
        } else {
            let end = rest
                .find(|c: char| !(c.is_alphanumeric() || matches!(c, '_' | '-' | '$' | '@')))
                .unwrap_or(rest.len());
            if end == 0 {
                let sign = if first == '=' { " (use == to compare)" } else { "" };
                return Err(format!("unexpected character {first:?}{sign}"));
            }
            tokens.push(Token::Name(rest[..end].to_owned()));
            end
        };
        rest = rest[length..].trim_start();
    }
    Ok(tokens)
}

/// Returns the contents of a quoted string and its length in bytes, including the quotes.
fn quoted(rest: &str, quote: char) -> Result<(String, usize), String> {
    let mut text = String::new();
    let mut chars = rest.char_indices().skip(1);
    while let Some((at, c)) = chars.next() {
        match c {
            c if c == quote => return Ok((text, at + 1)),
            // Keep backslashes, which regular expressions need.
            '\\' => match chars.next() {
                Some((_, next)) if next == quote => text.push(next),
                Some((_, next)) => text.extend(['\\', next]),
                None => {}
            },
            c => text.push(c),
        }
    }
    Err(format!("unterminated string: missing closing {quote}"))
}
