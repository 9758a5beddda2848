"""Has schemathesis generate valid and invalid requests from the OpenAPI description, and judge the responses by it.

    python -m tests.subjects.rest.generated SCHEMATHESIS [EXAMPLES [SEED]]
"""

import os
import subprocess
import sys

from tests.support.nodes import run_and_exit

from .cluster import HttpCluster, call

# A request that fits the description can still name a missing topic or break a schema, so `positive_data_acceptance` does not apply.
CHECKS = "not_a_server_error,status_code_conformance,content_type_conformance,response_schema_conformance,negative_data_rejection,unsupported_method"
# Nothing waits. The second run also has existing names, so that its requests get past the look-ups.
CONFIG = """
# A batch reports each invalid entry under the status 207.
[checks.negative_data_rejection]
expected-statuses = ["207", "4xx"]

[parameters]
"path.cluster" = "{cluster_id}"
"query.timeout" = 0
"body.wait_ms" = 0
"""
EXISTING = """
"path.topic" = "orders"
"path.partition" = 0
"path.group" = "packers"
"body.topics" = ["orders"]
"""


def main() -> None:
    examples = sys.argv[2] if len(sys.argv) > 2 else "100"
    seed = sys.argv[3] if len(sys.argv) > 3 else "1"
    with HttpCluster(config={"auto.create.topics.enable": "false", "ottla.registry.listener": "127.0.0.1:0"}) as cluster:
        (port,) = cluster.http_ports
        cluster.create_topic("orders", [[0], [0]])
        cluster.ottla("config", "set", "group:packers", "share.auto.offset.reset=earliest")
        call(port, "/records/orders", {"id": 1}).json()
        config = CONFIG.format(cluster_id=call(port, "/v3/clusters").json()["data"][0]["cluster_id"])
        command = [sys.argv[1], "run", f"http://127.0.0.1:{port}/openapi.json", f"--checks={CHECKS}", f"--max-examples={examples}", f"--seed={seed}"]
        command += ["--phases=examples,coverage,fuzzing", "--generation-database=none", "--request-timeout=120", "--suppress-health-check=all"]
        for text in (config, config + EXISTING):
            (cluster.dir / "schemathesis.toml").write_text(text)
            subprocess.run(command, cwd=cluster.dir, env=os.environ | {"NO_PROXY": "*"}, check=True)
        assert cluster.is_running(0) and "panicked" not in cluster.server_log(0), cluster.server_log(0)[-2000:]


if __name__ == "__main__":
    run_and_exit(main)
