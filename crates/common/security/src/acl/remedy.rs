//! Suggests the command that would allow a denied operation.

use model::shell::logged_option;

use super::{AccessRequest, Acl, PatternType, ResourceType, Rule};

impl AccessRequest<'_> {
    /// Returns the `kafka-acls.sh` arguments, without connection options, that remove the denying ACL or add
    /// an allowing one.
    #[must_use]
    pub fn remedy(&self, rule: &Rule) -> String {
        if let Rule::Acl(denying) = rule {
            return removal(denying);
        }
        let operation = self.operation.title();
        let principal = logged_option("--allow-principal", &self.principal.to_string());
        let resource = resource(self.resource_type, self.resource_name);
        format!("--add {principal} --operation {operation} {resource}")
    }
}

fn removal(acl: &Acl) -> String {
    let mut line = format!(
        "--remove {} {} --operation {} {}",
        logged_option("--deny-principal", &acl.principal.to_string()),
        logged_option("--deny-host", acl.host.as_str()),
        acl.operation.title(),
        resource(acl.resource_type, &acl.resource_name)
    );
    if acl.pattern_type == PatternType::Prefixed {
        line.push_str(" --resource-pattern-type prefixed");
    }
    line
}

fn resource(kind: ResourceType, name: &str) -> String {
    let option = match kind {
        ResourceType::Cluster => return "--cluster".to_owned(),
        ResourceType::Topic => "--topic",
        ResourceType::Group => "--group",
        ResourceType::TransactionalId => "--transactional-id",
        ResourceType::DelegationToken => "--delegation-token",
        ResourceType::User => "--user-principal",
    };
    logged_option(option, name)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Principal;
    use crate::acl::{HostPattern, Operation, Permission};

    #[test]
    fn the_command_allows_what_was_denied() {
        let principal = Principal::user("it's\nme");
        let question = AccessRequest {
            principal: &principal,
            host: "10.0.0.1",
            operation: Operation::DescribeConfigs,
            resource_type: ResourceType::Topic,
            resource_name: "orders",
        };
        assert_eq!(
            question.remedy(&Rule::NoneMatches),
            r#"--add --allow-principal "$(printf 'User:it\047s\012me')" --operation DescribeConfigs --topic orders"#
        );
        let denying = Acl {
            resource_type: ResourceType::Group,
            resource_name: "g".into(),
            pattern_type: PatternType::Prefixed,
            principal: Principal::user("*"),
            host: HostPattern::new("10.0.0.0/8"),
            operation: Operation::All,
            permission: Permission::Deny,
        };
        assert_eq!(
            question.remedy(&Rule::Acl(denying.into())),
            "--remove --deny-principal 'User:*' --deny-host 10.0.0.0/8 --operation All --group g \
             --resource-pattern-type prefixed"
        );
    }
}
