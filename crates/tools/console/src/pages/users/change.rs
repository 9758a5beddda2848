//! Sets a user's SCRAM password, or deletes the user.

use axum::http::StatusCode;
use client::admin::users::{self, ScramCredential};
use security::scram::ScramMechanism;
use serde::Deserialize;
use serde_json::json;
use supervisor::Task;

use crate::answer::{Failure, Page};
use crate::missing::Missing;
use crate::password::Password;
use crate::user::User;

const MECHANISM: ScramMechanism = ScramMechanism::Sha512;

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct PasswordForm {
    name: String,
    password: Password,
    /// Defaults to the stronger mechanism, SCRAM-SHA-512.
    mechanism: Option<String>,
}

pub(crate) async fn set_password(user: &User, form: PasswordForm) -> Result<Page, Failure> {
    let PasswordForm { name, password, mechanism } = form;
    let mechanism = chosen(mechanism.as_deref())?;
    if name.is_empty() || password.0.0.is_empty() {
        return Err(Failure::bad("the user name and the password must not be empty"));
    }
    let salted = name.clone();
    let credential = Task::isolated("console-job")
        .spawn_blocking(move || {
            ScramCredential::new(&salted, mechanism, &password.0.0, ScramCredential::ITERATIONS)
        })
        .await
        .map_err(|_| Failure::new(StatusCode::INTERNAL_SERVER_ERROR, "failed to salt the password"))?;
    for (_, altered) in users::alter(&user.controllers, &[credential], &[]).await? {
        altered?;
    }
    let body = json!({ "name": name, "mechanism": mechanism.name() });
    Ok(Page::new(body, ottla_command(user, &name, mechanism), Missing::default()))
}

fn chosen(mechanism: Option<&str>) -> Result<ScramMechanism, Failure> {
    let Some(name) = mechanism else { return Ok(MECHANISM) };
    ScramMechanism::from_name(name).ok_or_else(|| {
        Failure::bad(format!("mechanism: {name:?} is invalid, expected SCRAM-SHA-512 or SCRAM-SHA-256"))
    })
}

/// Returns the `ottla` command, which reads the password itself so that it stays out of the shell history.
fn ottla_command(user: &User, name: &str, mechanism: ScramMechanism) -> String {
    user.ottla_command("user create").option("--mechanism", mechanism.name()).argument(name).into()
}

pub(crate) async fn delete(user: &User, name: &str) -> Result<Page, Failure> {
    let mechanisms = mechanisms(user, name).await?;
    let deleted: Vec<_> = mechanisms.iter().map(|mechanism| (name.to_owned(), *mechanism)).collect();
    for (_, altered) in users::alter(&user.controllers, &[], &deleted).await? {
        altered?;
    }
    Ok(Page::new(json!({ "name": name, "done": true }), deletion_command(user, name), Missing::default()))
}

/// The user and mechanism of a password preview.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Named {
    name: String,
    mechanism: Option<String>,
}

/// Returns the equivalent command, which prompts for the password, without changing anything.
pub(crate) fn preview_password(user: &User, named: &Named) -> Result<Page, Failure> {
    let mechanism = chosen(named.mechanism.as_deref())?;
    Ok(Page::new(
        json!({ "name": named.name }),
        ottla_command(user, &named.name, mechanism),
        Missing::default(),
    ))
}

/// Returns the equivalent command, and whether the caller would delete their own user.
pub(crate) async fn preview_deletion(user: &User, name: &str) -> Result<Page, Failure> {
    mechanisms(user, name).await?;
    let body = json!({ "name": name, "is_you": user.name.as_deref() == Some(name) });
    Ok(Page::new(body, deletion_command(user, name), Missing::default()))
}

/// Returns the mechanisms for which the user has a credential.
async fn mechanisms(user: &User, name: &str) -> Result<Vec<ScramMechanism>, Failure> {
    let known = users::describe(&user.controllers).await?;
    let found = known.iter().find(|known| *known.user == *name).ok_or_else(|| {
        Failure::new(StatusCode::NOT_FOUND, format!("user {name:?} has no SCRAM credentials"))
    })?;
    let credentials = found.credential_infos.iter();
    Ok(credentials.filter_map(|credential| ScramMechanism::from_id(credential.mechanism)).collect())
}

fn deletion_command(user: &User, name: &str) -> String {
    user.ottla_command("user delete").argument(name).into()
}
