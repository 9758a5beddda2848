//! Decides which names the caller of a scrape may see.

use std::collections::HashMap;
use std::sync::Arc;

use metric_catalog::names::{Audience, Named};
use node::Node;
use node::caller::{Caller, CallerAccess};
use security::acl::{CLUSTER_NAME, Operation, ResourceType};

/// The caller of a scrape or a probe.
#[derive(Clone, Debug)]
pub enum Viewer {
    /// Sees all names.
    Unrestricted,
    /// Sees the names that its principal may describe.
    Principal(Caller),
    /// Sees no names.
    Stranger,
}

impl Viewer {
    /// Returns whether no ACL can hide a name from the caller.
    #[must_use]
    pub fn sees_everything(&self, node: &Node) -> bool {
        match self {
            Self::Unrestricted => true,
            Self::Principal(caller) => {
                node.authorization.as_ref().is_none_or(|it| it.authorizer.is_super_user(&caller.principal))
            }
            Self::Stranger => false,
        }
    }

    /// Returns the permissions for one scrape, or `None` if it may have all names.
    pub(crate) fn audience(&self, node: &Arc<Node>) -> Option<Box<dyn Audience>> {
        match self {
            _ if self.sees_everything(node) => None,
            Self::Principal(caller) => Some(Box::new(ByAcls {
                node: Arc::clone(node),
                caller: caller.clone(),
                decisions: HashMap::new(),
            })),
            _ => Some(Box::new(Nobody)),
        }
    }
}

#[derive(Debug)]
struct Nobody;

impl Audience for Nobody {
    fn may_describe(&mut self, _: Named<'_>) -> bool {
        false
    }
}

#[derive(Debug)]
struct ByAcls {
    node: Arc<Node>,
    caller: Caller,
    /// A name recurs in many samples, which must all get the same decision.
    decisions: HashMap<ResourceType, HashMap<Box<str>, bool>>,
}

impl Audience for ByAcls {
    fn may_describe(&mut self, named: Named<'_>) -> bool {
        let (kind, name) = match named {
            Named::Topic(name) => (ResourceType::Topic, name),
            Named::Group(name) => (ResourceType::Group, name),
            Named::TransactionalId(name) => (ResourceType::TransactionalId, name),
            Named::Cluster => (ResourceType::Cluster, CLUSTER_NAME),
        };
        let decisions = self.decisions.entry(kind).or_default();
        if let Some(is_allowed) = decisions.get(name) {
            return *is_allowed;
        }
        let access = CallerAccess::new(&self.node, &self.caller, "Metrics");
        let is_allowed = access.allows_quietly(Operation::Describe, (kind, name));
        decisions.insert(name.into(), is_allowed);
        is_allowed
    }
}
