//! Explains a startup failure and its remedy in one message instead of a chain of causes.

use std::io::{self, ErrorKind};
use std::path::Path;

use storage::log_manager::LogManagerError;

use platform::port_holder;
use server::HttpBindError;
use server::start::StartError;

/// Returns the message for the user, without an `error:` prefix.
#[must_use]
pub(crate) fn explain_start_error(error: &StartError) -> String {
    let remedy = match error {
        StartError::Bind { name, address, source } => bind_remedy(name, address, source),
        StartError::Http(error) => http_remedy(error),
        StartError::LogDirs(error) => log_dir_remedy(error),
        StartError::Io(error) => io_remedy(error),
        _ => None,
    };
    match remedy {
        Some(remedy) => format!("{error}\n    {remedy}"),
        None => error.to_string(),
    }
}

fn bind_remedy(name: &str, address: &str, error: &io::Error) -> Option<String> {
    let port = address.rsplit_once(':').and_then(|(_, port)| port.parse::<u16>().ok())?;
    let elsewhere =
        format!("--override listeners={name}://localhost:{}", port.checked_add(10_000).unwrap_or(0));
    match error.kind() {
        ErrorKind::AddrInUse => {
            let holder = port_holder::find(port);
            let who = holder.map_or_else(|| "another process".to_owned(), |holder| holder.to_string());
            Some(format!("{who} is already listening there: stop it, or use another port: {elsewhere}"))
        }
        ErrorKind::PermissionDenied => {
            Some(format!("ports below 1024 need privileges; use another port: {elsewhere}"))
        }
        _ => Some(format!(
            "{address} is not an address of this machine: --override listeners={name}://:{port} listens on all \
             interfaces, and advertised.listeners tells clients where to connect"
        )),
    }
}

fn http_remedy(error: &HttpBindError) -> Option<String> {
    let key = error.key;
    let port = error.address.rsplit_once(':').and_then(|(_, port)| port.parse::<u16>().ok())?;
    let holder = (error.source.kind() == ErrorKind::AddrInUse).then(|| port_holder::find(port)).flatten();
    let who = holder.map_or_default(|holder| format!("{holder} is already listening there: "));
    Some(format!(
        "{who}--override {key}=localhost:0 picks a free port, --override {key}=none disables the listener"
    ))
}

fn log_dir_remedy(error: &LogManagerError) -> Option<String> {
    match error {
        LogManagerError::AlreadyLocked { .. } => Some(
            "a broker is already running on this directory: stop it, or use another directory: --data-dir DIR"
                .to_owned(),
        ),
        LogManagerError::OfKafka { .. } => Some("use another directory: --data-dir DIR".to_owned()),
        LogManagerError::IdentityMismatch { key, found, .. } => Some(format!(
            "the directory belongs to another node or cluster: set {key} = {found}, or use another directory: \
             --data-dir DIR"
        )),
        LogManagerError::NoneOnline => {
            Some("no log directory is usable, see the log above; use another directory: --data-dir DIR".to_owned())
        }
        LogManagerError::Io { path, source } => disk_remedy(path, source),
        LogManagerError::Unknown { .. } => {
            Some("move it elsewhere: a log directory must not contain anything else".to_owned())
        }
        _ => None,
    }
}

fn disk_remedy(path: &Path, error: &io::Error) -> Option<String> {
    let path = path.display();
    match error.kind() {
        ErrorKind::StorageFull | ErrorKind::QuotaExceeded => Some(format!(
            "the disk of {path} is full: free some space, or use another directory: --data-dir DIR"
        )),
        ErrorKind::ReadOnlyFilesystem => Some(format!(
            "the file system of {path} is read-only: mount it read-write, or use another directory: --data-dir DIR"
        )),
        ErrorKind::PermissionDenied => Some(format!(
            "user {} cannot write to {path}: change the owner of the data directory, or use another directory: --data-dir DIR",
            platform::process::user_id()
        )),
        ErrorKind::NotADirectory | ErrorKind::AlreadyExists => {
            Some("a file is in the way: remove it, or use another directory: --data-dir DIR".to_owned())
        }
        _ => None,
    }
}

fn io_remedy(error: &io::Error) -> Option<String> {
    const EMFILE: i32 = 24;
    (error.raw_os_error() == Some(EMFILE)).then(|| "raise the open file limit: ulimit -n 65536".to_owned())
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;
    use std::sync::Arc;

    use super::*;

    #[test]
    #[cfg_attr(feature = "portable", ignore = "needs Linux: the owner of a port")]
    fn port_in_use_names_the_holder_and_a_remedy() {
        let taken = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let port = taken.local_addr().unwrap().port();
        let message = explain_start_error(&StartError::Bind {
            name: Arc::from("PLAINTEXT"),
            address: format!("localhost:{port}"),
            source: io::Error::from(ErrorKind::AddrInUse),
        });
        assert!(message.contains(&format!("(pid {})", std::process::id())), "{message}");
        assert!(message.contains("--override listeners=PLAINTEXT://localhost:"), "{message}");
    }

    #[test]
    fn full_disk_is_reported() {
        let error = LogManagerError::Io {
            path: PathBuf::from("/data"),
            source: io::Error::from(ErrorKind::StorageFull),
        };
        assert!(explain_start_error(&error.into()).contains("the disk of /data is full"));
    }
}
