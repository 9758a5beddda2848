"""An S3 store on loopback and in memory, which delays its responses and lists its reads."""

import os
import threading
import time
import urllib.parse
from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from .gate import Gate

# For the brokers, which must never ask a credential provider.
os.environ.update(AWS_ACCESS_KEY_ID="test", AWS_SECRET_ACCESS_KEY="test-secret", AWS_REGION="us-east-1", AWS_EC2_METADATA_DISABLED="true")


@dataclass(frozen=True)
class Read:
    key: str
    size: int


class Bucket(ThreadingHTTPServer):
    daemon_threads, request_queue_size = True, 128

    def __init__(self, first_byte_s: float = 0.04) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.first_byte_s = first_byte_s
        self.url = f"s3://bucket/prefix?region=us-east-1&endpoint=http://127.0.0.1:{self.server_port}&allow_http=true"
        self.objects: dict[str, bytes] = {}
        self.uploads: dict[str, dict[int, bytes]] = {}
        self.reads: list[Read] = []
        self.gate: Gate[Read] = Gate()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def check_reads(self, what: str, size: int, cost_max: float, requests_max: int) -> None:
        """Checks the reads since `reads` was cleared, which were for `size` bytes. Their number bounds that of the requests in a row."""
        cost, requests = sum(read.size for read in self.reads) / size, len(self.reads)
        print(f"{what}: {cost:.2f} bytes downloaded per byte, in {requests} requests of {requests_max} allowed", flush=True)
        assert cost <= cost_max and requests <= requests_max, what

    def handle_error(self, request: object, client_address: object) -> None:
        """Stopped brokers break their connections."""


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: Bucket

    def serve(self) -> None:
        url = urllib.parse.urlsplit(self.path)
        key, query = urllib.parse.unquote(url.path).removeprefix("/bucket/"), dict(urllib.parse.parse_qsl(url.query, True))
        body = self.rfile.read(length := int(self.headers.get("content-length", 0)))
        assert len(body) == length
        headers = {"ETag": '"1"', "Last-Modified": "Thu, 01 Jan 2026 00:00:00 GMT"}
        if "list-type" in query:
            status, content = 200, self.listing(query.get("prefix", ""), "delimiter" in query)
        elif self.command in ("GET", "HEAD"):
            status, content = self.read(key, headers)
        else:
            status, content = self.change(key, query, body)
        time.sleep(self.server.first_byte_s)
        self.send_response_only(status)
        for name, value in (headers | {"Content-Length": str(len(content))}).items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(b"" if self.command == "HEAD" else content)

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = serve

    def listing(self, prefix: str, has_folders: bool) -> bytes:
        entries = set()
        for key, content in self.server.objects.copy().items():
            if not key.startswith(prefix):
                continue
            if has_folders and (end := key.find("/", len(prefix)) + 1):
                entries.add(f"<CommonPrefixes><Prefix>{key[:end]}</Prefix></CommonPrefixes>")
            else:
                entries.add(f"<Contents><Key>{key}</Key><Size>{len(content)}</Size><LastModified>2026-01-01T00:00:00Z</LastModified></Contents>")
        return f"<ListBucketResult>{''.join(sorted(entries))}</ListBucketResult>".encode()

    def read(self, key: str, headers: dict[str, str]) -> tuple[int, bytes]:
        if (content := self.server.objects.get(key)) is None:
            return 404, b"<Error><Code>NoSuchKey</Code></Error>"
        if wanted := self.headers["range"]:
            first, last = (min(int(bound or len(content)), len(content) - 1) for bound in wanted.removeprefix("bytes=").split("-"))
            headers["Content-Range"] = f"bytes {first}-{last}/{len(content)}"
            content = content[first : last + 1]
        if self.command == "GET":
            self.server.reads.append(read := Read(key, len(content)))
            self.server.gate.pass_through(read)
        return 206 if wanted else 200, content

    def change(self, key: str, query: dict[str, str], body: bytes) -> tuple[int, bytes]:
        objects, uploads = self.server.objects, self.server.uploads
        match self.command, query.get("uploadId"):
            case "POST", None:
                uploads[upload := os.urandom(8).hex()] = {}
                return 200, f"<Result><UploadId>{upload}</UploadId></Result>".encode()
            case "PUT", str(upload):
                uploads[upload][int(query["partNumber"])] = body
            case "POST", str(upload):
                objects[key] = b"".join(part for _, part in sorted(uploads.pop(upload).items()))
                return 200, b"<Result><ETag>1</ETag></Result>"
            case "PUT", None if self.headers["if-none-match"] and key in objects:
                return 412, b""
            case "PUT", None:
                objects[key] = body
            case "DELETE", None:
                objects.pop(key, None)
        return 200, b""
