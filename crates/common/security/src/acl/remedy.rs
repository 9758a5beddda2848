//! Suggests the command that would allow a denied operation.

use std::fmt::Write as _;

use super::{AccessRequest, Acl, PatternType, ResourceType, Rule};

/// Names come from clients, so they are truncated to this many characters.
const NAME_MAX: usize = 256;

impl AccessRequest<'_> {
    /// Returns the `kafka-acls.sh` arguments, without connection options, that remove the denying ACL or add
    /// an allowing one.
    #[must_use]
    pub fn remedy(&self, rule: &Rule) -> String {
        if let Rule::Acl(denying) = rule {
            return removal(denying);
        }
        let operation = self.operation.title();
        let principal = word(&self.principal.to_string());
        let resource = resource(self.resource_type, self.resource_name);
        format!("--add --allow-principal {principal} --operation {operation} {resource}")
    }
}

fn removal(acl: &Acl) -> String {
    let mut line = format!(
        "--remove --deny-principal {} --deny-host {} --operation {} {}",
        word(&acl.principal.to_string()),
        word(acl.host.as_str()),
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
    format!("{option} {}", word(name))
}

/// Quotes `text` as one shell word. Control characters are escaped, so that it cannot forge log lines.
fn word(text: &str) -> String {
    let is_plain = |char: char| char.is_ascii_alphanumeric() || "._:=,@%+/-".contains(char);
    if !text.is_empty() && text.len() <= NAME_MAX && text.chars().all(is_plain) {
        return text.to_owned();
    }
    let mut quoted = String::from("'");
    for char in text.chars().take(NAME_MAX) {
        match char {
            '\'' => quoted.push_str(r"'\''"),
            char if char.is_control() => {
                // Writing to a `String` cannot fail.
                let _ = write!(quoted, "{}", char.escape_debug());
            }
            char => quoted.push(char),
        }
    }
    quoted.push('\'');
    quoted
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
            r"--add --allow-principal 'User:it'\''s\nme' --operation DescribeConfigs --topic orders"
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
