//! The console stays within the broker's memory budget, and no user can take all of it.

use std::io::Read as _;

use serde_json::json;

use super::http::Console;
use super::sessions::start;

const WRITE: [(&str, &str); 1] = [("x-ottla-console", "1")];

#[test]
fn bodies_that_would_take_too_much_memory_are_refused() {
    let (_broker, console) = start(&["ottla.memory.budget.bytes=33554432"]);
    let login = console.try_login("admin", &"x".repeat(17_000));
    assert!(login.status == 413 && login.body.contains("16384 bytes"), "{login:?}");
    let limits = format!(r#"{{"limits":{{"a":[{}0]}}}}"#, r#"{"":0},"#.repeat(20_000));
    let refused = console.ask("POST", "/api/quotas", &WRITE, &limits);
    assert!(refused.status == 413 && refused.body.contains("ottla.memory.budget.bytes"), "{refused:?}");

    // The smallest budget suffices for the largest record.
    let value = "{,".repeat(500_000);
    console.post("/topics/orders/messages", &json!({ "value": value }));
    assert_eq!(console.ask("GET", "/api/topics/orders/messages/0/0/value", &[], "").body, value);
}

#[test]
fn one_user_cannot_take_the_memory_of_another() {
    let (broker, admin) = start(&["ottla.memory.budget.bytes=33554432", "super.users=User:admin;User:bob"]);
    let tails = [(); 2].map(|()| {
        let mut tail = admin.send("GET", "/api/topics/orders/tail", &[], "");
        let mut status = [0; 12];
        tail.read_exact(&mut status).unwrap();
        assert_eq!(&status, b"HTTP/1.1 200");
        tail
    });
    let refused = admin.ask("GET", "/api/topics/orders/messages", &[], "");
    assert!(refused.status == 503 && refused.body.contains("not enough memory"), "{refused:?}");
    admin.get("/topics");
    let mut bob = Console::at(broker.console_address().unwrap());
    bob.log_in("bob", "bob-secret");
    bob.get("/topics/orders/messages");
    drop(tails);
}
