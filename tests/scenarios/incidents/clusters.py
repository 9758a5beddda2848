"""The two clusters: one with security, for the applications' incidents, and one whose brokers can be harmed."""

import subprocess
import time
from pathlib import Path

from tests.scenarios.faults.disk import Disk
from tests.support.nodes import Cluster
from tests.support.ports import free_ports

CONNECTIONS_MAX = 200


class SecuredCluster(Cluster):
    """Besides the plaintext listener of super users, it has APPS with passwords and DEVICES with certificates."""

    def __init__(self) -> None:
        super().__init__(3)
        self.ports = free_ports(12)
        self.openssl("req -x509 -newkey rsa:2048 -nodes -subj /CN=ca -keyout ca.key -out ca.pem -days 999 -addext keyUsage=critical,keyCertSign")
        (self.dir / "ca.conf").write_text("[ca]\ndefault_ca=it\n[it]\ndatabase=issued\nserial=serial\npolicy=any\nunique_subject=no\ncopy_extensions=copy\n[any]\ncommonName=supplied\n")
        (self.dir / "issued").touch()
        self.issue("broker", 400)

    def openssl(self, arguments: str) -> None:
        subprocess.run(["openssl", *arguments.split()], cwd=self.dir, check=True, capture_output=True)

    def issue(self, name: str, days_left: int) -> Path:
        """Writes a key and a certificate that is a year old to one file."""
        start, end = (time.strftime("%Y%m%d%H%M%SZ", time.gmtime(time.time() + days * 86_400)) for days in (-365, days_left))
        self.openssl(f"req -newkey rsa:2048 -nodes -subj /CN={name} -addext subjectAltName=IP:127.0.0.1 -keyout new.key -out new.csr")
        authority = "-config ca.conf -cert ca.pem -keyfile ca.key -md sha256 -rand_serial -outdir ."
        self.openssl(f"ca -batch -notext {authority} -startdate {start} -enddate {end} -in new.csr -out new.crt")
        (self.dir / "new.pem").write_text((self.dir / "new.key").read_text() + (self.dir / "new.crt").read_text())
        return (self.dir / "new.pem").rename(self.dir / f"{name}.pem")

    def properties(self, node: int) -> dict[str, object]:
        properties = super().properties(node)
        return properties | {
            "listeners": f"{properties['listeners']},APPS://127.0.0.1:{self.ports[node]},DEVICES://127.0.0.1:{self.ports[3 + node]}",
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,APPS:SASL_PLAINTEXT,DEVICES:SSL",
            "sasl.enabled.mechanisms": "PLAIN",
            "listener.name.apps.plain.sasl.jaas.config": 'org.apache.kafka.common.security.plain.PlainLoginModule required user_payroll="new" user_intern="new";',
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users": "User:ANONYMOUS;User:payroll;User:CN=meter",
            "ssl.keystore.type": "PEM",
            "ssl.keystore.location": self.dir / "broker.pem",
            "ssl.truststore.type": "PEM",
            "ssl.truststore.location": self.dir / "ca.pem",
            "ssl.client.auth": "requested",
            "log.retention.check.interval.ms": 5000,
        }


class FragileCluster(Cluster):
    """Its brokers have few connections, and the last one has a small disk of its own."""

    def __init__(self) -> None:
        super().__init__(3, config={"max.connections": CONNECTIONS_MAX})
        self.disk = Disk(self.dir / "disk", "ext4")

    def log_dir(self, node: int) -> Path:
        return self.disk.path / "log" if node == 2 else super().log_dir(node)

    def close(self) -> None:
        self.kill()
        self.disk.unmount()
        super().close()
