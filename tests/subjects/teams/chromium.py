"""Drives one page of a headless Chromium through its DevTools pipe."""

import json
import os
import signal
import subprocess
import tempfile
from typing import Any, Self

from tests.support.nodes import until

START = (
    "exec chromium --headless=new --no-sandbox --disable-gpu --disable-dev-shm-usage --no-first-run --disable-background-networking --no-proxy-server "
    "--host-resolver-rules='MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost' "
    '--user-data-dir="$0" --remote-debugging-pipe about:blank 3<&0 4>&1 </dev/null >/dev/null 2>&1'
)


class Chromium:
    def __init__(self) -> None:
        self.profile = tempfile.TemporaryDirectory(ignore_cleanup_errors=True)
        self.process = subprocess.Popen(["sh", "-c", START, self.profile.name], stdin=subprocess.PIPE, stdout=subprocess.PIPE, start_new_session=True)
        self.last_id, self.session = 0, dict[str, str]()
        target = self.call("Target.createTarget", url="about:blank")
        self.session = self.call("Target.attachToTarget", flatten=True, **target)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait()

    def call(self, method: str, **params: object) -> Any:
        requests, responses = self.process.stdin, self.process.stdout
        assert requests and responses
        self.last_id += 1
        requests.write(json.dumps({"id": self.last_id, "method": method, "params": params} | self.session).encode() + b"\0")
        requests.flush()
        while True:
            message = b""
            while (byte := responses.read(1)) not in (b"\0", b""):
                message += byte
            if (response := json.loads(message)).get("id") == self.last_id:
                return response.get("result", {})

    def open(self, url: str) -> None:
        self.call("Page.navigate", url=url)

    def run(self, script: str) -> Any:
        """Returns the value of an expression, or `None` if it throws."""
        return self.call("Runtime.evaluate", expression=script, returnByValue=True).get("result", {}).get("value")

    def text(self) -> str:
        return self.run("document.body.innerText") or ""

    def shows(self, text: str) -> None:
        try:
            until(lambda: text in self.text(), 90, text)
        except TimeoutError as error:
            raise AssertionError(f"{self.run('location.href')} shows:\n{self.text()}") from error

    def fill(self, selector: str, text: str) -> None:
        script = f"(field => (field.value = {json.dumps(text)}, field.dispatchEvent(new Event('change')), true))(document.querySelector({json.dumps(selector)}))"
        until(lambda: self.run(script), 60, selector)

    def click(self, label: str) -> None:
        """Clicks the last button with this label."""
        buttons = "[...document.querySelectorAll('button, input[type=submit]')]"
        until(lambda: self.run(f"({buttons}.findLast(it => (it.value && it.type == 'submit' && !it.textContent ? it.value : it.textContent).trim() == {json.dumps(label)}).click(), true)"), 60, label)
