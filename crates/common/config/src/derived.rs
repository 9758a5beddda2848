//! Values that are derived from the keys: directories, roles and listeners, with their fallbacks.

use std::path::PathBuf;

use config_resource::FeatureLevels;

use super::{Config, HttpEndpoint, Listener, SecurityProtocol, keys, listeners, rules};

impl Config {
    /// Returns `log.dirs`, falling back to `log.dir`.
    #[must_use]
    pub fn log_dirs(&self) -> Vec<PathBuf> {
        let key = if self.static_value(keys::LOG_DIRS).is_some() { keys::LOG_DIRS } else { keys::LOG_DIR };
        self.get_list(key).into_iter().map(PathBuf::from).collect()
    }

    /// Returns `metadata.log.dir`, falling back to the first log directory.
    #[must_use]
    pub fn metadata_log_dir(&self) -> PathBuf {
        match self.get_optional_str(keys::METADATA_LOG_DIR) {
            Some(dir) => dir.into(),
            None => self.log_dirs().into_iter().next().unwrap_or_default(),
        }
    }

    /// Returns `node.id`, falling back to its old name `broker.id`.
    #[must_use]
    pub fn node_id(&self) -> i32 {
        let broker_id = self.get_int(keys::BROKER_ID);
        if self.static_value(keys::NODE_ID).is_none() && broker_id >= 0 {
            broker_id
        } else {
            self.get_int(keys::NODE_ID)
        }
    }

    /// Returns `default.replication.factor` if it is set. It is an int although the protocol has 16 bits for it. A larger value
    /// remains more than any cluster can provide, so creating a topic with it fails.
    #[must_use]
    pub fn default_replication_factor(&self) -> Option<i16> {
        let factor = self.get_int(keys::DEFAULT_REPLICATION_FACTOR);
        let factor = i16::try_from(factor).unwrap_or(if factor < 0 { i16::MIN } else { i16::MAX });
        self.is_set(keys::DEFAULT_REPLICATION_FACTOR).then_some(factor)
    }

    /// Returns whether `process.roles` contains `role`, which is `broker` or `controller`.
    #[must_use]
    pub fn has_role(&self, role: &str) -> bool {
        self.get_list(keys::PROCESS_ROLES).iter().any(|r| r == role)
    }

    /// Returns the feature levels that `unstable.feature.versions.enable` allows.
    #[must_use]
    pub fn feature_levels(&self) -> FeatureLevels {
        match self.get_bool(keys::UNSTABLE_FEATURE_VERSIONS_ENABLE) {
            true => FeatureLevels::Unstable,
            false => FeatureLevels::Final,
        }
    }

    /// Returns whether consumers are directed to a replica in their own rack.
    #[must_use]
    pub fn is_rack_aware(&self) -> bool {
        self.get_optional_str(keys::REPLICA_SELECTOR_CLASS).as_deref() == Some(rules::RACK_AWARE_SELECTOR)
    }

    /// Returns all listeners, including the controller's.
    #[must_use]
    pub fn listeners(&self) -> Vec<Listener> {
        listeners::listeners(self).unwrap_or_default()
    }

    /// Returns the broker's listeners: those not named in `controller.listener.names`.
    #[must_use]
    pub fn broker_listeners(&self) -> Vec<Listener> {
        let controllers = self.get_list(keys::CONTROLLER_LISTENER_NAMES);
        self.listeners().into_iter().filter(|l| !controllers.contains(&l.name)).collect()
    }

    /// Returns the inter-broker listener: `inter.broker.listener.name`, falling back to the listener with the
    /// protocol in `security.inter.broker.protocol`.
    #[must_use]
    pub fn inter_broker_listener_name(&self) -> String {
        if let Some(name) = self.get_optional_str(keys::INTER_BROKER_LISTENER_NAME) {
            return name;
        }
        let protocol = self.get_str(keys::SECURITY_INTER_BROKER_PROTOCOL);
        let advertised = self.advertised_listeners();
        let is_advertised = |listener: &Listener| advertised.iter().any(|other| other.name == listener.name);
        let listeners: Vec<Listener> = self.broker_listeners().into_iter().filter(is_advertised).collect();
        let fitting = listeners.iter().find(|listener| listener.protocol.name() == protocol);
        fitting.or(listeners.first()).map_or_default(|listener| listener.name.clone())
    }

    /// Returns the host and port of `ottla.metrics.listener`, or `None` if it is disabled.
    #[must_use]
    pub fn metrics_listener(&self) -> Option<(String, u16)> {
        listeners::split_address(&self.get_str(keys::OTTLA_METRICS_LISTENER))
    }

    /// Returns the host and port of `ottla.console.listener`, or `None` if it is disabled.
    #[must_use]
    pub fn console_listener(&self) -> Option<(String, u16)> {
        listeners::split_address(&self.get_str(keys::OTTLA_CONSOLE_LISTENER))
    }

    /// Returns the host and port of `ottla.registry.listener`, or `None` if it is disabled.
    #[must_use]
    pub fn registry_listener(&self) -> Option<(String, u16)> {
        HttpEndpoint::REGISTRY.address(self)
    }

    /// Returns the name of the listener on which this node reaches controllers. It decides both their ports and the security protocol.
    #[must_use]
    pub fn controller_listener_name(&self) -> String {
        self.get_list(keys::CONTROLLER_LISTENER_NAMES).into_iter().next().unwrap_or_default()
    }

    /// Returns the controller's listeners, in the order of `controller.listener.names`.
    #[must_use]
    pub fn controller_listeners(&self) -> Vec<Listener> {
        let controllers = self.get_list(keys::CONTROLLER_LISTENER_NAMES);
        let mut listeners: Vec<_> =
            self.listeners().into_iter().filter(|l| controllers.contains(&l.name)).collect();
        listeners.sort_by_key(|listener| controllers.iter().position(|name| *name == listener.name));
        listeners
    }

    /// Returns whether `name` is a controller listener.
    #[must_use]
    pub fn is_controller_listener(&self, name: &str) -> bool {
        self.get_list(keys::CONTROLLER_LISTENER_NAMES)
            .iter()
            .any(|listener| listener.eq_ignore_ascii_case(name))
    }

    /// Returns the security protocol of the named listener, on this and on other nodes.
    #[must_use]
    pub fn protocol_of(&self, listener: &str) -> SecurityProtocol {
        listeners::protocol_of(self, listener)
    }

    /// Returns the addresses advertised to clients: `advertised.listeners`, falling back to the broker's
    /// listeners.
    #[must_use]
    pub fn advertised_listeners(&self) -> Vec<Listener> {
        match listeners::advertised(self) {
            Ok(Some(advertised)) => advertised,
            _ => self.broker_listeners(),
        }
    }
}
