"""Does with the chart's ServiceMonitor and PrometheusRule what the Prometheus Operator would."""

import base64
import json

from tests.distribution.kubernetes.release import NAME, Release
from tests.distribution.kubernetes.support import run
from tests.distribution.kubernetes.web import Browser

GROUP = "monitoring.coreos.com"


def define_resources(release: Release) -> None:
    """Defines both kinds without a schema, so the API server does not validate their fields."""
    for kind in ("ServiceMonitor", "PrometheusRule"):
        plural = f"{kind.lower()}s"
        schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
        versions = [{"name": "v1", "served": True, "storage": True, "schema": schema}]
        spec = {"group": GROUP, "scope": "Namespaced", "names": {"kind": kind, "plural": plural}, "versions": versions}
        definition = {"metadata": {"name": f"{plural}.{GROUP}"}, "spec": spec}
        release.objects.api.try_call("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", definition)
        release.kubectl("wait", "--for=condition=Established", f"crd/{plural}.{GROUP}")


def check(release: Release) -> None:
    """Checks that the monitor scrapes every node exactly once, that only its token gets names, and that Prometheus accepts the rules."""
    monitor = release.get("servicemonitor", NAME)["spec"]
    (scrape,) = monitor["endpoints"]
    selector = ",".join(f"{key}={value}" for key, value in monitor["selector"]["matchLabels"].items())
    credentials = scrape["authorization"]["credentials"]
    token = base64.b64decode(release.get("secret", credentials["name"])["data"][credentials["key"]]).decode()
    scraped = []
    has_names = False
    for service in json.loads(release.kubectl("get", "services", f"--selector={selector}", "--output=json"))["items"]:
        for piece in release.objects.slices_of(service):
            for port in (port["port"] for port in piece["ports"] if port["name"] == scrape["port"]):
                for endpoint in piece["endpoints"]:
                    url = f"{scrape.get('scheme', 'http')}://{endpoint['addresses'][0]}:{port}{scrape.get('path', '/metrics')}"
                    anonymous = Browser().get(url)
                    assert "process_resident_memory_bytes" in anonymous and 'topic="' not in anonymous
                    _, text = Browser().fetch(url, headers={"Authorization": f"Bearer {token}"})
                    assert "\nottla_scrape_names_withheld 0\n" in text
                    has_names |= 'topic="' in text
                    scraped.append(endpoint["targetRef"]["name"])
    assert sorted(scraped) == sorted(release.nodes()), scraped
    assert has_names

    rules = release.directory / "rules.json"
    rules.write_text(json.dumps(release.get("prometheusrule", NAME)["spec"]))
    run("promtool", "check", "rules", rules)
