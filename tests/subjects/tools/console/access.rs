//! Changing ACLs, users and quotas in the console with the signed-in user's permissions.

use serde_json::{Value, json};
use tests::broker_process::BrokerProcess;
use tests::browser::Browser;

use super::http::Console;
use super::terminal::{run, try_run};
use super::{ON, SCRIPT};

const PASSWORD: &str = "correct horse";

pub(super) fn start() -> (BrokerProcess, Console) {
    let users = "listener.name.sasl_plaintext.plain.sasl.jaas.config=\
                 org.apache.kafka.common.security.plain.PlainLoginModule required user_admin=\"admin-secret\" \
                 user_bob=\"bob-secret\";";
    let broker = BrokerProcess::start(&[
        ON,
        "listeners=SASL_PLAINTEXT://127.0.0.1:0",
        "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512",
        users,
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users=User:admin",
    ]);
    let mut console = Console::at(broker.console_address().expect("a console"));
    console.log_in("admin", "admin-secret");
    (broker, console)
}

fn rule(operation: &str) -> Value {
    json!({ "principal": "User:alice", "host": "*", "may": true, "operation": operation, "kind": "topic", "name": "orders", "is_prefix": true })
}

#[test]
fn acls_are_created_listed_and_deleted_individually() {
    let (_broker, console) = start();
    let shown = console.post("/acls/preview", &json!([rule("read"), rule("describe")]));
    assert_eq!(console.get("/acls")["acls"], json!([]), "a preview changes nothing");
    run(&shown);
    assert_eq!(console.get("/acls")["acls"], json!([rule("read"), rule("describe")]));
    assert_eq!(console.post("/acls", &json!([rule("write")]))["done"], true);

    // An ACL can be deleted in the same form in which the page shows it.
    let read = console.get("/acls")["acls"][0].clone();
    assert_eq!(console.post("/acls/delete", &json!([read]))["deleted"], 1);
    assert_eq!(console.get("/acls")["acls"], json!([rule("write"), rule("describe")]));
    assert_eq!(console.refused("/acls/delete", &json!([read])).0, 404);
    run(&console.post("/acls/delete/preview", &json!([rule("write")])));
    assert_eq!(console.get("/acls")["acls"], json!([rule("describe")]));
    assert!(run(&console.get("/acls")).contains("User:alice"));

    // A command affects its own ACL, and none that resembles it.
    for (field, value) in [
        ("may", json!(false)),
        ("host", json!("10.0.0.1")),
        ("kind", json!("transactional id")),
        ("is_prefix", json!(false)),
    ] {
        let mut similar = rule("describe");
        similar[field] = value;
        run(&console.post("/acls/preview", &json!([similar])));
        run(&console.post("/acls/delete/preview", &json!([rule("describe")])));
        assert_eq!(console.get("/acls")["acls"], json!([similar]));
        console.post("/acls", &json!([rule("describe")]));
        run(&console.post("/acls/delete/preview", &json!([similar])));
        assert_eq!(console.get("/acls")["acls"], json!([rule("describe")]));
    }
}

#[test]
fn user_password_is_set_never_disclosed_and_removed() {
    let (_broker, mut console) = start();
    let answer = console.post("/users", &json!({ "name": "al ice", "password": PASSWORD }));
    assert!(!answer.to_string().contains(PASSWORD), "{answer}");
    let of_admin = console.cookie.clone();
    console.log_in("al ice", PASSWORD);
    assert_eq!(console.get("/session")["user"], "al ice");
    console.cookie = of_admin;

    let preview = console.post("/passwords/preview", &json!({ "name": "al ice" }));
    assert_eq!(try_run(&preview, "another one\n").code, Some(0));
    assert_eq!(console.try_login("al ice", PASSWORD).status, 401);
    console.log_in("al ice", "another one");
    let plan = console.refused("/users/al%20ice/delete/preview", &json!({}));
    assert_eq!(plan.0, 403, "{plan:?}");
    console.log_in("admin", "admin-secret");
    let plan = console.post("/users/al%20ice/delete/preview", &json!({}));
    assert!(!plan["warnings"].to_string().contains("You are"), "{plan}");
    console.post("/users/al%20ice/delete", &json!({}));
    assert_eq!(console.get("/users")["users"], json!([]));
    console.post("/users", &json!({ "name": "al ice", "password": PASSWORD }));
    assert!(run(&console.get("/users")).contains("al ice"));
    run(&plan);
    assert_eq!(console.refused("/users/al%20ice/delete", &json!({})).0, 404);
    for wrong in [json!({ "name": "x", "password": 424_242 }), json!({ "name": "x", "password": "" })] {
        let (status, error_text) = console.refused("/users", &wrong);
        assert!(status == 400 && !error_text.contains("424242"), "{error_text}");
    }
}

#[test]
fn changes_that_would_not_do_what_they_say_are_refused() {
    let (_broker, console) = start();
    let refuses = |path: &str, body: Value, status: u16, reason: &str| {
        for path in [path.to_owned(), format!("{path}/preview")] {
            let refusal = console.refused(&path, &body);
            assert!(refusal.0 == status && refusal.1.contains(reason), "{path} {body}: {refusal:?}");
        }
    };
    for (field, value) in [
        ("name", "*"),
        ("name", "orders*"),
        ("name", "orders "),
        ("principal", "user:alice"),
        ("host", "localhost"),
    ] {
        let mut deny = rule("read");
        deny["may"] = false.into();
        deny[field] = value.into();
        refuses("/acls", json!([deny]), 400, "matches no");
    }
    let quota = json!({ "for": [{ "type": "user", "name": "b*" }], "limits": { "request_percentage": 1 } });
    refuses("/quotas", quota, 400, "matches nobody");
    let carol = json!({ "name": "carol", "password": PASSWORD });
    refuses("/passwords", carol.clone(), 404, "does not exist");
    refuses(
        "/users",
        json!({ "name": "carol", "password": PASSWORD, "mechanism": "SCRAM-SHA-256" }),
        400,
        "no listener",
    );
    assert_eq!(console.get("/users")["mechanisms"], json!(["SCRAM-SHA-512"]));
    console.post("/users", &carol);
    refuses("/users", carol, 409, "exists");
}

#[test]
fn quotas_are_set_and_removed_as_displayed() {
    let (_broker, console) = start();
    let whose = json!([{ "type": "client-id", "name": "batch" }, { "type": "user", "name": null }]);
    let wanted =
        json!({ "for": whose, "limits": { "producer_byte_rate": 1024.0, "request_percentage": 50.0 } });
    run(&console.post("/quotas/preview", &wanted));
    assert!(run(&console.get("/users")).contains("producer_byte_rate"));
    assert_eq!(console.get("/users")["quotas"], json!([wanted]));
    let gone = json!({ "for": whose, "limits": { "producer_byte_rate": null } });
    console.post("/quotas", &gone);
    assert_eq!(console.get("/users")["quotas"][0]["limits"], json!({ "request_percentage": 50.0 }));
    let both = json!({ "for": whose, "limits": { "consumer_byte_rate": 1.0, "request_percentage": null } });
    run(&console.post("/quotas/preview", &both));
    assert_eq!(console.get("/users")["quotas"][0]["limits"], json!({ "consumer_byte_rate": 1.0 }));
    let (status, error_text) =
        console.refused("/quotas", &json!({ "for": whose, "limits": { "bytes": 1.0 } }));
    assert!(status == 400 && error_text.contains("bytes"), "{status} {error_text}");
}

#[test]
fn access_changes_require_the_same_acls_as_the_api() {
    let (_broker, mut console) = start();
    let wishes = [
        ("/acls", json!([rule("read")])),
        ("/acls/delete", json!([rule("read")])),
        ("/users", json!({ "name": "eve", "password": PASSWORD })),
        (
            "/quotas",
            json!({ "for": [{ "type": "user", "name": "bob" }], "limits": { "request_percentage": null } }),
        ),
    ];
    let admin = console.cookie.clone();
    console.log_in("bob", "bob-secret");
    for (path, request) in &wishes {
        let (status, error_text) = console.refused(path, request);
        assert_eq!(status, 403, "{path}: {error_text}");
    }
    console.cookie = admin;
    for (path, request) in &wishes {
        // Send it as a cross-site request would arrive.
        let answer = console.ask("POST", &format!("/api{path}"), &[], &request.to_string());
        assert_eq!(answer.status, 403, "{path}");
    }
    assert_eq!((&console.get("/acls")["acls"], &console.get("/users")["users"]), (&json!([]), &json!([])));
}

#[test]
#[ignore = "tier 2: needs chromium"]
fn browser_edits_access_and_confirms_deletions() {
    let (_broker, console) = start();
    let mut browser = Browser::start();
    browser.set_viewport(1400, 900, false);
    browser.open(&format!("{}/acls", console.url()));
    browser.wait_for("document.querySelector('input[name=password]')");
    browser.type_into("input[name=user]", "admin");
    browser.type_into("input[name=password]", "admin-secret");
    browser.run("document.querySelector('form button.main').click()");

    browser.wait_for("document.querySelector('#principal')");
    let before = browser.console_errors();
    assert!(before.iter().all(|one| one.contains("401")), "nobody was logged in: {before:?}");
    browser.type_into("#principal", SCRIPT);
    browser.type_into("#name", "orders");
    browser.run("document.querySelector('form button.main').click()");
    browser.wait_for("document.querySelectorAll('tbody tr').length === 3");
    browser.run("document.querySelector('tbody button').click()");
    browser.wait_for("document.querySelector('dialog .command')?.textContent.includes('acl delete')");
    assert_eq!(console.get("/acls")["acls"].as_array().map(Vec::len), Some(3), "it was only asked");
    browser.screenshot_if_requested("acl-question");
    browser.run("document.querySelector('dialog button.danger').click()");
    browser.wait_for("document.querySelectorAll('tbody tr').length === 2");
    browser.wait_for(
        "document.querySelector('dialog .access')?.textContent.includes('may not Write topic:orders')",
    );
    browser.run("document.querySelector('dialog form button').click()");
    browser.set_viewport(400, 800, true);
    assert_eq!(browser.run("document.documentElement.scrollWidth <= innerWidth"), true);
    browser.screenshot_if_requested("acls-changed-narrow");
    browser.set_viewport(1400, 900, false);

    browser.run("document.querySelector('nav a[href=\"/users\"]').click()");
    browser.wait_for("document.querySelector('#password')");
    browser.run("document.querySelectorAll('details.panel').forEach((panel) => { panel.open = true; })");
    browser.type_into("#user", "carol");
    browser.type_into("#password", PASSWORD);
    browser.run("document.querySelector('#password').form.requestSubmit()");
    browser.wait_for("document.querySelector('tbody')?.textContent.includes('carol')");
    browser.type_into("#value", "1048576");
    assert_eq!(
        browser.run("document.querySelector('#value').form.checkValidity()"),
        false,
        "it names nobody"
    );
    browser.type_into("#quota-user", "carol");
    browser.run("document.querySelector('#value').form.requestSubmit()");
    browser.wait_for("document.querySelector('main').textContent.includes('writes 1.0 MiB per second')");
    assert!(!browser.run("document.documentElement.outerHTML").to_string().contains(PASSWORD));
    browser.screenshot_if_requested("users-changed");
    assert_ne!(browser.run("document.title"), "run");
    assert_eq!(browser.console_errors(), Vec::<String>::new());
}

#[test]
#[ignore = "tier 2: needs chromium"]
fn browser_names_the_host_of_an_acl_and_explains_a_new_login() {
    let (_broker, console) = start();
    console.post("/users", &json!({ "name": "carol", "password": PASSWORD }));
    let acl = json!({ "principal": "User:carol", "host": "127.0.0.1", "may": true, "operation": "everything", "kind": "cluster" });
    console.post("/acls", &json!([acl]));
    let mut browser = Browser::start();
    browser.open(&format!("{}/acls", console.url()));
    browser.wait_for("document.querySelector('input[name=password]')");
    browser.type_into("input[name=user]", "carol");
    browser.type_into("input[name=password]", PASSWORD);
    browser.run("document.querySelector('form button.main').click()");
    browser.wait_for("document.querySelector('tbody button')");
    browser.run("document.querySelector('tbody button').click()");
    browser.wait_for("document.querySelector('dialog p')?.textContent.includes('from 127.0.0.1')");

    browser.open(&format!("{}/users", console.url()));
    browser.wait_for("document.querySelector('#new-password')");
    assert_eq!(browser.run("document.querySelector('#mechanism').textContent"), "SCRAM-SHA-512");
    browser.run("document.querySelectorAll('details.panel').forEach((panel) => { panel.open = true; })");
    browser.type_into("#password-user", "carol");
    browser.type_into("#new-password", "another one");
    browser.run("document.querySelector('#new-password').form.requestSubmit()");
    browser.wait_for(
        "document.querySelector('#login') && document.body.textContent.includes('Your password was changed')",
    );
}
