//! A table's state and its invalid records appear in the console, the metrics and `doctor`.

use serde_json::json;
use tests::broker_process::BrokerProcess;
use tests::browser::Browser;

use super::ON;
use super::http::Console;
use crate::subjects::operations::metrics::http;
use crate::subjects::operations::metrics::samples::Samples;

/// The table has two rows, of which one is invalid.
fn start() -> (BrokerProcess, Console) {
    let broker = BrokerProcess::start(&[ON, "ottla.table.listener=none"]);
    let console = Console::at(broker.console_address().unwrap());
    broker.ottla(&["produce", "orders", "--create"]).stdin("1\n{\n").succeeds();
    broker.ottla(&["table", "enable", "orders", "value=latest"]).succeeds();
    broker.ottla(&["table", "flush", "orders"]).succeeds();
    (broker, console)
}

#[test]
fn an_invalid_record_is_reported_everywhere() {
    let (broker, console) = start();
    tests::wait::until("doctor reports it", || {
        broker.ottla(&["doctor"]).run().stdout.contains("Table orders: the record at offset")
    });
    let report = &console.get("/topics/orders")["tables"][0];
    assert_eq!(json!([report["state"], report["rows"], report["invalid_records"]]), json!(["running", 2, 1]));
    assert_eq!(console.get("/tables")["tables"][0]["rows"], 2);
    let samples = Samples::parse(&http::get(broker.metrics_address().unwrap(), "/metrics").body);
    let values = ["ottla_table_rows", "ottla_table_invalid_records_total"]
        .map(|name| samples.value(name, &[("table", "orders")]));
    assert_eq!(values, [2.0, 1.0]);
}

#[test]
#[ignore = "tier 2: needs chromium"]
fn a_topics_page_and_the_list_show_a_table() {
    let ((_broker, console), mut browser) = (start(), Browser::start());
    browser.open(&format!("{}/topics/orders", console.url()));
    browser.wait_for("/Iceberg table.*ottla.orders.*2 rows.*1 invalid record.*not valid JSON/s.test(document.body.innerText)");
    browser.open(&format!("{}/tables", console.url()));
    browser.wait_for("/ottla.orders.*append.*running/s.test(document.body.innerText)");
    assert_eq!(browser.console_errors(), Vec::<String>::new());
}
