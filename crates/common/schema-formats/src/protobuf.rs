//! Protobuf.
//!
//! A schema passes through these steps:
//!
//! 1. `input` turns it into a `tree`, which keeps the file's spelling for `print` and `serialize`. It uses `parse` for text, and
//!    `descriptor` for base64.
//! 2. `link` loads the `imports`, resolves the type names, and builds the `types`: the tables that payloads and compatibility checks use.
//! 3. `interpret` completes the options and defaults.
//!
//! No library does this, because they all enforce the rules of `protoc`, which many schemas in Confluent's registry break.

mod builtin;
mod compare;
mod decode;
mod descriptor;
mod encode;
mod fields;
mod imports;
mod input;
mod interpret;
mod layout;
mod lexer;
mod link;
mod literal;
mod names;
mod normalize;
mod options;
mod parse;
mod print;
mod serialize;
mod shape;
#[cfg(test)]
mod tests;
mod tree;
mod types;
mod validate;
mod walk;
mod wire;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use prost_reflect::prost_types::field_descriptor_proto::Type;

use self::input::Input;
use self::types::Types;
use crate::comparison::Comparison;
use crate::error::{PayloadError, SchemaError};
use crate::json::Json;
use crate::layout::Layout;
use crate::shape::{Expansion, Shape};
use crate::source::{Dependency, Strictness};
use crate::value::Visitor;

/// Number of message names that an error lists.
const NAMES_LISTED_MAX: usize = 20;

/// A `.proto` file with its imports.
#[derive(Debug)]
pub(crate) struct Schema {
    file: Box<tree::File>,
    types: Types,
}

/// Returns the number of tokens in a file, or an estimate for a descriptor.
pub(crate) fn token_count(text: &str) -> usize {
    if input::is_base64(text) { text.len() / 4 } else { lexer::Lexer(text).count() }
}

impl Schema {
    pub(crate) fn parse(
        text: &str,
        dependencies: &[Dependency],
        strictness: Strictness,
    ) -> Result<Self, SchemaError> {
        let input = Input::read(text, strictness)?;
        let (mut file, types) = link::link(input.file, dependencies)?;
        if !input.is_descriptor {
            interpret::text(&mut file, &types);
            return Ok(Self { file: Box::new(file), types });
        }
        interpret::descriptor(&mut file, &types)?;
        // A registry stores text, so a descriptor is accepted only if its text is. That text is never base64.
        Self::parse(&print::print(&file), dependencies, strictness)
            .map_err(|cause| SchemaError(format!("in the text form of the descriptor: {cause}")))
    }

    pub(crate) fn stored_text(&self) -> String {
        print::print(&self.file)
    }

    pub(crate) fn normalized_text(&self) -> String {
        print::print(&normalize::normalized(&self.file))
    }

    pub(crate) fn normalizing_changes_paths(&self) -> bool {
        normalize::has_entry_before_message(&self.file.definitions)
    }

    pub(crate) fn identity(&self) -> String {
        print::print(&normalize::canonical(&self.file, &self.types))
    }

    pub(crate) fn serialized(&self) -> String {
        BASE64_STANDARD.encode(serialize::serialize(&self.file))
    }

    pub(crate) fn text_without_extensions(&self) -> String {
        print::print(&normalize::without_extensions(&self.file))
    }

    pub(crate) fn can_read(&self, writer: &Self) -> Comparison {
        compare::compare((&self.file, &self.types), (&writer.file, &writer.types))
    }

    pub(crate) fn record_name(&self, message_path: &[u32]) -> Option<String> {
        self.message(message_path).ok().map(|message| message.name().to_owned())
    }

    pub(crate) fn message_path(&self, name: Option<&str>) -> Result<Vec<u32>, SchemaError> {
        let mut all = Vec::new();
        self.collect_paths(&self.file.definitions, &[], &mut all);
        let Some((_, first)) = all.first() else {
            return Err(SchemaError("the schema defines no message: use a schema that does".to_owned()));
        };
        let Some(name) = name else { return Ok(first.clone()) };
        let name = name.trim_start_matches('.');
        if let Some((_, path)) = all.iter().find(|(full_name, _)| *full_name == name) {
            return Ok(path.clone());
        }
        let suffix = format!(".{name}");
        let matching: Vec<_> = all.iter().filter(|(full_name, _)| full_name.ends_with(&suffix)).collect();
        let (problem, choices) = match matching.as_slice() {
            [(_, path)] => return Ok(path.clone()),
            [] => ("no message", all.iter().collect()),
            _ => ("more than one message", matching),
        };
        let names: Vec<_> = choices.iter().take(NAMES_LISTED_MAX).map(|(full_name, _)| *full_name).collect();
        let more = if choices.len() > names.len() { ", ..." } else { "" };
        Err(SchemaError(format!(
            "the schema has {problem} named {name:.100}: use one of {}{more}",
            names.join(", ")
        )))
    }

    pub(crate) fn layout(&self, message_path: &[u32]) -> Layout {
        let message = self.message(message_path);
        message.map_or(Layout::Value(Vec::new()), |message| layout::layout(&self.types, message))
    }

    pub(crate) fn shape(&self, message_path: &[u32]) -> Result<Shape, PayloadError> {
        Ok(shape::message(&self.types, self.message(message_path)?, &mut Expansion::default()))
    }

    pub(crate) fn validate(&self, message_path: &[u32], payload: &[u8]) -> Result<(), PayloadError> {
        self.message_of(message_path, payload).map(drop)
    }

    pub(crate) fn visit(
        &self,
        message_path: &[u32],
        payload: &[u8],
        visitor: &mut dyn Visitor,
    ) -> Result<(), PayloadError> {
        let message = self.message_of(message_path, payload)?;
        let is_first = std::ptr::eq(message, self.message(&[])?);
        let is_ambiguous = |names: &[&str]| {
            // An object whose only member has the name of a message would be taken for that message.
            let is_namesake =
                |other: &types::Message| names.iter().copied().eq(other.name().rsplit('.').next());
            self.message_with_fields(names).is_some_and(|name| name != message.name())
                || self.find_message(&self.file.definitions, &is_namesake).is_some()
        };
        decode::visit(&self.types, message, (!is_first).then_some(&is_ambiguous), payload, visitor)
    }

    /// Returns the full name of the first message that has all these fields.
    pub(crate) fn message_with_fields(&self, names: &[&str]) -> Option<&str> {
        let has_fields = |message: &types::Message| names.iter().all(|name| message.member(name).is_some());
        self.find_message(&self.file.definitions, &has_fields).map(types::Message::name)
    }

    /// Searches the messages that can be the type of a record, in the order of the file.
    fn find_message(
        &self,
        definitions: &tree::Definitions,
        is_wanted: &dyn Fn(&types::Message) -> bool,
    ) -> Option<&types::Message> {
        definitions.messages.iter().filter(|message| !message.is_map_entry).find_map(|message| {
            let own = Some(&self.types.messages[message.index]).filter(|own| is_wanted(own));
            own.or_else(|| self.find_message(&message.definitions, is_wanted))
        })
    }

    pub(crate) fn encode_json(&self, message_path: &[u32], json: &Json) -> Result<Vec<u8>, PayloadError> {
        encode::encode(&self.types, self.message(message_path)?, json)
    }

    /// Returns the type of a payload after validating it. Clients that count a proto2 group among the nested types can use
    /// one as a record's type, so that reading of the path is tried second.
    fn message_of(&self, path: &[u32], payload: &[u8]) -> Result<&types::Message, PayloadError> {
        let validated = |message| validate::validate(&self.types, message, payload).map(|()| message);
        self.message(path).and_then(validated).or_else(|error| {
            self.message_by_descriptor(path).and_then(|message| validated(message).ok()).ok_or(error)
        })
    }

    /// Follows a path through all nested types, unless it leads neither to a group nor through one.
    fn message_by_descriptor(&self, path: &[u32]) -> Option<&types::Message> {
        let (first, rest) = path.split_first()?;
        let (mut message, mut has_group) = (self.message(&[*first]).ok()?, false);
        for index in rest {
            let nested = &self.types.messages[(*message.nested.get(*index as usize)?)?];
            has_group |= message.fields.iter().any(|field| {
                field.kind == Type::Group && std::ptr::eq(&self.types.messages[field.target], nested)
            });
            message = nested;
        }
        (has_group && !message.is_map_entry).then_some(message)
    }

    /// Returns the message at `path`, or the first one for an empty path.
    fn message(&self, path: &[u32]) -> Result<&types::Message, PayloadError> {
        let (first, rest) = path.split_first().unwrap_or((&0, &[]));
        let top = self.file.definitions.messages.get(*first as usize);
        let found =
            top.and_then(|top| rest.iter().try_fold(top, |outer, index| outer.nested(*index as usize)));
        found.map(|message| &self.types.messages[message.index]).ok_or_else(|| {
            let shown = &path[..path.len().min(10)];
            PayloadError(format!(
                "the schema has no message at index path {shown:?}: check that the record was written with this schema"
            ))
        })
    }

    /// Appends the full name and the path of every message that can be the type of a record.
    fn collect_paths<'a>(
        &'a self,
        definitions: &tree::Definitions,
        prefix: &[u32],
        all: &mut Vec<(&'a str, Vec<u32>)>,
    ) {
        for (position, message) in (0..).zip(&definitions.messages) {
            if !message.is_map_entry {
                let path = [prefix, &[position]].concat();
                all.push((self.types.messages[message.index].name(), path.clone()));
                self.collect_paths(&message.definitions, &path, all);
            }
        }
    }
}
