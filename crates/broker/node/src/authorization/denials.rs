//! Logs authorization denials. The first is logged at once, with the command that would grant access; repeats
//! are counted and logged together.

use std::collections::HashMap;

use model::Millis;
use parking_lot::Mutex;
use security::acl::{AccessRequest, Operation, ResourceType, Rule};

use super::fair_share::FairShare;

/// Time for which repeats of a denial are counted before they are logged.
const INTERVAL_MS: i64 = 60_000;
/// Number of distinct denials that are tracked for one principal. Further ones share a single counter.
const KINDS_MAX: usize = 1000;

#[derive(Debug, Default)]
pub(super) struct Denials {
    logged: Mutex<LoggedDenials>,
}

#[derive(Debug, Default)]
struct LoggedDenials {
    kinds: HashMap<Kind, RepeatCount>,
    shares: FairShare<{ 2 * KINDS_MAX }>,
    /// Denials beyond `KINDS_MAX` since this count was last logged.
    others: u64,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Kind {
    principal: String,
    host: String,
    operation: Operation,
    resource_type: ResourceType,
    resource_name: String,
}

#[derive(Debug)]
struct RepeatCount {
    at: Millis,
    again: u64,
}

impl Denials {
    pub(super) fn note(&self, question: &AccessRequest<'_>, rule: &Rule, api: &'static str, now: Millis) {
        let kind = Kind {
            principal: sanitize(&question.principal.to_string()),
            host: question.host.to_owned(),
            operation: question.operation,
            resource_type: question.resource_type,
            resource_name: sanitize(question.resource_name),
        };
        if self.is_first(&kind, now) {
            let Kind { principal, host, operation, resource_type, resource_name } = kind;
            let (needed, other) = needed_operations(question, api);
            let remedy = AccessRequest { operation: needed, ..*question }.remedy(rule);
            let has_choice = other.is_some() && !matches!(rule, Rule::Acl(_));
            let choice = if has_choice { " (with Read in place of Write for a consumer)" } else { "" };
            tracing::warn!(
                principal, host, %operation, resource = %format_args!("{resource_type}:{resource_name}"), api,
                rule = %describe(rule),
                "authorization denied; to allow it{choice}, run kafka-acls.sh {remedy}"
            );
        }
    }

    fn is_first(&self, kind: &Kind, now: Millis) -> bool {
        let mut logged = self.logged.lock();
        if let Some(since) = logged.kinds.get_mut(kind) {
            since.again += 1;
            return false;
        }
        if logged.shares.admit(&kind.principal).is_none() {
            logged.others += 1;
            return false;
        }
        logged.kinds.insert(kind.clone(), RepeatCount { at: now, again: 0 });
        true
    }

    pub(super) fn log_repeats(&self, now: Millis) {
        let (due, others) = self.take_due(now);
        for (kind, again) in due {
            let Kind { principal, host, operation, resource_type, resource_name } = kind;
            tracing::warn!(
                principal, host, %operation, resource = %format_args!("{resource_type}:{resource_name}"),
                again, "denied again"
            );
        }
        if others > 0 {
            tracing::warn!(others, "further authorization denials suppressed");
        }
    }

    /// Removes the denials whose interval has expired, and returns those that recurred.
    fn take_due(&self, now: Millis) -> (Vec<(Kind, u64)>, u64) {
        let mut logged = self.logged.lock();
        // The clock may have been set back.
        let is_due = |since: &RepeatCount| now.0.abs_diff(since.at.0) >= INTERVAL_MS.unsigned_abs();
        let due = logged.kinds.extract_if(|_, since| is_due(since));
        let due: Vec<_> = due.map(|(kind, since)| (kind, since.again)).collect();
        due.iter().for_each(|(kind, _)| logged.shares.release(&kind.principal));
        let others = if due.is_empty() { 0 } else { std::mem::take(&mut logged.others) };
        (due.into_iter().filter(|(_, again)| *again > 0).collect(), others)
    }
}

/// Returns the operation that a denied client needs, and an alternative. Applications look a resource up before they use it, so a grant of
/// Describe would only lead to the next denial. Read and Write both imply Describe.
pub(crate) fn needed_operations(question: &AccessRequest<'_>, api: &str) -> (Operation, Option<Operation>) {
    match (api, question.operation, question.resource_type) {
        ("Metadata", Operation::Describe, ResourceType::Topic) => (Operation::Write, Some(Operation::Read)),
        ("FindCoordinator", Operation::Describe, ResourceType::Group) => (Operation::Read, None),
        ("FindCoordinator", Operation::Describe, ResourceType::TransactionalId) => (Operation::Write, None),
        _ => (question.operation, None),
    }
}

/// Describes a rule for the log.
pub(super) fn describe(rule: &Rule) -> String {
    match rule {
        Rule::SuperUser => "super.users".to_owned(),
        Rule::Acl(acl) => sanitize(&acl.to_string()),
        Rule::NoneMatches => "no ACL on the resource allows it".to_owned(),
        Rule::NoAcl => "the resource has no ACL".to_owned(),
    }
}

/// Truncates and escapes client-supplied text, so that it cannot break or forge log lines.
fn sanitize(text: &str) -> String {
    const SHOWN_MAX: usize = 256;
    text.chars().take(SHOWN_MAX).flat_map(char::escape_debug).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn kind(name: usize) -> Kind {
        Kind {
            principal: "User:a".to_owned(),
            host: "h".to_owned(),
            operation: Operation::Read,
            resource_type: ResourceType::Topic,
            resource_name: name.to_string(),
        }
    }

    #[test]
    fn first_denial_is_logged_immediately_and_repeats_are_aggregated() {
        let denials = Denials::default();
        assert!(denials.is_first(&kind(1), Millis(0)) && denials.is_first(&kind(2), Millis(0)));
        assert!(!denials.is_first(&kind(1), Millis(9)) && !denials.is_first(&kind(1), Millis(10)));
        assert_eq!(denials.take_due(Millis(INTERVAL_MS - 1)), (vec![], 0));
        assert_eq!(denials.take_due(Millis(INTERVAL_MS)), (vec![(kind(1), 2)], 0));
        assert!(denials.is_first(&kind(1), Millis(INTERVAL_MS)), "a new minute");
    }

    #[test]
    fn tracked_denials_are_bounded() {
        let denials = Denials::default();
        (0..KINDS_MAX).for_each(|name| assert!(denials.is_first(&kind(name), Millis(0))));
        (0..7).for_each(|name| assert!(!denials.is_first(&kind(KINDS_MAX + name), Millis(0))));
        let of_another = Kind { principal: "User:b".to_owned(), ..kind(0) };
        assert!(denials.is_first(&of_another, Millis(0)), "one principal does not hide another");
        assert_eq!(denials.take_due(Millis(INTERVAL_MS)), (vec![], 7));
        assert!(denials.is_first(&kind(KINDS_MAX), Millis(INTERVAL_MS)), "a new minute");
    }
}
