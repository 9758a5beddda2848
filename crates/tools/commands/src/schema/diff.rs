//! `ottla schema diff`

use std::io::IsTerminal as _;
use std::path::Path;

use clap::Args;
use client::SchemaRegistry;
use client::schema_registry::{Definition, Version};
use schema_formats::Format;
use schema_formats::diff::{self, Change, Line};
use serde_json::json;

use super::file::FileArgs;
use crate::common::{Common, Session};
use crate::registry::RegistryArgs;
use crate::ui::{Column, Failure, Outcome, col, escape};

const COLUMNS: &[Column] = &[col("OLD", "old"), col("NEW", "new"), col("CHANGED", "changed")];

#[derive(Args, Debug)]
pub(crate) struct DiffArgs {
    subject: String,
    /// The old and the new side. A single version is the old side and a single file the new one; the other side is the latest version
    #[arg(value_name = "VERSION|FILE", num_args = 0..=2)]
    sides: Vec<String>,
    /// Unchanged lines to show around each change
    #[arg(short = 'U', long, value_name = "LINES", default_value_t = 3)]
    context: usize,
    #[command(flatten)]
    content: FileArgs,
    #[command(flatten)]
    registry: RegistryArgs,
    #[command(flatten)]
    pub(super) common: Common,
}

struct Side {
    label: String,
    schema: Definition,
    is_file: bool,
}

pub(super) async fn diff(session: &Session, args: &DiffArgs) -> Result<Outcome, Failure> {
    let registry = args.registry.open(session)?;
    let [old, new] = side_names(&registry, args).await?;
    let mut sides = [side(&registry, args, &old).await?, side(&registry, args, &new).await?];
    if sides.iter().any(|side| side.is_file) {
        align_files(&registry, &args.subject, &mut sides).await;
    }
    let has_new_type = sides[0].schema.kind != sides[1].schema.kind;
    let [old_text, new_text] = sides.each_ref().map(|side| text_of(&side.schema, has_new_type));
    let lines = diff::lines(&old_text, &new_text);
    let hunks = diff::hunks(&lines, args.context);
    let [old, new] = sides.map(|side| side.label);
    let unified = |is_coloured: bool| match hunks.is_empty() {
        true => String::new(),
        false => format!("--- {}\n+++ {}\n{}", escape(&old), escape(&new), print_hunks(&hunks, is_coloured)),
    };
    let item = json!({ "subject": args.subject, "old": old, "new": new, "changed": !hunks.is_empty(), "diff": unified(false) });
    let is_plain =
        args.common.no_color || std::env::var_os("NO_COLOR").is_some_and(|value| !value.is_empty());
    Ok(Outcome::table(COLUMNS, vec![item]).text(unified(!is_plain && std::io::stdout().is_terminal())))
}

async fn side_names(registry: &SchemaRegistry, args: &DiffArgs) -> Result<[String; 2], Failure> {
    let latest = Version::Latest.to_string();
    Ok(match &args.sides[..] {
        [] => match registry.versions(&args.subject, false).await?[..] {
            [.., old, new] => [old.to_string(), new.to_string()],
            _ => {
                return Err(Failure::usage(format!(
                    "{} has only one version: name a file to compare it with",
                    args.subject
                )));
            }
        },
        [version] if version.parse::<Version>().is_ok() => [version.clone(), latest],
        [file] => [latest, file.clone()],
        [old, new] => [old.clone(), new.clone()],
        _ => return Err(Failure::usage("expected at most two versions or files".to_owned())),
    })
}

async fn side(registry: &SchemaRegistry, args: &DiffArgs, name: &str) -> Result<Side, Failure> {
    let Ok(version) = name.parse() else {
        let schema = args.content.read(registry, &args.subject, Path::new(name)).await?;
        return Ok(Side { label: name.to_owned(), schema, is_file: true });
    };
    let stored = registry.version(&args.subject, version, version != Version::Latest).await?;
    let label = format!("{}@{}", args.subject, stored.version.map_or(version, Version::Number));
    Ok(Side { label, schema: stored.definition, is_file: false })
}

/// Removes the differences that registering a file would not make. A file has no metadata or rules, and without
/// options no references, so it takes those of the version. Both sides are printed as a registry would store them.
async fn align_files(registry: &SchemaRegistry, subject: &str, sides: &mut [Side; 2]) {
    let version = sides.iter().find(|side| !side.is_file).map(|side| side.schema.clone());
    for Side { schema, is_file, .. } in sides {
        if let Some(version) = version.as_ref().filter(|version| *is_file && version.kind == schema.kind) {
            (schema.metadata, schema.rule_set) = (version.metadata.clone(), version.rule_set.clone());
            if schema.references.is_empty() {
                schema.references.clone_from(&version.references);
            }
        }
        // A schema that cannot be parsed is compared as it is written.
        if let Ok((parsed, _)) = record_codec::load(registry, Some(subject), schema).await {
            schema.text = parsed.stored_text();
        }
    }
}

/// Lays out everything that distinguishes one version from another.
fn text_of(schema: &Definition, with_type: bool) -> String {
    let mut text = if with_type { format!("type {}\n", schema.kind) } else { String::new() };
    text += &diff::layout(schema.kind.parse().unwrap_or(Format::Protobuf), &schema.text);
    for reference in &schema.references {
        text += &format!("reference {}={}@{}\n", reference.name, reference.subject, reference.version);
    }
    for (name, json) in [("metadata", &schema.metadata), ("ruleSet", &schema.rule_set)] {
        if let Some(json) = json {
            text += &format!("{name} {}", diff::layout(Format::Json, &json.to_string()));
        }
    }
    text
}

fn print_hunks(hunks: &[&[Line<'_>]], is_coloured: bool) -> String {
    let mut text = String::new();
    for hunk in hunks {
        let Some(first) = hunk.first() else { continue };
        let without = |change: Change| hunk.iter().filter(|line| line.change != change).count();
        let (old_len, new_len) = (without(Change::Added), without(Change::Removed));
        text += &format!("@@ -{},{old_len} +{},{new_len} @@\n", first.old_number, first.new_number);
        for line in *hunk {
            let (start, end) = match line.change {
                Change::Removed if is_coloured => ("\x1b[31m", "\x1b[0m"),
                Change::Added if is_coloured => ("\x1b[32m", "\x1b[0m"),
                _ => ("", ""),
            };
            text += &format!("{start}{}{}{end}\n", line.change.marker(), escape(line.text));
        }
    }
    text
}

#[test]
fn hunks_are_unified_and_their_text_is_escaped() {
    let lines = diff::lines("a\nb\n", "a\n\u{1b}[2J\nc\n");
    assert_eq!(print_hunks(&diff::hunks(&lines, 1), false), "@@ -1,2 +1,3 @@\n a\n-b\n+\\u{1b}[2J\n+c\n");
}
