"""Writes the wheel for build.sh. Nothing is compiled, so the standard library suffices."""

import base64
import hashlib
import os
import re
import struct
import subprocess
import sys
import time
import zipfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[2]
PROGRAM = "ottla/bin/ottla"
# Zip files cannot store an earlier time than 1980.
ZIP_EPOCH = 315532800

ELF_MAGIC = b"\x7fELF\x02\x01"  # 64 bits, little-endian
ELF_MACHINES = {62: "x86_64", 183: "aarch64"}
PT_INTERP = 3
# Rust's standard library needs at least glibc 2.17.
GLIBC_MINOR_MIN = 17
MACH_O_MAGIC = b"\xcf\xfa\xed\xfe"
MACH_O_CPUS = {0x01000007: "x86_64", 0x0100000C: "arm64"}
# The position of the minimum macOS version in LC_VERSION_MIN_MACOSX and in LC_BUILD_VERSION.
MACH_O_VERSION_OFFSETS = {0x24: 8, 0x32: 12}

METADATA = """Metadata-Version: 2.4
Name: ottla
Version: {version}
Summary: A Kafka-compatible broker in one binary, with pytest fixtures
License-Expression: Apache-2.0
License-File: LICENSE
License-File: NOTICE
License-File: THIRD-PARTY-NOTICES
Classifier: Framework :: Pytest
Classifier: Typing :: Typed
Requires-Python: >=3.9
"""
ENTRY_POINTS = """[console_scripts]
ottla = ottla.__main__:main

[pytest11]
ottla = ottla.pytest_plugin
"""


def platform_tags(program: bytes) -> list[str]:
    """Returns the wheel tags of the platforms that can run `program`."""
    if program.startswith(ELF_MAGIC):
        return linux_tags(program)
    if program.startswith(MACH_O_MAGIC):
        return [macos_tag(program)]
    raise ValueError("it is not a 64-bit Linux or macOS program")


def linux_tags(program: bytes) -> list[str]:
    (machine,), (table,) = struct.unpack_from("<H", program, 18), struct.unpack_from("<Q", program, 32)
    entry_size, entries = struct.unpack_from("<HH", program, 54)
    if machine not in ELF_MACHINES:
        raise ValueError(f"its ELF machine type {machine} is neither x86-64 nor arm64")
    architecture = ELF_MACHINES[machine]
    if all(struct.unpack_from("<I", program, table + index * entry_size) != (PT_INTERP,) for index in range(entries)):
        return [f"manylinux_2_{GLIBC_MINOR_MIN}_{architecture}", f"musllinux_1_1_{architecture}"]
    # The required glibc is the newest version that the symbols name.
    minors = [int(minor) for minor in re.findall(rb"GLIBC_2\.([0-9]+)", program)]
    if not minors:
        raise ValueError("it is linked dynamically, but not with glibc; link it statically")
    return [f"manylinux_2_{max(GLIBC_MINOR_MIN, *minors)}_{architecture}"]


def macos_tag(program: bytes) -> str:
    cpu, _, _, commands = struct.unpack_from("<4I", program, 4)
    position = 32
    for _ in range(commands):
        command, size = struct.unpack_from("<II", program, position)
        if command in MACH_O_VERSION_OFFSETS and cpu in MACH_O_CPUS:
            _, minor, major = struct.unpack_from("<BBH", program, position + MACH_O_VERSION_OFFSETS[command])
            # From macOS 11 on, installers accept only the minor version 0.
            return f"macosx_{major}_{minor if major < 11 else 0}_{MACH_O_CPUS[cpu]}"
        position += size
    raise ValueError("it has an unknown CPU type or no minimum macOS version")


def workspace_version() -> str:
    found = re.search(r'^version = "(.+)"$', (ROOT / "Cargo.toml").read_text("utf-8"), re.MULTILINE)
    if found is None:
        raise ValueError("Cargo.toml has no version")
    return found[1]


def record_line(name: str, content: bytes) -> str:
    digest = base64.urlsafe_b64encode(hashlib.sha256(content).digest()).rstrip(b"=").decode()
    return f"{name},sha256={digest},{len(content)}\n"


def build(program: bytes, directory: Path) -> Path:
    version, tags = workspace_version(), platform_tags(program)
    info = f"ottla-{version}.dist-info"
    sources = [*sorted(HERE.glob("ottla/*.py")), HERE / "ottla/py.typed"]
    files = {f"ottla/{path.name}": path.read_bytes() for path in sources} | {PROGRAM: program}
    files |= {f"{info}/licenses/{name}": (ROOT / name).read_bytes() for name in ("LICENSE", "NOTICE")}
    files[f"{info}/licenses/THIRD-PARTY-NOTICES"] = subprocess.check_output([sys.executable, ROOT / "docker/third-party-notices.py"])
    files[f"{info}/METADATA"] = METADATA.format(version=version).encode()
    files[f"{info}/entry_points.txt"] = ENTRY_POINTS.encode()
    tag_lines = "".join(f"Tag: py3-none-{tag}\n" for tag in tags)
    files[f"{info}/WHEEL"] = f"Wheel-Version: 1.0\nGenerator: ottla\nRoot-Is-Purelib: false\n{tag_lines}".encode()
    files[f"{info}/RECORD"] = ("".join(record_line(*file) for file in files.items()) + f"{info}/RECORD,,\n").encode()

    directory.mkdir(parents=True, exist_ok=True)
    path = directory.resolve() / f"ottla-{version}-py3-none-{'.'.join(tags)}.whl"
    modified = time.gmtime(max(ZIP_EPOCH, int(os.environ["SOURCE_DATE_EPOCH"])))[:6]
    with zipfile.ZipFile(path, "w") as wheel:
        for name, content in files.items():
            entry = zipfile.ZipInfo(name, modified)
            entry.external_attr = (0o100755 if name == PROGRAM else 0o100644) << 16
            wheel.writestr(entry, content, zipfile.ZIP_DEFLATED, int(os.environ.get("WHEEL_COMPRESSION", "6")))
    return path


if __name__ == "__main__":
    try:
        print(build(Path(sys.argv[1]).read_bytes(), Path(sys.argv[2])))
    except (OSError, ValueError, struct.error, subprocess.CalledProcessError) as error:
        sys.exit(f"failed to build a wheel from {sys.argv[1]}: {error}")
