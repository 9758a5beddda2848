"""Single sign-on to the consoles of two brokers, and `ottla login`, with a provider that the test controls."""

import http.client
import json
import time
from urllib.parse import urlsplit

from tests.support.nodes import until

from .provider import Provider
from .shared import Response, SharedCluster, Shell, request

ORIGIN = "https://console.example"
PROXY = {"Host": "console.example", "X-Forwarded-Proto": "https", "X-Forwarded-For": "192.0.2.7"}
# The console refreshes a token after two thirds of this.
LIFETIME_S = 24


class Browser:
    """Keeps cookies, and sends each request as a TLS proxy would."""

    def __init__(self, cluster: SharedCluster) -> None:
        self.cluster, self.cookies, self.received = cluster, dict[str, str](), ""

    def headers(self) -> dict[str, str]:
        return PROXY | {"Cookie": "; ".join(f"{name}={value}" for name, value in self.cookies.items())}

    def ask(self, node: int, path: str, body: object = None) -> Response:
        response = request(self.cluster.host(node), self.cluster.console_port, path, self.headers(), body)
        for cookie in response.header("set-cookie"):
            assert "HttpOnly" in cookie and ("Secure" in cookie or "Max-Age=0" in cookie), cookie
            name, value = cookie.split(";")[0].split("=", 1)
            self.cookies[name] = value
        self.received += str(response)
        return response

    def visit_provider(self, provider: Provider, user: str) -> str:
        """Starts at the first broker, and returns the path of the callback."""
        provider.user = user
        (location,) = self.ask(0, "/sso/start?return=/topics").header("location")
        (callback,) = request("127.0.0.1", provider.server_port, location.removeprefix(provider.url), {}).header("location")
        return callback.removeprefix(ORIGIN)

    def sign_on(self, provider: Provider, user: str) -> Browser:
        """The second broker takes the callback, and so owns the session."""
        response = self.ask(1, self.visit_provider(provider, user))
        assert response.status == 200 and 'content="0; url=/topics"' in response.text, response
        return self

    def tail(self, node: int, topic: str) -> http.client.HTTPResponse:
        connection = http.client.HTTPConnection(self.cluster.host(node), self.cluster.console_port, timeout=90)
        connection.request("GET", f"/api/topics/{topic}/tail", headers=self.headers())
        response = connection.getresponse()
        assert response.status == 200 and response.readline().startswith(b"data: ")
        return response


def bad_callbacks_fail(cluster: SharedCluster, provider: Provider) -> None:
    browser = Browser(cluster)
    assert json.loads(browser.ask(0, "/api/login").text) == {"password": False, "signOn": f"{ORIGIN}/sso/start"}
    callback = browser.visit_provider(provider, "alice")
    cookies = dict(browser.cookies)
    assert Browser(cluster).ask(1, callback).status == 400 and browser.ask(1, callback + "0").status == 400
    assert browser.ask(1, callback).status == 200 and browser.ask(1, callback).status == 400
    browser.cookies = cookies
    assert "invalid_grant" in browser.ask(1, callback).text and browser.ask(1, "/api/session").status == 401

    callback = browser.visit_provider(provider, "alice")
    provider.grants[urlsplit(callback).query.split("&")[0].removeprefix("code=")]["nonce"] = "other"
    assert "nonce" in browser.ask(1, callback).text
    refused = browser.ask(1, browser.visit_provider(provider, "stranger"))
    assert refused.status == 401 and "audience" in refused.text and "refresh" not in refused.text, refused
    assert f"audience account and issuer {provider.url}, but the listener expects audience kafka" in refused.text, refused

    browser.sign_on(provider, "alice")
    assert browser.ask(0, "/api/topics", {"name": "pay.a", "partitions": 1}).status == 200
    assert "partitions from 1 to 2" in browser.ask(0, "/api/topics", {"name": "pay.b", "partitions": 3}).text
    assert json.loads(browser.ask(0, "/api/teams").text)["you"]["owns"] == ["payments"]
    cookies = dict(browser.cookies)
    browser.ask(0, "/api/logout", {})
    browser.cookies = cookies
    assert [browser.ask(node, "/api/session").status for node in cluster.brokers] == [401, 401]
    assert not any(token in browser.received for token in provider.issued)


def sessions_follow_the_provider(cluster: SharedCluster, provider: Provider) -> None:
    cluster.settle()
    provider.lifetime, started = LIFETIME_S, time.time()
    alice, disabled, leaver, offline = (Browser(cluster).sign_on(provider, user) for user in ("alice", "disabled", "leaver", "offline"))
    expiry = time.time() + LIFETIME_S
    provider.lifetime = 3600
    del provider.claims["disabled"]
    provider.claims["leaver"] = {}
    provider.unavailable_for.add("offline")
    # The first broker borrows these sessions.
    surviving, ending = alice.tail(0, "pay.a"), disabled.tail(0, "pay.a")

    until(lambda: offline.ask(0, "/api/session").status == 401, 90, "the token expires")
    assert time.time() >= int(started) + LIFETIME_S, "an unreachable provider ended a session early"
    ending.read()
    assert disabled.ask(1, "/api/session").status == 401
    until(lambda: time.time() > expiry, 90, "all first tokens have expired")
    assert "pay.a" in alice.ask(0, "/api/topics").text
    assert [(response.status, "pay.a" in response.text) for response in (leaver.ask(node, "/api/topics") for node in cluster.brokers)] == [(200, False)] * 2
    cluster.admin().says("produce pay.a --value later")
    assert any(b"later" in line for line in surviving)
    failures = [line for line in cluster.logs().splitlines() if "failed to refresh" in line]
    assert any("disabled" in line and "invalid_grant" in line for line in failures) and any("503 Service" in line for line in failures), failures


def a_service_has_a_name_and_missing_groups_are_logged(cluster: SharedCluster, provider: Provider) -> None:
    assert cluster.with_token(provider.token("", sub=None, azp="billing", roles=["a"])).says("whoami") == "User:billing\n"
    until(lambda: any("lacks the groups claim" in line and "billing" in line and "roles" in line for line in cluster.logs().splitlines()), 60, "a broker warns")
    nameless = {"Authorization": f"Bearer {provider.token('', sub=None)}"}
    assert request(cluster.host(0), cluster.registry_port, "/subjects", nameless).status == 401
    until(lambda: "no name is in sub, and the token has the claims aud," in cluster.logs(), 60, "a broker lists the claims")


def an_account_cannot_sign_on_as_a_local_user(cluster: SharedCluster, provider: Provider) -> None:
    provider.claims["ANONYMOUS"] = {}
    browser = Browser(cluster)
    refused = browser.ask(1, browser.visit_provider(provider, "ANONYMOUS"))
    assert refused.status == 401 and browser.ask(1, "/api/session").status == 401, refused
    until(lambda: "the name of a local user" in cluster.logs(), 60, "a broker logs the reason")


def the_command_line_logs_in(cluster: SharedCluster, provider: Provider) -> None:
    settings = f"security.protocol=SASL_PLAINTEXT sasl.oauthbearer.issuer.url={provider.url} sasl.oauthbearer.client.id=cli"
    Shell(cluster, []).says(f"profile create work bootstrap.servers={cluster.for_clients} {settings}")
    shell, file = Shell(cluster, ["--profile", "work"]), cluster.dir / "ottla/profiles/work.properties.tokens"

    def make_refresh_due() -> None:
        file.write_text(json.dumps(json.loads(file.read_text()) | {"renew_s": 0}))

    shell.refuses("whoami", "run `ottla login`")
    provider.user, provider.claims["carol"] = "carol", {"groups": ["pay-devs"]}
    assert f"Open {provider.url}/device and enter WDJB-MJHT" in shell.says("login")
    assert file.stat().st_mode & 0o777 == 0o600
    make_refresh_due()
    outputs = [process.communicate()[0] for process in [shell.start("whoami") for _ in range(4)]]
    assert outputs == ["User:carol, groups: pay-devs, owns: payments\n"] * 4 and provider.refreshes.count("carol") == 1, outputs
    make_refresh_due()
    provider.unavailable_for.add("carol")
    shell.says("whoami")
    stored = file.read_text()
    shell.refuses("logout", "failed to revoke")
    assert not file.exists()
    file.write_text(stored)
    provider.unavailable_for.clear()
    del provider.claims["carol"]
    shell.refuses("whoami", "run `ottla login`")
    Shell(cluster, []).says("profile delete work")
    assert not file.exists()


def main() -> None:
    config = {"ottla.console.oidc.client.id": "console", "ottla.console.oidc.redirect.uri": f"{ORIGIN}/sso/callback", "ottla.audit": "log"}
    config["ottla.oauth.fallback.user.claim"] = "azp"
    with Provider() as provider, SharedCluster(2, 0, provider.url, f"{provider.url}/keys", config | {"ottla.console.trusted.proxies": "127.0.0.0/8"}) as cluster:
        groups = {"groups": ["pay-devs", *(f"department-{number}" for number in range(300))]}
        provider.claims = dict.fromkeys(("alice", "disabled", "leaver", "offline"), groups) | {"stranger": {"aud": "account"}}
        cluster.admin().says("tenant create payments --prefix pay. --owner Group:pay-devs --rule partitions=1..2")
        cluster.settle()
        bad_callbacks_fail(cluster, provider)
        sessions_follow_the_provider(cluster, provider)
        an_account_cannot_sign_on_as_a_local_user(cluster, provider)
        the_command_line_logs_in(cluster, provider)
        a_service_has_a_name_and_missing_groups_are_logged(cluster, provider)
        logs = cluster.logs()
        assert provider.reuses == 0 and not any(token in logs for token in provider.issued)


if __name__ == "__main__":
    main()
