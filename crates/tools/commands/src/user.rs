//! `ottla user`: SCRAM users.

use std::io::{self, BufRead as _, IsTerminal as _};
use std::process::ExitCode;

use clap::{Args, Subcommand};
use client::admin::users::{self, ScramCredential};
use security::scram::{ITERATIONS_MAX, ITERATIONS_MIN, ScramMechanism};
use serde_json::json;

use super::common::{Common, Session};
use super::ui::{Column, Failure, Outcome, col, print_stderr};

#[derive(Subcommand, Debug)]
pub(crate) enum UserVerb {
    /// List users that have SCRAM credentials
    #[command(visible_alias = "ls")]
    List(PlainArgs),
    /// Create a user or change a password; the password is read from stdin
    #[command(visible_alias = "passwd", after_help = "Examples:\n  ottla user create alice < password.txt")]
    Create(CreateArgs),
    /// Delete a user's SCRAM credentials
    #[command(visible_alias = "rm")]
    Delete(DeleteArgs),
}

#[derive(Args, Debug)]
pub(crate) struct PlainArgs {
    #[command(flatten)]
    common: Common,
}

#[derive(Args, Debug)]
pub(crate) struct CreateArgs {
    user: String,
    /// SCRAM-SHA-512 or SCRAM-SHA-256
    #[arg(long, default_value = "SCRAM-SHA-512", value_parser = mechanism)]
    mechanism: ScramMechanism,
    /// The SCRAM iteration count; higher values slow down password guessing
    #[arg(long, default_value_t = ScramCredential::ITERATIONS, value_parser = clap::value_parser!(i32).range(i64::from(ITERATIONS_MIN)..=i64::from(ITERATIONS_MAX)))]
    iterations: i32,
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
        UserVerb::Delete(args) => args.common.clone().run("user delete", async |s| delete(s, &args).await),
    }
}

const COLUMNS: &[Column] = &[col("USER", "user"), col("MECHANISMS", "mechanisms")];

fn name_of(id: i8) -> &'static str {
    match id {
        1 => "SCRAM-SHA-256",
        2 => "SCRAM-SHA-512",
        _ => "unknown",
    }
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

async fn create(session: &Session, args: &CreateArgs) -> Result<Outcome, Failure> {
    if io::stdin().is_terminal() {
        print_stderr(&format!("Password for {} (visible as you type):", crate::ui::escape(&args.user)));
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
    let mut outcome = Outcome::default();
    if !session.common.dry_run {
        let credential = ScramCredential::new(&args.user, args.mechanism, password, args.iterations);
        for (_, altered) in users::alter(&session.cluster, &[credential], &[]).await? {
            altered?;
        }
    }
    let verb = if session.common.dry_run { "would get" } else { "has" };
    let line = format!("{} {verb} a password for {}", args.user, args.mechanism.name());
    outcome.done(&line, json!({ "user": args.user, "created": !session.common.dry_run }));
    Ok(outcome)
}

async fn delete(session: &Session, args: &DeleteArgs) -> Result<Outcome, Failure> {
    let known = users::describe(&session.cluster).await?;
    let Some(user) = known.iter().find(|user| user.user == *args.user) else {
        return Err(Failure::new("RESOURCE_NOT_FOUND", format!("user {} does not exist", args.user)));
    };
    let mechanisms =
        user.credential_infos.iter().filter_map(|info| ScramMechanism::from_name(name_of(info.mechanism)));
    let deleted: Vec<(String, ScramMechanism)> = mechanisms.map(|m| (args.user.clone(), m)).collect();
    let is_confirmed = session.confirm_destructive(&format!("Delete user {}?", args.user))?;
    if is_confirmed {
        for (_, altered) in users::alter(&session.cluster, &[], &deleted).await? {
            altered?;
        }
    }
    let mut outcome = Outcome::default();
    let verb = if is_confirmed { "deleted" } else { "would delete" };
    outcome.done(&format!("{verb} {}", args.user), json!({ "user": args.user, "deleted": is_confirmed }));
    Ok(outcome)
}
