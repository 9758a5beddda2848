//! `ottla feature`: the cluster's feature levels (KIP-584).

mod plan;

use std::process::ExitCode;

use clap::{Args, Subcommand};
use client::admin::features::{self, Direction, Feature};
use metadata::{KRAFT_VERSION, METADATA_VERSION, MetadataVersion};
use plans::Plan;
use serde_json::json;

use super::common::{Common, Session};
use super::ui::{Column, Failure, Outcome, col};
use plan::{Change, parse_level, parse_release, release_name};

#[derive(Subcommand, Debug)]
pub(crate) enum FeatureVerb {
    /// Show each feature's level, and the levels that the broker supports
    #[command(visible_alias = "ls", alias = "describe")]
    List(ListArgs),
    /// Raise feature levels; some cannot be lowered again
    #[command(after_help = "Examples:\n  ottla feature upgrade share.version=2\n  \
                            ottla feature upgrade metadata.version=4.3-IV0\n  \
                            ottla feature upgrade --release 4.4 --dry-run")]
    Upgrade(LevelArgs),
    /// Lower feature levels
    #[command(after_help = "Examples:\n  ottla feature downgrade share.version=1\n  \
                            ottla feature downgrade --release 4.1 --dry-run")]
    Downgrade(DowngradeArgs),
    /// Turn features off, which lowers them to level 0
    #[command(after_help = "Examples:\n  ottla feature disable streams.version")]
    Disable(DisableArgs),
}

#[derive(Args, Debug)]
pub(crate) struct ListArgs {
    #[command(flatten)]
    common: Common,
}

#[derive(Args, Debug)]
pub(crate) struct LevelArgs {
    /// The new levels. That of metadata.version may be a Kafka release, such as 4.3 or 4.3-IV0
    #[arg(value_name = "FEATURE=LEVEL", value_parser = parse_level, required_unless_present = "release")]
    levels: Vec<(String, i16)>,
    /// Move all features except kraft.version towards the levels of this Kafka release
    #[arg(long, visible_alias = "release-version", value_name = "RELEASE", value_parser = parse_release, conflicts_with = "levels")]
    release: Option<MetadataVersion>,
    #[command(flatten)]
    common: Common,
}

#[derive(Args, Debug)]
pub(crate) struct DowngradeArgs {
    /// Ask for the downgrade even if it may lose metadata; the controller can still refuse it
    #[arg(long = "unsafe")]
    is_unsafe: bool,
    #[command(flatten)]
    target: LevelArgs,
}

#[derive(Args, Debug)]
pub(crate) struct DisableArgs {
    #[arg(required = true, value_name = "FEATURE")]
    features: Vec<String>,
    #[command(flatten)]
    common: Common,
}

pub(crate) fn run(verb: FeatureVerb) -> ExitCode {
    let (command, direction, args) = match verb {
        FeatureVerb::List(args) => return args.common.run("feature list", list),
        FeatureVerb::Upgrade(args) => ("feature upgrade", Direction::Upgrade, args),
        FeatureVerb::Downgrade(DowngradeArgs { is_unsafe, target }) => (
            "feature downgrade",
            if is_unsafe { Direction::UnsafeDowngrade } else { Direction::Downgrade },
            target,
        ),
        FeatureVerb::Disable(DisableArgs { features, common }) => {
            let levels = features.into_iter().map(|feature| (feature, 0)).collect();
            ("feature disable", Direction::Downgrade, LevelArgs { levels, release: None, common })
        }
    };
    args.common.clone().run(command, async |s| update(s, &args, direction, Session::ask).await)
}

const COLUMNS: &[Column] = &[
    col("FEATURE", "feature"),
    col("LEVEL", "level"),
    col("LOWEST", "lowest"),
    col("HIGHEST", "highest"),
    col("RELEASE", "release"),
];

pub(crate) async fn list(session: &Session) -> Result<Outcome, Failure> {
    let item = |feature: &Feature| {
        json!({
            "feature": feature.name,
            "level": feature.level,
            "lowest": feature.level_min,
            "highest": feature.level_max,
            "release": release_name(&feature.name, feature.level),
        })
    };
    Ok(Outcome::table(COLUMNS, features::describe(&session.cluster).await?.iter().map(item).collect()))
}

/// Raises one level for `ottla cluster features --set`, which asks only if that cannot be undone.
pub(crate) async fn raise(session: &Session, level: &(String, i16)) -> Result<Outcome, Failure> {
    let args = LevelArgs { levels: vec![level.clone()], release: None, common: session.common.clone() };
    update(session, &args, Direction::Upgrade, Session::approve).await
}

async fn update(
    session: &Session,
    args: &LevelArgs,
    direction: Direction,
    approve: fn(&Session, &Plan) -> Result<bool, Failure>,
) -> Result<Outcome, Failure> {
    let current = features::describe(&session.cluster).await?;
    let is_upgrade = direction == Direction::Upgrade;
    let planned = match args.release {
        Some(release) => plan::for_release(&current, release, is_upgrade)?,
        None => plan::for_levels(&current, &args.levels, is_upgrade)?,
    };
    let changes: Vec<&Change> = planned.iter().filter(|change| change.from != change.to).collect();
    let levels: Vec<(String, i16)> =
        changes.iter().map(|change| (change.feature.clone(), change.to)).collect();
    let mut is_confirmed = false;
    if !changes.is_empty() {
        // Validate first, so that nobody confirms a change that is then refused.
        features::update(&session.cluster, &levels, direction, true).await?;
        let listed = changes.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
        let mut plan = Plan::new(format!("{} {listed}", if is_upgrade { "raise" } else { "lower" }));
        for Change { feature, .. } in changes {
            if is_upgrade && [METADATA_VERSION, KRAFT_VERSION].contains(&&**feature) {
                plan.destroys(format!("The cluster may not be able to return to its present {feature}."));
            }
        }
        is_confirmed = approve(session, &plan)?;
    }
    if is_confirmed {
        features::update(&session.cluster, &levels, direction, false).await?;
    }
    let mut outcome = Outcome::default();
    for change in &planned {
        let Change { feature, from, to } = change;
        let line = match (from == to, is_upgrade, is_confirmed) {
            (true, ..) => format!("{feature} is already at {to}"),
            (_, true, true) => format!("raised {change}"),
            (_, true, false) => format!("would raise {change}"),
            (_, false, true) => format!("lowered {change}"),
            (_, false, false) => format!("would lower {change}"),
        };
        outcome.done(
            &line,
            json!({ "feature": feature, "from": from, "level": to, "changed": is_confirmed && from != to }),
        );
    }
    Ok(outcome)
}
