//! Renders the pages in Chromium.
//!
//! `OTTLA_PICTURES=DIR` saves screenshots of each page in narrow and wide windows, in light and dark mode.

use std::path::PathBuf;

use serde_json::json;
use tests::browser::Browser;

use super::{PAGES, PAGES_OF_TOPIC, SCRIPT, start};

pub(super) const SIZES: [(&str, u32, u32); 2] = [("narrow", 400, 800), ("wide", 1400, 900)];
pub(super) const DRAWN: &str = "document.querySelector('footer #as-of')?.textContent";
/// Switches the page to read-only mode, and returns the labels of the visible controls that change something.
const AS_READ_ONLY: &str = "(() => {
    document.body.classList.add('read-only');
    const controls = [...document.querySelectorAll('main :is(button, summary, .tabs a)')]
        .filter((control) => control.checkVisibility())
        .map((control) => control.textContent)
        .filter((label) => /^(Create|Delete|Edit|Reset|Set|Write|Produce|Manage)( (?!by)|$)|…$/.test(label));
    return { controls, has_notice: document.body.innerText.includes('the console is read-only') };
})()";

#[test]
#[ignore = "tier 2: needs chromium"]
fn every_page_renders_without_errors_or_script_injection() {
    let (broker, console) = start();
    console.post("/topics", &json!({ "name": "orders", "partitions": 3 }));
    for number in 0..12 {
        let value = json!({ "order": number, "note": SCRIPT }).to_string();
        let draft = json!({ "key": format!("customer-{}", number % 4), "value": value, "headers": [[SCRIPT, "\u{202e}x"]] });
        console.post("/topics/orders/messages", &draft);
    }
    console.post("/topics/orders/messages", &json!({ "key": SCRIPT, "value": "bell\u{7} \u{202e}turned" }));
    broker.client().commit_offset(SCRIPT, "orders", 0, 1);
    let pictures = std::env::var_os("OTTLA_PICTURES").map(PathBuf::from);
    let mut browser = Browser::start();
    let group = "/groups/%3Cscript%3Edocument.title%3D'run'%3C%2Fscript%3E".to_owned();
    let of_topic = PAGES_OF_TOPIC.map(|page| format!("/topics/orders{page}"));
    let more = ["/topics/orders/produce".to_owned(), "/topics/orders/messages/0/0".to_owned(), group];
    for page in PAGES.iter().map(ToString::to_string).chain(of_topic).chain(more) {
        browser.open(&format!("{}{page}", console.url()));
        browser.wait_for(&format!(
            "{DRAWN} && !document.body.innerText.includes('Loading…') && !document.querySelector('[aria-busy]')"
        ));
        for (size, width, height) in SIZES {
            for is_dark in [false, true] {
                browser.set_viewport(width, height, is_dark);
                let fits = browser.run("document.documentElement.scrollWidth <= innerWidth");
                assert_eq!(fits, true, "{page} is wider than a {size} window");
                if let Some(dir) = &pictures {
                    let name = if page == "/" { "overview" } else { page.trim_matches('/') };
                    let name = name.replace(['/', '%', '\''], "-");
                    let shade = if is_dark { "dark" } else { "light" };
                    browser.screenshot(&dir.join(format!("{name}-{size}-{shade}.png")));
                }
            }
        }
        assert_ne!(browser.run("document.title"), "run", "{page} ran somebody's text");
        assert_eq!(browser.run("document.querySelectorAll('main script').length"), 0, "{page}");
        let read_only = browser.run(AS_READ_ONLY);
        assert_eq!(read_only["controls"], json!([]), "{page} offers changes in a read-only console");
        let only_writes = page.ends_with("/manage") || page.ends_with("/produce");
        assert_eq!(read_only["has_notice"], only_writes, "{page}");
        assert_eq!(browser.console_errors(), Vec::<String>::new(), "{page}");
    }
    for (page, verb) in [("/tables", "table enable"), ("/mirrors", "mirror create")] {
        browser.open(&format!("{}{page}", console.url()));
        browser
            .wait_for(&format!("document.querySelector('.start .command')?.textContent.includes('{verb}')"));
    }
    for fact in [&console.get("/")["cluster_id"], &console.get("/session")["version"]] {
        browser.wait_for(&format!("document.querySelector('#cluster').textContent.includes({fact})"));
    }
}

#[test]
#[ignore = "tier 2: needs chromium"]
fn a_message_is_written_in_one_page_and_seen_live_in_another() {
    let (_broker, console) = start();
    let mut browser = Browser::start();
    browser.set_viewport(1400, 900, false);
    browser.open(&format!("{}/topics", console.url()));
    browser.wait_for("document.querySelector('form input[required]')");
    browser.type_into("form input[required]", "orders");
    browser.run("document.querySelector('form button.main').click()");
    browser.wait_for("location.pathname === '/topics/orders/produce' && document.querySelector('#value')");
    browser.type_into("#key", "first");
    browser.type_into("#value", SCRIPT);
    browser.run("document.querySelector('form button.main').click()");
    browser.wait_for("document.querySelector('#feedback').textContent.includes('at offset 0')");

    browser.run(
        "[...document.querySelectorAll('.tabs a')].find((tab) => tab.textContent === 'Messages').click()",
    );
    browser.wait_for("document.querySelectorAll('.messages li').length === 1");
    browser.run("document.querySelector('#live').click()");
    browser.wait_for("document.querySelector('.live').textContent.includes('Waiting for messages')");
    console.post(
        "/topics/orders/messages",
        &json!({ "key": "second", "value": "\u{0}<img src=x onerror=\"document.title='run'\">" }),
    );
    browser.wait_for("document.querySelector('.messages li.new')?.textContent.includes('second')");
    let line = browser.run("document.querySelector('.messages li.new .value').textContent");
    assert_eq!(line, "\\x00<img src=x onerror=\"document.title='run'\">");
    assert_ne!(browser.run("document.title"), "run");
    assert_eq!(browser.console_errors(), Vec::<String>::new());
}
