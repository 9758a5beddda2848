//! The format of an audit entry.

use node::authorization::audit::Entry;
use serde::Serialize;

/// An entry as written to the topic. The fields are documented in `docs/audit-log.md`: do not remove one or
/// change its meaning.
#[derive(Serialize)]
pub(super) struct Line<'a> {
    time: String,
    node: i32,
    principal: String,
    host: &'a str,
    client_id: &'a str,
    listener: &'a str,
    api: &'a str,
    operation: &'a str,
    resource_type: &'a str,
    resource_name: &'a str,
    allowed: bool,
    rule: String,
    count: u64,
    dropped: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    change: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<&'a str>,
}

impl<'a> Line<'a> {
    pub(super) fn new(entry: &'a Entry, node: i32) -> Self {
        let event = &entry.event;
        Self {
            time: model::calendar::to_rfc3339(entry.time),
            node,
            principal: event.principal_string(),
            host: &event.host,
            client_id: &event.client_id,
            listener: &event.listener,
            api: event.api,
            operation: event.operation,
            resource_type: event.resource.0,
            resource_name: &event.resource.1,
            allowed: event.is_allowed,
            rule: event.reason.to_string(),
            count: entry.count,
            dropped: entry.dropped,
            change: entry.change.as_ref().map(|change| &*change.description),
            error: entry.change.as_ref().and_then(|change| change.error),
        }
    }

    pub(super) fn log(&self) {
        let Self { node, principal, host, client_id, listener, api, operation, .. } = self;
        let Self { resource_type, resource_name, allowed, rule, count, dropped, change, error, .. } = self;
        tracing::info!(
            target: "audit",
            node, principal, host, client_id, listener, api, operation, resource_type, resource_name, allowed, rule, count, dropped,
            change, error,
            "audit"
        );
    }
}

#[cfg(test)]
mod tests {
    use model::Millis;
    use security::acl::Rule;

    use super::*;
    use node::authorization::audit::{Change, Event, Reason};

    #[test]
    fn audit_line_has_the_documented_fields() {
        let event = Event {
            principal: ["User".into(), "a\n\"".into()],
            host: "10.0.0.9".into(),
            client_id: "c".into(),
            listener: "L".into(),
            api: "Produce",
            operation: "Write",
            resource: ("Topic", "t".into()),
            is_allowed: false,
            reason: Reason::Rule(Rule::NoAcl),
        };
        let mut entry = Entry { time: Millis(0), event, count: 2, dropped: 1, change: None };
        let line = serde_json::to_string(&Line::new(&entry, 7)).unwrap();
        let expected = r#"{"time":"1970-01-01T00:00:00.000Z","node":7,"principal":"User:a\n\"","host":"10.0.0.9","client_id":"c","listener":"L","api":"Produce","operation":"Write","resource_type":"Topic","resource_name":"t","allowed":false,"rule":"the resource has no ACL","count":2,"dropped":1}"#;
        assert_eq!(line, expected);
        entry.change = Some(Change { description: "delete topic".to_owned(), error: Some("UNKNOWN") });
        let line = serde_json::to_string(&Line::new(&entry, 7)).unwrap();
        assert!(line.ends_with(r#""dropped":1,"change":"delete topic","error":"UNKNOWN"}"#), "{line}");
        let page = include_str!("../../../../../docs/audit-log.md");
        let fields: serde_json::Value = serde_json::from_str(&line).unwrap();
        for field in fields.as_object().unwrap().keys() {
            assert!(page.contains(&format!("| `{field}` |")), "docs/audit-log.md does not know {field}");
        }
    }
}
