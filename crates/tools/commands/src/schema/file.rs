//! Reads a schema from a file, and determines its type and references.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use clap::Args;
use client::SchemaRegistry;
use client::schema_registry::{Definition, Reference, Version};
use schema_formats::Format;
use serde_json::Value;

use crate::ui::Failure;

/// Registries accept 1 MB, but a file may also have indentation and comments, and be UTF-16.
const FILE_BYTES_MAX: u64 = 16 << 20;
/// The version of a reference to the latest version.
const LATEST: i32 = -1;

#[derive(Args, Debug)]
pub(super) struct FileArgs {
    /// The file's schema type: avro, protobuf or json [default: by its extension, or else its content]
    #[arg(short = 't', long = "type", value_name = "TYPE")]
    format: Option<Format>,
    /// A schema that the file refers to by NAME (an Avro name, an import path or a $ref); repeatable [default: the subject NAME, and its latest version]
    #[arg(short, long = "reference", value_name = "NAME[=SUBJECT[@VERSION]]", value_parser = parse_reference)]
    references: Vec<Reference>,
}

impl FileArgs {
    /// Reads the schema at `path`, or from stdin for `-`. It is meant for `subject`, whose context its references share.
    pub(super) async fn read(
        &self,
        registry: &SchemaRegistry,
        subject: &str,
        path: &Path,
    ) -> Result<Definition, Failure> {
        let wrong = |reason: String| Failure::usage(format!("{}: {reason}", path.display()));
        let text = read_text(path).map_err(|error| wrong(error.to_string()))?;
        let format = match self.format.or_else(|| format_of_extension(path)) {
            Some(format) => format,
            None => format_of_content(&text).map_err(wrong)?,
        };
        let mut definition = Definition::new(format.name(), text);
        for reference in &self.references {
            let mut reference = reference.clone();
            // Not every registry accepts -1.
            if reference.version == LATEST {
                let target = reference.subject_in_context_of(subject);
                let latest = registry.version(&target, Version::Latest, false).await.map_err(|error| {
                    let failure = Failure::from(error);
                    Failure {
                        message: format!("reference {}: {}", reference.name, failure.message),
                        ..failure
                    }
                })?;
                reference.version = latest.version.unwrap_or(LATEST);
            }
            definition.references.push(reference);
        }
        Ok(definition)
    }
}

fn parse_reference(text: &str) -> Result<Reference, String> {
    let (name, target) = text.split_once('=').unwrap_or((text, text));
    let (subject, version) = match target.rsplit_once('@').filter(|_| text.contains('=')) {
        Some((subject, version)) => (subject, version.parse()?),
        None => (target, Version::Latest),
    };
    if name.is_empty() || subject.is_empty() {
        return Err("expected NAME, NAME=SUBJECT or NAME=SUBJECT@VERSION".to_owned());
    }
    let version = match version {
        Version::Latest => LATEST,
        Version::Number(number) => number,
    };
    Ok(Reference { name: name.to_owned(), subject: subject.to_owned(), version })
}

fn read_text(path: &Path) -> io::Result<String> {
    let source: Box<dyn Read> =
        if path == Path::new("-") { Box::new(io::stdin()) } else { Box::new(File::open(path)?) };
    let mut bytes = Vec::new();
    if source.take(FILE_BYTES_MAX + 1).read_to_end(&mut bytes)? as u64 > FILE_BYTES_MAX {
        return Err(io::Error::other(format!("the file is larger than {} MiB", FILE_BYTES_MAX >> 20)));
    }
    let text = ::config::decode_text(&bytes)?;
    // A registry would take an empty text to mean the latest version's.
    if text.trim().is_empty() { Err(io::Error::other("the file is empty")) } else { Ok(text) }
}

/// `.json` is used for both Avro and JSON Schema.
fn format_of_extension(path: &Path) -> Option<Format> {
    match &*path.extension()?.to_str()?.to_ascii_lowercase() {
        "avsc" => Some(Format::Avro),
        "proto" => Some(Format::Protobuf),
        _ => None,
    }
}

fn format_of_content(text: &str) -> Result<Format, String> {
    let is_keyword = |word: &str| matches!(word, "syntax" | "edition" | "message" | "enum" | "package");
    let starts_like_json = text.trim_start().starts_with(['{', '[', '"']);
    let mut first_words = text.lines().filter_map(|line| line.trim_start().split([' ', '\t', '=']).next());
    let format = match serde_json::from_str(text) {
        Ok(json) => format_of_json(&json),
        Err(error) if starts_like_json => return Err(format!("not valid JSON: {error}")),
        Err(_) if first_words.any(is_keyword) => Some(Format::Protobuf),
        Err(error) => return Err(format!("neither Protobuf nor valid JSON: {error}")),
    };
    format.ok_or_else(|| "failed to determine the schema type: pass --type avro, protobuf or json".to_owned())
}

/// Returns `None` for a schema such as `{"type": "string"}`, which is valid in both formats. The parser limits the depth.
fn format_of_json(json: &Value) -> Option<Format> {
    const JSON_KEYWORDS: [&str; 9] =
        ["$schema", "$id", "$ref", "$defs", "definitions", "properties", "oneOf", "anyOf", "allOf"];
    let members = match json {
        Value::Object(members) => members,
        Value::String(_) | Value::Array(_) => return Some(Format::Avro),
        Value::Bool(_) => return Some(Format::Json),
        Value::Null | Value::Number(_) => return None,
    };
    match json["type"].as_str() {
        Some(
            "record" | "error" | "enum" | "fixed" | "map" | "int" | "long" | "float" | "double" | "bytes",
        ) => Some(Format::Avro),
        Some("object" | "integer" | "number") => Some(Format::Json),
        _ if JSON_KEYWORDS.iter().any(|name| members.contains_key(*name)) => Some(Format::Json),
        // In both formats, `items` can be an array.
        Some("array") if !json["items"].is_array() => format_of_json(&json["items"]),
        _ if members.contains_key("logicalType") => Some(Format::Avro),
        _ if !members.contains_key("type") && !members.contains_key("fields") => Some(Format::Json),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn type_is_recognized_by_content_unless_it_is_ambiguous() {
        for (text, format) in [
            (r#"{"type": "record", "name": "A", "properties": {}}"#, Some(Format::Avro)),
            (r#"["null", "string"]"#, Some(Format::Avro)),
            (r#"{"type": "array", "items": "int"}"#, Some(Format::Avro)),
            (r#"{"type": "string", "logicalType": "uuid"}"#, Some(Format::Avro)),
            (r##"{"type": "array", "items": {"$ref": "#"}}"##, Some(Format::Json)),
            (r#"{"$schema": "x", "type": "string"}"#, Some(Format::Json)),
            (r#"{"enum": [1]}"#, Some(Format::Json)),
            ("// Orders\nsyntax=\"proto3\";", Some(Format::Protobuf)),
            (r#"{"type": "string"}"#, None),
            (r#"{"name": "A", "fields": []}"#, None),
            ("a message to you", None),
        ] {
            assert_eq!(format_of_content(text).ok(), format, "{text}");
        }
        assert!(format_of_content("{\n\"a\": 1,\n}").unwrap_err().contains("line 3"));
        assert!(format_of_content("// Orders\n{}").unwrap_err().contains("line 1"));
        assert_eq!(format_of_extension(Path::new("A.AVSC")), Some(Format::Avro));
    }

    #[test]
    fn reference_defaults_to_the_latest_version_of_its_name() {
        let parse = |text| {
            parse_reference(text).map(|found| format!("{} {} {}", found.name, found.subject, found.version))
        };
        assert_eq!(parse("a/b.proto").unwrap(), "a/b.proto a/b.proto -1");
        assert_eq!(parse("a.B=:.prod:b@3").unwrap(), "a.B :.prod:b 3");
        assert_eq!(parse("a=me@b@latest").unwrap(), "a me@b -1");
        for wrong in ["", "a=", "=b", "a=b@0", "a=b@x"] {
            assert!(parse(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn windows_encodings_are_read_and_an_empty_file_is_refused() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let read = |bytes: &[u8]| std::fs::write(&file, bytes).and_then(|()| read_text(file.path()));
        let utf_16: Vec<u8> = "\u{feff}\"é\"\r\n".encode_utf16().flat_map(u16::to_le_bytes).collect();
        for bytes in [&utf_16[..], "\u{feff}\"é\"\r\n".as_bytes()] {
            assert_eq!(read(bytes).unwrap(), "\"é\"\n");
        }
        assert_eq!(read(b"\xef\xbb\xbf\r\n").unwrap_err().to_string(), "the file is empty");
    }
}
