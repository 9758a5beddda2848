//! Writes a case's request from its schema. [`super::values`] chooses the contents.

use std::sync::LazyLock;

use protocol::ApiKey;
use protocol::schema::FieldSchema;

use super::values::{Position, Request, Value};
use crate::subjects::protocol::codec::catalog::{Entry, entries};
use crate::subjects::protocol::codec::generate::{is_in, unsigned_varint};

static MESSAGES: LazyLock<Vec<Entry>> = LazyLock::new(entries);

pub(super) fn request_schema(api: ApiKey) -> &'static Entry {
    MESSAGES.iter().find(|entry| entry.is_request() && entry.api_key == api.code()).unwrap()
}

pub(super) fn response_schema(api: ApiKey) -> &'static Entry {
    MESSAGES.iter().find(|entry| entry.is_response() && entry.api_key == api.code()).unwrap()
}

/// Returns `T` for `Vec<T>` and `Option<Vec<T>>`.
pub(super) fn element_kind(kind: &str) -> Option<&str> {
    unwrap_kind(unwrap_kind(kind, "Option<").unwrap_or(kind), "Vec<")
}

fn unwrap_kind<'a>(kind: &'a str, wrapper: &str) -> Option<&'a str> {
    kind.strip_prefix(wrapper)?.strip_suffix('>')
}

/// Returns the whole frame, including its size.
pub(super) fn frame(request: &Request<'_>) -> Vec<u8> {
    let (schema, version) = (request_schema(request.case.api), request.case.version);
    let writer = Writer { request, version, is_flexible: schema.is_flexible(version) };
    let mut out = vec![0; 4];
    out.extend(schema.api_key.to_be_bytes());
    out.extend(version.to_be_bytes());
    out.extend(b"\0\0\0\x01\0\x07scaling"); // correlation id and client id
    out.extend(writer.is_flexible.then_some(0));
    writer.structure(&mut out, &schema.fields, Position::default(), &request.case.path);
    let size = i32::try_from(out.len() - 4).unwrap();
    out[..4].copy_from_slice(&size.to_be_bytes());
    out
}

struct Writer<'a> {
    request: &'a Request<'a>,
    version: i16,
    is_flexible: bool,
}

impl Writer<'_> {
    /// `path` is the rest of the way to the array that grows, or empty if the array is not below this struct.
    fn structure(&self, out: &mut Vec<u8>, fields: &[FieldSchema], position: Position, path: &[&str]) {
        let mut tagged = None;
        for field in fields.iter().filter(|field| is_in(field.versions, self.version)) {
            let path = if path.first() == Some(&field.name) { path } else { &[] };
            match field.tag.filter(|_| is_in(field.tagged, self.version)) {
                None => self.field(out, field, position, path),
                Some(tag) if !path.is_empty() => {
                    let mut bytes = Vec::new();
                    self.field(&mut bytes, field, position, path);
                    tagged = Some((tag, bytes));
                }
                Some(_) => {}
            }
        }
        if self.is_flexible {
            out.push(u8::from(tagged.is_some()));
        }
        if let Some((tag, bytes)) = tagged {
            unsigned_varint(out, tag as usize);
            unsigned_varint(out, bytes.len());
            out.extend(bytes);
        }
    }

    fn field(&self, out: &mut Vec<u8>, field: &FieldSchema, position: Position, path: &[&str]) {
        let is_nullable = is_in(field.nullable, self.version);
        let kind = unwrap_kind(field.kind, "Option<").unwrap_or(field.kind);
        let Some(element) = element_kind(kind) else {
            if unwrap_kind(kind, "Box<").is_some() {
                let is_present = !path.is_empty() || self.request.has_struct(field.name);
                out.push(if is_present { 1 } else { 0xff });
                if !is_present {
                    return;
                }
            }
            return self.value(out, field, kind, position, path);
        };
        if let [_] = path {
            self.length(out, Some(self.request.entries), 4);
            for index in 0..self.request.entries {
                self.value(
                    out,
                    field,
                    element,
                    Position { entry: Some(index), is_key: true, ..position },
                    &[],
                );
            }
            return;
        }
        let count =
            if path.is_empty() { self.request.array_len(field.name, position, is_nullable) } else { Some(1) };
        self.length(out, count, 4);
        if count == Some(1) {
            self.value(out, field, element, Position { is_key: false, ..position }, path);
        }
    }

    fn value(&self, out: &mut Vec<u8>, field: &FieldSchema, kind: &str, position: Position, path: &[&str]) {
        if !field.nested.is_empty() {
            let position = Position { parent: field.name, ..position };
            return self.structure(out, &field.nested, position, path.get(1..).unwrap_or_default());
        }
        let is_element = element_kind(field.kind).is_some();
        let is_nullable = !is_element && is_in(field.nullable, self.version);
        match (kind, self.request.value(field, kind, position, is_nullable)) {
            ("Str", Value::Bytes(text)) => self.bytes(out, &text, 2),
            ("Str", Value::Null) => self.length(out, None, 2),
            ("Uuid", Value::Bytes(id)) => out.extend(id),
            ("Bytes" | "Records", Value::Bytes(bytes)) => self.bytes(out, &bytes, 4),
            ("bool" | "i8", Value::Number(number)) => out.extend(&number.to_be_bytes()[7..]),
            ("i16" | "u16", Value::Number(number)) => out.extend(&number.to_be_bytes()[6..]),
            ("i32" | "u32", Value::Number(number)) => out.extend(&number.to_be_bytes()[4..]),
            ("i64", Value::Number(number)) => out.extend(number.to_be_bytes()),
            ("f64", Value::Number(number)) => {
                out.extend(f64::from(i32::try_from(number).unwrap()).to_be_bytes());
            }
            (kind, value) => panic!("{}: {value:?} is not a {kind}", field.name),
        }
    }

    fn bytes(&self, out: &mut Vec<u8>, bytes: &[u8], length_width: usize) {
        self.length(out, Some(bytes.len()), length_width);
        out.extend_from_slice(bytes);
    }

    /// Writes a length or count, or null. It takes `width` bytes unless the version is flexible.
    fn length(&self, out: &mut Vec<u8>, length: Option<usize>, width: usize) {
        if self.is_flexible {
            return unsigned_varint(out, length.map_or(0, |length| length + 1));
        }
        let length = length.map_or(-1, |length| i32::try_from(length).unwrap());
        out.extend(&length.to_be_bytes()[4 - width..]);
    }
}
