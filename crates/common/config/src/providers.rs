//! `config.providers` (KIP-297, KIP-421, KIP-887): `${env:NAME}`, `${file:PATH:KEY}` and `${directory:PATH:FILE}` in the
//! configuration file, and in a client's settings.
//!
//! A node resolves placeholders only in that file, so that setting a broker's configuration over the network
//! cannot read its files or environment. In environment variables and on the command line a placeholder is
//! rejected, because it would otherwise become a literal value or directory name.

use std::path::{Path, PathBuf};

use plain_text::properties;
use regex::Regex;

use super::error::Problem;
use super::origin::{Origin, Setting};
use super::text;
use super::value::parse_list;
use super::{environment, keys, nearest};

const PACKAGE: &str = "org.apache.kafka.common.config.provider.";
/// Kafka's own pattern: provider, path, key.
const PLACEHOLDER: &str = r"\$\{([^}]*?):(?:([^}]*?):)?([^}]*?)\}";
/// The conventional names of Kafka's built-in providers.
const USUAL_NAMES: [&str; 3] = ["env", "file", "directory"];

/// Resolves the placeholders in the values from the configuration file.
pub(super) fn resolve(
    settings: &mut [Setting],
    environment: &[(String, String)],
    problems: &mut Vec<Problem>,
) {
    let providers = Provider::all(settings, problems);
    if !settings.iter().any(|setting| setting.value.contains("${")) {
        return;
    }
    let Ok(placeholder) = Regex::new(PLACEHOLDER) else { return };
    for setting in
        settings.iter_mut().filter(|setting| !setting.name.starts_with(keys::CONFIG_PROVIDERS.name()))
    {
        let mut resolved = String::with_capacity(setting.value.len());
        let mut end = 0;
        for found in placeholder.captures_iter(&setting.value) {
            let Some(whole) = found.get(0) else { continue };
            let part = |index| found.get(index).map_or("", |part| part.as_str());
            let provider = providers.iter().find(|provider| provider.name == part(1));
            if provider.is_none() && !USUAL_NAMES.contains(&part(1)) {
                // A plugin's syntax, or an unconfigured provider. Kafka leaves it unchanged too.
                continue;
            }
            match value_of(provider, part(1), part(2), part(3), &setting.origin, environment) {
                Ok(value) => {
                    resolved.push_str(&setting.value[end..whole.start()]);
                    resolved.push_str(&value);
                    end = whole.end();
                }
                Err((what, remedy)) => problems.push(Problem::with_remedy(
                    format!("{}: {}: {} {what}", setting.origin, setting.name, whole.as_str()),
                    remedy,
                )),
            }
        }
        if end > 0 {
            resolved.push_str(&setting.value[end..]);
            problems.extend(check_stranded_data(setting, &resolved));
            setting.value = resolved;
        }
    }
}

/// Returns a client's settings with their placeholders resolved, from this process's environment and files. Never pass settings
/// that arrived over the network.
///
/// # Errors
/// Returns the first placeholder that cannot be resolved.
pub fn resolve_client_placeholders<'a>(
    pairs: impl Iterator<Item = (&'a str, &'a str)>,
) -> Result<Vec<Setting>, Problem> {
    let setting = |(name, value): (&str, &str)| Setting {
        name: name.to_owned(),
        value: value.to_owned(),
        origin: Origin::Client,
    };
    let mut settings: Vec<Setting> = pairs.map(setting).collect();
    let variables = std::env::vars_os()
        .filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)));
    let mut problems = Vec::new();
    resolve(&mut settings, &variables.collect::<Vec<_>>(), &mut problems);
    problems.into_iter().next().map_or(Ok(settings), Err)
}

/// Returns whether `setting` comes from a variable that names no key, and that a placeholder in `file` reads.
pub(super) fn is_only_referenced(setting: &Setting, file: &[Setting]) -> bool {
    let Origin::Environment(variable) = &setting.origin else { return false };
    let placeholder_end = format!(":{variable}}}");
    file.iter().any(|other| other.value.contains(&placeholder_end))
        && !environment::names_a_key(variable)
        && !nearest::is_known_undeclared(&setting.name)
}

/// Detects data in a directory literally named after a placeholder, as created by releases that did not
/// resolve them. Starting in the resolved directory would show an empty cluster.
fn check_stranded_data(setting: &Setting, resolved: &str) -> Option<Problem> {
    if ![keys::LOG_DIRS.name(), keys::LOG_DIR.name(), keys::METADATA_LOG_DIR.name()].contains(&&*setting.name)
    {
        return None;
    }
    let has_data = |dir: &str| Path::new(dir).join("meta.properties").exists();
    let (old, new) = (parse_list(&setting.value), parse_list(resolved));
    let (old, new) = old.iter().zip(&new).find(|(old, new)| old != new && has_data(old) && !has_data(new))?;
    let what = format!(
        "{}: {} = {new}: no data found there, but the directory {old} has data",
        setting.origin, setting.name
    );
    Some(Problem::with_remedy(
        what,
        format!("move the contents of {old} to {new}, or remove {old} to start empty"),
    ))
}

/// A problem and its remedy.
type Refusal = (String, String);

fn value_of(
    provider: Option<&Provider>,
    name: &str,
    path: &str,
    key: &str,
    origin: &Origin,
    environment: &[(String, String)],
) -> Result<String, Refusal> {
    if !matches!(origin, Origin::Toml { .. } | Origin::Properties { .. } | Origin::Client) {
        let remedy = "write the value itself, or put the setting into the configuration file";
        return Err(("is resolved in a configuration file only".to_owned(), remedy.to_owned()));
    }
    let Some(provider) = provider else {
        let class = Kind::of_name(name).map_or("", Kind::class);
        let remedy =
            format!("add config.providers = {name} and config.providers.{name}.class = {PACKAGE}{class}");
        return Err((format!("has no provider {name}"), remedy));
    };
    let Some(kind) = provider.kind else {
        let remedy = format!(
            "write the value itself, or use EnvVarConfigProvider, FileConfigProvider or DirectoryConfigProvider of {}",
            PACKAGE.trim_end_matches('.')
        );
        return Err((
            format!("needs the class of config.providers.{name}, and custom Java classes cannot be loaded"),
            remedy,
        ));
    };
    provider
        .get(kind, path, key, environment)
        .map_err(|what| (what, "correct the placeholder or its source, or write the value itself".to_owned()))
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    Environment,
    File,
    Directory,
}

impl Kind {
    const ALL: [Self; 3] = [Self::Environment, Self::File, Self::Directory];

    fn class(self) -> &'static str {
        match self {
            Self::Environment => "EnvVarConfigProvider",
            Self::File => "FileConfigProvider",
            Self::Directory => "DirectoryConfigProvider",
        }
    }

    fn of_name(name: &str) -> Option<Self> {
        USUAL_NAMES.iter().zip(Self::ALL).find(|(usual, _)| **usual == name).map(|(_, kind)| kind)
    }
}

/// One entry of `config.providers`.
#[derive(Debug)]
struct Provider {
    name: String,
    /// `None` for an unsupported class.
    kind: Option<Kind>,
    /// `allowlist.pattern`: the variables that may be read.
    allowed_names: Option<Regex>,
    /// `allowed.paths`: the directories from which files may be read. Empty allows all.
    allowed_paths: Vec<PathBuf>,
}

impl Provider {
    fn all(settings: &[Setting], problems: &mut Vec<Problem>) -> Vec<Self> {
        let get = |name: &str| settings.iter().rev().find(|setting| setting.name == name);
        let Some(named) = get(keys::CONFIG_PROVIDERS) else { return Vec::new() };
        let mut providers = Vec::new();
        for name in parse_list(&named.value).into_iter().filter(|name| !name.is_empty()) {
            let parameter = |parameter: &str| get(&format!("config.providers.{name}.{parameter}"));
            let class = parameter("class").map_or("", |setting| setting.value.trim());
            if class.is_empty() {
                // Kafka skips it too. A placeholder that uses it reports the missing class.
                continue;
            }
            let kind = class
                .strip_prefix(PACKAGE)
                .and_then(|class| Kind::ALL.into_iter().find(|kind| kind.class() == class));
            let pattern = parameter("param.allowlist.pattern")
                .map(|it| Regex::new(&format!("^(?:{})$", it.value.trim())));
            let Ok(allowed_names) = pattern.transpose() else {
                let what = format!(
                    "config.providers.{name}.param.allowlist.pattern is not a valid regular expression"
                );
                problems.push(Problem::general(format!("{}: {what}", named.origin)));
                continue;
            };
            let paths = parameter("param.allowed.paths").map_or_default(|it| parse_list(&it.value));
            let allowed_paths = paths.into_iter().map(PathBuf::from).collect();
            providers.push(Self { name, kind, allowed_names, allowed_paths });
        }
        providers
    }

    fn get(
        &self,
        kind: Kind,
        path: &str,
        key: &str,
        environment: &[(String, String)],
    ) -> Result<String, String> {
        let not_text = |error| format!("cannot be read: {error}");
        match kind {
            Kind::Environment => {
                if self.allowed_names.as_ref().is_some_and(|allowed| !allowed.is_match(key)) {
                    return Err(format!(
                        "is not allowed by config.providers.{}.param.allowlist.pattern",
                        self.name
                    ));
                }
                let variable = environment.iter().rev().find(|(name, _)| name == key);
                variable
                    .map(|(_, value)| value.clone())
                    .ok_or_else(|| "names a variable that is not set".to_owned())
            }
            Kind::File => {
                let text = text::decode_properties(&self.read(Path::new(path))?).map_err(not_text)?;
                let mut entries = properties::parse(&text).into_iter().flatten();
                let found = entries.rfind(|entry| entry.name == key);
                found
                    .map(|entry| entry.value)
                    .ok_or_else(|| "names a key that the file does not have".to_owned())
            }
            Kind::Directory => {
                let is_name = Path::new(key).file_name().is_some_and(|name| name == key);
                if !is_name {
                    return Err("does not name a file of the directory".to_owned());
                }
                text::decode_text(&self.read(&Path::new(path).join(key))?).map_err(not_text)
            }
        }
    }

    fn read(&self, path: &Path) -> Result<Vec<u8>, String> {
        let failed = |error: std::io::Error| format!("cannot be read: {}: {error}", path.display());
        // Canonicalize, so that neither `..` nor a symlink can escape the allowed paths.
        let canonical = path.canonicalize().map_err(failed)?;
        let is_allowed =
            |allowed: &PathBuf| allowed.canonicalize().is_ok_and(|allowed| canonical.starts_with(allowed));
        if !self.allowed_paths.is_empty() && !self.allowed_paths.iter().any(is_allowed) {
            return Err(format!("is not below config.providers.{}.param.allowed.paths", self.name));
        }
        std::fs::read(&canonical).map_err(failed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const CLASSES: &str = "config.providers=env,file,directory\n\
        config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider\n\
        config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider\n\
        config.providers.directory.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider\n";

    /// Returns the resolved value of the last setting in `lines`, or the first problem.
    fn resolved(lines: &str) -> Result<String, String> {
        let origin = || Origin::Properties { path: "f".into(), line: 1 };
        let mut settings: Vec<Setting> = properties::parse(lines)
            .into_iter()
            .flatten()
            .map(|entry| Setting { name: entry.name, value: entry.value, origin: origin() })
            .collect();
        let mut problems = Vec::new();
        resolve(&mut settings, &[("WHERE".to_owned(), "/data".to_owned())], &mut problems);
        match problems.first() {
            Some(problem) => Err(problem.to_string()),
            None => Ok(settings.pop().unwrap().value),
        }
    }

    #[test]
    fn placeholders_resolve_from_variables_and_files() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join("secrets.properties"), "\u{feff}a=1\nb=two words\n").unwrap();
        let path = dir.path().display();
        let of = |value: &str| resolved(&format!("{CLASSES}x={value}"));
        assert_eq!(of("${env:WHERE}/a,${env:WHERE}/b").unwrap(), "/data/a,/data/b");
        assert_eq!(of(&format!("${{file:{path}/secrets.properties:b}}")).unwrap(), "two words");
        assert_eq!(of(&format!("${{directory:{path}:secrets.properties}}")).unwrap(), "a=1\nb=two words\n");
        assert_eq!(of("${other:x} $1 {}").unwrap(), "${other:x} $1 {}");
        for (value, expected) in [
            ("${env:NOWHERE}", "a variable that is not set"),
            ("${file:/no/such/file:a}", "cannot be read"),
            (&format!("${{file:{path}/secrets.properties:c}}"), "a key that the file does not have"),
            (&format!("${{directory:{path}:../x}}"), "does not name a file of the directory"),
        ] {
            let refusal = of(value).unwrap_err();
            assert!(refusal.contains(expected), "{value}: {refusal}");
        }
    }

    #[test]
    fn provider_allowlists_are_enforced() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join("f"), "a=1").unwrap();
        std::fs::create_dir(dir.path().join("in")).unwrap();
        let path = dir.path().display();
        let bounded = format!(
            "{CLASSES}config.providers.env.param.allowlist.pattern=MY_.*\n\
             config.providers.file.param.allowed.paths={path}/in\n"
        );
        for value in ["${env:WHERE}", &format!("${{file:{path}/in/../f:a}}")] {
            let refusal = resolved(&format!("{bounded}x={value}")).unwrap_err();
            assert!(refusal.contains("allow"), "{refusal}");
        }
    }

    #[test]
    fn placeholder_without_provider_is_an_error() {
        assert!(resolved("x=${env:WHERE}").unwrap_err().contains("add config.providers = env"));
        let own = "config.providers=vault\nconfig.providers.vault.class=a.B\nx=";
        assert!(
            resolved(&format!("{own}${{vault:a:b}}"))
                .unwrap_err()
                .contains("custom Java classes cannot be loaded")
        );
        assert_eq!(resolved(&format!("{own}1")).unwrap(), "1", "nothing needs it");
    }

    #[test]
    fn data_in_unresolved_placeholder_directory_is_an_error() {
        let dir = tempfile::tempdir().unwrap();
        let old = dir.path().join("${env:WHERE}");
        std::fs::create_dir(&old).unwrap();
        let dirs = format!("{CLASSES}log.dirs={}", old.display());
        assert_eq!(resolved(&dirs).unwrap(), format!("{}//data", dir.path().display()));
        std::fs::write(old.join("meta.properties"), "").unwrap();
        assert!(resolved(&dirs).unwrap_err().contains("move the contents of"));
    }
}
