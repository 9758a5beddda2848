//! Forms send a change once and only as it was previewed, and pages show what is true now.

use serde_json::{Value, json};

use super::changes::fill;
use super::http::Console;
use super::start;
use super::visit::Visit;

/// Lets the next change reach the broker, and loses its response.
const LOSE_RESPONSE: &str = "{
    const send = window.fetch;
    window.fetch = async (path, options) => {
        const response = await send(path, options);
        if (options.method !== 'POST') return response;
        window.fetch = send;
        throw new TypeError('Failed to fetch');
    };
}";
/// Holds back the response to the next preview until `release()` is called.
const HOLD_PREVIEW: &str = "{
    const send = window.fetch;
    window.fetch = async (path, options) => {
        if (!path.endsWith('/preview')) return send(path, options);
        window.fetch = send;
        const body = await (await send(path, options)).json();
        await new Promise((resolve) => { window.release = resolve; });
        return { ok: true, json: async () => body };
    };
}";

fn messages(console: &Console, topic: &str) -> Vec<Value> {
    console.get(&format!("/topics/{topic}/messages"))["messages"].as_array().unwrap().clone()
}

#[test]
fn a_request_that_a_browser_repeats_is_applied_once() {
    let (_broker, console) = start();
    console.post("/topics", &json!({ "name": "orders" }));
    let write = |id| {
        let headers = [("x-ottla-console", "1"), ("x-ottla-request-id", id)];
        console.ask("POST", "/api/topics/orders/messages", &headers, r#"{"value": "1"}"#)
    };
    assert_eq!([write("7").status, write("8").status], [200, 200]);
    let repeated = write("7");
    assert!(repeated.status == 409 && repeated.json()["may_be_applied"] == true, "{repeated:?}");
    assert_eq!(messages(&console, "orders").len(), 2);

    let (status, error) = console.refused("/topics", &json!({ "name": "short", "retention": "7" }));
    assert!(status == 400 && error.contains("has no unit"), "{error}");
}

#[test]
#[ignore = "tier 2: needs chromium"]
fn forms_survive_double_clicks_lost_responses_and_edits() {
    let (broker, console) = start();
    let mut visit = Visit::start(console.url());
    visit.browser.set_time_zone("Asia/Kolkata");
    create_and_produce(&mut visit, &console);
    broker.client().commit_offset("billing", "orders", 0, 2);
    reset(&mut visit, &console);

    visit.open("/topics/orders/produce");
    visit.click(".tabs a");
    // A row's time selects that row in a filter, whatever the browser's zone.
    let shown = visit.find(".messages .when");
    let time = visit.browser.run(&format!("{shown}.textContent")).as_str().unwrap().to_owned();
    assert!(time.ends_with("+05:30"), "{time}");
    visit.click(".messages summary");
    visit.click(".resend");
    visit.find("dialog .main");
    visit.browser.run("history.back()");
    visit.browser.wait_for("document.querySelector('#value') && !document.querySelector('dialog')");
    visit.open("/topics/orders/messages");
    visit.choose("#language", "filter");
    visit.fill("#query", &format!("timestamp == '{time}'"));
    visit.click(".finder .main");
    visit.sees(".progress", "1 match.");
    assert_eq!(visit.browser.console_errors(), Vec::<String>::new());
}

fn create_and_produce(visit: &mut Visit, console: &Console) {
    visit.open("/topics");
    visit.fill("form input[required]", "orders");
    visit.fill("#retention", "263h");
    visit.check_layout("create");
    visit.browser.double_click("form button.main");
    visit.sees(".retention", "Retention 10 d 23 h");

    visit.fill("#value", "first");
    visit.fill("#headers", "a=b\nurl: http://c?d=e");
    visit.browser.double_click("form button.main");
    // Enter, pressed twice.
    visit.browser.run("document.querySelector('#value').form.requestSubmit()");
    visit.sees("#feedback", "at offset 0");
    let written = messages(console, "orders");
    let header =
        |index: usize| ["name", "value"].map(|part| written[0]["headers"][index][part]["text"].clone());
    assert_eq!(
        (written.len(), header(0), header(1)),
        (1, [json!("a"), json!("b")], [json!("url"), json!("http://c?d=e")])
    );

    visit.browser.run(LOSE_RESPONSE);
    visit.fill("#value", "second");
    visit.click("form button.main");
    visit.sees("#feedback", "may have been written");
    visit.check_layout("lost-response");
    visit.browser.run("document.querySelector('#value').form.requestSubmit()");
    assert_eq!(visit.count("form button.main:disabled"), 1);
    assert_eq!(messages(console, "orders").len(), 2);
    visit.click("#feedback button");
    visit.sees("#feedback", "at offset 2");
}

fn reset(visit: &mut Visit, console: &Console) {
    const KIND: &str = "form .field:nth-child(3) select";
    visit.open("/groups/billing");
    visit.click("details.panel summary");
    visit.click("form button.main");
    visit.sees(".feedback", "Change 1 offset");
    visit.choose(KIND, "time");
    assert_eq!(visit.count(".feedback *"), 0, "an edit removes the preview");
    visit.sees("form .time", "Time in Asia/");
    assert_eq!(
        visit.browser.run("document.querySelector('form').checkValidity()"),
        false,
        "the time is empty"
    );
    visit.check_layout("reset-to-time");

    visit.choose(KIND, "latest");
    visit.browser.run(HOLD_PREVIEW);
    visit.click("form button.main");
    visit.browser.wait_for("window.release");
    visit.choose(KIND, "earliest");
    visit.browser.run("release(); new Promise((resolve) => setTimeout(resolve))");
    assert_eq!(visit.count(".feedback *"), 0, "a late preview is dropped");

    visit.click("form button.main");
    visit.find(".feedback .danger");
    visit.browser.double_click(".feedback .danger");
    visit.sees(".feedback", "1 offset changed");
    assert_eq!(console.get("/groups/billing")["lag"], 3);
}

#[test]
#[ignore = "tier 2: needs chromium"]
fn pages_stay_current_or_say_that_they_are_not() {
    let (broker, console) = start();
    for number in 0..8 {
        fill(&console, &format!("topic-{number}"), 1, 0);
    }
    let mut visit = Visit::start(console.url());
    // Pages refresh twenty times as often.
    visit.browser.add_init_script(
        "{ const wait = setTimeout; window.setTimeout = (then, ms) => wait(then, ms / 20); }",
    );
    visit.open("/topics");
    visit.fill("input[type=search]", "topic");
    fill(&console, "topic-new", 1, 0);
    visit.sees("tbody", "topic-new");
    assert_eq!(
        visit.browser.run("[document.activeElement.value, document.activeElement.selectionStart]"),
        json!(["topic", 5])
    );

    visit.browser.run(
        "document.activeElement.blur(); getSelection().selectAllChildren(document.querySelector('tbody'))",
    );
    fill(&console, "topic-newer", 1, 0);
    visit.sees("#stale", "not updated while text is selected");
    visit.check_layout("paused");
    visit.browser.run("getSelection().removeAllRanges()");
    visit.sees("tbody", "topic-newer");
    visit.browser.wait_for("!document.querySelector('#stale')");

    visit.open("/topics/topic-0");
    visit.sees(".retention", "Retention 7 d");
    broker.ottla(&["config", "set", "topic:topic-0", "retention.ms=30d"]).succeeds();
    visit.sees(".retention", "Retention 30 d");

    let keys = (0..2000).map(|number| json!({ "key": number.to_string(), "value": "x" }));
    super::search::load(&broker, "topic-1", keys);
    visit.open("/topics/topic-1/charts");
    visit.sees(".hot-keys", "No key stands out");

    let plan = console.post("/brokers/1/maintenance/preview", &json!({}));
    console.post("/brokers/1/maintenance", &plan["plan"]);
    visit.open("/");
    visit.sees(".state:not(.good)", "Broker 1 is in maintenance.");
    assert!(!visit.browser.text().contains("All is well"));
}
