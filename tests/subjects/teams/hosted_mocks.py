"""Mocks of hosted identity providers, each with the settings of its row in docs/authentication.md.

They follow the providers' documentation and their users' reports, and have not been compared with the services.
"""

import time
from dataclasses import dataclass

from .provider import Json, Provider, Reply

GROUPS = ["pay-devs"]


@dataclass(frozen=True)
class Settings:
    audience: str
    groups_claim: str
    scope: str
    user_claim: str = "sub"
    parameters: str = ""
    token: str = "access"
    cli_has_secret: bool = False


class Hosted(Provider):
    settings: Settings
    narrows_scope = False
    default_refusal = ""
    """Part of the error of `ottla login` without the scope, parameters and token type."""
    redirect_uri = ""
    """The command line's registered URI, if it needs one."""

    def may_refresh(self, grant: Json) -> bool:
        return "offline_access" in grant["scope"].split()


class Okta(Hosted):
    """Refuses a request that names the client twice."""

    issuer_path = "/oauth2/default"
    settings = Settings("api://default", "groups", "openid offline_access", cli_has_secret=True)

    def post(self, path: str, form: Json, basic: Json) -> Reply:
        if basic and "client_id" in form:
            return 401, {"error": "invalid_request", "error_description": "more than one set of client credentials"}
        if (form | basic)["client_id"] not in self.client_secrets:
            return 400, {"errorCode": "invalid_client", "errorSummary": "no such client"}
        return super().post(path, form, basic)

    def access_token(self, grant: Json) -> str:
        return self.token(grant["user"], aud="api://default", groups=GROUPS)


class Entra(Hosted):
    """Issues a token for Microsoft Graph unless the scope names another API, needs that scope for a refresh too, and has no revocation endpoint."""

    issuer_path = "/TENANT/v2.0"
    endpoints = ("authorization", "token", "device_authorization")
    settings = Settings("API_ID", "roles", "openid profile offline_access api://API_ID/kafka", user_claim="oid")
    default_refusal = "the token has audience graph and issuer https://sts.example/TENANT/"

    def redeem(self, form: Json) -> Reply:
        if (grant := self.grants.get(form.get("refresh_token", ""))) and form.get("scope") != grant["scope"]:
            return 400, {"error": "invalid_request", "error_description": "AADSTS90009"}
        return super().redeem(form)

    def access_token(self, grant: Json) -> str:
        if "api://API_ID/kafka" not in grant["scope"].split():
            return self.token("pairwise", aud="graph", iss="https://sts.example/TENANT/")
        return self.token("pairwise", aud="API_ID", roles=GROUPS, oid=grant["user"] if "profile" in grant["scope"] else None)


class Auth0(Hosted):
    """Issues a JWT only for an `audience`, and sends `slow_down` with status 429."""

    issuer_path = "/"
    settings = Settings("kafka", "https://example.com/groups", "openid offline_access", parameters="audience=kafka")
    default_refusal = "the token is not a signed JWT"
    slowed_at = 0.0

    def redeem(self, form: Json) -> Reply:
        if form["grant_type"] == "client_credentials":
            return 200, {"access_token": self.access_token(form | {"user": f"{form['client_id']}@clients"})}
        if "device_code" in form and not self.slowed_at:
            self.slowed_at = time.monotonic()
            return 429, {"error": "slow_down"}
        if "device_code" in form and time.monotonic() < self.slowed_at + 5:
            return 403, {"error": "access_denied", "error_description": "slow_down was ignored"}
        return super().redeem(form)

    def access_token(self, grant: Json) -> str:
        if "audience" not in grant:
            return "opaque"
        return self.token(grant["user"], aud=[grant["audience"], f"{self.issuer}userinfo"], **{"https://example.com/groups": GROUPS})


class Google(Hosted):
    """Has opaque access tokens and no groups. A web client gets a refresh token only with a new consent to offline access."""

    settings = Settings("console,cli", "", "openid email", "email", "access_type=offline,prompt=consent", "id", cli_has_secret=True)
    default_refusal = "the token is not a signed JWT"
    was_polled = False

    def post(self, path: str, form: Json, basic: Json) -> Reply:
        if path == "/device_authorization" and "client_id" not in form:
            return 400, {"error": "invalid_request"}
        if "device_code" in form and not self.was_polled:
            self.was_polled = True
            return 428, {"error": "authorization_pending"}
        return super().post(path, form, basic)

    def begin_device_flow(self, form: Json) -> Json:
        return {name.replace("_uri", "_url"): value for name, value in super().begin_device_flow(form).items()}

    def access_token(self, grant: Json) -> str:
        return "ya29.opaque"

    def identity_claims(self, grant: Json) -> Json:
        return {"sub": "1076", "email": grant["user"] if "email" in grant["scope"] else None}

    def may_refresh(self, grant: Json) -> bool:
        return "redirect_uri" not in grant or (grant.get("access_type"), grant.get("prompt")) == ("offline", "consent")


class Cognito(Hosted):
    """Has no device flow, compares a redirect URI with its port, and issues access tokens without an audience."""

    issuer_path = "/POOL"
    endpoints = ("authorization", "token", "revocation")
    settings = Settings("console,cli", "cognito:groups", "openid", user_claim="cognito:username", token="id")
    default_refusal = "the token has audience (none)"

    def authorize(self, query: Json) -> Json:
        if query["client_id"] == "cli" and query["redirect_uri"] != self.redirect_uri:
            return {"error": "redirect_mismatch"}
        return super().authorize(query)

    def access_token(self, grant: Json) -> str:
        return self.token("uuid", aud=None, username=grant["user"])

    def identity_claims(self, grant: Json) -> Json:
        return {"sub": "uuid", "cognito:username": grant["user"], "cognito:groups": GROUPS}

    def may_refresh(self, grant: Json) -> bool:
        return True
