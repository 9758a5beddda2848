"""A strict OpenID Connect provider on loopback. It requires PKCE, takes each code once, and rotates refresh tokens."""

import base64
import hashlib
import json
import secrets
import subprocess
import tempfile
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any
from urllib.parse import parse_qsl, urlencode, urlsplit

Json = dict[str, Any]


def encode(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def openssl(*arguments: str, text: bytes = b"") -> bytes:
    return subprocess.run(["openssl", *arguments], input=text, capture_output=True, check=True).stdout


class Provider(ThreadingHTTPServer):
    daemon_threads = True

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.directory = tempfile.TemporaryDirectory()
        self.key = f"{self.directory.name}/key.pem"
        openssl("genrsa", "-out", self.key, "2048")
        self.user = ""
        """The user who signs in next."""
        self.claims: dict[str, Json] = {}
        """Further claims of each user's access tokens. A user who is not listed is disabled."""
        self.unavailable_for: set[str] = set()
        self.lifetime = 3600
        self.grants: dict[str, Json] = {}
        self.issued: list[str] = []
        self.refreshes: list[str] = []
        self.reuses = 0
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def token(self, user: str, **claims: object) -> str:
        claims = {"iss": self.url, "aud": "kafka", "sub": user, "exp": int(time.time()) + self.lifetime, "jti": secrets.token_hex(4)} | claims
        signed = ".".join(encode(json.dumps(part).encode()) for part in ({"alg": "RS256", "kid": "one"}, claims))
        self.issued.append(token := f"{signed}.{encode(openssl('dgst', '-sha256', '-sign', self.key, text=signed.encode()))}")
        return token

    def grant(self, request: Json) -> str:
        self.issued.append(code := secrets.token_hex(16))
        self.grants[code] = {"user": self.user} | request
        return code

    def redeem(self, form: Json) -> tuple[int, Json]:
        is_refresh = form["grant_type"] == "refresh_token"
        code = form.get("code") or form.get("device_code") or form["refresh_token"]
        if self.grants.get(code, {}).get("user") in self.unavailable_for:
            return 503, {}
        grant = self.grants.pop(code, None)
        self.reuses += grant is None and is_refresh
        challenge = encode(hashlib.sha256(form.get("code_verifier", "").encode()).digest())
        if not grant or grant["user"] not in self.claims or not (is_refresh or challenge == grant["code_challenge"]):
            return 400, {"error": "invalid_grant", "error_description": f"{code} is not valid"}
        user = grant["user"]
        self.refreshes += [user] * is_refresh
        identity = self.token(user, aud=form["client_id"], nonce=grant.get("nonce"))
        return 200, {"access_token": self.token(user, **self.claims[user]), "id_token": identity, "refresh_token": self.grant({"user": user})}


class Handler(BaseHTTPRequestHandler):
    server: Provider

    def respond(self, status: int, body: Json, location: str = "") -> None:
        self.send_response(status)
        if location:
            self.send_header("Location", location)
        self.end_headers()
        self.wfile.write(json.dumps(body).encode())

    def do_GET(self) -> None:
        url, address = self.server.url, urlsplit(self.path)
        if address.path == "/keys":
            modulus = openssl("rsa", "-in", self.server.key, "-noout", "-modulus").decode().strip().split("=")[1]
            self.respond(200, {"keys": [{"kty": "RSA", "kid": "one", "alg": "RS256", "e": "AQAB", "n": encode(bytes.fromhex(modulus))}]})
        elif address.path == "/authorization":
            query = dict(parse_qsl(address.query))
            self.respond(302, {}, f"{query['redirect_uri']}?{urlencode({'code': self.server.grant(query), 'state': query['state']})}")
        else:
            self.respond(200, {"issuer": url} | {f"{name}_endpoint": f"{url}/{name}" for name in ("authorization", "token", "device_authorization")})

    def do_POST(self) -> None:
        form = dict(parse_qsl(self.rfile.read(int(self.headers["Content-Length"])).decode()))
        if self.path == "/token":
            self.respond(*self.server.redeem(form))
        else:
            self.respond(200, {"device_code": self.server.grant(form), "user_code": "WDJB-MJHT", "verification_uri": f"{self.server.url}/device", "interval": 1})

    def log_message(self, format: str, *args: object) -> None:
        pass
