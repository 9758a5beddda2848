//! Builds the tree. The grammar of strings and numbers is that of `values`.

use std::collections::HashMap;
use std::collections::hash_map::Entry;

use values::json::{scalar_length, unescape_exactly};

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
            _ => match self.scalar()? {
                "true" => Ok(Json::Bool(true)),
                "false" => Ok(Json::Bool(false)),
                "null" => Ok(Json::Null),
                number => Ok(Json::Number(number.to_owned())),
            },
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

    fn string(&mut self) -> Result<String, SyntaxError> {
        if self.peek() != Some(b'"') {
            return Err(self.expected("a name in double quotes"));
        }
        let text = unescape_exactly(self.scalar()?).map(String::from);
        text.ok_or_else(|| self.error("unpaired UTF-16 surrogate".to_owned()))
    }

    fn scalar(&mut self) -> Result<&'a str, SyntaxError> {
        let rest = self.rest();
        let is_non_finite = rest.starts_with(['N', 'I']) || rest.starts_with("-I");
        if is_non_finite && self.extension != Extension::NonFinite {
            return Err(self.expected("a value"));
        }
        let scanned = scalar_length(rest);
        let (Ok(length) | Err(length)) = scanned;
        self.position += length;
        scanned.map(|_| &rest[..length]).map_err(|_| match rest.as_bytes() {
            [b'"', ..] if self.eat("\\") => self.expected("an escape sequence (write a backslash as \\\\)"),
            [b'"', ..] => self.expected("the closing '\"'"),
            _ if length > 0 => self.expected("a digit"),
            _ => self.expected("a value"),
        })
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
