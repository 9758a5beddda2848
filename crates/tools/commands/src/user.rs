//! `ottla user`: SCRAM users.

use std::io::{self, BufRead as _, IsTerminal as _};
use std::process::ExitCode;

use clap::{Args, Subcommand};
use client::admin::users;
use plans::user::{PasswordChange, PasswordOptions};
use security::scram::{ITERATIONS_MAX, ITERATIONS_MIN, ScramMechanism};
use serde_json::json;

use super::common::{Common, Session};
use super::ui::{Column, Failure, Outcome, col, print_stderr};

#[derive(Subcommand, Debug)]
pub(crate) enum UserVerb {
    /// List users that have SCRAM credentials
    #[command(visible_alias = "ls")]
    List(PlainArgs),
    /// Create a user; the password is read from stdin
    #[command(after_help = "Examples:\n  ottla user create alice < password.txt")]
    Create(PasswordArgs),
    /// Replace a user's password in all of its mechanisms; the password is read from stdin
    #[command(after_help = "Examples:\n  ottla user passwd alice < password.txt")]
    Passwd(PasswordArgs),
    /// Delete a user, which ends its connections and delegation tokens
    #[command(visible_alias = "rm")]
    Delete(DeleteArgs),
}

#[derive(Args, Debug)]
pub(crate) struct PlainArgs {
    #[command(flatten)]
    common: Common,
}

#[derive(Args, Debug)]
pub(crate) struct PasswordArgs {
    user: String,
    /// A mechanism to add: SCRAM-SHA-512 or SCRAM-SHA-256 [default: the strongest that a listener offers, if the user has none]
    #[arg(long, value_parser = mechanism)]
    mechanism: Option<ScramMechanism>,
    /// The SCRAM iteration count; higher values slow down password guessing [default: 8192, or the user's if that is higher]
    #[arg(long, value_parser = clap::value_parser!(i32).range(i64::from(ITERATIONS_MIN)..=i64::from(ITERATIONS_MAX)))]
    iterations: Option<i32>,
    #[command(flatten)]
    common: Common,
}

#[derive(Args, Debug)]
pub(crate) struct DeleteArgs {
    user: String,
    #[command(flatten)]
    common: Common,
}

fn mechanism(name: &str) -> Result<ScramMechanism, String> {
    ScramMechanism::from_name(name).ok_or_else(|| "expected SCRAM-SHA-512 or SCRAM-SHA-256".to_owned())
}

pub(crate) fn run(verb: UserVerb) -> ExitCode {
    match verb {
        UserVerb::List(args) => args.common.run("user list", list),
        UserVerb::Create(args) => args.common.clone().run("user create", async |s| create(s, &args).await),
        UserVerb::Passwd(args) => args.common.clone().run("user passwd", async |s| passwd(s, &args).await),
        UserVerb::Delete(args) => args.common.clone().run("user delete", async |s| delete(s, &args).await),
    }
}

const COLUMNS: &[Column] = &[col("USER", "user"), col("MECHANISMS", "mechanisms")];

fn name_of(id: i8) -> &'static str {
    ScramMechanism::from_id(id).map_or("unknown", ScramMechanism::name)
}

async fn list(session: &Session) -> Result<Outcome, Failure> {
    let users = users::describe(&session.cluster).await?;
    let item =
        |user: &protocol::messages::describe_user_scram_credentials::DescribeUserScramCredentialsResult| {
            let mechanisms: Vec<&str> =
                user.credential_infos.iter().map(|info| name_of(info.mechanism)).collect();
            json!({ "user": &*user.user, "mechanisms": mechanisms })
        };
    Ok(Outcome::table(COLUMNS, users.iter().map(item).collect()))
}

impl PasswordArgs {
    fn options(&self) -> PasswordOptions<'_> {
        PasswordOptions { user: &self.user, mechanism: self.mechanism, iterations: self.iterations }
    }
}

async fn create(session: &Session, args: &PasswordArgs) -> Result<Outcome, Failure> {
    let password = read_password(&args.user)?;
    let change = plans::user::creation(&session.cluster, args.options()).await?;
    set_password(session, &args.user, &change, &password).await.map_err(|failure| {
        let is_unasked = failure.code == "USAGE";
        if is_unasked {
            failure.with_hint("ottla user passwd changes a password without asking")
        } else {
            failure
        }
    })
}

async fn passwd(session: &Session, args: &PasswordArgs) -> Result<Outcome, Failure> {
    let password = read_password(&args.user)?;
    let change = plans::user::password_change(&session.cluster, args.options()).await?;
    set_password(session, &args.user, &change, &password).await
}

fn read_password(user: &str) -> Result<String, Failure> {
    if io::stdin().is_terminal() {
        print_stderr(&format!("Password for {} (visible as you type):", crate::ui::escape(user)));
    }
    let mut password = String::new();
    let read = plain_text::Reader::new(io::stdin().lock(), None).read_line(&mut password);
    read.map_err(|error| Failure::usage(format!("failed to read the password: {error}")))?;
    let password = password.trim_end_matches(['\r', '\n']);
    if password.contains('\0') {
        return Err(Failure::usage("the password has NUL bytes: convert it from UTF-16 to UTF-8".to_owned()));
    }
    if password.is_empty() {
        return Err(Failure::usage(
            "the password is empty: it is read from the first line of stdin".to_owned(),
        ));
    }
    Ok(password.to_owned())
}

async fn set_password(
    session: &Session,
    user: &str,
    change: &PasswordChange,
    password: &str,
) -> Result<Outcome, Failure> {
    let is_applied = session.approve(&change.plan)?;
    if is_applied {
        change.apply(&session.cluster, change.salt(password)).await?;
    }
    let verb = if is_applied { "has" } else { "would get" };
    let new = if change.is_new_user { "" } else { "new " };
    let item = json!({
        "user": user,
        "created": is_applied && change.is_new_user,
        "changed": is_applied && !change.is_new_user,
    });
    let mut outcome = Outcome::default();
    outcome.done(&format!("{user} {verb} a {new}password for {}", change.mechanisms()), item);
    Ok(outcome)
}

async fn delete(session: &Session, args: &DeleteArgs) -> Result<Outcome, Failure> {
    let deletion = plans::user::deletion(&session.cluster, &args.user).await?;
    let mut outcome = Outcome::default();
    let is_applied = session.approve(&deletion.plan)?;
    if is_applied && let Some(remainder) = deletion.apply(&session.cluster).await? {
        outcome.note(&format!("warning: {remainder}"));
    }
    let verb = if is_applied { "deleted" } else { "would delete" };
    outcome.done(&format!("{verb} {}", args.user), json!({ "user": args.user, "deleted": is_applied }));
    Ok(outcome)
}
