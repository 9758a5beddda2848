//! The text of options, defaults and strings.

use std::collections::HashMap;

use super::lexer::{Lexer, Token};
use super::tree::Value;

/// Maximum nesting of an option's value.
pub(super) const OPTION_DEPTH_MAX: usize = 32;

/// Parses `name = value`. Returns `None` if it is malformed or nested too deeply.
pub(super) fn parse_option(lexer: &mut Lexer<'_>) -> Option<(String, Value)> {
    let name = name(lexer).filter(|_| lexer.take_symbol('='))?;
    Some((name, value(lexer, 0)?))
}

/// Parses the name of an option or of a field in its value, such as `(rules).length` or `[shop.note]`.
fn name(lexer: &mut Lexer<'_>) -> Option<String> {
    let mut name = String::new();
    loop {
        name += &match lexer.next()? {
            Token::Word(word) => word.to_owned(),
            Token::Symbol('(') => format!("({})", name_until(lexer, ')')?),
            Token::Symbol('[') => format!("[{}]", name_until(lexer, ']')?),
            _ => return None,
        };
        if !lexer.continues(&name) {
            return Some(name);
        }
    }
}

/// Parses the name of an extension, or a type URL.
fn name_until(lexer: &mut Lexer<'_>, end: char) -> Option<String> {
    let mut parts = Vec::new();
    loop {
        let first = lexer.word()?;
        parts.push(lexer.dotted(first));
        if !lexer.take_symbol('/') {
            return lexer.take_symbol(end).then(|| parts.join("/"));
        }
    }
}

/// Parses a value. `depth` is the number of enclosing messages, and of lists in lists.
fn value(lexer: &mut Lexer<'_>, depth: usize) -> Option<Value> {
    match lexer.peek()? {
        Token::Word(_) => lexer.signed_word().map(Value::Literal),
        Token::Quoted(_) => parse_text(lexer).map(Value::Text),
        Token::Symbol(_) => match lexer.next()? {
            Token::Symbol('{') => message(lexer, '}', depth + 1),
            Token::Symbol('<') => message(lexer, '>', depth + 1),
            Token::Symbol('[') => list(lexer, depth),
            _ => None,
        },
    }
}

/// Parses a string. Adjacent ones are joined.
pub(super) fn parse_text(lexer: &mut Lexer<'_>) -> Option<Vec<u8>> {
    let mut bytes = None;
    while let Some(Token::Quoted(next)) = lexer.peek() {
        bytes.get_or_insert_with(Vec::new).extend(unescape(next)?);
        lexer.next();
    }
    bytes
}

fn message(lexer: &mut Lexer<'_>, end: char, depth: usize) -> Option<Value> {
    if depth > OPTION_DEPTH_MAX {
        return None;
    }
    let mut fields: Vec<(String, Value)> = Vec::new();
    let mut positions = HashMap::new();
    while !lexer.take_symbol(end) {
        let name = name(lexer)?;
        lexer.take_symbol(':');
        let value = value(lexer, depth)?;
        if !lexer.take_symbol(',') {
            lexer.take_symbol(';');
        }
        // A field that is repeated becomes one list.
        let position = *positions.entry(name.clone()).or_insert(fields.len());
        match fields.get_mut(position) {
            Some((_, earlier)) => {
                let mut items = into_items(std::mem::replace(earlier, Value::List(Vec::new())));
                items.extend(into_items(value));
                *earlier = Value::List(items);
            }
            None => fields.push((name, value)),
        }
    }
    Some(Value::Message(fields))
}

fn list(lexer: &mut Lexer<'_>, depth: usize) -> Option<Value> {
    if depth > OPTION_DEPTH_MAX {
        return None;
    }
    let mut items = Vec::new();
    while !lexer.take_symbol(']') {
        let is_list = lexer.peek() == Some(Token::Symbol('['));
        items.push(value(lexer, depth + usize::from(is_list))?);
        lexer.take_symbol(',');
    }
    Some(Value::List(items))
}

fn into_items(value: Value) -> Vec<Value> {
    match value {
        Value::List(items) => items,
        single => vec![single],
    }
}

/// Parses a decimal, octal or hexadecimal integer.
pub(super) fn parse_integer(text: &str) -> Option<i128> {
    let (sign, digits) = text.strip_prefix('-').map_or((1, text), |digits| (-1, digits));
    let (radix, digits) = match digits.as_bytes() {
        [b'0', b'x' | b'X', ..] => (16, &digits[2..]),
        [b'0', ..] => (8, digits),
        _ => (10, digits),
    };
    Some(sign * i128::from(u64::from_str_radix(digits, radix).ok()?))
}

pub(super) fn parse_float(text: &str) -> Option<f64> {
    let integer = parse_integer(text).filter(|integer| *integer != 0).map(|integer| integer as f64);
    integer.or_else(|| text.parse().ok()).or_else(|| text.strip_suffix(['f', 'F'])?.parse().ok())
}

/// Resolves the C-style escapes of a string's content. As in Confluent's parser, an unknown one stands for its character.
pub(super) fn unescape(mut text: &str) -> Option<Vec<u8>> {
    let mut bytes = Vec::with_capacity(text.len());
    while let Some((plain, escape)) = text.split_once('\\') {
        bytes.extend(plain.as_bytes());
        let first = escape.chars().next()?;
        text = &escape[first.len_utf8()..];
        let character = match first {
            '0'..='7' | 'x' | 'X' => {
                let code = if first.is_ascii_digit() {
                    text = escape;
                    take_digits(&mut text, 8, 3)?
                } else {
                    take_digits(&mut text, 16, 2)?
                };
                if let Ok(byte) = u8::try_from(code) {
                    bytes.push(byte);
                    continue;
                }
                char::from_u32(code)?
            }
            'u' => take_code_point(&mut text, 4).unwrap_or(first),
            'U' => take_code_point(&mut text, 8).unwrap_or(first),
            _ => "abfnrtv".find(first).map_or(first, |index| b"\x07\x08\x0c\n\r\t\x0b"[index].into()),
        };
        bytes.extend(character.encode_utf8(&mut [0; 4]).as_bytes());
    }
    bytes.extend(text.as_bytes());
    Some(bytes)
}

fn take_code_point(text: &mut &str, digit_count: usize) -> Option<char> {
    let (digits, rest) = text.split_at_checked(digit_count)?;
    let character = char::from_u32(u32::from_str_radix(digits, 16).ok()?)?;
    *text = rest;
    Some(character)
}

fn take_digits(text: &mut &str, radix: u32, count_max: usize) -> Option<u32> {
    let count = text.chars().take(count_max).take_while(|character| character.is_digit(radix)).count();
    let (digits, rest) = text.split_at(count);
    *text = rest;
    u32::from_str_radix(digits, radix).ok()
}

/// Returns a string literal. Valid UTF-8 stays readable.
pub(super) fn quote(bytes: &[u8]) -> String {
    let mut text = String::from('"');
    for chunk in bytes.utf8_chunks() {
        for character in chunk.valid().chars() {
            if character.is_ascii() { escape_byte(character as u8, &mut text) } else { text.push(character) }
        }
        for byte in chunk.invalid() {
            escape_byte(*byte, &mut text);
        }
    }
    text + "\""
}

/// Escapes bytes to ASCII, which is how a descriptor holds the default of a `bytes` field.
pub(super) fn escape(bytes: &[u8]) -> String {
    let mut text = String::new();
    for byte in bytes {
        escape_byte(*byte, &mut text);
    }
    text
}

fn escape_byte(byte: u8, text: &mut String) {
    match byte {
        b'"' | b'\\' | b'\n' | b'\r' | b'\t' => text.extend(char::from(byte).escape_default()),
        b' '..=b'~' => text.push(byte.into()),
        _ => text.push_str(&format!("\\{byte:03o}")),
    }
}
