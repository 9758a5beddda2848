//! Reading a file from `.proto` text or from a base64 descriptor.

use std::collections::HashMap;

use base64::Engine;
use base64::prelude::BASE64_STANDARD_NO_PAD;
use prost_reflect::prost::Message;
use prost_reflect::prost_types::FileDescriptorProto;
use prost_reflect::prost_types::source_code_info::Location;

use super::lexer::{self, Lexer, Token};
use super::wire::{self, Malformed, WireType};
use crate::error::SchemaError;
use crate::source::Strictness;

/// Maximum number of declarations in a descriptor. Two bytes can encode one, and its struct takes hundreds.
const DECLARATIONS_MAX: usize = 100_000;
/// Maximum length of a path in a descriptor: 31 levels of messages as in `protoc`, then an enum and its value.
const PATH_LENGTH_MAX: usize = 2 * 33;

/// A file whose type names are not yet resolved.
#[derive(Debug)]
pub(super) struct Input<'a> {
    pub(super) file: FileDescriptorProto,
    pub(super) origin: Origin<'a>,
}

/// The details that `FileDescriptorProto` drops, by path. A path alternates field numbers of `descriptor.proto` and list indexes.
#[derive(Debug)]
pub(super) enum Origin<'a> {
    Text(Spans<'a>),
    /// The encoded options, including the custom ones.
    Descriptor(HashMap<Vec<i32>, Vec<u8>>),
}

impl<'a> Input<'a> {
    pub(super) fn read(text: &'a str, strictness: Strictness) -> Result<Self, SchemaError> {
        // Clients send a file's mark within their JSON, so stored schemas have it too.
        let text = text.trim_start_matches('\u{feff}');
        if !is_base64(text) {
            return Self::from_text(text, strictness);
        }
        Self::from_base64(text.trim()).map_err(|cause| {
            SchemaError(format!(
                "failed to read the schema as a base64 descriptor: {cause}: send .proto text or a FileDescriptorProto"
            ))
        })
    }

    fn from_text(text: &'a str, strictness: Strictness) -> Result<Self, SchemaError> {
        lexer::check_limits(text, strictness)?;
        if Lexer(text).next() == Some(Token::Word("edition")) {
            return Err(SchemaError("Protobuf editions are not supported: use proto2 or proto3".to_owned()));
        }
        let parsed = protox::file::File::from_source("", text).map_err(|error| {
            // Only the debug form has the position, as `FILE:LINE:COLUMN: `.
            let message = format!("{error:?}");
            let position = message.strip_prefix(':').and_then(|rest| rest.split_once(": "));
            SchemaError(
                match position.and_then(|(position, cause)| Some((position.split_once(':')?, cause))) {
                    Some(((line, column), cause)) => format!("line {line}, column {column}: {cause:.300}"),
                    None => format!("{message:.300}"),
                },
            )
        })?;
        let mut file = FileDescriptorProto::from(parsed);
        let mut locations = file.source_code_info.take().unwrap_or_default().location;
        locations.sort_by(|left, right| left.path.cmp(&right.path));
        let line_starts = [0].into_iter().chain(text.match_indices('\n').map(|(at, _)| at + 1)).collect();
        Ok(Self { file, origin: Origin::Text(Spans { text, line_starts, locations }) })
    }

    fn from_base64(text: &str) -> Result<Self, String> {
        let digits = text.replace(['\r', '\n'], "");
        let bytes =
            BASE64_STANDARD_NO_PAD.decode(digits.trim_end_matches('=')).map_err(|_| "invalid base64")?;
        let mut scan = Scan::default();
        scan.declaration(Declaration::File, &bytes)?;
        let mut file = FileDescriptorProto::decode(bytes.as_slice())
            .map_err(|error| format!("{:.200}", error.to_string()))?;
        file.source_code_info = None;
        if file == FileDescriptorProto::default() {
            return Err("it declares nothing".to_owned());
        }
        Ok(Self { file, origin: Origin::Descriptor(scan.options) })
    }
}

/// Returns whether a text is a descriptor. Every statement has a semicolon or a brace, and no descriptor starts like a comment.
pub(super) fn is_base64(text: &str) -> bool {
    let text = text.trim_start_matches('\u{feff}').trim();
    text.starts_with(|first| first != '/')
        && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"+/=\r\n".contains(&byte))
}

/// The positions of a text's declarations.
#[derive(Debug)]
pub(super) struct Spans<'a> {
    text: &'a str,
    line_starts: Vec<usize>,
    /// Sorted by path.
    locations: Vec<Location>,
}

impl<'a> Spans<'a> {
    /// Returns the text of the declaration at `path`.
    pub(super) fn text(&self, path: &[i32]) -> Option<&'a str> {
        let (start, end) = self.all(path).next()?;
        self.text.get(start..end)
    }

    /// Returns, for each element of the list at `path`, the offset of the statement that declares it.
    pub(super) fn statements(&self, path: &[i32], count: usize) -> Vec<usize> {
        let mut starts: Vec<_> = self.all(path).map(|(start, _)| start).collect();
        starts.sort_unstable();
        let statement = |index| {
            let (element, _) = self.all(&[path, &[index]].concat()).next()?;
            starts[..starts.partition_point(|start| *start <= element)].last().copied()
        };
        (0..).take(count).map(|index| statement(index).unwrap_or(0)).collect()
    }

    fn all(&self, path: &[i32]) -> impl Iterator<Item = (usize, usize)> {
        let first = self.locations.partition_point(|location| location.path.as_slice() < path);
        let offset = |line: i32, column: i32| Some(self.line_starts.get(line as usize)? + column as usize);
        let matching = self.locations[first..].iter().take_while(move |location| location.path == path);
        matching.filter_map(move |location| match location.span[..] {
            [line, start, end] => offset(line, start).zip(offset(line, end)),
            [start_line, start, end_line, end] => offset(start_line, start).zip(offset(end_line, end)),
            _ => None,
        })
    }
}

/// The messages of `descriptor.proto` that describe a declaration.
#[derive(Clone, Copy)]
enum Declaration {
    File,
    Message,
    Field,
    Oneof,
    ExtensionRange,
    Enum,
    EnumValue,
    Service,
    Method,
}

impl Declaration {
    fn child(self, number: u32) -> Option<Self> {
        Some(match (self, number) {
            (Self::File, 4) | (Self::Message, 3) => Self::Message,
            (Self::File, 5) | (Self::Message, 4) => Self::Enum,
            (Self::File, 6) => Self::Service,
            (Self::File, 7) | (Self::Message, 2 | 6) => Self::Field,
            (Self::Message, 5) => Self::ExtensionRange,
            (Self::Message, 8) => Self::Oneof,
            (Self::Enum, 2) => Self::EnumValue,
            (Self::Service, 2) => Self::Method,
            _ => return None,
        })
    }

    fn options_number(self) -> u32 {
        match self {
            Self::File | Self::Field => 8,
            Self::Message => 7,
            Self::Method => 4,
            Self::ExtensionRange | Self::Enum | Self::EnumValue | Self::Service => 3,
            Self::Oneof => 2,
        }
    }
}

/// A pass over an encoded descriptor that enforces the limits and collects the options.
#[derive(Default)]
struct Scan {
    path: Vec<i32>,
    declarations: usize,
    options: HashMap<Vec<i32>, Vec<u8>>,
}

impl Scan {
    fn declaration(&mut self, declaration: Declaration, mut bytes: &[u8]) -> Result<(), Malformed> {
        self.declarations += 1;
        if self.declarations > DECLARATIONS_MAX {
            return Err("it has more than 100000 declarations");
        }
        if self.path.len() > PATH_LENGTH_MAX {
            return Err("messages are nested more than 31 levels deep");
        }
        let mut counts = HashMap::new();
        while !bytes.is_empty() {
            let (number, WireType::Bytes, raw) = wire::read_field(&mut bytes)? else { continue };
            if number == declaration.options_number() {
                let path = [self.path.as_slice(), &[number as i32]].concat();
                self.options.entry(path).or_default().extend(raw.bytes);
            } else if let Some(child) = declaration.child(number) {
                let count = counts.entry(number).or_insert(0);
                self.path.extend([number as i32, *count]);
                *count += 1;
                self.declaration(child, raw.bytes)?;
                self.path.truncate(self.path.len() - 2);
            }
        }
        Ok(())
    }
}
