//! `ottla login`: signs in at an identity provider with a device code, and stores the tokens for later commands.

use std::process::ExitCode;

use clap::Args;
use client::Topics;
use client::oidc::OidcError;
use serde_json::json;

use super::common::{Common, Session};
use super::ui::{Failure, Outcome, escape, print_stderr};

#[derive(Args, Debug)]
#[command(
    about = "Sign in with your company account",
    after_help = "Examples:\n  ottla profile create prod bootstrap.servers=kafka.example.com:9093 security.protocol=SASL_SSL \\\n      \
                  sasl.oauthbearer.issuer.url=https://id.example.com sasl.oauthbearer.client.id=ottla\n  \
                  ottla login --profile prod"
)]
pub(crate) struct LoginArgs {
    #[command(flatten)]
    common: Common,
}

pub(crate) fn run(args: &LoginArgs) -> ExitCode {
    args.common.clone().run("login", log_in)
}

async fn log_in(session: &Session) -> Result<Outcome, Failure> {
    let file = client::login_file(&session.common.connection.settings()?.for_client());
    let file = file.map_err(|error| Failure::usage(error.to_string()))?.ok_or_else(|| {
        Failure::usage("no identity provider is set: add sasl.oauthbearer.issuer.url and sasl.oauthbearer.client.id to your profile".to_owned())
    })?;
    let (mut outcome, path) = (Outcome::default(), file.path.display().to_string());
    if session.common.dry_run {
        outcome
            .done(&format!("would store the tokens in {path}"), json!({ "file": path, "logged_in": false }));
        return Ok(outcome);
    }
    let failed = |error: OidcError| Failure::new("LOGIN_FAILED", error.to_string());
    let login = file.provider.begin_device_login().await.map_err(failed)?;
    print_stderr(&escape(&format!("Open {} and enter {}", login.url, login.user_code)));
    let tokens = file.provider.finish_device_login(login).await.map_err(failed)?;
    file.store(&tokens).await.map_err(|error| Failure::new("LOGIN_FAILED", error.to_string()))?;
    // The provider's token may still be one that the brokers refuse.
    session.cluster.metadata(Topics::None).await.map_err(|error| match Failure::from(error) {
        failure if failure.message().contains("invalid_token") => failure
            .with_hint("the broker's log has the reason; most often, the token lacks the brokers' audience"),
        failure => failure,
    })?;
    outcome.done(&format!("logged in; the tokens are in {path}"), json!({ "file": path, "logged_in": true }));
    Ok(outcome)
}
