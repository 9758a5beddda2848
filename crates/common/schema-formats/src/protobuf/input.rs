//! Reading a file from `.proto` text or from a base64 descriptor.

use std::collections::HashMap;

use base64::Engine;
use base64::prelude::BASE64_STANDARD_NO_PAD;
use prost_reflect::prost::Message;
use prost_reflect::prost_types::FileDescriptorProto;

use super::descriptor::{self, EncodedOptions};
use super::parse::parse;
use super::tree::File;
use super::wire::{self, Malformed, WireType};
use crate::error::SchemaError;
use crate::source::Strictness;

/// Maximum number of declarations in a descriptor. Two bytes can encode one, and its struct takes hundreds.
const DECLARATIONS_MAX: usize = 100_000;
/// Maximum length of a path in a descriptor: 31 levels of messages as in `protoc`, then an enum and its value.
const PATH_LENGTH_MAX: usize = 2 * 33;

/// A file whose type names are not yet resolved.
#[derive(Debug)]
pub(super) struct Input {
    pub(super) file: File,
    pub(super) is_descriptor: bool,
}

impl Input {
    pub(super) fn read(text: &str, strictness: Strictness) -> Result<Self, SchemaError> {
        // Clients send a file's mark within their JSON, so stored schemas have it too.
        let text = text.trim_start_matches('\u{feff}');
        if !is_base64(text) {
            return Ok(Self { file: parse(text, strictness)?, is_descriptor: false });
        }
        let (proto, options) = decode(text.trim()).map_err(|cause| {
            SchemaError(format!(
                "failed to read the schema as a base64 descriptor: {cause}: send .proto text or a FileDescriptorProto"
            ))
        })?;
        Ok(Self { file: descriptor::convert(&proto, &options).map_err(SchemaError)?, is_descriptor: true })
    }
}

fn decode(text: &str) -> Result<(FileDescriptorProto, EncodedOptions), String> {
    let digits = text.replace(['\r', '\n'], "");
    let bytes = BASE64_STANDARD_NO_PAD.decode(digits.trim_end_matches('=')).map_err(|_| "invalid base64")?;
    let mut scan = Scan::default();
    scan.declaration(Declaration::File, &bytes)?;
    let mut file = FileDescriptorProto::decode(bytes.as_slice())
        .map_err(|error| format!("{:.200}", error.to_string()))?;
    file.source_code_info = None;
    if file == FileDescriptorProto::default() {
        return Err("it declares nothing".to_owned());
    }
    Ok((file, scan.options))
}

/// Returns whether a text is a descriptor. Every statement has a semicolon or a brace, and no descriptor starts like a comment.
pub(super) fn is_base64(text: &str) -> bool {
    let text = text.trim_start_matches('\u{feff}').trim();
    text.starts_with(|first| first != '/')
        && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"+/=\r\n".contains(&byte))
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
    options: EncodedOptions,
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
