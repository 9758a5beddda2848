//! `kafka-cluster.sh`: prints a cluster's id, endpoints and API versions, and unregisters nodes.

mod arguments;

use crate::Tool;
use crate::admin::{Admin, Node};
use crate::broker_api_versions::print_versions;
use crate::connect::{admin, properties, wait};
use crate::console::Console;
use crate::end::{Outcome, caught};
use crate::throwable::Throwable;
use arguments::{Action, Arguments};

/// Java's tool has subcommands and another option syntax than the rest, so it declares no `options`.
pub(crate) const TOOL: Tool = Tool { name: "kafka-cluster", options: &[], main };

fn main(words: &[String], console: &mut Console) -> Outcome {
    let arguments = arguments::read(words, console)?;
    let done = run(&arguments, console);
    caught(done, |error| {
        console.eprint_line(error.message());
        console.eprint_line(error.trace());
    })
}

fn run(arguments: &Arguments<'_>, console: &mut Console) -> Outcome {
    if arguments.deprecated_config.is_some() {
        if arguments.command_config.is_some() {
            let class = "net.sourceforge.argparse4j.inf.ArgumentParserException";
            return Err(
                Throwable::new(class, "--config and --command-config cannot be specified together.").into()
            );
        }
        console.print_line(
            "Option --config has been deprecated and will be removed in a future version. Use --command-config instead.",
        );
    }
    let properties = properties(arguments.command_config.or(arguments.deprecated_config))?;
    let admin = admin(properties, arguments.bootstrap, "adminclient-1")?
        .of_controllers_if(arguments.is_of_controllers);
    if arguments.is_of_controllers && arguments.includes_fenced {
        let message = "The option --include-fenced-brokers is only supported with --bootstrap-server option";
        return Err(Throwable::illegal_argument(message).into());
    }
    wait(async { Ok(act(arguments, &admin, console).await.map_err(Throwable::in_execution)?) })
}

async fn act(arguments: &Arguments<'_>, admin: &Admin, console: &mut Console) -> Result<(), Throwable> {
    let is_unsupported = |error: &Throwable| error.is("UnsupportedVersionException");
    let (kind, id, unregistered) = match arguments.action {
        Action::Unregister(id) => ("Broker", id, admin.unregister_broker(id).await),
        Action::UnregisterController(id) => ("Controller", id, admin.unregister_controller(id).await),
        Action::ClusterId => {
            console.print_line(format!("Cluster ID: {}", admin.describe_cluster(false).await?.0));
            return Ok(());
        }
        Action::ApiVersions => return print_versions(admin, console).await,
        Action::ListEndpoints => {
            match admin.describe_cluster(arguments.includes_fenced).await {
                Ok((_, nodes)) => console.print(endpoints(&nodes, arguments.is_of_controllers)),
                Err(error) if is_unsupported(&error) => console.print_line(error.message()),
                Err(error) => return Err(error),
            }
            return Ok(());
        }
    };
    console.print_line(match unregistered {
        Ok(()) => format!("{kind} {id} is no longer registered."),
        Err(error) if is_unsupported(&error) => {
            format!("The target cluster does not support the {} unregistration API.", kind.to_lowercase())
        }
        Err(error) => return Err(error),
    });
    Ok(())
}

/// Formats the table of endpoints, with the column widths of Java's tool.
fn endpoints(nodes: &[Node], are_controllers: bool) -> String {
    let host_width = nodes.iter().map(|node| node.host.len()).max().unwrap_or(100);
    let rack_width = nodes.iter().filter_map(|node| Some(node.rack.as_ref()?.len())).max().unwrap_or(10);
    let line = |[id, host, port, rack, state, kind]: [&str; 6]| {
        let state = if are_controllers { String::new() } else { format!("{state:10} ") };
        format!("{id:10} {host:host_width$} {port:10} {rack:rack_width$} {state}{kind:15}\n")
    };
    let mut text = line(["ID", "HOST", "PORT", "RACK", "STATE", "ENDPOINT_TYPE"]);
    for node in nodes {
        text.push_str(&line([
            &node.id.to_string(),
            &node.host,
            &node.port.to_string(),
            node.rack.as_deref().unwrap_or("null"),
            if node.is_fenced { "fenced" } else { "unfenced" },
            if are_controllers { "controller" } else { "broker" },
        ]));
    }
    text
}

#[test]
fn controllers_have_no_state_column() {
    let nodes = [Node { id: 1, host: "kafka".to_owned(), port: 9093, rack: None, is_fenced: false }];
    assert_eq!(
        endpoints(&nodes, true),
        "ID         HOST  PORT       RACK       ENDPOINT_TYPE  \n\
         1          kafka 9093       null       controller     \n"
    );
    assert!(endpoints(&nodes, false).ends_with("null       unfenced   broker         \n"));
}
