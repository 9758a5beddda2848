//! `ottla kubernetes resize`: prepares the cluster before Helm changes the number of pods in a StatefulSet.
//!
//! Nodes that are about to be removed are decommissioned. Nodes that come back are allowed to join again with their old volumes.
//! If the number stays the same, the cluster is not contacted, so an upgrade can repair a cluster that is down.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::ops::Range;
use std::process::ExitCode;
use std::time::Duration;

use clap::Args;
use client::admin::quorum;
use client::{ClientError, Cluster, Topics};
use commands::Connection;
use serde_json::{Value, json};
use tokio::runtime::Runtime;

use super::api::Api;
use super::waiter::runtime;

/// Annotation by the chart: its number of pods, which `kubectl scale` does not change.
const REPLICAS: &str = "ottla.io/replicas";
/// Annotation by the chart: where the controllers run.
const CONTROLLERS: &str = "ottla.io/controllers";
/// The number of pods that this command has not decommissioned. It is written first, so that a rollback can cancel.
const IN_SERVICE: &str = "ottla.io/in-service";
/// `REPLICAS/GENERATION`: the chart's admission policy lets this generation of the StatefulSet shrink to this size.
const MAY_SHRINK: &str = "ottla.io/may-shrink";
const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);

#[derive(Args, Debug)]
pub(crate) struct ResizeArgs {
    #[arg(long)]
    namespace: String,
    #[arg(long)]
    stateful_set: String,
    /// The new number of pods
    #[arg(long)]
    replicas: u16,
    /// The node id of pod 0
    #[arg(long)]
    first_id: u16,
    /// "dedicated", or the number of brokers that are also controllers; it must not change
    #[arg(long)]
    controllers: String,
    /// How long to wait for the decommission
    #[arg(long, value_name = "TIME")]
    wait: String,
    /// The replication rate of the decommission
    #[arg(long, value_name = "RATE")]
    throttle: Option<String>,
    /// The connection profile of the cluster
    #[arg(long, value_name = "NAME", env = "OTTLA_PROFILE")]
    profile: Option<String>,
}

#[derive(Debug, PartialEq)]
enum Step {
    /// Merges annotations into the StatefulSet's. Null removes one.
    Annotate(Value),
    /// Removes the nodes with these ids from the cluster.
    Decommission(Range<i32>),
    /// Cancels or undoes the decommission of these ids.
    Cancel(Range<i32>),
}

pub(super) fn run(args: &ResizeArgs) -> Result<(), String> {
    let (api, runtime) = (Api::in_pod()?, runtime()?);
    let path = format!("/apis/apps/v1/namespaces/{}/statefulsets/{}", args.namespace, args.stateful_set);
    let Some(stateful_set) = runtime.block_on(api.find(&path))? else { return Ok(()) };
    for step in plan(args, &stateful_set)? {
        match step {
            Step::Annotate(annotations) => {
                runtime.block_on(api.patch(&path, &json!({ "metadata": { "annotations": annotations } })))?;
            }
            Step::Decommission(ids) => {
                let mut options = vec!["--wait", &args.wait];
                options.extend(args.throttle.iter().flat_map(|rate| ["--throttle", rate.as_str()]));
                remove_members(
                    ids,
                    || list_members(args, &runtime),
                    |ids| decommission(args, ids, &options),
                )?;
            }
            Step::Cancel(ids) => decommission(args, &ids.collect::<Vec<_>>(), &["--cancel"])?,
        }
    }
    Ok(())
}

/// Removes those of `ids` that are members. A pod that never started is not one, but may become one while the others are removed.
fn remove_members(
    ids: Range<i32>,
    list: impl Fn() -> Result<BTreeSet<i32>, String>,
    mut remove: impl FnMut(&[i32]) -> Result<(), String>,
) -> Result<(), String> {
    let mut left: BTreeSet<i32> = ids.collect();
    loop {
        let members = list()?;
        let next: Vec<i32> = left.intersection(&members).copied().collect();
        if next.is_empty() {
            return Ok(());
        }
        remove(&next)?;
        left.retain(|id| !members.contains(id));
    }
}

/// Returns the nodes that are registered, vote or have replicas.
fn list_members(args: &ResizeArgs, runtime: &Runtime) -> Result<BTreeSet<i32>, String> {
    let profile = args.profile.clone();
    let connection =
        Connection { brokers: None, properties: Vec::new(), config: None, profile, timeout: REQUEST_TIMEOUT };
    let cluster = Cluster::new(connection.options(false).map_err(|failure| failure.message().to_owned())?);
    let members: Result<_, ClientError> = runtime.block_on(async {
        let metadata = cluster.metadata(Topics::All).await?;
        let partitions = metadata.topics.iter().flat_map(|topic| &topic.partitions);
        let mut ids: BTreeSet<i32> =
            partitions.flat_map(|partition| &partition.replicas).map(|id| id.0).collect();
        ids.extend(metadata.brokers.iter().map(|broker| broker.id.0));
        ids.extend(health::fenced_brokers(&cluster).await?.iter().map(|broker| broker.broker_id));
        ids.extend(quorum::describe(&cluster).await?.0.current_voters.iter().map(|voter| voter.replica_id));
        Ok(ids)
    });
    members.map_err(|error| format!("failed to list the cluster's nodes, so no pod is removed: {error}"))
}

/// Runs `ottla broker decommission`, which prints its progress and errors.
fn decommission(args: &ResizeArgs, ids: &[i32], options: &[&str]) -> Result<(), String> {
    let mut words = vec!["decommission".to_owned()];
    words.extend(ids.iter().map(i32::to_string));
    words.extend(options.iter().chain(&["--yes"]).map(|option| (*option).to_owned()));
    words.extend(args.profile.iter().map(|profile| format!("--profile={profile}")));
    let command = format!("ottla broker {}", words.join(" "));
    tracing::info!("running {command}");
    if commands::run("broker", words.into_iter().map(OsString::from)) == ExitCode::SUCCESS {
        return Ok(());
    }
    Err(format!(
        "`{command}` failed, so no pod is added or removed. Repeat the upgrade to continue, or upgrade with \
         the old number of replicas to cancel"
    ))
}

fn plan(args: &ResizeArgs, stateful_set: &Value) -> Result<Vec<Step>, String> {
    let annotation = |name: &str| stateful_set["metadata"]["annotations"][name].as_str();
    let number = |name: &str| annotation(name).and_then(|text| text.parse::<u16>().ok());
    if let Some(installed) = annotation(CONTROLLERS).filter(|installed| *installed != args.controllers) {
        let values = match installed {
            "dedicated" => "controllers.dedicated=true".to_owned(),
            count => format!("controllers.dedicated=false and controllers.replicas={count}"),
        };
        return Err(format!("the cluster was installed with {values}, which cannot be changed"));
    }
    let running = stateful_set["spec"]["replicas"].as_u64().and_then(|count| u16::try_from(count).ok());
    let (Some(running), Some(installed)) = (running, number(REPLICAS)) else {
        return Err(format!("StatefulSet {} was not created by Ottla's chart", args.stateful_set));
    };
    // `kubectl scale` may have added pods, or stopped all of them.
    let existing = running.max(installed);
    let in_service = number(IN_SERVICE).map_or(installed, |count| count.min(installed));
    let wanted = args.replicas;
    let id = |ordinal: u16| i32::from(args.first_id) + i32::from(ordinal);
    let mut steps = Vec::new();
    if in_service < wanted {
        steps.push(Step::Annotate(json!({ MAY_SHRINK: null })));
        steps.push(Step::Cancel(id(in_service)..id(wanted)));
    }
    if in_service != wanted || existing != wanted {
        steps.push(Step::Annotate(json!({ IN_SERVICE: wanted.to_string() })));
    }
    if wanted < existing {
        steps.push(Step::Decommission(id(wanted)..id(existing)));
        let generation = &stateful_set["metadata"]["generation"];
        steps.push(Step::Annotate(json!({ MAY_SHRINK: format!("{wanted}/{generation}") })));
    }
    Ok(steps)
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;

    fn args(replicas: u16) -> ResizeArgs {
        ResizeArgs {
            namespace: "n".into(),
            stateful_set: "ottla".into(),
            replicas,
            first_id: 0,
            controllers: "3".into(),
            wait: "1h".into(),
            throttle: None,
            profile: None,
        }
    }

    fn stateful_set(running: u16, installed: u16, in_service: Option<&str>) -> Value {
        let annotations =
            json!({ REPLICAS: installed.to_string(), CONTROLLERS: "3", IN_SERVICE: in_service });
        json!({ "metadata": { "generation": 7, "annotations": annotations }, "spec": { "replicas": running } })
    }

    #[test]
    fn an_unchanged_size_needs_no_cluster() {
        for current in [stateful_set(3, 3, None), stateful_set(0, 3, None), stateful_set(3, 3, Some("3"))] {
            assert_eq!(plan(&args(3), &current), Ok(Vec::new()));
        }
    }

    #[test]
    fn shrinking_is_allowed_only_after_the_decommission() {
        let args = ResizeArgs { first_id: 1000, ..args(3) };
        let expected = vec![
            Step::Annotate(json!({ IN_SERVICE: "3" })),
            Step::Decommission(1003..1005),
            Step::Annotate(json!({ MAY_SHRINK: "3/7" })),
        ];
        let (stopped, scaled_by_hand) = (stateful_set(0, 5, None), stateful_set(5, 3, None));
        for current in [stateful_set(5, 5, None), stateful_set(5, 5, Some("3")), stopped, scaled_by_hand] {
            assert_eq!(plan(&args, &current).unwrap(), expected, "{current}");
        }
    }

    #[test]
    fn growing_and_rolling_back_cancel_the_decommission() {
        let expected = vec![
            Step::Annotate(json!({ MAY_SHRINK: null })),
            Step::Cancel(3..5),
            Step::Annotate(json!({ IN_SERVICE: "5" })),
        ];
        for current in
            [stateful_set(3, 3, None), stateful_set(5, 3, Some("3")), stateful_set(5, 5, Some("3"))]
        {
            assert_eq!(plan(&args(5), &current).unwrap(), expected, "{current}");
        }
    }

    #[test]
    fn a_pod_that_never_joined_is_skipped_and_one_that_joins_late_is_not() {
        let (joined, mut removed) = (Cell::new(3), Vec::new());
        let remove = |ids: &[i32]| {
            removed.push(ids.to_vec());
            joined.set(4);
            Ok(())
        };
        assert_eq!(remove_members(3..6, || Ok((0..=joined.get()).collect()), remove), Ok(()));
        assert_eq!(removed, [[3], [4]]);
        assert!(remove_members(3..6, || Ok([3].into()), |_| Err("stuck".to_owned())).is_err());
    }

    #[test]
    fn the_controllers_cannot_move() {
        for controllers in ["dedicated", "5"] {
            let args = ResizeArgs { controllers: controllers.into(), ..args(3) };
            let error = plan(&args, &stateful_set(3, 3, None)).unwrap_err();
            assert!(error.contains("controllers.dedicated=false and controllers.replicas=3"), "{error}");
        }
        assert!(plan(&args(3), &json!({ "spec": { "replicas": 5 } })).is_err());
    }
}
