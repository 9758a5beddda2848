//! `ottla token`: delegation tokens, which let other clients authenticate as the token's owner.

use std::fs::OpenOptions;
use std::io::Write as _;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use clap::{Args, Subcommand};
use client::Properties;
use client::admin::delegation_tokens::{self, NewToken};
use client::admin::governance;
use model::{ErrorCode, clamp};
use plans::Plan;
use protocol::messages::describe_delegation_token::DescribedDelegationToken;
use security::Principal;
use serde_json::{Value, json};

use super::common::{Common, Session};
use super::ui::{Column, Failure, Outcome, col, wide};
use super::words::{iso, parse_span};

#[derive(Subcommand, Debug)]
pub(crate) enum TokenVerb {
    /// List the tokens that you are authorized to see
    #[command(visible_alias = "ls")]
    List(ListArgs),
    /// Create a token, which authenticates as you until it expires
    #[command(after_help = "Examples:\n  ottla token create --renewer User:scheduler --lifetime 7d\n  \
                            ottla token create --to job.properties && ottla topic list --config job.properties")]
    Create(CreateArgs),
    /// Renew a token
    Renew(ChangeArgs),
    /// Expire a token, immediately or after a delay
    #[command(visible_alias = "rm")]
    Expire(ChangeArgs),
}

#[derive(Args, Debug)]
pub(crate) struct ListArgs {
    /// Only tokens of this owner, such as User:alice
    #[arg(long, value_name = "TYPE:NAME", value_parser = principal)]
    owner: Option<Principal>,
    #[command(flatten)]
    common: Common,
}

#[derive(Args, Debug)]
pub(crate) struct CreateArgs {
    /// Create the token for another principal, if you are authorized to
    #[arg(long, value_name = "TYPE:NAME", value_parser = principal)]
    owner: Option<Principal>,
    /// A principal other than the owner that may renew and expire it; repeatable
    #[arg(long, value_name = "TYPE:NAME", value_parser = principal)]
    renewer: Vec<Principal>,
    /// The maximum lifetime, such as 7d [default: the cluster's setting]
    #[arg(long, value_name = "TIME", value_parser = parse_span)]
    lifetime: Option<Duration>,
    /// Write a client.properties file, readable only by you, that authenticates with the token
    #[arg(long, value_name = "FILE")]
    to: Option<PathBuf>,
    #[command(flatten)]
    common: Common,
}

#[derive(Args, Debug)]
pub(crate) struct ChangeArgs {
    /// The token's id or HMAC
    token: String,
    /// Time until it expires, such as 12h [default: the cluster's setting for renew; immediately for expire]
    #[arg(long = "for", value_name = "TIME", value_parser = parse_span)]
    period: Option<Duration>,
    #[command(flatten)]
    common: Common,
}

fn principal(text: &str) -> Result<Principal, String> {
    text.parse().map_err(|_| format!("expected a principal as TYPE:NAME, such as User:{text}"))
}

pub(crate) fn run(verb: TokenVerb) -> ExitCode {
    match verb {
        TokenVerb::List(args) => args.common.clone().run("token list", async |s| list(s, &args).await),
        TokenVerb::Create(args) => args.common.clone().run("token create", async |s| create(s, &args).await),
        TokenVerb::Renew(args) => args.common.clone().run("token renew", async |s| renew(s, &args).await),
        TokenVerb::Expire(args) => args.common.clone().run("token expire", async |s| expire(s, &args).await),
    }
}

const COLUMNS: &[Column] = &[
    col("TOKEN", "token"),
    col("OWNER", "owner"),
    col("EXPIRES", "expires"),
    col("LAST-RENEWAL", "renewable_until"),
    wide("RENEWERS", "renewers"),
    wide("MADE-BY", "requester"),
    wide("HMAC", "hmac"),
];
/// Columns for a new token. They include the HMAC, which its creator needs.
const CREATED: &[Column] = &[
    col("TOKEN", "token"),
    col("HMAC", "hmac"),
    col("EXPIRES", "expires"),
    wide("OWNER", "owner"),
    wide("LAST-RENEWAL", "renewable_until"),
    wide("RENEWERS", "renewers"),
];

fn item(token: &DescribedDelegationToken) -> Value {
    let renewers = token.renewers.iter();
    let renewers = renewers.map(|renewer| format!("{}:{}", renewer.principal_type, renewer.principal_name));
    json!({
        "token": &*token.token_id,
        "hmac": STANDARD.encode(&token.hmac),
        "owner": format!("{}:{}", token.principal_type, token.principal_name),
        "requester": format!("{}:{}", token.token_requester_principal_type, token.token_requester_principal_name),
        "renewers": renewers.collect::<Vec<_>>(),
        "expires": iso(token.expiry_timestamp),
        "renewable_until": iso(token.max_timestamp),
    })
}

async fn list(session: &Session, args: &ListArgs) -> Result<Outcome, Failure> {
    let mut found = delegation_tokens::describe(&session.cluster, args.owner.as_ref()).await?;
    found.sort_by_key(|token| token.expiry_timestamp);
    Ok(Outcome::table(COLUMNS, found.iter().map(item).collect()))
}

async fn create(session: &Session, args: &CreateArgs) -> Result<Outcome, Failure> {
    let wanted = NewToken {
        owner: args.owner.clone(),
        renewers: args.renewer.clone(),
        lifetime_ms: args.lifetime.map(milliseconds),
    };
    let properties = session.common.properties()?;
    if args.to.is_some() {
        check_sasl(&properties)?;
    }
    let mut plan = Plan::new("create a token");
    if let Some(other) = args.renewer.iter().find(|renewer| *renewer.kind != *Principal::USER) {
        plan.refuse(
            ErrorCode::InvalidPrincipalType,
            format!("only users can renew tokens, and {other} is none"),
        );
    }
    let is_confirmed = session.approve(&plan)?;
    // Open the file first, to avoid creating a token that cannot be saved.
    let file = args.to.as_deref().map(new_file).transpose()?;
    if !is_confirmed {
        drop(args.to.as_ref().map(std::fs::remove_file));
        validate(session, wanted).await?;
        let mut outcome = Outcome::default();
        outcome.done("would create a token", json!({ "created": false }));
        return Ok(outcome);
    }
    let made = delegation_tokens::create(&session.cluster, &wanted).await;
    let Some((mut file, path)) = file.zip(args.to.as_deref()) else {
        return Ok(Outcome::table(CREATED, vec![item(&made?)]));
    };
    let written = made.map_err(Failure::from).and_then(|made| {
        let text = client_properties(&properties, &made);
        file.write_all(text.as_bytes()).map_err(|error| failed(path, &error))?;
        Ok(made)
    });
    if written.is_err() {
        // Remove the file that we created, since it holds no usable token.
        drop(std::fs::remove_file(path));
    }
    let made = written?;
    let mut outcome = Outcome::default();
    let ends = iso(made.expiry_timestamp);
    let line = format!("{} authenticates with token {} until {ends}", path.display(), made.token_id);
    let mut item = item(&made);
    // The secret goes only into the file.
    if let Some(fields) = item.as_object_mut() {
        fields.remove("hmac");
    }
    outcome.done(&line, item);
    Ok(outcome)
}

/// Has the brokers check a request for a token. It has no flag for that, but they check the renewers last, and accept only users.
async fn validate(session: &Session, wanted: NewToken) -> Result<(), Failure> {
    // Fails if tokens are disabled.
    delegation_tokens::describe(&session.cluster, wanted.owner.as_ref()).await?;
    let invalid = NewToken { renewers: vec![Principal::new("DryRun", "")], ..wanted };
    match delegation_tokens::create(&session.cluster, &invalid).await {
        Err(error) if error.code() == Some(ErrorCode::InvalidPrincipalType) => Ok(()),
        Err(error) => Err(error.into()),
        Ok(token) => Ok(delegation_tokens::expire(&session.cluster, token.hmac, None).await.map(drop)?),
    }
}

/// Checks that the connection uses SASL. Clients with a certificate can create tokens too, but a token can
/// only authenticate over SASL.
fn check_sasl(properties: &Properties) -> Result<(), Failure> {
    let protocol = properties.get("security.protocol").unwrap_or("PLAINTEXT").trim();
    if protocol.to_ascii_uppercase().starts_with("SASL_") {
        return Ok(());
    }
    Err(Failure::usage(format!(
        "a token needs a SASL listener, but security.protocol={protocol}: connect to a SASL listener, or \
         omit --to to print the token"
    )))
}

async fn renew(session: &Session, args: &ChangeArgs) -> Result<Outcome, Failure> {
    let token = find(session, &args.token).await?;
    let id = &token.token_id;
    if !session.approve(&plan_change(session, "renew", &token).await)? {
        return Ok(token_outcome("would be renewed", id, None));
    }
    let ends = delegation_tokens::renew(&session.cluster, token.hmac, args.period.map(milliseconds)).await?;
    Ok(token_outcome("lasts", id, Some(ends)))
}

async fn expire(session: &Session, args: &ChangeArgs) -> Result<Outcome, Failure> {
    let token = find(session, &args.token).await?;
    let id = &token.token_id;
    let mut plan = plan_change(session, "expire", &token).await;
    plan.destroys(format!("Clients can then no longer authenticate with it as {}.", token.principal_name));
    if !session.approve(&plan)? {
        return Ok(token_outcome("would expire", id, None));
    }
    let ends = delegation_tokens::expire(&session.cluster, token.hmac, args.period.map(milliseconds)).await?;
    Ok(token_outcome(if args.period.is_some() { "lasts" } else { "lasted" }, id, Some(ends)))
}

async fn plan_change(session: &Session, verb: &str, token: &DescribedDelegationToken) -> Plan {
    let mut plan = Plan::new(format!("{verb} token {}", token.token_id));
    let renewers = token.renewers.iter().map(|it| format!("{}:{}", it.principal_type, it.principal_name));
    let allowed: Vec<String> =
        renewers.chain([format!("{}:{}", token.principal_type, token.principal_name)]).collect();
    // Apache Kafka does not tell a client its principal.
    if governance::who_am_i(&session.cluster).await.is_ok_and(|me| !allowed.contains(&me.principal)) {
        let message = format!("only its owner and its renewers may {verb} the token: {}", allowed.join(", "));
        plan.refuse(ErrorCode::DelegationTokenOwnerMismatch, message);
    }
    plan
}

fn token_outcome(verb: &str, token: &str, ends: Option<i64>) -> Outcome {
    let mut outcome = Outcome::default();
    let until = ends.map_or_default(|ends| format!(" until {}", iso(ends)));
    outcome.done(&format!("{token} {verb}{until}"), json!({ "token": token, "expires": ends.map(iso) }));
    outcome
}

/// Returns the token that has this ID or HMAC.
async fn find(session: &Session, token: &str) -> Result<DescribedDelegationToken, Failure> {
    let hmac = STANDARD.decode(token).ok();
    let mut known = delegation_tokens::describe(&session.cluster, None).await?.into_iter();
    known.find(|known| *known.token_id == *token || hmac.as_deref() == Some(&known.hmac)).ok_or_else(|| {
        Failure::new(
            "DELEGATION_TOKEN_NOT_FOUND",
            format!("{token:?} is not the id or HMAC of a token that you are authorized to see"),
        )
        .with_hint("ottla token list shows them")
    })
}

fn milliseconds(span: Duration) -> i64 {
    clamp::millis_i64(span)
}

fn new_file(path: &Path) -> Result<std::fs::File, Failure> {
    let opened = OpenOptions::new().write(true).create_new(true).mode(0o600).open(path);
    opened.map_err(|error| failed(path, &error))
}

fn failed(path: &Path, error: &std::io::Error) -> Failure {
    Failure::usage(format!("{}: {error}", path.display()))
}

/// Returns client properties for the token: this cluster's connection settings without the requester's
/// credentials.
fn client_properties(properties: &Properties, token: &DescribedDelegationToken) -> String {
    const CONNECTION_KEYS: [&str; 3] =
        ["bootstrap.servers", "security.protocol", "ssl.endpoint.identification.algorithm"];
    let mechanism = properties.first(&["sasl.mechanism"]).filter(|name| name.starts_with("SCRAM-"));
    let mut text = String::new();
    let of_cluster = properties.iter().filter(|(key, _)| CONNECTION_KEYS.contains(key));
    for (key, value) in of_cluster.chain(truststore_settings(properties)) {
        text.push_str(&format!("{key}={}\n", escaped(value)));
    }
    text.push_str(&format!("sasl.mechanism={}\n", mechanism.unwrap_or("SCRAM-SHA-512")));
    let module = format!(
        "org.apache.kafka.common.security.scram.ScramLoginModule required username=\"{}\" password=\"{}\" tokenauth=\"true\";",
        token.token_id,
        STANDARD.encode(&token.hmac)
    );
    text + &format!("sasl.jaas.config={module}\n")
}

/// Returns the truststore settings under the Java client's names. Java needs the PEM type to be stated
/// explicitly.
fn truststore_settings(properties: &Properties) -> Vec<(&str, &str)> {
    const PEM: (&str, &str) = ("ssl.truststore.type", "PEM");
    const LOCATION: &str = "ssl.truststore.location";
    let text = properties.first(&["ssl.truststore.certificates", "ssl.ca.pem"]);
    if let Some(text) = text.filter(|text| !text.is_empty()) {
        return vec![PEM, ("ssl.truststore.certificates", text)];
    }
    match (properties.get(LOCATION), properties.get("ssl.ca.location")) {
        // JKS or PKCS12.
        (Some(path), _)
            if !::config::read_pem(path.as_ref()).is_ok_and(|text| text.contains("-----BEGIN ")) =>
        {
            let more = ["ssl.truststore.type", "ssl.truststore.password"];
            let more = more.into_iter().filter_map(|key| Some((key, properties.get(key)?)));
            more.chain([(LOCATION, path)]).collect()
        }
        (Some(path), _) | (None, Some(path)) => vec![PEM, (LOCATION, path)],
        (None, None) => Vec::new(),
    }
}

/// Escapes a value for a Java properties file.
fn escaped(value: &str) -> String {
    value.replace('\\', "\\\\").replace('\n', "\\n").replace('\r', "\\r")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn token_file_has_connection_settings_but_no_other_credentials() {
        let text = "bootstrap.servers=a:1\nsecurity.protocol=SASL_SSL\nssl.ca.location=c:\\\\ca.pem\nssl.key.password=x\n\
                    sasl.mechanism=PLAIN\nsasl.username=alice\nsasl.password=hidden";
        let token = DescribedDelegationToken {
            token_id: "id".into(),
            hmac: b"abc".to_vec().into(),
            ..DescribedDelegationToken::default()
        };
        let written = client_properties(&Properties::parse(text).unwrap(), &token);
        let read = Properties::parse(&written).unwrap();
        for (key, value) in [
            ("bootstrap.servers", "a:1"),
            ("ssl.truststore.type", "PEM"),
            ("ssl.truststore.location", "c:\\ca.pem"),
            ("sasl.mechanism", "SCRAM-SHA-512"),
        ] {
            assert_eq!(read.get(key), Some(value), "{written}");
        }
        assert!(written.contains("username=\"id\" password=\"YWJj\" tokenauth=\"true\";"), "{written}");
        assert!(!written.contains("alice") && !written.contains("hidden") && !written.contains("ssl.key"));
    }

    #[test]
    fn token_file_requires_a_sasl_listener() {
        let checked = |text: &str| check_sasl(&Properties::parse(text).unwrap());
        assert!(checked("security.protocol=sasl_ssl").is_ok());
        for text in ["", "security.protocol=SSL"] {
            assert!(checked(text).is_err(), "{text}");
        }
    }
}
