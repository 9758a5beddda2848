//! The audit log in `ottla.audit`, as a client reads it.

use super::clients::{ADMIN, python};
use super::start;

#[test]
#[ignore = "tier 2: needs python"]
fn audit_topic_records_allowed_and_denied_operations() {
    let broker = start(&[
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users=User:admin",
        "ottla.audit=topic",
    ]);
    let bootstrap = broker.address().to_string();
    let eve = ["sasl.mechanism=PLAIN", "sasl.username=eve", "sasl.password=eve-secret"];
    let bob = ["sasl.mechanism=PLAIN", "sasl.username=bob", "sasl.password=bob-secret"];
    let refused = python(&["talk"], &bootstrap, &eve).fails();
    assert!(refused.stderr.contains("Invalid username or password"), "{refused}");
    python(&["talk"], &bootstrap, &ADMIN).succeeds();
    let refused = python(&["read", "secured", "hello"], &bootstrap, &bob).fails();
    assert!(refused.stderr.contains("AUTHORIZATION_FAILED"), "{refused}");

    let created = r#""operation":"Create","resource_type":"Topic","resource_name":"secured","allowed":true"#;
    let denied = r#""resource_name":"secured","allowed":false"#;
    let refused = r#""principal":"User:eve""#;
    let read = python(&["read", "ottla-audit", created, denied, refused], &bootstrap, &ADMIN).stdout();
    let line = |text: &str| -> serde_json::Value {
        let line = read.lines().find(|line| line.contains(text)).expect("it was read");
        serde_json::from_str(line).expect("a line of JSON")
    };
    let created = line(created);
    assert_eq!((&created["principal"], &created["api"]), (&"User:admin".into(), &"CreateTopics".into()));
    assert_eq!((&created["host"], &created["rule"]), (&"127.0.0.1".into(), &"super.users".into()));
    assert_eq!((&line(denied)["principal"], &line(denied)["allowed"]), (&"User:bob".into(), &false.into()));
    assert_eq!((&line(refused)["operation"], &line(refused)["allowed"]), (&"Login".into(), &false.into()));
    assert!(!read.contains("secret"), "{read}");
}
