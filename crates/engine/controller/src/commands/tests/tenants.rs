//! Roles, tenants and their rules.

use std::collections::HashSet;

use metadata::{ConfigResourceKind, acl_record};
use model::SeededRandom;
use security::Principal;
use security::acl::{Acl, AclFilter, HostPattern, Operation, PatternType, Permission, ResourceType};
use tenancy::Tenant;
use tenancy::api::{Change, TenantChange};

use super::super::owner_scope::OwnerScope;
use super::super::reassign_partitions::{self, Reassignment};
use super::super::{change_governance, create_acls, delete_acls};
use super::*;
use crate::{TenantOwner, TenantRules, TopicLayers};

fn pairs(texts: &[&str]) -> BTreeMap<String, String> {
    texts
        .iter()
        .map(|text| text.split_once('=').unwrap())
        .map(|(key, value)| (key.to_owned(), value.to_owned()))
        .collect()
}

fn payments(rules: &[&str]) -> Change {
    let owners = ["Role:pay".to_owned()].into();
    Change::CreateTenant(Tenant {
        name: "payments".into(),
        prefix: "pay.".into(),
        owners,
        rules: pairs(rules),
        ..Tenant::default()
    })
}

fn set_rules(name: &str, rules: &[&str]) -> Change {
    Change::SetTenant(TenantChange { name: name.into(), rules: pairs(rules), ..TenantChange::default() })
}

fn members() -> Change {
    Change::AddMembers { role: "pay".into(), members: ["Group:devs".to_owned()].into() }
}

fn with_settings(name: &str, settings: &[&str]) -> NewTopic {
    NewTopic {
        configs: pairs(settings).into_iter().map(|(key, value)| (key, Some(value))).collect(),
        ..topic(name, 1, 1)
    }
}

#[track_caller]
fn refusal<T: std::fmt::Debug>(result: Result<T, ApiError>) -> String {
    let error = result.unwrap_err();
    assert_eq!(error.code, ErrorCode::PolicyViolation, "{error}");
    error.message.unwrap()
}

impl World {
    fn governed(changes: &[Change]) -> Self {
        let mut world = Self::with_brokers(&[]);
        for id in 1..=3 {
            world.register(&broker(id, id, None)).unwrap();
        }
        changes.iter().for_each(|change| world.govern(change).unwrap());
        world
    }

    fn govern(&mut self, change: &Change) -> Result<(), ApiError> {
        change_governance::decide(&self.image, &TestRules, change, rand::random)
            .map(|records| self.apply(&records))
    }

    fn configure(
        &mut self,
        alter: alter_configs::Alter,
        resource: &ConfigResource,
        changes: &[(&str, ConfigOperation, &str)],
    ) -> Result<(), ApiError> {
        let change = |(name, operation, value): &(&str, _, &str)| ConfigChange {
            name: (*name).into(),
            operation: *operation,
            value: Some((*value).into()),
        };
        let nodes = Nodes { image: &self.image, controllers: &[] };
        let records = alter(&nodes, resource, &changes.iter().map(change).collect::<Vec<_>>(), &TestRules)?;
        TenantRules::new(&self.image, &TestRules).check_settings(resource, &records)?;
        self.apply(&records);
        Ok(())
    }

    fn grow_topic(&mut self, name: &str, count: i32) -> Result<(), ApiError> {
        let request = MorePartitions { topic: name.into(), count, assignments: None };
        self.run(|image| create_partitions::decide(image, &TestRules, &[request], rand::random)).remove(0)
    }

    fn delete_named(&mut self, name: &str) -> Result<Uuid, ApiError> {
        let id = self.image.topic(name).map_or(Uuid::ZERO, |topic| topic.id);
        self.run(|image| delete_topics::decide(image, &TestRules, NOW, &[id])).remove(0).map(|()| id)
    }

    fn violation_count(&self) -> usize {
        let rules = TenantRules::new(&self.image, &TestRules);
        self.image.tenants().iter().map(|tenant| rules.report(tenant, 0, &|_| true).violation_count).sum()
    }
}

#[test]
fn new_topics_meet_their_tenants_rules_and_then_the_default_ones() {
    let mut world = World::governed(&[
        payments(&[
            r"name=pay\.[a-z]+",
            "partitions=1..4",
            "retention.ms=3600000..2592000000",
            "default.retention.ms=7200000",
            "except=.*-changelog",
        ]),
        set_rules("default", &["replicas=1", "partitions=1", "partitions.total=0"]),
    ]);
    for (new, expected) in [
        (
            with_settings("pay.a", &["retention.ms=-1"]),
            "tenant payments allows retention.ms from 1h to 30d, not unlimited",
        ),
        (topic("pay.a", 5, 1), "tenant payments allows partitions from 1 to 4, not 5"),
        (topic("pay.a", 4, 2), "tenant default allows replicas of 1, not 2"),
        (topic("pay.A", 1, 1), r"tenant payments allows a name that matches pay\.[a-z]+, not pay.A"),
        (topic("other", 1, 1), "tenant default allows partitions.total up to 0, not 1"),
    ] {
        assert_eq!(refusal(world.create(new)), expected);
    }
    for new in [
        topic("pay.a", 4, 1),
        topic("dlq.pay.a", 1, 1),
        topic("pay.b-changelog", 9, 3),
        topic("_schemas", 2, 3),
    ] {
        world.create(new).unwrap();
    }
    let retention =
        |name| world.image.configs(&ConfigResource::topic(name)).and_then(|it| it.get("retention.ms"));
    assert_eq!(
        (retention("pay.a"), retention("pay.b-changelog"), world.violation_count()),
        (Some("7200000"), None, 0)
    );
}

#[test]
fn the_total_includes_earlier_entries_growth_and_undeleted_topics() {
    let mut world = World::governed(&[payments(&["partitions.total=5", "partitions=1..3", "replicas=1..2"])]);
    let topics = [topic("pay.kept", 3, 1), topic("pay.b", 3, 1), topic("pay.c", 2, 1)];
    let defaults = Defaults { num_partitions: 1, replication_factor: Some(1) };
    let created =
        world.run(|image| create_topics::decide(image, &topics, defaults, &TestRules, rand::random));
    assert_eq!(created.iter().map(Result::is_ok).collect::<Vec<_>>(), [true, false, true]);
    assert!(refusal(world.grow_topic("pay.c", 3)).ends_with("partitions.total up to 5, not 6"));
    let id = world.delete_named("pay.kept").unwrap();
    assert!(refusal(world.grow_topic("pay.c", 4)).ends_with("partitions from 1 to 3, not 4"));
    world.grow_topic("pay.c", 3).unwrap();
    let undeleted =
        world.run(|image| undelete_topic::decide_within_total(&TenantRules::new(image, &TestRules), NOW, id));
    assert!(refusal(undeleted).contains("partitions.total"));
    let replicas = Some([1, 2, 3].map(BrokerId).into());
    let moved = [Reassignment { topic: "pay.c".into(), partition: 0, replicas, throttle: None }];
    assert!(
        refusal(world.run(|image| reassign_partitions::decide(image, &TestRules, &moved, true)).remove(0))
            .contains("replicas")
    );
    world.govern(&set_rules("payments", &["deletable=false"])).unwrap();
    assert!(refusal(world.delete_named("pay.c")).contains("deletable=false"));
}

#[test]
fn settings_are_checked_by_their_result_and_only_if_they_change() {
    use ConfigOperation::{Append, Delete, Set};
    let mut world = World::governed(&[]);
    world.create(with_settings("pay.a", &["retention.ms=5", "segment.ms=99"])).unwrap();
    world.govern(&payments(&["retention.ms=1..10", "segment.ms=1..10", "list=x,y"])).unwrap();
    assert_eq!(world.violation_count(), 1);
    let resource = ConfigResource::topic("pay.a");
    world
        .configure(
            alter_configs::incremental,
            &resource,
            &[("retention.ms", Set, "6"), ("list", Append, "y")],
        )
        .unwrap();
    assert!(
        refusal(world.configure(alter_configs::incremental, &resource, &[("list", Append, "z")]))
            .ends_with("not x,y,z")
    );
    assert!(
        refusal(world.configure(alter_configs::incremental, &resource, &[("retention.ms", Delete, "")]))
            .ends_with("not unlimited")
    );
    assert!(
        refusal(world.configure(alter_configs::replace, &resource, &[("segment.ms", Set, "99")]))
            .contains("retention.ms")
    );
}

#[test]
fn a_replacement_keeps_the_default_with_which_a_topic_was_created() {
    let mut world = World::governed(&[payments(&["retention.ms=1..30", "default.retention.ms=20"])]);
    world.create(with_settings("pay.a", &["segment.ms=1"])).unwrap();
    world.create(with_settings("pay.b", &["retention.ms=30"])).unwrap();
    world.govern(&set_rules("payments", &["default.retention.ms=10"])).unwrap();
    for name in ["pay.a", "pay.b"] {
        world.configure(alter_configs::replace, &ConfigResource::topic(name), &[]).unwrap();
        let layers = TopicLayers::of(&world.image, &TestRules, name);
        let values = ["retention.ms", "segment.ms"].map(|key| layers.stored().get(key));
        assert_eq!((values, layers.is_inherited("retention.ms")), ([Some("20"), None], true), "{name}");
    }
}

#[test]
fn creating_a_tenant_again_restores_its_pruned_owners() {
    let mut world = World::governed(&[payments(&[]), payments(&[])]);
    let removal = TenantChange {
        name: "payments".into(),
        removed_owners: ["Role:pay".to_owned()].into(),
        ..TenantChange::default()
    };
    world.govern(&Change::SetTenant(removal)).unwrap();
    assert_eq!(world.image.acls().iter().count(), 0);
    world.govern(&payments(&[])).unwrap();
    assert_eq!(world.image.acls().iter().count(), 4);
}

#[test]
fn brokers_write_for_one_tenant_into_no_other() {
    let mut world = World::governed(&[payments(&[])]);
    for (group, topic, is_allowed) in [
        ("pay.g", "dlq.pay.x", true),
        ("pay.g", "dlq.shop", false),
        ("pay.g", "pay.x", false),
        ("g", "dlq.pay.x", false),
        ("g", "dlq.g", true),
    ] {
        let change = [("errors.deadletterqueue.topic.name", ConfigOperation::Set, topic)];
        let group = ConfigResource::new(ConfigResourceKind::Group, group);
        assert_eq!(
            world.configure(alter_configs::incremental, &group, &change).is_ok(),
            is_allowed,
            "{group:?} {topic}"
        );
    }
    for (topic, table, is_allowed) in [
        ("pay.a", "", true),
        ("pay.b", "pay_x", true),
        ("pay.c", "shop", false),
        ("d", "pay_y", false),
        ("pay-e", "", false),
    ] {
        let new = with_settings(topic, &["ottla.table.mode=append", &format!("ottla.table.name={table}")]);
        assert_eq!(world.create(new).is_ok(), is_allowed, "{topic} {table}");
    }
    let renamed = world.configure(
        alter_configs::incremental,
        &ConfigResource::topic("pay.a"),
        &[("ottla.table.name", ConfigOperation::Set, "shop")],
    );
    assert!(refusal(renamed).contains("starts with pay_"));
}

#[test]
fn a_deleted_role_or_tenant_leaves_no_acl_and_both_survive_a_snapshot() {
    let mut world = World::governed(&[members(), payments(&["partitions=1"])]);
    let mut loaded = MetadataImage::default();
    loaded.apply(&world.image.records().collect::<Vec<_>>(), world.image.offset()).unwrap();
    assert_eq!(loaded, world.image);
    let alice = Principal::user("alice").with_groups(&["devs"]);
    assert_eq!((loaded.tenants_owned_by(&alice).count(), loaded.acls().len()), (1, 4));
    world.govern(&Change::DeleteRole { role: "pay".into() }).unwrap();
    world.govern(&members()).unwrap();
    assert_eq!((world.image.tenants_owned_by(&alice).count(), world.image.acls().len()), (0, 0));
    let owner = TenantChange {
        name: "payments".into(),
        added_owners: ["User:bob".to_owned()].into(),
        ..TenantChange::default()
    };
    world.govern(&Change::SetTenant(owner)).unwrap();
    assert_eq!(world.image.acls().len(), 4);
    world.govern(&Change::DeleteTenant { name: "payments".into() }).unwrap();
    assert_eq!((world.image.tenants().count(), world.image.acls().len()), (0, 0));
}

#[test]
fn invalid_rules_and_members_are_refused() {
    let mut world = World::governed(&[payments(&["retention.ms=1..10"])]);
    let member = |text: &str| Change::AddMembers { role: "r".into(), members: [text.to_owned()].into() };
    for (change, reason) in [
        (set_rules("payments", &["bad=1"]), "not a topic setting"),
        (set_rules("payments", &["list=1..2"]), "not a number"),
        (set_rules("payments", &["default.retention.ms=11"]), "breaks the rule"),
        (set_rules("payments", &["partitions="]), "has no rule"),
        (set_rules("other", &["partitions=1"]), "does not exist"),
        (payments(&[]), "exists"),
        (member("Role:pay"), "User:NAME or Group:NAME"),
        (member("Group:*"), "wildcard"),
    ] {
        let error = world.govern(&change).unwrap_err().to_string();
        assert!(error.contains(reason), "{error}");
    }
}

fn scope_of_member(image: &MetadataImage) -> OwnerScope<'_> {
    let principal = &Principal::user("alice").with_groups(&["devs"]);
    OwnerScope::new(image, TenantOwner { principal, host: "10.0.0.1" })
}

/// Parses `PRINCIPAL OPERATION TOPIC HOST`, where a topic such as `pay.*` is a prefix.
fn topic_acl(permission: Permission, text: &str) -> Acl {
    let [principal, operation, topic, host] = text.split(' ').collect::<Vec<_>>()[..] else {
        panic!("{text}")
    };
    let prefix = topic.strip_suffix('*').filter(|prefix| !prefix.is_empty());
    Acl {
        resource_type: ResourceType::Topic,
        resource_name: prefix.unwrap_or(topic).into(),
        pattern_type: if prefix.is_some() { PatternType::Prefixed } else { PatternType::Literal },
        principal: principal.parse().unwrap(),
        host: HostPattern::new(host),
        operation: Operation::from_name(operation).unwrap(),
        permission,
    }
}

#[test]
fn an_owner_grants_and_revokes_nothing_that_it_is_denied() {
    for (deny, grant, is_allowed) in [
        ("User:alice All * *", "Read pay.a", false),
        ("Group:devs Read p* *", "All pay.a", false),
        ("Role:pay Read pay.a *", "Read pay.a", false),
        ("User:alice Read pay.a *", "Read pay.*", false),
        ("User:alice Describe pay.a* *", "Write pay.*", false),
        ("User:* All pay.* 10.0.0.1", "Read pay.a", false),
        ("User:alice Read pay.ab *", "Read pay.a", true),
        ("User:alice Read pay.a *", "Read pay.ab*", true),
        ("User:alice Write pay.a *", "Read pay.a", true),
        ("User:alice All * 10.0.0.2", "Read pay.a", true),
        ("User:eve All * *", "Read pay.a", true),
        ("User:* Delete * *", "All pay.a", true),
    ] {
        let mut world = World::governed(&[members(), payments(&[])]);
        world.apply(&[acl_record(Uuid([9; 16]), &topic_acl(Permission::Deny, deny)).into()]);
        let (scope, acl) =
            (scope_of_member(&world.image), topic_acl(Permission::Allow, &format!("User:* {grant} *")));
        assert_eq!(
            [scope.admit(&acl, true).is_ok(), scope.may_delete(&acl)],
            [is_allowed; 2],
            "{deny}, {grant}"
        );
    }
}

#[test]
fn an_ownership_ends_with_any_of_its_acls() {
    let added_owners = ["User:bob".to_owned()].into();
    let add_bob =
        Change::SetTenant(TenantChange { name: "payments".into(), added_owners, ..TenantChange::default() });
    let bob = Principal::user("bob");
    let state = |world: &World| (world.image.tenants_owned_by(&bob).count(), world.image.acls().len());
    for is_release_0_2 in [false, true] {
        let mut world = World::governed(&[members(), payments(&[]), add_bob.clone()]);
        let filter = AclFilter::new((ResourceType::Group.code(), None, 1), (Some("User:bob"), None, 1, 1));
        let records = delete_acls::decide(&world.image, &[filter], None).records;
        // That release deletes only the ACL.
        world.apply(if is_release_0_2 { &records[..1] } else { &records });
        let tenant = world.image.tenants().get("payments").unwrap().clone();
        assert_eq!((state(&world), tenant.owners.contains("User:bob")), ((0, 7), is_release_0_2));

        let (grants, scope) =
            (tenant.acls_of(&bob).map(|acl| acl_record(Uuid::ZERO, &acl)), scope_of_member(&world.image));
        let granted = create_acls::decide(&world.image, &grants, Some(&scope), rand::random);
        drop(scope);
        let granted = crate::partition_change::image_with(&world.image, &granted.records);
        assert_eq!((granted.tenants_owned_by(&bob).count(), granted.acls().len()), (0, 8));

        world.govern(&set_rules("payments", &["partitions=1"])).unwrap();
        assert_eq!(state(&world), (0, 7));
        world.govern(&add_bob).unwrap();
        assert_eq!(state(&world), (1, 8));
    }
}

#[test]
fn an_inherited_setting_must_be_allowed_on_every_broker_that_reports_it() {
    let mut world = World::governed(&[payments(&["retention.ms=1..10"])]);
    let mut create_with = |id, retention| {
        let topic_defaults = [("retention.ms", retention)].into_iter().collect();
        let registration = BrokerRegistration { topic_defaults, ..broker(id, id, None) };
        world.register(&registration).unwrap();
        world.create(topic(&format!("pay.{id}"), 1, 1))
    };
    create_with(4, "10").unwrap();
    assert!(refusal(create_with(5, "11")).ends_with("not 11ms (the default of broker 5)"));
    world.create(with_settings("pay.own", &["retention.ms=5"])).unwrap();
    assert_eq!(world.violation_count(), 1);
}

#[test]
fn a_topic_is_fitted_to_the_rules_for_partitions_and_replicas() {
    for (rules, expected) in
        [(["partitions=4..8", "replicas=1,3"], (4, 3)), (["partitions.total=1", "replicas=1,5"], (1, 1))]
    {
        let mut world = World::governed(&[payments(&rules)]);
        let fitted = topic("dlq.pay.a", 2, 2).fitted_to_rules(&world.image);
        let created = world.create(fitted).unwrap();
        assert_eq!((created.partitions, created.replication_factor), expected);
    }
}

const NAMES: [&str; 9] = ["*", "p", "pay", "pay.", "pay.a", "pay.kept", "pay_a", "dlq.", "dlq.pay.a"];

fn random_acl(random: &mut SeededRandom) -> Acl {
    Acl {
        resource_type: random.pick(ResourceType::ALL).unwrap(),
        resource_name: random.pick(&NAMES).unwrap().into(),
        pattern_type: random.pick(PatternType::ALL).unwrap(),
        principal: random.pick(&["User:*", "Role:pay", "Role:fraud"]).unwrap().parse().unwrap(),
        host: HostPattern::any(),
        operation: random.pick(&[Operation::All, Operation::Read]).unwrap(),
        permission: random.pick(Permission::ALL).unwrap(),
    }
}

/// Returns the ACLs that the owner of `pay.` must not change, apart from its own.
fn protected(image: &MetadataImage) -> HashSet<Acl> {
    let is_inside = |acl: &Acl| match acl.resource_type {
        ResourceType::Topic => {
            acl.resource_name.starts_with("pay.") || acl.resource_name.starts_with("dlq.pay.")
        }
        ResourceType::Group | ResourceType::TransactionalId => acl.resource_name.starts_with("pay."),
        _ => false,
    };
    image
        .acls()
        .iter()
        .map(|(_, acl)| Acl::clone(acl))
        .filter(|acl| acl.permission == Permission::Deny || !is_inside(acl))
        .collect()
}

/// Sends a random request of the owner, and returns whether it changed anything.
fn random_request(world: &mut World, random: &mut SeededRandom) -> bool {
    let (acl, name, count) =
        (random_acl(random), random.pick(&["pay.a", "pay.kept", "dlq.pay.a"]).unwrap(), random.below(5));
    let (retention, current) = (random.pick(&["-1", "5", "11"]).unwrap(), world.image.clone());
    let scope = scope_of_member(&current);
    let filter = AclFilter::new((1, (count > 0).then_some(&*acl.resource_name), 2), (None, None, 1, 1));
    let deleted = current.deleted_topics().next().map_or(Uuid::ZERO, |deleted| deleted.topic.id);
    match random.below(7) {
        0 => world
            .run(|image| {
                create_acls::decide(image, &[acl_record(Uuid::ZERO, &acl)], Some(&scope), rand::random)
            })
            .unwrap()[0]
            .is_ok(),
        1 => !world
            .run(|image| delete_acls::decide(image, &[filter], Some(&scope)))
            .unwrap()
            .remove(0)
            .unwrap()
            .is_empty(),
        2 => world
            .create(NewTopic {
                partitions: count,
                ..with_settings(name, &[&format!("retention.ms={retention}")])
            })
            .is_ok(),
        3 => world.grow_topic(name, count).is_ok(),
        4 => world.delete_named(name).is_ok(),
        5 => world
            .run(|image| {
                undelete_topic::decide_within_total(&TenantRules::new(image, &TestRules), NOW, deleted)
            })
            .is_ok(),
        _ => world
            .configure(
                alter_configs::replace,
                &ConfigResource::topic(name),
                &[("retention.ms", ConfigOperation::Set, retention)],
            )
            .is_ok(),
    }
}

#[test]
fn an_owners_random_requests_change_nothing_outside_its_prefix_and_break_no_rule() {
    let mut changes = 0;
    for seed in 1..=20 {
        let mut random = SeededRandom::new(seed);
        let mut world = World::governed(&[
            members(),
            payments(&["partitions=1..3", "partitions.total=5", "retention.ms=1..10"]),
        ]);
        let of_others: Vec<_> = (0..40).map(|_| acl_record(Uuid::ZERO, &random_acl(&mut random))).collect();
        world.run(|image| create_acls::decide(image, &of_others, None, rand::random)).unwrap();
        let before = protected(&world.image);
        for _ in 0..100 {
            changes += usize::from(random_request(&mut world, &mut random));
            assert_eq!(
                (protected(&world.image), world.violation_count()),
                (before.clone(), 0),
                "seed {seed}"
            );
            let own = world.image.tenants().get("payments").unwrap().owner_acls();
            assert!(own.iter().all(|acl| world.image.acls().contains(acl)), "seed {seed}");
        }
    }
    assert!(changes > 100, "only {changes} requests changed something");
}
