//! The parser (RFC 8259).

use std::collections::HashMap;
use std::collections::hash_map::Entry;

use super::tree::Json;

/// Maximum nesting of arrays and objects. It bounds the recursion of everything that walks a parsed tree.
pub const DEPTH_MAX: usize = 256;
/// Allows for Avro's 500 levels and for bytes within them, each with the name of its union branch.
const PAYLOAD_DEPTH_MAX: usize = 1002;

/// Objects up to this size are searched for duplicate names without a hash table.
const SMALL_OBJECT_MAX: usize = 16;

/// Why a text is not JSON. Lines and columns start at 1.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{reason} at line {line}, column {column}")]
pub struct SyntaxError {
    pub reason: String,
    pub line: usize,
    pub column: usize,
}

impl Json {
    /// Parses one value. As in Jackson, a repeated member keeps its first position and its last value.
    ///
    /// # Errors
    /// The text is not JSON, or is nested deeper than [`DEPTH_MAX`].
    pub fn parse(text: &str) -> Result<Self, SyntaxError> {
        Parser { text, position: 0, extension: Extension::None, depth_max: DEPTH_MAX }.document()
    }

    /// Parses like [`Json::parse`], but skips `//` and `/* */` comments, as Java's Avro parser does.
    ///
    /// # Errors
    /// See [`Json::parse`].
    pub fn parse_with_comments(text: &str) -> Result<Self, SyntaxError> {
        Parser { text, position: 0, extension: Extension::Comments, depth_max: DEPTH_MAX }.document()
    }

    pub(crate) fn parse_with_nan(text: &str) -> Result<Self, SyntaxError> {
        Parser { text, position: 0, extension: Extension::NonFinite, depth_max: DEPTH_MAX }.document()
    }

    /// Parses the JSON form of a payload, which can be deeper than a schema.
    pub(crate) fn parse_payload(text: &str) -> Result<Self, SyntaxError> {
        Parser { text, position: 0, extension: Extension::None, depth_max: PAYLOAD_DEPTH_MAX }.document()
    }
}

/// Syntax beyond the standard.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Extension {
    None,
    Comments,
    NonFinite,
}

struct Parser<'a> {
    text: &'a str,
    /// Byte offset, always at a character boundary.
    position: usize,
    extension: Extension,
    depth_max: usize,
}

impl<'a> Parser<'a> {
    fn document(mut self) -> Result<Json, SyntaxError> {
        let value = self.value(0)?;
        self.skip_whitespace();
        if self.peek().is_some() { Err(self.expected("the end of the text")) } else { Ok(value) }
    }

    fn value(&mut self, depth: usize) -> Result<Json, SyntaxError> {
        self.skip_whitespace();
        match self.peek() {
            Some(b'{' | b'[') if depth == self.depth_max => {
                Err(self.error(format!("nested deeper than {} levels", self.depth_max)))
            }
            Some(b'{') => self.object(depth + 1),
            Some(b'[') => self.array(depth + 1),
            Some(b'"') => self.string().map(Json::String),
            Some(b'N' | b'I' | b'-') if let Some(word) = self.non_finite() => {
                Ok(Json::Number(word.to_owned()))
            }
            Some(b'-' | b'0'..=b'9') => self.number(),
            _ if self.eat("true") => Ok(Json::Bool(true)),
            _ if self.eat("false") => Ok(Json::Bool(false)),
            _ if self.eat("null") => Ok(Json::Null),
            _ => Err(self.expected("a value")),
        }
    }

    fn array(&mut self, depth: usize) -> Result<Json, SyntaxError> {
        self.position += 1;
        let mut items = Vec::new();
        while !self.eat_token("]") {
            if !items.is_empty() && !self.eat(",") {
                return Err(self.expected("',' or ']'"));
            }
            items.push(self.value(depth)?);
        }
        items.shrink_to_fit();
        Ok(Json::Array(items))
    }

    fn object(&mut self, depth: usize) -> Result<Json, SyntaxError> {
        self.position += 1;
        let mut members = Vec::new();
        while !self.eat_token("}") {
            if !members.is_empty() && !self.eat(",") {
                return Err(self.expected("',' or '}'"));
            }
            self.skip_whitespace();
            let name = self.string()?;
            if !self.eat_token(":") {
                return Err(self.expected("':'"));
            }
            members.push((name, self.value(depth)?));
        }
        Ok(Json::Object(merge_duplicates(members)))
    }

    fn number(&mut self) -> Result<Json, SyntaxError> {
        let start = self.position;
        self.eat("-");
        if !self.eat("0") {
            self.digits()?;
        }
        if self.eat(".") {
            self.digits()?;
        }
        if self.eat("e") || self.eat("E") {
            if !self.eat("+") {
                self.eat("-");
            }
            self.digits()?;
        }
        Ok(Json::Number(self.text[start..self.position].to_owned()))
    }

    fn non_finite(&mut self) -> Option<&'static str> {
        (self.extension == Extension::NonFinite).then_some(())?;
        ["NaN", "Infinity", "-Infinity"].into_iter().find(|word| self.eat(word))
    }

    fn digits(&mut self) -> Result<(), SyntaxError> {
        if self.take_while(|byte| byte.is_ascii_digit()).is_empty() {
            return Err(self.expected("a digit"));
        }
        Ok(())
    }

    fn string(&mut self) -> Result<String, SyntaxError> {
        if !self.eat("\"") {
            return Err(self.expected("a name in double quotes"));
        }
        let mut text = String::new();
        loop {
            text.push_str(self.take_while(|byte| byte >= b' ' && byte != b'"' && byte != b'\\'));
            if self.eat("\"") {
                return Ok(text);
            }
            if !self.eat("\\") {
                return Err(self.expected("the closing '\"'"));
            }
            text.push(self.escape()?);
        }
    }

    fn escape(&mut self) -> Result<char, SyntaxError> {
        let character = match self.peek() {
            Some(byte @ (b'"' | b'\\' | b'/')) => char::from(byte),
            Some(b'b') => '\u{8}',
            Some(b'f') => '\u{c}',
            Some(b'n') => '\n',
            Some(b'r') => '\r',
            Some(b't') => '\t',
            Some(b'u') => return self.unicode_escape(),
            _ => return Err(self.expected("an escape sequence (write a backslash as \\\\)")),
        };
        self.position += 1;
        Ok(character)
    }

    fn unicode_escape(&mut self) -> Result<char, SyntaxError> {
        self.position += 1;
        let first = self.code_unit()?;
        let is_pair = (0xD800..0xDC00).contains(&first) && self.eat("\\u");
        let second = if is_pair { self.code_unit()? } else { 0 };
        let decoded = char::decode_utf16([first, second]).next().and_then(Result::ok);
        decoded.ok_or_else(|| self.error("unpaired UTF-16 surrogate".to_owned()))
    }

    fn code_unit(&mut self) -> Result<u16, SyntaxError> {
        let digits = self.rest().get(..4).filter(|digits| !digits.starts_with('+'));
        let unit = digits.and_then(|digits| u16::from_str_radix(digits, 16).ok());
        let unit = unit.ok_or_else(|| self.expected("four hexadecimal digits"))?;
        self.position += 4;
        Ok(unit)
    }

    fn skip_whitespace(&mut self) {
        loop {
            self.take_while(|byte| matches!(byte, b' ' | b'\t' | b'\n' | b'\r'));
            if self.extension == Extension::Comments && self.eat("//") {
                self.take_while(|byte| byte != b'\n' && byte != b'\r');
            } else if self.extension == Extension::Comments && self.eat("/*") {
                self.position = self.rest().find("*/").map_or(self.text.len(), |end| self.position + end + 2);
            } else {
                return;
            }
        }
    }

    fn rest(&self) -> &'a str {
        &self.text[self.position..]
    }

    fn peek(&self) -> Option<u8> {
        self.text.as_bytes().get(self.position).copied()
    }

    /// Consumes bytes while they match. `accept` must treat all non-ASCII bytes alike.
    fn take_while(&mut self, accept: impl Fn(u8) -> bool) -> &'a str {
        let rest = self.rest();
        let length = rest.bytes().position(|byte| !accept(byte)).unwrap_or(rest.len());
        self.position += length;
        &rest[..length]
    }

    fn eat(&mut self, token: &str) -> bool {
        let found = self.rest().starts_with(token);
        if found {
            self.position += token.len();
        }
        found
    }

    fn eat_token(&mut self, token: &str) -> bool {
        self.skip_whitespace();
        self.eat(token)
    }

    fn expected(&self, what: &str) -> SyntaxError {
        self.error(match self.rest().chars().next() {
            Some(found) => format!("expected {what} but found {found:?}"),
            None => format!("expected {what} but the text ends"),
        })
    }

    fn error(&self, reason: String) -> SyntaxError {
        let before = &self.text[..self.position];
        let column = before.chars().rev().take_while(|&character| character != '\n').count() + 1;
        SyntaxError { reason, line: before.matches('\n').count() + 1, column }
    }
}

fn merge_duplicates(mut members: Vec<(String, Json)>) -> Vec<(String, Json)> {
    let is_first = |index: usize| members[..index].iter().all(|(name, _)| *name != members[index].0);
    if members.len() <= SMALL_OBJECT_MAX && (0..members.len()).all(is_first) {
        members.shrink_to_fit();
        return members;
    }
    let mut positions: HashMap<String, usize> = HashMap::new();
    let mut unique: Vec<(String, Json)> = Vec::with_capacity(members.len());
    for (name, value) in members {
        match positions.entry(name.clone()) {
            Entry::Occupied(position) => unique[*position.get()].1 = value,
            Entry::Vacant(position) => {
                position.insert(unique.len());
                unique.push((name, value));
            }
        }
    }
    unique
}
