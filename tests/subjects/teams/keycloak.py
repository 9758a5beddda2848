"""A team's day with Keycloak, Chromium and Java clients, on three nodes behind a round-robin proxy.

    KEYCLOAK_HOME=/opt/keycloak ~/.cache/ottla/venv/bin/python -m tests.subjects.teams.keycloak

KEYCLOAK_JAVA_HOME selects another Java for Keycloak.
"""

import contextlib
import http.client
import itertools
import json
import os
import signal
import subprocess
import tempfile
import threading
import time
import urllib.request
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any
from urllib.parse import urlencode

from tests.support.nodes import ROOT, kafka_home, until
from tests.support.ports import free_ports

from .chromium import Chromium
from .shared import SharedCluster, Shell

TOKEN_S = 30
MAPPERS = [
    {"name": "audience", "protocolMapper": "oidc-audience-mapper", "config": {"included.custom.audience": "kafka", "access.token.claim": "true"}},
    {"name": "groups", "protocolMapper": "oidc-group-membership-mapper", "config": {"claim.name": "company.groups", "full.path": "false", "access.token.claim": "true"}},
]


class Keycloak:
    def __init__(self, port: int) -> None:
        self.url = f"http://127.0.0.1:{port}"
        self.issuer = f"{self.url}/realms/company"

    def call(self, method: str, path: str, body: object = None) -> Any:
        login = urlencode({"grant_type": "password", "client_id": "admin-cli", "username": "admin", "password": "admin"}).encode()
        token = json.load(urllib.request.urlopen(f"{self.url}/realms/master/protocol/openid-connect/token", login))["access_token"]
        headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
        response = urllib.request.urlopen(urllib.request.Request(f"{self.url}/admin/realms{path}", json.dumps(body).encode(), headers, method=method))
        return json.loads(response.read() or "null")

    def is_up(self) -> bool:
        with contextlib.suppress(OSError):
            return bool(self.call("GET", ""))
        return False

    def create_realm(self, console: str) -> None:
        """Users and groups have their names as ids."""
        mappers = {"protocolMappers": [mapper | {"protocol": "openid-connect"} for mapper in MAPPERS]}
        person = {"enabled": True, "firstName": "A", "lastName": "B", "credentials": [{"type": "password", "value": "secret"}]}
        users = [person | {"id": name, "username": name, "email": f"{name}@example.com", "groups": [group]} for name, group in (("alice", "pay-devs"), ("bob", "analysts"))]
        clients: list[dict[str, object]] = [
            {"clientId": "ottla-console", "secret": "secret", "redirectUris": [f"{console}/sso/callback"], "attributes": {"pkce.code.challenge.method": "S256"}},
            {"clientId": "ottla-cli", "publicClient": True, "redirectUris": ["http://127.0.0.1/callback"], "attributes": {"oauth2.device.authorization.grant.enabled": "true", "oauth2.device.polling.interval": "1"}},
        ]
        for name, group in (("counter", "pay-devs"), ("detector", "analysts")):
            clients.append({"clientId": name, "secret": "secret", "serviceAccountsEnabled": True})
            users.append({"id": name, "username": name, "enabled": True, "serviceAccountClientId": name, "groups": [group]})
        realm = {"realm": "company", "enabled": True, "accessTokenLifespan": TOKEN_S, "revokeRefreshToken": True, "users": users}
        self.call("POST", "", realm | {"groups": [{"id": name, "name": name} for name in ("pay-devs", "analysts")], "clients": [it | mappers for it in clients]})

    def java_settings(self, client: str) -> list[str]:
        return [
            "security.protocol=SASL_PLAINTEXT",
            "sasl.mechanism=OAUTHBEARER",
            "sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required;",
            "sasl.login.callback.handler.class=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler",
            f"sasl.oauthbearer.token.endpoint.url={self.issuer}/protocol/openid-connect/token",
            f"sasl.oauthbearer.client.credentials.client.id={client}",
            "sasl.oauthbearer.client.credentials.client.secret=secret",
            "sasl.login.refresh.window.factor=0.5",
            "sasl.login.refresh.min.period.seconds=0",
            "sasl.login.refresh.buffer.seconds=0",
        ]


@contextlib.contextmanager
def running(command: list[Any], **environment: str) -> Iterator[Path]:
    """Yields the file that has the program's output."""
    with tempfile.NamedTemporaryFile() as log:
        process = subprocess.Popen(command, env=os.environ | environment, stdout=log, stderr=log, start_new_session=True)
        try:
            yield Path(log.name)
        except BaseException:
            print(Path(log.name).read_text()[-3000:])
            raise
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            process.wait()


def start_proxy(port: int, cluster: SharedCluster) -> None:
    """Sends each request to the next broker."""
    brokers = itertools.cycle(cluster.brokers)

    class Relay(BaseHTTPRequestHandler):
        def relay(self) -> None:
            with contextlib.closing(http.client.HTTPConnection(cluster.host(next(brokers)), cluster.console_port)) as connection, contextlib.suppress(OSError, http.client.IncompleteRead):
                body = self.rfile.read(int(self.headers.get("content-length", 0)))
                connection.request(self.command, self.path, body, dict(self.headers) | {"X-Forwarded-For": self.client_address[0]})
                response = connection.getresponse()
                self.send_response_only(response.status)
                for name, value in response.getheaders():
                    if name.lower() != "transfer-encoding":
                        self.send_header(name, value)
                self.end_headers()
                while chunk := response.read1():
                    self.wfile.write(chunk)

        do_GET = do_POST = relay

    threading.Thread(target=ThreadingHTTPServer(("127.0.0.1", port), Relay).serve_forever, daemon=True).start()


def enter_password(browser: Chromium, user: str) -> None:
    browser.fill("#username", user)
    browser.fill("#password", "secret")
    browser.click("Sign In")


def a_member_uses_the_console(browser: Chromium, console: str) -> None:
    browser.open(f"{console}/topics")
    browser.click("Sign in with your company account")
    enter_password(browser, "alice")
    for partitions, expected in (("49", "tenant payments allows partitions from 1 to 48, not 49"), ("2", "Produce")):
        browser.fill("details input[required]", "pay.orders")
        browser.fill("details input[type=number]", partitions)
        browser.click("Create")
        browser.shows(expected)
    browser.open(f"{console}/acls")
    browser.fill("#principal", "Role:fraud")
    browser.run("document.querySelector('#principal').closest('details').open = true")
    browser.fill("#what", "one")
    browser.fill("#name", "pay.orders")
    browser.run("[...document.querySelectorAll('select')].find(it => [...it.options].some(option => option.value == 'describe')).value = 'read'")
    browser.click("Create")
    browser.shows("Created: 1 ACL for Role:fraud")
    browser.open(f"{console}/teams")
    browser.shows("retention.ms=1h..30d")
    print("ok: signed in, created a topic, was refused one, and shared it", flush=True)


def log_in(cluster: SharedCluster, keycloak: Keycloak, user: str) -> Shell:
    settings = f"-X security.protocol=SASL_PLAINTEXT -X sasl.oauthbearer.issuer.url={keycloak.issuer} -X sasl.oauthbearer.client.id=ottla-cli"
    Shell(cluster, []).says(f"profile create {user} -b {cluster.for_clients} {settings}")
    shell = Shell(cluster, ["--profile", user])
    with shell.start("login") as login, Chromium() as browser:
        assert login.stderr
        words = login.stderr.readline().split()
        assert words[0] == "Open", words
        browser.open(words[1])
        browser.fill("[name=device_user_code]", words[4])
        browser.click("Submit")
        enter_password(browser, user)
        browser.click("Yes")
        assert login.wait(60) == 0, login.stderr.read()
    print("ok: ottla login;", shell.says("whoami"), end="", flush=True)
    return shell


def code_flow_and_logout(cluster: SharedCluster, shell: Shell) -> None:
    with shell.start("login -X sasl.oauthbearer.redirect.uri=http://127.0.0.1:0/callback") as login, Chromium() as browser:
        assert login.stderr
        browser.open(login.stderr.readline().split()[1])
        enter_password(browser, "bob")
        browser.shows("You can close this page")
        assert login.wait(60) == 0, login.stderr.read()
    assert cluster.with_token(shell.says("login --print-token")).says("whoami").startswith("User:bob, groups: analysts")
    file = cluster.dir / "ottla/profiles/bob.properties.tokens"
    copy = json.loads(file.read_text()) | {"renew_s": 0}
    assert "refresh token is revoked" in shell.says("logout")
    file.write_text(json.dumps(copy))
    shell.refuses("login --print-token", "invalid_grant")
    print("ok: ottla login on loopback; a copy of the refresh token was refused after ottla logout", flush=True)


def java_clients(cluster: SharedCluster, keycloak: Keycloak, owner: Shell) -> None:
    """An exactly-once Streams application of the tenant, and a consumer of another team that loses its role, and then its group."""
    admin, allowed = cluster.admin(), f"-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls={keycloak.issuer}/protocol/openid-connect/token"
    owner.says("topic create pay.lines pay.counts -n 1")
    owner.says("acl create --principal Role:fraud --operation Read --resource topic:pay.counts --resource group:pay.shared-*")
    streams = ["java", allowed, "-cp", kafka_home() / "lib/*", ROOT / "tests/subjects/clients/members/WordCount.java", "memory", cluster.for_clients, "pay.counter"]
    streams += ["pay.lines", "pay.counts", cluster.dir / "state", "exactly_once_v2", "consumer.session.timeout.ms=10000", *keycloak.java_settings("counter")]
    (properties := cluster.dir / "detector.properties").write_text("\n".join(keycloak.java_settings("detector")))
    consumer = [kafka_home() / "bin/kafka-console-consumer.sh", "--bootstrap-server", cluster.for_clients, "--command-config", properties, "--topic", "pay.counts"]
    consumer += ["--from-beginning", "--isolation-level", "read_committed"]
    with running(streams):
        owner.says("produce pay.lines --value word")
        for what in ("role", "group"):
            with running([*consumer, "--group", f"pay.shared-{what}"], KAFKA_OPTS=allowed) as output:
                until(lambda: "1" in output.read_text().splitlines(), 120, "the count arrives")
                since = time.time()
                if what == "role":
                    admin.says("role remove fraud Group:analysts")
                else:
                    keycloak.call("DELETE", "/company/users/detector/groups/analysts")
                until(lambda: "TopicAuthorizationException" in output.read_text(), TOKEN_S + 5, "the consumer is denied")
                print(f"ok: a Java consumer read the output of Streams, and was denied {time.time() - since:.1f} s after it lost its {what}", flush=True)
            admin.says("role add fraud Group:analysts")


def main() -> None:
    keycloak_port, proxy_port = free_ports(2)
    keycloak, console = Keycloak(keycloak_port), f"http://localhost:{proxy_port}"
    start = [Path(os.environ["KEYCLOAK_HOME"]) / "bin/kc.sh", "start-dev", "--db=dev-mem", "--http-host=127.0.0.1", f"--http-port={keycloak_port}"]
    config = {
        "sasl.oauthbearer.sub.claim.name": "preferred_username",
        "ottla.oauth.groups.claim": "company.groups",
        "ottla.console.oidc.client.id": "ottla-console",
        "ottla.console.oidc.client.secret": "secret",
        "ottla.console.oidc.redirect.uri": f"{console}/sso/callback",
        "ottla.console.trusted.proxies": "127.0.0.0/8",
    }
    with running(start, KC_BOOTSTRAP_ADMIN_USERNAME="admin", KC_BOOTSTRAP_ADMIN_PASSWORD="admin", JAVA_HOME=os.environ.get("KEYCLOAK_JAVA_HOME", "")):
        until(keycloak.is_up, 300, "Keycloak runs")
        keycloak.create_realm(console)
        with SharedCluster(3, 0, keycloak.issuer, f"{keycloak.issuer}/protocol/openid-connect/certs", config) as cluster, Chromium() as browser:
            start_proxy(proxy_port, cluster)
            admin = cluster.admin()
            admin.says("role add payments Group:pay-devs")
            admin.says("role add fraud Group:analysts")
            rules = "--rule partitions=1..48 --rule partitions.total=500 --rule retention.ms=1h..30d --rule except=.*-(changelog|repartition)"
            admin.says(f"tenant create payments --prefix pay. --owner Role:payments {rules}")
            a_member_uses_the_console(browser, console)
            browser.run("window.tail = new EventSource('/api/topics/pay.orders/tail'); window.seen = ''; tail.onmessage = event => seen += event.data; tail.onerror = () => seen += 'ENDED'")
            tail_started = time.time()

            alice, bob = log_in(cluster, keycloak, "alice"), log_in(cluster, keycloak, "bob")
            java_clients(cluster, keycloak, alice)
            until(lambda: time.time() > tail_started + 3 * TOKEN_S, 4 * TOKEN_S, "three tokens have expired")
            alice.says("produce pay.orders --value shared")
            assert bob.says("consume pay.orders") == "shared\n"
            until(lambda: "shared" in browser.run("seen"), 30, "the tail has the record")
            assert "ENDED" not in browser.run("seen")
            print(f"ok: a live tail lasted {time.time() - tail_started:.0f} s", flush=True)

            keycloak.call("DELETE", "/company/users/alice/groups/pay-devs")
            time.sleep(TOKEN_S)
            alice.refuses("consume pay.orders", "TOPIC_AUTHORIZATION_FAILED")
            assert "ENDED" not in browser.run("seen")
            browser.run("fetch('/api/topics').then(response => response.text()).then(text => window.listed = text)")
            assert "pay.orders" not in until(lambda: browser.run("window.listed"), 30, "the topics are listed")
            keycloak.call("PUT", "/company/users/alice", {"enabled": False})
            until(lambda: "ENDED" in browser.run("seen"), TOKEN_S + 15, "the tail ends")
            browser.open(f"{console}/topics")
            browser.shows("Sign in with your company account")
            print("ok: lost access with the group, and the session with the account", flush=True)
            assert "failed to refresh a console user's token" in cluster.logs()
            code_flow_and_logout(cluster, bob)


if __name__ == "__main__":
    main()
