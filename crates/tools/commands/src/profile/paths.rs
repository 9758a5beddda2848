//! Makes the paths in client settings absolute, so that a profile works from any directory.

use std::path::{Component, Path, PathBuf};

use client::Properties;

use super::jaas;
use crate::ui::Failure;

/// Returns the settings with absolute paths. `file_dir` is the directory of the file that they come from.
pub(super) fn absolute(properties: &Properties, file_dir: Option<&Path>) -> Result<Properties, Failure> {
    let working = std::env::current_dir()
        .map_err(|error| Failure::new("PROFILE", format!("failed to find the working directory: {error}")))?;
    let home = std::env::var_os("HOME").map(PathBuf::from);
    let bases = Bases { file_dir: file_dir.map(|dir| working.join(dir)), working, home };
    let mut changed = Properties::default();
    properties.iter().for_each(|(key, value)| changed.set(key, &bases.setting(key, value)));
    Ok(changed)
}

/// The directories to which a path can be relative.
struct Bases {
    working: PathBuf,
    file_dir: Option<PathBuf>,
    home: Option<PathBuf>,
}

impl Bases {
    /// Converts a setting or a JAAS option.
    fn setting(&self, key: &str, value: &str) -> String {
        let converted = match key {
            jaas::KEY => jaas::map_options(value, &|name, value| match name {
                jaas::KEY => value.to_owned(),
                _ => self.setting(name, value),
            }),
            "sasl.kerberos.keytab" | "keyTab" | "ticketCache" => self.kerberos_name(value.trim()),
            _ if key.ends_with(".url") => self.file_url(value.trim()),
            // To librdkafka, `probe` means the system's CAs.
            _ if key.ends_with(".ca.location") && value == "probe" => None,
            _ if key.ends_with(".location") || key.ends_with(".file") => self.path(value),
            _ => None,
        };
        self.placeholders(&converted.unwrap_or_else(|| value.to_owned()))
    }

    /// Converts the paths in `${file:PATH:KEY}` and `${directory:PATH:FILE}`.
    fn placeholders(&self, value: &str) -> String {
        let convert = |piece: &str| {
            let (provider, rest) =
                piece.split_once(':').filter(|(it, _)| matches!(*it, "file" | "directory"))?;
            let (path, rest) = rest.split_once(':').filter(|(path, _)| !path.contains('}'))?;
            Some(format!("{provider}:{}:{rest}", self.path(path)?))
        };
        let mut pieces = value.split("${");
        let first = pieces.next().unwrap_or_default().to_owned();
        pieces.fold(first, |text, piece| format!("{text}${{{}", convert(piece).as_deref().unwrap_or(piece)))
    }

    /// Converts `PATH` or `TYPE:PATH`. Other types, such as `KEYRING:`, name no file.
    fn kerberos_name(&self, name: &str) -> Option<String> {
        let Some((kind, path)) = name.split_once(':') else { return self.path(name) };
        let is_file =
            ["FILE", "WRFILE", "DIR", "ANY", "SRVTAB"].iter().any(|known| known.eq_ignore_ascii_case(kind));
        Some(format!("{kind}:{}", self.path(path).filter(|_| is_file)?))
    }

    /// Converts `file:token` and `file://./token`. The client reads every `file:` URL from the root, so one that works that
    /// way is kept.
    fn file_url(&self, url: &str) -> Option<String> {
        let rest = url.strip_prefix("file:")?;
        let relative = rest.strip_prefix("//").unwrap_or(rest);
        let path = self.path(relative)?;
        let is_from_root = !relative.starts_with(['.', '~'])
            && (Path::new("/").join(relative).exists()
                || (rest.starts_with("//") && !Path::new(&path).exists()));
        (!is_from_root).then(|| format!("file://{path}"))
    }

    /// Returns `None` if `text` is not a relative path. Clients read one from the working directory, so that comes first;
    /// the file's directory is used if only it has the file. Links are not resolved, because certificates rotate through them.
    fn path(&self, text: &str) -> Option<String> {
        if text.is_empty() || text.starts_with('/') || text.starts_with("${") {
            return None;
        }
        let in_working = self.working.join(text);
        let elsewhere = match text.strip_prefix("~/") {
            Some(rest) => self.home.as_ref().map(|home| home.join(rest)),
            None => self.file_dir.as_ref().map(|dir| dir.join(text)).filter(|path| path.exists()),
        };
        let path = elsewhere.filter(|_| !in_working.exists()).unwrap_or(in_working);
        let path: PathBuf = path.components().filter(|part| *part != Component::CurDir).collect();
        path.into_os_string().into_string().ok()
    }
}

#[test]
fn every_kind_of_path_becomes_absolute() {
    let dir = tempfile::tempdir().unwrap();
    let [working, file_dir] = ["work", "etc"].map(|name| dir.path().join(name));
    for file in [working.join("both"), file_dir.join("both"), file_dir.join("beside")] {
        std::fs::create_dir_all(file.parent().unwrap()).unwrap();
        std::fs::write(file, "").unwrap();
    }
    let bases = Bases { working, file_dir: Some(file_dir), home: Some(dir.path().join("home")) };
    let url = "sasl.oauthbearer.token.endpoint.url";
    for (key, value, expected) in [
        ("ssl.ca.location", "./both", "DIR/work/both"),
        ("schema.registry.ssl.keystore.location", "beside", "DIR/etc/beside"),
        ("ssl.crl.location", "later", "DIR/work/later"),
        ("ssl.key.location", "~/key", "DIR/home/key"),
        ("ssl.key.location", "/key", "/key"),
        ("https.ca.location", "probe", "probe"),
        ("sasl.password", "both", "both"),
        ("sasl.password", "${file:beside:key}${env:A}", "${file:DIR/etc/beside:key}${env:A}"),
        ("sasl.kerberos.keytab", "FILE:both", "FILE:DIR/work/both"),
        (url, "file:beside", "file://DIR/etc/beside"),
        (url, "file://./later", "file://DIR/work/later"),
        (url, "file://run/later", "file://run/later"),
        (url, "file:///both", "file:///both"),
        (url, "https://both", "https://both"),
        (jaas::KEY, "a.B required password='both';", "a.B required password=\"both\";"),
        (
            jaas::KEY,
            r#"a.B required keyTab="both" password='a"\\' ssl.truststore.location=beside ticketCache="KEYRING:a";"#,
            r#"a.B required keyTab="DIR/work/both" password="a\"\\" ssl.truststore.location="DIR/etc/beside" ticketCache="KEYRING:a";"#,
        ),
    ] {
        assert_eq!(
            bases.setting(key, value),
            expected.replace("DIR", dir.path().to_str().unwrap()),
            "{key}={value}"
        );
    }
}
