//! The tokens of `.proto` text.

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Token<'a> {
    /// A name with its dots, or a number. As in Confluent's parser, hyphens and digits may stand anywhere in it.
    Word(&'a str),
    /// The content of a string, still escaped.
    Quoted(&'a str),
    /// Any other character. The start of a string or comment that never ends is the last token.
    Symbol(char),
}

/// An iterator over the tokens of a text. It accepts any input.
#[derive(Clone, Debug)]
pub(super) struct Lexer<'a>(pub(super) &'a str);

impl<'a> Iterator for Lexer<'a> {
    type Item = Token<'a>;

    fn next(&mut self) -> Option<Token<'a>> {
        self.skip_comments();
        let first = self.0.chars().next()?;
        let is_quote = first == '"' || first == '\'';
        if is_quote && let Some(content) = self.quoted(first) {
            return Some(Token::Quoted(content));
        }
        if is_quote || self.0.starts_with("/*") {
            self.0 = "";
            return Some(Token::Symbol(first));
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

    /// Consumes the next token if it is `keyword`.
    pub(super) fn take_keyword(&mut self, keyword: &str) -> bool {
        self.peek() == Some(Token::Word(keyword)) && self.next().is_some()
    }

    /// Consumes the next token if it is a word.
    pub(super) fn word(&mut self) -> Option<&'a str> {
        let Token::Word(word) = self.peek()? else { return None };
        self.next();
        Some(word)
    }

    /// Consumes a word, which blanks may separate from its minus sign.
    pub(super) fn signed_word(&mut self) -> Option<String> {
        match self.word()? {
            "-" => Some(format!("-{}", self.word()?)),
            word => Some(word.to_owned()),
        }
    }

    /// Returns whether the next token continues `name`. Blanks and comments may surround the dots of a name.
    pub(super) fn continues(&self, name: &str) -> bool {
        name.ends_with('.') || matches!(self.peek(), Some(Token::Word(next)) if next.starts_with('.'))
    }

    /// Consumes the rest of the name that starts with the word `first`.
    pub(super) fn dotted(&mut self, first: &str) -> String {
        let mut name = first.to_owned();
        while self.continues(&name)
            && let Some(word) = self.word()
        {
            name.push_str(word);
        }
        name
    }

    /// Advances to the start of the next token.
    pub(super) fn skip_comments(&mut self) {
        loop {
            self.0 = self.0.trim_start();
            self.0 = if self.0.starts_with("//") || self.0.starts_with('#') {
                self.0.split_once('\n').map_or("", |(_, rest)| rest)
            } else if let Some((_, rest)) = self.0.strip_prefix("/*").and_then(|it| it.split_once("*/")) {
                rest
            } else {
                return;
            };
        }
    }

    fn quoted(&mut self, quote: char) -> Option<&'a str> {
        let content = &self.0[1..];
        let mut escaped = false;
        let end = content.find(|character| {
            let ends = character == quote && !escaped;
            escaped = character == '\\' && !escaped;
            ends
        })?;
        self.0 = &content[end + 1..];
        Some(&content[..end])
    }
}

pub(super) fn is_word_byte(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'-' | b'.')
}

fn word_length(text: &str) -> usize {
    let unsigned = text.strip_prefix('-').unwrap_or(text);
    let is_number = matches!(unsigned.as_bytes(), [b'0'..=b'9', ..] | [b'.', b'0'..=b'9', ..]);
    let mut previous = 0;
    let is_part = |byte: &u8| {
        let is_exponent_sign = is_number && matches!((previous, byte), (b'e' | b'E', b'+'));
        previous = *byte;
        is_word_byte(*byte) || is_exponent_sign
    };
    text.bytes().take_while(is_part).count()
}
