//! `ottla profile`: named clusters. A profile is a `client.properties` file in the user's configuration
//! directory.

use std::fs;
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use clap::{Args, Subcommand};
use client::Properties;
use serde_json::{Value, json};

use super::ui::{Column, Failure, Outcome, Output, col, print_stderr, table, write_out};
use super::words::parse_assignment;

const CURRENT: &str = "current";
const EXTENSION: &str = "properties";

#[derive(Subcommand, Debug)]
pub(crate) enum ProfileVerb {
    /// List profiles; * marks the default one
    #[command(visible_alias = "ls")]
    List(PlainArgs),
    /// Save a cluster's connection settings as a profile
    #[command(after_help = "Examples:\n  ottla profile create test bootstrap.servers=test:9092\n  \
                            ottla profile create prod --from client.properties")]
    Create(CreateArgs),
    /// Make a profile the default
    Use(NameArgs),
    /// Clear the default profile
    Clear(PlainArgs),
    /// Delete a profile
    #[command(visible_alias = "rm")]
    Delete(NameArgs),
}

#[derive(Args, Debug)]
pub(crate) struct PlainArgs {
    /// The output format
    #[arg(short, long, value_enum, default_value_t = Output::Table)]
    output: Output,
}

#[derive(Args, Debug)]
pub(crate) struct NameArgs {
    name: String,
}

#[derive(Args, Debug)]
pub(crate) struct CreateArgs {
    name: String,
    /// Client settings, by their Java or librdkafka names
    #[arg(value_name = "KEY=VALUE", value_parser = parse_assignment)]
    settings: Vec<(String, String)>,
    /// Start from the settings in this file
    #[arg(long, value_name = "FILE")]
    from: Option<PathBuf>,
}

pub(crate) fn run(verb: ProfileVerb) -> ExitCode {
    let (command, output, done) = match verb {
        ProfileVerb::List(args) => ("profile list", args.output, list(args.output)),
        ProfileVerb::Create(args) => ("profile create", Output::Table, create(&args)),
        ProfileVerb::Use(args) => ("profile use", Output::Table, choose(&args.name)),
        ProfileVerb::Clear(args) => ("profile clear", args.output, clear()),
        ProfileVerb::Delete(args) => ("profile delete", Output::Table, delete(&args.name)),
    };
    match done {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => Outcome::report(failure, command, output),
    }
}

fn directory() -> Result<PathBuf, Failure> {
    let of = |name: &str| std::env::var_os(name).filter(|value| !value.is_empty()).map(PathBuf::from);
    let base = of("XDG_CONFIG_HOME").or_else(|| of("HOME").map(|home| home.join(".config")));
    let base = base
        .ok_or_else(|| Failure::usage("failed to find the profile directory: HOME is not set".to_owned()))?;
    Ok(base.join("ottla").join("profiles"))
}

fn path_of(name: &str) -> Result<PathBuf, Failure> {
    let is_fit = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_');
    if name.is_empty() || !name.chars().all(is_fit) {
        return Err(Failure::usage(format!(
            "{name:?}: a profile name may contain only letters, digits, - and _"
        )));
    }
    Ok(directory()?.join(format!("{name}.{EXTENSION}")))
}

fn failed(path: &Path) -> impl FnOnce(io::Error) -> Failure {
    let path = path.display().to_string();
    move |error| Failure::new("PROFILE", format!("{path}: {error}"))
}

/// The settings of a profile.
pub(crate) fn load(name: &str) -> Result<Properties, Failure> {
    let path = path_of(name)?;
    Properties::read(&path).map_err(|error| match error.kind() {
        io::ErrorKind::NotFound => Failure::usage(format!("profile {name} does not exist"))
            .with_hint("ottla profile list shows the existing profiles"),
        _ => failed(&path)(error),
    })
}

/// Returns the settings of the active profile, if there is one.
pub(crate) fn current() -> Result<Option<Properties>, Failure> {
    current_name().map(|name| load(&name)).transpose()
}

fn current_name() -> Option<String> {
    let text = ::config::read_text(&directory().ok()?.join(CURRENT)).ok()?;
    Some(text.trim().to_owned()).filter(|name| !name.is_empty())
}

const COLUMNS: &[Column] = &[col("PROFILE", "profile"), col("IN-USE", "in_use"), col("BROKERS", "brokers")];

fn list(output: Output) -> Result<(), Failure> {
    let current = current_name();
    let mut names = Vec::new();
    if let Ok(entries) = fs::read_dir(directory()?) {
        let paths = entries.flatten().map(|entry| entry.path());
        let paths = paths.filter(|path| path.extension().is_some_and(|ending| ending == EXTENSION));
        names.extend(paths.filter_map(|path| Some(path.file_stem()?.to_string_lossy().into_owned())));
    }
    names.sort();
    let mut items: Vec<Value> = Vec::new();
    for name in names {
        let brokers = load(&name)?.first(&["bootstrap.servers", "metadata.broker.list"]).map(str::to_owned);
        items.push(json!({
            "profile": name,
            "in_use": if current.as_ref() == Some(&name) { "*" } else { "" },
            "brokers": brokers,
        }));
    }
    match output {
        Output::Json => Outcome::table(COLUMNS, items).print_json("profile list"),
        Output::Yaml => Outcome::table(COLUMNS, items).print_yaml("profile list"),
        _ => drop(write_out(table(COLUMNS, &items, true).as_bytes())),
    }
    Ok(())
}

fn create(args: &CreateArgs) -> Result<(), Failure> {
    let path = path_of(&args.name)?;
    let mut properties = match &args.from {
        Some(from) => Properties::read(from).map_err(failed(from))?,
        None => Properties::default(),
    };
    args.settings.iter().for_each(|(key, value)| properties.set(key, value));
    client::ClientOptions::from_properties(&properties).map_err(|error| Failure::usage(error.to_string()))?;
    let directory = directory()?;
    fs::create_dir_all(&directory).map_err(failed(&directory))?;
    let mut text = String::new();
    for (key, value) in properties.iter() {
        text.push_str(&format!("{}={}\n", property(key, true), property(value, false)));
    }
    write_private(&path, &text).map_err(failed(&path))?;
    print_stderr(&format!("saved profile {} in {}", args.name, path.display()));
    Ok(())
}

/// Escapes a key or value for a Java properties file.
fn property(text: &str, is_key: bool) -> String {
    let mut escaped = String::with_capacity(text.len());
    for (at, c) in text.chars().enumerate() {
        match c {
            '\\' => escaped.push_str("\\\\"),
            '\n' => escaped.push_str("\\n"),
            '\r' => escaped.push_str("\\r"),
            '\t' => escaped.push_str("\\t"),
            ' ' if is_key || at == 0 => escaped.push_str("\\ "),
            '=' | ':' | '#' | '!' if is_key => escaped.extend(['\\', c]),
            c => escaped.push(c),
        }
    }
    escaped
}

/// Writes a file that only its owner can read, since it may contain a password.
fn write_private(path: &Path, text: &str) -> io::Result<()> {
    use std::os::unix::fs::{OpenOptionsExt as _, PermissionsExt as _};
    let mut file = fs::OpenOptions::new().write(true).create(true).truncate(true).mode(0o600).open(path)?;
    file.set_permissions(fs::Permissions::from_mode(0o600))?;
    file.write_all(text.as_bytes())
}

fn choose(name: &str) -> Result<(), Failure> {
    load(name)?;
    let path = directory()?.join(CURRENT);
    fs::write(&path, format!("{name}\n")).map_err(failed(&path))
}

fn clear() -> Result<(), Failure> {
    let path = directory()?.join(CURRENT);
    match fs::remove_file(&path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(failed(&path)(error)),
        _ => Ok(()),
    }
}

fn delete(name: &str) -> Result<(), Failure> {
    load(name)?;
    let path = path_of(name)?;
    fs::remove_file(&path).map_err(failed(&path))?;
    if current_name().as_deref() == Some(name) { clear() } else { Ok(()) }
}

#[test]
fn saved_profile_round_trips() {
    for text in ["plain", " a=b\\c: d\n", "#!"] {
        let line = format!("{}={}", property(text, true), property(text, false));
        assert_eq!(Properties::parse(&line).unwrap().get(text), Some(text), "{line}");
    }
}
