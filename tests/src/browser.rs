//! Headless Chromium, controlled through the DevTools protocol over two pipes.
//!
//! ```text
//! test ── {"id":1,"method":"Page.navigate",…}\0 ──▶ chromium
//!      ◀─ {"id":1,"result":…}\0 {"method":"Runtime.exceptionThrown",…}\0 ──
//! ```

use std::io::{BufRead, BufReader, Write};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, ChildStdin, Command, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process_group};
use serde_json::{Value, json};
use tempfile::TempDir;

/// Generous timeout, because a page can be slow on a busy machine.
const TIMEOUT: Duration = Duration::from_secs(60);
/// Number of polls of a page that add up to the same timeout.
const POLLS_MAX: u32 = 1200;
const PAUSE: Duration = Duration::from_millis(50);
/// Chromium expects the pipes on descriptors 3 and 4. Its sandbox is disabled because it runs in a container.
const START: &str = "exec chromium --headless=new --no-sandbox --hide-scrollbars --disable-gpu --disable-dev-shm-usage --no-first-run \
                     --disable-background-networking --disable-component-update --disable-sync --no-proxy-server \
                     --host-resolver-rules='MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost' \
                     --user-data-dir=\"$0\" --remote-debugging-pipe about:blank 3<&0 4>&1 </dev/null >/dev/null 2>&1";

/// One browser with one page; closed when dropped.
#[derive(Debug)]
pub struct Browser {
    child: Child,
    input: ChildStdin,
    output: Receiver<Value>,
    session: String,
    last: u64,
    /// Errors and warnings from pages that have not been retrieved yet.
    console_errors: Vec<String>,
    _profile: TempDir,
}

impl Browser {
    /// # Panics
    /// When there is no `chromium`: `tests/install.sh` installs it.
    #[must_use]
    pub fn start() -> Self {
        let profile =
            tempfile::Builder::new().prefix("ottla-browser-").tempdir().expect("a temporary directory");
        let mut command = Command::new("sh");
        command.args(["-c", START]).arg(profile.path()).stdin(Stdio::piped()).stdout(Stdio::piped());
        command.env("TMPDIR", profile.path()).process_group(0);
        let mut child = command.spawn().expect("sh");
        let (line_sender, output) = channel();
        let answers = BufReader::new(child.stdout.take().expect("stdout"));
        std::thread::spawn(move || {
            for message in answers.split(0).map_while(Result::ok) {
                let message = serde_json::from_slice(&message).expect("JSON of the browser");
                if line_sender.send(message).is_err() {
                    return;
                }
            }
        });
        let input = child.stdin.take().expect("stdin");
        let mut browser = Self {
            child,
            input,
            output,
            session: String::new(),
            last: 0,
            console_errors: Vec::new(),
            _profile: profile,
        };
        let made = browser.call_devtools("Target.createTarget", &json!({ "url": "about:blank" }));
        let attached = browser.call_devtools(
            "Target.attachToTarget",
            &json!({ "targetId": made["targetId"], "flatten": true }),
        );
        browser.session = attached["sessionId"].as_str().expect("a session").to_owned();
        for domain in ["Page.enable", "Runtime.enable", "Log.enable", "Network.enable"] {
            browser.call_devtools(domain, &json!({}));
        }
        browser
    }

    /// Navigates to a URL.
    pub fn open(&mut self, url: &str) {
        let opened = self.call_devtools("Page.navigate", &json!({ "url": url }));
        assert!(opened["errorText"].is_null(), "{url}: {opened}");
    }

    /// Sets the window size and the colour scheme.
    pub fn set_viewport(&mut self, width: u32, height: u32, is_dark: bool) {
        let size = json!({ "width": width, "height": height, "deviceScaleFactor": 1, "mobile": false });
        self.call_devtools("Emulation.setDeviceMetricsOverride", &size);
        let scheme =
            json!({ "name": "prefers-color-scheme", "value": if is_dark { "dark" } else { "light" } });
        self.call_devtools("Emulation.setEmulatedMedia", &json!({ "features": [scheme] }));
    }

    /// Evaluates a JavaScript expression.
    ///
    /// # Panics
    /// When the expression throws.
    pub fn run(&mut self, script: &str) -> Value {
        let asked = json!({ "expression": script, "returnByValue": true, "awaitPromise": true });
        let answer = self.call_devtools("Runtime.evaluate", &asked);
        assert!(answer["exceptionDetails"].is_null(), "{script}: {answer}");
        answer["result"]["value"].clone()
    }

    /// Returns the page's visible text.
    pub fn text(&mut self) -> String {
        self.run("document.body.innerText").as_str().unwrap_or_default().to_owned()
    }

    /// Waits until the expression is true.
    ///
    /// # Panics
    /// On timeout. The message includes the page's text.
    pub fn wait_for(&mut self, script: &str) {
        // The expression may throw while the page is being replaced.
        let look = format!("(() => {{ try {{ return Boolean({script}) }} catch {{ return false }} }})()");
        for _ in 0..POLLS_MAX {
            if self.run(&look) == json!(true) {
                return;
            }
            std::thread::sleep(PAUSE);
        }
        let (text, console_errors) = (self.text(), self.console_errors());
        panic!("{script} does not become true; the page shows:\n{text}\n{console_errors:?}");
    }

    /// Types into the field that a selector finds, as a person would.
    pub fn type_into(&mut self, selector: &str, text: &str) {
        self.run(&format!("document.querySelector({}).focus()", json!(selector)));
        self.call_devtools("Input.insertText", &json!({ "text": text }));
    }

    /// Double-clicks the element that a selector finds. The second click hits whatever is at that position by then.
    pub fn double_click(&mut self, selector: &str) {
        let center = self.run(&format!(
            "{{ const element = document.querySelector({});
                element.scrollIntoView({{ block: 'center' }});
                const box = element.getBoundingClientRect();
                [box.x + box.width / 2, box.y + box.height / 2] }}",
            json!(selector)
        ));
        for count in [1, 2] {
            for kind in ["mousePressed", "mouseReleased"] {
                let event = json!({ "type": kind, "x": center[0], "y": center[1], "button": "left", "clickCount": count });
                self.call_devtools("Input.dispatchMouseEvent", &event);
            }
            std::thread::sleep(PAUSE);
        }
    }

    /// Sets the time zone, such as `Europe/Berlin`.
    pub fn set_time_zone(&mut self, zone: &str) {
        self.call_devtools("Emulation.setTimezoneOverride", &json!({ "timezoneId": zone }));
    }

    /// Returns the browser console's errors and warnings, and the rejected requests, since the last call.
    pub fn console_errors(&mut self) -> Vec<String> {
        // A round trip ensures that pending events have arrived.
        self.run("0");
        std::mem::take(&mut self.console_errors)
    }

    /// Saves a screenshot of the whole page.
    pub fn screenshot(&mut self, path: &Path) {
        let taken = self.call_devtools(
            "Page.captureScreenshot",
            &json!({ "format": "png", "captureBeyondViewport": true }),
        );
        std::fs::write(path, decoded(taken["data"].as_str().expect("a picture"))).expect("a file");
    }

    /// Saves a screenshot in the directory named by `OTTLA_PICTURES`, if that is set.
    pub fn screenshot_if_requested(&mut self, name: &str) {
        if let Some(dir) = std::env::var_os("OTTLA_PICTURES") {
            self.screenshot(&Path::new(&dir).join(format!("{name}.png")));
        }
    }

    /// Accepts even certificates from unknown CAs.
    pub fn trust_every_certificate(&mut self) {
        self.call_devtools("Security.setIgnoreCertificateErrors", &json!({ "ignore": true }));
    }

    /// Returns the page's cookies, as objects with `name`, `secure` and other fields.
    pub fn cookies(&mut self) -> Vec<Value> {
        let found = self.call_devtools("Network.getCookies", &json!({}));
        found["cookies"].as_array().cloned().unwrap_or_default()
    }

    /// Runs a script in every page opened from now on, before the page's own scripts.
    pub fn add_init_script(&mut self, script: &str) {
        self.call_devtools("Page.addScriptToEvaluateOnNewDocument", &json!({ "source": script }));
    }

    fn call_devtools(&mut self, method: &str, params: &Value) -> Value {
        self.last += 1;
        let mut message = json!({ "id": self.last, "method": method, "params": params });
        if !self.session.is_empty() {
            message["sessionId"] = self.session.as_str().into();
        }
        let sent = self.input.write_all(format!("{message}\0").as_bytes()).and_then(|()| self.input.flush());
        sent.expect("the browser listens: is chromium installed (tests/install.sh)?");
        loop {
            let heard = self.output.recv_timeout(TIMEOUT);
            let mut heard = heard.unwrap_or_else(|error| panic!("no answer to {method}: {error}"));
            if heard["id"] == self.last {
                assert!(heard["error"].is_null(), "{method}: {heard}");
                return heard["result"].take();
            }
            self.console_errors.extend(console_error(&heard));
        }
    }
}

impl Drop for Browser {
    fn drop(&mut self) {
        // Kill the whole group: Chromium's child processes would write to the profile while it is removed.
        let _killed = kill_process_group(Pid::from_child(&self.child), Signal::KILL);
        drop(self.child.wait());
    }
}

fn console_error(event: &Value) -> Option<String> {
    let params = &event["params"];
    match event["method"].as_str()? {
        "Runtime.exceptionThrown" => Some(params["exceptionDetails"].to_string()),
        "Runtime.consoleAPICalled" if ["error", "warning", "assert"].contains(&params["type"].as_str()?) => {
            Some(params["args"].to_string())
        }
        "Log.entryAdded" if ["error", "warning"].contains(&params["entry"]["level"].as_str()?) => {
            Some(params["entry"].to_string())
        }
        _ => None,
    }
}

/// Decodes base64, which the tests need nowhere else.
fn decoded(text: &str) -> Vec<u8> {
    let digit = |sign: u8| match sign {
        b'A'..=b'Z' => sign - b'A',
        b'a'..=b'z' => sign - b'a' + 26,
        b'0'..=b'9' => sign - b'0' + 52,
        b'+' => 62,
        _ => 63,
    };
    let groups = text.trim_end_matches('=').as_bytes().chunks(4);
    groups
        .flat_map(|group| {
            let bits = group.iter().fold(0_u32, |bits, sign| bits << 6 | u32::from(digit(*sign)))
                << (6 * (4 - group.len()));
            bits.to_be_bytes()[1..group.len()].to_vec()
        })
        .collect()
}
