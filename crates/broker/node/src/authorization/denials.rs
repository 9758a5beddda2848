//! Logs authorization denials. The first is logged at once, with the command that would grant access; repeats
//! are counted and logged together.

use std::collections::HashMap;

use model::Millis;
use parking_lot::Mutex;
use security::acl::{AccessRequest, Operation, ResourceType, Rule};

/// Time for which repeats of a denial are counted before they are logged.
const INTERVAL_MS: i64 = 60_000;
/// Number of distinct denials that are tracked. Further ones share a single counter.
const KINDS_MAX: usize = 1000;

#[derive(Debug, Default)]
pub(super) struct Denials {
    told: Mutex<Told>,
}

#[derive(Debug, Default)]
struct Told {
    kinds: HashMap<Kind, Since>,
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
struct Since {
    at: Millis,
    again: u64,
}

impl Denials {
    pub(super) fn note(&self, question: &AccessRequest<'_>, rule: &Rule, api: &'static str, now: Millis) {
        let kind = Kind {
            principal: shown(&question.principal.to_string()),
            host: question.host.to_owned(),
            operation: question.operation,
            resource_type: question.resource_type,
            resource_name: shown(question.resource_name),
        };
        if self.is_first(&kind, now) {
            let Kind { principal, host, operation, resource_type, resource_name } = kind;
            let remedy = question.remedy(rule);
            tracing::warn!(
                principal, host, %operation, resource = %format_args!("{resource_type}:{resource_name}"), api,
                rule = %describe(rule),
                "authorization denied; to allow it, run kafka-acls.sh {remedy}"
            );
        }
    }

    fn is_first(&self, kind: &Kind, now: Millis) -> bool {
        let mut told = self.told.lock();
        if let Some(since) = told.kinds.get_mut(kind) {
            since.again += 1;
            return false;
        }
        if told.kinds.len() >= KINDS_MAX {
            told.others += 1;
            return false;
        }
        told.kinds.insert(kind.clone(), Since { at: now, again: 0 });
        true
    }

    pub(super) fn tell_repetitions(&self, now: Millis) {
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
        let mut told = self.told.lock();
        // The clock may have been set back.
        let is_due = |since: &Since| now.0.abs_diff(since.at.0) >= INTERVAL_MS.unsigned_abs();
        let due = told.kinds.extract_if(|_, since| is_due(since));
        let due: Vec<_> = due.map(|(kind, since)| (kind, since.again)).collect();
        let others = if due.is_empty() { 0 } else { std::mem::take(&mut told.others) };
        (due.into_iter().filter(|(_, again)| *again > 0).collect(), others)
    }
}

/// Describes a rule for the log.
pub(super) fn describe(rule: &Rule) -> String {
    match rule {
        Rule::SuperUser => "super.users".to_owned(),
        Rule::Acl(acl) => shown(&acl.to_string()),
        Rule::NoneMatches => "no ACL on the resource allows it".to_owned(),
        Rule::NoAcl => "the resource has no ACL".to_owned(),
    }
}

/// Truncates and escapes client-supplied text, so that it cannot break or forge log lines.
fn shown(text: &str) -> String {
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
    fn a_refusal_is_told_at_once_and_its_repetitions_together() {
        let denials = Denials::default();
        assert!(denials.is_first(&kind(1), Millis(0)) && denials.is_first(&kind(2), Millis(0)));
        assert!(!denials.is_first(&kind(1), Millis(9)) && !denials.is_first(&kind(1), Millis(10)));
        assert_eq!(denials.take_due(Millis(INTERVAL_MS - 1)), (vec![], 0));
        assert_eq!(denials.take_due(Millis(INTERVAL_MS)), (vec![(kind(1), 2)], 0));
        assert!(denials.is_first(&kind(1), Millis(INTERVAL_MS)), "a new minute");
    }

    #[test]
    fn there_is_an_end_to_what_is_kept() {
        let denials = Denials::default();
        (0..KINDS_MAX).for_each(|name| assert!(denials.is_first(&kind(name), Millis(0))));
        (0..7).for_each(|name| assert!(!denials.is_first(&kind(KINDS_MAX + name), Millis(0))));
        assert_eq!(denials.take_due(Millis(INTERVAL_MS)), (vec![], 7));
    }
}
