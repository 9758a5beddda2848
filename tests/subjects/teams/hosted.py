"""Signs in to the console and the command line at a mock of each hosted provider, refreshes a token, and logs out."""

import contextlib
import json
import socket
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from urllib.parse import parse_qsl, urlsplit

from tests.support.nodes import ROOT, until
from tests.support.ports import free_port

from .hosted_mocks import Auth0, Cognito, Entra, Google, Hosted, Okta
from .shared import SharedCluster, Shell, request
from .sign_on import ORIGIN, Browser

SECRET = "open/sesame+1"


def cluster_for(provider: Hosted) -> SharedCluster:
    settings = provider.settings
    config = {
        "sasl.oauthbearer.expected.audience": settings.audience,
        "sasl.oauthbearer.sub.claim.name": settings.user_claim,
        "ottla.oauth.groups.claim": settings.groups_claim,
        "ottla.console.oidc.client.id": "console",
        "ottla.console.oidc.client.secret": SECRET,
        "ottla.console.oidc.redirect.uri": f"{ORIGIN}/sso/callback",
        "ottla.console.oidc.scope": settings.scope,
        "ottla.console.oidc.parameters": settings.parameters,
        "ottla.console.oidc.token": settings.token,
        "ottla.console.trusted.proxies": "127.0.0.0/8",
    }
    return SharedCluster(1, 0, provider.issuer, f"{provider.url}/keys", config)


def shell_for(cluster: SharedCluster, provider: Hosted, more: dict[str, str]) -> Shell:
    oauth = {"issuer.url": provider.issuer, "client.id": "cli", "client.secret": provider.client_secrets.get("cli", "")}
    oauth |= {"redirect.uri": provider.redirect_uri, "login.file": str(cluster.dir / "tokens")} | more
    return Shell(cluster, ["-b", cluster.for_clients, "-Xsecurity.protocol=SASL_PLAINTEXT", *(f"-Xsasl.oauthbearer.{key}={value}" for key, value in oauth.items())])


def log_in(shell: Shell) -> str:
    """Acts as the browser if the command asks for one, and returns the command's output."""
    with shell.start("login") as login, contextlib.ExitStack() as stack:
        stack.callback(login.kill)
        assert login.stdout and login.stderr
        first = login.stderr.readline()
        if "in a browser" in first:
            url = first.split()[1]
            port = urlsplit(dict(parse_qsl(urlsplit(url).query))["redirect_uri"]).port or 0
            # Neither a spare connection nor the tab of an earlier attempt ends the sign-in.
            stack.enter_context(socket.create_connection(("127.0.0.1", port)))
            assert request("127.0.0.1", port, "/callback?state=earlier&code=a", {}).status == 400
            assert b"close this page" in urllib.request.urlopen(url, timeout=60).read()
        login.wait(120)
        return first + login.stderr.read() + login.stdout.read()


def the_console_signs_in(cluster: SharedCluster, provider: Hosted) -> None:
    browser = Browser(cluster)
    provider.client_secrets["console"] = "rotated"
    assert browser.ask(0, browser.visit_provider(provider, "alice")).status == 401
    until(lambda: "check ottla.console.oidc.client.id and ottla.console.oidc.client.secret" in cluster.logs(), 60, "the rejected secret is logged")
    provider.client_secrets["console"] = SECRET
    provider.grants.clear()
    response = browser.ask(0, browser.visit_provider(provider, "alice"))
    assert response.status == 200, response
    assert provider.grants, "the console has no refresh token"
    assert "alice" in browser.ask(0, "/api/session").text and "sesame" not in browser.received


def the_command_line_signs_in_and_out(cluster: SharedCluster, provider: Hosted) -> None:
    settings, file = provider.settings, cluster.dir / "tokens"
    if provider.default_refusal:
        assert provider.default_refusal in (output := log_in(shell_for(cluster, provider, {}))), output
    shell = shell_for(cluster, provider, {"scope": settings.scope, "parameters": settings.parameters, "token.type": settings.token})
    assert "logged in" in (output := log_in(shell)), output
    file.write_text(json.dumps(json.loads(file.read_text()) | {"renew_s": 0}))
    token = shell.says("login --print-token --quiet")
    assert provider.refreshes == ["alice"]
    assert cluster.with_token(token).says("whoami") == ("User:alice, groups: pay-devs\n" if settings.groups_claim else "User:alice\n")

    shell.says("logout --dry-run")
    refresh_token = json.loads(file.read_text())["refresh_token"]
    is_revoked = "refresh token is revoked" in shell.says("logout")
    assert is_revoked == ("revocation" in provider.endpoints) == (refresh_token not in provider.grants) and not file.exists()
    shell.refuses("login --print-token", "you are not logged in")
    assert "not logged in" in shell.says("logout")


def peculiarities_are_handled(cluster: SharedCluster, provider: Hosted) -> None:
    match provider:
        case Okta():
            shell_for(cluster, provider, {"client.id": "unknown"}).refuses("login", "invalid_client: no such client")
            output = log_in(shell_for(cluster, provider, {"redirect.uri": "http://127.0.0.1:0/callback"}))
            assert "in a browser" in output and "logged in" in output, output
        case Entra():
            values = f"{provider.default_refusal}, but the listener expects audience API_ID and issuer {provider.issuer}"
            until(lambda: values in cluster.logs(), 60, "both audiences and issuers are logged")
            assert "its audience is not" in cluster.logs()
        case Auth0():
            service = {"token.endpoint.url": f"{provider.url}/token", "client.id": "billing", "client.secret": SECRET, "parameters": "audience=kafka"}
            assert "User:billing@clients" in shell_for(cluster, provider, service).says("whoami")
        case Cognito():
            assert "redirect_mismatch" in log_in(shell_for(cluster, provider, {"redirect.uri": ""}))
            shell_for(cluster, provider, {"redirect.uri": provider.url}).refuses("login", "free the port")


def check(cluster: SharedCluster, provider: Hosted) -> None:
    name, settings = type(provider).__name__, provider.settings
    (row,) = (line for line in (ROOT / "docs/authentication.md").read_text().splitlines() if line.startswith(f"| {name}"))
    assert all(f"`{value}`" in row for value in (settings.scope, settings.parameters, settings.user_claim, settings.groups_claim) if value), row
    provider.claims["alice"] = {}
    if settings.cli_has_secret:
        provider.client_secrets["cli"] = SECRET
    if "device_authorization" not in provider.endpoints:
        provider.redirect_uri = f"http://localhost:{free_port()}/callback"
    the_console_signs_in(cluster, provider)
    the_command_line_signs_in_and_out(cluster, provider)
    peculiarities_are_handled(cluster, provider)
    logs = cluster.logs()
    assert not any(text in logs for text in ["sesame", "lacks the groups claim", *provider.issued])
    print("ok:", name, flush=True)


def main() -> None:
    # In parallel, because the device flow mostly waits.
    with contextlib.ExitStack() as stack, ThreadPoolExecutor(5) as pool:
        providers = (stack.enter_context(mock()) for mock in (Auth0, Google, Okta, Entra, Cognito))
        for result in [pool.submit(check, stack.enter_context(cluster_for(provider)), provider) for provider in providers]:
            result.result()


if __name__ == "__main__":
    main()
