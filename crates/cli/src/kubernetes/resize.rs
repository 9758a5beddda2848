//! `ottla kubernetes resize`: prepares the cluster before Helm changes the number of pods in a StatefulSet.
//!
//! Nodes that are about to be removed are decommissioned. Nodes that come back are allowed to join again with their old volumes.
//! If the number stays the same, the cluster is not contacted, so an upgrade can repair a cluster that is down.

use std::ffi::OsString;
use std::ops::Range;
use std::process::ExitCode;

use clap::Args;
use serde_json::{Value, json};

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
}

#[derive(Debug, PartialEq)]
enum Step {
    /// Merges annotations into the StatefulSet's. Null removes one.
    Annotate(Value),
    /// Runs `ottla broker` with these arguments, and the connection profile that the environment names.
    Broker(Vec<String>),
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
            Step::Broker(arguments) => {
                let command = format!("ottla broker {}", arguments.join(" "));
                tracing::info!("running {command}");
                if commands::run("broker", arguments.into_iter().map(OsString::from)) != ExitCode::SUCCESS {
                    return Err(format!(
                        "`{command}` failed, so no pod is added or removed. Repeat the upgrade to continue, or \
                         upgrade with the old number of replicas to cancel"
                    ));
                }
            }
        }
    }
    Ok(())
}

fn plan(args: &ResizeArgs, stateful_set: &Value) -> Result<Vec<Step>, String> {
    let annotation = |name: &str| stateful_set["metadata"]["annotations"][name].as_str();
    let number = |name: &str| annotation(name).and_then(|text| text.parse::<u64>().ok());
    if let Some(installed) = annotation(CONTROLLERS).filter(|installed| *installed != args.controllers) {
        let values = match installed {
            "dedicated" => "controllers.dedicated=true".to_owned(),
            count => format!("controllers.dedicated=false and controllers.replicas={count}"),
        };
        return Err(format!("the cluster was installed with {values}, which cannot be changed"));
    }
    let running = stateful_set["spec"]["replicas"].as_u64();
    let (Some(running), Some(installed)) = (running, number(REPLICAS)) else {
        return Err(format!("StatefulSet {} was not created by Ottla's chart", args.stateful_set));
    };
    // `kubectl scale` may have added pods, or stopped all of them.
    let existing = running.max(installed);
    let in_service = number(IN_SERVICE).map_or(installed, |count| count.min(installed));
    let wanted = u64::from(args.replicas);
    let decommission = |ordinals: Range<u64>, options: &[&str]| {
        let ids = ordinals.map(|ordinal| (u64::from(args.first_id) + ordinal).to_string());
        let options = options.iter().map(|option| (*option).to_owned());
        Step::Broker(["decommission".to_owned()].into_iter().chain(ids).chain(options).collect())
    };
    let mut steps = Vec::new();
    if in_service < wanted {
        steps.push(Step::Annotate(json!({ MAY_SHRINK: null })));
        steps.push(decommission(in_service..wanted, &["--cancel", "--yes"]));
    }
    if in_service != wanted || existing != wanted {
        steps.push(Step::Annotate(json!({ IN_SERVICE: wanted.to_string() })));
    }
    if wanted < existing {
        let mut options = vec!["--yes", "--wait", &args.wait];
        options.extend(args.throttle.iter().flat_map(|rate| ["--throttle", rate.as_str()]));
        steps.push(decommission(wanted..existing, &options));
        let generation = &stateful_set["metadata"]["generation"];
        steps.push(Step::Annotate(json!({ MAY_SHRINK: format!("{wanted}/{generation}") })));
    }
    Ok(steps)
}

#[cfg(test)]
mod tests {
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
        }
    }

    fn stateful_set(running: u16, installed: u16, in_service: Option<&str>) -> Value {
        let annotations =
            json!({ REPLICAS: installed.to_string(), CONTROLLERS: "3", IN_SERVICE: in_service });
        json!({ "metadata": { "generation": 7, "annotations": annotations }, "spec": { "replicas": running } })
    }

    fn broker(arguments: &str) -> Step {
        Step::Broker(arguments.split(' ').map(str::to_owned).collect())
    }

    #[test]
    fn an_unchanged_size_needs_no_cluster() {
        for current in [stateful_set(3, 3, None), stateful_set(0, 3, None), stateful_set(3, 3, Some("3"))] {
            assert_eq!(plan(&args(3), &current), Ok(Vec::new()));
        }
    }

    #[test]
    fn shrinking_is_allowed_only_after_the_decommission() {
        let args = ResizeArgs { first_id: 1000, throttle: Some("5MB".into()), ..args(3) };
        let expected = vec![
            Step::Annotate(json!({ IN_SERVICE: "3" })),
            broker("decommission 1003 1004 --yes --wait 1h --throttle 5MB"),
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
            broker("decommission 3 4 --cancel --yes"),
            Step::Annotate(json!({ IN_SERVICE: "5" })),
        ];
        for current in
            [stateful_set(3, 3, None), stateful_set(5, 3, Some("3")), stateful_set(5, 5, Some("3"))]
        {
            assert_eq!(plan(&args(5), &current).unwrap(), expected, "{current}");
        }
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
