//! Tests through the public API, with a vector in place of the topic.

mod access;
mod compatibility;
mod deleting;
mod memory;
mod records;
mod references;
mod registering;
mod replay;
mod routes;
mod settings;
mod survey;

use std::collections::HashSet;

use serde_json::{Value, json};

use crate::{AllowAll, Call, Context, Permissions, Record, Response, State, decide, read, try_read};

#[derive(Default)]
struct Registry {
    state: State,
    /// Records with their offsets, which are their timestamps too.
    log: Vec<(i64, Record)>,
    end_offset: i64,
}

fn context(permissions: &dyn Permissions) -> Context<'_> {
    Context { cluster_id: "cluster", version: "1.2.3", read_only: false, permissions, memory: &AllowAll }
}

impl Registry {
    /// Handles a request such as `GET /subjects`, and checks that all entry points agree.
    fn send_as(&mut self, permissions: &dyn Permissions, request: &str, body: &[u8]) -> Response {
        let (method, target) = request.split_once(' ').unwrap();
        let call = match Call::parse(method, target, body.to_vec().into()) {
            Ok(call) => call,
            Err(error) => return error.into(),
        };
        let context = context(permissions);
        if !call.is_write() {
            let response = read(&self.state, &call, &context);
            assert!(try_read(&self.state, &call, &context).is_none_or(|quick| quick == response));
            return response;
        }
        let decision = decide(&self.state, &call, &context);
        assert_eq!(decision.records.is_empty(), decision.description.is_empty());
        assert!(decision.records.is_empty() || decision.response.is_success());
        decision.records.into_iter().for_each(|record| self.append(record));
        decision.response
    }

    fn send(&mut self, request: &str, body: &Value) -> Response {
        self.send_as(&AllowAll, request, body.to_string().as_bytes())
    }

    /// Returns the body of a response that must be successful.
    #[track_caller]
    fn ok(&mut self, request: &str, body: &Value) -> Value {
        let response = self.send(request, body);
        assert_eq!(response.status, 200, "{request}: {:?}", response.body);
        body_of(&response)
    }

    #[track_caller]
    fn get(&mut self, target: &str) -> Value {
        self.ok(&format!("GET {target}"), &Value::Null)
    }

    #[track_caller]
    fn delete(&mut self, target: &str) -> Value {
        self.ok(&format!("DELETE {target}"), &Value::Null)
    }

    /// Soft-deletes and then permanently deletes.
    #[track_caller]
    fn purge(&mut self, target: &str) {
        self.delete(target);
        self.delete(&format!("{target}?permanent=true"));
    }

    /// Returns the id and the version.
    #[track_caller]
    fn register(&mut self, subject: &str, body: &Value) -> (i64, i64) {
        let response = self.ok(&format!("POST /subjects/{subject}/versions"), body);
        (response["id"].as_i64().unwrap(), response["version"].as_i64().unwrap())
    }

    #[track_caller]
    fn set_mode(&mut self, target: &str, mode: &str) {
        self.ok(&format!("PUT /mode{target}"), &json!({"mode": mode}));
    }

    /// Checks the code of an error, and returns its message.
    #[track_caller]
    fn fails(&mut self, code: u32, request: &str, body: &Value) -> String {
        message_of(code, &self.send(request, body))
    }

    #[track_caller]
    fn refuses(&mut self, code: u32, request: &str) -> String {
        self.fails(code, request, &Value::Null)
    }

    fn append(&mut self, record: Record) {
        self.state.apply(self.end_offset, self.end_offset, Some(&record.key), record.value.as_deref());
        self.log.push((self.end_offset, record));
        self.end_offset += 1;
    }

    /// Appends what the leader writes on its own.
    fn repair(&mut self) {
        self.state.repairs().into_iter().for_each(|record| self.append(record));
        assert_eq!(self.state.repairs(), []);
    }

    /// Appends a record as another server would. An empty value is a tombstone.
    fn produce(&mut self, key: &str, value: &str) {
        let value = (!value.is_empty()).then(|| value.to_owned().into());
        self.append(Record { key: key.to_owned().into(), value });
    }

    /// Compacts the first `count` records, removing their tombstones too, and replays the log.
    fn restarted(&self, count: usize) -> Self {
        let (head, tail) = self.log.split_at(count.min(self.log.len()));
        let mut keys = HashSet::new();
        let head = head.iter().rev().filter(|(_, record)| keys.insert(&record.key) && record.value.is_some());
        let mut registry = Self::default();
        for (offset, record) in head.collect::<Vec<_>>().into_iter().rev().chain(tail) {
            registry.end_offset = *offset;
            registry.append(record.clone());
        }
        Self { end_offset: self.end_offset, ..registry }
    }

    fn compacted(&self) -> Self {
        self.restarted(usize::MAX)
    }
}

#[track_caller]
fn body_of(response: &Response) -> Value {
    serde_json::from_slice(&response.body).unwrap()
}

#[track_caller]
fn message_of(code: u32, response: &Response) -> String {
    let body = body_of(response);
    assert_eq!(body, json!({"error_code": code, "message": body["message"]}));
    assert_eq!(response.status.to_string(), code.to_string()[..3]);
    body["message"].as_str().unwrap().to_owned()
}

/// Returns the stored text of an Avro record.
fn record_text(name: &str, fields: &str) -> String {
    format!(r#"{{"type":"record","name":"{name}","fields":[{fields}]}}"#)
}

/// Returns a body with one of a family of schemas that are all compatible with each other.
fn schema(number: usize) -> Value {
    json!({"schema": record_text("R", &format!(r#"{{"name":"f{number}","type":"int","default":0}}"#))})
}

/// Returns a body with the record `name`, which refers to `(type, subject, version)`.
fn referrer(name: &str, targets: &[(&str, &str, i32)]) -> Value {
    let fields: Vec<_> =
        targets.iter().map(|(name, ..)| format!(r#"{{"name":"f{name}","type":"{name}"}}"#)).collect();
    let reference =
        |(name, subject, version): &(_, _, _)| json!({"name": name, "subject": subject, "version": version});
    json!({"schema": record_text(name, &fields.join(",")), "references": targets.iter().map(reference).collect::<Vec<_>>()})
}

/// Returns `body` with further members.
fn with(mut body: Value, members: &Value) -> Value {
    body.as_object_mut().unwrap().extend(members.as_object().unwrap().clone());
    body
}
