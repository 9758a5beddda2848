//! Splits JAAS text into tokens, with the comments, quotes and escapes of Java's `StreamTokenizer`.

use std::iter::Peekable;
use std::str::Chars;

use super::JaasError;

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Token {
    /// A bare word or a quoted string.
    Word(String),
    Punctuation(char),
}

pub(super) struct Tokens<'a> {
    rest: Peekable<Chars<'a>>,
    /// Line of the next character, counted from 1.
    next_line: usize,
    /// Line on which the most recent token starts.
    line: usize,
}

impl<'a> Tokens<'a> {
    pub(super) fn new(text: &'a str) -> Self {
        Self { rest: text.chars().peekable(), next_line: 1, line: 1 }
    }

    /// Returns the line on which the most recent token starts.
    pub(super) fn line(&self) -> usize {
        self.line
    }

    /// Returns the next token, or `None` at the end of the text.
    pub(super) fn read(&mut self) -> Result<Option<Token>, JaasError> {
        while let Some(first) = self.advance() {
            if first == '/' {
                self.skip_comment();
            } else if !first.is_whitespace() {
                self.line = self.next_line;
                return self.token(first).map(Some);
            }
        }
        Ok(None)
    }

    fn advance(&mut self) -> Option<char> {
        let next = self.rest.next();
        self.next_line += usize::from(next == Some('\n'));
        next
    }

    fn token(&mut self, first: char) -> Result<Token, JaasError> {
        if matches!(first, '"' | '\'') {
            return self.quoted(first).map(Token::Word);
        }
        if !is_word_character(first) {
            return Ok(Token::Punctuation(first));
        }
        let mut word = String::from(first);
        while let Some(next) = self.rest.next_if(|next| is_word_character(*next)) {
            word.push(next);
        }
        Ok(Token::Word(word))
    }

    fn quoted(&mut self, quote: char) -> Result<String, JaasError> {
        let mut text = String::new();
        loop {
            match self.advance() {
                None | Some('\n') => return Err(JaasError::Quote),
                Some(end) if end == quote => return Ok(text),
                Some('\\') => text.push(self.escaped().ok_or(JaasError::Quote)?),
                Some(other) => text.push(other),
            }
        }
    }

    /// Reads what follows a backslash.
    fn escaped(&mut self) -> Option<char> {
        Some(match self.advance()? {
            'a' => '\x07',
            'b' => '\x08',
            'f' => '\x0c',
            'n' => '\n',
            'r' => '\r',
            't' => '\t',
            'v' => '\x0b',
            first @ '0'..='7' => {
                // An octal escape is at most \377.
                let mut code = first.to_digit(8)?;
                for _ in 0..if first <= '3' { 2 } else { 1 } {
                    let Some(digit) = self.rest.next_if(|next| next.is_digit(8)) else { break };
                    code = code * 8 + digit.to_digit(8)?;
                }
                char::from_u32(code)?
            }
            other => other,
        })
    }

    /// Skips the rest of a `//` or `/* … */` comment. A lone slash is ignored.
    fn skip_comment(&mut self) {
        if self.rest.next_if_eq(&'/').is_some() {
            while self.advance().is_some_and(|next| next != '\n') {}
        } else if self.rest.next_if_eq(&'*').is_some() {
            while let Some(next) = self.advance() {
                if next == '*' && self.rest.next_if_eq(&'/').is_some() {
                    return;
                }
            }
        }
    }
}

fn is_word_character(character: char) -> bool {
    character.is_alphanumeric() || "._-$*".contains(character)
}

/// Quotes `text` so that it is read back as one word.
pub(super) fn quote(text: &str) -> String {
    let escaped = text.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n").replace('\r', "\\r");
    format!("\"{escaped}\"")
}
