//! Creates a SCRAM user, changes its password, or deletes it.

use axum::http::StatusCode;
use plans::user::{PasswordChange, PasswordOptions};
use security::scram::ScramMechanism;
use serde::Deserialize;
use serde_json::json;
use supervisor::Task;

use crate::answer::{Failure, Page};
use crate::missing::Missing;
use crate::pages::access_plan;
use crate::password::Password;
use crate::user::User;

#[derive(Clone, Copy, Debug)]
pub(crate) enum PasswordVerb {
    Create,
    Change,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct PasswordForm {
    name: String,
    /// A preview needs none.
    password: Option<Password>,
    /// A mechanism to add. By default, a user without one gets the strongest that a listener offers.
    mechanism: Option<String>,
}

pub(crate) async fn set_password(
    user: &User,
    verb: PasswordVerb,
    mut form: PasswordForm,
) -> Result<Page, Failure> {
    let password = form.password.take().filter(|password| !password.0.0.is_empty());
    let password = password.ok_or_else(|| Failure::bad("the password must not be empty"))?;
    let change = plan(user, verb, &form).await?;
    let salting = change.clone();
    let salted = Task::isolated("console-job")
        .spawn_blocking(move || salting.salt(&password.0.0))
        .await
        .map_err(|_| Failure::new(StatusCode::INTERNAL_SERVER_ERROR, "failed to salt the password"))?;
    change.apply(&user.controllers, salted).await?;
    let body = json!({
        "name": form.name,
        "mechanism": change.mechanisms(),
        "warnings": change.plan.warnings,
        "ends_session": user.name.as_ref() == Some(&form.name) && user.check().is_err(),
    });
    Ok(Page::new(body, password_command(user, verb, &form), Missing::default()))
}

pub(crate) async fn preview_password(
    user: &User,
    verb: PasswordVerb,
    form: PasswordForm,
) -> Result<Page, Failure> {
    let change = plan(user, verb, &form).await?;
    Ok(access_plan::preview(&change.plan, json!({ "name": form.name }), password_command(user, verb, &form)))
}

async fn plan(user: &User, verb: PasswordVerb, form: &PasswordForm) -> Result<PasswordChange, Failure> {
    let mechanism = form.mechanism.as_deref().map(|name| {
        ScramMechanism::from_name(name).ok_or_else(|| {
            Failure::bad(format!("mechanism: {name:?} is invalid, expected SCRAM-SHA-512 or SCRAM-SHA-256"))
        })
    });
    let options = PasswordOptions { user: &form.name, mechanism: mechanism.transpose()?, iterations: None };
    let change = match verb {
        PasswordVerb::Create => plans::user::creation(&user.controllers, options).await?,
        PasswordVerb::Change => plans::user::password_change(&user.controllers, options).await?,
    };
    access_plan::check(&change.plan)?;
    if change.plan.is_destructive() {
        let text = format!("nothing was changed: user {} exists; change its password instead", form.name);
        return Err(Failure::new(StatusCode::CONFLICT, text));
    }
    Ok(change)
}

/// Returns the `ottla` command, which reads the password itself so that it stays out of the shell history.
fn password_command(user: &User, verb: PasswordVerb, form: &PasswordForm) -> String {
    let command = user.ottla_command(match verb {
        PasswordVerb::Create => "user create",
        PasswordVerb::Change => "user passwd",
    });
    let command = form.mechanism.iter().fold(command, |command, name| command.option("--mechanism", name));
    command.argument(&form.name).into()
}

pub(crate) async fn delete(user: &User, name: &str) -> Result<Page, Failure> {
    let deletion = plans::user::deletion(&user.controllers, name).await?;
    access_plan::check(&deletion.plan)?;
    let remainder = deletion.apply(&user.controllers).await?;
    let body = json!({
        "name": name,
        "done": true,
        "warnings": remainder.as_slice(),
        "ends_session": user.name.as_deref() == Some(name) && user.check().is_err(),
    });
    Ok(Page::new(body, deletion_command(user, name), Missing::default()))
}

pub(crate) async fn preview_deletion(user: &User, name: &str) -> Result<Page, Failure> {
    let deletion = plans::user::deletion(&user.controllers, name).await?;
    access_plan::check(&deletion.plan)?;
    Ok(access_plan::preview(&deletion.plan, json!({ "name": name }), deletion_command(user, name)))
}

fn deletion_command(user: &User, name: &str) -> String {
    user.ottla_command("user delete").argument(name).into()
}
