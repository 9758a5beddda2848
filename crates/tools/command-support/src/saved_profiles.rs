//! The profiles on disk. Each is a `client.properties` file in the user's configuration directory.

use std::fs;
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};

use client::Properties;

use super::ui::Failure;

const CURRENT: &str = "current";
const EXTENSION: &str = "properties";

fn directory() -> Result<PathBuf, Failure> {
    let of = |name: &str| std::env::var_os(name).filter(|value| !value.is_empty()).map(PathBuf::from);
    let base = of("XDG_CONFIG_HOME").or_else(|| of("HOME").map(|home| home.join(".config")));
    let base = base
        .ok_or_else(|| Failure::usage("failed to find the profile directory: HOME is not set".to_owned()))?;
    Ok(base.join("ottla").join("profiles"))
}

pub(crate) fn tokens_beside(settings: &Path) -> PathBuf {
    settings.with_added_extension("tokens")
}

pub fn path_of(name: &str) -> Result<PathBuf, Failure> {
    let is_fit = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_');
    if name.is_empty() || !name.chars().all(is_fit) {
        return Err(Failure::usage(format!(
            "{name:?}: a profile name may contain only letters, digits, - and _"
        )));
    }
    Ok(directory()?.join(format!("{name}.{EXTENSION}")))
}

pub fn failed(path: &Path) -> impl FnOnce(io::Error) -> Failure {
    let path = path.display().to_string();
    move |error| Failure::new("PROFILE", format!("{path}: {error}"))
}

pub fn exists(name: &str) -> bool {
    path_of(name).is_ok_and(|path| path.exists())
}

/// Returns the names of all profiles, sorted.
pub fn names() -> Result<Vec<String>, Failure> {
    let paths = fs::read_dir(directory()?).into_iter().flatten().flatten().map(|entry| entry.path());
    let paths = paths.filter(|path| path.extension().is_some_and(|ending| ending == EXTENSION));
    let mut names: Vec<String> =
        paths.filter_map(|path| Some(path.file_stem()?.to_string_lossy().into_owned())).collect();
    names.sort();
    Ok(names)
}

/// Returns the settings of a profile.
pub fn load(name: &str) -> Result<Properties, Failure> {
    let path = path_of(name)?;
    Properties::read(&path).map_err(|error| match error.kind() {
        io::ErrorKind::NotFound => missing(name),
        _ => failed(&path)(error),
    })
}

fn missing(name: &str) -> Failure {
    let mut failure = Failure::usage(format!("profile {name} does not exist"));
    if let Some(near) = ::config::nearest(name, names().unwrap_or_default().iter().map(String::as_str)) {
        failure.suggest(near);
    }
    failure.with_hint("ottla profile list shows the existing profiles")
}

/// Parses an option that names the profile of a second cluster. Returns the profile's file.
pub fn parse_file(name: &str) -> Result<PathBuf, String> {
    load(name).and_then(|_| path_of(name)).map_err(|failure| failure.message)
}

pub fn current_name() -> Option<String> {
    let text = ::config::read_text(&directory().ok()?.join(CURRENT)).ok()?;
    Some(text.trim().to_owned()).filter(|name| !name.is_empty())
}

/// Writes a profile, and returns its file.
pub fn save(name: &str, properties: &Properties) -> Result<PathBuf, Failure> {
    let (path, directory) = (path_of(name)?, directory()?);
    fs::create_dir_all(&directory).map_err(failed(&directory))?;
    let mut text = String::new();
    for (key, value) in properties.iter() {
        text.push_str(&format!("{}={}\n", property(key, true), property(value, false)));
    }
    write_private(&path, &text).map_err(failed(&path))?;
    Ok(path)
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

pub fn choose(name: &str) -> Result<(), Failure> {
    load(name)?;
    let path = directory()?.join(CURRENT);
    fs::write(&path, format!("{name}\n")).map_err(failed(&path))
}

pub fn clear() -> Result<(), Failure> {
    let path = directory()?.join(CURRENT);
    match fs::remove_file(&path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(failed(&path)(error)),
        _ => Ok(()),
    }
}

/// Deletes the tokens that `ottla login` has stored for a profile, if any.
pub fn delete_tokens(name: &str) -> Result<(), Failure> {
    let tokens = tokens_beside(&path_of(name)?);
    if tokens.exists() { fs::remove_file(&tokens).map_err(failed(&tokens)) } else { Ok(()) }
}

pub fn delete(name: &str) -> Result<(), Failure> {
    load(name)?;
    let path = path_of(name)?;
    delete_tokens(name)?;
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
