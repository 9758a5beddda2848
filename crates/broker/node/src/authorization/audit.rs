//! The audit trail (`ottla.audit`): records every authorization decision and every authentication attempt.
//!
//! ```text
//! requests ──note──▶ AuditTrail: counted by kind, up to KINDS_MAX ──take, every second──▶ Summary ──▶ lines
//! ```
//!
//! Requests only increment counters. A new kind of event is written within a second; repeats within a minute
//! are aggregated.

use std::{fmt, mem};

use hashbrown::{Equivalent, HashMap};
use model::Millis;
use parking_lot::Mutex;
use security::Refusal;
use security::acl::{Operation, Rule};

use super::denials::describe;

/// Number of distinct events recorded per second. Further events are only counted as dropped.
const KINDS_MAX: usize = 4096;
/// Number of distinct events whose repeats are aggregated. Others get a line in every second in which they
/// occur.
const AGGREGATED_MAX: usize = 10 * KINDS_MAX;
/// Time for which repeats are aggregated.
const WINDOW_MS: i64 = 60_000;
/// Client-supplied text is truncated to this many bytes.
const TEXT_MAX: usize = 256;

/// An audited event. Equal events are counted together.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Event<S> {
    /// Principal type and name. For a failed authentication, the identity that the client claimed.
    pub principal: [S; 2],
    pub host: S,
    pub client_id: S,
    pub listener: S,
    pub api: &'static str,
    pub operation: &'static str,
    /// Resource type and name; empty for authentication events.
    pub resource: (&'static str, S),
    pub is_allowed: bool,
    pub reason: Reason,
}

/// Reason for a decision.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Reason {
    /// No authorizer is configured, so everything is allowed.
    NoAuthorizer,
    Rule(Rule),
    /// A permission on a different resource decided.
    OtherPermission,
    /// Authentication method that the client used; `Refused` has the reason for a failure.
    Login(&'static str),
    Refused(Refusal),
}

/// Events that are recorded but not yet written.
#[derive(Debug, Default)]
pub struct AuditTrail {
    pending: Mutex<PendingEvents>,
}

#[derive(Debug, Default)]
pub struct PendingEvents {
    counts: HashMap<Event<Box<str>>, u64>,
    dropped: u64,
}

/// Aggregates repeats of events that have already been written.
#[derive(Debug, Default)]
pub struct Summary {
    written: HashMap<Event<Box<str>>, RepeatCount>,
    dropped: u64,
}

#[derive(Debug)]
struct RepeatCount {
    since: Millis,
    repeats: u64,
}

/// One line of the audit log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    pub time: Millis,
    pub event: Event<Box<str>>,
    /// Occurrences since the last line for this event.
    pub count: u64,
    /// Events of any kind that were dropped since the previous line.
    pub dropped: u64,
}

impl<S: fmt::Display> Event<S> {
    /// Formats the principal as `User:alice`. Empty if the principal is unknown.
    #[must_use]
    pub fn principal_string(&self) -> String {
        let [kind, name] = self.principal.each_ref().map(ToString::to_string);
        if kind.is_empty() { name } else { format!("{kind}:{name}") }
    }
}

impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NoAuthorizer => f.write_str("no authorizer is configured"),
            Self::Rule(rule) => f.write_str(&describe(rule)),
            Self::OtherPermission => f.write_str("implied by another permission"),
            Self::Login(how) => f.write_str(how),
            Self::Refused(refusal) => refusal.fmt(f),
        }
    }
}

impl<S> Event<S> {
    fn map<'a, T>(&'a self, text: impl Fn(&'a S) -> T) -> Event<T> {
        Event {
            principal: [text(&self.principal[0]), text(&self.principal[1])],
            host: text(&self.host),
            client_id: text(&self.client_id),
            listener: text(&self.listener),
            api: self.api,
            operation: self.operation,
            resource: (self.resource.0, text(&self.resource.1)),
            is_allowed: self.is_allowed,
            reason: self.reason.clone(),
        }
    }
}

/// Allows looking up an event that is already recorded without copying its strings.
impl Equivalent<Event<Box<str>>> for Event<&str> {
    fn equivalent(&self, known: &Event<Box<str>>) -> bool {
        known.map(|text| &**text) == *self
    }
}

impl AuditTrail {
    pub fn note(&self, event: &Event<&str>) {
        // Routine traffic between nodes is not audited.
        if event.is_allowed && event.operation == Operation::ClusterAction.title() {
            return;
        }
        let event = event.map(|text| &text[..text.floor_char_boundary(TEXT_MAX)]);
        // Routine operations get a lower limit, which leaves room for rare ones.
        let is_daily = event.is_allowed && ["Read", "Write", "Describe"].contains(&event.operation);
        let limit = if is_daily { KINDS_MAX } else { 2 * KINDS_MAX };
        let mut pending = self.pending.lock();
        if let Some(count) = pending.counts.get_mut(&event) {
            *count += 1;
        } else if pending.counts.len() < limit {
            pending.counts.insert(event.map(|text| Box::from(*text)), 1);
        } else {
            pending.dropped += 1;
        }
    }

    /// Takes the events recorded since the last call.
    #[must_use]
    pub fn take(&self) -> PendingEvents {
        mem::take(&mut *self.pending.lock())
    }
}

impl Summary {
    /// Adds newly recorded events and returns the entries that are due.
    pub fn aggregate(&mut self, pending: PendingEvents, now: Millis) -> Vec<Entry> {
        let mut due = Vec::new();
        for (event, count) in pending.counts {
            if let Some(written) = self.written.get_mut(&event) {
                written.repeats += count;
                continue;
            }
            if self.written.len() < AGGREGATED_MAX {
                self.written.insert(event.clone(), RepeatCount { since: now, repeats: 0 });
            }
            due.push((event, count));
        }
        self.written.retain(|event, written| {
            // The clock may have been set back.
            if now.0.abs_diff(written.since.0) < WINDOW_MS.unsigned_abs() {
                return true;
            }
            let repeats = mem::take(&mut written.repeats);
            written.since = now;
            due.extend((repeats > 0).then(|| (event.clone(), repeats)));
            repeats > 0
        });
        self.dropped += pending.dropped;
        let entries = due.into_iter().map(|(event, count)| {
            let dropped = mem::take(&mut self.dropped);
            Entry { time: now, event, count, dropped }
        });
        entries.collect()
    }

    /// Returns all unwritten repeats, whether or not they are due.
    pub fn finish(&mut self, now: Millis) -> Vec<Entry> {
        let written = mem::take(&mut self.written).into_iter().filter(|(_, written)| written.repeats > 0);
        let entries = written.map(|(event, written)| {
            let dropped = mem::take(&mut self.dropped);
            Entry { time: now, event, count: written.repeats, dropped }
        });
        entries.collect()
    }

    /// Records that `entries` could not be written. The next entry reports them as dropped.
    pub fn lost(&mut self, entries: &[Entry]) {
        for entry in entries {
            self.written.remove(&entry.event);
        }
        self.dropped += entries.iter().map(|entry| entry.count + entry.dropped).sum::<u64>();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn event(topic: &str) -> Event<&str> {
        Event {
            principal: ["User", "alice"],
            host: "10.0.0.9",
            client_id: "c",
            listener: "L",
            api: "Produce",
            operation: "Write",
            resource: ("Topic", topic),
            is_allowed: true,
            reason: Reason::NoAuthorizer,
        }
    }

    /// Returns the topic, count and dropped count of each entry that is due.
    fn lines(summary: &mut Summary, trail: &AuditTrail, now: i64) -> Vec<(String, u64, u64)> {
        let entries = summary.aggregate(trail.take(), Millis(now));
        let mut lines: Vec<_> = entries
            .into_iter()
            .map(|entry| (entry.event.resource.1.into(), entry.count, entry.dropped))
            .collect();
        lines.sort_unstable();
        lines
    }

    #[test]
    fn first_event_is_written_immediately_and_repeats_are_aggregated() {
        let (trail, mut summary) = (AuditTrail::default(), Summary::default());
        ["a", "a", "b"].iter().for_each(|topic| trail.note(&event(topic)));
        assert_eq!(lines(&mut summary, &trail, 0), [("a".into(), 2, 0), ("b".into(), 1, 0)]);
        (0..5).for_each(|_| trail.note(&event("a")));
        assert_eq!(lines(&mut summary, &trail, 1000), []);
        trail.note(&event("a"));
        assert_eq!(lines(&mut summary, &trail, WINDOW_MS), [("a".into(), 6, 0)]);
        trail.note(&event("b"));
        assert_eq!(lines(&mut summary, &trail, WINDOW_MS + 1), [("b".into(), 1, 0)], "forgotten meanwhile");
        assert_eq!(lines(&mut summary, &trail, 2 * WINDOW_MS), []);
        ["c", "c"].iter().for_each(|topic| {
            trail.note(&event(topic));
            lines(&mut summary, &trail, 2 * WINDOW_MS);
        });
        let last = summary.finish(Millis(0));
        assert_eq!(
            last.iter().map(|entry| (&*entry.event.resource.1, entry.count)).collect::<Vec<_>>(),
            [("c", 1)]
        );
    }

    #[test]
    fn routine_events_do_not_crowd_out_denials() {
        let (trail, mut summary) = (AuditTrail::default(), Summary::default());
        (0..KINDS_MAX).for_each(|number| trail.note(&event(&number.to_string())));
        trail.note(&Event { is_allowed: false, ..event("denied") });
        assert!(summary.aggregate(trail.take(), Millis(0)).iter().any(|entry| !entry.event.is_allowed));
    }

    #[test]
    fn dropped_events_are_counted_and_reported() {
        let (trail, mut summary) = (AuditTrail::default(), Summary::default());
        (0..KINDS_MAX + 7).for_each(|number| trail.note(&event(&number.to_string())));
        let first = summary.aggregate(trail.take(), Millis(0));
        assert_eq!((first.len(), first.iter().map(|entry| entry.dropped).sum::<u64>()), (KINDS_MAX, 7));
        summary.lost(&first);
        trail.note(&event("x"));
        assert_eq!(lines(&mut summary, &trail, 1), [("x".into(), 1, KINDS_MAX as u64 + 7)]);
    }

    #[test]
    fn long_names_are_truncated_and_still_aggregated() {
        let (trail, mut summary) = (AuditTrail::default(), Summary::default());
        let name = "ü".repeat(1000);
        (0..2).for_each(|_| trail.note(&event(&name)));
        let [(kept, 2, 0)] = &*lines(&mut summary, &trail, 0) else { panic!("not one line") };
        assert_eq!(kept.len(), TEXT_MAX);
    }

    #[test]
    fn cluster_actions_are_audited_only_when_denied() {
        let trail = AuditTrail::default();
        let action = Event { operation: "ClusterAction", resource: ("Cluster", "c"), ..event("") };
        trail.note(&action);
        assert_eq!(trail.take().counts.len(), 0);
        trail.note(&Event { is_allowed: false, ..action });
        assert_eq!(trail.take().counts.len(), 1);
    }
}
