//! The tokens of `.proto` text, and the limits that are checked before `protox` parses it.

use crate::error::SchemaError;
use crate::source::Strictness;

/// Maximum number of tokens in a new file. `protox` allocates several source locations for each.
const TOKENS_MAX: usize = 250_000;
/// Maximum length of a dotted name. `protox` copies an `extend` block's name for each of its fields.
const WORD_BYTES_MAX: usize = 1024;
/// Maximum number of ranges in an `extensions` statement with options. `protox` copies the options for each range.
const RANGES_WITH_OPTIONS_MAX: usize = 8;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Token<'a> {
    /// A name with its dots, or an unsigned number.
    Word(&'a str),
    /// The content of a string, still escaped.
    Quoted(&'a str),
    Symbol(char),
}

/// An iterator over the tokens of a text. It accepts any input; `protox` reports syntax errors.
#[derive(Clone, Debug)]
pub(super) struct Lexer<'a>(pub(super) &'a str);

impl<'a> Iterator for Lexer<'a> {
    type Item = Token<'a>;

    fn next(&mut self) -> Option<Token<'a>> {
        self.skip_comments();
        let first = self.0.chars().next()?;
        if first == '"' || first == '\'' {
            return Some(Token::Quoted(self.quoted(first)));
        }
        let length = word_length(self.0);
        let (word, rest) = self.0.split_at(length.max(first.len_utf8()));
        self.0 = rest;
        Some(if length == 0 { Token::Symbol(first) } else { Token::Word(word) })
    }
}

impl<'a> Lexer<'a> {
    pub(super) fn peek(&self) -> Option<Token<'a>> {
        self.clone().next()
    }

    /// Consumes the next token if it is `symbol`.
    pub(super) fn take_symbol(&mut self, symbol: char) -> bool {
        self.peek() == Some(Token::Symbol(symbol)) && self.next().is_some()
    }

    fn skip_comments(&mut self) {
        loop {
            self.0 = self.0.trim_start();
            let (comment, end) = match self.0.strip_prefix("/*") {
                Some(comment) => (comment, "*/"),
                None if self.0.starts_with("//") || self.0.starts_with('#') => (self.0, "\n"),
                None => return,
            };
            self.0 = comment.split_once(end).map_or("", |(_, rest)| rest);
        }
    }

    fn quoted(&mut self, quote: char) -> &'a str {
        let content = &self.0[1..];
        let mut escaped = false;
        let end = content.find(|character| {
            let ends = character == '\n' || (character == quote && !escaped);
            escaped = character == '\\' && !escaped;
            ends
        });
        self.0 = end.map_or("", |end| &content[end + 1..]);
        &content[..end.unwrap_or(content.len())]
    }
}

fn word_length(text: &str) -> usize {
    let is_decimal = matches!(text.as_bytes(), [b'0'..=b'9', ..] | [b'.', b'0'..=b'9', ..])
        && !matches!(text.as_bytes(), [b'0', b'x' | b'X', ..]);
    let mut previous = 0;
    let is_part = |byte: &u8| {
        let is_exponent_sign = is_decimal && matches!((previous, byte), (b'e' | b'E', b'+' | b'-'));
        previous = *byte;
        byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'.') || is_exponent_sign
    };
    text.bytes().take_while(is_part).count()
}

/// Refuses a text for which `protox` would need too much time or memory.
pub(super) fn check_limits(text: &str, strictness: Strictness) -> Result<(), SchemaError> {
    // The normalized text of an accepted schema can have more tokens than the original.
    let tokens_max = if strictness == Strictness::New { TOKENS_MAX } else { 2 * TOKENS_MAX };
    let mut word_bytes = 0;
    let mut after_dot = false;
    let mut ranges = None;
    for (count, token) in Lexer(text).enumerate() {
        if count == tokens_max {
            return Err(SchemaError(format!(
                "the file has more than {tokens_max} tokens: split it into several files"
            )));
        }
        if let Token::Word(word) = token {
            // Blanks and comments may surround the dots of a name.
            word_bytes = word.len() + if after_dot || word.starts_with('.') { word_bytes } else { 0 };
            after_dot = word.ends_with('.');
            if word_bytes > WORD_BYTES_MAX {
                return Err(SchemaError(format!(
                    "the name or number at {word:.40} is longer than {WORD_BYTES_MAX} bytes: shorten it"
                )));
            }
        } else {
            word_bytes = 0;
        }
        ranges = match (token, ranges) {
            (Token::Word("extensions"), _) => Some(1),
            (Token::Symbol(','), Some(count)) => Some(count + 1),
            (Token::Symbol('['), Some(count)) if count > RANGES_WITH_OPTIONS_MAX => {
                return Err(SchemaError(format!(
                    "an extensions statement with options has more than {RANGES_WITH_OPTIONS_MAX} ranges: split it"
                )));
            }
            (Token::Word(_) | Token::Symbol('-'), _) => ranges,
            _ => None,
        };
    }
    Ok(())
}
