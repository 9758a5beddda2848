//! A user's steps on the console's pages.

use serde_json::json;
use tests::browser::Browser;

use super::browser::{DRAWN, SIZES};

/// A browser on one console.
pub(super) struct Visit {
    pub(super) browser: Browser,
    url: String,
}

impl Visit {
    pub(super) fn start(url: String) -> Self {
        let mut browser = Browser::start();
        browser.set_viewport(1280, 900, false);
        Self { browser, url }
    }

    /// Opens a page that may show an error or the login.
    pub(super) fn go(&mut self, path: &str) {
        self.browser.open("about:blank");
        self.browser.open(&format!("{}{path}", self.url));
    }

    pub(super) fn open(&mut self, path: &str) {
        self.go(path);
        self.browser.wait_for(DRAWN);
    }

    pub(super) fn log_in(&mut self, user: &str, password: &str) {
        self.fill("#login [name=user]", user);
        self.fill("#login [name=password]", password);
        self.click("#login form button");
        self.sees("#who", user);
    }

    /// Waits for an element, and returns the expression that finds it.
    pub(super) fn find(&mut self, selector: &str) -> String {
        let element = format!("document.querySelector({})", json!(selector));
        self.browser.wait_for(&element);
        element
    }

    pub(super) fn count(&mut self, selector: &str) -> u64 {
        self.browser.run(&format!("document.querySelectorAll({}).length", json!(selector))).as_u64().unwrap()
    }

    pub(super) fn click(&mut self, selector: &str) {
        let element = self.find(selector);
        self.browser.run(&format!("{element}.click()"));
    }

    /// Replaces the text of a field.
    pub(super) fn fill(&mut self, selector: &str, text: &str) {
        let element = self.find(selector);
        self.browser.run(&format!("{element}.value = ''"));
        self.browser.type_into(selector, text);
    }

    pub(super) fn choose(&mut self, selector: &str, value: &str) {
        let select = self.find(selector);
        self.browser.run(&format!(
            "{select}.value = '{value}';
             for (const type of ['input', 'change']) {select}.dispatchEvent(new Event(type, {{ bubbles: true }}))"
        ));
    }

    /// Waits until an element shows the words.
    pub(super) fn sees(&mut self, selector: &str, words: &str) {
        let element = format!("document.querySelector({})", json!(selector));
        self.browser.wait_for(&format!("{element}.innerText.includes({})", json!(words)));
    }

    /// Checks that the page fits each window, and saves the screenshots that `OTTLA_PICTURES` asks for.
    pub(super) fn check_layout(&mut self, name: &str) {
        for (size, width, height) in SIZES {
            for (is_dark, shade) in [(true, "dark"), (false, "light")] {
                self.browser.set_viewport(width, height, is_dark);
                let fits = self.browser.run("document.documentElement.scrollWidth <= innerWidth");
                assert_eq!(fits, true, "{name} is wider than a {size} window");
                self.browser.screenshot_if_requested(&format!("{name}-{size}-{shade}"));
            }
        }
    }
}
