//! Maintenance and decommission, with the console and with the commands that it shows.

use std::net::{Ipv4Addr, SocketAddr};

use serde_json::json;
use testkit::requests::assigned_topic;
use tests::cluster::Cluster;
use tests::ports::free_ports;
use tests::wait;

use super::changes::assert_refused;
use super::http::Console;
use super::terminal::run;

#[test]
fn modes_change_as_previewed() {
    let port = free_ports(1);
    // Each node has a loopback address of its own.
    let listener = format!("ottla.console.listener=127.0.0.{{id}}:{port}");
    let cluster = Cluster::start_with_separate_roles(2, 1, &[&listener]);
    let console = Console::at(SocketAddr::from((Ipv4Addr::LOCALHOST, port)));
    cluster.client().create_topic(assigned_topic("orders", &[&[2]]));
    cluster.ottla(&["broker", "maintenance", "1"]).succeeds();
    wait::until("broker 1 knows the topic", || console.get("/brokers")["brokers"][1]["holds"] == 1);
    let mode = || console.get("/brokers")["brokers"][1]["mode"]["name"].clone();
    for by_command in [false, true] {
        // The decommission cannot finish, because the other broker is in maintenance.
        for (action, expected) in [
            ("maintenance", json!("maintenance")),
            ("maintenance/end", json!(null)),
            ("decommission", json!("decommissioning")),
            ("decommission/cancel", json!(null)),
        ] {
            let path = format!("/brokers/2/{action}");
            let preview = console.post(&format!("{path}/preview"), &json!({}));
            assert_eq!(preview["confirm"] == "broker 2", action == "decommission", "{preview}");
            assert_eq!(preview["warnings"].to_string().contains("keeps leading"), action == "maintenance");
            match by_command {
                true => drop(run(&preview)),
                false => drop(console.post(&path, &preview["plan"])),
            }
            assert_eq!(mode(), expected);
            assert_eq!(console.get("/moves")["controller"]["modes"][1]["name"], expected);
            assert_refused(&console, &path, &preview["plan"], (409, "has changed since the preview"));
            assert!(console.post(&format!("{path}/preview"), &json!({}))["obstacle"].is_string());
        }
    }
    assert_eq!(
        console.post("/brokers/9/maintenance/preview", &json!({}))["obstacle"],
        "Broker 9 is not registered."
    );
    cluster.client().create_topic(assigned_topic("wide", &[&[1, 2]]));
    wait::until("the preview finds too few brokers", || {
        console.post("/brokers/2/decommission/preview", &json!({}))["obstacle"]
            .to_string()
            .contains("would remain")
    });
    assert_refused(&console, "/brokers/two/maintenance/preview", &json!({}), (400, "not a broker id"));
}
