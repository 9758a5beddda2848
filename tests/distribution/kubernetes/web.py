"""HTTP requests to the console, the schema registry and the metrics listener."""

import json
import ssl
import urllib.error
import urllib.request

from tests.distribution.kubernetes.support import TIMEOUT_SECONDS, Json


class Browser:
    """Keeps cookies, and trusts one certificate authority."""

    def __init__(self, authority_pem: str | None = None) -> None:
        tls = urllib.request.HTTPSHandler(context=ssl.create_default_context(cadata=authority_pem))
        self._opener = urllib.request.build_opener(tls, urllib.request.HTTPCookieProcessor())

    def fetch(self, url: str, body: Json | None = None, headers: dict[str, str] | None = None) -> tuple[int, str]:
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(url, data, {"Content-Type": "application/json", "X-Ottla-Console": "1"} | (headers or {}))
        try:
            with self._opener.open(request, timeout=TIMEOUT_SECONDS) as response:
                return response.status, response.read().decode()
        except urllib.error.HTTPError as error:
            return error.code, error.read().decode()

    def get(self, url: str) -> str:
        status, text = self.fetch(url)
        assert status == 200, f"{url}: {status} {text}"
        return text
