"""Runs a command under a seccomp filter.

    seccomp.py refuse COMMAND...     io_uring_setup fails with EPERM, as in Docker
    seccomp.py kill COMMAND...       it kills the process, as with systemd's SystemCallFilter
    seccomp.py linux-5.10 COMMAND... MADV_POPULATE_READ is unknown, and in one page of sixteen a read with RWF_NOWAIT returns 0 (see BUGS in readv(2))
"""

import ctypes
import errno
import os
import platform
import resource
import struct
import sys

IO_URING_SETUP = 425  # on x86-64 and arm64
PR_SET_SECCOMP, PR_SET_NO_NEW_PRIVS, SECCOMP_MODE_FILTER = 22, 38, 2
MADV_POPULATE_READ, RWF_NOWAIT = 22, 8
BPF_LOAD, BPF_AND, BPF_JUMP_IF_EQUAL, BPF_RETURN = 0x20, 0x54, 0x15, 0x06
ALLOW, ERRNO = 0x7FFF0000, 0x50000
ACTIONS = {"refuse": ERRNO | errno.EPERM, "kill": 0x80000000}

Step = tuple[int, int, int, int]


def command_prefix(action: str) -> list[str]:
    return [sys.executable, __file__, action]


def prctl(option: int, first: int, second: int = 0) -> None:
    if ctypes.CDLL(None, use_errno=True).prctl(option, *map(ctypes.c_ulong, (first, second, 0, 0))):
        raise OSError(ctypes.get_errno(), "failed to install a seccomp filter")


def rule(call: int, arguments: list[tuple[int, int, int]], result: int) -> list[Step]:
    """Returns steps that end the `call` with `result` if, for each index, mask and value in `arguments`, the masked argument has that value."""
    steps: list[Step] = [(BPF_RETURN, 0, 0, result)]
    for index, mask, value in arguments:
        steps = [(BPF_LOAD, 0, 0, 16 + 8 * index), (BPF_AND, 0, 0, mask), (BPF_JUMP_IF_EQUAL, 0, len(steps), value), *steps]
    return [(BPF_LOAD, 0, 0, 0), (BPF_JUMP_IF_EQUAL, 0, len(steps), call), *steps]


def rules(action: str) -> list[Step]:
    if action in ACTIONS:
        return rule(IO_URING_SETUP, [], ACTIONS[action])
    madvise, preadv2 = {"x86_64": (28, 327), "aarch64": (233, 286)}[platform.machine()]
    no_populate = rule(madvise, [(2, 0xFF, MADV_POPULATE_READ)], ERRNO | errno.EINVAL)
    return no_populate + rule(preadv2, [(5, RWF_NOWAIT, RWF_NOWAIT), (3, 0xF000, 0xC000)], ERRNO)


def main() -> None:
    action, *command = sys.argv[1:]
    steps = [*rules(action), (BPF_RETURN, 0, 0, ALLOW)]
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *step) for step in steps))
    program = ctypes.create_string_buffer(struct.pack("HP", len(steps), ctypes.addressof(code)))
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    prctl(PR_SET_NO_NEW_PRIVS, 1)
    prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, ctypes.addressof(program))
    os.execvp(command[0], command)


if __name__ == "__main__":
    main()
