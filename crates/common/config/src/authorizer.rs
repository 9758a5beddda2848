//! Authorizer settings: `authorizer.class.name`, and the undeclared keys that Kafka's authorizer reads.

use security::acl::Authorizer;

use super::error::Problem;
use super::{Config, keys};

/// The authorizer class that Ottla implements.
const STANDARD_AUTHORIZER: &str = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";
/// Its predecessors, which apply the same rules and read the same keys, but store their ACLs in ZooKeeper.
const ZOOKEEPER_AUTHORIZERS: [&str; 2] =
    ["kafka.security.authorizer.AclAuthorizer", "kafka.security.auth.SimpleAclAuthorizer"];
pub(super) const SUPER_USERS: &str = "super.users";
pub(super) const ALLOW_EVERYONE: &str = "allow.everyone.if.no.acl.found";

impl Config {
    /// Returns the configured authorizer, or `None` if authorization is disabled and everything is allowed.
    ///
    /// # Errors
    /// The class is not one of Kafka's own authorizers, or `super.users` is not a list of principals.
    pub fn authorizer(&self) -> Result<Option<Authorizer>, Problem> {
        let class = self.get_str(keys::AUTHORIZER_CLASS_NAME);
        if class.is_empty() {
            return Ok(None);
        }
        if class != STANDARD_AUTHORIZER && !ZOOKEEPER_AUTHORIZERS.contains(&&*class) {
            return Err(Problem::with_remedy(
                format!(
                    "{} = {class} ({}): custom Java classes cannot be loaded",
                    keys::AUTHORIZER_CLASS_NAME,
                    self.origin(keys::AUTHORIZER_CLASS_NAME)
                ),
                format!("use {STANDARD_AUTHORIZER}, or remove it to allow every request from any client"),
            ));
        }
        let allows_everyone = self.extra(ALLOW_EVERYONE).is_some_and(model::is_true);
        let authorizer = Authorizer::new(self.extra(SUPER_USERS).unwrap_or_default(), allows_everyone);
        authorizer.map(Some).map_err(|error| {
            Problem::with_remedy(
                format!("{SUPER_USERS}: {error}"),
                "list users and groups, and separate principals with semicolons, such as User:admin;User:broker",
            )
        })
    }
}

/// Returns a warning if the configured class would have read its ACLs from ZooKeeper.
pub(super) fn advice(config: &Config) -> Option<String> {
    let class = config.get_str(keys::AUTHORIZER_CLASS_NAME);
    ZOOKEEPER_AUTHORIZERS.contains(&&*class).then(|| {
        format!(
            "{class} is treated as {STANDARD_AUTHORIZER}: ACLs in ZooKeeper are not read; \
             create them with `ottla acl create`"
        )
    })
}
