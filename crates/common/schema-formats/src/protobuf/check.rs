//! Checks a file and reduces it to the parts that `prost-reflect` needs to resolve names and encode payloads.
//!
//! The reduced file has the same declarations at the same indexes. It has no imports, defaults or reserved ranges, and of the options
//! only `packed`, `map_entry` and `allow_alias`.

use std::collections::HashSet;

use prost_reflect::prost_types::descriptor_proto::ExtensionRange;
use prost_reflect::prost_types::field_descriptor_proto::{Label, Type};
use prost_reflect::prost_types::{
    DescriptorProto, EnumDescriptorProto, EnumOptions, FieldDescriptorProto, FieldOptions,
    FileDescriptorProto, MessageOptions, UninterpretedOption,
};

use super::tree::{NumberSet, qualify};
use crate::error::SchemaError;
use crate::source::Strictness;

/// Maximum length of a full name or an import path. Every declaration stores the names of its enclosing scopes.
pub(super) const NAME_BYTES_MAX: usize = 512;
/// Maximum number of components of a package. Resolving a name searches each of them.
const PACKAGE_COMPONENTS_MAX: usize = 32;
/// Maximum number of extension ranges of a message. `prost-reflect` scans them for each field.
const EXTENSION_RANGES_MAX: usize = 200;
/// Maximum number of values of an enum. `prost-reflect` inserts each into a sorted vector.
const ENUM_VALUES_MAX: usize = 20_000;

/// The messages and field numbers of the options that the reduced file keeps.
const KEPT_OPTIONS: [(&str, i32); 3] = [
    ("google.protobuf.FieldOptions", 2),
    ("google.protobuf.MessageOptions", 7),
    ("google.protobuf.EnumOptions", 2),
];

pub(super) fn reduce(
    file: &FileDescriptorProto,
    strictness: Strictness,
) -> Result<FileDescriptorProto, SchemaError> {
    let syntax = file.syntax.clone().filter(|syntax| !syntax.is_empty());
    if let Some(syntax) = syntax.as_deref().filter(|syntax| !["proto2", "proto3"].contains(syntax)) {
        return Err(SchemaError(format!("the syntax {syntax:.40} is not supported: use proto2 or proto3")));
    }
    let package = file.package();
    if package.len() > NAME_BYTES_MAX || package.split('.').count() > PACKAGE_COMPONENTS_MAX {
        return Err(SchemaError(format!(
            "the package {package:.40} has more than {NAME_BYTES_MAX} bytes or {PACKAGE_COMPONENTS_MAX} components: shorten it"
        )));
    }
    let mut reduced = FileDescriptorProto {
        package: file.package.clone(),
        syntax,
        message_type: file.message_type.clone(),
        enum_type: file.enum_type.clone(),
        extension: file.extension.clone(),
        service: file.service.clone(),
        ..Default::default()
    };
    reduced.message_type.iter_mut().try_for_each(|message| reduce_message(message, package, strictness))?;
    reduced.enum_type.iter_mut().try_for_each(|declared| reduce_enum(declared, package, strictness))?;
    reduced.extension.iter_mut().try_for_each(|field| reduce_field(field, package))?;
    for service in &mut reduced.service {
        let scope = full_name(package, service.name())?;
        service.options = None;
        for method in &mut service.method {
            full_name(&scope, method.name())?;
            method.options = None;
        }
    }
    Ok(reduced)
}

fn reduce_message(
    message: &mut DescriptorProto,
    scope: &str,
    strictness: Strictness,
) -> Result<(), SchemaError> {
    let name = full_name(scope, message.name())?;
    let ranges = std::mem::take(&mut message.reserved_range);
    let names = std::mem::take(&mut message.reserved_name);
    if strictness == Strictness::New {
        let numbers =
            NumberSet::new(ranges.iter().map(|range| range.start()..=range.end().saturating_sub(1)));
        check_reserved(
            &name,
            &numbers,
            &names,
            message.field.iter().map(|field| (field.name(), field.number())),
        )?;
    }
    if message.extension_range.len() > EXTENSION_RANGES_MAX {
        return Err(SchemaError(format!(
            "{name} has more than {EXTENSION_RANGES_MAX} extension ranges: merge them"
        )));
    }
    for ExtensionRange { options, .. } in &mut message.extension_range {
        *options = None;
    }
    for oneof in &mut message.oneof_decl {
        full_name(&name, oneof.name())?;
        oneof.options = None;
    }
    // `protox` may give a synthetic oneof a name that is taken. No declared name starts with a digit.
    for index in
        message.field.iter().filter(|field| field.proto3_optional()).filter_map(|field| field.oneof_index)
    {
        if let Some(synthetic) = message.oneof_decl.get_mut(index as usize) {
            synthetic.name = Some(index.to_string());
        }
    }
    let options = message.options.take().unwrap_or_default();
    if flag(options.map_entry, &options.uninterpreted_option, "map_entry") == Some(true) {
        check_map_entry(message, &name)?;
        message.options = Some(MessageOptions { map_entry: Some(true), ..Default::default() });
    }
    // `prost-reflect` decodes options with a file's own definition of them, and panics if that contradicts the real one.
    if let Some((_, number)) = KEPT_OPTIONS.iter().find(|(options, _)| *options == name)
        && !message
            .field
            .iter()
            .any(|field| field.number() == *number && is_scalar(field) && field.r#type() == Type::Bool)
    {
        return Err(SchemaError(format!(
            "{name} differs from the one in descriptor.proto: use another package"
        )));
    }
    message
        .field
        .iter_mut()
        .chain(&mut message.extension)
        .try_for_each(|field| reduce_field(field, &name))?;
    message.enum_type.iter_mut().try_for_each(|declared| reduce_enum(declared, &name, strictness))?;
    message.nested_type.iter_mut().try_for_each(|nested| reduce_message(nested, &name, strictness))
}

fn reduce_field(field: &mut FieldDescriptorProto, scope: &str) -> Result<(), SchemaError> {
    let name = full_name(scope, field.name())?;
    if field.r#type.is_none_or(|kind| Type::try_from(kind).is_err()) && field.type_name().is_empty() {
        return Err(SchemaError(format!("{name} has no valid type: regenerate the descriptor")));
    }
    field.default_value = None;
    let options = field.options.take().unwrap_or_default();
    let packed = flag(options.packed, &options.uninterpreted_option, "packed");
    field.options = packed.map(|_| FieldOptions { packed, ..Default::default() });
    Ok(())
}

fn reduce_enum(
    declared: &mut EnumDescriptorProto,
    scope: &str,
    strictness: Strictness,
) -> Result<(), SchemaError> {
    let name = full_name(scope, declared.name())?;
    if declared.value.len() > ENUM_VALUES_MAX {
        return Err(SchemaError(format!(
            "{name} has more than {ENUM_VALUES_MAX} values: use an integer or a string"
        )));
    }
    let ranges = std::mem::take(&mut declared.reserved_range);
    let names = std::mem::take(&mut declared.reserved_name);
    if strictness == Strictness::New {
        let numbers = NumberSet::new(ranges.iter().map(|range| range.start()..=range.end()));
        check_reserved(
            &name,
            &numbers,
            &names,
            declared.value.iter().map(|value| (value.name(), value.number())),
        )?;
    }
    for value in &mut declared.value {
        full_name(scope, value.name())?;
        value.options = None;
    }
    let options = declared.options.take().unwrap_or_default();
    let allow_alias = flag(options.allow_alias, &options.uninterpreted_option, "allow_alias");
    declared.options = allow_alias.map(|_| EnumOptions { allow_alias, ..Default::default() });
    Ok(())
}

fn check_reserved<'a>(
    scope: &str,
    numbers: &NumberSet,
    names: &[String],
    mut members: impl Iterator<Item = (&'a str, i32)>,
) -> Result<(), SchemaError> {
    let names: HashSet<_> = names.iter().map(String::as_str).collect();
    match members.find(|(name, number)| names.contains(name) || numbers.contains(*number)) {
        Some((name, number)) => Err(SchemaError(format!(
            "{scope}.{name:.100} = {number} uses a reserved name or number: choose one that is not reserved"
        ))),
        None => Ok(()),
    }
}

fn check_map_entry(message: &DescriptorProto, name: &str) -> Result<(), SchemaError> {
    let field = |name, number| {
        let is_plain =
            |field: &&FieldDescriptorProto| field.label() == Label::Optional && field.oneof_index.is_none();
        message.field.iter().filter(is_plain).find(|field| field.name() == name && field.number() == number)
    };
    let has_key = field("key", 1).is_some_and(|key| {
        is_scalar(key) && !matches!(key.r#type(), Type::Float | Type::Double | Type::Bytes)
    });
    let has_value = field("value", 2).is_some_and(|value| value.r#type() != Type::Group);
    if has_key && has_value && message.field.len() == 2 {
        return Ok(());
    }
    Err(SchemaError(format!(
        "the map entry {name} must have only key = 1, of an integer, bool or string type, and value = 2: use map<,> instead"
    )))
}

fn is_scalar(field: &FieldDescriptorProto) -> bool {
    field.type_name().is_empty() && field.label() != Label::Repeated
}

/// Returns a boolean option. A descriptor has it as a field, and parsed text as an uninterpreted option.
fn flag(interpreted: Option<bool>, uninterpreted: &[UninterpretedOption], name: &str) -> Option<bool> {
    let is_named = |option: &&UninterpretedOption| matches!(option.name.as_slice(), [part] if !part.is_extension && part.name_part == name);
    interpreted.or_else(|| uninterpreted.iter().rfind(is_named)?.identifier_value().parse().ok())
}

/// Checks a declaration's name and returns its full name.
fn full_name(scope: &str, name: &str) -> Result<String, SchemaError> {
    let is_identifier = name.starts_with(|first: char| !first.is_ascii_digit())
        && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_');
    let full_name = qualify(scope, name);
    if !is_identifier {
        Err(SchemaError(format!(
            "the name \"{full_name:.100}\" is invalid: use letters, digits and underscores"
        )))
    } else if full_name.len() > NAME_BYTES_MAX {
        Err(SchemaError(format!(
            "the full name {full_name:.100} is longer than {NAME_BYTES_MAX} bytes: shorten it"
        )))
    } else {
        Ok(full_name)
    }
}
