//! `ottla schema config` and `mode`.

use clap::Args;
use client::SchemaRegistry;
use plans::{Operation, Plan};
use serde_json::{Map, Value, json};

use super::plan::{not_permitted, require, require_writable, topic_of};
use crate::common::{Common, Session};
use crate::registry::RegistryArgs;
use crate::ui::{Column, Failure, Outcome, col};
use crate::words::parse_assignment;

const LEVELS: [&str; 7] =
    ["BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE", "NONE"];
const MODES: [&str; 3] = ["READWRITE", "READONLY", "IMPORT"];
const POLICIES: [&str; 2] = ["STRICT", "LENIENT"];
const TEXT_KEYS: [&str; 4] = ["compatibility", "compatibilityPolicy", "compatibilityGroup", "alias"];
const FLAG_KEYS: [&str; 4] = ["normalize", "validateFields", "validateNewSchemas", "validateRules"];
const OBJECT_KEYS: [&str; 4] = ["defaultMetadata", "overrideMetadata", "defaultRuleSet", "overrideRuleSet"];

const CONFIG_COLUMNS: &[Column] = &[col("KEY", "key"), col("VALUE", "value"), col("SOURCE", "source")];
const MODE_COLUMNS: &[Column] = &[col("MODE", "mode"), col("SOURCE", "source")];

#[derive(Args, Debug)]
pub(crate) struct ConfigArgs {
    /// A subject, or a context such as :.prod: [default: the global settings]
    subject: Option<String>,
    /// Set the compatibility level
    #[arg(long, value_name = "LEVEL", value_parser = LEVELS, ignore_case = true)]
    compatibility: Option<String>,
    /// Set another setting, such as normalize=true; repeatable
    #[arg(long, value_name = "KEY=VALUE", value_parser = parse_setting)]
    set: Vec<(String, Value)>,
    /// Remove the settings, so that the inherited ones apply
    #[arg(long, conflicts_with_all = ["compatibility", "set"])]
    reset: bool,
    #[command(flatten)]
    registry: RegistryArgs,
    #[command(flatten)]
    pub(super) common: Common,
}

#[derive(Args, Debug)]
pub(crate) struct ModeArgs {
    /// A subject, or a context such as :.prod: [default: the global mode]
    subject: Option<String>,
    /// Set the mode
    #[arg(long, value_name = "MODE", value_parser = MODES, ignore_case = true)]
    set: Option<String>,
    /// Enter IMPORT mode although there are schemas
    #[arg(long, requires = "set")]
    force: bool,
    /// Remove the mode, so that the inherited one applies
    #[arg(long, conflicts_with = "set")]
    reset: bool,
    #[command(flatten)]
    registry: RegistryArgs,
    #[command(flatten)]
    pub(super) common: Common,
}

/// Refuses unknown keys, because a registry ignores them.
fn parse_setting(text: &str) -> Result<(String, Value), String> {
    let (key, value) = parse_assignment(text)?;
    let choice = |choices: &[&str]| {
        let found = choices.iter().find(|choice| choice.eq_ignore_ascii_case(&value));
        found.map(|choice| json!(choice)).ok_or_else(|| format!("{key} takes {}", choices.join(", ")))
    };
    // `null` removes a setting.
    let json = |fits: fn(&Value) -> bool, form: &str| {
        let parsed = serde_json::from_str::<Value>(&value).ok().filter(|it| it.is_null() || fits(it));
        parsed.ok_or_else(|| format!("{key} takes {form}"))
    };
    let value = match &*key {
        "compatibility" => choice(&LEVELS)?,
        "compatibilityPolicy" => choice(&POLICIES)?,
        name if TEXT_KEYS.contains(&name) => json!(value),
        name if FLAG_KEYS.contains(&name) => json(Value::is_boolean, "true or false")?,
        name if OBJECT_KEYS.contains(&name) => json(Value::is_object, "a JSON object")?,
        _ => {
            let known = [TEXT_KEYS, FLAG_KEYS, OBJECT_KEYS].concat();
            return Err(format!("unknown setting {key}: expected {}", known.join(", ")));
        }
    };
    Ok((key, value))
}

pub(super) async fn config(session: &Session, args: &ConfigArgs) -> Result<Outcome, Failure> {
    let (registry, subject) = (args.registry.open(session)?, args.subject.as_deref());
    let level =
        args.compatibility.iter().map(|level| ("compatibility".to_owned(), level.to_uppercase().into()));
    let changes: Map<String, Value> = args.set.iter().cloned().chain(level).collect();
    let resets = args.reset && registry.own_config(subject).await?.is_some();
    if resets || !changes.is_empty() {
        require_writable(session, &registry, Operation::AlterConfigs, subject).await?;
    }
    if args.common.dry_run && (args.reset || !changes.is_empty()) {
        return Ok(planned(subject, "settings", (!args.reset).then(|| changes.into())));
    }
    if resets {
        registry.delete_config(subject).await?;
    } else if !changes.is_empty() {
        registry.set_config(subject, changes).await?;
    }
    let source = source(subject, registry.own_config(subject).await?.is_some());
    let row = |(key, value): (String, Value)| json!({ "subject": subject, "key": key, "value": value, "source": source });
    let settings = registry.effective_config(subject).await?;
    Ok(Outcome::table(CONFIG_COLUMNS, settings.into_iter().map(row).collect()))
}

pub(super) async fn mode(session: &Session, args: &ModeArgs) -> Result<Outcome, Failure> {
    let (registry, subject) = (args.registry.open(session)?, args.subject.as_deref());
    let wanted = args.set.as_deref().map(str::to_uppercase);
    // Read first, so that a user who may not see the result changes nothing.
    let resets = registry.own_mode(subject).await?.is_some() && args.reset;
    if resets || wanted.is_some() {
        // An import chooses ids, which the whole context shares.
        let is_import = wanted.as_deref() == Some("IMPORT");
        require(session, &registry, Operation::AlterConfigs, subject.filter(|_| !is_import)).await?;
        if is_import && !args.force && registry.effective_mode(subject).await? != "IMPORT" {
            session.approve(&plan_import(&registry, subject).await?)?;
        }
    }
    if args.common.dry_run && (args.reset || wanted.is_some()) {
        return Ok(planned(subject, "mode", wanted.map(Value::from)));
    }
    if let Some(mode) = wanted {
        registry.set_mode(subject, &mode, args.force).await?;
    } else if resets {
        registry.delete_mode(subject).await?;
    }
    let source = source(subject, registry.own_mode(subject).await?.is_some());
    let mode = registry.effective_mode(subject).await?;
    Ok(Outcome::table(MODE_COLUMNS, vec![json!({ "subject": subject, "mode": mode, "source": source })]))
}

async fn plan_import(registry: &SchemaRegistry, scope: Option<&str>) -> Result<Plan, Failure> {
    let is_inside = |subject: &String| match scope {
        Some(context) if topic_of(scope).is_none() => {
            subject.starts_with(&format!("{}:", context.trim_end_matches(':')))
        }
        Some(name) => subject == name,
        None => !subject.starts_with(":."),
    };
    let scope = scope.unwrap_or("the registry");
    if registry.subjects(false).await?.iter().any(is_inside) {
        return Err(not_permitted(format!("{scope} has live versions: delete them first, or pass --force")));
    }
    let mut plan = Plan::new(format!("set the mode of {scope} to IMPORT"));
    plan.destroys("Its soft-deleted schemas are removed for good.");
    Ok(plan)
}

fn source(subject: Option<&str>, is_own: bool) -> &'static str {
    match subject {
        None => "global",
        Some(_) if is_own => "own",
        Some(_) => "inherited",
    }
}

/// Describes a change for `--dry-run`. `None` is a reset.
fn planned(subject: Option<&str>, what: &str, value: Option<Value>) -> Outcome {
    let what =
        subject.map_or_else(|| format!("the global {what}"), |subject| format!("the {what} of {subject}"));
    let line =
        value.map_or_else(|| format!("would reset {what}"), |value| format!("would set {what}: {value}"));
    let mut outcome = Outcome::default();
    outcome.done(&line, json!({ "subject": subject, "changed": false }));
    outcome
}

#[test]
fn setting_has_the_json_type_of_its_key() {
    assert_eq!(parse_setting("normalize=true").unwrap().1, json!(true));
    assert_eq!(parse_setting("alias=true").unwrap().1, json!("true"));
    for text in ["normalize=yes", "normalize={}", "defaultMetadata=true", "compatibilityPolicy=LAX"] {
        assert!(parse_setting(text).is_err(), "{text}");
    }
    assert!(parse_setting("normalise=true").unwrap_err().contains("normalize"));
}
