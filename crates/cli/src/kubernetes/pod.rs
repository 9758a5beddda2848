//! Derives a node's own settings from its pod's name and from Kubernetes objects. Pure.

use config::listeners::{host_and_port, split_address};
use config::{BROKER, CONTROLLER, Config, Listener, keys};
use serde_json::Value;

/// The listener that advertises an address outside Kubernetes.
const EXTERNAL: &str = "EXTERNAL";

/// A pod of a StatefulSet.
#[derive(Debug)]
pub(super) struct Pod {
    pub(super) node_id: i32,
    /// The pod's name in the headless Service.
    pub(super) host: String,
    pub(super) rack: Option<String>,
    /// The address of the listener `EXTERNAL`.
    pub(super) external: Option<(String, u16)>,
}

impl Pod {
    pub(super) fn new(name: &str, domain: &str, first_id: i32) -> Result<Self, String> {
        let ordinal = name.rsplit_once('-').and_then(|(_, ordinal)| ordinal.parse::<i32>().ok());
        let node_id = ordinal.and_then(|ordinal| first_id.checked_add(ordinal));
        let node_id = node_id.ok_or_else(|| format!("--pod {name}: expected a name such as ottla-0"))?;
        Ok(Self { node_id, host: format!("{name}.{domain}"), rack: None, external: None })
    }

    /// Returns the overrides of the configuration that all pods of the StatefulSet share. A pod is a controller only if
    /// `controller.quorum.bootstrap.servers` lists it, so that further pods add brokers but no voters.
    pub(super) fn overrides(&self, shared: &Config) -> Result<Vec<String>, String> {
        let is_controller = shared.has_role(CONTROLLER) && controller_hosts(shared).contains(&self.host);
        let (roles, listeners) = match (shared.has_role(BROKER), is_controller) {
            (true, true) => ("broker,controller", shared.listeners()),
            (true, false) => (BROKER, shared.broker_listeners()),
            (false, true) => (CONTROLLER, shared.listeners()),
            (false, false) => {
                let host = &self.host;
                return Err(format!("{host} is not a controller: raise the chart's controllers.replicas"));
            }
        };
        let bound = |listener: &Listener| format!("{}://{}", listener.name, listener.address());
        let advertised = |listener: &Listener| {
            let external = self.external.as_ref().filter(|_| listener.name == EXTERNAL);
            let (host, port) = external.map_or((&self.host, listener.port), |(host, port)| (host, *port));
            format!("{}://{}", listener.name, host_and_port(host, port))
        };
        let bound: Vec<String> = listeners.iter().map(bound).collect();
        let advertised: Vec<String> = listeners.iter().map(advertised).collect();
        let mut overrides = vec![
            format!("{}={}", keys::NODE_ID, self.node_id),
            format!("{}={roles}", keys::PROCESS_ROLES),
            format!("{}={}", keys::LISTENERS, bound.join(",")),
            format!("{}={}", keys::ADVERTISED_LISTENERS, advertised.join(",")),
        ];
        overrides.extend(self.rack.iter().map(|rack| format!("{}={rack}", keys::BROKER_RACK)));
        Ok(overrides)
    }
}

/// Returns the hosts of all controllers. Only the first may found a cluster.
pub(super) fn controller_hosts(config: &Config) -> Vec<String> {
    let servers = config.get_list(keys::CONTROLLER_QUORUM_BOOTSTRAP_SERVERS);
    servers.iter().filter_map(|server| Some(split_address(server)?.0)).collect()
}

pub(super) fn label_of(node: &Value, label: &str) -> Result<String, String> {
    text(&node["metadata"]["labels"][label]).ok_or_else(|| {
        format!(
            "the pod's Kubernetes node has no label {label}; add it, or change the chart's rack.nodeLabel"
        )
    })
}

/// Returns the node's address of the first type that it has.
pub(super) fn address_of(node: &Value, types: &[String]) -> Result<String, String> {
    let addresses = node["status"]["addresses"].as_array().map_or_default(Vec::as_slice);
    let of_type = |kind: &String| addresses.iter().find(|address| address["type"] == kind.as_str());
    let found = types.iter().find_map(|kind| text(&of_type(kind)?["address"]));
    found.ok_or_else(|| format!("the pod's Kubernetes node has no address of type {}", types.join(" or ")))
}

/// Returns the address at which clients reach a Service. Without `host`, it must have a load balancer.
pub(super) fn external_address(service: &Value, host: Option<String>) -> Result<(String, u16), String> {
    let field = if service["spec"]["type"] == "NodePort" { "nodePort" } else { "port" };
    let port = service["spec"]["ports"][0][field].as_u64().and_then(|port| u16::try_from(port).ok());
    let ingress = &service["status"]["loadBalancer"]["ingress"][0];
    let host = host.or_else(|| text(&ingress["hostname"])).or_else(|| text(&ingress["ip"]));
    let name = service["metadata"]["name"].as_str().unwrap_or_default();
    let host = host.ok_or_else(|| format!("the load balancer of Service {name} has no address yet"))?;
    Ok((host, port.ok_or_else(|| format!("Service {name} has no {field}"))?))
}

fn text(value: &Value) -> Option<String> {
    value.as_str().filter(|text| !text.is_empty()).map(str::to_owned)
}

#[cfg(test)]
mod tests {
    use config::Sources;
    use serde_json::json;

    use super::*;

    const COMBINED: [&str; 2] =
        ["process.roles=broker,controller", "listeners=INTERNAL://:9092,EXTERNAL://:9094,CONTROLLER://:9093"];
    const DEDICATED: [&str; 2] = ["process.roles=controller", "listeners=CONTROLLER://:9093"];

    /// Returns the valid configuration of `pod`, in a cluster whose controllers are pods 0 and 1.
    fn config(pod: &Pod, layout: [&str; 2]) -> Result<Config, String> {
        let shared = [
            "controller.quorum.bootstrap.servers=a-0.nodes.invalid:9093,a-1.nodes.invalid:9093",
            "listener.security.protocol.map=INTERNAL:PLAINTEXT,EXTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT",
            "inter.broker.listener.name=INTERNAL",
        ];
        let overrides = shared.into_iter().chain(layout).map(str::to_owned).collect();
        let mut sources = Sources { overrides, ..Sources::default() };
        let own = pod.overrides(&Config::load_values(&sources).unwrap())?;
        sources.overrides.extend(own);
        Ok(Config::load(&sources).unwrap())
    }

    fn pod(name: &str, first_id: i32) -> Pod {
        Pod::new(name, "nodes.invalid", first_id).unwrap()
    }

    #[test]
    fn only_the_listed_pods_are_controllers() {
        let describe = |config: Config| {
            (config.node_id(), config.has_role(BROKER), config.has_role(CONTROLLER), config.listeners().len())
        };
        assert_eq!(config(&pod("a-1", 0), COMBINED).map(describe), Ok((1, true, true, 3)));
        assert_eq!(config(&pod("a-10", 0), COMBINED).map(describe), Ok((10, true, false, 2)));
        assert_eq!(config(&pod("a-1", 1000), DEDICATED).map(describe), Ok((1001, false, true, 1)));
        assert!(config(&pod("a-2", 1000), DEDICATED).unwrap_err().contains("controllers.replicas"));
        for name in ["a", "a-", "a-b", "a-2147483647"] {
            assert!(Pod::new(name, "nodes", 1).is_err(), "{name}");
        }
    }

    #[test]
    fn only_the_external_listener_advertises_the_external_address() {
        let external = Some(("2001:db8::1".to_owned(), 30001));
        let pod = Pod { rack: Some("zone-b".to_owned()), external, ..pod("a-2", 0) };
        let config = config(&pod, COMBINED).unwrap();
        let advertised: Vec<_> = config.advertised_listeners().iter().map(Listener::address).collect();
        assert_eq!(advertised, ["a-2.nodes.invalid:9092", "[2001:db8::1]:30001"]);
        assert_eq!(config.get_optional_str(keys::BROKER_RACK).as_deref(), Some("zone-b"));
    }

    #[test]
    fn a_service_is_reached_at_its_load_balancer_or_node_port() {
        let service = |kind: &str, ingress: Value| {
            json!({
                "spec": { "type": kind, "ports": [{ "port": 9094, "nodePort": 30001 }] },
                "status": { "loadBalancer": { "ingress": ingress } },
            })
        };
        let at = |host: &str, port: u16| Ok((host.to_owned(), port));
        let balancer = |ingress| external_address(&service("LoadBalancer", ingress), None);
        assert_eq!(balancer(json!([{ "ip": "192.0.2.1", "hostname": "lb" }])), at("lb", 9094));
        assert_eq!(balancer(json!([{ "ip": "192.0.2.1" }])), at("192.0.2.1", 9094));
        assert!(balancer(Value::Null).unwrap_err().contains("no address yet"));
        for (kind, port) in [("LoadBalancer", 9094), ("NodePort", 30001)] {
            assert_eq!(external_address(&service(kind, Value::Null), Some("own".into())), at("own", port));
        }
    }

    #[test]
    fn a_node_gives_its_zone_and_its_preferred_address() {
        let node = json!({
            "metadata": { "labels": { "topology.kubernetes.io/zone": "b" } },
            "status": { "addresses": [
                { "type": "InternalIP", "address": "10.0.0.1" },
                { "type": "ExternalIP", "address": "192.0.2.1" },
            ] },
        });
        assert_eq!(label_of(&node, "topology.kubernetes.io/zone"), Ok("b".to_owned()));
        assert!(label_of(&node, "rack").is_err());
        let types = ["ExternalDNS", "ExternalIP", "InternalIP"].map(str::to_owned);
        assert_eq!(address_of(&node, &types), Ok("192.0.2.1".to_owned()));
        assert!(address_of(&node, &types[..1]).is_err());
    }
}
