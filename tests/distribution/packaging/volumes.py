"""Checks that a node finds its volume, and never starts an empty cluster in its place."""

from pathlib import Path

from tests.support.nodes import run_and_exit

from .hosts import BINARY, Host, Network

DEFAULT_DIR = "/var/lib/kafka/data"
APACHE_DIR = "/tmp/kafka-logs"


def start_container(network: Network, volumes: dict[str, Path], **environment: str) -> Host:
    host = network.add_container(f"kafka-{len(network.hosts)}", environment, volumes)
    host.start(BINARY, "docker")
    host.wait_until_ready()
    return host


def write_and_stop(host: Host, record: str) -> None:
    host.ottla("topic", "create", "orders")
    host.ottla("produce", "orders", stdin=record)
    host.stop()


def read_and_stop(host: Host) -> str:
    records = host.ottla("consume", "orders")
    host.stop()
    return records.strip()


def a_replaced_container_has_its_records(network: Network) -> None:
    for point in (APACHE_DIR, "/tmp/kraft-combined-logs", "/bitnami/kafka", DEFAULT_DIR, "/var/lib/kafka"):
        volumes = {point: network.volume(point.replace("/", "-"))}
        write_and_stop(start_container(network, volumes), point)
        assert read_and_stop(start_container(network, volumes)) == point


def an_existing_cluster_is_not_abandoned(network: Network) -> None:
    first = start_container(network, {})
    write_and_stop(first, "first")
    # Compose keeps the anonymous volume when it recreates a container.
    both = first.volumes | {APACHE_DIR: network.volume("added")}
    recreated = start_container(network, both)
    assert "is not used" in recreated.log() and not any(both[APACHE_DIR].iterdir())
    assert read_and_stop(recreated) == "first"
    write_and_stop(start_container(network, both, KAFKA_LOG_DIRS=APACHE_DIR), "second")
    refused = network.add_container("undecided", {}, both).run(BINARY, "docker")
    assert refused.returncode == 2 and f"{DEFAULT_DIR} and {APACHE_DIR} each hold a cluster" in refused.stdout, refused


def nothing_is_formatted_beneath_a_missing_mount(network: Network) -> None:
    host = network.add_host("server")
    host.make_dir("/mnt/my disk")
    host.make_dir("/srv")
    host.path("/srv/link").symlink_to("/mnt/my disk")

    def assert_refused(listed_in: str, *settings: str) -> None:
        overrides = [f"--override={setting}" for setting in settings]
        for verb in (["serve"], ["storage", "format"]):
            done = host.run(BINARY, *verb, *overrides)
            assert done.returncode == 1 and f"{listed_in} lists a volume at /mnt/my disk, which is not mounted" in done.stdout, done
        assert not any(host.path("/mnt/my disk").iterdir()) and not host.path("/srv/log").exists()

    unit = "/etc/systemd/system/mnt-my\\x20disk.mount"
    host.write(unit, "[Mount]\nWhat=/dev/sdb\nWhere=/mnt/my disk\n")
    assert_refused(unit, "log.dirs=/mnt/my disk")
    host.path(unit).unlink()
    host.write("/etc/fstab", "/dev/sdb /mnt/my\\040disk ext4 nofail 0 2\n")
    assert_refused("/etc/fstab", "log.dirs=/srv/log,/srv/link/log")
    assert_refused("/etc/fstab", "log.dirs=/srv/log", "metadata.log.dir=/mnt/my disk/metadata")
    assert_refused("/etc/fstab", "log.dirs=/srv/log", "ottla.flush.journal.dir=/mnt/my disk")
    # This is what systemd's ReadWritePaths= does.
    host.volumes = {"/mnt/my disk": host.path("/mnt/my disk")}
    assert_refused("/etc/fstab", "log.dirs=/mnt/my disk/log")
    host.volumes = {"/mnt/my disk": network.volume("disk")}
    host.start(BINARY, "serve", "--data-dir=/mnt/my disk/log")
    host.wait_until_ready()


def main() -> None:
    for test in (a_replaced_container_has_its_records, an_existing_cluster_is_not_abandoned, nothing_is_formatted_beneath_a_missing_mount):
        print(test.__name__, flush=True)
        with Network() as network:
            test(network)


if __name__ == "__main__":
    run_and_exit(main)
