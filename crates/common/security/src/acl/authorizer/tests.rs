//! Compares the ACL index with a naive linear matcher, and covers bugs seen in other implementations.

use model::{SeededRandom, Uuid};

use super::*;
use crate::acl::HostPattern;

const PRINCIPALS: [&str; 5] = ["User:a", "User:b", "User:*", "Group:a", "Group:*"];
const NAMES: [&str; 10] = ["*", "a", "aa", "aab", "ab", "abé", "abè", "b", "ba", "\u{1}"];
const HOSTS: [&str; 4] = ["*", "10.0.0.1", "10.0.0.0/31", "::/0"];
const OPERATIONS: [Operation; 7] = [
    Operation::All,
    Operation::Read,
    Operation::Write,
    Operation::Describe,
    Operation::AlterConfigs,
    Operation::DescribeConfigs,
    Operation::Alter,
];
const TYPES: [ResourceType; 2] = [ResourceType::Topic, ResourceType::Group];

fn acl(random: &mut SeededRandom) -> Acl {
    Acl {
        resource_type: random.pick(&TYPES).unwrap(),
        resource_name: random.pick(&NAMES).unwrap().into(),
        pattern_type: random.pick(PatternType::ALL).unwrap(),
        principal: random.pick(&PRINCIPALS).unwrap().parse().unwrap(),
        host: HostPattern::new(random.pick(&HOSTS).unwrap()),
        operation: random.pick(&OPERATIONS).unwrap(),
        permission: if random.below(4) == 0 { Permission::Deny } else { Permission::Allow },
    }
}

/// The simplest possible implementation of Kafka's rules, used as the oracle.
fn naive(authorizer: &Authorizer, acls: &[(Uuid, Acl)], question: &AccessRequest<'_>) -> bool {
    let of_resource = |acl: &&Acl| {
        let (pattern, name) = (&*acl.resource_name, question.resource_name);
        let is_of = match acl.pattern_type {
            PatternType::Literal => pattern == name || pattern == "*",
            PatternType::Prefixed => name.starts_with(pattern),
        };
        is_of && acl.resource_type == question.resource_type
    };
    let acls: Vec<&Acl> = acls.iter().map(|(_, acl)| acl).filter(of_resource).collect();
    let has = |permission| {
        acls.iter().any(|acl| {
            let wanted = question.operation;
            let implied = permission == Permission::Allow
                && match wanted {
                    Operation::Describe => {
                        use Operation::{Alter, Delete, Read, Write};
                        [Read, Write, Delete, Alter].contains(&acl.operation)
                    }
                    Operation::DescribeConfigs => acl.operation == Operation::AlterConfigs,
                    _ => false,
                };
            acl.permission == permission
                && (acl.principal == *question.principal || acl.principal.to_string() == "User:*")
                && acl.host.matches(question.host)
                && (acl.operation == wanted || acl.operation == Operation::All || implied)
        })
    };
    authorizer.is_super_user(question.principal)
        || !has(Permission::Deny)
            && (has(Permission::Allow) || acls.is_empty() && authorizer.allows_everyone_without_acl)
}

#[test]
fn index_agrees_with_a_linear_scan() {
    for seed in 1..=60u64 {
        let mut random = SeededRandom::new(seed);
        let authorizer = Authorizer::new("User:root; Group:b;", random.below(2) == 0).unwrap();
        let (mut index, mut acls) = (AclIndex::default(), Vec::new());
        for step in 0..120u128 {
            if acls.is_empty() || random.below(3) > 0 {
                let acl = acl(&mut random);
                index.insert(Uuid::from_u128(step), acl.clone());
                assert!(index.contains(&acl), "seed {seed}");
                acls.push((Uuid::from_u128(step), acl));
            } else {
                let (id, _) = acls.swap_remove(random.below(acls.len()));
                assert!(index.remove(id) && !index.remove(id), "seed {seed}");
            }
            assert_eq!(index.len(), acls.len());
            let principal = random
                .pick(&["User:a", "User:c", "Group:a", "Group:b", "User:root"])
                .unwrap()
                .parse()
                .unwrap();
            let host = random.pick(&["10.0.0.1", "10.0.0.2", "0:0:0:0:0:0:0:1"]).unwrap();
            let question = AccessRequest {
                principal: &principal,
                host,
                operation: random.pick(&OPERATIONS[1..]).unwrap(),
                resource_type: random.pick(&TYPES).unwrap(),
                resource_name: random
                    .pick(&["a", "aa", "aabc", "ab", "abéx", "abè", "c", "\u{1}x", "*"])
                    .unwrap(),
            };
            let decision = authorizer.authorize(&index, &question);
            let expected = naive(&authorizer, &acls, &question);
            assert_eq!(decision.is_allowed, expected, "seed {seed}: {question:?} by {:?}", decision.rule);
            if let Rule::Acl(acl) = decision.rule {
                assert_eq!(
                    acl.permission == Permission::Allow,
                    expected,
                    "seed {seed}: the rule says the same"
                );
            }
            by_resource_type(seed, &authorizer, (&index, &acls), &question);
        }
    }
}

/// Checks authorization by resource type. No other operation implies Write, so Write is allowed for the type
/// exactly if it is allowed for some name.
fn by_resource_type(
    seed: u64,
    authorizer: &Authorizer,
    (index, acls): (&AclIndex, &[(Uuid, Acl)]),
    question: &AccessRequest<'_>,
) {
    let wanted = (Operation::Write, question.resource_type);
    let decided = authorizer.authorize_by_resource_type(index, question.principal, question.host, wanted);
    let longer = NAMES.iter().map(|name| format!("{name}~"));
    let names = NAMES.iter().map(ToString::to_string).chain(longer).filter(|name| name != "*");
    let mut names = names.chain(["hardcode".to_owned()]);
    let expected = names.any(|name| {
        naive(
            authorizer,
            acls,
            &AccessRequest { resource_name: &name, operation: Operation::Write, ..*question },
        )
    });
    assert_eq!(decided, expected, "seed {seed}: {question:?} {acls:#?}");
}

fn allow(principal: &str, pattern_type: PatternType, name: &str) -> Acl {
    Acl {
        resource_type: ResourceType::Topic,
        resource_name: name.into(),
        pattern_type,
        principal: principal.parse().unwrap(),
        host: HostPattern::any(),
        operation: Operation::Read,
        permission: Permission::Allow,
    }
}

fn may_read(index: &AclIndex, principal: &str, name: &str) -> bool {
    let question = AccessRequest {
        principal: &principal.parse().unwrap(),
        host: "10.0.0.1",
        operation: Operation::Read,
        resource_type: ResourceType::Topic,
        resource_name: name,
    };
    Authorizer::default().authorize(index, &question).is_allowed
}

#[test]
fn cve_2026_118952_a_prefix_holds_for_its_principal_type_alone_and_overlapping_ones_all_count() {
    let mut index = AclIndex::default();
    let prefixes = [("Group:ops", "a"), ("User:ops", "ab"), ("User:ops", "abcd"), ("User:eve", "abc")];
    for (id, (principal, prefix)) in (0u128..).zip(prefixes) {
        index.insert(Uuid::from_u128(id), allow(principal, PatternType::Prefixed, prefix));
    }
    assert!(may_read(&index, "Group:ops", "ax") && !may_read(&index, "User:ops", "ax"));
    // A non-matching pattern sorts between the two matching ones.
    assert!(may_read(&index, "User:ops", "abce") && may_read(&index, "User:eve", "abce"));
}

#[test]
fn ten_thousand_acls_are_as_quick_as_ten() {
    let mut index = AclIndex::default();
    for id in 0..10_000u128 {
        let (principal, name) = (format!("User:u{}", id % 100), format!("topic-{id}-"));
        index.insert(Uuid::from_u128(id), allow(&principal, PatternType::Prefixed, &name));
    }
    let steps = index.of(&"User:u7".parse().unwrap(), ResourceType::Topic, "topic-1207-x").count();
    assert_eq!(steps, 1, "only what can decide is looked at");
    assert!(may_read(&index, "User:u7", "topic-1207-x") && !may_read(&index, "User:u8", "topic-1207-x"));
}

#[test]
fn super_users_have_a_type() {
    let error = Authorizer::new("User:a;admin", false).unwrap_err().to_string();
    assert_eq!(error, "expected a string in format principalType:principalName but got admin");
}

/// The oracle knows only users, as Kafka's authorizer does. It gets a copy of each ACL for each user to whom the ACL applies.
#[test]
fn groups_and_roles_decide_like_acls_that_are_expanded_per_user() {
    const NAMED: [&str; 8] =
        ["User:a", "User:*", "Group:a", "Group:b", "Group:c", "Role:a", "Role:b", "Role:c"];
    let parse = |text: &str| text.parse::<Principal>().unwrap();
    for seed in 1..=60u64 {
        let mut random = SeededRandom::new(seed);
        let authorizer = Authorizer::new("", random.below(2) == 0).unwrap();
        let (mut index, mut acls, mut members) = (AclIndex::default(), Vec::new(), HashSet::new());
        for step in 0..120u128 {
            if acls.is_empty() || random.below(3) > 0 {
                let acl = Acl { principal: parse(random.pick(&NAMED).unwrap()), ..acl(&mut random) };
                index.insert(Uuid::from_u128(step), acl.clone());
                acls.push((Uuid::from_u128(step), acl));
            } else {
                index.remove(acls.swap_remove(random.below(acls.len())).0);
            }
            let pair = (
                random.pick(&NAMED[5..]).unwrap(),
                random.pick(&["User:a", "User:b", "Group:a", "Group:b"]).unwrap(),
            );
            let is_member = random.below(3) == 0;
            index.roles.set(&parse(pair.0), &parse(pair.1), is_member);
            let _changed = if is_member { members.insert(pair) } else { members.remove(&pair) };
            assert_eq!(index.roles.count(), members.len());

            let groups: Vec<&str> =
                ["c", "b", "a", "x", "y"].into_iter().filter(|_| random.below(2) == 0).collect();
            let client = Principal::user(random.pick(&["a", "b"]).unwrap()).with_groups(&groups);
            let mut own: Vec<String> =
                groups.iter().map(|name| format!("Group:{name}")).chain([client.to_string()]).collect();
            let roles = members.iter().filter(|(_, member)| own.iter().any(|it| it == member));
            own.extend(roles.map(|(role, _)| (*role).to_owned()).collect::<Vec<_>>());
            let expand = |(id, acl): &(Uuid, Acl)| match own.contains(&acl.principal.to_string()) {
                true => (*id, Acl { principal: Principal::user(&client.name), ..acl.clone() }),
                false => (*id, acl.clone()),
            };
            let expanded: Vec<_> = acls.iter().map(expand).collect();
            let question = AccessRequest {
                principal: &client,
                host: "10.0.0.1",
                operation: random.pick(&OPERATIONS[1..]).unwrap(),
                resource_type: random.pick(&TYPES).unwrap(),
                resource_name: random.pick(&["a", "aa", "aabc", "ab", "abéx", "c"]).unwrap(),
            };
            let decision = authorizer.authorize(&index, &question);
            assert_eq!(
                decision.is_allowed,
                naive(&authorizer, &expanded, &question),
                "seed {seed}: {question:?} by {decision:?}"
            );
            by_resource_type(seed, &authorizer, (&index, &expanded), &question);
        }
    }
}

#[test]
fn super_users_may_name_groups_but_not_roles() {
    let authorizer = Authorizer::new("Group:ops", false).unwrap();
    assert!(authorizer.is_super_user(&Principal::user("a").with_groups(&["dev", "ops"])));
    assert!(!authorizer.is_super_user(&Principal::user("ops").with_groups(&["dev"])));
    assert_eq!(Authorizer::new("Role:ops", false), Err(AuthorizerError::Role("Role:ops".to_owned())));
    assert_eq!(Authorizer::new("Group:*", false), Err(AuthorizerError::Wildcard));
}

#[test]
fn a_deny_that_only_a_group_causes_is_found() {
    let (mut index, role) = (AclIndex::default(), Principal::new(Principal::ROLE, "r"));
    index.insert(
        Uuid::from_u128(1),
        Acl { permission: Permission::Deny, ..allow("Role:r", PatternType::Literal, "t") },
    );
    index.roles.set(&role, &Principal::new(Principal::GROUP, "g"), true);
    let client = Principal::user("a").with_groups(&["g"]);
    assert!(
        index.deny_through_group(&client).is_some()
            && index.deny_through_group(&Principal::user("a")).is_none()
    );
    index.roles.set(&role, &Principal::user("a"), true);
    assert!(index.deny_through_group(&client).is_none());
}
