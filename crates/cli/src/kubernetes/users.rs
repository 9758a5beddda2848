//! `ottla kubernetes set-users`: gives SCRAM users the passwords in mounted Secrets.

use std::io;
use std::path::{Path, PathBuf};

use clap::Args;
use client::{ClientError, Cluster};
use commands::Connection;
use plans::user::PasswordOptions;
use security::scram::ScramMechanism;

use super::waiter::Waiter;

#[derive(Args, Debug)]
pub(crate) struct UsersArgs {
    /// A directory in which each file has a user's name and contains the password
    dir: PathBuf,
    #[command(flatten)]
    connection: Connection,
}

pub(super) fn run(args: &UsersArgs) -> Result<(), String> {
    let passwords = read_passwords(&args.dir).map_err(|error| format!("{}: {error}", args.dir.display()))?;
    let options = args.connection.options(false).map_err(|failure| failure.message().to_owned())?;
    let (cluster, mut waiter) = (Cluster::new(options), Waiter::new()?);
    // After an installation, the cluster may still be starting. The Job's deadline ends the wait.
    waiter.wait_for("the cluster to accept the users", async || {
        for (user, password) in &passwords {
            set_password(&cluster, user, password).await.map_err(|error| error.to_string())?;
        }
        Ok(())
    })?;
    waiter.finish();
    for (user, _) in &passwords {
        tracing::info!("set the password of user {user}");
    }
    Ok(())
}

/// Creates the user, or replaces all of its credentials. The Secret is the operator's consent, so the plan is not shown.
async fn set_password(cluster: &Cluster, user: &str, password: &str) -> Result<(), ClientError> {
    let options = PasswordOptions { user, mechanism: Some(ScramMechanism::Sha512), iterations: None };
    let change = plans::user::creation(cluster, options).await?;
    change.apply(cluster, change.salt(password)).await
}

/// Returns the users and their passwords, sorted.
fn read_passwords(dir: &Path) -> io::Result<Vec<(String, String)>> {
    let mut passwords = Vec::new();
    for entry in std::fs::read_dir(dir)? {
        let entry = entry?;
        let user = entry.file_name().to_string_lossy().into_owned();
        // The kubelet keeps its own entries, such as `..data`, in the volume.
        if user.starts_with('.') {
            continue;
        }
        let text = std::fs::read_to_string(entry.path()).map_err(|error| {
            io::Error::other(format!("failed to read the password of user {user}: {error}"))
        })?;
        let password = text.trim_end_matches(['\r', '\n']);
        if password.is_empty() {
            return Err(io::Error::other(format!("the password of user {user} is empty: fix its Secret")));
        }
        passwords.push((user, password.to_owned()));
    }
    passwords.sort();
    Ok(passwords)
}

#[test]
fn passwords_lose_only_their_line_ending_and_must_not_be_empty() {
    let dir = tempfile::tempdir().unwrap();
    std::fs::create_dir(dir.path().join("..data")).unwrap();
    std::fs::write(dir.path().join("alice"), " a,b]\n").unwrap();
    assert_eq!(read_passwords(dir.path()).unwrap(), [("alice".to_owned(), " a,b]".to_owned())]);
    std::fs::write(dir.path().join("bob"), "\n").unwrap();
    assert!(read_passwords(dir.path()).unwrap_err().to_string().contains("user bob is empty"));
}
