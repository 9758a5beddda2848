//! Proves that every entry of the permission table is enforced, with the requests in `cases`.
//!
//! For each entry, a user who has every other permission is denied, in every version and on every listener, and no
//! log changes. A user who has only the API's listed permissions, or an alternative to one, is served.

use model::ErrorCode;
use node::authorization::{OnDenial, Permission, permissions};
use node::context::denial;
use protocol::ApiKey;
use protocol::messages::metadata::MetadataRequest;
use security::acl::ResourceType;
use testkit::requests::{EARLIEST, LATEST, list_offsets};

use super::case::{Answer, Case};
use super::cases;
use super::fixture::Fixture;
use super::secured::{Access, Listener, Secured, describe_quorum};
use crate::client::Client;

/// Kafka's Raft APIs, which are in the table but have no handler.
const NOT_SERVED: [ApiKey; 4] =
    [ApiKey::Vote, ApiKey::BeginQuorumEpoch, ApiKey::EndQuorumEpoch, ApiKey::ControllerRegistration];

#[test]
fn every_listed_permission_is_enforced() {
    check_table(Secured::start());
}

#[test]
fn every_listed_permission_can_be_granted_and_denied_through_a_role() {
    check_table(Secured::start().through_a_role());
}

fn check_table(mut node: Secured) {
    let fixture = Fixture::create(&mut node.admin);
    let cases = cases::all(&fixture);
    let users = [Listener::Broker, Listener::Controller].map(|listener| (listener, node.user(listener)));
    for (_, user) in &users {
        assert!(NOT_SERVED.iter().all(|api| !user.versions.contains_key(&api.code())));
    }
    let mut run = Run { node, users, failures: uncovered(&cases) };

    // Denials come first: effects that follow a successful response would be blamed on them.
    let topics = run.node.topic_names();
    cases.iter().for_each(|case| run.check_denials(case));
    run.check_user_without_acls(&cases);
    assert_eq!(run.node.topic_names(), topics, "a denied request created a topic in the background");
    cases.iter().for_each(|case| run.check_grants(case));
    assert!(run.failures.is_empty(), "\n{}", run.failures.join("\n"));
}

/// A permission of an API, and those that may replace it.
struct Entry {
    access: Access,
    is_hidden: bool,
    alternatives: Vec<Access>,
}

fn entries(api: ApiKey) -> Vec<Entry> {
    let mut entries: Vec<Entry> = Vec::new();
    for &Permission { operation, resource_type, on_denial, condition } in permissions(api) {
        let access = (operation, resource_type);
        if condition.starts_with("alternatively") {
            entries.last_mut().unwrap().alternatives.push(access);
        } else {
            entries.push(Entry {
                access,
                is_hidden: on_denial == OnDenial::Hidden,
                alternatives: Vec::new(),
            });
        }
    }
    entries
}

fn alternatives(api: ApiKey, access: Access) -> Vec<Access> {
    let entry = entries(api).into_iter().find(|entry| entry.access == access);
    entry.unwrap_or_else(|| panic!("the table does not list {access:?} for {api:?}")).alternatives
}

fn uncovered(cases: &[Case<'_>]) -> Vec<String> {
    let mut failures = Vec::new();
    for api in ApiKey::ALL.iter().filter(|api| !NOT_SERVED.contains(api)) {
        for Entry { access, is_hidden, .. } in entries(*api) {
            let covers = |case: &Case<'_>| {
                case.api == *api && case.is_filtered == is_hidden && case.needs.contains(&access)
            };
            if !cases.iter().any(covers) {
                failures
                    .push(format!("{api:?} has no request for {access:?}; add one to authorization/cases"));
            }
        }
    }
    failures
}

struct Run {
    node: Secured,
    users: [(Listener, Client); 2],
    failures: Vec<String>,
}

impl Run {
    fn check_denials(&mut self, case: &Case<'_>) {
        for &access in &case.needs {
            let denied = [vec![access], alternatives(case.api, access), case.withheld.clone()].concat();
            self.node.allow_all_but(&denied, case.resource_name);
            let before = self.state(case);
            self.expect_denial(case, access.1, &format!("without {access:?}"));
            let after = self.state(case);
            let changed: Vec<_> = after.iter().filter(|log| !before.contains(log)).collect();
            if !changed.is_empty() {
                self.failures.push(format!("{:?} without {access:?} changed {changed:?}", case.api));
            }
        }
    }

    /// Checks that one denial does not hide another.
    fn check_user_without_acls(&mut self, cases: &[Case<'_>]) {
        self.node.allow_only(&[]);
        for case in cases.iter().filter(|case| !case.is_filtered) {
            self.expect_denial(case, case.needs[0].1, "without any ACL");
        }
    }

    fn expect_denial(&mut self, case: &Case<'_>, kind: ResourceType, situation: &str) {
        let error = case.error.unwrap_or_else(|| denial(kind).code);
        for (listener, user) in &mut self.users {
            for version in case.versions_on(*listener, user) {
                let answer = (case.exchange)(user, version);
                let is_denied =
                    if case.is_filtered { !answer.is_shown } else { answer.errors.contains(&error) };
                if !is_denied {
                    let api = case.api;
                    self.failures.push(format!("{api:?} v{version} on {listener:?} {situation}: {answer:?}"));
                }
            }
        }
    }

    fn check_grants(&mut self, case: &Case<'_>) {
        let listed = entries(case.api).into_iter().map(|entry| entry.access);
        let listed: Vec<Access> = listed.filter(|access| !case.withheld.contains(access)).collect();
        self.node.allow_only(&listed);
        self.expect_success(case, "with the listed permissions");
        for &access in &case.needs {
            for alternative in alternatives(case.api, access) {
                let others = listed.iter().copied().filter(|other| *other != access);
                self.node.allow_only(&others.chain([alternative]).collect::<Vec<_>>());
                self.expect_success(case, &format!("with {alternative:?} instead of {access:?}"));
            }
        }
    }

    /// Sends the request once, in its newest version.
    fn expect_success(&mut self, case: &Case<'_>, situation: &str) {
        (case.prepare)(&mut self.node.admin);
        let mut users = self.users.iter_mut();
        let served =
            users.find_map(|(listener, user)| Some((case.versions_on(*listener, user).pop()?, user)));
        let (version, user) =
            served.unwrap_or_else(|| panic!("no listener serves the case of {:?}", case.api));
        let answer = (case.exchange)(user, version);
        if !is_success(case, &answer) {
            self.failures.push(format!("{:?} v{version} {:?} {situation}: {answer:?}", case.api, case.needs));
        }
    }

    /// Returns the start and end offset of every log. All durable state is in one of them: the metadata log, a
    /// coordinator's topic or an ordinary topic.
    fn state(&mut self, case: &Case<'_>) -> Vec<(String, [i64; 2])> {
        let admin = &mut self.node.admin;
        let metadata_end = admin.ok(&describe_quorum()).topics[0].partitions[0].high_watermark;
        let mut logs = vec![("metadata".to_owned(), [0, metadata_end])];
        if case.changes_group {
            return logs;
        }
        for topic in admin.ok(&new!(MetadataRequest { topics: None })).topics {
            let name = topic.name.unwrap();
            let offsets = [EARLIEST, LATEST].map(|timestamp| {
                let mut request = list_offsets(&name, &[0], timestamp);
                // As a replica, to see records that are not committed yet.
                request.replica_id = 0;
                admin.ok(&request).topics[0].partitions[0].offset
            });
            logs.push((name.to_string(), offsets));
        }
        logs
    }
}

fn is_success(case: &Case<'_>, answer: &Answer) -> bool {
    if case.is_filtered {
        return answer.is_shown;
    }
    let is_denial = |error: &ErrorCode| ResourceType::ALL.iter().any(|kind| denial(*kind).code == *error);
    answer.errors.iter().all(|error| case.may_fail && !is_denial(error))
}
