"""Checks that a broker reaches a bucket with a private CA, and fetches its credentials from this machine although HTTP_PROXY is set."""

import json
import ssl
import subprocess
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from tests.support.nodes import Cluster, run_and_exit, until

KEY_ID = "KEYFROMLOOPBACK"
CREDENTIALS = {"AccessKeyId": KEY_ID, "SecretAccessKey": "secret", "Token": "token", "Expiration": "2100-01-01T00:00:00Z"}


class Recorder(ThreadingHTTPServer):
    """Responds to every GET with the same status and body, and keeps its Authorization header."""

    def __init__(self, status: int, body: bytes, tls: ssl.SSLContext | None = None) -> None:
        self.authorizations: list[str] = []
        seen = self.authorizations

        class Handler(BaseHTTPRequestHandler):
            def do_GET(self) -> None:
                seen.append(self.headers.get("Authorization", ""))
                self.send_response(status)
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

            def log_message(self, *_: object) -> None:
                pass

        super().__init__(("127.0.0.1", 0), Handler)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        self.address = f"127.0.0.1:{self.server_port}"
        threading.Thread(target=self.serve_forever, daemon=True).start()


class Node(Cluster):
    def __init__(self) -> None:
        super().__init__()
        self.environment: dict[str, object] = {}

    def command_prefix(self, node: int) -> list[str]:
        return ["env", "-i", *(f"{name}={value}" for name, value in self.environment.items())]


def main() -> None:
    node = Node()
    new_key = "openssl req -x509 -days 2 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"
    leaf = "-CA ca.pem -CAkey ca.key -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=CA:FALSE"
    for arguments in ["-keyout ca.key -out ca.pem -subj /CN=ca", f"-keyout bucket.key -out bucket.pem -subj /CN=bucket {leaf}"]:
        subprocess.run(f"{new_key} {arguments}".split(), cwd=node.dir, check=True, capture_output=True)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(node.dir / "bucket.pem", node.dir / "bucket.key")
    bucket, agent, proxy = Recorder(403, b"", tls), Recorder(200, json.dumps(CREDENTIALS).encode()), Recorder(502, b"")
    (node.dir / "token").write_text("token")
    node.environment = {
        "SSL_CERT_FILE": node.dir / "ca.pem",
        "HTTP_PROXY": f"http://{proxy.address}",
        "AWS_CONTAINER_CREDENTIALS_FULL_URI": f"http://{agent.address}/credentials",
        "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": node.dir / "token",
        # In case the variables above are ignored.
        "AWS_METADATA_ENDPOINT": f"http://{agent.address}",
    }
    node.config = {"remote.log.storage.system.enable": "true", "ottla.remote.storage": f"s3://bucket?region=test&endpoint=https://{bucket.address}"}
    with node:
        node.create_topic("tiered", [[0]], {"remote.storage.enable": "true"})
        until(lambda: any(KEY_ID in header for header in bucket.authorizations), 60, "the bucket gets a signed request")
        until(lambda: "failed to verify remote storage" in node.server_log(0), 180, "the log reports the bucket's refusals")
    assert not proxy.authorizations, "the proxy has seen the request for credentials"


if __name__ == "__main__":
    run_and_exit(main)
