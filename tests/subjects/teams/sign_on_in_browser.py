"""Single sign-on in Chromium, with a provider on another site."""

from .chromium import Chromium
from .provider import Provider
from .shared import SharedCluster

SIGN_IN = "Sign in with your company account"
# The console refreshes a token after two thirds of this.
LIFETIME_S = 9


def main() -> None:
    with Provider() as provider:
        cluster = SharedCluster(1, 0, provider.url, f"{provider.url}/keys")
        console = f"http://localhost:{cluster.console_port}"
        cluster.config |= {"ottla.console.oidc.client.id": "console", "ottla.console.oidc.redirect.uri": f"{console}/sso/callback"}
        with cluster, Chromium() as browser:
            admin = cluster.admin()
            for line in ("tenant create payments --prefix pay. --owner Group:pay-devs", "topic create pay.orders", "topic create salaries", "produce pay.orders --value refund"):
                admin.says(line)
            provider.user, provider.claims["alice"], provider.lifetime = "alice", {"groups": ["pay-devs"]}, LIFETIME_S

            # The sign-on returns to the page that was asked for, with its query.
            browser.open(f"{console}/topics/pay.orders/messages?text=refund")
            browser.click(SIGN_IN)
            browser.shows("1 match.")
            browser.shows("alice")
            browser.open(f"{console}/topics")
            browser.shows("pay.orders")
            assert "salaries" not in browser.text()

            browser.click("Log out")
            browser.click(SIGN_IN)
            browser.shows("alice")
            del provider.claims["alice"]
            browser.shows("Your session has ended")
            browser.shows(SIGN_IN)


if __name__ == "__main__":
    main()
