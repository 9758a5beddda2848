//! Lag on the overview, and the consumers of a group's partitions.

use serde_json::json;
use tests::broker_process::BrokerProcess;
use tests::browser::Browser;
use tests::tool;
use tests::wait::until;

use super::http::Console;

/// Creates `orders`, with three old records in partition 0. `billing` has read one of them, and `current` all.
fn start() -> (BrokerProcess, Console) {
    let (broker, console) = super::start();
    console.post("/topics", &json!({ "name": "orders", "partitions": 2 }));
    broker
        .ottla(&["produce", "orders", "--partition", "0", "--timestamp", "2h ago"])
        .stdin("a\nb\nc\n")
        .succeeds();
    broker.client().commit_offset("billing", "orders", 0, 1);
    broker.client().commit_offset("current", "orders", 0, 3);
    (broker, console)
}

#[test]
fn the_overview_ranks_groups_by_age_and_marks_a_partial_result() {
    let (broker, console) = start();
    broker.ottla(&["produce", "orders", "--partition", "1"]).stdin("new\n".repeat(9)).succeeds();
    let mut client = broker.client();
    client.commit_offset("audit", "orders", 1, 0);
    let page = console.get("/");
    let rows = page["lag"]["furthest_behind"].as_array().unwrap().iter();
    let rows: Vec<_> = rows.map(|row| json!([row["id"], row["lag"], row["is_far_behind"]])).collect();
    assert_eq!(rows, [json!(["billing", 2, true]), json!(["audit", 9, false])]);
    assert!(page["lag"]["is_partial"] == false, "{page}");
    assert!(!page["findings"].to_string().contains("billing"), "old timestamps alone are no finding: {page}");

    for number in 0..100 {
        client.commit_offset(&format!("group-{number}"), "orders", 0, 0);
    }
    let page = console.get("/");
    let lag = &page["lag"];
    assert_eq!(json!([lag["groups"], lag["measured"], lag["is_partial"]]), json!([103, 100, true]));
    assert_eq!(lag["furthest_behind"].as_array().unwrap().len(), 5);
}

#[test]
#[ignore = "tier 2: needs chromium"]
fn the_overview_leads_to_a_lagging_group_whose_partitions_name_their_consumer() {
    let ((broker, console), mut browser) = (start(), Browser::start());
    browser.open(&console.url());
    browser
        .wait_for("/billing.*no members.*2 records.*2 h/.test(document.querySelector('.lag')?.textContent)");
    let consumers =
        "[...document.querySelectorAll('td[data-label=Consumer]')].map((it) => it.textContent).join()";
    browser.run("document.querySelector('.lag td a').click()");
    browser.wait_for(&format!("{consumers} === 'none'"));
    let member = broker
        .ottla(&["consume", "orders", "--group", "billing", "--follow", "-X", "client.id=worker"])
        .spawn();
    browser.wait_for(&format!("{consumers} === 'worker 127.0.0.1,worker 127.0.0.1'"));
    tool::end(member);
    assert_eq!(browser.console_errors(), Vec::<String>::new());
}

#[test]
fn a_lag_check_is_no_reader_of_the_topic() {
    let (broker, console) = start();
    let uses = |kind: &str| {
        let page = console.get("/topics/orders/clients");
        page["clients"].as_array().unwrap().iter().filter(|client| client[kind] == json!(["orders"])).count()
    };
    assert!(console.get("/groups/billing")["behind_ms"].as_i64() > Some(0));
    assert_eq!((uses("writes"), uses("reads")), (1, 0));
    broker.ottla(&["consume", "orders"]).succeeds();
    assert_eq!(uses("reads"), 1);
}

#[test]
#[ignore = "tier 2: needs chromium"]
fn a_finding_leads_to_the_group_with_its_timeline_records_and_a_reset_of_one_partition() {
    let ((broker, console), mut browser) = (start(), Browser::start());
    broker.ottla(&["produce", "orders", "--partition", "1"]).stdin("d\ne\n").succeeds();
    broker.client().commit_offset("billing", "orders", 1, 2);
    broker.client().commit_offset("billing", "orders", 1, 0);
    broker.ottla(&["config", "set", "group:billing", "ottla.group.expected.delay.ms=60000"]).succeeds();
    broker.ottla(&["topic", "trim", "orders:0", "--before", "2", "--yes"]).succeeds();
    let has_text = |selector: &str, words: &str| {
        format!("document.querySelector('{selector}')?.textContent.includes('{words}')")
    };
    browser.open(&console.url());
    // The machine's own disk may have a finding too.
    let link = "document.querySelector('.findings .remedy a[href*=\"/groups/billing\"]')";
    browser.wait_for("[...document.querySelectorAll('.findings summary strong')].some((it) => it.textContent.includes('group billing'))");
    browser.run(&format!("{link}.click()"));
    browser.wait_for(&has_text(".findings.open", "orders-0"));
    browser.wait_for(&has_text(".timeline", "from 2 to 0"));
    let records = browser.run("document.querySelector('td[data-label=Unread] a').getAttribute('href')");
    assert_eq!(records, "/topics/orders/messages?partition=0&from=offset&offset=2");

    browser.run("document.querySelector('[aria-label=\"Reset orders-1\"]').click()");
    browser.type_into("details.panel input[required]", "1");
    browser.run("document.querySelector('details.panel form').requestSubmit()");
    browser.wait_for("document.querySelectorAll('details.panel tbody tr').length === 1");
    browser.run("[...document.querySelectorAll('details.panel button')].at(-1).click()");
    let committed = |partition: i64| {
        let page = console.get("/groups/billing");
        let mut positions = page["positions"].as_array().unwrap().iter();
        positions.find(|it| it["partition"] == partition).unwrap()["committed"].clone()
    };
    until("the offset is reset", || committed(1) == 1);
    assert_eq!(committed(0), 1);

    browser.open(&format!("{}/topics/orders", console.url()));
    browser.wait_for(&has_text(".retention", "Retention 7 d"));
    assert_eq!(browser.console_errors(), Vec::<String>::new());
}

#[test]
#[ignore = "tier 2: needs chromium"]
fn numbered_clients_share_a_row() {
    let ((broker, console), mut browser) = (start(), Browser::start());
    for number in 1..=12 {
        let id = format!("client.id=producer-{number}");
        broker.ottla(&["produce", "orders", "--value", "x", "-X", &id]).succeeds();
    }
    browser.open(&format!("{}/clients", console.url()));
    let rows = "[...document.querySelectorAll('td[data-label=Client]')].map((it) => it.textContent).filter((it) => it.includes('producer-'))";
    browser.wait_for(&format!(
        "{rows}.length === 1 && {rows}[0].includes('12 clients, producer-1 to producer-12')"
    ));
}
