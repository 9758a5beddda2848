//! The dialogs of the changes, in Chromium. `OTTLA_PICTURES=DIR` saves screenshots.

use serde_json::json;
use tests::broker_process::BrokerProcess;
use tests::browser::Browser;

use super::browser::{DRAWN, SIZES};
use super::changes::{fill, open_transaction};
use super::http::Console;
use super::{ON, SCRIPT};

const APPLY: &str = "document.querySelector('dialog form button')";

struct Session {
    browser: Browser,
    console: Console,
}

impl Session {
    fn open(&mut self, page: &str) {
        self.browser.open(&format!("{}{page}", self.console.url()));
        self.browser.wait_for(DRAWN);
    }

    fn click(&mut self, label: &str) {
        let button = format!(
            "[...document.querySelectorAll('button')].find((button) => button.textContent === '{label}')"
        );
        self.browser.wait_for(&button);
        self.browser.run(&format!("{button}.click()"));
    }

    fn submit(&mut self, field: &str, text: &str) {
        self.browser.run(&format!("document.querySelector('{field}').value = ''"));
        self.browser.type_into(field, text);
        self.browser.run(&format!("document.querySelector('{field}').form.requestSubmit()"));
    }

    fn wait_for_text(&mut self, selector: &str, words: &str) {
        self.browser.wait_for(&format!(
            "document.querySelector('{selector}').textContent.includes({})",
            json!(words)
        ));
    }

    /// Waits for a dialog with `words`, and checks that it fits each window.
    fn review(&mut self, name: &str, words: &str) {
        self.wait_for_text("dialog", words);
        for ((size, width, height), is_dark) in SIZES.into_iter().zip([true, false]) {
            self.browser.set_viewport(width, height, is_dark);
            let fits = "[document.documentElement, document.querySelector('dialog')].every((box) => box.scrollWidth <= box.clientWidth)";
            assert_eq!(self.browser.run(fits), true, "{name} is wider than a {size} window");
            self.browser.screenshot_if_requested(&format!("change-{name}-{size}"));
        }
    }

    /// Applies the change. If `name` is given, that must be impossible until it has been typed.
    fn confirm(&mut self, name: Option<&str>) {
        if let Some((start, rest)) = name.map(|name| name.split_at(1)) {
            self.browser.type_into("dialog input", start);
            assert_eq!(self.browser.run(&format!("{APPLY}.disabled")), true);
            self.browser.type_into("dialog input", rest);
        }
        self.browser.run(&format!("{APPLY}.click()"));
    }
}

#[test]
#[ignore = "tier 2: needs chromium"]
fn changes_are_previewed_and_confirmed_in_dialogs() {
    let broker = BrokerProcess::start(&[ON, "log.segment.delete.delay.ms=3600000"]);
    let console = Console::at(broker.console_address().expect("a console"));
    fill(&console, "orders", 1, 0);
    for key in [SCRIPT, "customer-1", "customer-2", "customer-3"] {
        console.post("/topics/orders/messages", &json!({ "key": key, "value": "x" }));
    }
    broker.client().commit_offset(SCRIPT, "orders", 0, 1);
    let producer = open_transaction(&broker, &console, "orders", "load");
    let mut page = Session { browser: Browser::start(), console };

    page.open("/transactions");
    page.click("Abort…");
    page.review("abort", "fences its producer");
    page.confirm(Some("load"));
    page.wait_for_text("main", "No transaction is open");
    tests::tool::end(producer);

    page.open("/topics/orders/configs");
    page.browser.type_into("#setting-key", "retention.ms");
    page.submit("#setting-value", "30d");
    page.review("setting", "2592000000 (30 d)");
    page.confirm(None);
    page.wait_for_text("main", "Changed retention.ms");
    page.click("Reset…");
    page.review("reset", "604800000 (7 d)");
    page.confirm(None);
    page.browser.wait_for("!document.querySelector('main').textContent.includes('2592000000')");

    page.open("/topics/orders/manage");
    page.submit("#partition-count", "4");
    page.review("partitions", "75 % of all keys");
    page.confirm(Some("orders"));
    page.wait_for_text("main", "has 4 partitions now");
    page.submit("#move-partitions", "0-1, 3");
    page.review("move", "already on these brokers");
    page.click("Close");
    page.browser.wait_for("!document.querySelector('dialog')");
    page.click("Empty…");
    page.review("empty", "unread records");
    page.confirm(Some("orders"));
    page.wait_for_text("main", "The records were deleted");

    page.click("Delete…");
    page.review("delete", "undelete it for 1h");
    page.console.post("/topics/orders/messages", &json!({ "value": "late" }));
    page.confirm(Some("orders"));
    page.review("outdated", "1 record arrived after the preview");
    page.click("Preview again");
    page.wait_for_text("dialog", "up to 1 record");
    page.console.post("/topics/orders/messages", &json!({ "value": "later" }));
    page.confirm(Some("orders"));
    page.click("Delete with new records…");
    page.review("new-records", "are deleted too");
    page.console.post("/topics/orders/messages", &json!({ "value": "last" }));
    page.confirm(Some("orders"));
    page.click("Undelete…");
    page.review("undelete", "It is possible for another");
    page.confirm(None);
    page.browser.wait_for("location.pathname === '/topics/orders'");

    page.open("/groups/%3Cscript%3Edocument.title%3D'run'%3C%2Fscript%3E");
    page.click("Delete group…");
    page.review("group", "offsets in 1 partition");
    page.confirm(Some(SCRIPT));
    page.wait_for_text("main", "No group has read anything yet");

    start_and_end_maintenance(&mut page);
    show_a_root_cause_and_a_move(&mut page);
    assert_ne!(page.browser.run("document.title"), "run");
    let errors = page.browser.console_errors();
    assert!(errors.iter().all(|error| error.contains("409")), "{errors:?}");
}

#[test]
#[ignore = "tier 2: needs chromium"]
fn failed_jobs_are_shown_and_redriven() {
    let (broker, console) = super::start();
    let mut page = Session { browser: Browser::start(), console };
    broker.ottla(&["config", "set", "group:packers", "share.auto.offset.reset=earliest"]).succeeds();
    broker.ottla(&["produce", "jobs", "--create"]).stdin("pack a\npack b\npack c\n").succeeds();
    broker.ottla(&["consume", "jobs", "--share-group", "packers", "-n", "2", "--ack", "reject"]).succeeds();
    let follow = |label: &str| {
        format!("[...document.querySelectorAll('main a')].find((a) => a.textContent === '{label}').click()")
    };
    page.open("/share-groups");
    page.browser.screenshot_if_requested("share-groups-with-failed-jobs");
    page.browser.run(&follow("Show the failed jobs"));
    page.wait_for_text("main", "Rejected");
    page.browser.screenshot_if_requested("failed-jobs");
    page.browser.run(&follow("Records"));
    page.wait_for_text("main", "pack a");
    assert_eq!(page.browser.run("document.querySelector('main').textContent.includes('pack c')"), false);

    page.open("/share-groups/packers");
    page.click("Send failed jobs back…");
    page.review("redrive", "for this group only");
    page.confirm(None);
    page.review("redriven", "Sent 2 jobs back");
    page.click("Close");
    page.wait_for_text("main", "The group has no failed jobs");
    assert_eq!(page.browser.console_errors(), Vec::<String>::new());
}

fn start_and_end_maintenance(page: &mut Session) {
    page.open("/brokers");
    page.click("Maintenance…");
    page.review("maintenance", "no other replica is in sync");
    page.confirm(None);
    page.wait_for_text("tbody", "still leads");
    page.open("/moves");
    page.click("End maintenance…");
    page.review("end-maintenance", "may lead partitions again");
    page.confirm(None);
    page.browser.wait_for("!document.querySelector('main').textContent.includes('maintenance')");
}

/// One broker can neither fail nor move a partition, so these pages get the JSON that `moves` checks on three.
fn show_a_root_cause_and_a_move(page: &mut Session) {
    let finding = |what: &str| json!({ "level": "bad", "what": what, "remedy": "Run `ottla doctor`.", "page": "/brokers" });
    let problem = json!({
        "level": "bad",
        "severity": "critical",
        "causes": [finding("Broker 3 is down")],
        "heading": "As a result",
        "consequences": [finding(SCRIPT)],
    });
    let moving = json!({ "topic": "orders", "partition": 0, "from": [1], "to": [2], "bytes": 4096, "copied": 1024, "down": [] });
    let added = json!({ "/api/": { "problems": [problem] }, "/api/moves": { "moves": [moving] } });
    page.browser.add_init_script(&format!(
        "const ask = window.fetch;
         window.fetch = async (path, options) => Response.json({{ ...await (await ask(path, options)).json(), ...{added}[path] }});"
    ));
    page.open("/");
    page.wait_for_text(".state", "Broker 3 is down.");
    page.wait_for_text(".findings .consequences", SCRIPT);
    page.open("/moves");
    page.wait_for_text("tbody", "1.0 KiB of 4.0 KiB");
}
