"""confluent-kafka with signed tokens (OAUTHBEARER), and an issuer of its own.

bearer.py keys DIR                      a key pair (key.pem) and the JWKS of its public half (jwks.json)
bearer.py token DIR CLAIMS              prints a token with these claims, for other clients
bearer.py serve HOST DIR CLAIMS         an identity provider that requires mTLS, with ca.pem and provider.pem in DIR; prints its port.
                                        GET returns jwks.json (503 if there is none), and POST a token with these claims
bearer.py talk BOOTSTRAP DIR CLAIMS     requests metadata using a token with these claims (JSON); "exp" defaults to an hour from now.
                                        On failure, prints librdkafka's error and exits with 1
"""

import base64
import http.server
import json
import pathlib
import ssl
import subprocess
import sys
import time

from confluent_kafka import KafkaException
from confluent_kafka.admin import AdminClient


def encode(data):
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def openssl(*arguments, text=b""):
    return subprocess.run(["openssl", *arguments], input=text, capture_output=True, check=True).stdout


def make_keys(directory):
    openssl("genrsa", "-out", f"{directory}/key.pem", "2048")
    modulus = openssl("rsa", "-in", f"{directory}/key.pem", "-noout", "-modulus").decode().strip().split("=")[1]
    key = {"kty": "RSA", "kid": "one", "alg": "RS256", "use": "sig", "e": "AQAB", "n": encode(bytes.fromhex(modulus))}
    with open(f"{directory}/jwks.json", "w") as file:
        json.dump({"keys": [key]}, file)


def token(directory, claims):
    claims = {"exp": int(time.time()) + 3600} | json.loads(claims)
    header = {"alg": "RS256", "kid": "one"}
    signed = ".".join(encode(json.dumps(part).encode()) for part in (header, claims))
    signature = openssl("dgst", "-sha256", "-sign", f"{directory}/key.pem", text=signed.encode())
    return f"{signed}.{encode(signature)}"


def serve(host, directory, claims):
    class Handler(http.server.BaseHTTPRequestHandler):
        def respond(self, status, body):
            self.send_response(status)
            self.send_header("Content-Type", "application/json")
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def do_GET(self):
            keys = pathlib.Path(directory, "jwks.json")
            self.respond(*((200, keys.read_bytes()) if keys.exists() else (503, b"")))

        def do_POST(self):
            self.rfile.read(int(self.headers["Content-Length"]))
            self.respond(200, json.dumps({"access_token": token(directory, claims)}).encode())

    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(f"{directory}/provider.pem")
    tls.load_verify_locations(f"{directory}/ca.pem")
    tls.verify_mode = ssl.CERT_REQUIRED
    server = http.server.HTTPServer((host, 0), Handler)
    server.socket = tls.wrap_socket(server.socket, server_side=True)
    print(server.server_port, flush=True)
    server.serve_forever()


def talk(bootstrap, directory, claims):
    errors = []
    config = {
        "bootstrap.servers": bootstrap,
        "security.protocol": "SASL_PLAINTEXT",
        "sasl.mechanism": "OAUTHBEARER",
        "oauth_cb": lambda _: (token(directory, claims), time.time() + 3600),
        "error_cb": lambda error: errors.append(error.str()),
    }
    client = AdminClient(config)
    client.poll(0)  # asks for the token
    try:
        client.list_topics(timeout=5)
    except KafkaException as error:
        client.poll(0)
        sys.exit("\n".join([*errors, str(error)]))


if sys.argv[1] == "keys":
    make_keys(sys.argv[2])
elif sys.argv[1] == "token":
    print(token(*sys.argv[2:]))
elif sys.argv[1] == "serve":
    serve(*sys.argv[2:])
else:
    talk(*sys.argv[2:])
