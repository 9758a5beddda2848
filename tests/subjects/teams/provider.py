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
from urllib.parse import parse_qsl, unquote, urlencode, urlsplit

Json = dict[str, Any]
Reply = tuple[int, Json | None]


def encode(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def openssl(*arguments: str, text: bytes = b"") -> bytes:
    return subprocess.run(["openssl", *arguments], input=text, capture_output=True, check=True).stdout


class Provider(ThreadingHTTPServer):
    daemon_threads = True
    narrows_scope = True
    """Whether it grants less than the requested scope, and so refuses a refresh that names all of it."""
    issuer_path = ""
    endpoints: tuple[str, ...] = ("authorization", "token", "device_authorization", "revocation")

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.issuer = self.url + self.issuer_path
        self.directory = tempfile.TemporaryDirectory()
        self.key = f"{self.directory.name}/key.pem"
        openssl("genrsa", "-out", self.key, "2048")
        self.user = ""
        """The user who signs in next."""
        self.claims: dict[str, Json] = {}
        """Further claims of each user's access tokens. A user who is not listed is disabled."""
        self.unavailable_for: set[str] = set()
        self.client_secrets: dict[str, str] = {}
        """The secret of a client that is not listed is not checked."""
        self.lifetime = 3600
        self.grants: dict[str, Json] = {}
        self.issued: list[str] = []
        self.refreshes: list[str] = []
        self.reuses = 0
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def token(self, user: str, **claims: object) -> str:
        claims = {"iss": self.issuer, "aud": "kafka", "sub": user, "exp": int(time.time()) + self.lifetime, "jti": secrets.token_hex(4)} | claims
        signed = ".".join(encode(json.dumps(part).encode()) for part in ({"alg": "RS256", "kid": "one"}, claims))
        self.issued.append(token := f"{signed}.{encode(openssl('dgst', '-sha256', '-sign', self.key, text=signed.encode()))}")
        return token

    def grant(self, request: Json) -> str:
        self.issued.append(code := secrets.token_hex(16))
        self.grants[code] = {"user": self.user} | request
        return code

    def authorize(self, query: Json) -> Json:
        """Returns the parameters of the redirect."""
        return {"code": self.grant(query)}

    def post(self, path: str, form: Json, basic: Json) -> Reply:
        """`basic` has the client's id and secret from the Authorization header."""
        form = form | basic
        secret = form.get("client_secret")
        if self.client_secrets.get(form["client_id"], secret) != secret:
            return 401, {"error": "invalid_client", "error_description": f"{secret} is wrong"}
        if path == "/revocation":
            if self.grants[form["token"]]["user"] in self.unavailable_for:
                return 503, {}
            del self.grants[form["token"]]
            return 200, None
        return self.redeem(form) if path == "/token" else (200, self.begin_device_flow(form))

    def begin_device_flow(self, form: Json) -> Json:
        return {"device_code": self.grant(form), "user_code": "WDJB-MJHT", "verification_uri": f"{self.url}/device", "interval": 1}

    def access_token(self, grant: Json) -> str:
        return self.token(grant["user"], **self.claims[grant["user"]])

    def identity_claims(self, grant: Json) -> Json:
        return {}

    def may_refresh(self, grant: Json) -> bool:
        return True

    def redeem(self, form: Json) -> Reply:
        is_refresh = form["grant_type"] == "refresh_token"
        code = form.get("code") or form.get("device_code") or form["refresh_token"]
        if self.grants.get(code, {}).get("user") in self.unavailable_for:
            return 503, {}
        if is_refresh and "scope" in form and self.narrows_scope:
            return 400, {"error": "invalid_scope"}
        grant = self.grants.pop(code, None)
        self.reuses += grant is None and is_refresh
        challenge = encode(hashlib.sha256(form.get("code_verifier", "").encode()).digest())
        is_proven = grant and (is_refresh or (challenge, form.get("redirect_uri")) == (grant["code_challenge"], grant.get("redirect_uri")))
        if not grant or grant["user"] not in self.claims or not is_proven:
            return 400, {"error": "invalid_grant", "error_description": f"{code} is not valid"}
        user = grant["user"]
        self.refreshes += [user] * is_refresh
        identity = self.token(user, aud=form["client_id"], nonce=grant.get("nonce"), **self.identity_claims(grant))
        refresh = {"refresh_token": self.grant(grant)} if self.may_refresh(grant) else {}
        return 200, {"access_token": self.access_token(grant), "id_token": identity} | refresh


class Handler(BaseHTTPRequestHandler):
    server: Provider

    def respond(self, status: int, body: Json | None, location: str = "") -> None:
        self.send_response(status)
        if location:
            self.send_header("Location", location)
        self.end_headers()
        self.wfile.write(b"" if body is None else json.dumps(body).encode())

    def do_GET(self) -> None:
        url, address = self.server.url, urlsplit(self.path)
        if address.path == "/keys":
            modulus = openssl("rsa", "-in", self.server.key, "-noout", "-modulus").decode().strip().split("=")[1]
            self.respond(200, {"keys": [{"kty": "RSA", "kid": "one", "alg": "RS256", "e": "AQAB", "n": encode(bytes.fromhex(modulus))}]})
        elif address.path == "/authorization":
            query = dict(parse_qsl(address.query))
            self.respond(302, {}, f"{query['redirect_uri']}?{urlencode(self.server.authorize(query) | {'state': query['state']})}")
        else:
            self.respond(200, {"issuer": self.server.issuer} | {f"{name}_endpoint": f"{url}/{name}" for name in self.server.endpoints})

    def do_POST(self) -> None:
        form = dict(parse_qsl(self.rfile.read(int(self.headers["Content-Length"])).decode()))
        pair = base64.b64decode(self.headers.get("Authorization", "").removeprefix("Basic ")).decode()
        basic = dict(zip(("client_id", "client_secret"), map(unquote, pair.split(":")), strict=True)) if pair else {}
        self.respond(*self.server.post(self.path, form, basic))

    def log_message(self, format: str, *args: object) -> None:
        pass
